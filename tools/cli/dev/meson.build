# craton dev: a test cluster on one machine.
cli_dev_deps = [cli_slot_dep, loader_dep]
cli_dev_lib = static_library('cli-dev',
  'control.c', 'dev.c', 'dev_add.c', 'dev_configuration.c', 'dev_domain.c', 'dev_kmip.c',
  'dev_layout.c', 'dev_nss.c', 'dev_plan.c', 'dev_resident.c', 'dev_run.c', 'dev_status.c',
  'dev_tokens.c', 'dev_tool.c', 'dev_tpm.c', 'supervisor.c',
  dependencies: cli_dev_deps, c_args: command_args + ['-DCRATON_SOFTHSM="@0@"'.format(softhsm)])
cli_dev_dep = declare_dependency(link_with: cli_dev_lib, dependencies: cli_dev_deps)
