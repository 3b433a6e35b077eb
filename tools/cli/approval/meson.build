# craton approve and craton approver.
cli_approval_deps = [cli_credentials_dep]
cli_approval_lib = static_library('cli-approval',
  'approve.c', 'approver.c',
  dependencies: cli_approval_deps, c_args: command_args)
cli_approval_dep = declare_dependency(link_with: cli_approval_lib, dependencies: cli_approval_deps)
