unit_programs += { 'node': { 'needs': [cratond_dep, certificates_support_dep], 'files': [
  'access', 'applicant', 'arguments', 'client_table', 'sightings', 'command_audit', 'config', 'enrolment', 'founders', 'founding', 'gate', 'joining', 'meanings',
  'former_state', 'membership', 'monitor', 'old_states', 'outdated_libraries', 'proof', 'resident_settings', 'setup', 'standalone', 'ticket',
] } }
foreach file : ['last_run', 'signals']
  test('node: ' + file, executable('test-node-' + file, file + '.c', include_directories: top, dependencies: [cratond_dep, cunit]),
    suite: ['unit', 'node'], timeout: 300)
endforeach
# Pure: links the rules and what is below them.
unit_programs += { 'node-rules': { 'needs': rules_dep, 'files': [
  'input', 'rules_derivation', 'rules_keys', 'rules_kmip', 'rules_making', 'rules_matrix', 'rules_objects', 'rules_post_quantum', 'rules_rights', 'rules_use',
] } }
test('node: manual', executable('test-node-manual', 'manual.c', include_directories: top, dependencies: [cratond_dep, manual_support_dep, cunit]),
  args: [meson.project_source_root()], suite: ['unit', 'node'], timeout: 300)

# Makes the token that most nodes below copy (surveyed_token.h).
executable('test-node-surveyed-token', 'surveyed_token_main.c', dependencies: [backend_dep, softhsm_support_dep, unoptimised, quick_link])

# A whole node on a SoftHSM token.
node_house_lib = static_library('node-house', 'house.c', 'routines.c', 'surveyed_token.c', include_directories: top,
  dependencies: [cratond_dep, certificates_support_dep, softhsm_support_dep, cunit])
node_house_dep = declare_dependency(link_whole: node_house_lib, include_directories: top,
  link_args: '-Wl,--wrap=routine_create,--wrap=routine_start,--wrap=routine_destroy,--wrap=survey_run',
  dependencies: [cratond_dep, certificates_support_dep, softhsm_support_dep, cunit])
# The same, with consensus of one in memory: what is linked whole comes before the real one is looked for.
fake_consensus_lib = static_library('fake-consensus', 'fake_consensus.c', include_directories: top, dependencies: [cratond_dep, unoptimised])
node_house_fake_dep = declare_dependency(link_whole: fake_consensus_lib, dependencies: node_house_dep)
# The same, with a clock that the test steps.
node_house_stepped_dep = declare_dependency(dependencies: [node_house_fake_dep, stepped_clock_dep])
# Helpers that several tests share, each with such a node.
node_helpers = {}
foreach name : ['asks', 'doors', 'key_asks', 'pin_asks', 'through_library']
  helper = static_library('node-' + name, name + '.c', include_directories: top, dependencies: [cratond_dep, certificates_support_dep, softhsm_support_dep, cunit])
  node_helpers += {name: declare_dependency(link_whole: helper, dependencies: node_house_stepped_dep)}
endforeach
# A test replaces functions of the token when the module is loaded: later the node's threads read the function list.
patches_token = '-Wl,--wrap=p11_kit_module_load'

