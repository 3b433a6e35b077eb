#include "tools/kmip/object_commands.h"
#include "common/base/terminal/progress.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/json_result.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/command_session.h"
#include "tools/kmip/object_table.h"
#include <stdlib.h>
#include <string.h>

/* The state of one command. */
struct object_job {
	const struct options *options;
	const struct kmip_settings *settings;
	struct command_session command;

	/* The objects that were listed. The command acts on the first `selected` of them. */
	struct kmip_summaries objects;
	size_t selected;
};

typedef enum err job_step(struct object_job *job, struct complaint *complaint);

static void finish_job(struct object_job *job)
{
	kmip_summaries_finish(&job->objects);
	command_session_close(&job->command);
}

static enum err run_job(const struct options *options, struct kmip_settings *settings,
                        job_step *step, struct complaint *complaint)
{
	struct object_job job = { .options = options, .settings = settings };
	enum err err = kmip_settings_load(options->conf, settings, complaint);
	if (err == ERR_OK)
		err = command_session_open(settings, &job.command, complaint);
	if (err == ERR_OK)
		err = step(&job, complaint);

	finish_job(&job);
	return err;
}

/* Returns the groups of the server's clients, or none if their file is unreadable. The caller frees
 * the names. */
static struct kmip_groups read_groups(const struct kmip_settings *settings)
{
	struct kmip_groups groups;
	struct complaint unused;
	if (client_file_read_groups(settings->clients_file, &groups, &unused) != ERR_OK)
		return (struct kmip_groups){ NULL, 0 };

	return groups;
}

static bool has_client(const struct kmip_settings *settings, const char *group)
{
	struct kmip_groups groups = read_groups(settings);
	bool is_known = kmip_groups_contain(&groups, group);
	free(groups.names);
	return is_known;
}

static enum err ask_operator(const struct options *options, const char *question,
                             struct complaint *complaint)
{
	if (options->yes)
		return ERR_OK;
	if (options->json)
		return complain(complaint, ERR_USAGE, "--json asks no question, so it needs --yes");

	fflush(stdout);
	return prompt_yes(question, complaint);
}

/* ---- selecting objects */

static void select_object(struct object_job *job, size_t index)
{
	struct kmip_summary *list = job->objects.list;
	struct kmip_summary chosen = list[index];

	list[index] = list[job->selected];
	list[job->selected++] = chosen;
}

/* Selects the objects of `group`. NULL selects all, and an empty text those without a group. */
static enum err select_group(struct object_job *job, const char *group, struct complaint *complaint)
{
	enum err err = service_list_objects(command_session_renew(&job->command), NULL,
	                                    &job->objects, complaint);
	for (size_t i = 0; i < job->objects.count; i++)
		if (!group || strcmp(job->objects.list[i].group, group) == 0)
			select_object(job, i);

	return err;
}

/* Selects the one object that the operand names. One object's identifier may be another's name.
 * Neither has precedence, because clients can choose both. */
static enum err select_operand(struct object_job *job, struct complaint *complaint)
{
	const char *wanted = job->options->operand;
	enum err err = service_list_objects(command_session_renew(&job->command), wanted,
	                                    &job->objects, complaint);
	if (err != ERR_OK)
		return err;

	bool is_id = false;
	for (size_t i = 0; i < job->objects.count; i++) {
		bool has_id = strcmp(job->objects.list[i].id, wanted) == 0;
		is_id |= has_id;
		if (has_id || !job->options->by_id)
			select_object(job, i);
	}

	if (job->selected == 1)
		return ERR_OK;
	if (!job->selected)
		return complain(
			complaint, ERR_NOT_FOUND,
			"no KMIP object has the identifier %s%s; `%s list` shows the objects",
			job->options->by_id ? "" : "or name ", shell_word_quote(wanted).text,
			command_session_name_program(job->options).text);

	object_table_print(stderr, job->objects.list, job->selected);
	return complain(complaint, ERR_REFUSED,
	                "these %zu objects match; give the identifier of one%s", job->selected,
	                is_id ? ", and add --by-id" : "");
}

/* ---- objects without a group */

static void warn_of_ungrouped(const struct object_job *job)
{
	size_t count = 0;
	for (size_t i = 0; i < job->objects.count; i++)
		count += !*job->objects.list[i].group;
	if (!count)
		return;

	fflush(stdout);
	fprintf(stderr,
	        "warning: every client can use and destroy %zu object%s without a group; run `%s "
	        "assign --group GROUP` with an identifier, or with --ungrouped for all\n",
	        count, count == 1 ? "" : "s", command_session_name_program(job->options).text);
}

/* ---- list */

static enum err list_objects(struct object_job *job, struct complaint *complaint)
{
	const char *group = job->options->group;
	enum err err = select_group(job, job->options->ungrouped ? "" : group, complaint);
	if (err != ERR_OK)
		return err;

