node_scrub_lib = static_library('node-scrub', 'rebuild.c', 'repairs.c', 'scrub.c', 'small_files.c',
  include_directories: top, dependencies: node_state_dep, c_args: lightly_optimised)
node_scrub_dep = declare_dependency(link_with: node_scrub_lib, include_directories: top, dependencies: node_state_dep)
