node_backup_lib = static_library('node-backup', 'backups.c',
  include_directories: top, dependencies: node_reconcile_dep, c_args: lightly_optimised)
node_backup_dep = declare_dependency(link_with: node_backup_lib, include_directories: top, dependencies: node_reconcile_dep)
