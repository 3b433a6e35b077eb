audit_deps = [wire_dep, base_dep, naming_dep]
audit_lib = static_library('audit', 'claim.c', 'destroyed_names.c', 'filter.c', 'record.c', include_directories: top, dependencies: audit_deps)
audit_dep = declare_dependency(link_with: audit_lib, include_directories: top, dependencies: audit_deps)
