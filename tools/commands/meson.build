node_lib = static_library('node',
  'arguments.c', 'backup_check.c', 'backup_trial.c', 'command_audit.c', 'commands.c', 'detach.c',
  'domain/domain_backup.c', 'domain/domain_calls.c', 'domain/domain_check.c', 'domain/domain_command.c', 'domain/domain_enrolment.c',
  'domain/domain_pair.c', 'domain/domain_report.c', 'found.c', 'join.c', 'lost_revocations.c',
  'recover.c', 'refound.c', 'restore.c', 'running_member.c', 'tls_commands.c', 'token_pin.c',
  include_directories: top, dependencies: node_setup_dep, c_args: escaped_output)
node_dep = declare_dependency(link_with: node_lib, include_directories: top, dependencies: node_setup_dep)
