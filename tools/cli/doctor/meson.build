# craton doctor.
cli_doctor_deps = [cli_key_dep, exam_dep]
cli_doctor_lib = static_library('cli-doctor',
  'check_cluster.c', 'check_labels.c', 'check_settings.c', 'check_slot.c', 'command.c', 'doctor.c',
  dependencies: cli_doctor_deps, c_args: command_args)
cli_doctor_dep = declare_dependency(link_with: cli_doctor_lib, dependencies: cli_doctor_deps)
