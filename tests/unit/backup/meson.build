backup_forge = static_library('backup-forge', 'forge.c', include_directories: top, dependencies: [backup_dep, zstd])
backup_forge_dep = declare_dependency(link_with: backup_forge, dependencies: backup_dep)
test('backup: file', executable('test-backup-file', 'file.c', include_directories: top, dependencies: [backup_forge_dep, cunit],
  link_args: '-Wl,--wrap=fsync'), suite: ['unit', 'backup'], timeout: 300)
