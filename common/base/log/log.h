/* The log. Each change of state gets one line of the form `level module: event key=value ...`.
 * Never log a key, a PIN or plaintext.
 *
 * The format must be a string literal. It begins with a constant event name of at most six words,
 * and continues with key=value pairs whose keys are constant. docs/log.md lists each event.
 *
 *     log_warn("ha", "member lost name=%s reason=\"%s\" in_flight=%u", name, why.text, count);
 *
 * Callers pass untrusted text as it is, because the logger quotes and escapes each value. A value
 * for `key=%s` gets quotes when it needs them, and `key=\"... %s ...\"` always has them. Within
 * quotes the logger writes \" and \\, and \xNN for control characters and invalid UTF-8.
 *
 * If a line is too long, its longest values are shortened and end in "...". No pair is dropped. The
 * logger finds the pairs in the format, so never pass a whole pair as an argument.
 *
 * The common keys are `reason` (a text), `err` (from err_name), `rv` (a token's return code) and
 * `do` (the remedy, which comes last).
 *
 * A daemon logs to stderr, and under systemd begins each line with a <N> priority. The PKCS#11
 * library logs nothing unless CRATON_DEBUG is set, either to "stderr" or to the name of a file to
 * append to. */
#pragma once
#include <stdint.h>

enum log_level { LOG_ERROR_LINE, LOG_WARN_LINE, LOG_INFO_LINE, LOG_DEBUG_LINE };

/* Sends log lines of `level` and of all more severe levels to stderr. Daemons and commands call
 * this function. */
void log_to_stderr(enum log_level level);

/* Returns the least severe level that is currently logged. */
enum log_level log_level(void);

/* Makes logging drop and count a line when the log's reader does not keep up, instead of blocking.
 * A daemon calls this, because its threads must not wait for that reader. */
void log_drop_when_stuck(void);

/* Returns the number of log lines that were dropped since the process started. */
uint64_t log_dropped(void);

/* The format of the warning that reports dropped lines, once the log can be written again. */
#define LOG_GAP_FORMAT "log lines dropped count=%llu"

/* Sets up the log of the PKCS#11 library. If CRATON_DEBUG is set, lines of all levels go to stderr
 * or to the file that it names. This call also makes logging drop lines, instead of blocking, when
 * the log's reader does not keep up. It is safe to call this function again. */
void log_as_environment_says(void);

/* Returns "error", "warn", "info" or "debug". */
const char *log_level_name(enum log_level level);

/* A callback that receives every log line except debug lines, even if the log's level leaves the
 * line out. It runs in the thread that logs the line. common/base/log/log_history.h uses it. */
typedef void log_observer(enum log_level level, const char *module, const char *text);

/* Sets the process's one callback for log lines, and replaces any earlier one. */
void log_set_observer(log_observer *function);

/* Logs a text that log_text_format has already formatted and escaped. common/base/log/report.h uses
 * it to send the same text to syslog too. */
void log_formatted(enum log_level level, const char *module, const char *text);

/* Formats and logs one line. Any thread may call it, and errno is preserved. Code normally uses the
 * macros log_error, log_warn, log_info and log_debug. */
void log_line(enum log_level level, const char *module, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#define log_error(module, ...) log_line(LOG_ERROR_LINE, module, __VA_ARGS__)
#define log_warn(module, ...) log_line(LOG_WARN_LINE, module, __VA_ARGS__)
#define log_info(module, ...) log_line(LOG_INFO_LINE, module, __VA_ARGS__)
#define log_debug(module, ...) log_line(LOG_DEBUG_LINE, module, __VA_ARGS__)
