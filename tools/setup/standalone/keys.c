/* Offers and attaches the keys that the HSMs have already (docs/resident.md). */
#include "common/base/text/format.h"
#include "common/cryptoki/uri/uri.h"
#include "tools/setup/standalone/standalone_private.h"
#include <stdlib.h>
#include <string.h>

#define KEY_ID_SIZE_MAX 256

/* A key in this many HSMs survives the failure of one. */
#define HOLDERS_MIN 2

char *standalone_format_key_uri(const char *token, const json_t *key)
{
	const char *label = subcommand_get_text(key, "label"), *id = subcommand_get_text(key, "id");
	const char *class = subcommand_get_text(key, "class");
	bool is_private = strcmp(class, "private key") == 0;
	uint8_t id_bytes[KEY_ID_SIZE_MAX];
	size_t id_size = strlen(id) / 2;

	if (!is_private && strcmp(class, "secret key") != 0)
		return NULL;
	if (id_size > sizeof id_bytes || !hex_parse(id_bytes, id_size, id))
		id_size = 0;

	/* The JSON writes a byte that is not UTF-8 as \xNN, so such a label is left out. */
	size_t label_size = strstr(label, "\\x") ? 0 : strlen(label);
	return uri_format(token, label, label_size, id_bytes, id_size,
	                  is_private ? CKO_PRIVATE_KEY : CKO_SECRET_KEY);
}

/* ---- Offers */

/* The result of offering one URI of --keys. */
struct offer_result {
	/* The set of keys that the URI matches. It is a JSON object whose member names are the
	 * results of identify_key. */
	json_t *identities;

	/* Whether it has matched a key, and whether some HSM could not be searched. */
	bool has_key, has_trouble;

	/* The nodes on which it is a new offer. */
	bool is_added[STANDALONE_TOKENS_MAX];

	/* True if one of its keys is in the slot, or is being attached. */
	bool is_needed;
};

/* The results for the URIs of --keys, as far as they have been offered. */
struct offer_results {
	struct offer_result list[OPTION_LIST_MAX];
	size_t count;
};

static struct path name_key(const json_t *key)
{
	return path_format("%s:%s", subcommand_get_text(key, "id"),
	                   subcommand_get_text(key, "label"));
}

/* A secret key has no identity until it is attached. Its id and label stand for it until then. */
static struct path identify_key(const json_t *key)
{
	const char *identity = subcommand_get_text(key, "identity");
	if (*identity && !text_has_prefix(identity, strlen(identity), "unproved:"))
		return path_format("%s", identity);
	return name_key(key);
}

static void note_keys(const struct standalone *server, const struct standalone_node *node,
                      const json_t *answer, struct offer_result *result)
{
	const json_t *offer = json_array_get(json_object_get(answer, "offers"), 0);
	const json_t *keys = json_object_get(offer, "keys");

	result->has_trouble |= *subcommand_get_text(answer, "trouble") != '\0';

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		const char *refusal = subcommand_get_text(key, "refusal");
		result->has_key |= !*refusal;

		if (*refusal)
			fprintf(stderr,
			        "cratond: warning: key \"%s\" of token %s is left out: %s\n",
			        subcommand_get_text(key, "label"),
			        standalone_name_hsm(server, node).text, refusal);
		else
			json_put_bool(result->identities, identify_key(key).text, true);
	}
}

static enum err offer_on_node(struct standalone *server, struct standalone_node *node,
                              const char *uri, struct offer_result *result)
{
	struct subcommand offer;
	standalone_init_local(node, &offer, "cratond offer --json --yes");
	subcommand_add(&offer, uri);
	subcommand_add_option(&offer, "--slot", server->slot_label.text);
	subcommand_add_option(&offer, "--serial", server->slot_serial.text);
	offer.is_quiet = true;

	enum err err = subcommand_run(&offer, &server->complaint);
	bool is_added = json_is_true(json_object_get(offer.result, "changed"));
	server->is_changed |= is_added;

	if (err == ERR_OK && result) {
		result->is_added[node - server->nodes] = is_added;
		note_keys(server, node, offer.result, result);
	}
	subcommand_release(&offer);
	return err;
}

