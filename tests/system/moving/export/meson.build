# craton key export.
foreach part : ['file', 'file-in-minority', 'token', 'original', 'slots']
  suites = part == 'file' ? ['moving'] : ['moving', 'integration']
  test('moving: export to ' + part, find_program('run'), args: [meson.project_build_root(), part], suite: suites, timeout: 600,
    env: pooled_env + ['SOFTHSM_MODULE=' + softhsm], depends: [prime_pool, craton, cratond, craton_pkcs11, standin_token, source_token])
endforeach
