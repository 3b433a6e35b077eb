# The databases of docs/databases.md on three nodes with SoftHSM. These tests kill processes; they do not cut a disk's power.
tde_load_program = executable('tde-load', 'tde_load.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, threads, cc.find_library('dl')])
test('databases', find_program('../programs/with-slot'), args: ['3', '--each', files('secret', 'tde')], suite: ['databases', 'integration'],
  timeout: 600, depends: [tde_load_program, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
foreach script, nodes : { 'plugin': '3', 'rotation': '3', 'cut-off': '3', 'galera': '1', 'increments': '1', 'restore': '1', 'new-domain': '1', 'released': '1' }
  test('databases: ' + script, find_program('../programs/with-slot'), args: [nodes, files(script)], suite: ['databases', 'integration'], timeout: 900,
    depends: [mariadb_plugin, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
foreach number : ['3', '4', '5', '6']
  fixture = meson.project_source_root() / 'tests/released/fixtures/mariadb' / number
  test('databases: stored ' + number, find_program('../../released/fixtures/with-backup'), args: [number, fixture / 'backup', files('stored'), 'check', fixture],
    suite: ['databases', 'integration'], timeout: 900, depends: [mariadb_plugin, released_needs], env: released_env)
endforeach
foreach token : ['cloudhsm', 'nss-fips']
  test('databases: plugin on ' + token, find_program('plugin-on-token'), args: token, suite: ['databases', 'integration'], timeout: 900,
    depends: [mariadb_plugin, craton, cratond, craton_pkcs11, standin_token], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
test('databases: manual', find_program('manual'), suite: ['databases', 'integration'], timeout: 900, priority: 60,
  depends: [craton, cratond, craton_kmip, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
test('databases: 100 kills', find_program('../programs/with-slot'), args: ['3', files('tde'), '100', '10'], suite: ['databases', 'soak'],
  timeout: 3600, depends: [tde_load_program, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