static void withdraw_uri(const struct standalone_node *node, const char *uri)
{
	struct subcommand withdraw;
	struct complaint why = { "" };
	standalone_init_local(node, &withdraw, "cratond withdraw --yes");
	subcommand_add(&withdraw, uri);
	withdraw.is_quiet = true;

	if (subcommand_run(&withdraw, &why) != ERR_OK)
		fprintf(stderr, "cratond: warning: node %s still offers '%s': %s\n",
		        node->setup.name, uri, why.text);
	subcommand_release(&withdraw);
}

/* An offer that stayed would let any administrator attach the refused key, or a key that gets its
 * label later. */
static void withdraw_needless_offers(struct standalone *server, const struct offer_results *results)
{
	for (size_t i = 0; i < results->count; i++)
		for (size_t j = 0; j < STANDALONE_TOKENS_MAX; j++)
			if (results->list[i].is_added[j] && !results->list[i].is_needed)
				withdraw_uri(&server->nodes[j], server->options->keys.values[i]);
}

static enum err offer_uri(struct standalone *server, const char *uri, struct offer_result *result)
{
	*result = (struct offer_result){ .identities = json_object() };

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		struct standalone_node *node = &server->nodes[i];
		enum err err = node->is_complete ? offer_on_node(server, node, uri, result)
		                                 : ERR_OK;
		if (err != ERR_OK)
			return err;
	}

	if (result->has_key)
		return ERR_OK;
	if (result->has_trouble)
		return complain(&server->complaint, ERR_TOKEN,
		                "--keys '%s': no working HSM has such a key; see `craton status%s`",
		                uri, standalone_format_conf(server).text);
	return complain(&server->complaint, ERR_CONFIG,
	                "--keys '%s' matches no usable private or secret key in the HSMs. Compare "
	                "it with the labels and ids that `pkcs11-tool --module FILE --login "
	                "--list-objects` shows, and repeat this command",
	                uri);
}

static bool has_offer(const struct standalone_node *node, const struct node_offer *offer)
{
	const struct node_config *config = &node->setup.config;

	for (size_t i = 0; i < config->offer_count; i++)
		if (strcmp(config->offers[i].uri, offer->uri) == 0 &&
		    strcmp(config->offers[i].slot, offer->slot) == 0)
			return true;
	return false;
}

static enum err copy_offers(struct standalone *server, struct standalone_node *node)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		const struct node_config *config = &server->nodes[i].setup.config;
		if (!server->nodes[i].is_complete || &server->nodes[i] == node)
			continue;

		for (size_t j = 0; j < config->offer_count; j++) {
			const struct node_offer *offer = &config->offers[j];
			if (strcmp(offer->slot, server->slot_serial.text) != 0 ||
			    has_offer(node, offer))
				continue;

			enum err err = offer_on_node(server, node, offer->uri, NULL);
			if (err != ERR_OK)
				return err;
		}
	}
	return ERR_OK;
}

/* ---- Attaching */

/* Attaches the key with this identity, or all offered keys if that is NULL. */
static enum err attach_key(struct standalone *server, const char *identity)
{
	struct subcommand attach;
	standalone_init_admin(server, &attach,
	                      identity ? "craton key attach" : "craton key attach --all");
	subcommand_add_option(&attach, "--slot",
	                      path_format("%lld", (long long)server->record.slot).text);
	subcommand_add_option(&attach, "--identity", identity);
	server->is_changed = true;

	enum err err = subcommand_run(&attach, &server->complaint);
	subcommand_release(&attach);
	return err;
}

/* Returns a node whose HSM does not offer `key`, or NULL. */
static const struct standalone_node *find_node_without(const struct standalone *server,
                                                       const json_t *key)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		const struct standalone_node *node = &server->nodes[i];
		if (node->is_complete &&
		    !subcommand_has_text(json_object_get(key, "members"), node->setup.name))
			return node;
	}
	return NULL;
}

static bool is_unattached(const json_t *key)
{
	return strcmp(subcommand_get_text(key, "state"), "offered") == 0;
}

