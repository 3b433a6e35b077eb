/* The last step of `craton cluster upgrade`: the owner decides on the missing protections. */
#include "common/base/terminal/prompt.h"
#include "common/messages/bytes.h"
#include "tools/cli/checkup/undecided.h"
#include "tools/cli/slot/slots.h"
#include "tools/cli/status.h"
#include <string.h>
#include <unistd.h>

struct protection_offer {
	struct admin *admin;
	const struct options *options;
	bool may_ask;

	/* The number of protections that still wait. */
	size_t waiting;

	/* The first failure, which does not end the offer. */
	enum err err;
	struct complaint *complaint;
};

enum decision { DECISION_LATER, DECISION_PROTECT, DECISION_KEEP };

/* ---- the changes */

static enum err set_grace(struct admin *admin, bool protects, struct complaint *complaint)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = wire_text("keep-destroyed");
	body.value = wire_text(protects ? "7d" : "off");
	return admin_mutate_retrying(admin, REQUEST_FOR(cluster_set, &body), nullptr, complaint);
}

static enum err set_limit(struct admin *admin, const struct undecided *item, bool protects,
                          struct complaint *complaint)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	body.slot = item->slot->slot;
	if (item->protection == PROTECTION_LOGIN) {
		body.sets_requires_login = true;
		body.requires_login = body.spares_session_objects = protects;
	} else {
		body.sets_refuses_copying = true;
		body.refuses_copying = protects;
	}
	return admin_mutate_retrying(admin, REQUEST_FOR(slot_set, &body), nullptr, complaint);
}

/* ---- the questions */

static enum decision ask_for_decision(enum protection protection)
{
	static const char *const questions[] = {
		[PROTECTION_LOGIN] = "Require a login to change its token objects?",
		[PROTECTION_COPYING] = "Refuse the copying mechanisms?",
		[PROTECTION_GRACE] = "Keep destroyed keys for 7 days?",
	};
	struct path question = path_format("%s (yes/no) [later]:", questions[protection]);
	char answer[8];

	while (prompt_line(question.text, answer, sizeof answer, nullptr) == ERR_OK) {
		if (strncasecmp(answer, "later", strlen(answer)) == 0)
			break;
		if (strncasecmp(answer, "yes", strlen(answer)) == 0)
			return DECISION_PROTECT;
		if (strncasecmp(answer, "no", strlen(answer)) == 0)
			return DECISION_KEEP;
	}
	return DECISION_LATER;
}

/* The next two functions return ERR_NOT_YET if the owner has made no decision. */

static enum err offer_switch(const struct protection_offer *offer, const struct undecided *item,
                             struct complaint *complaint)
{
	enum decision decision = DECISION_LATER;
	if (offer->options->yes)
		decision = DECISION_PROTECT;
	else if (offer->may_ask)
		decision = ask_for_decision(item->protection);

	if (decision == DECISION_LATER)
		return ERR_NOT_YET;
	if (item->protection == PROTECTION_GRACE)
		return set_grace(offer->admin, decision == DECISION_PROTECT, complaint);
	return set_limit(offer->admin, item, decision == DECISION_PROTECT, complaint);
}

static enum err offer_access_list(const struct protection_offer *offer,
                                  const Craton__SlotInfo *slot, struct complaint *complaint)
{
	const char *question = "Clients to admit (client:NAME,user:NAME), or everyone [later]:";
	char list[WHO_MAX * (ACCESS_ENTRY_NAME_MAX + sizeof "client:=sign")];
	if (!offer->may_ask || prompt_line(question, list, sizeof list, nullptr) != ERR_OK)
		return ERR_NOT_YET;
	if (!*list || strcmp(list, "later") == 0)
		return ERR_NOT_YET;

	struct path id = path_format("%u", slot->slot);
	const struct options options = { .operand = id.text, .allow = list };
	return slot_change_access(offer->admin, &options, complaint);
}

/* ---- the offer */

static void note_waiting(struct protection_offer *offer, const struct undecided *item)
{
	json_t *object = json_append(json_result_list("undecided"), json_object());
	json_put_text(object, "check", item->check);
	if (item->slot)
		json_put_unsigned(object, "slot", item->slot->slot);
	json_put_text(object, "text", item->text.text);
	json_put_text(object, "remedy", item->remedy.text);

	printf("  -> %s\n", item->remedy.text);
	offer->waiting++;
}

static void offer_item(void *context, const struct undecided *item)
{
	struct protection_offer *offer = context;
	struct complaint why = { "" };
	printf("%s\n", item->text.text);
	if (offer->may_ask || offer->options->yes)
		printf("  If you change that, %s.\n", item->cost);
	fflush(stdout);

	enum err err = item->protection == PROTECTION_ACCESS
	                       ? offer_access_list(offer, item->slot, &why)
	                       : offer_switch(offer, item, &why);
	if (err == ERR_OK) {
		printf("  This is decided now.\n");
		return;
	}

	note_waiting(offer, item);
	if (*why.text && offer->err == ERR_OK)
		offer->err = complain(offer->complaint, err, "%s", why.text);
}

static bool is_standalone(const Craton__Status *facts)
{
	for (size_t i = 0; i < facts->n_settings; i++)
		if (strcmp(facts->settings[i]->name, "layout") == 0)
			return strcmp(facts->settings[i]->value, "standalone") == 0;
	return false;
}

/* A job in the background, or one whose output a script reads, is not asked. */
static bool has_operator(const struct options *options)
{
	return !options->yes && !options->json && isatty(STDOUT_FILENO) &&
	       tcgetpgrp(STDIN_FILENO) == getpgrp();
}

enum err undecided_offer(struct admin *admin, const struct options *options,
                         struct complaint *complaint)
{
	struct protection_offer offer = { admin, options, has_operator(options),
		                          .complaint = complaint };
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Reply *facts = nullptr;
	Craton__Reply *slots = nullptr;
	body.wants_exposed_keys = true;

	offer.err = cluster_facts_fetch(admin, &facts, complaint);
	if (offer.err == ERR_OK)
		offer.err = admin_read_retrying(admin, REQUEST_FOR(slot_list, &body), &slots,
		                                complaint);
	if (offer.err == ERR_OK) {
		json_put_unsigned(json_result(), "level", facts->status->level);
		json_result_list("undecided");
		undecided_list(facts->status, slots->slot_list, is_standalone(facts->status),
		               offer_item, &offer);
	}

	if (offer.waiting)
		printf("Undecided settings: %zu. Each is an error of `craton checkup`, and `craton "
		       "cluster upgrade` offers them again.\n",
		       offer.waiting);
	reply_free(slots);
	reply_free(facts);
	return offer.err;
}
