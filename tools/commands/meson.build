# The command line of cratond: running the node, and the offline commands.
cratond_lib = static_library('cratond-commands',
  'arguments.c', 'backup_check.c', 'backup_trial.c', 'command_audit.c', 'commands.c', 'detach.c',
  'domain/domain_backup.c', 'domain/domain_calls.c', 'domain/domain_check.c', 'domain/domain_command.c', 'domain/domain_enrolment.c', 'domain/domain_show.c',
  'domain/domain_pair.c', 'domain/domain_report.c', 'domain/domain_spare.c', 'found.c', 'join.c', 'lost_revocations.c',
  'extract/extract.c', 'extract/extract_backup.c', 'extract/extract_guard.c', 'extract/extract_report.c',
  'removal/host_states.c', 'removal/live_cluster.c', 'removal/removal.c',
  'replace/pins_file.c', 'replace/slot_pins.c', 'replace/slot_pins_prompt.c',
  'offer/offer_add.c', 'offer/offer_node.c', 'offer/offer_print.c', 'offer/offer_withdraw.c',
  'replace/old_state_copy.c', 'replace/old_states.c', 'replace/other_tokens.c', 'replace/replace.c', 'replace/replace_objects.c',
  'replace/replace_report.c', 'replace/replace_state.c', 'replace/replace_token.c', 'replace/retire.c',
  'recover.c', 'recovery_source.c', 'refound.c', 'restore.c', 'running_member.c', 'tls_commands.c', 'token_pin.c',
  include_directories: top, dependencies: standalone_dep, c_args: command_args)
cratond_dep = declare_dependency(link_with: cratond_lib, include_directories: top, dependencies: standalone_dep)
