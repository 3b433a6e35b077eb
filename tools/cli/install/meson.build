# craton client install.
cli_install_deps = [cli_certificate_dep, cli_doctor_dep]
cli_install_lib = static_library('cli-install',
  'backup_job.c', 'client_archive.c', 'command.c', 'folder.c', 'other_clients.c', 'replacement.c', 'slot_ids.c', 'system_units.c', 'user.c',
  dependencies: cli_install_deps, c_args: command_args)
cli_install_dep = declare_dependency(link_with: cli_install_lib, dependencies: cli_install_deps)
