/* The check whether keys are in software. It only warns, because the flag CKF_HW_SLOT is a module's
 * own claim, which some HSMs do not make. */
#include "common/cryptoki/cryptoki.h"
#include "common/status/resident.h"
#include "common/status/standalone.h"
#include "tools/cli/checkup/checkup_private.h"
#include <string.h>

#define ADVICE_HARDWARE \
	"use such tokens only for evaluation, and `craton member replace NAME` each node with " \
	"one " \
	"that has an HSM; see tokens.md"
#define ADVICE_STANDALONE_HARDWARE \
	"use such tokens only for evaluation, and change to HSMs with `cratond standalone " \
	"--replace NODE --token LABEL`"
#define ADVICE_REFUSE \
	"keep all keys in the second tokens, and run `craton slot set SLOT --software-keys " \
	"refuse` " \
	"for each slot; see resident.md"

static bool is_softhsm(const struct view_member *member)
{
	const char *model = member->vitals.texts[VITAL_TOKEN_MODEL];
	return strncmp(model, "SoftHSM", strlen("SoftHSM")) == 0;
}

static const Craton__MemberToken *find_token(const struct cluster_view *view, const char *node)
{
	for (size_t i = 0; i < view->facts->n_tokens; i++)
		if (strcmp(view->facts->tokens[i]->node, node) == 0)
			return view->facts->tokens[i];
	return NULL;
}

/* Returns true if no slot has or takes a key that the nodes' own tokens would seal. */
static bool are_sealed_keys_excluded(const struct checkup *checkup)
{
	const Craton__SlotListReply *slots = checkup->facts->slots;
	bool has_none = standalone_needs_no_backup(checkup->view);

	for (size_t i = 0; slots && i < slots->n_list; i++) {
		const Craton__SlotInfo *slot = slots->list[i];
		if (!slot->refuses_software_keys || !(has_none || slot->slot_flags & CKF_HW_SLOT))
			return false;
	}
	return slots && slots->n_list > 0;
}

static const char *advise_hardware(const struct checkup *checkup)
{
	return checkup->view->is_standalone ? ADVICE_STANDALONE_HARDWARE : ADVICE_HARDWARE;
}

static void check_own_token(struct checkup *checkup, const struct view_member *member,
                            const Craton__MemberHoldings *holdings)
{
	const Craton__MemberToken *token = find_token(checkup->view, view_get_node(member));
	const char *name = member->answer.name;
	const char *remedy = advise_hardware(checkup);
	if (holdings && holdings->has_second_token && holdings->is_hardware)
		remedy = ADVICE_REFUSE;

	if (is_softhsm(member))
		checkup_add_line(
			checkup, CHECKUP_WARNING, remedy,
			"node %s keeps software keys in SoftHSM, so a copy of its disk gives "
			"every key that is created or imported",
			name);
	else if (token && token->is_software)
		checkup_add_line(checkup, CHECKUP_WARNING, remedy,
		                 "the token of node %s does not call itself hardware, so the keys "
		                 "may be software keys",
		                 name);
	else if (!token)
		checkup_add_line(checkup, CHECKUP_WARNING,
		                 "repeat `craton checkup` when all nodes serve",
		                 "it is not known whether the token of node %s is hardware", name);
}

void checkup_check_hardware(struct checkup *checkup)
{
	const struct cluster_view *view = checkup->view;
	bool has_sealed_keys = !are_sealed_keys_excluded(checkup);

	for (size_t i = 0; i < view->count; i++) {
		const struct view_member *member = &view->members[i];
		if (!checkup_is_member(member) || member->is_witness)
			continue;

		const Craton__MemberHoldings *holdings = view_find_holdings(view,
		                                                            view_get_node(member));
		if (has_sealed_keys)
			check_own_token(checkup, member, holdings);
		if (holdings && holdings->has_second_token && holdings->keys &&
		    !holdings->is_hardware)
			checkup_add_line(
				checkup, CHECKUP_WARNING, advise_hardware(checkup),
				"the second token of node %s does not call itself hardware, so "
				"its resident keys may be software keys",
				member->answer.name);
	}
	CHECKUP_PASS(checkup, "each token that protects keys calls itself hardware");
}