unit_programs += { 'node-whole': { 'needs': node_house_dep, 'files': [
  'single', 'tls_renewal',
] } }
unit_programs += { 'node-requests': { 'needs': node_helpers['asks'], 'files': [
  'admin_input', 'audit', 'contact', 'dispatch', 'domain_backup', 'members', 'objects', 'outcomes', 'policy', 'proofs', 'settings', 'slot_defaults', 'slots', 'spare', 'verify',
  'waits',
] } }
unit_programs += { 'node-key-requests': { 'needs': [node_helpers['asks'], node_helpers['key_asks']], 'files': [
  'agreement', 'copying', 'credentials', 'floor', 'gate_members', 'given_curve', 'key_export', 'kmip',  'kmip_trail', 'object_end', 'padded', 'usage', 'wrapping',
] } }
foreach file, link_args : { 'keys': patches_token, 'parts': [] }
  exe = executable('test-node-' + file, file + '.c', include_directories: top, dependencies: node_helpers['asks'], link_args: link_args)
  test('node: ' + file, exe, suite: ['unit', 'node'], timeout: 300)
  test('node: ' + file + ', one session', exe, suite: ['unit', 'node'], timeout: 300, depends: standin_token,
    env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=own-objects'])
endforeach
foreach file, link_args : {
  'admission': ['-Wl,--wrap=introduction_open,--wrap=introduction_send,--wrap=introduction_receive,--wrap=introduction_end',
    '-Wl,--wrap=introduction_probe,--wrap=sponsor_answer_by_worker,--wrap=certificates_judge,--wrap=approval_take'],
  'exports': '-Wl,--wrap=sponsor_answer_by_worker,--wrap=approval_take',
  'growth': '-Wl,--wrap=consensus_get_report,--wrap=disk_usage_measure,--wrap=creation_keep_given_curve',
  'health': patches_token,
  'name_service': '-Wl,--wrap=getpwnam_r,--wrap=getgrnam_r,--wrap=getpwuid_r,--wrap=getgrouplist',
  'object_access': '-Wl,--wrap=directory_object',
  'periods': '-Wl,--wrap=clock_wall_ms',
  'permissions': '-Wl,--wrap=audit_answer',
  'reclaim': '-Wl,--wrap=token_stop,--wrap=token_failure_run,--wrap=pin_watch_get_state,--wrap=token_info,--wrap=members_read,--wrap=members_finish',
  'repeated_id': '-Wl,--wrap=directory_level,--wrap=domain_ticket_key',
  'resident_objects': '-Wl,--wrap=reseal_key',
  'so_pin_guard': '-Wl,--wrap=worker_run,--wrap=file_write,--wrap=module_login',
  'token_failure': [patches_token, '-Wl,--wrap=proofs_are_tokens_unlike,--wrap=domain_probe'],
}
  test('node: ' + file, executable('test-node-' + file, file + '.c', include_directories: top, dependencies: [node_helpers['asks'], node_helpers['key_asks']],
    link_args: link_args), suite: ['unit', 'node'], timeout: 300)
endforeach
test('node: encapsulation', executable('test-node-encapsulation', 'encapsulation.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks']]), suite: ['unit', 'node'], timeout: 300, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=post-quantum,kem-wants-length'])
test('node: derive_guard', executable('test-node-derive_guard', 'derive_guard.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks']]),
  suite: ['unit', 'node'], timeout: 300, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=copying'])
test('node: rights', executable('test-node-rights', 'rights.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks'], manual_support_dep], link_args: '-Wl,--wrap=mechanism_offered'),
  suite: ['unit', 'node'], timeout: 300, depends: standin_token,
  env: ['SOFTHSM_MODULE=' + standin_token.full_path(), 'CRATON_STANDIN=post-quantum', 'SOURCE_FOLDER=' + meson.project_source_root()])
# With the real library in the same process.
foreach file, link_args : {
  'deferred_check': ['-Wl,--wrap=proofs_are_tokens_unlike'],
  'session_copy': [],
  'slow_token': [],
  'token_calls': ['-Wl,--wrap=overlap_end,--wrap=background_run,--wrap=background_return_session'],
}
  test('node: ' + file, executable('test-node-' + file, file + '.c', include_directories: top,
    dependencies: [node_helpers['asks'], node_helpers['through_library'], crypto, cc.find_library('dl')],
    link_args: [patches_token, '-Wl,--wrap=dispatch_request,--wrap=key_cache_tidy'] + link_args),
    suite: ['unit', 'node'], timeout: 300, depends: craton_pkcs11,
    env: ['CRATON_LIBRARY=' + craton_pkcs11.full_path(), 'TOKEN_CALLS_PAGE=' + meson.project_source_root() / 'docs/token-calls.md'])
endforeach
test('node: meanwhile', executable('test-node-meanwhile', 'meanwhile.c', include_directories: top, dependencies: node_helpers['asks'],
  link_args: ['-Wl,--wrap=directory_object', '-Wl,--wrap=attempts_enter', '-Wl,--wrap=audit_target_read']), suite: ['unit', 'node'], timeout: 300)
