subdir('service')
subdir('import')
kmip_lib = static_library('kmip-program',
  'cipher_suites.c',
  'client_file.c',
  'client_file_save.c',
  'command_session.c',
  'connection.c',
  'diagnosis.c',
  'init.c',
  'object_commands.c',
  'object_table.c',
  'roster.c',
  'server.c',
  'settings.c',
  'trust.c',
  include_directories: top,
  dependencies: [command_dep, exam_dep, json_output_dep, kmip_service_dep, loader_dep, pki_dep, systemd], c_args: escaped_output)
kmip_dep = declare_dependency(link_with: kmip_lib, dependencies: [command_dep, exam_dep, json_output_dep, kmip_service_dep, loader_dep, pki_dep, systemd])
