backend_house = static_library('backend-house', 'house.c', 'workshop.c', include_directories: top,
  dependencies: [backend_dep, softhsm_support_dep, cunit])
wrapped = {
  'survey_cache': ['-Wl,--wrap=file_read', '-Wl,--wrap=p11_kit_module_load'],
  'survey_worker': '-Wl,--wrap=p11_kit_module_load',
}
stepped = ['pool_growth', 'preinit', 'survey_worker', 'sessions']
backend_programs = {}
foreach name : ['afresh', 'answer', 'preinit', 'attack', 'domain', 'import', 'key_cache', 'operate', 'pool', 'pool_growth', 'survey', 'survey_cache', 'survey_worker', 'seal', 'sessions', 'token', 'wrap', 'derive', 'reseal', 'rsa_signature', 'held', 'import_keys', 'run_count', 'domain_pair', 'sample', 'traits', 'plan']
  exe = executable('test-backend-' + name, name + '.c', include_directories: top, link_with: backend_house,
    dependencies: [backend_dep, softhsm_support_dep, crypto, cunit] + (name in stepped ? [stepped_clock_dep] : []),
    link_args: wrapped.get(name, []))
  backend_programs += {name: exe}
  test('backend: ' + name, exe, suite: ['unit', 'backend'], timeout: 600,
    env: ['TSAN_OPTIONS=intercept_tls_get_addr=0:suppressions=' + meson.project_source_root() / 'tests/support/tsan.supp'])
endforeach
# With tokens like those of other makers (tests/standin/profiles.h), to the level that each can reach. Luna's wraps no private keys here, and wolfPKCS11's no EC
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
  programs = [standin_token]
  foreach name : names
    programs += backend_programs[name]
  endforeach
  test('standin: ' + profile, find_program('../../standin/backend'), args: [profile] + names, timeout: 600, depends: programs,
    suite: profile in ['cloudhsm', 'nss', 'wolfpkcs11'] ? ['standin'] : ['standin', 'soak'], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
# With the stand-in for other makers' tokens.
foreach name : ['held_set', 'level', 'question_run', 'strict', 'single']
  test('backend: ' + name, executable('test-backend-' + name, name + '.c', include_directories: top, link_with: backend_house,
    dependencies: [backend_dep, softhsm_support_dep, crypto, cunit]), suite: ['unit', 'backend'], timeout: 600, depends: standin_token,
    env: ['SOFTHSM_MODULE=' + standin_token.full_path()])
endforeach
test('standin: post-quantum keys', executable('test-backend-post_quantum', 'post_quantum.c', include_directories: top, link_with: backend_house,
  dependencies: [backend_dep, softhsm_support_dep, crypto, cunit]), suite: 'standin', timeout: 600, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path()])
values_test = executable('test-backend-values', 'values.c', include_directories: top, link_with: backend_house,
  dependencies: [backend_dep, softhsm_support_dep, crypto, cunit])
test('backend: values', values_test, suite: ['unit', 'backend'], timeout: 600, depends: standin_token, env: ['SOFTHSM_MODULE=' + standin_token.full_path()])
foreach name, entry_point : {'NSS': 'C_GetFunctionList', 'NSS FIPS': 'FC_GetFunctionList'}
  test('standin: values beside ' + name, find_program('../../support/with-token'), args: ['nss', values_test], timeout: 600,
    suite: ['standin'] + (name == 'NSS' ? [] : ['integration']), env: ['ENTRY_POINT=' + entry_point, 'CRATON_BUILD=' + meson.project_build_root()])
endforeach
test('backend: import_keys without plaintext keys', backend_programs['import_keys'], suite: ['unit', 'backend'], timeout: 600, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=no-clear-secrets,only-true=sensitive', 'TOKEN_LEVEL=user'])
test('backend: run_count without data objects', executable('test-backend-run_count-no-data', 'run_count.c', include_directories: top, link_with: backend_house,
  dependencies: [backend_dep, softhsm_support_dep, crypto, cunit]), suite: ['unit', 'backend'], timeout: 300, depends: standin_token,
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
# No token: what OpenSSL makes of a key's attributes.
foreach name : ['learn', 'peer_value', 'plain_points', 'pool_size', 'question', 'unwrap']
  test('backend: ' + name, executable('test-backend-' + name, name + '.c', include_directories: top,
    dependencies: [backend_dep, crypto, cunit]), suite: ['unit', 'backend'], timeout: 300)
endforeach
