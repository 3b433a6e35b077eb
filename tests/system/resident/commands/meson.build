foreach part : ['keys', 'holders', 'missing', 'approvals', 'second']
  test('resident commands: ' + part, find_program('run'), args: part, timeout: 600, env: pooled_env,
    suite: part == 'keys' ? ['resident'] : ['resident', 'integration'],
    depends: [prime_pool, craton, cratond, craton_pkcs11])
endforeach
