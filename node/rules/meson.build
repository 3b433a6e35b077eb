rules_lib = static_library('node-rules',
  'derivation.c', 'input.c', 'return_codes.c', 'rights.c', 'rules.c', 'rules_change.c', 'rules_lattice.c', 'rules_make.c', 'rules_tables.c', 'rules_whole.c',
  include_directories: top, dependencies: [wire_dep, base_dep])
rules_dep = declare_dependency(link_with: rules_lib, include_directories: top, dependencies: [wire_dep, base_dep])
