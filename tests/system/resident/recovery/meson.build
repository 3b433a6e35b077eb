outage_token = shared_module('outage-token', 'outage_token.c', name_prefix: '', include_directories: top, c_args: '-DSOFTHSM="@0@"'.format(softhsm),
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])

foreach part : ['reload', 'never', 'vote', 'pin', 'own-login', 'second', 'second-at-start', 'second-folder', 'own-folder', 'second-vanished', 'own-vanished',
                'given-up']
  test('resident recovery: ' + part, find_program('run'), args: part, timeout: 600, env: pooled_env,
    suite: part in ['pin', 'second', 'second-folder'] ? ['resident'] : ['resident', 'integration'],
    depends: [prime_pool, craton, cratond, craton_pkcs11, outage_token, teller_program])
endforeach
