#include "node/health/health.h"
#include "node/holders.h"
#include "node/proof/proof_view.h"
#include "store/object/resident.h"

/* Says whether all members' tokens are hardware. node->hardware_verdict caches the answer in one
 * number: the applied log index at which it was found, times VERDICT_COUNT, plus this value. */
enum hardware_verdict {
	VERDICT_UNKNOWN,
	VERDICT_NO_RECORD,
	VERDICT_HARDWARE,
	VERDICT_SOFTWARE,
	VERDICT_COUNT
};

/* Returns VERDICT_HARDWARE if all recorded tokens are hardware. A member that has just joined has
 * no record of its token yet, and is ignored. */
static enum hardware_verdict judge_records(const struct proof_view *view)
{
	enum hardware_verdict verdict = VERDICT_NO_RECORD;
	for (size_t i = 0; view && i < view->count && verdict != VERDICT_SOFTWARE; i++)
		if (view->members[i].record)
			verdict = view->members[i].record->is_hardware ? VERDICT_HARDWARE
			                                               : VERDICT_SOFTWARE;
	return verdict;
}

/* Finds out whether all members' tokens are hardware. The answer is cached until the next log entry
 * is applied, because nearly every new client process asks for it, and the members' records are
 * large. The log index is read before the records, so a cached answer is never older than the index
 * stored with it. */
static enum err read_verdict(struct node *node, enum hardware_verdict *out)
{
	struct proof_view *view;
	uint64_t index = directory_applied(node->directory),
		 kept = atomic_load(&node->hardware_verdict);
	*out = (enum hardware_verdict)(kept % VERDICT_COUNT);
	if (*out != VERDICT_UNKNOWN && kept / VERDICT_COUNT == index)
		return ERR_OK;

	enum err err = proof_view_read(node->directory, domain_id(node->domain), &view);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;

	*out = judge_records(view);
	proof_view_free(view);
	atomic_store(&node->hardware_verdict, index * VERDICT_COUNT + *out);
	return ERR_OK;
}

/* Sets *out to CKF_HW_SLOT if all members' tokens are hardware, and otherwise to 0. In a new
 * cluster no member has recorded its token yet, so this node's own token decides. */
enum err hardware_read_flags(struct node *node, CK_FLAGS *out)
{
	enum hardware_verdict verdict;
	*out = 0;

	enum err err = read_verdict(node, &verdict);
	if (err == ERR_OK && (verdict == VERDICT_HARDWARE ||
	                      (verdict == VERDICT_NO_RECORD && token_is_hardware(node->token))))
		*out = CKF_HW_SLOT;
	return err;
}

static bool has_second_token(const struct holder_view *view)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].holdings->has_second_token)
			return true;
	return false;
}

/* Returns true if the members' tokens with resident keys are all hardware, and there is at least
 * one. A token that is out of service is ignored: it serves no key, and its flags may be unknown.
 */
static bool are_sources_hardware(const struct holder_view *view)
{
	bool has_hardware = false;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Holdings *holdings = view->members[i].holdings;
		if (holdings->is_hardware)
			has_hardware = true;
		else if (!holdings->trouble[0])
			return false;
	}
	return has_hardware;
}

enum err hardware_read_slot_flags(struct node *node, const struct slot_record *slot, CK_FLAGS *out)
{
	const struct holder_view *view = holders_borrow(node->holders);
	bool seals_in_software = has_second_token(view);
	bool is_hardware = are_sources_hardware(view);
	holders_return(node->holders, view);
	if (!seals_in_software)
		return hardware_read_flags(node, out);

	*out = 0;
	if (!is_hardware || !slot->limits.refuses_software_keys)
		return ERR_OK;

	bool has_sealed_keys;
	enum err err = directory_has_sealed_keys(node->directory, slot->slot, &has_sealed_keys);
	if (err == ERR_OK && !has_sealed_keys)
		*out = CKF_HW_SLOT;
	return err;
}
