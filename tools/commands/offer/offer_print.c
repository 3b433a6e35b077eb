/* The display of offers and their keys, and the command `cratond offers`. */
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/commands/offer/offer_private.h"
#include <stdlib.h>
#include <string.h>

static struct path format_label(const Craton__OfferedKey *key)
{
	if (!key->label.len)
		return (struct path){ "" };
	return path_format("%.*s", (int)key->label.len, (const char *)key->label.data);
}

void offer_print_key(const Craton__OfferedKey *key, json_t *list)
{
	const char *class = key->object_class == CKO_SECRET_KEY ? "secret" : "private";

	printf("  %s key \"%s\"", class, format_label(key).text);
	if (key->key_id.len)
		printf(", id %s", hex_format(key->key_id.data, key->key_id.len).text);
	if (*key->refusal)
		printf(": cannot be attached: %s\n", key->refusal);
	else
		printf(": %s\n", key->object.len ? "attached" : "not attached");

	json_t *object = json_append(list, json_object());
	json_put_text(object, "label", format_label(key).text);
	json_put(object, "id", json_from_bytes(key->key_id.data, key->key_id.len));
	json_put_text(object, "class", class);
	json_put(object, "identity", json_from_bytes(key->identity.data, key->identity.len));
	json_put_bool(object, "attached", key->object.len != 0);
	json_put_text(object, "refusal", key->refusal);
}

static void print_next_command(const Craton__OfferList *list, const bool *marks, const char *slot)
{
	struct path label = { "" };
	size_t count = 0;

	for (size_t i = 0; i < list->n_keys; i++) {
		if (!marks[i] || *list->keys[i]->refusal || list->keys[i]->object.len)
			continue;
		label = format_label(list->keys[i]);
		count++;
	}
	if (!count)
		return;

	if (count > 1 || !*label.text || *label.text == '-')
		label = path_format("--all");
	printf("Make this offer on each node that holds the %s. Then, as an administrator, run:\n",
	       count > 1 ? "keys" : "key");
	printf("    craton key attach %s --slot %s\n", shell_word_quote(label.text).text,
	       shell_word_quote(slot).text);
}

static enum err print_keys(const struct offer_command *command, const struct node_offer *offer,
                           json_t *keys)
{
	const Craton__OfferList *list = command->offers->offer_list;
	const Craton__SlotInfo *slot = offer_find_slot(command, offer->slot);
	bool *marks = calloc(list->n_keys + 1, sizeof *marks);
	if (!marks)
		return ERR_NO_MEMORY;

	enum err err = offer_mark_keys(command, offer, marks);
	for (size_t i = 0; i < list->n_keys; i++)
		if (marks[i])
			offer_print_key(list->keys[i], keys);
	if (slot)
		print_next_command(list, marks, slot->label);

	free(marks);
	return err;
}

enum err offer_print(const struct offer_command *command, const struct node_offer *offer)
{
	const Craton__SlotInfo *slot = offer_find_slot(command, offer->slot);
	const Craton__OfferState *state = offer_find_state(command, offer);

	json_t *object = json_append(json_result_list("offers"), json_object());
	json_put_text(object, "name", offer->name);
	json_put_text(object, "uri", offer->uri);
	json_put_text(object, "serial", offer->slot);

	printf("Offer %s: %s for ", offer->name, offer->uri);
	if (slot) {
		json_put_text(object, "slot", slot->label);
		printf("slot \"%s\", serial %s\n", slot->label, offer->slot);
	} else {
		printf("the serial %s%s\n", offer->slot,
		       command->slots ? ", which no slot has" : "");
	}

	if (!state)
		return ERR_OK;
	if (*state->skipped)
		fprintf(stderr, "cratond: warning: offer %s: %s; they are ignored\n", offer->name,
		        state->skipped);

	const Craton__OfferList *list = command->offers->offer_list;
	if (!state->keys && !*list->trouble)
		printf("  no key of token \"%s\" matches; one that matches later is offered then\n",
		       list->token_label);
	return print_keys(command, offer, json_put(object, "keys", json_array()));
}

void offer_print_trouble(const struct offer_command *command)
{
	const char *trouble = command->offers->offer_list->trouble;
	if (!*trouble && command->offers->may_be_stale)
		trouble = "the node has no contact with a majority, so its view may be out of date";

	json_put_text(json_result(), "trouble", trouble);
	if (*trouble)
		fprintf(stderr, "cratond: warning: %s\n", trouble);
}

static enum err list_offers(struct offer_command *command)
{
	const struct node_config *config = &command->config;

	json_result_list("offers");
	if (!config->offer_count) {
		printf("Node %s offers no keys.\n", config->name);
		return ERR_OK;
	}

	if (offer_fetch_slots(command) == ERR_OK && offer_fetch_keys(command, true) == ERR_OK) {
		offer_print_trouble(command);
	} else {
		json_put_text(json_result(), "trouble", command->complaint.text);
		fprintf(stderr, "cratond: warning: the keys are not shown: %s\n",
		        command->complaint.text);
	}

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < config->offer_count; i++)
		err = offer_print(command, &config->offers[i]);
	return err;
}

int offers_run(const struct options *options)
{
	return offer_command_run(options, list_offers);
}
