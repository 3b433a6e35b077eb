# craton member replace.
foreach script, arguments : { 'one-act': [], 'interrupted': [], 'witness': [], 'resident': [], 'hosts': [], 'unreachable': [], 'release': ['0.4.0'] }
  test('routine: replace, ' + script, find_program(script), args: arguments,
    suite: script == 'one-act' ? ['routine'] : ['routine', 'integration'], env: paced_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, keys_program])
endforeach
