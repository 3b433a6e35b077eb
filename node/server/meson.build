node_server_lib = static_library('node-server',
  'audit.c', 'connection.c', 'count.c', 'dispatch.c', 'greeting.c', 'pace.c', 'server.c', 'server_places.c',
  include_directories: top, dependencies: [node_crypt_dep, node_admin_dep])
node_server_dep = declare_dependency(link_with: node_server_lib, include_directories: top, dependencies: [node_crypt_dep, node_admin_dep])
