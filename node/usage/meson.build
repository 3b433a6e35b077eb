node_usage_lib = static_library('node-usage', 'batch.c', 'claims.c', 'notes.c', 'spool.c', 'sums.c', 'usage.c',
  include_directories: top, dependencies: node_state_dep)
node_usage_dep = declare_dependency(link_with: node_usage_lib, include_directories: top, dependencies: node_state_dep)
