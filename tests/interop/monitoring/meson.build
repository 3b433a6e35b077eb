test('monitoring: alerts', find_program('alerts'), suite: ['monitoring', 'integration'], timeout: 120)
test('monitoring: watch', find_program('watch'), suite: ['monitoring', 'integration'], timeout: 600, depends: [fault_token, craton, cratond, craton_pkcs11],
  env: ['CRATON_BUILD=' + meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE=1'])
