unit_programs += { 'client': { 'needs': [declare_dependency(link_with: fake_node_lib), client_dep, stepped_clock_dep], 'files': [
  'call', 'current', 'member_status', 'retry',
] } }
