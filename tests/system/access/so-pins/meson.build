# PINs that are lost, or wait to be set.
foreach name, about : {
  'a lost SO PIN': ['lost-so-pin', []],
  'a lost SO PIN after 0.4.0': ['before-gate', ['0.4.0']],
  'PINs under new domain keys': ['new-domain', []],
}
  test('routine: ' + name, find_program(about[0]), args: about[1], suite: ['routine', 'integration'], env: pooled_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, teller_program])
endforeach
