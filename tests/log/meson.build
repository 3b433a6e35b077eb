test('log: audit', find_program('audit'), suite: 'log', timeout: 600, depends: [craton, cratond, craton_pkcs11],
  env: ['CRATON_BUILD=' + meson.project_build_root()])
test('log: events', find_program('events.py'), suite: ['log', 'quick'], timeout: 300)
