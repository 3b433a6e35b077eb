node_reconcile_lib = static_library('node-reconcile',
  'founders.c', 'founding.c', 'gate.c', 'gate_next.c', 'member.c', 'membership.c',
  'membership_next.c', 'moves.c', 'own_keys.c', 'reconciler.c',
  include_directories: top, dependencies: node_health_dep, c_args: lightly_optimised)
node_reconcile_dep = declare_dependency(link_with: node_reconcile_lib, include_directories: top, dependencies: node_health_dep)