	if (group && !job->selected && !has_client(job->settings, group))
		return complain(
			complaint, ERR_NOT_FOUND,
			"the group %s has no object, and no client of this server; leave out "
			"--group to see all objects",
			shell_word_quote(group).text);

	json_t *list = json_result_list("objects");
	for (size_t i = 0; job->options->json && i < job->selected; i++)
		object_table_put_json(json_append(list, json_object()), &job->objects.list[i]);
	if (!job->options->json)
		object_table_print(stdout, job->objects.list, job->selected);

	struct kmip_groups groups = read_groups(job->settings);
	free(groups.names);
	if (job->settings->has_groups && groups.count > 1)
		warn_of_ungrouped(job);
	return ERR_OK;
}

enum err object_commands_list(const struct options *options, struct kmip_settings *settings,
                              struct complaint *complaint)
{
	if (options->group && (options->ungrouped || !*options->group))
		return complain(complaint, ERR_USAGE,
		                "list takes either --group with a group's name, or --ungrouped");

	return run_job(options, settings, list_objects, complaint);
}

/* ---- create */

static enum err create_key(struct object_job *job, struct complaint *complaint)
{
	struct service_client client;
	enum err err = command_session_choose_group(job->options, job->settings, &client,
	                                            complaint);
	if (err != ERR_OK)
		return err;

	char id[ID_TEXT_SIZE];
	struct service_session *session = command_session_renew(&job->command);
	service_session_set_client(session, &client);
	err = service_create_key(session, job->options->operand, id, complaint);
	if (err != ERR_OK)
		return err;

	json_put_text(json_result(), "name", job->options->operand);
	json_put_text(json_result(), "unique_id", id);
	json_put(json_result(), "group",
	         *client.group ? json_from_text(client.group) : json_null());
	printf("%s\n", id);
	return ERR_OK;
}

enum err object_commands_create(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint)
{
	return run_job(options, settings, create_key, complaint);
}

/* ---- revoke and destroy */

static void report_state(const struct kmip_summary *object, const char *state, bool has_changed)
{
	json_put_text(json_result(), "unique_id", object->id);
	json_put_text(json_result(), "state", state);
	json_put_bool(json_result(), "changed", has_changed);

	printf("The object %s is %s %s.\n", shell_word_quote(object->id).text,
	       has_changed ? "now" : "already", state);
}

static enum err confirm_revocation(const struct object_job *job, struct complaint *complaint)
{
	object_table_print(stdout, job->objects.list, 1);
	printf("A revocation cannot be undone. The key then no longer encrypts or signs here.\n"
	       "A client that needs an active key stops working, as MongoDB does.\n");

	return ask_operator(job->options, "Revoke this object? (yes/no)", complaint);
}

static enum err revoke_object(struct object_job *job, struct complaint *complaint)
{
	enum err err = select_operand(job, complaint);
	if (err != ERR_OK)
		return err;

	const struct kmip_summary *object = job->objects.list;
	bool is_compromised = job->options->compromised;
	enum kmip_state state = is_compromised ? KMIP_COMPROMISED : KMIP_DEACTIVATED;
	if (object->state >= state) {
		report_state(object, kmip_state_name(object->state), false);
		return ERR_OK;
	}
	if (object->state == KMIP_PRE_ACTIVE && !is_compromised)
		return complain(
			complaint, ERR_REFUSED,
			"the object is pre-active, and KMIP deactivates only active objects; "
			"add --compromised, or destroy it as it is");

	err = confirm_revocation(job, complaint);
	if (err == ERR_OK)
		err = service_revoke_object(command_session_renew(&job->command), object->id,
		                            is_compromised, complaint);
	if (err != ERR_OK)
		return err;

	report_state(object, kmip_state_name(state), true);
	printf("Its clients can still fetch it or decrypt with it, until it is destroyed.\n");
	return ERR_OK;
}

enum err object_commands_revoke(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint)
{
	return run_job(options, settings, revoke_object, complaint);
}

static enum err confirm_destruction(const struct object_job *job, struct complaint *complaint)
{
	const struct kmip_summary *object = job->objects.list;
	if (object->state == KMIP_ACTIVE)
		return complain(complaint, ERR_REFUSED,
		                "the object is active; first revoke it with `%s revoke %s%s%s`",
		                command_session_name_program(job->options).text,
		                job->options->by_id ? "--by-id " : "",
		                *object->id == '-' ? "-- " : "", shell_word_quote(object->id).text);

	object_table_print(stdout, object, 1);
	if (object->state == KMIP_PRE_ACTIVE)
		printf("It may be in use: pg_tde and Barbican leave their keys pre-active.\n");
	printf("Data that it protects becomes unreadable.\n"
	       "`craton key undelete` can undo this only within the cluster's grace period.\n");

