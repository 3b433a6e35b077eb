/* A syslog of the test's own, instead of the host's. */
#pragma once
#include "common/base/log/report.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static struct sockaddr_un syslog_address = { .sun_family = AF_UNIX };
static char syslog_folder[32];
static int syslog_fd = -1;

static inline void syslog_open(void)
{
	snprintf(syslog_folder, sizeof syslog_folder, "/tmp/craton-test-XXXXXX");
	if (!mkdtemp(syslog_folder))
		abort();
	snprintf(syslog_address.sun_path, sizeof syslog_address.sun_path, "%s/log", syslog_folder);
	syslog_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (bind(syslog_fd, (const struct sockaddr *)&syslog_address, sizeof syslog_address) < 0)
		abort();
	report_socket = syslog_address.sun_path;
}

/* The next line that has come; "" if there is none. Valid until the next call. */
static inline const char *syslog_line(void)
{
	static char line[4096];
	ssize_t size = recv(syslog_fd, line, sizeof line - 1, MSG_DONTWAIT);
	line[size > 0 ? size : 0] = '\0';
	return line;
}

static inline void syslog_close(void)
{
	close(syslog_fd);
	unlink(syslog_address.sun_path);
	rmdir(syslog_folder);
}
