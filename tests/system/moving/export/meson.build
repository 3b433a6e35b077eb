# craton key export.
foreach part : ['file', 'file-in-minority', 'token', 'original', 'slots', 'slots 0.2.0', 'slots 0.4.0', 'slots 0.5.0']
  suites = part == 'file' ? ['moving'] : ['moving', 'integration']
  test('moving: export to ' + part, find_program('run'), args: [meson.project_build_root(), part.split()], suite: suites, timeout: 600,
    env: pooled_env + ['SOFTHSM_MODULE=' + softhsm], depends: [prime_pool, craton, cratond, craton_pkcs11, standin_token, source_token])
endforeach
