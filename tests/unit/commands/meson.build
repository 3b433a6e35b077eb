# The commands of cratond, without a token or a running node.
foreach file, link_args : {
  'disk_failures': '-Wl,--wrap=fsync,--wrap=sendfile64,--wrap=directory_copy,--wrap=pin_check_run,--wrap=service_user_hold_secrets',
  'extract_backup': '-Wl,--wrap=backup_verify',
  'late_reports': '-Wl,--wrap=local_call_run,--wrap=usleep,--wrap=deadline_in,--wrap=deadline_passed,--wrap=old_states_warn,--wrap=host_visit_states',
  'offers': '-Wl,--wrap=local_call_run',
  'spare_check': '-Wl,--wrap=domain_run_craton,--wrap=token_open',
  'stopped_state': '-Wl,--wrap=state_folder_compare,--wrap=directory_copy,--wrap=refound_open,--wrap=consensus_replay,--wrap=members_read,--wrap=directory_setting',
}
  test('commands: ' + file, executable('test-commands-' + file, file + '.c', 'scratch.c', include_directories: top, dependencies: [cratond_dep, cunit],
    link_args: [link_args, '-Wl,--wrap=exit_report']), suite: ['unit', 'node'], timeout: 300)
endforeach
