# The cluster's records of certificates, and the files of an issued identity.
cli_credentials_deps = [cli_shared_dep]
cli_credentials_lib = static_library('cli-credentials',
  'issue_output.c', 'lifetime.c', 'records.c', 'shared_keys.c',
  dependencies: cli_credentials_deps, c_args: command_args)
cli_credentials_dep = declare_dependency(link_with: cli_credentials_lib,
  dependencies: cli_credentials_deps)
