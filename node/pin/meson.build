node_pin_lib = static_library('node-pin', 'pin_check.c', 'pin_history.c', 'pin_watch.c',
  include_directories: top, dependencies: node_state_dep, c_args: lightly_optimised)
node_pin_dep = declare_dependency(link_with: node_pin_lib, include_directories: top, dependencies: node_state_dep)