/* Returns another key of the list with the label of `key`, which the node `node` offers, or NULL.
 */
static const json_t *find_namesake(const json_t *keys, const json_t *key, const char *node)
{
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *other = json_array_get(keys, i);
		if (subcommand_has_text(json_object_get(other, "members"), node) &&
		    strcmp(subcommand_get_text(other, "label"),
		           subcommand_get_text(key, "label")) == 0)
			return other;
	}
	return NULL;
}

/* Reports a key that the node `lacking` does not have. If that node has another key with the same
 * label, the owner must not simply be advised to copy the key over it. */
static void report_partial_key(const struct standalone *server, const json_t *keys,
                               const json_t *key, const struct standalone_node *lacking)
{
	const char *label = subcommand_get_text(key, "label");
	const char *owner = json_string_value(json_array_get(json_object_get(key, "members"), 0));
	const json_t *namesake = find_namesake(keys, key, lacking->setup.name);
	struct path token = standalone_name_hsm(server, lacking);

	if (!namesake)
		fprintf(stderr,
		        "Token %s of node %s lacks the key \"%s\". Copy the key into it with the "
		        "maker's tools.\n",
		        token.text, lacking->setup.name, label);
	else if (is_unattached(namesake))
		fprintf(stderr,
		        "The tokens of nodes %s and %s have different keys \"%s\". Overwrite "
		        "neither until you know which one your applications need.\n",
		        owner ? owner : "", lacking->setup.name, label);
	else
		fprintf(stderr,
		        "The token of node %s has another key \"%s\" than the slot. Copy the "
		        "slot's key into it from token %s of node %s.\n",
		        owner ? owner : "", label, token.text, lacking->setup.name);
}

static size_t count_holders(const json_t *key)
{
	return json_array_size(json_object_get(key, "members"));
}

/* Returns true if an HSM without `key` has another key of its label, which is attached or could be.
 * The application would then get either. */
static bool has_rival(const struct standalone *server, const json_t *keys, const json_t *key)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		const char *node = server->nodes[i].setup.name;
		if (subcommand_has_text(json_object_get(key, "members"), node))
			continue;

		const json_t *namesake = find_namesake(keys, key, node);
		if (namesake &&
		    (!is_unattached(namesake) || count_holders(namesake) >= HOLDERS_MIN))
			return true;
	}
	return false;
}

static bool is_named(const struct offer_results *results, const json_t *key)
{
	for (size_t i = 0; i < results->count; i++)
		if (json_object_get(results->list[i].identities, identify_key(key).text))
			return true;
	return false;
}

/* A secret key that is attached has an identity in the cluster's list, but none in an offer. */
static void keep_offers_of(struct offer_results *results, const json_t *key)
{
	for (size_t i = 0; i < results->count; i++) {
		struct offer_result *result = &results->list[i];
		result->is_needed |= json_object_get(result->identities, identify_key(key).text) ||
		                     json_object_get(result->identities, name_key(key).text);
	}
}

/* An HSM that lacks a key which is attached already is reported later, by trial.c. */
static enum err attach_common_keys(struct standalone *server, const json_t *keys,
                                   struct offer_results *results)
{
	json_t *wanted = json_array();
	size_t unattached = 0, partial = 0;

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		const char *identity = subcommand_get_text(key, "identity");
		const struct standalone_node *lacking = find_node_without(server, key);

		unattached += is_unattached(key);
		if (!is_unattached(key))
			keep_offers_of(results, key);
		if (!is_unattached(key) || !is_named(results, key))
			continue;

