test('pki: authority', executable('test-pki-authority', 'authority.c', dependencies: [pki_dep, cunit]), suite: ['unit', 'pki'], timeout: 300)
