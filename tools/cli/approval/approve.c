/* craton approve: the acts that wait, and the votes for them. */
#include "common/base/terminal/prompt.h"
#include "tools/cli/approval/approval.h"
#include "common/status/render.h"
#include <inttypes.h>
#include <string.h>

/* The authority can issue the name of an approver to another key, so only the key says who has
 * asked. */
static void print_act(FILE *out, const Craton__Approvals *approvals, const Craton__Act *act)
{
	const Craton__Approver *asker = approver_find(
		approvals, (struct bytes){ act->asker->key.data, act->asker->key.len });
	fprintf(out, "act %" PRIu32 ": %s\n", act->id, act->words);
	fprintf(out, "  asked by  %s, %s%s\n", act->asker->identity,
	        asker ? "the approver " : "who is no approver", asker ? asker->name : "");
	fprintf(out, "  votes     %zu of %" PRIu32, act->n_voters, approvals->required);
	for (size_t i = 0; i < act->n_voters; i++)
		fprintf(out, "%s%s", i ? ", " : ": ", act->voters[i]);
	if (act->due_ms)
		fprintf(out, "; none are needed from %s", status_format_time(act->due_ms).text);
	if (act->n_done_by)
		fprintf(out, "; used on %zu of the nodes", act->n_done_by);
	fprintf(out, "\n  expires   %s\n", status_format_time(act->expires_ms).text);
}

static void print_acts(const Craton__Approvals *approvals)
{
	for (size_t i = 0; i < approvals->n_acts; i++)
		print_act(stdout, approvals, approvals->acts[i]);
	if (!approvals->n_acts)
		printf("No act waits%s.\n", approvals->required ? "" : ": approvals are off");
}

static const Craton__Act *find_act(const Craton__Approvals *approvals, const char *id)
{
	char text[sizeof "4294967295"];
	for (size_t i = 0; i < approvals->n_acts; i++) {
		snprintf(text, sizeof text, "%" PRIu32, approvals->acts[i]->id);
		if (strcmp(text, id) == 0)
			return approvals->acts[i];
	}
	return NULL;
}

/* The vote has the words that were shown, so it cannot count for another act with this id. */
static enum err send_vote(struct admin *admin, const struct options *options,
                          const Craton__Approvals *approvals, struct complaint *complaint)
{
	Craton__ApprovalVote body = CRATON__APPROVAL_VOTE__INIT;
	const Craton__Act *act = find_act(approvals, options->operand);
	if (!act)
		return complain(complaint, ERR_NOT_FOUND, "no act %s waits: %s", options->operand,
		                approvals->required ? "it may be done, withdrawn or expired; "
		                                      "`craton approve` lists those that wait"
		                                    : "approvals are off");
	print_act(options->json ? stderr : stdout, approvals, act);
	fflush(stdout);
	enum err err = options->yes || options->withdraw
	                       ? ERR_OK
	                       : prompt_yes("Approve it? (yes/no)", complaint);
	body.id = act->id;
	body.words = act->words;
	body.is_withdrawn = options->withdraw;
	return err == ERR_OK ? admin_mutate_retrying(admin, REQUEST_FOR(approval_vote, &body), NULL,
	                                             complaint)
	                     : err;
}

static void print_result(const struct options *options, const Craton__Approvals *approvals)
{
	const Craton__Act *act = find_act(approvals, options->operand);
	if (!act)
		printf("Act %s no longer waits.\n", options->operand);
	else if (options->withdraw)
		printf("Act %s goes on without your vote, with %zu of %" PRIu32
		       ". Only %s, or root on a node, can end it.\n",
		       options->operand, act->n_voters, approvals->required, act->asker->identity);
	else if (act->is_approved)
		printf("Act %s is approved: %s can now repeat the command.\n", options->operand,
		       act->asker->identity);
	else
		printf("Act %s has %zu of %" PRIu32 " votes.\n", options->operand, act->n_voters,
		       approvals->required);
}

static enum err vote_on_act(struct admin *admin, const struct options *options,
                            struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	admin->needs_current = true;
	enum err err = approvals_fetch(admin, &reply, complaint);
	if (err == ERR_OK)
		err = send_vote(admin, options, reply->approvals, complaint);
	reply_free(reply);
	return err;
}

ADMIN_COMMAND(approve_run)(struct admin *admin, const struct options *options,
                           struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	if (!options->operand && (options->withdraw || options->yes))
		return complain(
			complaint, ERR_CONFIG,
			"approve: ID is missing; `craton approve` lists the acts that wait");
	enum err err = options->operand ? vote_on_act(admin, options, complaint) : ERR_OK;
	if (err != ERR_OK)
		return err;
	err = approvals_fetch(admin, &reply, complaint);
	if (err != ERR_OK)
		return options->operand
		               ? complain(complaint, err,
		                          "the change is made, but its result is not known: %s",
		                          complaint->text)
		               : err;
	if (options->json)
		json_print(status_approvals_to_json(reply->approvals));
	else if (options->operand)
		print_result(options, reply->approvals);
	else
		print_acts(reply->approvals);
	reply_free(reply);
	return ERR_OK;
}
