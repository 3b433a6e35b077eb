pkcs11_support = static_library('pkcs11-support', 'lost_kinds.c', 'module.c', 'parts_shared.c', '../../support/inventory.c', '../../support/toy_parts.c', '../../support/toy_token.c', '../../support/toy_objects.c',
  '../../support/toy_crypt.c', '../../support/toy_keys.c', link_with: fake_node_lib, include_directories: top, dependencies: [pkcs11_dep, cunit, threads])
unit_programs += { 'pkcs11': { 'needs': [declare_dependency(link_with: pkcs11_support), pkcs11_dep, stepped_clock_dep], 'files': [
  'arguments', 'beside', 'cancel', 'cipher', 'digest', 'door', 'dual', 'events', 'failover', 'failure', 'finalize', 'fitness', 'general', 'initialize',
  'interfaces', 'limits', 'long', 'lost', 'lost_calls', 'messages', 'next_start', 'objects', 'once', 'parts', 'parts_cipher', 'replaced', 'seed', 'sessions', 'sign',
  'several_slots', 'state', 'total_loss', 'unlike', 'vendor', 'version_3_2', 'wary', 'wrap', 'wrong_length',
] } }
# Each links one part of pkcs11/ whole, without the parts that come before it: a call upward does not link.
test('pkcs11: text', executable('test-pkcs11-text', 'text.c', include_directories: top, link_whole: pkcs11_session_lib,
  dependencies: [ha_dep, cunit]), suite: ['unit', 'pkcs11'], timeout: 300)
test('pkcs11: stream', executable('test-pkcs11-stream', 'stream.c', include_directories: top, link_whole: pkcs11_operation_lib,
  dependencies: [pkcs11_session_dep, cunit]), suite: ['unit', 'pkcs11'], timeout: 300)
test('pkcs11: reload', executable('test-pkcs11-reload', 'reload.c', '../../support/inventory.c', include_directories: top, export_dynamic: true,
  dependencies: [base_dep, cunit, p11kit_header, cc.find_library('dl')]), suite: ['unit', 'pkcs11'], timeout: 300, depends: craton_pkcs11,
  env: ['CRATON_MODULE=' + craton_pkcs11.full_path()])
