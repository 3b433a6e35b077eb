/* The log: `level module: event key=value ...`, one line per change of state. Never a key, a PIN or
 * plaintext.
 *
 * A format is a literal: a constant event name of at most six words, then facts with constant keys.
 * docs/log.md lists each event.
 *
 *     log_warn("ha", "member lost name=%s reason=\"%s\" in_flight=%u", name, why.text, count);
 *
 * Callers pass outside text as it is. The logger keeps each value one value: `key=%s` gets quotes
 * when it needs them, `key=\"... %s ...\"` always has them. Within quotes it writes \" and \\, and
 * \xNN for control characters and bytes that are not UTF-8. In a line that is too long the longest
 * values are shortened and end in "..."; no fact is dropped. So facts must stand in the format,
 * never in an argument. Common keys: `reason` (text), `err` (err_name), `rv` (a token's code), `do`
 * (the remedy, last).
 *
 * A daemon logs to stderr (with a <N> priority prefix under systemd). The library prints nothing
 * unless CRATON_DEBUG is set: "stderr", or the name of a file to append to. */
#pragma once
#include <stdint.h>

enum log_level { LOG_ERROR_LINE, LOG_WARN_LINE, LOG_INFO_LINE, LOG_DEBUG_LINE };

/* For a daemon or command: lines at or above `level` go to stderr. */
void log_to_stderr(enum log_level level);
enum log_level log_level(void); /* as it was set last */
/* For a daemon, whose threads must not wait for the log's reader: a line that finds no room is
 * dropped and counted. */
void log_drop_when_stuck(void);
uint64_t log_dropped(void);                           /* lines, since the start */
#define LOG_GAP_FORMAT "log lines dropped count=%llu" /* the warning that follows them */
/* For the library: as CRATON_DEBUG says, and dropping as a daemon does. Safe to call again. */
void log_as_environment_says(void);

/* "error", "warn", "info" or "debug". */
const char *log_level_name(enum log_level level);

/* Gets each line of level info and above, whatever the level of the log, in the thread that logs
 * it. For common/base/log/log_history. */
typedef void log_observer(enum log_level level, const char *module, const char *text);
void log_set_observer(log_observer *function);

/* Logs a text that log_text_format() has made. For common/base/log/report. */
void log_formatted(enum log_level level, const char *module, const char *text);
void log_line(enum log_level level, const char *module, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#define log_error(module, ...) log_line(LOG_ERROR_LINE, module, __VA_ARGS__)
#define log_warn(module, ...) log_line(LOG_WARN_LINE, module, __VA_ARGS__)
#define log_info(module, ...) log_line(LOG_INFO_LINE, module, __VA_ARGS__)
#define log_debug(module, ...) log_line(LOG_DEBUG_LINE, module, __VA_ARGS__)
