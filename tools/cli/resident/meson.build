# craton key offered, attach and detach.
cli_resident_deps = [cli_key_dep]
cli_resident_lib = static_library('cli-resident',
  'attach.c', 'attach_differences.c', 'attach_report.c', 'attach_send.c', 'detach.c', 'offer_lists.c', 'offered.c',
  'offered_keys.c', 'offered_print.c',
  dependencies: cli_resident_deps, c_args: command_args)
cli_resident_dep = declare_dependency(link_with: cli_resident_lib, dependencies: cli_resident_deps)
