# Tokens that stock programs have filled.
foreach program : ['keytool', 'p11tool', 'certutil', 'opendnssec', 'knot']
  foreach kind : ['extractable', 'default'] + (program == 'p11tool' ? ['mixed'] : [])
    test('moving: @0@ keys of @1@'.format(kind, program), find_program('run'), args: [program, kind], suite: ['moving', 'integration'],
      env: pooled_env, timeout: 600, depends: [prime_pool, craton, cratond, craton_pkcs11])
  endforeach
endforeach
