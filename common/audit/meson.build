audit_lib = static_library('audit', 'claim.c', 'filter.c', 'record.c', include_directories: top, dependencies: [wire_dep, base_dep])
audit_dep = declare_dependency(link_with: audit_lib, include_directories: top, dependencies: [wire_dep, base_dep])
