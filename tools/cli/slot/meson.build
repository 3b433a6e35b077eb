# craton slot, and the lookup of slots for other commands.
cli_slot_deps = [cli_shared_dep, loader_dep]
cli_slot_lib = static_library('cli-slot',
  'access_command.c', 'access_plan.c', 'access_review.c',
  'purge.c', 'removed.c', 'slot_changes.c', 'slot_create.c', 'slot_pin.c', 'slot_uri.c', 'slots.c',
  dependencies: cli_slot_deps, c_args: [command_args, version_numbers])
cli_slot_dep = declare_dependency(link_with: cli_slot_lib, dependencies: cli_slot_deps)
