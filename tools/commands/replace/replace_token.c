/* The old and the new domain in the token of `cratond domain replace`. */
#include "common/base/file.h"
#include "common/base/state/state_next.h"
#include "common/base/text/format.h"
#include "node/node_secrets.h"
#include "tools/commands/replace/replace_private.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define NOTE_SIZE_MAX 16

/* ---- Opening and closing */

static void configure_domain(const struct replace_task *task, struct domain *domain)
{
	domain_set_held(domain, task->config->wishes.node_generated, 0);

	/* The new era opens the version gate. */
}

enum err replace_open_token(struct replace_task *task)
{
	enum err err = ERR_OK;
	if (!task->pin)
		err = node_load_token_pin(task->config, &task->pin, task->complaint);
	if (err != ERR_OK)
		return err;

	task->token_config = node_config_token(task->config, task->pin);
	err = token_open(&task->token_config, &task->token, task->complaint);
	if (err == ERR_OK)
		err = domain_open_id(task->token, task->old_id, &task->old_domain, task->complaint);
	if (err != ERR_OK)
		return err;

	configure_domain(task, task->old_domain);
	task->level = domain_level(task->old_domain);
	return ERR_OK;
}

void replace_close_token(struct replace_task *task)
{
	domain_close(task->new_domain);
	domain_close(task->old_domain);
	token_close(task->token);

	task->new_domain = NULL;
	task->old_domain = NULL;
	task->token = NULL;
}

/* ---- The note with the new domain's number, in decimal */

static struct path locate_note(const struct replace_task *task)
{
	return path_join(task->config->state_folder, STATE_NEXT_DOMAIN_NOTE);
}

static bool is_noted(const struct replace_task *task, unsigned number)
{
	struct path expected = path_format("%u\n", number);
	struct buf text;
	buf_init(&text, NOTE_SIZE_MAX);

	bool is_equal = file_read(locate_note(task).text, &text) == ERR_OK &&
	                text_has_prefix(text.data, text.size, expected.text);
	buf_finish(&text);
	return is_equal;
}

static enum err write_note(struct replace_task *task)
{
	struct path path = locate_note(task);
	struct path line = path_format("%u\n", task->number);

	enum err err = file_write(path.text, line.text, strlen(line.text), 0600);
	if (err != ERR_OK)
		return complain(task->complaint, err, "%s cannot be written: %s", path.text,
		                file_strerror(errno));
	return ERR_OK;
}

/* ---- Choosing the new domain */

static bool has_served_cluster(const struct replace_task *task, const struct domain_entry *entry)
{
	return entry->has_id && (memcmp(entry->id, task->old_id, DOMAIN_ID_SIZE) == 0 ||
	                         former_domains_find(&task->formers, entry->id));
}

/* Returns true if `entry` is the usable work of an interrupted run. A power failure can leave keys
 * that look complete and do not work. */
static bool try_resuming(const struct replace_task *task, const struct domain_entry *entry)
{
	if (!is_noted(task, entry->number) || has_served_cluster(task, entry))
		return false;
	if (entry->is_unfinished)
		return true;

	struct domain *domain = NULL;
	struct complaint ignored;
	enum err err = domain_open_number(task->token, entry->number, &domain, &ignored);
	domain_close(domain);
	return err == ERR_OK;
}

static void choose_number(struct replace_task *task, const struct domain_list *list)
{
	const struct domain_entry *latest = &list->entries[list->count - 1];

	if (has_served_cluster(task, latest))
		task->number = latest->number + 1;
	else if (try_resuming(task, latest))
		task->number = latest->number;
	else
		task->number = domain_list_choose_number(list,
		                                         domain_list_find(list, task->old_id));

	bool is_latest = task->number == latest->number;
	task->has_found_keys = task->level == DOMAIN_ADOPTED ||
	                       (is_latest && !latest->is_unfinished);

	if (!is_latest && latest->is_complete && !has_served_cluster(task, latest))
		fprintf(stderr,
		        "cratond: warning: the token also holds the later domain %.16s, which this "
		        "state does not name. If the domain keys were replaced on another node, do "
		        "not go on: join that node instead\n",
		        hex_format(latest->id, DOMAIN_ID_SIZE).text);
}

enum err replace_plan_domain(struct replace_task *task)
{
	struct domain_list list;
	enum err err = domain_list_read(task->token, &list, task->complaint);
	if (err != ERR_OK)
		return err;
	if (!list.count)
		return complain(task->complaint, ERR_TOKEN,
		                "the token no longer lists its domain keys; repeat this command");

	choose_number(task, &list);
	replace_close_token(task);
	err = domain_check_beside(&task->token_config, task->old_id, task->number, task->complaint);
	return err == ERR_OK ? replace_open_token(task) : err;
}

/* ---- Creating and discarding it */

static enum err create_keys(struct replace_task *task)
{
	struct secret *so_pin = NULL;
	enum err err = ERR_OK;

	if (task->level == DOMAIN_TRUSTED)
		err = so_pin_load(task->config, task->options->so_pin, &so_pin, task->complaint);
	if (err == ERR_OK)
		err = write_note(task);
	if (err == ERR_OK) {
		fprintf(stderr, "creating the new domain keys\n");
		err = domain_create_beside(&task->token_config, so_pin, task->old_id, task->number,
		                           task->complaint);
	}

	secret_destroy(so_pin);
	return err;
}

/* The token is opened again, so the conversion uses the keys as the token has stored them. */
enum err replace_create_domain(struct replace_task *task)
{
	replace_close_token(task);
	enum err err = create_keys(task);
	if (err == ERR_OK)
		err = replace_open_token(task);
	if (err == ERR_OK)
		err = domain_open_number(task->token, task->number, &task->new_domain,
		                         task->complaint);
	if (err != ERR_OK)
		return err;

	configure_domain(task, task->new_domain);
	memcpy(task->new_id, domain_id(task->new_domain), DOMAIN_ID_SIZE);
	return seal_conversion_check_domains(task->old_domain, task->new_domain, task->complaint);
}

static enum err remove_keys(struct replace_task *task, struct complaint *complaint)
{
	struct domain_list list;
	enum err err = token_open(&task->token_config, &task->token, complaint);
	if (err == ERR_OK)
		err = domain_list_read(task->token, &list, complaint);
	if (err != ERR_OK)
		return err;

	const struct domain_entry *entry = domain_list_find_number(&list, task->number);
	return entry ? domain_remove(task->token, entry, complaint) : ERR_OK;
}

void replace_discard_domain(struct replace_task *task)
{
	struct complaint why = { "" };

	replace_close_token(task);
	if (task->has_found_keys || !is_noted(task, task->number))
		return;

	if (remove_keys(task, &why) == ERR_OK)
		/* A note that stays only repeats the removal. */
		(void)file_unlink(locate_note(task).text);
	else
		fprintf(stderr,
		        "cratond: warning: unused new domain keys may stay in the token until this "
		        "command is repeated: %s\n",
		        why.text);
}
