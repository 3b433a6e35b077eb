# ML-DSA and ML-KEM on real tokens of Debian testing, which `scripts/integration post-quantum` unpacks into the build folder.
foreach name, arguments : { 'tokens': ['opencryptoki', files('run')], 'stock programs': ['nss-testing', files('stock')] }
  test('post-quantum: ' + name, find_program('../../support/with-token'), args: arguments, suite: ['integration', 'post-quantum'], verbose: true,
    timeout: 600, depends: [prime_pool, craton, cratond, craton_pkcs11],
    env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_TOKENS=' + meson.project_build_root() / 'tokens'])
endforeach
