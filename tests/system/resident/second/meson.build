foreach part : ['crash', 'faults', 'slow', 'pin', 'ends', 'p11-kit']
  test('resident second: ' + part, find_program('run'), args: part, timeout: 600, env: pooled_env,
    suite: part == 'crash' ? ['resident'] : ['resident', 'integration'],
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token, standin_token, teller_program])
endforeach
