#include "node/resident/offers.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

/* Parses the PKCS#11 URI of an offer's section in the settings into `out`. The URI was checked when
 * the settings were read, so this returns false only if memory runs out. */
static bool parse_offer(const struct node_offer *section, struct key_offer *out)
{
	const struct uri *uri = &out->uri;
	const struct uri_value *label = &uri->values[URI_OBJECT], *id = &uri->values[URI_ID];
	out->section = section;

	enum err err = uri_parse(section->uri, URI_SYNTAX_SETTING, &out->uri, NULL);
	if (err == ERR_OK && uri->class != URI_CLASS_ANY)
		err = attribute_list_set_ulong(&out->match, CKA_CLASS, uri->class);
	if (err == ERR_OK && label->is_set)
		err = attribute_list_set(&out->match, CKA_LABEL, label->data, label->size);
	if (err == ERR_OK && id->is_set)
		err = attribute_list_set(&out->match, CKA_ID, id->data, id->size);
	return err == ERR_OK;
}

static bool parse_offers(struct key_offers *offers)
{
	const struct node_config *settings = offers->settings;
	offers->list = calloc(settings->offer_count + 1, sizeof *offers->list);
	if (!offers->list)
		return false;

	offers->count = settings->offer_count;
	for (size_t i = 0; i < offers->count; i++)
		if (!parse_offer(&settings->offers[i], &offers->list[i]))
			return false;
	return true;
}

enum err offers_read(const char *path, struct key_offers *out, struct complaint *complaint)
{
	struct node_config *settings = malloc(sizeof *settings);
	if (!settings)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = node_config_reread(path, settings, complaint);
	if (err != ERR_OK) {
		free(settings);
		return err;
	}

	*out = (struct key_offers){ .settings = settings };
	if (parse_offers(out))
		return ERR_OK;

	offers_finish(out);
	return complain(complaint, ERR_NO_MEMORY, "out of memory");
}

void offers_finish(struct key_offers *offers)
{
	for (size_t i = 0; i < offers->count; i++)
		attribute_list_finish(&offers->list[i].match);
	free(offers->list);

	if (offers->settings)
		node_config_release(offers->settings);
	free(offers->settings);
	*offers = (struct key_offers){ .count = 0 };
}

static bool has_reserved_label(const struct attribute_list *attributes)
{
	return reserved_labels_include(attribute_list_bytes(attributes, CKA_LABEL));
}

/* Returns true for a private or secret key that belongs to the token's owner, and not to the node.
 * Keys with one of the node's reserved labels are excluded. So are session objects, because the
 * node loads the stored keys of all slots into the token as session objects. */
static bool is_owners_key(const struct attribute_list *attributes)
{
	CK_OBJECT_CLASS class = attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA);
	if (class != CKO_PRIVATE_KEY && class != CKO_SECRET_KEY)
		return false;
	return attribute_list_bool(attributes, CKA_TOKEN, false) && !has_reserved_label(attributes);
}

bool offer_covers(const struct key_offer *offer, const CK_TOKEN_INFO *token,
                  const struct attribute_list *attributes)
{
	for (size_t i = 0; i < offer->match.count; i++) {
		const Craton__Attribute *wanted = offer->match.items[i];
		struct bytes found = attribute_list_bytes(attributes, wanted->type);
		if (!bytes_equal(found, attribute_bytes(wanted)))
			return false;
	}

	return !uri_compare(&offer->uri, &(struct uri_target){ .token = token }) &&
	       is_owners_key(attributes);
}

enum err offer_check_skipped(const struct uri *uri, const struct source_description *token,
                             struct complaint *complaint)
{
	const struct source_place *place = &token->place;
	const struct uri_target target = { .library = &place->library,
		                           .slot_id = &place->slot_id,
		                           .slot = &place->slot };
	return uri_check_skipped(uri, uri_compare(uri, &target), URI_OF_MODULE | URI_OF_LOADING,
	                         complaint);
}

bool offers_exist(const struct node *node)
{
	struct key_offers offers = { .count = 0 };
	if (node->config->offer_count)
		return true;
	if (!node->config->file)
		return false;

	enum err err = offers_read(node->config->file, &offers, NULL);
	if (err != ERR_OK)
		return err != ERR_NOT_FOUND;

	bool exists = offers.count > 0;
	offers_finish(&offers);
	return exists;
}
