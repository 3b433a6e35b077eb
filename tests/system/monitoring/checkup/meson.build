# The expiry of each key in use, and craton checkup.
foreach name, about : {
  'expiry of each key': ['expiry', []],
  'checkup of a standalone server': ['standalone', ['integration']],
  'checkup': ['readiness', ['integration']],
}
  test('routine: ' + name, find_program(about[0]), suite: ['routine'] + about[1], env: plain_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, teller_program])
endforeach
