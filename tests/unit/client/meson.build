unit_programs += { 'client': { 'needs': [declare_dependency(link_with: fake_node_lib), client_dep], 'files': ['call', 'member_status', 'retry'] } }
