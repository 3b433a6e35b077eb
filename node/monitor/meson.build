status_page = custom_target('page.c', input: ['page/page.html', 'page/page.css', 'page/page.js'], output: 'page.c',
  command: [find_program('page/embed'), '@INPUT@'], capture: true)
node_monitor_deps = [node_admin_dep, microhttpd]
node_monitor_lib = static_library('node-monitor',
  'addresses.c', 'http.c', 'metrics.c', 'monitor.c', 'overview.c', 'page_data.c', 'peer_disks.c', 'peer_pairs.c', status_page,
  include_directories: top, dependencies: node_monitor_deps, c_args: lightly_optimised)
node_monitor_dep = declare_dependency(link_with: node_monitor_lib, include_directories: top, dependencies: node_monitor_deps)
