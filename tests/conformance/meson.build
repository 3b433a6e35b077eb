# Written once, run through every layer. `run` starts what each layer needs.
conformance_suite = executable('conformance-suite',
  files('arguments.c', 'bad_input.c', 'bad_keys.c', 'bad_operations.c', 'classes.c', 'digest.c', 'dual.c', 'encrypt.c', 'forms.c',
    'general.c', 'import.c', 'initialize.c', 'interfaces.c', 'keys.c', 'lineage.c', 'login.c', 'make.c', 'mechanisms.c',
    'mechanisms_ciphers.c', 'mechanisms_keys.c', 'mechanisms_messages.c', 'mechanisms_signatures.c', 'mechanisms_wrap.c', 'names.c', 'objects.c',
    'pins.c', 'reference.c', 'rules.c', 'sessions.c', 'sign.c', 'sizes.c', 'states.c', 'states_ciphers.c', 'states_general.c',
    'states_keys.c', 'states_messages.c', 'states_objects.c', 'states_signatures.c', 'suite.c', 'token.c') + files('../support/inventory.c'),
  include_directories: top, dependencies: [p11kit_header, cunit, crypto, threads, cc.find_library('dl')])

foreach layer, tiers : { 'three': ['quick', 'long-tsan'], 'three-dying': ['soak', 'long-asan'], 'one': ['soak', 'asan'] }
  test('conformance: ' + layer, find_program('run'), args: [layer], suite: ['conformance'] + tiers,
    depends: [conformance_suite, prime_pool, craton, cratond, craton_pkcs11],
    env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_SOFTHSM=' + softhsm], priority: 50, timeout: 600)
endforeach

subdir('differential')
subdir('parameters')
