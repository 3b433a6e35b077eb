#include "node/request/derive_guard.h"
#include "common/base/log/log.h"
#include "common/cryptoki/mechanism/copying.h"
#include "node/proof/proof_view.h"
#include "node/rules/derivation.h"
#include "store/object/find.h"
#include "store/level.h"

/* ---- The members' mechanisms */

/* Tells whether any member's token has a derivation mechanism that copies bytes of its base key.
 * Returns COPYING_UNKNOWN if no such mechanism is found but some member has published no record of
 * its token. A missing record of the member with the id `excused` is ignored. Pass 0 to excuse no
 * member. */
static Craton__CopyingOffer find_offer(const struct proof_view *view, uint64_t excused)
{
	Craton__CopyingOffer offer = CRATON__COPYING_OFFER__COPYING_ABSENT;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__TokenRecord *record = view->members[i].record;
		if (!record && view->members[i].id != excused)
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

/* Returns true if this node's token has a derivation mechanism that copies bytes of its base key.
 * It uses the capabilities that the node has found in the token itself, because the node's record
 * in the directory may be missing, or describe an earlier token. */
static bool does_own_token_copy(const struct node *node)
{
	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++)
		if (capabilities_find(&node->capabilities, copying_mechanisms[i]))
			return true;
	return false;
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

CK_RV derive_guard_check_use(struct context *context, const Craton__Object *key)
{
	const Craton__Request *request = context->request;
	enum derivation_verdict verdict = derivation_judge_use(key, request->derive_key->mechanism);
	if (verdict == DERIVATION_ALLOWED)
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

	log_refusal(context, "the slot has --copying-mechanisms refuse");
	return CKR_KEY_FUNCTION_NOT_PERMITTED;
}

static CK_RV add_mark(struct attribute_list *key)
{
	return attribute_list_rv(attribute_list_set_bool(key, CKA_CRATON_GAINED_DERIVE, true));
}

/* Decides whether a key may gain CKA_DERIVE while the cluster's format level is below
 * COPYING_LEVEL. From that level on, such a key is marked with CKA_CRATON_GAINED_DERIVE, which
 * forbids derivations that copy its bytes. Nodes of older releases would ignore the mark. So the
 * key gains CKA_DERIVE without it, and only if no member's token has a mechanism for such
 * derivations. */
static CK_RV gain_before_gate(struct context *context, struct attribute_list *key)
{
	struct node *node = context->node;
	struct proof_view *view;
	enum err err = read_records(node, &view);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' mechanisms");

	uint64_t self = (uint64_t)node->config->id;
	bool may_others_copy = view &&
	                       find_offer(view, self) != CRATON__COPYING_OFFER__COPYING_ABSENT;
	proof_view_free(view);
	if (!may_others_copy && !does_own_token_copy(node))
		return CKR_OK;

	/* Catch up before refusing, because the cluster may have raised its format level by now. */
	err = context_catch_up(context, NODE_ELECTIONS_MS(node));
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the cluster's level");
	if (directory_level(node->directory) >= COPYING_LEVEL)
		return add_mark(key);

	log_refusal(context, "a closed key gains CKA_DERIVE only after `craton cluster upgrade`");
	return CKR_ATTRIBUTE_READ_ONLY;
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

	if (directory_level(context->node->directory) < COPYING_LEVEL)
		return gain_before_gate(context, after);
	return add_mark(after);
}

/* ---- `craton checkup` */

enum err derive_guard_count_exposed(struct node *node, Craton__SlotListReply *list)
{
	struct proof_view *view;
	enum err err = read_records(node, &view);
	list->copying = view ? find_offer(view, 0) : CRATON__COPYING_OFFER__COPYING_UNKNOWN;
	proof_view_free(view);
	if (err != ERR_OK || list->copying != CRATON__COPYING_OFFER__COPYING_OFFERED)
		return err;

	for (size_t i = 0; err == ERR_OK && i < list->n_list; i++) {
		Craton__SlotInfo *slot = list->list[i];
		if (!slot->refuses_copying)
			err = directory_count_objects(node->directory, slot->slot, CKO_SECRET_KEY,
			                              derivation_exposes_key, &slot->exposed_keys);
	}
	return err;
}
