#include "tools/cli/key/module/slot_search.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "tools/cli/key/module/module_settings.h"
#include <inttypes.h>
#include <string.h>

#define SETTINGS_SIZE_MAX (1 << 20)

static bool matches_slot(const struct slot_search *search, const Craton__SlotInfo *slot)
{
	const struct uri *uri = search->uri;
	if (!uri)
		return !search->label || strcmp(search->label, slot->label) == 0;
	if (uri->values[URI_SLOT_ID].is_set && uri->slot_id != slot->slot)
		return false;
	return uri_matches_text(uri, URI_TOKEN, slot->label) &&
	       uri_matches_text(uri, URI_SERIAL, slot->serial);
}

static void add_slot(struct slot_search *search, const struct admin *client,
                     const Craton__SlotInfo *slot)
{
	bool is_wanted = matches_slot(search, slot);
	if (search->excluded_serial && strcmp(search->excluded_serial, slot->serial) == 0) {
		search->has_met_excluded |= is_wanted;
		return;
	}

	size_t size = strlen(search->labels);
	snprintf(search->labels + size, sizeof search->labels - size, "%s\"%s\"", size ? ", " : "",
	         slot->label);
	if (!is_wanted)
		return;

	/* Two clients may see the same slot. But after `cratond restore --copy`, another cluster
	 * has a slot with the same serial. */
	if (*search->id) {
		search->is_ambiguous |= strcmp(search->serial, slot->serial) != 0 ||
		                        !id_equal(&search->cluster, &client->cluster);
		return;
	}

	snprintf(search->id, sizeof search->id, "%" PRIu32, slot->slot);
	snprintf(search->serial, sizeof search->serial, "%s", slot->serial);
	snprintf(search->file, sizeof search->file, "%s", client->config.file);
	search->cluster = client->cluster;
}

static void add_slots(struct slot_search *search, const struct admin *client,
                      const Craton__SlotListReply *slots)
{
	for (size_t i = 0; i < slots->n_list; i++)
		add_slot(search, client, slots->list[i]);
}

enum err slot_search_add_file(struct slot_search *search, const char *file,
                              struct complaint *complaint)
{
	struct admin client;
	Craton__Reply *reply = NULL;
	enum err err = module_settings_open_client(file, &client, complaint);
	if (err == ERR_OK)
		err = admin_read_retrying(&client, REQUEST_FOR(slot_list, NULL), &reply, complaint);
	if (err == ERR_OK)
		add_slots(search, &client, reply->slot_list);

	reply_free(reply);
	admin_close(&client);
	return err;
}

/* ---- Several clients */

/* `craton client add` writes the slot's id, and its label as a comment. */
static bool names_label(const struct client_config *config, const char *label)
{
	if (config->slot_label)
		return strcmp(config->slot_label, label) == 0;

	struct path comment = path_format("\n# %s", label);
	size_t size = strlen(comment.text);
	struct buf text;
	buf_init(&text, SETTINGS_SIZE_MAX);

	bool is_named = false;
	if (config->file && file_read(config->file, &text) == ERR_OK)
		for (size_t at = 0; !is_named && at + size < text.size; at++)
			is_named = memcmp(text.data + at, comment.text, size) == 0 &&
			           (text.data[at + size] == '\n' || text.data[at + size] == '\r');

	buf_finish(&text);
	return is_named;
}

static const char *get_wanted_label(const struct slot_search *search)
{
	if (!search->uri)
		return search->label;

	const struct uri_value *token = &search->uri->values[URI_TOKEN];
	return token->is_set && !search->uri->values[URI_SERIAL].is_set ? token->data : NULL;
}

/* Asks each member of the client once. A hasty search does not wait for a leader. */
static void ask_client(struct slot_search *search, const char *file, bool is_hasty)
{
	struct admin client;
	struct complaint why = { "" };
	Craton__Reply *reply = NULL;

	enum err err = module_settings_open_client(file, &client, &why);
	client.is_hasty = is_hasty;
	if (err == ERR_OK)
		err = admin_read(&client, REQUEST_FOR(slot_list, NULL), &reply, &why);

	if (err == ERR_OK) {
		add_slots(search, &client, reply->slot_list);
	} else {
		const char *label = get_wanted_label(search);
		search->may_miss_slot |= label && names_label(&client.config, label);
		if (!retry_is_transient(search->unasked_err))
			search->unasked_err = complain(&search->unasked, err,
			                               "the slots of %s cannot be read: %s", file,
			                               why.text);
	}

	reply_free(reply);
	admin_close(&client);
}

struct client_search {
	/* The search before the first round, and the result of the last round. */
	struct slot_search before, *result;

	const struct client_config *config;
};

static void ask_clients(const struct client_search *task, bool is_hasty)
{
	struct slot_search *search = task->result;
	*search = task->before;

	ask_client(search, task->config->file, is_hasty);
	for (size_t i = 0; i < task->config->client_count; i++)
		ask_client(search, task->config->clients[i].file, is_hasty);
}

/* A member that is out of date may lack the slot, so a miss is repeated without haste. */
static struct retry_result attempt_search(void *data, size_t unused, struct complaint *complaint)
{
	const struct client_search *task = data;
	const struct slot_search *search = task->result;
	(void)unused;

	ask_clients(task, true);
	if (!*search->id)
		ask_clients(task, false);
	if (search->unasked_err == ERR_OK || (*search->id && !search->may_miss_slot))
		return (struct retry_result){ ERR_OK, true };

	complaint_set(complaint, "%s", search->unasked.text);
	return (struct retry_result){ search->unasked_err,
		                      !retry_is_transient(search->unasked_err) };
}

enum err slot_search_add_clients(struct slot_search *search, const struct client_config *config,
                                 struct complaint *complaint)
{
	struct client_search task = { *search, search, config };
	struct retry retry = { .count = 1, .deadline = deadline_in(config->command_ms) };

	return retry_run(&retry, attempt_search, &task, complaint);
}
