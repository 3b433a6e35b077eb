test('pki: authority', executable('test-pki-authority', 'authority.c', dependencies: [pki_dep, cunit]), suite: ['unit', 'pki'], timeout: 300)
test('pki: authority_key', executable('test-pki-authority-key', 'authority_key.c', dependencies: [pki_dep, backend_dep, softhsm_support_dep, cunit],
  link_args: '-Wl,--wrap=fsync,--wrap=access'), suite: ['unit', 'pki'], timeout: 300)
test('pki: csr', executable('test-pki-csr', 'csr.c', dependencies: [pki_dep, cunit]), suite: ['unit', 'pki'], timeout: 300)
test('pki: host_name', executable('test-pki-host-name', 'host_name.c', dependencies: [pki_dep, cunit]), suite: ['unit', 'pki'], timeout: 300)
test('pki: key_file', executable('test-pki-key-file', 'key_file.c', dependencies: [pki_dep, cunit]), suite: ['unit', 'pki'], timeout: 300)
