# craton checkup, and the decisions that craton cluster upgrade offers.
cli_checkup_deps = [cli_slot_dep]
cli_checkup_lib = static_library('cli-checkup',
  'authority_key.c', 'checkup.c', 'command.c', 'derivation.c', 'hardware.c', 'redundancy.c', 'safeguards.c', 'timers.c',
  'undecided.c', 'undecided_offer.c',
  dependencies: cli_checkup_deps, c_args: command_args)
cli_checkup_dep = declare_dependency(link_with: cli_checkup_lib, dependencies: cli_checkup_deps)
