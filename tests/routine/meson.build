# An operator's routine work on real clusters, beside running applications.
foreach subject : ['access', 'votes', 'timers', 'checkup', 'replace', 'messages']
  subdir(subject)
endforeach

test('routine: lifetimes', find_program('lifetimes'), suite: ['routine', 'integration'], env: pooled_env, timeout: 1800, priority: 400,
  depends: [prime_pool, craton, cratond, craton_pkcs11, craton_kmip, keys_program, teller_program])

foreach name, about : {
  'a lost SO PIN': ['pins/lost-so-pin', []],
  'a lost SO PIN after 0.4.0': ['pins/before-gate', ['0.4.0']],
  'PINs under new domain keys': ['pins/new-domain', []],
}
  test('routine: ' + name, find_program(about[0]), args: about[1], suite: ['routine', 'integration'], env: pooled_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, teller_program])
endforeach
