# The commands of cratond, as root on a node runs them.
foreach name, tiers : { 'offers': [], 'luna': ['integration'], 'second-token': ['integration'], 'system-user': ['integration'] }
  test('resident: setup ' + name, find_program(name), suite: ['resident'] + tiers, env: pooled_env, timeout: 600,
    depends: [craton, cratond, craton_pkcs11, standin_token, prime_pool])
endforeach
