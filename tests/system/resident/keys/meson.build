swap_token = shared_module('swap-token', 'swap_token.c', name_prefix: '', include_directories: top, c_args: '-DSOFTHSM="@0@"'.format(softhsm),
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])
habit_token = shared_module('habit-token', 'habit_token.c', name_prefix: '', include_directories: top, c_args: '-DSOFTHSM="@0@"'.format(softhsm),
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])

foreach name, about : {
  'uses': ['uses', 'own', []],
  'uses, second token': ['uses', 'second', ['integration']],
  'wrong keys': ['wrong-keys', 'own', []],
  'wrong keys, second token': ['wrong-keys', 'second', ['integration']],
  'as in the token': ['as-in-token', 'own', ['integration']],
  'as in the token, second token': ['as-in-token', 'second', ['integration']],
}
  test('resident: ' + name, find_program(about[0]), args: about[1], suite: ['resident'] + about[2], env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, swap_token, habit_token], timeout: 600)
endforeach
test('resident: unlike tokens', find_program('unlike-tokens'), suite: ['resident', 'integration'], env: plain_env,
  depends: [craton, cratond, craton_pkcs11], timeout: 600)
