/* Builds an OfferList, which shows an administrator this node's offers and the keys that they
 * cover. */
#include "backend/token/answer.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "node/message.h"
#include "node/resident/residents_private.h"
#include "common/token/choice.h"
#include <stdlib.h>
#include <string.h>

static bool set_attribute(ProtobufCBinaryData *field, const struct attribute_list *key,
                          CK_ATTRIBUTE_TYPE type)
{
	struct bytes value = attribute_list_bytes(key, type);
	return wire_set_bytes(field, value.data, value.size);
}

static bool describe_attributes(const struct attribute_list *key, Craton__OfferedKey *out)
{
	const Craton__Attribute *modulus = attribute_list_get(key, CKA_MODULUS);
	out->object_class = attribute_list_ulong(key, CKA_CLASS, CKO_DATA);
	out->key_type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	if (modulus)
		out->bits = attribute_count_bits(modulus);
	else
		out->bits = 8 * attribute_list_ulong(key, CKA_VALUE_LEN, 0);

	return set_attribute(&out->label, key, CKA_LABEL) &&
	       set_attribute(&out->key_id, key, CKA_ID) &&
	       set_attribute(&out->curve, key, CKA_EC_PARAMS) &&
	       set_attribute(&out->check_value, key, CKA_CHECK_VALUE);
}

static bool describe_key_locked(const struct catalog_entry *entry, Craton__OfferedKey *out)
{
	const uint8_t *identity = source_key_get_identity(entry->key);
	const char *refusal = key_catalog_explain_refusal(entry);

	if (!id_is_zero(&entry->binding.object)) {
		identity = entry->binding.identity;
		refusal = NULL;
		if (!wire_set_bytes(&out->object, entry->binding.object.bytes, ID_SIZE))
			return false;
	}
	if (identity && !wire_set_bytes(&out->identity, identity, RESIDENT_IDENTITY_SIZE))
		return false;
	if (refusal && !report_set_text(&out->refusal, refusal))
		return false;

	return wire_set_bytes(&out->reference, entry->reference, sizeof entry->reference) &&
	       report_set_text(&out->slot_serial, entry->slot_serial) &&
	       describe_attributes(&source_key_get_found(entry->key)->attributes, out);
}

static bool add_keys_locked(const struct key_catalog *catalog, Craton__OfferList *out)
{
	for (size_t i = 0; i < catalog->count; i++) {
		if (!source_key_is_current(catalog->entries[i].key))
			continue;

		Craton__OfferedKey *key = MESSAGE_APPEND(out, keys);
		if (!key || !describe_key_locked(&catalog->entries[i], key))
			return false;
	}
	return true;
}

static bool set_skipped(const struct key_catalog *catalog, const struct uri *uri,
                        Craton__OfferState *state)
{
	struct complaint why;
	if (!catalog->generation || offer_check_skipped(uri, &catalog->token, &why) == ERR_OK)
		return true;
	return report_set_text(&state->skipped, why.text);
}

static bool add_planned(const struct key_catalog *catalog, const char *text, Craton__OfferList *out)
{
	struct uri uri;
	if (!catalog->generation || uri_parse(text, URI_SYNTAX_SETTING, &uri, NULL) != ERR_OK)
		return true;

	out->planned = malloc(sizeof *out->planned);
	if (!out->planned)
		return false;
	craton__offer_state__init(out->planned);
	return set_skipped(catalog, &uri, out->planned);
}

static bool add_offer(const struct key_catalog *catalog, const struct key_offer *offer,
                      Craton__OfferList *out)
{
	Craton__OfferState *state = MESSAGE_APPEND(out, offers);
	if (!state)
		return false;

	for (size_t i = 0; i < catalog->count; i++)
		if (key_catalog_is_offered(catalog, &catalog->entries[i], offer))
			state->keys++;

	return report_set_text(&state->name, offer->section->name) &&
	       report_set_text(&state->uri, offer->section->uri) &&
	       report_set_text(&state->slot_serial, offer->section->slot) &&
	       set_skipped(catalog, &offer->uri, state);
}

static struct complaint explain_trouble_locked(const struct residents *residents)
{
	const struct object_readings *readings = &residents->catalog->readings;
	struct complaint trouble = residents->token_trouble;
	if (residents->settings_trouble.text[0])
		complaint_set(&trouble, "the node keeps its earlier offers: %s",
		              residents->settings_trouble.text);
	else if (residents->catalog->is_cut)
		complaint_set(
			&trouble,
			"the offers cover more than %d keys, and the rest is left out; narrow them",
			RESIDENT_KEYS_MAX);
	else if (!trouble.text[0] && readings->unread_keys)
		complaint_set(
			&trouble,
			"offered keys are left out, because the token does not let the node read "
			"them: %s; check the rights of the token's user",
			answer_name(readings->unread_rv).text);
	return trouble;
}

static bool list_locked(const struct residents *residents, Craton__OfferList *out)
{
	const struct key_catalog *catalog = residents->catalog;
	const CK_TOKEN_INFO *token = &catalog->token.info;
	char label[sizeof token->label + 1] = "";
	memcpy(label, token->label, token_text_size(token->label, sizeof token->label));

	struct complaint trouble = explain_trouble_locked(residents);
	if (trouble.text[0] && !report_set_text(&out->trouble, trouble.text))
		return false;

	for (size_t i = 0; i < residents->offers.count; i++)
		if (!add_offer(catalog, &residents->offers.list[i], out))
			return false;

	out->is_second_token = residents->second != NULL;
	return report_set_text(&out->token_label, label) && add_keys_locked(catalog, out);
}

bool residents_list(struct residents *residents, const char *planned_uri, Craton__OfferList *out)
{
	pthread_mutex_lock(&residents->lock);
	bool is_complete = list_locked(residents, out) &&
	                   add_planned(residents->catalog, planned_uri, out);
	pthread_mutex_unlock(&residents->lock);
	return is_complete;
}
