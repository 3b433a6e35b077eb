/* The settings and the running node, as the commands for offers see them. */
#include "common/base/path.h"
#include "common/cryptoki/uri/uri.h"
#include "tools/commands/offer/offer_private.h"
#include <ctype.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define CONNECT_MS 5000
#define REPLY_MS 60000

/* An edit replaces the file, so the lock is on its folder. Returns -1 if that cannot be opened. */
static int lock_settings(const char *file)
{
	int fd = open(path_parent(file).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
		fprintf(stderr, "Waiting for another command that works on %s.\n", file);
		flock(fd, LOCK_EX);
	}
	return fd;
}

/* The parser of settings takes some characters beyond ASCII for blanks. */
static struct path encode_uri(const char *text)
{
	struct path uri = { "" };
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		uri = path_format(isascii(*at) ? "%s%c" : "%s%%%02X", uri.text, *at);
	return uri;
}

int offer_command_run(const struct options *options, enum err (*act)(struct offer_command *))
{
	struct offer_command command = { .options = options };
	if (options->line.operands[0])
		command.operand = encode_uri(options->line.operands[0]);

	int lock = lock_settings(options->config_file);
	enum err err = node_config_load(options->config_file, &command.config, &command.complaint);
	if (err == ERR_OK) {
		err = act(&command);
		node_config_release(&command.config);
	}

	reply_free(command.slots);
	reply_free(command.offers);
	if (lock >= 0)
		close(lock);
	fflush(stdout);
	return exit_report(err, &command.complaint);
}

static enum err judge_reply(struct offer_command *command, const Craton__Request *request,
                            const Craton__Reply *reply)
{
	const char *name = command->config.name;

	if (reply->fault == CRATON__FAULT__FAULT_REFUSED)
		return complain(&command->complaint, ERR_REFUSED,
		                "node %s refuses: %s; run this command as root", name,
		                reply->complaint);
	if (reply->fault != CRATON__FAULT__FAULT_NONE || !request_matches_reply(request, reply))
		return complain(&command->complaint, ERR_BUSY, "node %s cannot answer now: %s",
		                name, reply->complaint);
	return ERR_OK;
}

static enum err call_node(struct offer_command *command, const Craton__Request *request,
                          Craton__Reply **out)
{
	const struct node_config *config = &command->config;
	struct local_call local = { .socket = &config->unix_listen,
		                    .program = "cratond offer",
		                    .connect_ms = CONNECT_MS,
		                    .reply_ms = REPLY_MS };
	Craton__Reply *reply = NULL;

	if (!config->listens_unix)
		return complain(
			&command->complaint, ERR_CONFIG,
			"%s has no [listen] unix, so the node cannot be asked; add that, or "
			"edit the [offer] sections by hand (see cratond.conf(5))",
			config->file);

	enum err err = local_call_run(&local, request, &reply);
	if (err != ERR_OK)
		return complain(&command->complaint, ERR_CLOSED,
		                "node %s does not answer on %s (%s); it must run, and this command "
		                "must run as root or as the node's user",
		                config->name, config->unix_path, err_name(err));

	err = judge_reply(command, request, reply);
	if (err != ERR_OK) {
		reply_free(reply);
		return err;
	}

	reply_free(*out);
	*out = reply;
	return ERR_OK;
}

enum err offer_fetch_slots(struct offer_command *command)
{
	return call_node(command, REQUEST_FOR(slot_list, NULL), &command->slots);
}

enum err offer_fetch_keys(struct offer_command *command, bool is_fresh)
{
	Craton__OfferListRequest body = CRATON__OFFER_LIST_REQUEST__INIT;
	body.is_fresh = is_fresh;
	if (command->is_planning)
		body.planned_uri = command->operand.text;
	return call_node(command, REQUEST_FOR(offer_list, &body), &command->offers);
}

const Craton__SlotInfo *offer_find_slot(const struct offer_command *command, const char *serial)
{
	for (size_t i = 0; command->slots && i < command->slots->slot_list->n_list; i++) {
		const Craton__SlotInfo *slot = command->slots->slot_list->list[i];
		if (strcmp(slot->serial, serial) == 0)
			return slot;
	}
	return NULL;
}

const Craton__OfferState *offer_find_state(const struct offer_command *command,
                                           const struct node_offer *offer)
{
	for (size_t i = 0; command->offers && i < command->offers->offer_list->n_offers; i++) {
		const Craton__OfferState *state = command->offers->offer_list->offers[i];
		if (strcmp(state->uri, offer->uri) == 0 &&
		    strcmp(state->slot_serial, offer->slot) == 0)
			return state;
	}
	return NULL;
}

static bool matches_key(const struct uri *uri, const Craton__OfferedKey *key)
{
	return (uri->class == URI_CLASS_ANY || uri->class == key->object_class) &&
	       uri_value_matches(&uri->values[URI_OBJECT], key->label.data, key->label.len) &&
	       uri_value_matches(&uri->values[URI_ID], key->key_id.data, key->key_id.len);
}

static enum err mark_keys(const struct offer_command *command, const struct node_offer *offer,
                          bool is_for_any_slot, bool *marks)
{
	/* Only the node's count shows that a URI names another token. */
	const Craton__OfferState *state = offer_find_state(command, offer);
	if (!state || !state->keys)
		return ERR_OK;

	struct uri uri;
	if (uri_parse(offer->uri, URI_SYNTAX_SETTING, &uri, NULL) != ERR_OK)
		return ERR_NO_MEMORY;

	const Craton__OfferList *list = command->offers->offer_list;
	for (size_t i = 0; i < list->n_keys; i++) {
		bool has_slot = strcmp(list->keys[i]->slot_serial, offer->slot) == 0;
		if ((has_slot || is_for_any_slot) && matches_key(&uri, list->keys[i]))
			marks[i] = true;
	}
	return ERR_OK;
}

enum err offer_mark_keys(const struct offer_command *command, const struct node_offer *offer,
                         bool *marks)
{
	return mark_keys(command, offer, false, marks);
}

enum err offer_mark_keys_of_any_slot(const struct offer_command *command,
                                     const struct node_offer *offer, bool *marks)
{
	return mark_keys(command, offer, true, marks);
}
