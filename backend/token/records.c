#include "backend/token/records.h"
#include "backend/token/marker.h"
#include "backend/token/token_private.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- runs */

#define RUNS_LABEL RESERVED_LABEL_RUNS

enum err run_count_read(struct token *token, struct run_count *out, struct complaint *complaint)
{
	struct marker marker;
	token_service_begin(token, TOKEN_WORK_SHORT);
	CK_RV rv = marker_read(token_functions(token), token_keeper(token), RUNS_LABEL, &marker);
	token_service_end(token);

	*out = (struct run_count){ marker.id, marker.number };
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(token_module(token), complaint,
	                                      "the node's run counter can't be read", rv);
}

enum err run_count_write(struct token *token, const struct run_count *count,
                         struct complaint *complaint)
{
	token_service_begin(token, TOKEN_WORK_SHORT);
	CK_RV rv = marker_write(token_module(token), token_keeper(token), RUNS_LABEL,
	                        &(struct marker){ count->folder, count->runs });
	token_service_end(token);

	return rv == CKR_OK ? ERR_OK
	                    : module_complain(token_module(token), complaint,
	                                      "it can't store the node's run counter", rv);
}

/* ---- the cluster */

/* The label of the token object that records the id of the token's cluster. The object also holds a
 * number, which starts at 1 and rises each time the record is replaced. */
#define CLUSTER_LABEL RESERVED_LABEL_CLUSTER

static const struct id unknown_cluster = { { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
	                                     0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff } };

static enum err judge_result(struct token *token, CK_RV rv, struct complaint *complaint)
{
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(token_module(token), complaint,
	                                      "it can't keep the record of its cluster", rv);
}

/* Reads the id of the cluster in which the token has served. With a new state folder (`is_fresh`),
 * a missing record is created. A token that has a count of starts but no record has served under
 * release 0.2.0, which wrote no record, so it gets `unknown_cluster`. Any other token gets an id of
 * zero. That is written before the first count of starts, so that a node which is killed while it
 * founds a cluster is not mistaken for one of release 0.2.0. */
enum err cluster_record_open(struct token *token, bool is_fresh, struct id *cluster,
                             struct complaint *complaint)
{
	struct run_count count = { .runs = 0 };
	struct marker record;
	bool has_run = is_fresh && run_count_read(token, &count, complaint) == ERR_OK && count.runs;

	token_service_begin(token, TOKEN_WORK_SHORT);
	CK_RV rv = marker_read(token_functions(token), token_keeper(token), CLUSTER_LABEL, &record);
	if (rv == CKR_OK && is_fresh && !record.number) {
		record = (struct marker){ .id = has_run ? unknown_cluster : (struct id){ { 0 } },
			                  .number = 1 };
		rv = marker_write(token_module(token), token_keeper(token), CLUSTER_LABEL, &record);
	}
	token_service_end(token);

	*cluster = rv == CKR_OK ? record.id : (struct id){ { 0 } };
	return judge_result(token, rv, complaint);
}

enum err cluster_record_write(struct token *token, const struct id *cluster,
                              struct complaint *complaint)
{
	struct marker record;
	CK_SESSION_HANDLE session;
	CK_RV rv = token_keeper_enter(token, &session);
	if (rv != CKR_OK)
		return judge_result(token, rv, complaint);

	rv = marker_read(token_functions(token), session, CLUSTER_LABEL, &record);
	if (rv == CKR_OK && (!record.number || !id_equal(&record.id, cluster)))
		rv = marker_write(token_module(token), session, CLUSTER_LABEL,
		                  &(struct marker){ *cluster, record.number + 1 });
	token_keeper_leave(token);
	return judge_result(token, rv, complaint);
}

void cluster_record_text(const struct id *cluster, char text[ID_TEXT_SIZE])
{
	if (id_equal(cluster, &unknown_cluster))
		snprintf(text, ID_TEXT_SIZE, "unknown");
	else
		id_text(cluster, text);
}

/* ---- the era */

#define ERA_LABEL RESERVED_LABEL_ERA
/* The era is a number that grows with each restore or recovery of the cluster. A recorded era above
 * this value is ignored as damaged, because it would leave too few numbers for the Raft log. */
#define ERA_MAX (INT64_MAX / 4)

