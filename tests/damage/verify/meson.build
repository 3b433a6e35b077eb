test('damage: cluster verify', find_program('cluster'), suite: ['system'], timeout: 600,
  env: plain_env + ['PYTHONPATH=' + meson.project_source_root() / 'tests/support'],
  depends: [prime_pool, fault_token, craton, cratond, craton_pkcs11])
