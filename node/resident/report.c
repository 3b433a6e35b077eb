/* Builds a node's Holdings, the report about its resident keys that it publishes in the
 * directory. */
#include "common/base/array.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "node/holders.h"
#include "node/message.h"
#include "node/resident/attachment.h"
#include "node/resident/differences.h"
#include "node/resident/residents_private.h"
#include "common/token/choice.h"
#include <stdlib.h>
#include <string.h>

/* The maximum number of entries in Holdings.offered_slots. */
#define OFFERED_SLOTS_MAX 64

/* The maximum size in bytes of Holdings.setup. It is small, because the ids of the held keys need
 * most of the space that the directory allows for the record. */
#define SETUP_SIZE_MAX 6000

bool report_set_text(char **field, const char *text)
{
	char *copy = strdup(text);
	if (copy)
		*field = copy;
	return copy != NULL;
}

/* Returns the uses that `mechanism` has with the keys that the node offers. */
static CK_FLAGS find_offered_uses(const struct key_catalog *catalog,
                                  const struct mechanism *mechanism)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism->type);
	if (!facts || facts->key_type == KEY_TYPE_NONE)
		return 0;

	for (size_t i = 0; i < catalog->count; i++) {
		const struct catalog_entry *entry = &catalog->entries[i];
		const struct attribute_list *key = &source_key_get_found(entry->key)->attributes;
		CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
		bool may_fit_as_aes = facts->key_type == CKK_AES && proof_key_may_be_aes(key);
		if (!facts_take_key_type(facts, type) && !may_fit_as_aes)
			continue;

		CK_FLAGS uses = attachment_limit_uses(entry->key);
		if (source_key_is_in_second_token(entry->key))
			uses |= differences_list_software_uses(mechanism_find(mechanism->type));
		return mechanism->info.flags & facts->uses & uses;
	}
	return 0;
}

static bool add_mechanisms(const struct key_catalog *catalog, Craton__Holdings *out)
{
	const CK_FLAGS properties = CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS;

	for (size_t i = 0; i < catalog->token.mechanism_count; i++) {
		const struct mechanism *mechanism = &catalog->token.mechanisms[i];
		CK_FLAGS uses = find_offered_uses(catalog, mechanism);
		if (!uses)
			continue;

		Craton__MechanismInfo *info = MESSAGE_APPEND(out, mechanisms);
		if (!info)
			return false;
		info->type = mechanism->type;
		info->key_size_min = mechanism->info.ulMinKeySize;
		info->key_size_max = mechanism->info.ulMaxKeySize;
		info->flags = uses | (mechanism->info.flags & properties);
	}
	return true;
}

static int compare_texts(const void *first, const void *second)
{
	return strcmp(*(const char *const *)first, *(const char *const *)second);
}

/* Lists the slots to which the node offers keys. If there are too many, the list stays empty, which
 * readers take to mean all slots. */
static bool add_offered_slots(const struct key_offers *offers, Craton__Holdings *out)
{
	const char *serials[OFFERED_SLOTS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < offers->count; i++) {
		const char *serial = offers->list[i].section->slot;
		if (bsearch(&serial, serials, count, sizeof *serials, compare_texts))
			continue;
		if (count == OFFERED_SLOTS_MAX)
			return true;

		serials[count++] = serial;
		qsort(serials, count, sizeof *serials, compare_texts);
	}

	for (size_t i = 0; i < count; i++)
		if (!message_append_text(&out->offered_slots, &out->n_offered_slots, serials[i]))
			return false;
	return true;
}

/* Adds the token's hardware flag and mechanisms to `out`. The published values must not change
 * during an outage of the token, because applications read them only once. So they come from the
 * last successful search of the token. Before the first search, the node repeats the values that it
 * has published before. */
static bool add_token(struct residents *residents, Craton__Holdings *out)
{
	struct node *node = residents->node;
	if (residents->catalog->generation) {
		out->is_hardware = residents->catalog->token.is_hardware;
		return add_mechanisms(residents->catalog, out);
	}

	const struct holder_view *view = holders_borrow(node->holders);
	const struct holder *self = holder_view_find(view, (uint64_t)node->config->id);
	bool is_complete = true;

	out->is_hardware = self && self->holdings->is_hardware;
	for (size_t i = 0; self && is_complete && i < self->holdings->n_mechanisms; i++)
		is_complete = ARRAY_APPEND(out->mechanisms, out->n_mechanisms,
		                           wire_copy(&self->holdings->mechanisms[i]->base)) &&
		              out->mechanisms[i];

	holders_return(node->holders, view);
	return is_complete;
}

static bool set_padded(char **field, const CK_UTF8CHAR *text, size_t size)
{
	char *copy = strndup((const char *)text, token_text_size(text, size));
	if (copy)
		*field = copy;
	return copy != NULL;
}

/* Sets the second token's module, label and model in `out`. Until that token has been searched
 * once, the label and model are those that the node has published before. */
static bool name_second_token(struct residents *residents, Craton__ResidentSetup *out)
{
	struct node *node = residents->node;
	const CK_TOKEN_INFO *info = &residents->catalog->token.info;
	if (!report_set_text(&out->module, node->config->resident.module))
		return false;
	if (residents->catalog->generation)
		return set_padded(&out->token_label, info->label, sizeof info->label) &&
		       set_padded(&out->token_model, info->model, sizeof info->model);

	const struct holder_view *view = holders_borrow(node->holders);
	const struct holder *self = holder_view_find(view, (uint64_t)node->config->id);
	const Craton__ResidentSetup *before = self ? self->holdings->setup : NULL;
	bool is_complete = !before || (report_set_text(&out->token_label, before->token_label) &&
	                               report_set_text(&out->token_model, before->token_model));
	holders_return(node->holders, view);
	return is_complete;
}

static bool append_offer(Craton__ResidentSetup *out, const struct node_offer *offer)
{
	Craton__OfferState *state = MESSAGE_APPEND(out, offers);
	return state && report_set_text(&state->name, offer->name) &&
	       report_set_text(&state->uri, offer->uri) &&
	       report_set_text(&state->slot_serial, offer->slot);
}

static bool add_setup(struct residents *residents, Craton__Holdings *out)
{
	Craton__ResidentSetup *setup = message_create(&craton__resident_setup__descriptor);
	out->setup = setup;
	if (!setup || (residents->second && !name_second_token(residents, setup)))
		return false;

	for (size_t i = 0; i < residents->offers.count; i++) {
		const struct node_offer *offer = residents->offers.list[i].section;
		size_t size = craton__resident_setup__get_packed_size(setup) + strlen(offer->uri);
		if (size > SETUP_SIZE_MAX)
			setup->offers_omitted++;
		else if (!append_offer(setup, offer))
			return false;
	}
	return true;
}

bool report_pack_holdings(struct residents *residents, const struct buf *held, struct buf *out)
{
	if (!residents->has_offers && !residents->second)
		return true;

	Craton__Holdings *holdings = message_create(&craton__holdings__descriptor);
	if (!holdings)
		return false;
	holdings->has_offers = residents->has_offers;
	holdings->has_second_token = residents->second != NULL;

	const char *trouble = residents->is_token_lost ? residents->token_trouble.text : "";
	bool is_packed = wire_set_bytes(&holdings->keys, held->data, held->size) &&
	                 report_set_text(&holdings->trouble, trouble) &&
	                 add_token(residents, holdings) &&
	                 add_offered_slots(&residents->offers, holdings) &&
	                 add_setup(residents, holdings) && wire_pack_into(&holdings->base, out);

	craton__holdings__free_unpacked(holdings, NULL);
	return is_packed;
}
