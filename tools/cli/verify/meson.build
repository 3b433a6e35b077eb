# craton cluster verify.
cli_verify_deps = [cli_shared_dep]
cli_verify_lib = static_library('cli-verify', 'command.c', 'members.c', 'objects.c', 'report.c', 'verdict.c',
  dependencies: cli_verify_deps, c_args: command_args)
cli_verify_dep = declare_dependency(link_with: cli_verify_lib, dependencies: cli_verify_deps)
