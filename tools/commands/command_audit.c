#include "tools/commands/command_audit.h"
#include "common/audit/record.h"
#include "common/base/command/command.h"
#include "common/base/log/report.h"
#include "common/base/state/state_folder.h"
#include "common/base/text/format.h"
#include "node/config/service_user.h"
#include "node/enrol/message.h"
#include "node/usage/spool.h"
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

static bool is_read_only(const char *command, const char *argument)
{
	return strcmp(command, "reload") == 0 || strcmp(command, "offers") == 0 ||
	       (strcmp(command, "domain") == 0 &&
	        (strcmp(argument, "check") == 0 || strcmp(argument, "show") == 0));
}

void command_audit_log(char *const *words, int word_count, const char *config_file, uid_t uid,
                       int status)
{
	const char *argument = word_count > 1 ? words[1] : "";
	char login[64];
	if (word_count == 0 || status == EX_USAGE || is_read_only(words[0], argument))
		return;
	if (getlogin_r(login, sizeof login) != 0)
		*login = '\0';
	report_to_syslog(true);
	report_line(
		LOG_INFO_LINE, "audit", NULL,
		"local command ended command=\"%s%s%s\" file=%s client=uid:%u login=%s status=%d",
		words[0], *argument ? " " : "", argument, config_file, uid, login, status);
}

/* Founding, joining, restoring, recovering, replacing and retiring have records of their own. */
static bool changes_member(const char *command, const char *argument)
{
	if (strcmp(command, "domain") == 0 && command_lists("replace retire", argument))
		return false;

	return !is_read_only(command, argument) &&
	       command_lists("domain certificate pin offer withdraw token", command);
}

static enum err spool_record(const struct node_config *config, uid_t uid, char *action, char *label,
                             char *detail)
{
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	char client[32], origin[32], program[] = "cratond";
	snprintf(client, sizeof client, "uid:%u", uid);
	snprintf(origin, sizeof origin, "pid:%ld", (long)getpid());
	record.client = client;
	record.origin = origin;
	record.program = program;
	record.action = action;
	record.label = label;
	record.detail = detail;
	return spool_add_change(config->state_folder, &record, false);
}

/* A volume with files but without a lock file would not pass as a state folder, so a folder that is
 * still unused is locked once. */
enum err command_audit_record_export(const struct node_config *config, uid_t uid,
                                     const struct enrol_request *request, bool is_recipient,
                                     struct complaint *complaint)
{
	struct state_folder *folder = NULL;
	char label[sizeof request->name], detail[AUDIT_DETAIL_SIZE];
	if (config->is_spare)
		return ERR_OK;
	if (!state_folder_is_claimed(config->state_folder) &&
	    state_folder_lock(config->state_folder, &folder, NULL) == ERR_OK)
		state_folder_unlock(folder);
	memcpy(label, request->name, sizeof label);
	snprintf(detail, sizeof detail, "fingerprint=%s%s",
	         hex_format(request->fingerprint, SHA256_SIZE).text,
	         is_recipient ? " side=recipient" : "");
	enum err err = spool_record(config, uid, (char[]){ "token.admit" }, label, detail);
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, err,
	                "the audit record cannot be written to %s/" SPOOL_FOLDER
	                " (%s), so the domain keys were not copied; repair that folder, "
	                "or name another in [node] state",
	                config->state_folder, err_name(err));
}

enum err command_audit_record_retirement(const struct node_config *config, uid_t uid,
                                         const char *domain, struct complaint *complaint)
{
	char detail[AUDIT_DETAIL_SIZE];
	if (config->is_spare)
		return ERR_OK;

	snprintf(detail, sizeof detail, "domain=%s", domain);
	enum err err = spool_record(config, uid, (char[]){ "domain.retire" }, config->name, detail);
	if (err != ERR_OK)
		return complain(complaint, err,
		                "the audit record cannot be written to %s/" SPOOL_FOLDER
		                " (%s); repair that folder, and repeat this command",
		                config->state_folder, err_name(err));
	return ERR_OK;
}

void command_audit_record(char *const *words, int word_count, const struct node_config *config,
                          uid_t uid)
{
	const char *argument = word_count > 1 ? words[1] : "";
	char detail[AUDIT_DETAIL_SIZE];
	if (word_count == 0 || !changes_member(words[0], argument) || !config->state_folder ||
	    !state_folder_is_claimed(config->state_folder))
		return;
	snprintf(detail, sizeof detail, "%s%s%s", words[0], *argument ? " " : "", argument);
	enum err err = service_user_assume(config, geteuid(), NULL);
	if (err == ERR_OK)
		err = spool_record(config, uid, (char[]){ "node.command" }, NULL, detail);
	if (err != ERR_OK)
		fprintf(stderr,
		        "cratond: the command has succeeded, but its record for the audit trail "
		        "could not be written to %s (%s)\n",
		        config->state_folder, err_name(err));
}
