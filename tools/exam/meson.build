# The test of one member, for `craton doctor` and the KMIP server.
exam_deps = [admin_dep, json_output_dep]
exam_lib = static_library('exam', 'exam.c', 'findings.c', 'reach.c',
  dependencies: exam_deps, c_args: command_args)
exam_dep = declare_dependency(link_with: exam_lib, dependencies: exam_deps)
