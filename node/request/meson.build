node_request_lib = static_library('node-request',
  'approval.c', 'audit.c', 'binding.c', 'budget.c', 'change.c', 'contact.c', 'context.c', 'credentials.c', 'derive_guard.c', 'source.c',
  'ticket.c', 'token_failure.c',
  include_directories: top, dependencies: [node_health_dep, node_usage_dep, rules_dep])
node_request_dep = declare_dependency(link_with: node_request_lib, include_directories: top, dependencies: [node_health_dep, node_usage_dep, rules_dep])
