# An operator's routine work on real clusters, beside running applications.
foreach subject : ['access', 'votes', 'timers', 'checkup', 'replace', 'messages']
  subdir(subject)
endforeach

test('routine: lifetimes', find_program('lifetimes'), suite: ['routine', 'integration'], env: pooled_env, timeout: 1800, priority: 400,
  depends: [prime_pool, craton, cratond, craton_pkcs11, craton_kmip, keys_program, teller_program])
