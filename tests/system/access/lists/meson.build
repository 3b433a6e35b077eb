access_needs = [prime_pool, craton, cratond, craton_pkcs11, teller_program]
test('routine: access command', find_program('command'), suite: ['routine'], env: paced_env,
  depends: access_needs, timeout: 600)
test('routine: access of local users', find_program('local-users'),
  suite: ['routine', 'integration'], env: paced_env, depends: access_needs, timeout: 600)
test('routine: access through a restore', find_program('restore'),
  suite: ['routine', 'integration'], env: paced_env, depends: access_needs, timeout: 600)
