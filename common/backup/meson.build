backup_pb = custom_target('backup.pb-c',
  input: 'backup.proto', output: ['backup.pb-c.c', 'backup.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'backup.proto'])
backup_pb_lib = static_library('backup-pb', backup_pb, craton_pb[1], include_directories: top,
  c_args: ['-w', lightly_optimised], dependencies: protobuf_c)
backup_pb_dep = declare_dependency(link_with: backup_pb_lib, sources: backup_pb[1],
  include_directories: top, dependencies: craton_pb_dep)

backup_lib = static_library('backup', 'format.c', 'reader.c', 'writer.c',
  include_directories: top, dependencies: [wire_dep, base_dep, backup_pb_dep, crypto, zstd])
backup_dep = declare_dependency(link_with: backup_lib, include_directories: top,
  dependencies: [wire_dep, base_dep, backup_pb_dep, crypto, zstd])
