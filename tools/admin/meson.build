admin_lib = static_library('admin',
  'admin.c', 'call.c', 'census.c', 'claims.c', 'connection.c', 'doubt.c', 'learned_members.c', 'left_so_pin.c', 'member_status.c', 'request.c', 'retry.c',
  include_directories: top, dependencies: [status_dep, wire_dep], c_args: command_args)
admin_dep = declare_dependency(link_with: admin_lib, include_directories: top, dependencies: [status_dep, wire_dep])
