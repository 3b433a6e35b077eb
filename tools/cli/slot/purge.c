/* craton cluster purge, craton slot purge, and the parts that craton key purge shares with them. */
#include "tools/cli/slot/purge.h"
#include "common/base/terminal/prompt.h"
#include "tools/cli/slot/slots.h"
#include "tools/cli/status.h"
#include <inttypes.h>
#include <unistd.h>

/* ---- the request */

/* The node decides. This check only spares a question whose answer would not count. */
enum err purge_confirm(struct admin *admin, const struct options *options, const char *subject,
                       struct complaint *complaint)
{
	char question[256];
	size_t first;
	if (geteuid() != 0 || !slots_find_unix_member(admin, &first))
		return complain(complaint, ERR_REFUSED,
		                "only root on a node may purge before the grace period ends; run "
		                "this as root there, with --socket "
		                "and the path of [listen] unix in cratond.conf");
	snprintf(question, sizeof question, "%s will be lost permanently. Purge? (yes/no)",
	         subject);
	return options->yes ? ERR_OK : prompt_yes(question, complaint);
}

enum err purge_send(struct admin *admin, Craton__Purge *purge, struct complaint *complaint)
{
	enum err err = ERR_OK;
	size_t first;
	if (slots_find_unix_member(admin, &first))
		admin->member = first;
	for (bool has_more = true; has_more;) {
		Craton__Reply *reply = NULL;
		err = admin_mutate_retrying(admin, REQUEST_FOR(purge, purge), &reply, complaint);
		has_more = err == ERR_OK && reply->purge->more;
		reply_free(reply);
	}
	return err;
}

/* ---- slots, and the whole cluster */

static enum err note_candidate(uint32_t *slot, uint32_t candidate, const char *name,
                               struct complaint *complaint)
{
	if (*slot && *slot != candidate)
		return complain(complaint, ERR_CONFIG,
		                "several slots have or had the label %s; use the id that `craton "
		                "slot list` shows",
		                name);
	*slot = candidate;
	return ERR_OK;
}

static enum err choose_slot(const struct removed_slots *slots, const char *name, uint32_t *slot,
                            struct complaint *complaint)
{
	const Craton__SlotListReply *present = slots->reply->slot_list;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < present->n_list; i++)
		if (slot_is_named(present->list[i]->slot, present->list[i]->label, name))
			err = note_candidate(slot, present->list[i]->slot, name, complaint);
	for (size_t i = 0; err == ERR_OK && i < slots->count; i++)
		if (removed_slot_is_named(slots->list[i], name))
			err = note_candidate(slot, slots->list[i]->slot, name, complaint);
	return *slot ? err
	             : complain(complaint, ERR_NOT_FOUND,
	                        "there is no slot %s; `craton slot list` shows all", name);
}

/* A purge that is meant to make room must not take a key whose data the owner has not seen yet. */
static enum err refuse_held_keys(struct admin *admin, struct complaint *complaint)
{
	Craton__Reply *reply = nullptr;
	enum err err = cluster_facts_fetch(admin, &reply, complaint);
	const Craton__GraceStatus *grace = err == ERR_OK ? reply->status->grace : nullptr;

	if (grace && (grace->used_since || grace->n_unconfirmed))
		err = complain(
			complaint, ERR_REFUSED,
			"the cluster keeps destroyed keys that a member has used since, or may "
			"still use, so nothing was purged. Follow the finding in `craton "
			"status`, or add --force");
	reply_free(reply);
	return err;
}

/* Nothing that is destroyed after the question is purged. */
static enum err purge_listed(struct admin *admin, const struct options *options,
                             const struct removed_slots *slots, struct complaint *complaint)
{
	Craton__Purge purge = CRATON__PURGE__INIT;
	char subject[128] = "All destroyed keys and removed slots of the cluster";
	purge.last = slots->reply->index;
	purge.ends_longer_period = !options->operand;
	enum err err = options->operand
	                       ? choose_slot(slots, options->operand, &purge.slot, complaint)
	                       : ERR_OK;
	if (purge.slot)
		snprintf(subject, sizeof subject,
		         "The destroyed keys of slot %" PRIu32
		         ", with those from before a removal or C_InitToken,",
		         purge.slot);
	json_put(json_result(), "slot", purge.slot ? json_integer(purge.slot) : json_null());
	if (err == ERR_OK && !options->force)
		err = refuse_held_keys(admin, complaint);
	if (err == ERR_OK)
		err = purge_confirm(admin, options, subject, complaint);
	return err == ERR_OK ? purge_send(admin, &purge, complaint) : err;
}

ADMIN_COMMAND(slot_purge_run)(struct admin *admin, const struct options *options,
                              struct complaint *complaint)
{
	return removed_slots_run(admin, options, purge_listed, complaint);
}

/* It has no operand, and so purges all slots. */
ADMIN_COMMAND(cluster_purge_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	return removed_slots_run(admin, options, purge_listed, complaint);
}
