node_daemon_deps = [node_server_dep, node_monitor_dep, node_config_dep, node_scrub_dep]
node_daemon_lib = static_library('node-daemon',
  'daemon.c', 'lifecycle.c', 'node_id.c', 'takeover.c',
  include_directories: top, dependencies: node_daemon_deps, c_args: command_args)
node_daemon_dep = declare_dependency(link_with: node_daemon_lib, include_directories: top, dependencies: node_daemon_deps)
