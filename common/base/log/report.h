/* Reports events that the operator should see even if CRATON_DEBUG is not set. A report is an
 * ordinary log line. In an application that has loaded the PKCS#11 library, it also goes to the
 * host's syslog, as "craton[PID]: PROGRAM: text".
 *
 * syslog(3) is not used, because it keeps a file descriptor open. An application may close all
 * descriptors and reuse that number for a file of its own. So each line is sent as one datagram, on
 * a socket that is closed at once. Sending never blocks: a line that syslog cannot accept is
 * dropped and counted. */
#pragma once
#include "common/base/log/log.h"
#include <stdbool.h>

/* Sets whether report_line also sends its lines to syslog. That is off at first. The PKCS#11
 * library turns it on, because its own log is usually off. */
void report_to_syslog(bool yes);

/* Logs a line as log_line does, and also sends it to syslog if report_to_syslog has turned that on.
 * Syslog gets at most one line per minute for each distinct `cause` string. If `cause` is NULL, the
 * line's text is used as the cause. */
void report_line(enum log_level level, const char *module, const char *cause, const char *format,
                 ...) __attribute__((format(printf, 4, 5)));

/* Returns true if the program has more privileges than its user, through setuid, setgid or file
 * capabilities. Craton's environment variables are ignored in such a program. */
bool report_is_privileged(void);

/* The path of syslog's socket, normally /dev/log. Only tests change it. */
extern const char *report_socket;
