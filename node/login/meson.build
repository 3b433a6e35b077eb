node_login_lib = static_library('node-login',
  'attempts.c', 'guess.c', 'login.c', 'pin.c', 'pins.c', 'slot_changes.c', 'slots.c',
  'so_pin_reset.c',
  include_directories: top, dependencies: node_request_dep)
node_login_dep = declare_dependency(link_with: node_login_lib, include_directories: top, dependencies: node_request_dep)
