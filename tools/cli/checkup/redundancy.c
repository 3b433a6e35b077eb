/* The check of what one more failure would stop. It adds to the findings that checkup.c has placed
 * under it, and passes only if the nodes have told which hosts and devices they share. */
#include "common/status/sharing.h"
#include "common/status/standalone.h"
#include "tools/cli/checkup/checkup_private.h"

static const char *advise_second_kind(const struct checkup *checkup)
{
	if (checkup->view->is_standalone)
		return "use two HSMs of one kind: `cratond standalone --replace NODE --token "
		       "LABEL`";
	return "add a node with the same kind of token: `craton member add NAME --address HOST`";
}

static void check_sole_tokens(struct checkup *checkup)
{
	const Craton__Status *status = checkup->view->facts;
	for (size_t i = 0; i < status->n_tokens; i++) {
		const Craton__MemberToken *token = status->tokens[i];
		if (token->n_sole_kinds)
			checkup_add_line(
				checkup, CHECKUP_WARNING, advise_second_kind(checkup),
				"only node %s is known to open keys of type %s, so its failure "
				"stops them",
				token->node,
				status_join_texts(token->sole_kinds, token->n_sole_kinds, ", ")
					.text);
	}
}

static void report_last_token(struct checkup *checkup)
{
	const struct cluster_view *view = checkup->view;
	const char *remedy = "bring back a token that `craton status` names, or run `craton member "
			     "add NAME --address HOST`";
	if (view->is_standalone)
		remedy =
			"bring back the HSM that `craton status` names, or run `cratond standalone "
			"--replace NODE --token LABEL`";

	if (view->tokens_working)
		checkup_add_line(checkup, CHECKUP_ERROR, remedy,
		                 "one token works, so its failure stops all keys");
	else
		checkup_add_line(checkup, CHECKUP_ERROR, remedy, "no token works");
}

static bool do_tokens_differ(const Craton__Status *status)
{
	for (size_t i = 0; i < status->n_tokens; i++)
		if (status->tokens[i]->n_troubles)
			return true;
	return status->n_call_notes > 0;
}

/* The nodes report the types of key and the calls that depend on one member, but not those that
 * depend on a group. A standalone server's host is shared on purpose. */
static void check_shared_kinds(struct checkup *checkup, const struct sharing *sharing)
{
	const struct cluster_view *view = checkup->view;
	if (checkup->line_count || !do_tokens_differ(view->facts))
		return;

	for (size_t i = 0; i < sharing->count; i++) {
		const struct shared_part *part = &sharing->parts[i];
		if (part->members && !(part->is_host && view->is_standalone))
			checkup_add_line(
				checkup, CHECKUP_WARNING,
				"`craton status` shows how the tokens differ",
				"nodes %s fail together, and the other tokens are not known to "
				"serve all their keys and calls",
				sharing_name_members(view, part->members | part->second_users)
					.text);
	}
}

static void check_sharing_is_known(struct checkup *checkup, const struct sharing *sharing)
{
	if (sharing->unknown)
		checkup_add_line(checkup, CHECKUP_WARNING,
		                 "bring back each of those nodes and its second token; "
		                 "then repeat `craton checkup`",
		                 "it is not known which hosts or second tokens fail together, "
		                 "because they are not reported by %s",
		                 sharing_name_members(checkup->view, sharing->unknown).text);
}

/* Returns true if this check must report that at most one token works. The findings report a last
 * working token only in a cluster with a witness, and on a standalone server with a single token.
 * Nor do they report that failures have left only one device, which several nodes share. */
static bool must_report_last_token(const struct cluster_view *view, const struct sharing *sharing)
{
	if (view->tokens_working >= 2)
		return sharing->tokens_working == 1 && sharing->tokens > 1;
	return !view->tokens_working || !(view->witnesses || standalone_has_one_token(view));
}

void checkup_check_redundancy(struct checkup *checkup)
{
	const struct cluster_view *view = checkup->view;
	struct sharing sharing;
	sharing_find(view, &sharing);

	if (must_report_last_token(view, &sharing))
		report_last_token(checkup);
	else if (view->tokens_working >= 2)
		check_sole_tokens(checkup);

	check_shared_kinds(checkup, &sharing);
	check_sharing_is_known(checkup, &sharing);

	const char *promise = "one more failure stops nothing";
	if (view->is_standalone)
		promise = "the failure of one HSM or one node stops nothing, but that of the host "
			  "does";
	CHECKUP_PASS(checkup, "%s: %zu of %zu voters and %zu of %zu tokens work, on %zu host%s",
	             promise, view->voters_working, view->voters, sharing.tokens_working,
	             sharing.tokens, sharing.hosts, sharing.hosts == 1 ? "" : "s");
}
