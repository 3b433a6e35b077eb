/* The command `cratond withdraw`. It works without the node too, because root must always be able
 * to take an offer back. */
#include "common/base/config/config_edit.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include "tools/commands/offer/offer_private.h"
#include <stdlib.h>
#include <string.h>

static bool is_withdrawn(const struct offer_command *command, const struct node_offer *offer)
{
	const char *operand = command->operand.text;
	return strcmp(offer->name, operand) == 0 || strcmp(offer->uri, operand) == 0;
}

/* Prints and counts the attached keys that no remaining offer matches. */
static enum err print_lost_keys(const struct offer_command *command, size_t *count)
{
	const struct node_config *config = &command->config;
	const Craton__OfferList *list = command->offers->offer_list;
	json_t *lost = json_result_list("keys");
	bool *kept = calloc(list->n_keys + 1, sizeof *kept);
	if (!kept)
		return ERR_NO_MEMORY;

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < config->offer_count; i++)
		if (!is_withdrawn(command, &config->offers[i]))
			err = offer_mark_keys(command, &config->offers[i], kept);

	for (size_t i = 0; err == ERR_OK && i < list->n_keys; i++) {
		if (kept[i] || !list->keys[i]->object.len)
			continue;
		if (!*count)
			printf("Node %s will stop serving these keys:\n", config->name);
		offer_print_key(list->keys[i], lost);
		(*count)++;
	}

	free(kept);
	return err;
}

static enum err confirm_withdrawal(struct offer_command *command)
{
	if (offer_fetch_keys(command, true) == ERR_OK) {
		size_t count = 0;
		offer_print_trouble(command);
		enum err err = print_lost_keys(command, &count);
		if (err != ERR_OK || (!count && !*command->offers->offer_list->trouble))
			return err;
	} else {
		fprintf(stderr, "cratond: warning: the offer's keys are not known: %s\n",
		        command->complaint.text);
	}

	printf("Calls fail for a key that has no other holder; `craton key list` names the "
	       "holders.\n");
	fflush(stdout);
	if (command->options->restore.is_yes ||
	    prompt_yes("Withdraw the offer? (yes/no)", &command->complaint) == ERR_OK)
		return ERR_OK;
	return complain(&command->complaint, ERR_REFUSED,
	                "nothing was withdrawn; confirm on a terminal, or add --yes");
}

static enum err remove_offer(struct offer_command *command, const struct node_offer *offer)
{
	const char *file = command->config.file;
	enum err err = config_remove_section(file, path_format("offer %s", offer->name).text,
	                                     &command->complaint);
	if (err != ERR_OK)
		return err;

	json_append(json_result_list("withdrawn"), json_from_text(offer->name));
	printf("Removed the offer %s from %s. Its keys stay in the token.\n", offer->name, file);
	return ERR_OK;
}

/* ---- Keys that stay offered */

static void warn_of_cover(const struct offer_command *command, const struct node_offer *other,
                          const Craton__OfferedKey *first, size_t count)
{
	struct path keys = path_format("%zu of these keys", count);
	if (count == 1 && first->label.len)
		keys = path_format("key \"%.*s\"", (int)first->label.len,
		                   (const char *)first->label.data);

	json_t *object = json_append(json_result_list("still_offered"), json_object());
	json_put_text(object, "name", other->name);
	json_put_text(object, "uri", other->uri);
	json_put_text(object, "serial", other->slot);
	json_put_unsigned(object, "keys", count);

	fprintf(stderr,
	        "cratond: warning: the offer %s (%s) still covers %s, so node %s goes on offering "
	        "%s. To end that, withdraw this offer too, and make narrower ones for other keys\n",
	        other->name, other->uri, keys.text, command->config.name,
	        count == 1 ? "it" : "them");
}

/* `withdrawn` marks the keys of the withdrawn offers. */
static enum err check_cover(const struct offer_command *command, const struct node_offer *other,
                            const bool *withdrawn)
{
	const Craton__OfferList *list = command->offers->offer_list;
	bool *covered = calloc(list->n_keys + 1, sizeof *covered);
	if (!covered)
		return ERR_NO_MEMORY;

	enum err err = offer_mark_keys(command, other, covered);
	size_t count = 0, first = 0;
	for (size_t i = 0; i < list->n_keys; i++)
		if (covered[i] && withdrawn[i] && count++ == 0)
			first = i;
	if (count)
		warn_of_cover(command, other, list->keys[first], count);

	free(covered);
	return err;
}

/* `command->offers` is the node's list from before the withdrawal. */
static enum err warn_of_covers(const struct offer_command *command)
{
	const struct node_config *config = &command->config;
	bool *withdrawn = calloc(command->offers->offer_list->n_keys + 1, sizeof *withdrawn);
	if (!withdrawn)
		return ERR_NO_MEMORY;

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < config->offer_count; i++)
		if (is_withdrawn(command, &config->offers[i]))
			err = offer_mark_keys_of_any_slot(command, &config->offers[i], withdrawn);

	for (size_t i = 0; err == ERR_OK && i < config->offer_count; i++)
		if (!is_withdrawn(command, &config->offers[i]))
			err = check_cover(command, &config->offers[i], withdrawn);

	free(withdrawn);
	return err;
}

static enum err report_remaining_offers(const struct offer_command *command)
{
	const struct node_config *config = &command->config;
	bool are_keys_known = command->offers && !*command->offers->offer_list->trouble;
	size_t remaining = 0;
	for (size_t i = 0; i < config->offer_count; i++)
		remaining += !is_withdrawn(command, &config->offers[i]);

	json_result_list("still_offered");
	fflush(stdout);
	if (remaining && !are_keys_known)
		fprintf(stderr, "cratond: warning: another offer may still cover these keys; "
		                "`cratond offers` lists the others\n");
	return command->offers ? warn_of_covers(command) : ERR_OK;
}

/* ---- The command */

/* Makes the node read its settings, and checks that it has dropped the offers. */
static enum err notify_node(struct offer_command *command)
{
	const struct node_config *config = &command->config;
	enum err err = offer_fetch_keys(command, true);
	if (err != ERR_OK)
		return err;

	const Craton__OfferList *list = command->offers->offer_list;
	for (size_t i = 0; i < list->n_offers; i++) {
		const struct node_offer offer = { .name = list->offers[i]->name,
			                          .uri = list->offers[i]->uri };
		if (is_withdrawn(command, &offer))
			return complain(
				&command->complaint, ERR_BUSY,
				"node %s still has the offer %s; check that it runs with %s, "
				"or restart it. %s",
				config->name, offer.name, config->file, list->trouble);
	}
	return ERR_OK;
}

static enum err withdraw_offers(struct offer_command *command)
{
	const struct node_config *config = &command->config;
	size_t first = 0;

	while (first < config->offer_count && !is_withdrawn(command, &config->offers[first]))
		first++;
	if (first == config->offer_count)
		return complain(
			&command->complaint, ERR_NOT_FOUND,
			"%s has no offer with this name or URI; `cratond offers` lists them",
			config->file);

	enum err err = confirm_withdrawal(command);
	for (size_t i = first; err == ERR_OK && i < config->offer_count; i++)
		if (is_withdrawn(command, &config->offers[i]))
			err = remove_offer(command, &config->offers[i]);

	if (err == ERR_OK)
		err = report_remaining_offers(command);
	if (err != ERR_OK || !command->offers)
		return err;
	return notify_node(command);
}

int withdraw_run(const struct options *options)
{
	return offer_command_run(options, withdraw_offers);
}
