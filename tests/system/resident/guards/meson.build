foreach part : ['so-pin', 'administrator', 'objects', 'software']
  test('resident guards: ' + part, find_program('run'), args: part, timeout: 600, env: pooled_env,
    suite: part == 'administrator' ? ['resident'] : ['resident', 'integration'],
    depends: [prime_pool, craton, cratond, craton_pkcs11])
endforeach
