node_crypt_lib = static_library('node-crypt',
  'create_key.c', 'crypt.c', 'encapsulation.c', 'key_borrow.c', 'key_call.c', 'key_use.c', 'lockstep.c', 'mechanisms.c', 'multipart.c', 'option_check.c', 'public_copy.c', 'public_half.c', 'resident_use.c', 'result.c', 'routing.c', 'wrapping.c',
  include_directories: top, dependencies: [node_resident_dep, node_login_dep])
node_crypt_dep = declare_dependency(link_with: node_crypt_lib, include_directories: top, dependencies: [node_resident_dep, node_login_dep])
