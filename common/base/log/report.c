#include "common/base/log/report.h"
#include "common/base/clock.h"
#include "common/base/escape.h"
#include "common/base/log/log_text.h"
#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CAUSES_MAX 16 /* of one minute; more are dropped */
#define INTERVAL_S 60
#define FACILITY_USER 8 /* RFC 3164, 4.1.1: 1, times eight */

const char *report_socket = "/dev/log";
static atomic_bool is_on;
static atomic_uint dropped; /* lines that syslog did not take, and that are not reported yet */
/* Each cause of the last minute, as a hash, and when it was told; 0: free. Without a lock, which a
 * forked child might find held. */
static _Atomic uint64_t causes[CAUSES_MAX];

void report_to_syslog(bool yes)
{
	is_on = yes;
}

bool report_is_privileged(void)
{
	return getauxval(AT_SECURE) != 0;
}

/* FNV-1a */
static uint32_t hash_text(const char *text)
{
	uint32_t hash = 2166136261u;
	for (; *text; text++)
		hash = (hash ^ (uint8_t)*text) * 16777619u;
	return hash;
}

static bool claim_minute(const char *cause)
{
	/* never 0 */
	uint32_t hash = hash_text(cause), now_s = (uint32_t)(clock_ms() / 1000) + INTERVAL_S;
	for (;;) {
		_Atomic uint64_t *free_slot = NULL;
		uint64_t found = 0;
		for (size_t i = 0; i < CAUSES_MAX; i++) {
			uint64_t slot = causes[i];
			bool is_recent = slot && now_s - (uint32_t)slot < INTERVAL_S;
			if (is_recent && slot >> 32 == hash)
				return false;
			if (is_recent || free_slot)
				continue;
			free_slot = &causes[i];
			found = slot;
		}
		if (!free_slot)
			return false;
		if (atomic_compare_exchange_strong(free_slot, &found, (uint64_t)hash << 32 | now_s))
			return true;
	}
}

/* No time in it: syslog puts its own, and localtime() takes a lock. False: the line was dropped. A
 * host without syslog drops none. */
static bool send_line(enum log_level level, const char *text)
{
	static const int severities[] = { 3, 4, 6, 7 };
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	char line[LOG_TEXT_SIZE + 128], plain[sizeof line];
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return false;
	snprintf(line, sizeof line, "<%d>craton[%d]: %.40s: %s", FACILITY_USER + severities[level],
	         (int)getpid(), program_invocation_short_name, text);
	escape_controls(plain, sizeof plain, line);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", report_socket);
	ssize_t sent = sendto(fd, plain, strlen(plain), MSG_DONTWAIT | MSG_NOSIGNAL,
	                      (const struct sockaddr *)&address, sizeof address);
	bool is_dropped = sent < 0 && errno == EAGAIN;
	close(fd);
	return !is_dropped;
}

static void send_or_count(enum log_level level, const char *text)
{
	char gap[64];
	if (!send_line(level, text)) {
		dropped++;
		return;
	}
	unsigned count = atomic_exchange(&dropped, 0);
	snprintf(gap, sizeof gap, LOG_GAP_FORMAT, (unsigned long long)count);
	if (count && !send_line(LOG_WARN_LINE, gap))
		dropped += count;
}

void report_line(enum log_level level, const char *module, const char *cause, const char *format,
                 ...)
{
	char text[LOG_TEXT_SIZE];
	int saved = errno;
	va_list args;
	va_start(args, format);
	log_text_format(text, format, args);
	va_end(args);
	log_formatted(level, module, text);
	if (is_on && claim_minute(cause ? cause : text))
		send_or_count(level, text);
	errno = saved;
}
