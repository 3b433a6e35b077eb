/* The check whether applications can read keys by deriving from them (node/rules/derivation.h).
 * Once the owner has allowed such derivations, it only warns. */
#include "tools/cli/checkup/checkup_private.h"
#include "tools/cli/checkup/undecided.h"
#include <inttypes.h>

static void report_slot(struct checkup *checkup, const Craton__SlotInfo *slot)
{
	char remedy[400];
	snprintf(remedy, sizeof remedy,
	         "run `craton slot set %u --copying-mechanisms refuse`, unless its applications "
	         "concatenate, XOR or extract keys. To find out whether a key has been read, see "
	         "\"Keys that applications could read\" in CHANGELOG.md",
	         slot->slot);

	checkup_add_line(checkup, CHECKUP_WARNING, remedy,
	                 "slot %u (%s) has %" PRIu64 " closed key%s with CKA_DERIVE, which its "
	                 "applications can read with a copying mechanism",
	                 slot->slot, slot->label, slot->exposed_keys,
	                 slot->exposed_keys == 1 ? "" : "s");
}

/* A slot without a decision has its error already. */
static void report_dh_keys(struct checkup *checkup, const Craton__SlotInfo *slot)
{
	bool is_decided = slot->refuses_copying ||
	                  slot->choices & CRATON__SLOT_CHOICE__CHOSEN_COPYING;
	if (!slot->exposed_dh_keys || !is_decided)
		return;

	struct path remedy = path_format(
		"replace such keys with keys in a group of RFC 7919. They derive only with `craton "
		"slot set %u --copying-mechanisms allow`",
		slot->slot);
	checkup_add_line(checkup, CHECKUP_WARNING, remedy.text, "%s%s",
	                 undecided_describe_dh_keys(slot).text,
	                 slot->refuses_copying ? ", so the nodes refuse to derive with it" : "");
}

static bool do_all_slots_refuse(const Craton__SlotListReply *slots)
{
	for (size_t i = 0; i < slots->n_list; i++)
		if (!slots->list[i]->refuses_copying)
			return false;
	return true;
}

void checkup_check_derivation(struct checkup *checkup)
{
	const Craton__SlotListReply *slots = checkup->facts->slots;
	checkup_add_undecided(checkup);
	for (size_t i = 0; slots && i < slots->n_list; i++)
		report_dh_keys(checkup, slots->list[i]);

	if (slots && slots->copying == CRATON__COPYING_OFFER__COPYING_ABSENT) {
		CHECKUP_PASS(checkup, "no member offers a mechanism that copies keys");
		return;
	}
	if (slots && do_all_slots_refuse(slots)) {
		CHECKUP_PASS(checkup,
		             "the nodes refuse the copying mechanisms for all closed keys");
		return;
	}

	if (!slots || slots->copying != CRATON__COPYING_OFFER__COPYING_OFFERED) {
		checkup_add_line(checkup, CHECKUP_WARNING,
		                 "run `craton checkup` again when all nodes serve",
		                 "the closed keys that applications can read were not counted");
		return;
	}

	for (size_t i = 0; i < slots->n_list; i++)
		if (slots->list[i]->exposed_keys)
			report_slot(checkup, slots->list[i]);
	CHECKUP_PASS(checkup, "no stored closed key can be read with a copying mechanism. Session "
	                      "keys were not checked, in the slots that allow these mechanisms");
}
