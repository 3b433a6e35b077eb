base_lib = static_library('base',
  'text/armour.c', 'text/blank.c', 'array.c', 'buf.c', 'text/format.c', 'clock.c', 'crypto/crypto_policy.c', 'crypto/digest.c', 'err.c', 'escape.c', 'file.c', 'file_stamp.c', 'crypto/fingerprint.c', 'id.c',
  'crypto/join_code.c', 'terminal/last_error.c', 'terminal/output.c', 'process_id.c', 'terminal/progress.c', 'terminal/prompt.c', 'text/quantity.c', 'routine.c', 'secret.c', 'secret_text.c', 'text/shell_word.c', 'wait.c',
  'config/config.c', 'config/config_edit.c', 'config/config_line.c', 'config/config_pipe.c', 'config/config_section.c', 'config/config_trim.c', 'config/config_value.c',
  'log/log.c', 'log/log_history.c', 'log/log_text.c', 'log/reminder.c', 'log/report.c',
  'state/disk_budget.c', 'state/state_access.c', 'state/state_folder.c', 'state/state_next.c', 'state/state_record.c', 'state/unconverted.c',
  'pin/pin_guard.c', 'pin/pin_input.c', 'pin/pin_record.c', 'pin/so_pin_record.c',
  'child.c', 'host_mark.c', 'path.c', 'terminal/advice.c', 'terminal/advice_host.c',
  'write/access.c', 'write/draft.c', 'write/overwrite.c', 'write/place.c',
  include_directories: top, dependencies: [crypto, threads], pic: true)
base_dep = declare_dependency(link_with: base_lib, include_directories: top, dependencies: [crypto, threads])
# For the sources of commands. The header escapes what they print to a terminal.
command_args = ['-include', 'common/base/terminal/output_stdio.h'] + lightly_optimised
# The command lines of both programs.
command_lib = static_library('command', 'command/advised_command.c', 'command/completion.c', 'command/help.c', 'command/parse.c', 'command/suggest.c', 'command/wrap.c', include_directories: top, dependencies: base_dep,
  c_args: command_args)
command_dep = declare_dependency(link_with: command_lib, include_directories: top, dependencies: base_dep)
# For the modules that keep their data in SQLite.
sqlite_wal_lib = static_library('sqlite-wal', 'sqlite_index.c', 'sqlite_wal.c', 'state/sqlite_remains.c', 'state/sqlite_settings.c',
  dependencies: [base_dep, sqlite])
sqlite_wal_dep = declare_dependency(link_with: sqlite_wal_lib, dependencies: [base_dep, sqlite])
# For the programs that write JSON.
json_output_lib = static_library('json-output', 'text/json_output.c', 'text/json_result.c', include_directories: top, dependencies: [base_dep, jansson])
json_output_dep = declare_dependency(link_with: json_output_lib, include_directories: top, dependencies: [base_dep, jansson])
