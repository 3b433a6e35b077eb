# Tokens that compute wrongly (docs/damage.md).
foreach part, suites : {
  'failover': [],
  'recovery': ['integration'],
  'stopped': ['integration'],
  'resident': ['integration'],
  'inconsistent_key': ['integration'],
  'makers': ['soak'],
}
  test('damage: token ' + part, find_program('run'), args: part, suite: ['system'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token, standin_token], timeout: 900)
endforeach
foreach part : ['signatures', 'ciphers', 'wraps', 'keys', 'generators', 'parts', 'exceptions']
  test('damage: results of ' + part, find_program('results'), args: part, suite: 'system', env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token], timeout: 900)
endforeach
