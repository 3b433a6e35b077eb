node_backup_lib = static_library('node-backup', 'backups.c',
  include_directories: top, dependencies: node_reconcile_dep)
node_backup_dep = declare_dependency(link_with: node_backup_lib, include_directories: top, dependencies: node_reconcile_dep)
