base_lib = static_library('base',
  'accept_level.c', 'armour.c', 'buf.c', 'clock.c', 'config.c', 'config_line.c', 'config_section.c', 'config_trim.c', 'config_value.c', 'crypto_policy.c', 'digest.c', 'disk_budget.c', 'err.c', 'escape.c', 'file.c', 'fingerprint.c', 'id.c', 'json.c', 'lean_provider.c', 'log.c', 'log_history.c', 'log_text.c', 'log_write.c', 'output.c', 'process_id.c', 'progress.c', 'prompt.c', 'reminder.c', 'report.c', 'routine.c', 'secret.c', 'shell_word.c', 'state_access.c', 'state_folder.c', 'state_next.c', 'state_record.c', 'wait.c',
  include_directories: top, dependencies: [crypto, threads], pic: true)
base_dep = declare_dependency(link_with: base_lib, include_directories: top, dependencies: [crypto, threads])
# For the sources that print to a terminal.
escaped_output = ['-include', 'base/output_stdio.h']
# For the modules that keep their data in SQLite.
sqlite_wal_lib = static_library('sqlite-wal', 'sqlite_wal.c', include_directories: top, dependencies: [sqlite, threads])
sqlite_wal_dep = declare_dependency(link_with: sqlite_wal_lib, include_directories: top, dependencies: [sqlite, threads])
