/* Handles `craton cluster choose`, by which an administrator decides which member's results count
 * where the tokens differ (node/agreement/meanings.h). */
#include "node/admin/admin_private.h"
#include "node/agreement/agreement.h"
#include "node/agreement/meanings.h"
#include "node/request/source.h"
#include "store/bound_key.h"
#include <stdlib.h>
#include <string.h>

#define FORCED " forced"
#define WRITES_MAX 8 /* a write is repeated if another node's write comes first */

/* Parses the first `size` bytes of `text` as "all", a mechanism's name, or its number. */
static bool parse_mechanism(const char *text, size_t size, CK_MECHANISM_TYPE *out)
{
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	char *end;
	*out = MEANINGS_ALL_MECHANISMS;
	if (size == strlen("all") && strncmp(text, "all", size) == 0)
		return true;

	for (size_t i = 0; i < count; i++) {
		*out = all[i].type;
		if (strlen(all[i].name) == size && strncmp(all[i].name, text, size) == 0)
			return true;
	}

	*out = strtoul(text, &end, 0);
	return size && end == text + size && *out <= UINT32_MAX;
}

static CK_RV refuse_awaited(struct context *context, uint64_t id)
{
	struct consensus_status status;
	consensus_status(context->node->consensus, &status);
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
	                    "node %s has not published its token's answers since the upgrade; "
	                    "start it or remove it first",
	                    members_name(context->node, &status, id));
}

static struct id get_request_id(const struct context *context)
{
	struct id id;
	memcpy(id.bytes, context->request->request_id.data, ID_SIZE);
	return id;
}

/* Returns true if `chosen_by` is this request's id, in its plain or its bound form. The client's
 * part of a bound key is not compared: an equal choice is in force, whichever client has made it.
 */
static bool is_own_choice(struct context *context, const struct id *chosen_by)
{
	struct id request = get_request_id(context);
	struct id bound = binding_bind(context, &request);
	return id_equal(chosen_by, &request) ||
	       memcmp(chosen_by->bytes, bound.bytes, BOUND_KEY_DIGEST_SIZE) == 0;
}

/* Makes the results of `member`'s token the ones that count for the cluster, in `view`, and
 * proposes that change. The proposal has no effect if another node has changed the cluster's record
 * of results since `view` was read. */
static CK_RV write_choice(struct context *context, struct agreement_view *view, uint64_t since,
                          struct meanings_choice *choice, const char *member)
{
	choice->member = 0;
	while (choice->member < view->count &&
	       strcmp(view->members[choice->member].name, member) != 0)
		choice->member++;
	if (choice->member == view->count)
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"no member \"%.40s\" has published its token's answers; see craton status",
			member);
	if (view->meanings.awaited.count)
		return refuse_awaited(context, view->meanings.awaited.list[0]);

	enum err err = meanings_choose(view, choice);
	if (err == ERR_OK && !choice->changed)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "nothing to choose: the token of %s answers none of these "
		                    "calls that %s; see craton status",
		                    member,
		                    choice->is_forced
		                            ? "have another result"
		                            : "have two results, or that no member serves");

	struct id request = get_request_id(context);
	view->meanings.chosen_by = binding_apply(context, &request);

	struct request_source source;
	if (err == ERR_OK)
		err = agreement_write_meanings(context->node, view, since,
		                               source_describe_choice(context, &source),
		                               context->deadline);
	return context_fail_err(context, err, "recording the choice");
}

/* Sets *is_done if the administrator's choice is recorded already, and otherwise proposes it. The
 * choice is recorded if the record carries this request's id (`chosen_by`). So the caller calls
 * again after a proposal, to learn whether it took effect. A client's retry is recognised in the
 * same way. */
static CK_RV try_choice(struct context *context, struct meanings_choice *choice, const char *member,
                        bool *is_done)
{
	uint64_t since = consensus_applied(context->node->consensus);
	struct agreement_view *view;
	enum err err = agreement_view_read(context->node->directory, &view);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' answers");

	*is_done = view->meanings.version && is_own_choice(context, &view->meanings.chosen_by);
	CK_RV rv = *is_done ? CKR_OK : write_choice(context, view, since, choice, member);
	agreement_view_free(view);
	return rv;
}

CK_RV choice_answer(struct context *context, const char *subject, const char *member)
{
	struct consensus *consensus = context->node->consensus;
	size_t size = strcspn(subject, " ");
	struct meanings_choice choice = { .is_forced = strcmp(subject + size, FORCED) == 0 };
	bool is_done = false;
	uint64_t index;

	if ((subject[size] && !choice.is_forced) ||
	    !parse_mechanism(subject, size, &choice.mechanism))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "no mechanism is called \"%.40s\"; give its name as in craton "
		                    "status, its number, or all",
		                    subject);

	CK_RV rv = context_fail_err(context,
	                            consensus_barrier(consensus, context->deadline, &index),
	                            "reading the members' answers");

	for (int i = 0; rv == CKR_OK && !is_done && i <= WRITES_MAX; i++)
		rv = try_choice(context, &choice, member, &is_done);
	if (rv != CKR_OK)
		return rv;

	enum err err = is_done ? consensus_settle(consensus, consensus_applied(consensus),
	                                          context->deadline)
	                       : ERR_BUSY;
	return err == ERR_OK ? context_set_done(context)
	                     : context_fail_err(context, err, "recording the choice");
}