		if (lacking && (count_holders(key) < HOLDERS_MIN || has_rival(server, keys, key))) {
			report_partial_key(server, keys, key, lacking);
			partial++;
		} else {
			json_append(wanted, json_from_text(identity));
			keep_offers_of(results, key);
		}
	}

	enum err err = ERR_OK;
	if (unattached && json_array_size(wanted) == unattached)
		err = attach_key(server, NULL);
	else
		for (size_t i = 0; err == ERR_OK && i < json_array_size(wanted); i++)
			err = attach_key(server, json_string_value(json_array_get(wanted, i)));

	json_decref(wanted);
	if (err != ERR_OK || !partial)
		return err;
	return complain(&server->complaint, ERR_CONFIG,
	                "a key that only one HSM has, or whose label means different keys, was not "
	                "attached. Correct the HSMs as said above, or leave the key out of --keys, "
	                "and repeat this command. To use the key all the same, offer it with "
	                "`cratond -c %s/NODE/cratond.conf offer URI --slot %s`, and run `craton "
	                "key attach LABEL --slot %s%s`",
	                shell_word_quote(server->folder.text).text,
	                shell_word_quote(server->slot_label.text).text,
	                shell_word_quote(server->slot_label.text).text,
	                standalone_format_conf(server).text);
}

static enum err attach_offered_keys(struct standalone *server, struct offer_results *results)
{
	struct subcommand offered;
	standalone_init_admin(server, &offered, "craton key offered");
	subcommand_add_option(&offered, "--slot",
	                      path_format("%lld", (long long)server->record.slot).text);

	enum err err = subcommand_query(&offered, "keys", &server->complaint);
	if (err == ERR_OK)
		err = attach_common_keys(server, json_object_get(offered.result, "keys"), results);

	subcommand_release(&offered);
	return err;
}

/* ---- After a restore */

static bool is_offered(const json_t *offered_keys, const json_t *key)
{
	for (size_t i = 0; i < json_array_size(offered_keys); i++)
		if (strcmp(subcommand_get_text(json_array_get(offered_keys, i), "identity"),
		           subcommand_get_text(key, "identity")) == 0)
			return true;
	return false;
}

static enum err offer_on_all_nodes(struct standalone *server, const json_t *key)
{
	char *uri = standalone_format_key_uri(NULL, key);
	enum err err = ERR_OK;

	for (size_t i = 0; uri && err == ERR_OK && i < STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_complete)
			err = offer_on_node(server, &server->nodes[i], uri, NULL);

	free(uri);
	return err;
}

/* A backup has the records of the attached keys, but the offers were in the lost nodes' settings.
 */
enum err standalone_offer_restored_keys(struct standalone *server)
{
	const struct standalone_record *record = &server->record;
	struct path slot = path_format("%lld", (long long)record->slot);
	struct subcommand list, offered;

	/* The first backup is taken after this step. So a restored server without a backup may have
	 * been interrupted before the step was complete. */
	bool is_interrupted = record->is_restored && !record->is_backed_up &&
	                      !server->options->backup;
	if (!server->options->is_restore && !is_interrupted)
		return ERR_OK;

	standalone_init_admin(server, &list, "craton key list");
	standalone_init_admin(server, &offered, "craton key offered");
	subcommand_add_option(&list, "--slot", slot.text);

	enum err err = subcommand_query(&list, "keys", &server->complaint);
	if (err == ERR_OK)
		err = subcommand_query(&offered, "keys", &server->complaint);

	const json_t *keys = json_object_get(list.result, "keys");
	for (size_t i = 0; err == ERR_OK && i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		if (json_is_true(json_object_get(key, "resident")) &&
		    !is_offered(json_object_get(offered.result, "keys"), key))
			err = offer_on_all_nodes(server, key);
	}

	subcommand_release(&list);
	subcommand_release(&offered);
	return err;
}

static enum err attach_named_keys(struct standalone *server)
{
	const struct option_list *uris = &server->options->keys;
	struct offer_results results = { .count = 0 };
	enum err err = ERR_OK;

	for (; err == ERR_OK && results.count < uris->count; results.count++)
		err = offer_uri(server, uris->values[results.count], &results.list[results.count]);
	if (err == ERR_OK)
		err = attach_offered_keys(server, &results);
	if (err != ERR_OK)
		withdraw_needless_offers(server, &results);

	for (size_t i = 0; i < results.count; i++)
		json_decref(results.list[i].identities);
	return err;
}

enum err standalone_attach_keys(struct standalone *server)
{
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].given)
			err = copy_offers(server, &server->nodes[i]);

	if (err == ERR_OK && server->options->keys.count)
		err = attach_named_keys(server);
	return err;
}
