backend_house = static_library('backend-house', 'house.c', 'workshop.c', include_directories: top,
  dependencies: [backend_dep, softhsm_support_dep, cunit])
backend_needs = [declare_dependency(link_with: backend_house), backend_dep, softhsm_support_dep, crypto]
backend_env = ['TSAN_OPTIONS=intercept_tls_get_addr=0:suppressions=' + meson.project_source_root() / 'tests/support/tsan.supp']
# One program has the files that run on SoftHSM or need no token, and those that run on the stand-in for other makers' tokens.
on_softhsm = [
  'afresh', 'answer', 'attack', 'depth', 'derive', 'domain', 'domain_list', 'domain_pair', 'held', 'import', 'import_keys', 'key_cache', 'key_source', 'learn', 'operate', 'peer_value',
  'plain_points', 'plan', 'pool', 'pool_size', 'question', 'recovery', 'reseal', 'rsa_signature', 'run_count', 'sample', 'seal', 'survey', 'token', 'traits',
  'signature_check', 'unwrap', 'wrap',
]
on_standin = ['disclosure', 'exposure', 'held_set', 'level', 'question_run', 'single', 'strict', 'values']
long_tests = ['answer', 'domain_list', 'held', 'question_run', 'survey_worker', 'values']
sources = ['post_quantum.c']
foreach name : on_softhsm + on_standin
  sources += name + '.c'
endforeach
backend_test = executable('test-backend', sources, include_directories: top, dependencies: [backend_needs, cunit])
foreach name : on_softhsm + on_standin
  test('backend: ' + name, backend_test, args: name, suite: ['unit', 'backend'] + (name in long_tests ? ['long'] : []), timeout: 600, depends: standin_token,
    env: backend_env + (name in on_standin ? ['SOFTHSM_MODULE=' + standin_token.full_path()] : []))
endforeach
unit_programs += { 'backend-clock': { 'needs': [backend_needs, stepped_clock_dep], 'env': backend_env, 'files': [
  'channel_pool', 'pool_growth', 'pool_queue', 'preinit', 'sessions',
] } }
foreach name, wrapped : {
  'requirements': declare_dependency(link_args: '-Wl,--wrap=survey_open_and_run'),
  'survey_cache': declare_dependency(link_args: '-Wl,--wrap=file_read,--wrap=p11_kit_module_load'),
  'survey_worker': declare_dependency(link_args: '-Wl,--wrap=p11_kit_module_load', dependencies: stepped_clock_dep),
}
  test('backend: ' + name, executable('test-backend-' + name, name + '.c', include_directories: top, dependencies: [backend_needs, wrapped, cunit]),
    suite: ['unit', 'backend'] + (name in long_tests ? ['long'] : []), timeout: 600, env: backend_env)
endforeach
# With tokens like those of other makers (tests/support/standin/profiles.h), to the level that each can reach. Luna's wraps no private keys here, and wolfPKCS11's no EC
# keys. The three that differ most are in no tier, so .ci/run has them; the others are for scripts/soak. The sanitizers see this code with SoftHSM.
foreach profile, names : {
  'luna': ['reseal'],
  'luna-export': ['reseal', 'derive'],
  'cloudhsm': ['reseal'], # it derives by no mechanism that SoftHSM has
  'nshield': ['reseal', 'derive'],
  'kryoptic': ['reseal', 'derive'],
  'nss': ['reseal', 'derive'],
  'opencryptoki': ['reseal', 'derive'],
  'wolfpkcs11': ['reseal'],
}
  test('standin: ' + profile, find_program('../../system/tokens/backend'), args: [profile] + names, timeout: 600, depends: [standin_token, backend_test],
    suite: profile in ['cloudhsm', 'nss', 'wolfpkcs11'] ? ['standin'] : ['standin', 'soak'], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
test('standin: post-quantum keys', backend_test, args: 'post_quantum', suite: 'standin', timeout: 600, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path()])
foreach name, entry_point : {'NSS': 'C_GetFunctionList', 'NSS FIPS': 'FC_GetFunctionList'}
  test('standin: values beside ' + name, find_program('../../support/with-token'), args: ['nss', backend_test, 'values'], timeout: 600,
    suite: ['standin', 'integration'], depends: standin_token,
    env: ['ENTRY_POINT=' + entry_point, 'SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_BUILD=' + meson.project_build_root()])
