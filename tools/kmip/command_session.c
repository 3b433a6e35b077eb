#include "tools/kmip/command_session.h"
#include "common/base/text/shell_word.h"
#include <stdlib.h>
#include <string.h>

#define OPERATION_WAIT_MS 20000

static bool wait_before_deadline(void *context, int ms)
{
	const struct command_session *command = context;
	poll(NULL, 0, ms);

	return !deadline_passed(command->deadline);
}

enum err command_session_open(const struct kmip_settings *settings, struct command_session *out,
                              struct complaint *complaint)
{
	*out = (struct command_session){ .service = NULL };
	enum err err = kmip_settings_open_library(settings, &out->library, complaint);
	if (err == ERR_OK)
		err = service_create(&out->library, &out->service, complaint);
	if (err != ERR_OK)
		return err;

	struct service_peer peer = { .wait = wait_before_deadline, .context = out };
	out->session = service_session_create(out->service, peer);
	return out->session ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

void command_session_close(struct command_session *command)
{
	service_session_destroy(command->session);
	service_destroy(command->service);
	if (command->library.craton)
		command->library.p11->C_Finalize(NULL);
}

struct service_session *command_session_renew(struct command_session *command)
{
	command->deadline = deadline_in(OPERATION_WAIT_MS);

	return command->session;
}

struct complaint command_session_name_program(const struct options *options)
{
	struct complaint words = { "craton-kmip" };
	if (strcmp(options->conf, KMIP_FOLDER "/kmip.conf") != 0)
		complaint_set(&words, "craton-kmip -c %s", shell_word_quote(options->conf).text);

	return words;
}

/* ---- groups */

static enum err require_client(const struct options *options, const struct kmip_settings *settings,
                               struct complaint *complaint)
{
	struct kmip_groups groups;
	enum err err = client_file_read_groups(settings->clients_file, &groups, complaint);
	if (err != ERR_OK)
		return err;

	bool is_known = kmip_groups_contain(&groups, options->group);
	free(groups.names);
	if (is_known && !settings->has_groups && groups.count > 1)
		return complain(complaint, ERR_REFUSED,
		                "this server shows all objects to all its clients, whatever their "
		                "group; write `groups = yes` into %s first, or add --force",
		                options->conf);
	if (is_known)
		return ERR_OK;

	return complain(complaint, ERR_REFUSED,
	                "no client of this server is in the group %s; `%s client list` shows the "
	                "groups, and --force accepts another one",
	                shell_word_quote(options->group).text,
	                command_session_name_program(options).text);
}

enum err command_session_check_group(const struct options *options,
                                     const struct kmip_settings *settings,
                                     struct complaint *complaint)
{
	if (!client_file_is_name(options->group))
		return complain(complaint, ERR_USAGE,
		                "--group: a group's name has 1 to 64 bytes of printable text");

	return options->force ? ERR_OK : require_client(options, settings, complaint);
}

/* An object without a group would be open to all groups. */
static enum err choose_only_group(const struct kmip_settings *settings, struct service_client *out,
                                  struct complaint *complaint)
{
	struct kmip_groups groups;
	enum err err = client_file_read_groups(settings->clients_file, &groups, complaint);
	if (err != ERR_OK)
		return err;

	if (groups.count == 1)
		memcpy(out->group, groups.names[0], sizeof out->group);
	else
		err = complain(complaint, ERR_USAGE,
		               "this server has %zu groups; name the owner of new objects with "
		               "--group. `craton-kmip client list` shows them",
		               groups.count);
	free(groups.names);
	return err;
}

enum err command_session_choose_group(const struct options *options,
                                      const struct kmip_settings *settings,
                                      struct service_client *out, struct complaint *complaint)
{
	*out = (struct service_client){ .name = "" };
	if (options->group) {
		snprintf(out->group, sizeof out->group, "%s", options->group);
		return command_session_check_group(options, settings, complaint);
	}

	return settings->has_groups ? choose_only_group(settings, out, complaint) : ERR_OK;
}
