/* What the operator should learn also without CRATON_DEBUG: a line of the log and, from an
 * application that has loaded our library, the same in the host's syslog, as "craton[PID]: PROGRAM:
 * text".
 *
 * syslog(3) keeps a descriptor, which an application that closes all of its descriptors would then
 * find under a number of its own. So each line is one datagram on a socket that is closed at once.
 * It is never waited for: a line that syslog can't take is dropped and counted. */
#pragma once
#include "common/base/log/log.h"
#include <stdbool.h>

/* For the library, whose log is usually off. Off at first. */
void report_to_syslog(bool yes);
/* `cause`: syslog gets at most one line a minute for each; NULL: the text is its own cause. */
void report_line(enum log_level level, const char *module, const char *cause, const char *format,
                 ...) __attribute__((format(printf, 4, 5)));

/* Whether the program runs with rights that its user doesn't have (setuid, setgid, file
 * capabilities), so that the environment is ignored. */
bool report_is_privileged(void);

/* Where syslog listens. For tests. */
extern const char *report_socket;
