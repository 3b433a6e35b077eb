# `cratond standalone`. ../meson.build explains the tables.
needs = {
  'standalone': [teller_program, fault_token],
  'standalone-cases': [teller_program, fault_token, standin_token],
  'standalone-lost-key': fault_token,
  'standalone-new-keys': [teller_program, fault_token],
}
runs = {
  'standalone': { 'waits': 10 },
  'standalone-lost-key': { 'in': ['standalone', 'integration'] },
  'standalone-new-keys': { 'waits': 30 },
}

foreach case : ['one_token', 'additions', 'secret_keys', 'users', 'replacement', 'changed_pin', 'restore', 'spare', 'level_user', 'revealing', 'softhsm', 'approvals',
                'killed', 'killed_with_new_keys', 'wrong_pins', 'spare_after_restore', 'restore_with_approvals', 'removed_while_down', 'recovered',
                'damaged_state', 'damaged_state_with_new_keys', 'killed_replacement', 'partial_keys', 'full_backup_folder', 'deleted_domain_keys',
                'slow_node', 'restore_after_replacement', 'restore_beside_paused_server', 'rehearsal', 'stop_after_crash']
  runs += { 'standalone-cases, ' + case: { 'run': ['standalone-cases', case], 'in': ['standalone', 'integration'] } }
endforeach
