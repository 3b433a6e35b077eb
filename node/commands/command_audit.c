#include "node/commands/command_audit.h"
#include "base/log/report.h"
#include "base/state/state_folder.h"
#include "node/config/service_user.h"
#include "node/usage/spool.h"
#include <stdio.h>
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

/* Founding, joining, restoring and recovering have records of their own. */
static bool changes_member(const char *command, const char *argument)
{
	return !is_read_only(command, argument) && (strcmp(command, "domain") == 0 || strcmp(command, "certificate") == 0 || strcmp(command, "pin") == 0);
}

void command_audit_record(char *const *words, int word_count, const struct node_config *config, uid_t uid)
{
	const char *argument = word_count > 1 ? words[1] : "";
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	char client[32], origin[32], detail[64], program[] = "cratond", action[] = "node.command";
	if (word_count == 0 || !changes_member(words[0], argument) || !config->state_folder || !state_folder_is_claimed(config->state_folder))
		return;
	snprintf(client, sizeof client, "uid:%u", uid);
	snprintf(origin, sizeof origin, "pid:%ld", (long)getpid());
	snprintf(detail, sizeof detail, "%s%s%s", words[0], *argument ? " " : "", argument);
	record.client = client;
	record.origin = origin;
	record.program = program;
	record.action = action;
	record.detail = detail;
	enum err err = service_user_assume(config, geteuid(), NULL);
	if (err == ERR_OK)
		err = spool_add_change(config->state_folder, &record);
	if (err != ERR_OK)
		fprintf(stderr, "cratond: the command has succeeded, but its record for the audit trail could not be written to %s (%s)\n", config->state_folder,
		        err_name(err));
}
