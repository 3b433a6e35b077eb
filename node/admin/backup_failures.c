#include "node/admin/backup_failures.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/log/log.h"
#include "common/messages/bytes.h"
#include "node/config/config.h"
#include "node/propose.h"
#include "store/cluster/backup_mark.h"
#include "store/level.h"
#include "store/transfer/refounding.h"
#include <stdio.h>
#include <string.h>

#define RENEWAL_MS (INT64_C(60) * 60 * 1000)
#define HOST_SIZE 128

/* ---- Reading */

/* A report is current if it is of this era, and dated less than `age_max_ms` from now in either
 * direction. Otherwise one from a clock that was far ahead would stay until that time. */
static bool is_current(struct node *node, const Craton__BackupFailure *failure, int64_t age_max_ms)
{
	int64_t now_ms = clock_wall_ms();
	return failure->era == directory_era(node->directory) &&
	       failure->reported_ms > now_ms - age_max_ms &&
	       failure->reported_ms < now_ms + age_max_ms;
}

struct failure_listing {
	struct node *node;
	Craton__Status *status;
};

/* The loss of the latest backup is shown at any age, because it remains even if its job no longer
 * runs. */
static bool needs_attention(struct node *node, const Craton__BackupFailure *failure,
                            uint64_t backup_index)
{
	bool has_lost_latest = failure->lost_index && failure->lost_index == backup_index;
	return has_lost_latest || is_current(node, failure, BACKUP_FAILURE_SHOWN_MS);
}

static enum err add_failure(void *context, const char *key, void *failure)
{
	struct failure_listing *listing = context;
	Craton__Status *status = listing->status;
	(void)key;

	bool is_shown = status->n_backup_failures < BACKUP_FAILURES_MAX &&
	                needs_attention(listing->node, failure, status->backup_index);
	if (is_shown && ARRAY_APPEND(status->backup_failures, status->n_backup_failures, failure))
		return ERR_OK;

	craton__backup_failure__free_unpacked(failure, NULL);
	return is_shown ? ERR_NO_MEMORY : ERR_OK;
}

enum err backup_failures_describe(struct node *node, Craton__Status *status)
{
	return directory_records(node->directory, SETTING_BACKUP_FAILURE, add_failure,
	                         &(struct failure_listing){ node, status });
}

/* ---- One job's record */

static struct setting_name name_record(const struct context *context)
{
	const char *client = context->client->name;
	uint8_t is_follower = context->request->backup_end->is_follower != 0;
	uint8_t digest[SHA256_SIZE];
	sha256((struct bytes[]){ { &is_follower, 1 }, { client, strlen(client) } }, 2, digest);

	struct cursor cursor = cursor_over(digest, sizeof digest);
	return setting_name_member(SETTING_BACKUP_FAILURE, cursor_u64(&cursor));
}

/* Returns NULL if the job has no recorded failure. The caller frees the message. */
static Craton__BackupFailure *read_record(const struct context *context)
{
	Craton__BackupFailure *failure = NULL;
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);

	enum err err = directory_setting(context->node->directory, name_record(context).text,
	                                 &value);
	if (err == ERR_OK && value.size)
		failure = craton__backup_failure__unpack(NULL, value.size, value.data);
	buf_finish(&value);
	return failure;
}

/* The event needs no request id, because applying it twice does no harm. */
static CK_RV write_record(struct context *context, const void *value, size_t size)
{
	struct setting_name name = name_record(context);
	struct setting_event event;
	setting_event_init(&event, name.text, value, size);

	enum err err = node_propose(context->node, NULL, &event.event, context->deadline);
	return context_fail_err(context, err, "recording the state of the backup job");
}

/* Returns true if the job may have lost the cluster's latest backup, at `backup_index`. `last` is
 * the job's earlier record, or NULL. A backup that was saved while the job kept failing is not in
 * doubt, unless the job's folder has lost more since. After a pause in the reports, the folder may
 * have been back, and have received that backup. */
static bool may_have_lost(struct node *node, const Craton__BackupFailure *failure,
                          const Craton__BackupFailure *last, uint64_t backup_index)
{
	if (failure->kept_index >= backup_index)
		return false;
	if (!last || !is_current(node, last, 2 * RENEWAL_MS))
		return true;
	return last->lost_index == backup_index || failure->kept_index < last->kept_index;
}

/* Sets failure->lost_index, and returns true if the job's record says the same as `failure`. */
static bool merge_with_record(const struct context *context, uint64_t backup_index,
                              Craton__BackupFailure *failure)
{
	Craton__BackupFailure *last = read_record(context);
	failure->lost_index = may_have_lost(context->node, failure, last, backup_index)
	                              ? backup_index
	                              : 0;

	bool is_same = last && is_current(context->node, last, RENEWAL_MS) &&
	               strcmp(last->cause, failure->cause) == 0 &&
	               last->kept_index == failure->kept_index &&
	               last->lost_index == failure->lost_index;
	craton__backup_failure__free_unpacked(last, NULL);
	return is_same;
}

static void describe_host(const struct context *context, char host[HOST_SIZE])
{
	const char *origin = context->client->origin;
	const char *port = strrchr(origin, ':');
	if (context->client->certificate && port)
		snprintf(host, HOST_SIZE, "%.*s", (int)(port - origin), origin);
	else
		snprintf(host, HOST_SIZE, "the host of node %s", context->node->config->name);
}

CK_RV backup_failures_record(struct context *context)
{
	const Craton__BackupEnd *request = context->request->backup_end;
	char cause[BACKUP_FAILURE_CAUSE_SIZE], host[HOST_SIZE];
	escape_controls(cause, sizeof cause, request->failure);

	struct backup_mark mark;
	enum err err = directory_backup_mark(context->node->directory, &mark);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the record of the last backup");

	Craton__BackupFailure failure = CRATON__BACKUP_FAILURE__INIT;
	describe_host(context, host);
	failure.client = context->client->name;
	failure.host = host;
	failure.is_follower = request->is_follower;
	failure.cause = cause;
	failure.reported_ms = clock_wall_ms();
	failure.era = directory_era(context->node->directory);
	failure.kept_index = request->era == failure.era ? request->index : 0;
	if (merge_with_record(context, mark.backup_index, &failure))
		return CKR_OK;

	struct buf packed;
	buf_init(&packed, SETTING_SIZE_MAX);
	CK_RV rv = wire_pack_into(&failure.base, &packed)
	                   ? write_record(context, packed.data, packed.size)
	                   : CKR_HOST_MEMORY;
	buf_finish(&packed);

	if (rv == CKR_OK)
		log_warn("node", "backup job failing client=%s origin=%s reason=\"%s\"",
		         context->client->name, context->client->origin, cause);
	return rv;
}

CK_RV backup_failures_clear(struct context *context)
{
	Craton__BackupFailure *last = read_record(context);
	if (!last)
		return CKR_OK;

	uint64_t lost_index = last->lost_index;
	craton__backup_failure__free_unpacked(last, NULL);

	/* A resumed backup may be older than the lost one, and then does not replace it. */
	struct backup_mark mark;
	enum err err = directory_backup_mark(context->node->directory, &mark);
	if (err != ERR_OK || (lost_index && lost_index == mark.backup_index))
		return context_fail_err(context, err, "reading the record of the last backup");
	return write_record(context, "", 0);
}
