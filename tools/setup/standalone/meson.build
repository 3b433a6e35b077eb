# cratond standalone, which runs the other set-up commands for one server and its HSMs.
standalone_deps = [setup_dep, loader_dep]
standalone_lib = static_library('standalone',
  'backup.c', 'follower.c', 'keys.c', 'members.c', 'membership.c', 'nodes.c', 'predecessor.c', 'probe.c', 'replacement.c', 'request.c', 'restore.c',
  'slot.c', 'standalone.c', 'state.c', 'subcommand.c', 'token_options.c', 'tokens.c', 'trial.c', 'votes.c',
  include_directories: top, dependencies: standalone_deps, c_args: command_args)
standalone_dep = declare_dependency(link_with: standalone_lib, include_directories: top, dependencies: standalone_deps)
