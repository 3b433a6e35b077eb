# cratond init, and the host's side of cratond join.
setup_deps = [node_daemon_dep, admin_dep, pki_dep, command_dep]
setup_lib = static_library('setup',
  'addresses.c', 'again.c', 'certificates.c', 'former_state.c', 'host.c', 'member_state.c', 'modules.c', 'move.c', 'requests.c', 'resident.c', 'sandbox.c', 'second_addition.c', 'service.c', 'settings.c', 'setup.c', 'softhsm.c',
  'token_choice.c', 'token_jobs.c', 'token_needs.c', 'token_settings.c', 'token_spare.c', 'unused.c', 'usb.c',
  include_directories: top, dependencies: setup_deps, c_args: command_args + [
    '-DP11_MODULE_PATH="@0@"'.format(p11kit.get_variable('p11_module_path')),
    '-DP11_MODULE_CONFIGS="@0@"'.format(p11kit.get_variable('p11_module_configs')),
  ])
setup_dep = declare_dependency(link_with: setup_lib, include_directories: top, dependencies: setup_deps)
