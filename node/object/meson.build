node_object_lib = static_library('node-object',
  'create_object.c', 'creation.c', 'deferred_check.c', 'destroy_object.c', 'destroyed_names.c', 'export.c', 'find_objects.c', 'given_curve.c', 'growth.c', 'object.c', 'object_change.c', 'period.c', 'read_object.c', 'renewed_copy.c', 'secret_read.c',
  'session_copy.c',
  include_directories: top, dependencies: node_request_dep)
node_object_dep = declare_dependency(link_with: node_object_lib, include_directories: top, dependencies: node_request_dep)
