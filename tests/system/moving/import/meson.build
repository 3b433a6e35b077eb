# craton key import --from-module.
source_token = shared_module('source-token', 'source_token.c', name_prefix: '', c_args: '-DSOFTHSM="@0@"'.format(softhsm),
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])

foreach part, suites : {'whole': [], 'single': ['integration'], 'faults': ['integration'], 'repeats': ['integration'], 'sources': ['integration']}
  test('moving: import ' + part, find_program('run'), args: part, suite: ['moving'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, source_token], timeout: 600)
endforeach
