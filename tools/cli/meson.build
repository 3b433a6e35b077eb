# The command `craton`. Each part is a library that names the parts it may call. tests/sources/layers links
# each part with those alone, so any other call does not link.
#
#	program → certificate → approval → credentials → shared
#	                      → member → credentials
#	                               → audit → slot → shared
#	        → backup → member
#	        → checkup → slot
#	        → verify → shared
#	        → install → certificate, doctor
#	        → resident → key
#	        → debug → doctor → key → audit
#	                → member
#	        → dev → slot

# For all commands: an administrator's settings, tables, archives, and the cluster's status.
cli_shared_deps = [admin_dep, command_dep, pki_dep]
cli_shared_lib = static_library('cli-shared', 'advice.c', 'command.c', 'print.c', 'status.c', 'tar.c',
  dependencies: cli_shared_deps, c_args: command_args)
cli_shared_dep = declare_dependency(link_with: cli_shared_lib, dependencies: cli_shared_deps)

foreach part : [
  'slot', 'audit', 'credentials', 'member', 'approval', 'certificate', 'backup', 'key', 'doctor',
  'resident', 'dev', 'debug', 'checkup', 'install', 'verify',
]
  subdir(part)
endforeach

# The program: its table of commands, its entry point, and craton cluster.
cli_deps = [cli_backup_dep, cli_certificate_dep, cli_checkup_dep, cli_debug_dep, cli_dev_dep, cli_install_dep, cli_resident_dep, cli_verify_dep]
cli_lib = static_library('cli', 'cluster.c', 'commands.c', 'program.c',
  dependencies: cli_deps, c_args: command_args)
cli_dep = declare_dependency(link_with: cli_lib, dependencies: cli_deps)