/* The record's id is a hash of the cluster's id and the era, so one wrong bit cannot make it a
 * later era of that cluster. Release 0.6.0 and earlier ones write zero, and ignore it. */
static struct marker mark_era(const struct id *cluster, uint64_t era)
{
	struct marker record = { .number = era };
	uint8_t hash[SHA256_SIZE];
	char text[sizeof "18446744073709551615"];

	int size = snprintf(text, sizeof text, "%" PRIu64, era);
	sha256((struct bytes[]){ { cluster->bytes, ID_SIZE }, { text, (size_t)size } }, 2, hash);
	memcpy(record.id.bytes, hash, ID_SIZE);
	return record;
}

static enum err judge_era_result(struct token *token, CK_RV rv, struct complaint *complaint)
{
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(token_module(token), complaint,
	                                      "it can't keep the record of its era", rv);
}

static bool is_outdated_by(const struct marker *record, const struct marker *next)
{
	if (next->number == record->number)
		return !id_equal(&next->id, &record->id);
	return next->number > record->number;
}

/* Reads the record into *before, and replaces it if `next` outdates it. `next` may be NULL. */
static enum err update_era(struct token *token, const struct marker *next, struct marker *before,
                           struct complaint *complaint)
{
	CK_SESSION_HANDLE session;
	*before = (struct marker){ .number = 0 };
	CK_RV rv = token_keeper_enter(token, &session);
	if (rv != CKR_OK)
		return judge_era_result(token, rv, complaint);

	rv = marker_read(token_functions(token), session, ERA_LABEL, before);
	if (before->number > ERA_MAX)
		before->number = 0;
	if (rv == CKR_OK && next && is_outdated_by(before, next))
		rv = marker_write(token_module(token), session, ERA_LABEL, next);

	token_keeper_leave(token);
	return judge_era_result(token, rv, complaint);
}

enum err era_record_read(struct token *token, uint64_t *era, struct complaint *complaint)
{
	struct marker record;
	enum err err = update_era(token, nullptr, &record, complaint);
	*era = record.number;
	return err;
}

enum err era_record_read_own(struct token *token, const struct id *cluster, uint64_t *era,
                             struct complaint *complaint)
{
	struct marker record;
	enum err err = update_era(token, nullptr, &record, complaint);

	struct marker own = mark_era(cluster, record.number);
	*era = id_equal(&record.id, &own.id) ? record.number : 0;
	return err;
}

enum err era_record_raise(struct token *token, const struct id *cluster, uint64_t era,
                          struct complaint *complaint)
{
	struct marker before, next = mark_era(cluster, era);
	return era ? update_era(token, &next, &before, complaint) : ERR_OK;
}

enum err era_record_disown(struct token *token, struct complaint *complaint)
{
	struct marker record;

	token_service_begin(token, TOKEN_WORK_SHORT);
	CK_RV rv = marker_read(token_functions(token), token_keeper(token), ERA_LABEL, &record);
	if (rv == CKR_OK && !id_is_zero(&record.id))
		rv = marker_write(token_module(token), token_keeper(token), ERA_LABEL,
		                  &(struct marker){ .number = record.number });
	token_service_end(token);

	return judge_era_result(token, rv, complaint);
}

/* ---- all records */

const char *const token_record_labels[TOKEN_RECORD_COUNT] = { RUNS_LABEL, CLUSTER_LABEL,
	                                                      ERA_LABEL };

CK_RV token_records_find_service(struct token *token, CK_SESSION_HANDLE session, bool *has_served)
{
	struct marker runs, cluster, era;
	CK_RV rv = marker_read(token_functions(token), session, RUNS_LABEL, &runs);
	if (rv == CKR_OK)
		rv = marker_read(token_functions(token), session, CLUSTER_LABEL, &cluster);
	if (rv == CKR_OK)
		rv = marker_read(token_functions(token), session, ERA_LABEL, &era);

	/* The token has served in a cluster if it has a count of starts, an era or a cluster id. A
	 * cluster record with an id of zero proves nothing, because a repeated `craton spare
	 * create` leaves one in a spare token. */
	*has_served = rv == CKR_OK && (runs.number || era.number || !id_is_zero(&cluster.id));
	return rv;
}
