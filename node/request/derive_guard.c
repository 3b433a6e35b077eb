#include "node/request/derive_guard.h"
#include "backend/key/make/peer_value.h"
#include "common/base/log/log.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/mechanism/copying.h"
#include "node/proof/proof_view.h"
#include "node/rules/derivation.h"
#include "store/object/find.h"

/* ---- The members' mechanisms */

/* Tells whether any member's token has a derivation mechanism that copies bytes of its base key.
 * Returns COPYING_UNKNOWN if no such mechanism is found but some member has published no record of
 * its token. */
static Craton__CopyingOffer find_offer(const struct proof_view *view)
{
	Craton__CopyingOffer offer = CRATON__COPYING_OFFER__COPYING_ABSENT;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__TokenRecord *record = view->members[i].record;
		if (!record)
			offer = CRATON__COPYING_OFFER__COPYING_UNKNOWN;

		for (size_t n = 0; record && n < record->n_mechanisms; n++)
			if (mechanism_copies_key(record->mechanisms[n]->type))
				return CRATON__COPYING_OFFER__COPYING_OFFERED;
	}
	return offer;
}

/* Reads the records that the members publish about their tokens. Sets *view to NULL if the cluster
 * keeps none. The records are selected by the id of the cluster's wrapping keys (the domain). That
 * id is read from the directory instead of the token, because a witness node has no token. */
static enum err read_records(struct node *node, struct proof_view **view)
{
	struct buf domain;
	buf_init(&domain, DOMAIN_ID_SIZE);
	*view = NULL;

	enum err err = directory_setting(node->directory, SETTING_DOMAIN, &domain);
	if (err == ERR_OK && domain.size == DOMAIN_ID_SIZE)
		err = proof_view_read(node->directory, domain.data, view);

	buf_finish(&domain);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- Requests of applications */

static void log_refusal(const struct context *context, const char *reason)
{
	static struct seldom seldom;
	unsigned untold;
	if (seldom_may_tell(&seldom, &untold))
		log_warn("node", "derivation refused slot=%u client=%s reason=\"%s\" suppressed=%u",
		         context->request->slot, context->client->name, reason, untold);
}

/* A stored key meets many peers, who could each learn some of its bits. */
static bool is_exposed_to_peers(const Craton__Object *key, const Craton__Mechanism *mechanism)
{
	struct attribute_list attributes = object_list(key);

	return mechanism->type == CKM_DH_PKCS_DERIVE && key_is_stored_or_copy(&attributes) &&
	       peer_value_may_reveal(key);
}

CK_RV derive_guard_check_use(struct context *context, const Craton__Object *key)
{
	const Craton__Request *request = context->request;
	const Craton__Mechanism *mechanism = request->derive_key->mechanism;
	enum derivation_verdict verdict = derivation_judge_use(key, mechanism);
	if (verdict == DERIVATION_ALLOWED && !is_exposed_to_peers(key, mechanism))
		return CKR_OK;
	if (verdict == DERIVATION_REFUSED) {
		log_refusal(context, "the mechanism could reveal the key");
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	}

	struct slot_record slot;
	enum err err = directory_slot(context->node->directory, request->slot, &slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");
	if (!slot.limits.refuses_copying)
		return CKR_OK;

	if (verdict == DERIVATION_BY_SETTING)
		log_refusal(context, "the slot has --copying-mechanisms refuse");
	else
		log_refusal(context, "the order of the key's group is unknown, and the slot has "
		                     "--copying-mechanisms refuse");
	return CKR_KEY_FUNCTION_NOT_PERMITTED;
}

CK_RV derive_guard_apply_change(struct context *context, const Craton__Object *before,
                                struct attribute_list *after)
{
	enum derive_change change = derivation_judge_change(before, after);
	if (change == DERIVE_CHANGE_ALLOWED)
		return CKR_OK;
	if (change == DERIVE_CHANGE_REFUSED) {
		log_refusal(context, "a master key or a closed KMIP key cannot gain CKA_DERIVE");
		return CKR_ATTRIBUTE_READ_ONLY;
	}

	return attribute_list_rv(attribute_list_set_bool(after, CKA_CRATON_GAINED_DERIVE, true));
}

/* ---- `craton checkup` */

static enum err count_in_slot(struct directory *directory, Craton__CopyingOffer offer,
                              Craton__SlotInfo *slot)
{
	enum err err = directory_count_objects(directory, slot->slot,
	                                       search_key_of_number(CKA_KEY_TYPE, CKK_DH),
	                                       peer_value_may_reveal, &slot->exposed_dh_keys);
	if (err != ERR_OK || slot->refuses_copying ||
	    offer != CRATON__COPYING_OFFER__COPYING_OFFERED)
		return err;

	return directory_count_objects(directory, slot->slot,
	                               search_key_of_number(CKA_CLASS, CKO_SECRET_KEY),
	                               derivation_exposes_key, &slot->exposed_keys);
}

enum err derive_guard_count_exposed(struct node *node, Craton__SlotListReply *list)
{
	struct proof_view *view;
	enum err err = read_records(node, &view);
	list->copying = view ? find_offer(view) : CRATON__COPYING_OFFER__COPYING_UNKNOWN;
	proof_view_free(view);

	for (size_t i = 0; err == ERR_OK && i < list->n_list; i++)
		err = count_in_slot(node->directory, list->copying, list->list[i]);
	return err;
}
