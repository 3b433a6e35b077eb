#include "tests/support/syslog.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <syslog.h>

#define MINUTE_MS 60000

static void set_up(void)
{
	syslog_open();
	report_to_syslog(true);
}

static void nothing_reaches_syslog_unless_it_was_asked_for(void)
{
	report_to_syslog(false);
	report_line(LOG_ERROR_LINE, "ha", NULL, "for the log only");
	CU_ASSERT_STRING_EQUAL(syslog_line(), "");
	report_to_syslog(true);
}

static void a_line_names_its_program(void)
{
	char expected[128];
	snprintf(expected, sizeof expected, "<11>craton[%d]: %s: /etc/x\\x1b[2J: no slot=7",
	         (int)getpid(), program_invocation_short_name);
	report_line(LOG_ERROR_LINE, "ha", NULL, "%s: no slot=%d", "/etc/x\x1b[2J", 7);
	CU_ASSERT_STRING_EQUAL(syslog_line(), expected);
}

static void each_cause_is_told_once_a_minute(void)
{
	for (int i = 0; i < 3; i++)
		report_line(LOG_WARN_LINE, "ha", "lost", "lost for the time %d", i);
	report_line(LOG_WARN_LINE, "ha", NULL, "another");
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "lost for the time 0"));
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "another"));
	CU_ASSERT_STRING_EQUAL(syslog_line(), "");
	stepped_clock_advance(MINUTE_MS);
	report_line(LOG_WARN_LINE, "ha", "lost", "lost again");
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "lost again"));
}

static size_t count_descriptors(void)
{
	size_t count = 0;
	DIR *folder = opendir("/proc/self/fd");
	CU_ASSERT_PTR_NOT_NULL_FATAL(folder);
	while (readdir(folder))
		count++;
	closedir(folder);
	return count;
}

/* An application that has closed everything owns the lowest number; its own openlog() stays as it
 * was. */
static void no_descriptor_is_kept_and_the_applications_log_is_left_alone(void)
{
	size_t before = count_descriptors();
	openlog("application", 0, LOG_LOCAL3);
	errno = EDOM;
	report_line(LOG_ERROR_LINE, "ha", NULL, "a third");
	CU_ASSERT_EQUAL(errno, EDOM);
	CU_ASSERT_EQUAL(count_descriptors(), before);
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "<11>craton["));
	closelog();
}

/* The test would hang here if a line were waited for. */
static void a_syslog_that_takes_no_more_holds_nothing_up(void)
{
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	while (sendto(fd, "x", 1, MSG_DONTWAIT, (const struct sockaddr *)&syslog_address,
	              sizeof syslog_address) == 1)
		;
	CU_ASSERT_EQUAL(errno, EAGAIN);
	close(fd);
	report_line(LOG_ERROR_LINE, "ha", NULL, "dropped");
	for (const char *line = syslog_line(); *line; line = syslog_line())
		CU_ASSERT_STRING_EQUAL(line, "x");
	report_line(LOG_ERROR_LINE, "ha", NULL, "after the gap");
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "after the gap"));
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), "log lines dropped count=1"));
	syslog_close();
	report_line(LOG_ERROR_LINE, "ha", NULL, "to nobody");
	syslog_open();
}

static void causes_without_end_are_a_few_lines(void)
{
	int count = 0;
	stepped_clock_advance(MINUTE_MS); /* the causes of other cases are forgotten */
	for (int i = 0; i < 1000; i++) {
		report_line(LOG_ERROR_LINE, "ha", NULL, "line %d", i);
		count += *syslog_line() != '\0';
	}
	CU_ASSERT_EQUAL(count, 16);
}

TESTS_WITH("base/log/report", set_up, syslog_close,
           SAY(nothing_reaches_syslog_unless_it_was_asked_for), SAY(a_line_names_its_program),
           SAY(each_cause_is_told_once_a_minute),
           SAY(no_descriptor_is_kept_and_the_applications_log_is_left_alone),
           SAY(a_syslog_that_takes_no_more_holds_nothing_up),
           SAY(causes_without_end_are_a_few_lines))
