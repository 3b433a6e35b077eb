package_environment = ['CRATON_BUILD=' + meson.project_build_root()]
test('package: lifecycle', find_program('lifecycle'), suite: ['package', 'integration'], timeout: 900,
  depends: [craton, cratond, craton_pkcs11], env: package_environment)
test('package: clean builds on Debian 12 and 13', find_program('release'), suite: ['package', 'soak'], timeout: 7200, is_parallel: false)
if has_portable
  test('package: portable', find_program('portable'), suite: ['package', 'integration'], timeout: 600,
    depends: [craton, cratond, craton_pkcs11, craton_pkcs11_portable, teller_program], env: package_environment)
endif