test('node: mechanism', executable('test-node-mechanism', 'mechanism.c', include_directories: top, dependencies: node_helpers['asks'],
  link_args: ['-Wl,--wrap=mechanism_find', '-Wl,--wrap=mechanism_facts', '-Wl,--wrap=capabilities_take_bytes']), suite: ['unit', 'node'], timeout: 300)
test('node: backup', executable('test-node-backup', 'backup.c', include_directories: top, dependencies: node_helpers['asks'],
  link_args: '-Wl,--wrap=fstatvfs64'), suite: ['unit', 'node'], timeout: 300)
test('node: certificate', executable('test-node-certificate', 'certificate.c', include_directories: top, dependencies: [node_house_dep, crypto],
  link_args: '-Wl,--wrap=ASN1_TIME_diff'), suite: ['unit', 'node'], timeout: 300)
unit_programs += { 'node-connections': { 'needs': node_helpers['doors'], 'files': [
  'calls', 'pace', 'renewal', 'revocation',
] } }
test('node: certificate_entries', executable('test-node-certificate_entries', 'certificate_entries.c', include_directories: top,
  dependencies: node_helpers['doors']), suite: ['unit', 'node'], timeout: 300)
test('node: server', executable('test-node-server', 'server.c', include_directories: top, dependencies: node_helpers['doors'],
  link_args: '-Wl,--wrap=pthread_mutex_timedlock'), suite: ['unit', 'node'], timeout: 300)
test('node: greedy', executable('test-node-greedy', 'greedy.c', include_directories: top, dependencies: node_helpers['doors'],
  link_args: patches_token), suite: ['unit', 'node'], timeout: 300)
test('node: queues', executable('test-node-queues', 'queues.c', include_directories: top, dependencies: node_helpers['doors']),
  suite: ['unit', 'node'], timeout: 300)
unit_programs += { 'node-login': { 'needs': node_helpers['pin_asks'], 'files': [
  'approvals', 'login', 'lost_access', 'pin', 'pins_file', 'slot_pin', 'so_pin_reset',
] } }
test('node: pin_check', executable('test-node-pin_check', 'pin_check.c', include_directories: top, dependencies: [node_pin_dep, softhsm_support_dep, cunit],
  link_args: patches_token), suite: ['unit', 'node'], timeout: 300)
# With a token that is faulty on command. `trial` is about the survey, so its worker keeps the sanitizer.
foreach file, house : {'start': node_house_stepped_dep, 'trial': node_house_fake_dep}
  test('node: ' + file, executable('test-node-' + file, file + '.c', include_directories: top, dependencies: house),
    suite: ['unit', 'node'] + (file == 'trial' ? ['long', 'no-tsan'] : []), timeout: 300, depends: fault_token, env: ['FAULT_TOKEN=' + fault_token.full_path()] + (file == 'trial' ? ['SURVEY_PROGRAM='] : []))
endforeach
test('node: program', executable('test-node-program', 'program.c', include_directories: top, dependencies: node_house_dep),
  suite: ['unit', 'node', 'long'], timeout: 300, depends: [cratond, fault_token], env: ['CRATOND=' + cratond.full_path(), 'FAULT_TOKEN=' + fault_token.full_path()])
test('node: membership_simulation', executable('test-node-membership_simulation', 'membership_simulation.c', include_directories: top,
  link_with: store_world, dependencies: [cratond_dep, threads, quick_link]), suite: ['unit', 'node', 'no-tsan'], timeout: 300)
test('node: resident_keys', executable('test-node-resident_keys', 'resident_keys.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks']], link_args: [patches_token, '-Wl,--wrap=key_test_secret']),
  suite: ['unit', 'node'], timeout: 300)
# Tokens that compute wrongly (docs/damage.md).
test('damage: token checks', executable('test-token-checks', 'token_checks.c', include_directories: top, dependencies: [node_health_dep, cunit]),
  suite: ['unit', 'node'])
test('damage: token results', executable('test-token-results', 'token_results.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks']], link_args: '-Wl,--wrap=unwrap_key'),
  suite: ['unit', 'node', 'no-tsan'], timeout: 300, depends: fault_token,
  env: ['SOFTHSM_MODULE=' + fault_token.full_path()])
