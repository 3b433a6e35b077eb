/* The command `cratond offer`.
 *
 * An administrator can remove a slot, and create another one with the same label and other PINs. So
 * an offer names its slot by the serial, and the command does not follow a label to a new serial
 * unless root names that serial. */
#include "common/base/config/config_edit.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include "node/config/offer_uri.h"
#include "tools/commands/offer/offer_private.h"
#include <ctype.h>
#include <string.h>
#include <unistd.h>

/* The size of a buffer for an offer's name. */
#define OFFER_NAME_SIZE 65

/* ---- The offer's name, which is LABEL-NUMBER and so remembers the slot's label */

static struct path format_stem(const char *label)
{
	struct path stem = path_format("%.32s", label);
	for (char *at = stem.text; *at; at++)
		if (!isalnum((unsigned char)*at) && (at == stem.text || !strchr(".-", *at)))
			*at = '_';
	return stem;
}

static bool is_named_after(const struct node_offer *offer, const char *label)
{
	const char *dash = strrchr(offer->name, '-');
	if (!dash)
		return false;

	struct path stem = path_format("%.*s", (int)(dash - offer->name), offer->name);
	return strcmp(stem.text, format_stem(label).text) == 0;
}

static bool is_name_taken(const struct node_config *config, const char *name)
{
	for (size_t i = 0; i < config->offer_count; i++)
		if (strcmp(config->offers[i].name, name) == 0)
			return true;
	return false;
}

static void choose_name(const struct node_config *config, const char *label,
                        char name[OFFER_NAME_SIZE])
{
	unsigned number = 0;
	do
		snprintf(name, OFFER_NAME_SIZE, "%.32s-%u", format_stem(label).text, ++number);
	while (is_name_taken(config, name));
}

/* ---- The slot */

/* Returns NULL, with a complaint, unless exactly one slot fits the options. */
static const Craton__SlotInfo *choose_slot(struct offer_command *command)
{
	const Craton__SlotListReply *slots = command->slots->slot_list;
	const char *label = command->options->slot, *serial = command->options->serial;
	const Craton__SlotInfo *found = NULL;
	size_t count = 0;

	for (size_t i = 0; i < slots->n_list; i++) {
		if (strcmp(slots->list[i]->label, label) != 0)
			continue;
		found = slots->list[i];
		count++;
		if (serial && strcasecmp(found->serial, serial) == 0)
			return found;
	}

	if (!found)
		complaint_set(&command->complaint,
		              "no slot has the label \"%s\"; `craton slot list` shows the slots",
		              label);
	else if (serial)
		complaint_set(
			&command->complaint,
			"slot \"%s\" has the serial %s, not %s, and nothing was offered; the audit "
			"trail shows who created it",
			label, found->serial, serial);
	else if (count > 1)
		complaint_set(&command->complaint,
		              "%zu slots have the label \"%s\"; add --serial SERIAL", count, label);
	else
		return found;
	return NULL;
}

/* Returns an offer to `serial` with this URI, or with any if `uri` is NULL. */
static const struct node_offer *find_offer(const struct node_config *config, const char *serial,
                                           const char *uri)
{
	for (size_t i = 0; i < config->offer_count; i++) {
		const struct node_offer *offer = &config->offers[i];
		if (strcmp(offer->slot, serial) == 0 && (!uri || strcmp(offer->uri, uri) == 0))
			return offer;
	}
	return NULL;
}

/* Returns an offer to a slot whose place `slot` seems to have taken, or NULL. */
static const struct node_offer *find_replaced(const struct offer_command *command,
                                              const Craton__SlotInfo *slot, const char *uri)
{
	for (size_t i = 0; i < command->config.offer_count; i++) {
		const struct node_offer *offer = &command->config.offers[i];
		if (strcmp(offer->slot, slot->serial) == 0)
			continue;

		if (is_named_after(offer, slot->label))
			return offer;
		if (strcmp(offer->uri, uri) == 0 && !offer_find_slot(command, offer->slot))
			return offer;
	}
	return NULL;
}

static enum err check_slot(struct offer_command *command, const Craton__SlotInfo *slot,
                           const char *uri)
{
	const struct options *options = command->options;

	if (!(slot->token_flags & CKF_TOKEN_INITIALIZED))
		return complain(
			&command->complaint, ERR_REFUSED,
			"slot \"%s\" has no SO PIN yet, so any client could choose its PINs "
			"and use the keys; give the slot its PINs first",
			slot->label);
	if (options->serial)
		return ERR_OK;

	const struct node_offer *replaced = find_replaced(command, slot, uri);
	if (replaced)
		return complain(
			&command->complaint, ERR_REFUSED,
			"slot \"%s\" has the serial %s, but the offer %s was made to %s. The "
			"slot may have been replaced by one with other PINs, and nothing was "
			"offered. If you know the new slot, add --serial %s",
			slot->label, slot->serial, replaced->name, replaced->slot, slot->serial);

	bool is_known = find_offer(&command->config, slot->serial, NULL) != NULL;
	if (is_known || options->restore.is_yes || !isatty(STDIN_FILENO))
		return ERR_OK;

	fprintf(stderr,
	        "Slot \"%s\" has the serial %s. Its PINs will give the use of the offered keys,\n"
	        "so compare that with the serial that `craton slot create` printed.\n",
	        slot->label, slot->serial);
	return prompt_yes("Offer the keys to this slot? (yes/no)", &command->complaint);
}

