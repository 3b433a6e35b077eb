test('doctor: completion', find_program('completion'), suite: 'doctor', timeout: 600, depends: craton,
  env: ['CRATON_BUILD=' + meson.project_build_root()])
test('doctor: findings', find_program('findings'), suite: 'doctor', timeout: 600, depends: [fault_token, craton, cratond, craton_pkcs11],
  env: ['CRATON_BUILD=' + meson.project_build_root()])
test('doctor: all findings', find_program('findings'), args: '--all', suite: ['doctor', 'soak'], timeout: 1200,
  depends: [fault_token, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