endforeach
test('backend: import_keys without plaintext keys', backend_test, args: 'import_keys', suite: ['unit', 'backend', 'long'], timeout: 600, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=no-clear-secrets,only-true=sensitive', 'TOKEN_LEVEL=user'])
test('backend: run_count without data objects', backend_test, args: 'run_count', suite: ['unit', 'backend'], timeout: 300, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=no-data'])
# Each links one part of backend/ whole, with the parts that it may call and no other: any other call does not link. The token is a few lines of the test.
foreach name, part : {
  'module': [backend_token_lib, backend_token_deps],
  'key_info': [backend_key_lib, backend_domain_dep],
}
  test('backend: ' + name, executable('test-backend-' + name, name + '.c', include_directories: top, link_whole: part[0],
    dependencies: [part[1], crypto, cunit]), suite: ['unit', 'backend'], timeout: 300)
endforeach
test('backend: worker', executable('test-backend-worker', 'worker.c', dependencies: [backend_worker_dep, stepped_clock_dep, cunit]), suite: ['unit', 'backend'])
# The test's program is also the second token's child process, which loads the scripted token.
scripted_token = shared_module('scripted-token', 'scripted_token.c', name_prefix: '', include_directories: top,
  dependencies: p11kit.partial_dependency(compile_args: true))
test('backend: second_token', executable('test-backend-second_token', 'second_token.c',
  dependencies: [backend_second_dep, skipping_clock_dep, cunit]), suite: ['unit', 'backend', 'resident'], timeout: 300, depends: scripted_token,
  env: backend_env + ['SCRIPTED_TOKEN=' + scripted_token.full_path()])

# A survey of a token that computes wrongly.
survey_faults = executable('test-token-survey', 'survey_faults.c', dependencies: [backend_needs, cunit])
foreach tier, faults : {'integration': '2', 'soak': '20'}
  test('damage: token survey, ' + faults + ' faults', survey_faults, suite: ['damage', tier], depends: [prime_pool, fault_token], timeout: 1800,
    env: backend_env + pooled_env + ['SOFTHSM_MODULE=' + fault_token.full_path(), 'SURVEY_FAULTS=' + faults])
endforeach

# Converting keys to a new domain (docs/domain.md), also in a token that gives wrong results with CKR_OK.
test('seals: conversion', executable('test-seals', 'seal_conversion.c', dependencies: [backend_needs, cratond_dep, cunit],
  link_args: '-Wl,--wrap=plan_seal'),
  suite: ['unit', 'backend'], env: backend_env + pooled_env, depends: prime_pool, timeout: 600)
test('seals: each wrong result', executable('test-seals-wrong-results', 'seal_wrong_results.c', dependencies: [backend_needs, cunit]),
  suite: ['unit', 'backend', 'long'], env: backend_env + pooled_env + ['SOFTHSM_MODULE=' + fault_token.full_path()],
  depends: [prime_pool, fault_token], timeout: 600)
test('seals: mismatched pairs', executable('test-seals-pairs', 'seal_pairs.c', dependencies: [backend_needs, cunit],
  link_args: '-Wl,--wrap=module_generate_pair'), suite: ['unit', 'backend'], depends: [prime_pool, standin_token], timeout: 600,
  env: backend_env + pooled_env + ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=post-quantum'])

foreach name : ['placement', 'proof']
  test('moving: extract ' + name, executable('test-' + name, 'extract_' + name + '.c', include_directories: top, dependencies: [backend_needs, cunit]),
    suite: ['moving', 'unit'], env: backend_env, timeout: 300)
endforeach
