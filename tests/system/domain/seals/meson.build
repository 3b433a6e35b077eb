# Converting keys to a new domain (docs/domain.md), on each kind of token.
spy_token = shared_module('spy-token', 'spy_token.c', name_prefix: '', include_directories: top,
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])

seal_cases = { 'trusted': [] }
foreach name : ['user', 'adopted', 'nss', 'mixed softhsm', 'mixed nss', 'resident own', 'resident second', 'standin strictest']
  seal_cases += { name: ['integration'] }
endforeach
foreach profile : ['luna', 'luna-export', 'cloudhsm', 'nshield', 'securosys', 'kryoptic', 'nss', 'opencryptoki', 'wolfpkcs11',
                   'pq-nss', 'pq-opencryptoki', 'pq-kryoptic']
  seal_cases += { 'standin ' + profile: ['soak'] }
endforeach
foreach name, tiers : seal_cases
  test('seals: ' + name, find_program('replacement'), args: name.split(), suite: ['seals'] + tiers, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, spy_token, standin_token], timeout: 600)
endforeach

test('seals: post-quantum tokens', find_program('../../../support/with-token'), args: ['opencryptoki', files('post-quantum')],
  suite: ['seals', 'post-quantum', 'integration'], timeout: 600, depends: [prime_pool, craton, cratond, craton_pkcs11],
  env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_TOKENS=' + meson.project_build_root() / 'tokens'])

# A token that gives wrong results with CKR_OK.
test('seals: wrong results on a node', find_program('wrong-results'), suite: 'seals', env: ['CRATON_BUILD=' + meson.project_build_root()],
  depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token], timeout: 600)
