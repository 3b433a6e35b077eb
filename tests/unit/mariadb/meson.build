test('mariadb: key_file', executable('mariadb-key-file', 'key_file.c', 'fake_master_key.c',
  dependencies: [mariadb_keys_dep, kill_at_support_dep, crypto, cunit]), suite: ['mariadb', 'unit'])
foreach name : ['login', 'prepare']
  test('mariadb: ' + name, executable('mariadb-' + name, name + '.c', dependencies: [mariadb_keys_dep, cunit]), suite: ['mariadb', 'unit'])
endforeach
