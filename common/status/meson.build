status_deps = [wire_dep, json_output_dep]
status_lib = static_library('status',
  'approvers.c', 'call_note.c', 'expiry.c', 'facts.c', 'findings.c', 'json.c', 'judge.c', 'judge_certificates.c', 'judge_member.c', 'judge_sharing.c', 'marks.c', 'onsets.c', 'periods.c', 'resident.c', 'sharing.c', 'spare.c', 'standalone.c', 'text.c', 'view.c', 'vitals.c',
  include_directories: top, dependencies: status_deps, c_args: command_args)
status_dep = declare_dependency(link_with: status_lib, include_directories: top, dependencies: status_deps)
