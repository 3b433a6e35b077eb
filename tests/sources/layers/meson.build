# Each row links all of one library with the libraries that it may call, and with no other. A call
# against the layers therefore fails the build. The parts of backend/, raft/ and pkcs11/ are linked
# in this way by their unit tests.
part_main = static_library('part-main', 'part.c')
foreach name, part : {
  'messages': [messages_lib, messages_deps],
  'cryptoki': [cryptoki_lib, cryptoki_deps],
  'token-access': [token_access_lib, token_access_deps],
  'backend-second': [backend_second_lib, backend_second_deps],
  'backend-selftest': [backend_selftest_lib, backend_dep],
  'store-records': [store_records_lib, store_records_deps],
  'store-approval': [store_approval_lib, store_records_dep],
  'node-state': [node_state_lib, node_state_deps],
  'node-agreement': [node_agreement_lib, node_state_dep],
  'node-pin': [node_pin_lib, node_state_dep],
  'node-health': [node_health_lib, [node_agreement_dep, node_pin_dep, backend_selftest_dep]],
  'node-rules': [rules_lib, [wire_dep, base_dep]],
  'node-usage': [node_usage_lib, node_state_dep],
  'node-request': [node_request_lib, [node_health_dep, node_usage_dep, rules_dep]],
  'node-object': [node_object_lib, node_request_dep],
  'node-login': [node_login_lib, node_request_dep],
  'node-resident': [node_resident_lib, node_object_dep],
  'node-crypt': [node_crypt_lib, [node_resident_dep, node_login_dep]],
  'node-reconcile': [node_reconcile_lib, node_health_dep],
  'node-backup': [node_backup_lib, node_reconcile_dep],
  'node-enrol': [node_enrol_lib, node_enrol_deps],
  'node-admin': [node_admin_lib, node_admin_deps],
  'node-monitor': [node_monitor_lib, node_monitor_deps],
  'node-server': [node_server_lib, [node_crypt_dep, node_admin_dep]],
  'node-config': [node_config_lib, node_state_dep],
  'node-daemon': [node_daemon_lib, node_daemon_deps],
  'setup': [setup_lib, setup_deps],
  'standalone': [standalone_lib, standalone_deps],
  'cli-shared': [cli_shared_lib, cli_shared_deps],
  'cli-slot': [cli_slot_lib, cli_slot_deps],
  'cli-audit': [cli_audit_lib, cli_audit_deps],
  'cli-credentials': [cli_credentials_lib, cli_credentials_deps],
  'cli-member': [cli_member_lib, cli_member_deps],
  'cli-approval': [cli_approval_lib, cli_approval_deps],
  'cli-certificate': [cli_certificate_lib, cli_certificate_deps],
  'cli-backup': [cli_backup_lib, cli_backup_deps],
  'cli-key': [cli_key_lib, cli_key_deps],
  'cli-resident': [cli_resident_lib, cli_resident_deps],
  'cli-doctor': [cli_doctor_lib, cli_doctor_deps],
  'cli-checkup': [cli_checkup_lib, cli_checkup_deps],
  'cli-verify': [cli_verify_lib, cli_verify_deps],
  'cli-install': [cli_install_lib, cli_install_deps],
  'cli-dev': [cli_dev_lib, cli_dev_deps],
  'cli-debug': [cli_debug_lib, cli_debug_deps],
}
  executable('part-' + name, link_whole: [part_main, part[0]], dependencies: [part[1], quick_link],
    link_args: '-Wl,--strip-debug', build_by_default: get_option('b_sanitize') == 'none')
endforeach

# Every part can link libc, so the sources are searched for the calls that only common/ may make.
test('layers: calls', find_program('calls'), suite: ['layers', 'quick'])
