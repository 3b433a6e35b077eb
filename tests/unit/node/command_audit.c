#include "tools/commands/command_audit.h"
#include "tests/check.h"
#include "tests/support/syslog.h"

static void only_commands_that_change_something_reach_syslog(void)
{
	syslog_open();
	command_audit_log(NULL, 0, "a.conf", 7, 0);
	command_audit_log((char *[]){ "domain", "show" }, 2, "a.conf", 7, 0);
	CU_ASSERT_STRING_EQUAL(syslog_line(), "");
	command_audit_log((char *[]){ "domain", "admit" }, 2, "a.conf", 7, 0);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(syslog_line(),
	               "local command ended command=\"domain admit\" file=a.conf client=uid:7 "));
	command_audit_log((char *[]){ "recover" }, 1, "a.conf", 7, 78);
	CU_ASSERT_PTR_NOT_NULL(strstr(syslog_line(), " status=78"));
	syslog_close();
}

TESTS("node/command_audit", SAY(only_commands_that_change_something_reach_syslog))
