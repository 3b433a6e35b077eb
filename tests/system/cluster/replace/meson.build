# craton member replace.
foreach script : ['one-act', 'interrupted', 'witness', 'resident', 'hosts', 'unreachable']
  test('routine: replace, ' + script, find_program(script),
    suite: script == 'one-act' ? ['routine'] : ['routine', 'integration'], env: paced_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, keys_program])
endforeach
