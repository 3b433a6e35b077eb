#include "tools/cli/key/module/slot_search.h"
#include "tools/cli/key/module/module_settings.h"
#include <inttypes.h>
#include <string.h>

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

static void add_slot(struct slot_search *search, const char *file, const Craton__SlotInfo *slot)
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

	/* Two clients may see the same slot. */
	if (*search->id) {
		search->is_ambiguous |= strcmp(search->serial, slot->serial) != 0;
		return;
	}

	snprintf(search->id, sizeof search->id, "%" PRIu32, slot->slot);
	snprintf(search->serial, sizeof search->serial, "%s", slot->serial);
	snprintf(search->file, sizeof search->file, "%s", file);
}

enum err slot_search_add_file(struct slot_search *search, const char *file,
                              struct complaint *complaint)
{
	struct admin client;
	Craton__Reply *reply = NULL;
	enum err err = module_settings_open_client(file, &client, complaint);
	if (err == ERR_OK)
		err = admin_read_retrying(&client, REQUEST_FOR(slot_list, NULL), &reply, complaint);

	for (size_t i = 0; err == ERR_OK && i < reply->slot_list->n_list; i++)
		add_slot(search, client.config.file, reply->slot_list->list[i]);

	reply_free(reply);
	admin_close(&client);
	return err;
}

enum err slot_search_add_listed(struct slot_search *search, const struct client_config *config,
                                struct complaint *complaint)
{
	for (size_t i = 0; i < config->client_count; i++) {
		enum err err = slot_search_add_file(search, config->clients[i].file, complaint);
		if (err != ERR_OK)
			return complain(complaint, err,
			                "the slots of [client %s] cannot be read: %s",
			                config->clients[i].name, complaint->text);
	}
	return ERR_OK;
}
