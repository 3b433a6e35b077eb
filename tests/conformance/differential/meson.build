differential = executable('differential',
  files('ciphers.c', 'creations.c', 'derivations.c', 'draw.c', 'flows.c', 'judge.c', 'keys.c', 'main.c', 'perform.c', 'post_quantum.c', 'public_ciphers.c', 'relay.c', 'route.c',
    'resident.c', 'signatures.c', 'subjects.c', '../names.c', '../reference.c'),
  link_with: bench_module_lib, include_directories: top, dependencies: [wire_dep, cunit, crypto, threads, cc.find_library('dl')])

# The most used mechanisms. `scripts/soak tokens` has all of them, new seeds and newer tokens.
test('differential: SoftHSM and NSS', find_program('run'), suite: ['differential', 'integration'],
  args: ['--only', 'CKM_@(AES_@(GCM|CBC*|KEY_WRAP*)|ECDSA|ECDH1_DERIVE|RSA_PKCS?(_PSS|_OAEP)|SHA256_HMAC)', 'softhsm', 'softhsm', 'nss', 'nss-fips'],
  depends: [differential, prime_pool, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()], priority: 50, timeout: 600)

foreach place : ['own', 'second']
  test('differential: resident keys in ' + place + ' tokens', find_program('run'), suite: ['differential', 'resident', 'integration'],
    args: ['--resident', place, '--only', 'CKM_@(AES_@(GCM|CBC*|CTR|CMAC|KEY_WRAP)|ECDSA?(_SHA256)|EDDSA|ECDH1_DERIVE|?(SHA256_)RSA_PKCS?(_PSS|_OAEP)|SHA256_HMAC)', 'softhsm', 'softhsm'],
    depends: [differential, prime_pool, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()], timeout: 600)
endforeach
