# craton debug.
cli_debug_deps = [cli_doctor_dep, cli_member_dep]
cli_debug_lib = static_library('cli-debug',
  'archive.c', 'cluster.c', 'command.c', 'host.c', 'redact.c',
  dependencies: cli_debug_deps, c_args: command_args)
cli_debug_dep = declare_dependency(link_with: cli_debug_lib, dependencies: cli_debug_deps)
