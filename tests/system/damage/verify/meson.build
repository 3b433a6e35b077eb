test('damage: cluster verify', find_program('cluster'), suite: ['system', 'sqlite'], timeout: 600,
  env: plain_env,
  depends: [prime_pool, fault_token, craton, cratond, craton_pkcs11])
