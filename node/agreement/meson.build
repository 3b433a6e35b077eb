node_agreement_lib = static_library('node-agreement',
  'agreement.c', 'judge.c', 'meanings.c', 'obedience.c', 'publish.c', 'report.c', 'view.c', 'ways.c', 'zero_iv.c',
  include_directories: top, dependencies: node_state_dep)
node_agreement_dep = declare_dependency(link_with: node_agreement_lib, include_directories: top, dependencies: node_state_dep)