	return ask_operator(job->options, "Destroy this object? (yes/no)", complaint);
}

static enum err destroy_object(struct object_job *job, struct complaint *complaint)
{
	enum err err = select_operand(job, complaint);
	if (err == ERR_OK)
		err = confirm_destruction(job, complaint);
	if (err != ERR_OK)
		return err;

	const struct kmip_summary *object = job->objects.list;
	err = service_destroy_object(command_session_renew(&job->command), object->id, complaint);
	if (err == ERR_OK)
		report_state(object, "destroyed", true);
	return err;
}

enum err object_commands_destroy(const struct options *options, struct kmip_settings *settings,
                                 struct complaint *complaint)
{
	return run_job(options, settings, destroy_object, complaint);
}

/* ---- assign */

/* Prints that the group `former` loses the selected objects. Returns false if it keeps them. */
static bool announce_loss(const struct object_job *job, const char *former)
{
	if (strcmp(former, job->options->group) == 0)
		return false;

	printf("The clients of the group %s will lose access to %zu object%s.\n", former,
	       job->selected, job->selected == 1 ? "" : "s");
	return true;
}

/* All selected objects have the same owner, whose clients may use another server. Without an owner,
 * all groups of this server have had access. */
static enum err confirm_assignment(const struct object_job *job, struct complaint *complaint)
{
	if (!job->selected)
		return ERR_OK;

	const char *owner = job->objects.list[0].group;
	bool has_loss = false;
	if (*owner) {
		has_loss = announce_loss(job, owner);
	} else if (job->settings->has_groups) {
		struct kmip_groups groups = read_groups(job->settings);
		for (size_t i = 0; i < groups.count; i++)
			has_loss |= announce_loss(job, groups.names[i]);
		free(groups.names);
	}

	return has_loss ? ask_operator(job->options, "Continue? (yes/no)", complaint) : ERR_OK;
}

/* A refusal of one object does not stop the others. */
static enum err assign_selected(struct object_job *job, struct complaint *complaint)
{
	const char *group = job->options->group;
	json_put_text(json_result(), "group", group);
	json_t *assigned = json_result_list("assigned");
	size_t refused = 0;
	enum err err = ERR_OK;

	struct progress progress;
	progress_begin(&progress);
	for (size_t i = 0; err != ERR_CLOSED && i < job->selected; i++) {
		const struct kmip_summary *object = &job->objects.list[i];
		progress_show(&progress, "%zu of %zu objects", i, job->selected);
		err = service_assign_object(command_session_renew(&job->command), object, group,
		                            complaint);
		if (err == ERR_OK) {
			json_append(assigned, json_from_text(object->id));
		} else if (err != ERR_CLOSED) {
			refused++;
			progress_end(&progress);
			fprintf(stderr, "%s: %s\n", shell_word_quote(object->id).text,
			        complaint->text);
		}
	}
	progress_end(&progress);

	size_t count = json_array_size(assigned);
	printf("Assigned %zu object%s to the group %s.\n", count, count == 1 ? "" : "s", group);
	if (err == ERR_CLOSED || !refused)
		return err;

	return complain(
		complaint, ERR_REFUSED,
		"%zu of %zu could not be assigned; remove the cause, then repeat the command",
		refused, job->selected);
}

static enum err assign_objects(struct object_job *job, struct complaint *complaint)
{
	const struct options *options = job->options;
	enum err err = command_session_check_group(options, job->settings, complaint);
	if (err == ERR_OK && options->operand)
		err = select_operand(job, complaint);
	else if (err == ERR_OK)
		err = select_group(job, options->ungrouped ? "" : options->from_group, complaint);
	if (err != ERR_OK)
		return err;

	if (options->from_group && !job->selected &&
	    !has_client(job->settings, options->from_group))
		return complain(complaint, ERR_NOT_FOUND,
		                "the group %s has no object, and no client of this server; "
		                "`craton-kmip list` shows the groups of the objects",
		                shell_word_quote(options->from_group).text);

	err = confirm_assignment(job, complaint);
	return err == ERR_OK ? assign_selected(job, complaint) : err;
}

enum err object_commands_assign(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint)
{
	int selections = (options->operand != NULL) + (options->from_group != NULL) +
	                 options->ungrouped;
	if (!options->group || selections != 1)
		return complain(complaint, ERR_USAGE,
		                "assign needs --group, and one of these: an identifier or name, "
		                "--ungrouped, or --from-group");
	if (options->from_group && !*options->from_group)
		return complain(complaint, ERR_USAGE, "--from-group needs a group's name");

	return run_job(options, settings, assign_objects, complaint);
}
