#include "node/commands/command_audit.h"
#include "base/log/report.h"
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

static bool is_read_only(const char *command, const char *argument)
{
	return strcmp(command, "reload") == 0 || (strcmp(command, "domain") == 0 && (strcmp(argument, "check") == 0 || strcmp(argument, "show") == 0));
}

void command_audit_log(char *const *words, int word_count, const char *config_file, uid_t uid, int status)
{
	const char *argument = word_count > 1 ? words[1] : "";
	char login[64];
	if (word_count == 0 || status == EX_USAGE || is_read_only(words[0], argument))
		return;
	if (getlogin_r(login, sizeof login) != 0)
		*login = '\0';
	report_to_syslog(true);
	report_line(LOG_INFO_LINE, "audit", NULL, "local command ended command=\"%s%s%s\" file=%s client=uid:%u login=%s status=%d", words[0],
	            *argument ? " " : "", argument, config_file, uid, login, status);
}
