# ccache 4.7 does not see the files of #embed, unless it runs the preprocessor. -Xpreprocessor makes it do so.
node_page_lib = static_library('node-page', 'page.c', include_directories: top, dependencies: node_admin_dep,
  c_args: ['-Xpreprocessor', '-DPREPROCESS_ALWAYS'])
node_monitor_deps = [node_admin_dep, microhttpd]
node_monitor_lib = static_library('node-monitor',
  'addresses.c', 'http.c', 'metrics.c', 'monitor.c', 'overview.c', 'page_data.c', 'peer_disks.c', 'peer_pairs.c',
  link_whole: node_page_lib, include_directories: top, dependencies: node_monitor_deps, c_args: lightly_optimised)
node_monitor_dep = declare_dependency(link_with: node_monitor_lib, include_directories: top, dependencies: node_monitor_deps)
