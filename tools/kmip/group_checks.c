#include "tools/kmip/group_checks.h"
#include "common/base/text/json_result.h"
#include "tools/kmip/command_session.h"
#include "tools/kmip/service/upkeep.h"
#include <stdlib.h>

static enum err require_choice(const struct options *options, const struct kmip_settings *settings,
                               struct complaint *complaint)
{
	if (settings->has_chosen_groups)
		return ERR_OK;

	return complain(
		complaint, ERR_REFUSED,
		"%s lacks [server] groups, so each client can use and destroy all objects; "
		"follow \"Switching groups on\" in kmip-sharing.md, or write `groups = no` if "
		"all clients share their keys",
		options->conf);
}

static enum err count_ungrouped(const struct kmip_settings *settings, size_t *out,
                                struct complaint *complaint)
{
	struct command_session command;
	struct kmip_summaries objects = { .count = 0 };
	enum err err = command_session_open(settings, &command, complaint);
	if (err == ERR_OK)
		err = service_list_objects(command_session_renew(&command), nullptr, &objects,
		                           complaint);

	*out = 0;
	for (size_t i = 0; i < objects.count; i++)
		*out += !*objects.list[i].group;

	kmip_summaries_finish(&objects);
	command_session_close(&command);
	return err;
}

static enum err refuse_ungrouped(size_t count, struct complaint *complaint)
{
	return complain(
		complaint, ERR_REFUSED,
		"the slot has %zu object%s without a group, which the clients of all groups "
		"can use and destroy; first give each to its group, or all to one with "
		"`craton-kmip assign --ungrouped --group GROUP`",
		count, count == 1 ? "" : "s");
}

enum err group_checks_admit_group(const struct options *options,
                                  const struct kmip_settings *settings, struct complaint *complaint)
{
	if (!settings->has_groups)
		return require_choice(options, settings, complaint);

	size_t count;
	enum err err = count_ungrouped(settings, &count, complaint);
	if (err != ERR_OK)
		return complain(complaint, err,
		                "the slot cannot be searched for objects without a group, which a "
		                "new group would see: %s",
		                complaint->text);
	return count ? refuse_ungrouped(count, complaint) : ERR_OK;
}

enum err group_checks_run(const struct options *options, struct kmip_settings *settings,
                          struct complaint *complaint)
{
	struct kmip_groups groups = { .count = 0 };
	size_t ungrouped = 0;
	enum err err = kmip_settings_load(options->conf, settings, complaint);
	if (err == ERR_OK)
		err = require_choice(options, settings, complaint);
	if (err == ERR_OK)
		err = client_file_read_groups(settings->clients_file, &groups, complaint);
	if (err == ERR_OK)
		err = count_ungrouped(settings, &ungrouped, complaint);

	free(groups.names);
	if (err != ERR_OK)
		return err;
	if (settings->has_groups && groups.count > 1 && ungrouped)
		return refuse_ungrouped(ungrouped, complaint);

	json_put_bool(json_result(), "groups", settings->has_groups);
	json_put_unsigned(json_result(), "ungrouped", ungrouped);
	if (settings->has_groups)
		printf("The slot answers, and no two groups of this server share an object.\n");
	else
		printf("The slot answers. [server] groups is off, so each client sees all "
		       "objects.\n");
	return ERR_OK;
}
