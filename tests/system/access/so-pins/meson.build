# PINs that are lost, or wait to be set.
foreach name, script : {
  'a lost SO PIN': 'lost-so-pin',
  'PINs under new domain keys': 'new-domain',
}
  test('routine: ' + name, find_program(script), suite: ['routine', 'integration'], env: pooled_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, teller_program])
endforeach
