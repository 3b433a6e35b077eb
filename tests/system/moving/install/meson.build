# craton client install.
foreach name, about : {
  'two applications': ['applications', [], []],
  'archives': ['archives', [], ['integration']],
  'archive of 0.3.0': ['released', ['3'], ['integration']],
  'archive of 0.4.0': ['released', ['4'], ['integration']],
  'archive of 0.5.0': ['released', ['5'], ['integration']],
  'new files': ['new-files', [], ['integration']],
  'listed clients': ['listed', [], ['integration']],
  'locked key': ['locked-key', [], ['integration']],
  'server': ['server', [], ['integration']],
  'MariaDB and KMIP': ['services', [], ['integration']],
}
  test('moving: install, ' + name, find_program(about[0]), args: about[1], env: plain_env, suite: ['moving'] + about[2], timeout: 600,
    depends: [prime_pool, craton, cratond, craton_kmip, craton_pkcs11, clock_ahead, mariadb_plugin])
endforeach
