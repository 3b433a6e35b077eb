unit_programs += { 'client': { 'needs': [declare_dependency(link_with: fake_node_lib), admin_dep, certificates_support_dep, stepped_clock_dep], 'files': [
  'call', 'current', 'learned_members', 'member_status', 'retry',
] } }
