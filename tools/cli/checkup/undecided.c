#include "tools/cli/checkup/undecided.h"
#include "common/wire/levels.h"
#include <inttypes.h>

struct undecided_walk {
	const Craton__Status *facts;
	undecided_visitor *visit;
	void *context;
};

/* The commands name a slot by its id, because a label can be any text. */
static void report_item(const struct undecided_walk *walk, struct undecided *item,
                        struct path protect, struct path keep)
{
	bool is_gate_open = walk->facts->level >= SLOT_DEFAULTS_LEVEL;
	item->remedy = path_format(
		"run %s; %s. To keep it as it is, run %s%s", protect.text, item->cost, keep.text,
		is_gate_open ? "" : ", and finish with `craton cluster upgrade`");
	walk->visit(walk->context, item);
}

static void report_access(const struct undecided_walk *walk, const Craton__SlotInfo *slot,
                          bool is_standalone)
{
	struct undecided item = { PROTECTION_ACCESS, slot, "slots",
		                  .cost = "a client that the list lacks loses access, and `craton "
		                          "client list` shows all" };
	item.text = path_format("slot %u (%s) is open to every client, with all rights", slot->slot,
	                        slot->label);

	const char *names = is_standalone ? "user:NAME,user:OTHER" : "client:NAME,client:OTHER";
	report_item(walk, &item,
	            path_format("`craton slot access %u --allow %s`", slot->slot, names),
	            path_format("`craton slot access %u --allow everyone`", slot->slot));
}

static void report_login(const struct undecided_walk *walk, const Craton__SlotInfo *slot)
{
	struct undecided item = { PROTECTION_LOGIN, slot, "limits",
		                  .cost = "an application that stores or destroys public objects "
		                          "before it logs in then fails" };
	item.text = path_format("slot %u (%s) requires no login, so its clients can replace public "
	                        "keys and certificates without the PIN",
	                        slot->slot, slot->label);

	report_item(walk, &item,
	            path_format("`craton slot set %u --require-login token-objects`", slot->slot),
	            path_format("`craton slot set %u --require-login no`", slot->slot));
}

struct path undecided_describe_dh_keys(const Craton__SlotInfo *slot)
{
	return path_format("slot %u (%s) has %" PRIu64
	                   " Diffie-Hellman key%s in a group of unknown "
	                   "order, and a peer can learn bits of such a key",
	                   slot->slot, slot->label, slot->exposed_dh_keys,
	                   slot->exposed_dh_keys == 1 ? "" : "s");
}

/* A slot without such a stored key counts too, because its session keys are not known. */
static void report_copying(const struct undecided_walk *walk, const Craton__SlotInfo *slot)
{
	struct undecided item = { PROTECTION_COPYING, slot, "derivation",
		                  .cost = "an application that concatenates, XORs or extracts "
		                          "sensitive keys then fails" };
	item.text = path_format("slot %u (%s) allows the copying mechanisms, with which its "
	                        "applications can read closed keys that have CKA_DERIVE; it stores "
	                        "%" PRIu64,
	                        slot->slot, slot->label, slot->exposed_keys);
	if (slot->exposed_dh_keys) {
		item.cost = "those keys then stop deriving, and an application that concatenates, "
			    "XORs or extracts sensitive keys fails";
		item.text = undecided_describe_dh_keys(slot);
	}

	report_item(walk, &item,
	            path_format("`craton slot set %u --copying-mechanisms refuse`", slot->slot),
	            path_format("`craton slot set %u --copying-mechanisms allow`", slot->slot));
}

static void report_grace(const struct undecided_walk *walk)
{
	struct undecided item = { PROTECTION_GRACE, nullptr, "grace",
		                  .cost = "a destroyed object then counts towards its slot's quota "
		                          "for 7 days" };
	item.text = path_format("keep-destroyed is off, so a destroyed key cannot be undeleted");

	report_item(walk, &item, path_format("`craton cluster set keep-destroyed 7d`"),
	            path_format("`craton cluster set keep-destroyed off`"));
}

void undecided_list(const Craton__Status *facts, const Craton__SlotListReply *slots,
                    bool is_standalone, undecided_visitor *visit, void *context)
{
	const struct undecided_walk walk = { facts, visit, context };
	for (size_t i = 0; slots && i < slots->n_list; i++) {
		const Craton__SlotInfo *slot = slots->list[i];
		bool is_offered = slots->copying == CRATON__COPYING_OFFER__COPYING_OFFERED;
		bool may_copy = (is_offered || slot->exposed_dh_keys) && !slot->refuses_copying;

		if (!slot->n_allowed && !(slot->choices & CRATON__SLOT_CHOICE__CHOSEN_ACCESS))
			report_access(&walk, slot, is_standalone);
		if (!slot->requires_login && !(slot->choices & CRATON__SLOT_CHOICE__CHOSEN_LOGIN))
			report_login(&walk, slot);
		if (may_copy && !(slot->choices & CRATON__SLOT_CHOICE__CHOSEN_COPYING))
			report_copying(&walk, slot);
	}

	const Craton__GraceStatus *grace = facts->grace;
	if (!grace || (!grace->period_ms && !grace->is_chosen))
		report_grace(&walk);
}
