#include "node/resident/offers.h"
#include "common/base/array.h"
#include "common/cryptoki/reserved_labels.h"
#include "common/messages/bytes.h"
#include <p11-kit/uri.h>
#include <stdlib.h>
#include <string.h>

/* The URI was checked when the settings were read, so only a lack of memory can fail here. */
static bool parse_offer(const struct node_offer *section, struct key_offer *out)
{
	*out = (struct key_offer){ .section = section, .uri = p11_kit_uri_new() };
	if (!out->uri)
		return false;

	if (p11_kit_uri_parse(section->uri, P11_KIT_URI_FOR_ANY, out->uri) != P11_KIT_URI_OK)
		return false;

	CK_ULONG count = 0;
	const CK_ATTRIBUTE *attributes = p11_kit_uri_get_attributes(out->uri, &count);
	return attributes_from_template(attributes, count, &out->match) == CKR_OK;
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
	for (size_t i = 0; i < offers->count; i++) {
		p11_kit_uri_free(offers->list[i].uri);
		attribute_list_finish(&offers->list[i].match);
	}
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

/* The sealed keys of all slots are in the token as session objects. */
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
	CK_TOKEN_INFO info = *token;

	for (size_t i = 0; i < offer->match.count; i++) {
		const Craton__Attribute *wanted = offer->match.items[i];
		struct bytes found = attribute_list_bytes(attributes, wanted->type);
		if (!bytes_equal(found, attribute_bytes(wanted)))
			return false;
	}

	return p11_kit_uri_match_token_info(offer->uri, &info) && is_owners_key(attributes);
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
