# craton member, spare, snapshot and transfer.
cli_member_deps = [cli_audit_dep, cli_credentials_dep, loader_dep]
cli_member_lib = static_library('cli-member',
  'act_wait.c', 'former_holder.c', 'last_holder.c', 'leadership.c', 'member.c', 'member_admission.c',
  'member_code.c', 'member_commands.c', 'member_replace.c', 'member_settings.c', 'move_check.c',
  'spare.c', 'spare_create.c', 'sponsor_pin.c',
  dependencies: cli_member_deps, c_args: command_args)
cli_member_dep = declare_dependency(link_with: cli_member_lib, dependencies: cli_member_deps)
