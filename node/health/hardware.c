#include "node/health/hardware.h"
#include "node/health/proof_view.h"

/* A member that has just joined does not count until it has a record. In a new cluster none has one yet, and the node's own token decides. */
static bool are_all_hardware(struct node *node, const struct proof_view *view)
{
	bool has_record = false;
	for (size_t i = 0; view && i < view->count; i++) {
		const Craton__TokenRecord *record = view->members[i].record;
		if (record && !record->is_hardware)
			return false;
		has_record = has_record || record;
	}
	return has_record || token_is_hardware(node->token);
}

enum err hardware_read_flags(struct node *node, CK_FLAGS *out)
{
	struct proof_view *view;
	*out = 0;
	if (directory_level(node->directory) < HARDWARE_LEVEL)
		return ERR_OK;
	enum err err = proof_view_read(node->directory, domain_id(node->domain), &view);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	if (are_all_hardware(node, view))
		*out = CKF_HW_SLOT;
	proof_view_free(view);
	return ERR_OK;
}