/* ---- The command */

static enum err refuse_uri(struct offer_command *command, const char *reason)
{
	return complain(&command->complaint, ERR_CONFIG,
	                "%s. It would offer keys that it does not name, so nothing was offered; "
	                "correct or remove these attributes",
	                reason);
}

/* Only the node knows the slot and the library of its token. */
static enum err check_skipped(struct offer_command *command, const char *text)
{
	struct uri uri;
	struct complaint why;
	enum err err = uri_parse(text, URI_SYNTAX_SETTING, &uri, &command->complaint);
	if (err != ERR_OK)
		return err;
	if (uri_check_skipped(&uri, 0, URI_OF_MODULE | URI_OF_LOADING, &why) != ERR_OK)
		return refuse_uri(command, why.text);
	if (!(uri.present & (URI_OF_SLOT | URI_OF_LIBRARY)))
		return ERR_OK;

	command->is_planning = true;
	err = offer_fetch_keys(command, true);
	if (err != ERR_OK)
		return err;

	const Craton__OfferState *planned = command->offers->offer_list->planned;
	if (!planned)
		return complain(&command->complaint, ERR_BUSY,
		                "node %s cannot compare the URI's attributes of the slot and the "
		                "library now, so nothing was offered; repeat the command when its "
		                "token works, or remove these attributes",
		                command->config.name);
	if (*planned->skipped)
		return refuse_uri(command, planned->skipped);
	return ERR_OK;
}

static enum err write_offer(struct offer_command *command, const struct node_offer *offer)
{
	if (command->config.offer_count == OFFERS_MAX)
		return complain(&command->complaint, ERR_CONFIG,
		                "%s has %d offers, which is the limit; withdraw some, and use URIs "
		                "that match several keys",
		                command->config.file, OFFERS_MAX);

	/* The file changes only if the node can then be told. */
	enum err err = offer_fetch_keys(command, false);
	if (err != ERR_OK)
		return err;

	struct path text = path_format(OFFER_SECTION_FORMAT, offer->name, offer->uri, offer->slot);
	return config_append(command->config.file, text.text, &command->complaint);
}

static enum err report_offer(struct offer_command *command, const struct node_offer *offer)
{
	enum err err = offer_fetch_keys(command, true);
	if (err != ERR_OK)
		return err;

	offer_print_trouble(command);
	const Craton__OfferList *list = command->offers->offer_list;
	const Craton__OfferState *state = offer_find_state(command, offer);
	if (!state && !*list->trouble)
		return complain(&command->complaint, ERR_CONFIG,
		                "node %s has not read the offer; check that it runs with %s",
		                command->config.name, command->config.file);

	err = offer_print(command, offer);
	fflush(stdout);
	if (state && !state->keys && !*list->trouble)
		fprintf(stderr,
		        "cratond: warning: the offer matches no key of token \"%s\". Compare its "
		        "URI "
		        "with the key's label and id; `cratond withdraw %s` takes it back\n",
		        list->token_label, offer->name);
	return err;
}

static enum err offer_to_slot(struct offer_command *command, const Craton__SlotInfo *slot)
{
	const struct node_config *config = &command->config;
	struct path uri = command->operand;
	const struct node_offer *present = find_offer(config, slot->serial, uri.text);

	json_put_bool(json_result(), "changed", !present);
	if (present) {
		printf("%s has this offer already.\n", config->file);
		return report_offer(command, present);
	}

	char name[OFFER_NAME_SIZE];
	choose_name(config, slot->label, name);
	const struct node_offer offer = { .name = name, .uri = uri.text, .slot = slot->serial };

	enum err err = offer_uri_check(offer.uri, &command->complaint);
	if (err == ERR_OK)
		err = check_skipped(command, offer.uri);
	if (err == ERR_OK)
		err = check_slot(command, slot, offer.uri);
	if (err == ERR_OK)
		err = write_offer(command, &offer);
	if (err != ERR_OK)
		return err;

	printf("Added the offer to %s.\n", config->file);
	return report_offer(command, &offer);
}

static enum err add_offer(struct offer_command *command)
{
	enum err err = offer_fetch_slots(command);
	if (err != ERR_OK)
		return err;

	if (command->slots->may_be_stale)
		return complain(&command->complaint, ERR_BUSY,
		                "node %s has no contact with a majority, so its list of slots may "
		                "be out of date, and nothing was offered; see `craton status`",
		                command->config.name);

	const Craton__SlotInfo *slot = choose_slot(command);
	return slot ? offer_to_slot(command, slot) : ERR_REFUSED;
}

int offer_run(const struct options *options)
{
	return offer_command_run(options, add_offer);
}
