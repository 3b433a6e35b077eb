#include "tools/cli/advice.h"
#include "common/base/command/advised_command.h"
#include "common/base/path.h"
#include <inttypes.h>
#include <string.h>

/* A label is preferred, because an id means some slot in every cluster. */
void advice_note_slot(uint32_t id, const char *label)
{
	bool is_number = strspn(label, "0123456789") == strlen(label);

	advised_command_set_default("slot", is_number ? path_format("%" PRIu32, id).text : label);
}

static bool is_in_group(const struct command *command, const char *group)
{
	size_t size = strcspn(command->name, " ");

	return size == strlen(group) && strncmp(command->name, group, size) == 0;
}

static bool is_for_any_role(const struct command *command)
{
	return is_in_group(command, "doctor") || strcmp(command->name, "client renew") == 0;
}

static bool is_for_application(const struct command *command)
{
	bool logs_in = is_in_group(command, "key") && command_takes(command, "pin-file");

	return logs_in || is_for_any_role(command);
}

static bool is_for_auditor(const struct command *command)
{
	bool lists_keys = strcmp(command->name, "key list") == 0 ||
	                  strcmp(command->name, "key show") == 0;

	return lists_keys || is_in_group(command, "audit") || is_for_any_role(command);
}

static bool is_for_backup(const struct command *command)
{
	return is_in_group(command, "backup") || is_for_any_role(command);
}

void advice_note_role(enum identity_kind role)
{
	if (role == IDENTITY_AUDITOR)
		advised_command_restrict("conf", is_for_auditor);
	else if (role == IDENTITY_BACKUP)
		advised_command_restrict("conf", is_for_backup);
	else if (role != IDENTITY_ADMIN)
		advised_command_restrict("conf", is_for_application);
}
