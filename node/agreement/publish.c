/* The thread that publishes the results of this node's token tests (answers), and records which
 * result counts for the cluster (meanings, see agreement.h). Every node with a token runs it. */
#include "common/base/log/log.h"
#include "node/agreement/agreement_private.h"
#include "node/agreement/meanings.h"
#include "node/propose.h"
#include "store/cluster/members.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PROPOSAL_MS 1000
#define RETRY_MS 500  /* after a turn that left something to do */
#define LOOK_MS 60000 /* between turns when nothing wakes the thread */
/* How long the thread waits for the other members' test results before it records a result that
 * differs from the standard's. One of their tokens may give the standard's result, which is
 * preferred. */
#define FOUNDERS_MS 10000

/* ---- Writing the record */

/* Proposes view->meanings, the test results that count for the cluster, as the next version of
 * their record. The request id is derived from that version. So if several nodes propose the same
 * version, only the first proposal takes effect. */
enum err agreement_write_meanings(struct node *node, struct agreement_view *view, uint64_t since,
                                  Craton__EventSource *source, deadline_ms deadline)
{
	char name[64];
	uint8_t digest[SHA256_SIZE];
	struct id request;
	struct setting_event setting;
	struct buf packed;

	int size = snprintf(name, sizeof name, SETTING_MEANINGS " %" PRIu64,
	                    ++view->meanings.version);
	sha256(&(struct bytes){ name, (size_t)size }, 1, digest);
	memcpy(request.bytes, digest, ID_SIZE);

	buf_init(&packed, AGREEMENT_RECORD_SIZE_MAX);
	enum err err = meanings_pack(&view->meanings, &packed);
	setting_event_init(&setting, SETTING_MEANINGS, packed.data, packed.size);
	setting.event.since = since;
	setting.event.source = source;
	if (err == ERR_OK)
		err = node_propose(node, &request, &setting.event, deadline);

	buf_finish(&packed);
	return err;
}

/* ---- One turn of the thread */

struct publish_turn {
	struct agreement *agreement;
	struct agreement_view *view;
	uint64_t since;   /* the applied index from before the view was read */
	bool has_written; /* true if the turn has proposed a change, which outdates the view */
	bool is_deferred;
};

static enum err publish_own(struct publish_turn *turn)
{
	struct node *node = turn->agreement->node;
	struct member_answers own;
	struct buf packed;
	if (directory_has_removed(node->directory, (uint64_t)node->config->id))
		return ERR_OK;

	buf_init(&packed, AGREEMENT_RECORD_SIZE_MAX);
	enum err err = agreement_take_own(node, &own);
	if (err == ERR_OK)
		err = member_answers_pack(&own, &packed);
	if (err == ERR_OK)
		err = node_publish_record(node, SETTING_ANSWERS, own.id, &packed,
		                          &turn->has_written);

	question_answers_finish(&own.answers);
	buf_finish(&packed);
	return err;
}

/* Lists the ids of this node and of its peers with a token. A witness is left out: it never
 * publishes test results, so the cluster must not wait for them. */
static enum err list_configured(struct node *node, struct member_ids *ids)
{
	struct consensus_status status;
	struct members members;
	consensus_status(node->consensus, &status);
	enum err err = members_read(node->directory, &members);

	member_ids_add(ids, (uint64_t)node->config->id);
	for (size_t i = 0; i < status.peer_count; i++) {
		const Craton__MemberRecord *record = members_find_id(&members,
		                                                     status.peers[i].node.id);
		if (!record || !record->member->is_witness)
			member_ids_add(ids, status.peers[i].node.id);
	}

	members_finish(&members);
	return err;
}

/* Marks the record of results as full, after it has become too big for a setting. The record keeps
 * the results that it had. A call without a recorded result is then served by every member whose
 * token supports it. */
static enum err mark_full(struct publish_turn *turn)
{
	struct node *node = turn->agreement->node;
	struct agreement_view *view;
	enum err err = agreement_view_read(node->directory, &view);
	if (err != ERR_OK)
		return err;

	log_error("node",
	          "meanings not recorded reason=\"the members' tokens answer too many questions\"");
	view->meanings.is_full = true;
	view->meanings.awaited.count = 0;
	err = agreement_write_meanings(node, view, turn->since, NULL, deadline_in(PROPOSAL_MS));

	agreement_view_free(view);
	return err;
}

static enum err record_meanings(struct publish_turn *turn)
{
	struct agreement *agreement = turn->agreement;
	struct member_ids configured = { .count = 0 };
	struct meanings_step step = { &configured,
		                      .is_patient = !agreement->patient_until ||
		                                    !deadline_passed(agreement->patient_until) };
	enum err err = list_configured(agreement->node, &configured);
	if (err == ERR_OK)
		err = meanings_update(turn->view, &step);

	turn->is_deferred = step.is_deferred;
	if (step.is_deferred && !agreement->patient_until)
		agreement->patient_until = deadline_in(FOUNDERS_MS);
	if (err != ERR_OK || !step.has_changed)
		return err;

	turn->has_written = true;
	err = agreement_write_meanings(agreement->node, turn->view, turn->since, NULL,
	                               deadline_in(PROPOSAL_MS));
	return err == ERR_TOO_BIG ? mark_full(turn) : err;
}

/* Proposes at most one change to the directory, the first of these that is due: publishing the test
 * results of this node's token, recording which results count for the cluster, or deleting the
 * results of removed members. Applying the change wakes the thread again for the next one. */
static enum err write_due(struct publish_turn *turn, bool is_surveyed)
{
	enum err err = agreement_view_read(turn->agreement->node->directory, &turn->view);
	if (err != ERR_OK || !turn->view->is_kept || turn->agreement->node->is_below_floor)
		return err;

	if (is_surveyed)
		err = publish_own(turn);
	if (err == ERR_OK && !turn->has_written)
		err = record_meanings(turn);

	if (err != ERR_OK || turn->has_written)
		return err;
	return node_clear_records(turn->agreement->node, SETTING_ANSWERS, turn->view->removed.list,
	                          turn->view->removed.count, &turn->has_written);
}

int64_t agreement_take_turn(void *context)
{
	struct agreement *agreement = context;
	struct publish_turn turn = { .agreement = agreement,
		                     .since = consensus_applied(agreement->node->consensus) };
	bool is_surveyed = agreement_is_surveyed(agreement);
	uint8_t digest[SHA256_SIZE];

	enum err err = agreement_view_digest(agreement->node->directory, digest);
	if (err == ERR_OK && memcmp(digest, agreement->seen, sizeof digest) == 0)
		return LOOK_MS;

	if (err == ERR_OK)
		err = write_due(&turn, is_surveyed);
	agreement_view_free(turn.view);
	if (err != ERR_OK || turn.has_written || turn.is_deferred)
		return RETRY_MS;

	if (is_surveyed)
		memcpy(agreement->seen, digest, sizeof digest);
	return LOOK_MS;
}
