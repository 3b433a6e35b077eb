# Every command that writes a file, beside links, ACLs, other owners, a full disk and an operator's copies.
foreach part, suites : { 'quick': ['files'], 'further': ['files', 'integration'], 'slow': ['files', 'integration'], 'mariadb': ['databases', 'integration'] }
  test('files: ' + part, find_program('run'), args: part, suite: suites, timeout: 1800,
    depends: [prime_pool, mariadb_plugin, craton, cratond, craton_kmip, craton_pkcs11], env: pooled_env)
endforeach
