# craton backup.
cli_backup_deps = [cli_member_dep, backup_dep]
cli_backup_lib = static_library('cli-backup',
  'backup_commands.c', 'backup_contents.c', 'backup_fetch.c', 'backup_file.c', 'backup_folder.c',
  'backup_follow.c', 'backup_plan.c', 'backup_sandbox.c', 'backup_watch.c',
  dependencies: cli_backup_deps, c_args: command_args)
cli_backup_dep = declare_dependency(link_with: cli_backup_lib, dependencies: cli_backup_deps)
