client_lib = static_library('client',
  'admin.c', 'call.c', 'census.c', 'connection.c', 'learned_members.c', 'member_status.c', 'request.c', 'retry.c',
  include_directories: top, dependencies: [status_dep, wire_dep], c_args: escaped_output)
client_dep = declare_dependency(link_with: client_lib, include_directories: top, dependencies: [status_dep, wire_dep])
