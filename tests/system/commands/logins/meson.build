# Every command that logs in, against a stale PIN, PIN files as people save them, and equal labels.
plugin_login = executable('plugin-login', 'plugin_login.c', dependencies: [mariadb_keys_dep, unoptimised, quick_link])
logins_programs = [craton, cratond, craton_kmip, craton_pkcs11, plugin_login, standin_token, prime_pool]
foreach name, part : {
  'each command has a row': ['rows', []],
  'samples': ['^plugin-login|key rotate --due|kmip serve', []],
  'craton': ['^craton ', 'integration'],
  'cratond': ['^cratond ', 'integration'],
  'KMIP and MariaDB': ['^craton-', 'integration'],
}
  test('logins: ' + name, find_program('run'), args: [meson.project_build_root(), part[0]], suite: ['logins', part[1]],
    timeout: 1800, depends: logins_programs)
endforeach
test('logins: names of other tokens', find_program('names'), args: meson.project_build_root(), suite: ['logins', 'integration'],
  timeout: 300, depends: logins_programs)
