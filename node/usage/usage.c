/* The node proposes one batch of audit records at a time, and one event of that batch at a time.
 * The directory recognises a repeated event only if it is the node's last one, or an earlier one of
 * the same batch (store/apply/usage.c). So an event that may or may not have been applied must be
 * proposed again before any other, also after a restart. */
#include "node/usage/usage.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "common/base/wait.h"
#include "node/propose.h"
#include "node/usage/batch.h"
#include "node/usage/spool.h"
#include "store/audit.h"
#include "store/level.h"
#include "store/object/partition.h"
#include "common/messages/bytes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The longest time for which the thread waits for its events to be committed. Stopping the node may
 * be delayed by this time. */
#define TURN_MS 1000
#define RETRY_MS 2000
#define STOP_MS 200
#define SAVE_MS 1000 /* the least time between two saves of the uses without contact */
#define DISK_FREE_MIN (UINT64_C(2) << 20) /* bytes */

struct usage {
	struct node *node;
	struct sums *sums;
	struct routine *routine;
	deadline_ms first_turn;
	atomic_bool is_urgent;

	/* True if a call with usage_call.is_cut_off is not on the disk yet, and the time from which
	 * the thread may save it. */
	atomic_bool has_unsaved_use;
	deadline_ms next_save;

	atomic_size_t batch_sums; /* the number of sums in `batch`; 0 if it is from a file */
	pthread_mutex_t lock;
	pthread_cond_t released;

	/* True while a thread works on the batch. `lock` guards this flag. Only the thread that has
	 * set it may use the fields below. */
	bool is_claimed;
	struct buf batch;
	size_t applied_size; /* the size of the batch's events that are applied already */
	char *file;          /* the batch's file in the spool, or NULL */

	/* The file in the spool that the next save of the uses without contact replaces. It is
	 * empty if there is none. */
	struct path saved_uses;
};

static bool claim_batch(struct usage *usage, deadline_ms deadline)
{
	pthread_mutex_lock(&usage->lock);
	while (usage->is_claimed) {
		if (!wait_until(&usage->released, &usage->lock, deadline))
			break;
	}

	bool is_free = !usage->is_claimed;
	usage->is_claimed = true;
	pthread_mutex_unlock(&usage->lock);
	return is_free;
}

static void release_batch(struct usage *usage)
{
	pthread_mutex_lock(&usage->lock);
	usage->is_claimed = false;
	pthread_cond_broadcast(&usage->released);
	pthread_mutex_unlock(&usage->lock);
}

static void clear_batch(struct usage *usage)
{
	buf_finish(&usage->batch);
	buf_init(&usage->batch, BATCH_SIZE_MAX);
	free(usage->file);
	usage->file = NULL;
	usage->applied_size = 0;
	atomic_store(&usage->batch_sums, 0);
}

/* ---- proposing */

/* Returns ERR_OK if audit events may be proposed now, ERR_TIMEOUT if no leader is known, and
 * ERR_BUSY if a voter's disk is nearly full. If the disk filled up, that voter would suspend
 * consensus and lose its lease. Mere counts of key uses must not cause that. */
static enum err check_cluster(struct node *node)
{
	if (!node->consensus || !(consensus_has_majority(node->consensus) || node_has_leader(node)))
		return ERR_TIMEOUT;

	struct space_disk least = space_measure_least(node);
	if (*least.name && least.free < DISK_FREE_MIN)
		return ERR_BUSY;
	return ERR_OK;
}

static enum err propose_event(struct node *node, const Craton__UsageCounted *counted,
                              deadline_ms deadline)
{
	Craton__UsageCounted own = *counted;
	Craton__Event event = EVENT_OF(USAGE_COUNTED, usage_counted, &own);
	struct request_record record;

	struct id request = batch_get_request(counted);
	if (directory_request(node->directory, &request, &record) == ERR_OK)
		return ERR_OK;

	own.node = node->config->name;
	own.node_id = (uint64_t)node->config->id;
	own.sent_ms = clock_wall_ms();

	if (deadline_passed(deadline))
		return ERR_TIMEOUT;
	enum err err = check_cluster(node);
	if (err != ERR_OK)
		return err;

	return node_propose(node, &request, &event, deadline);
}

static enum err propose_next_event(struct usage *usage, deadline_ms deadline)
{
	struct cursor cursor = cursor_over(usage->batch.data + usage->applied_size,
	                                   usage->batch.size - usage->applied_size);
	size_t size;
	const uint8_t *packed = cursor_block(&cursor, &size);

	Craton__UsageCounted *counted = NULL;
	if (packed)
		counted = craton__usage_counted__unpack(NULL, size, packed);
	if (!counted)
		return usage->file ? ERR_DAMAGED : ERR_NO_MEMORY;

	enum err err = propose_event(usage->node, counted, deadline);
	craton__usage_counted__free_unpacked(counted, NULL);
	if (err == ERR_OK)
		usage->applied_size = usage->batch.size - cursor.size;
	return err;
}

/* Deletes a spool file that cannot be proposed, so that it does not block the files after it. Its
 * audit records are lost. */
static enum err drop_file(struct usage *usage, enum err why)
{
	log_warn("node", "pending audit records dropped file=%s err=%s", usage->file,
	         err_name(why));
	return file_unlink(usage->file);
}

static enum err finish_batch(struct usage *usage, deadline_ms deadline)
{
	enum err err = ERR_OK;
	while (err == ERR_OK && usage->applied_size < usage->batch.size)
		err = propose_next_event(usage, deadline);

	if (usage->file && (err == ERR_DAMAGED || err == ERR_TOO_BIG))
		err = drop_file(usage, err);
	else if (usage->file && err == ERR_OK)
		err = file_unlink(usage->file);

	if (err == ERR_OK)
		clear_batch(usage);
	return err;
}

/* Proposes the events in the first file of the spool (the queue of audit records on disk), and
 * deletes that file. Returns ERR_NOT_FOUND if the spool is empty. It also returns ERR_NOT_FOUND if
 * the spool cannot be listed, so that the caller still proposes the counts that are in memory. */
static enum err propose_first_file(struct usage *usage, deadline_ms deadline)
{
	enum err err = spool_find_first(usage->node->config->state_folder, &usage->file);
	if (err == ERR_IO)
		log_warn("node", "pending audit records unreadable folder=%s/" SPOOL_FOLDER,
		         usage->node->config->state_folder);
	if (err != ERR_OK)
		return err == ERR_IO ? ERR_NOT_FOUND : err;

	err = spool_read(usage->file, &usage->batch);
	if (err == ERR_OK)
		return finish_batch(usage, deadline);

	if (err != ERR_NO_MEMORY)
		err = drop_file(usage, err);
	clear_batch(usage);
	return err;
}

static void pack_sums(struct usage *usage, int64_t keep_ms)
{
	size_t count = batch_pack_sums(&usage->batch, sums_take(usage->sums, keep_ms));
	atomic_store(&usage->batch_sums, count);

	/* A later save would lack these sums, so it must not replace the file that has them. */
	*usage->saved_uses.text = '\0';
	if (!usage->batch.failed)
		return;

	log_warn("node", "audit sums lost sums=%zu err=%s", count, err_name(ERR_NO_MEMORY));
	clear_batch(usage);
}

/* Proposes all waiting audit records: the unfinished batch, then the files in the spool, and then
 * the sums (counts of similar calls). The sums stay in their table until the cluster can accept
 * them. The table bounds their memory by merging them, which is impossible once they are packed
 * into a batch. */
static enum err propose_waiting(struct usage *usage, int64_t keep_ms, deadline_ms deadline)
{
	enum err err = finish_batch(usage, deadline);
	while (err == ERR_OK)
		err = propose_first_file(usage, deadline);
	if (err != ERR_NOT_FOUND)
		return err;

	if (!sums_get_totals(usage->sums).waiting)
		return ERR_OK;
	err = check_cluster(usage->node);
	if (err != ERR_OK)
		return err;

	pack_sums(usage, keep_ms);
	return finish_batch(usage, deadline);
}

static enum err claim_and_propose(struct usage *usage, int64_t keep_ms, deadline_ms deadline)
{
	if (usage->node->is_below_floor)
		return ERR_OK;
	if (!claim_batch(usage, deadline))
		return ERR_TIMEOUT;

	enum err err = propose_waiting(usage, keep_ms, deadline);
	release_batch(usage);
	return err;
}

enum err usage_flush(struct usage *usage, deadline_ms deadline)
{
	return claim_and_propose(usage, 0, deadline);
}

/* Proposes the waiting records, and returns the time in milliseconds until that is due again.
 * Unless a record is urgent, nothing is proposed in the first minute after the start, so that the
 * node has caught up by then. */
static int64_t propose_records(struct usage *usage)
{
	bool is_urgent = atomic_exchange(&usage->is_urgent, false);
	if (!is_urgent && !deadline_passed(usage->first_turn))
		return deadline_left(usage->first_turn);

	int64_t now_ms = clock_wall_ms();
	if (claim_and_propose(usage, now_ms, deadline_in(TURN_MS)) == ERR_OK)
		return MINUTE_MS - now_ms % MINUTE_MS;

	atomic_store(&usage->is_urgent, true);
	return RETRY_MS;
}

/* Tells the cluster that this node cannot use the keys that are destroyed so far, and has reported
 * all its uses of them (store/object/partition.h). */
static enum err confirm_destructions(struct usage *usage)
{
	struct node *node = usage->node;
	struct setting_name name = setting_name_member(SETTING_CONFIRMED,
	                                               (uint64_t)node->config->id);
	deadline_ms deadline = deadline_in(TURN_MS);
	struct setting_event setting;
	char index[24];

	/* At this index the keys have left the key cache too. */
	snprintf(index, sizeof index, "%" PRIu64, consensus_applied(node->consensus));

	enum err err = check_cluster(node);
	if (err == ERR_OK)
		err = usage_flush(usage, deadline);
	if (err != ERR_OK)
		return err;

	setting_event_init(&setting, name.text, index, strlen(index));
	return node_propose(node, nullptr, &setting.event, deadline);
}

/* Returns the time in milliseconds until a confirmation may be due. */
static int64_t confirm_if_due(struct usage *usage)
{
	struct node *node = usage->node;
	int64_t wait_ms;
	if (!node->token)
		return MINUTE_MS;

	if (directory_confirmation_wait(node->directory, (uint64_t)node->config->id, &wait_ms) !=
	    ERR_OK)
		return RETRY_MS;
	if (wait_ms)
		return wait_ms;

	/* A confirmation changes a setting, which wakes this thread again. */
	return confirm_destructions(usage) == ERR_OK ? MINUTE_MS : RETRY_MS;
}

/* Writes the last uses without contact to the spool, in place of the earlier file with them. */
static enum err write_uses(struct usage *usage)
{
	const char *folder = usage->node->config->state_folder;
	int64_t order_us = clock_wall_us();
	struct sum *uses;
	struct buf batch;
	buf_init(&batch, BATCH_SIZE_MAX);

	batch.failed = !sums_copy_cut_off(usage->sums, &uses);
	bool is_needed = batch_pack_sums(&batch, uses) || batch.failed;
	enum err err = is_needed ? spool_add(folder, order_us, &batch) : ERR_OK;

	if (is_needed && err == ERR_OK) {
		/* A file that stays only reports the same uses twice. */
		if (*usage->saved_uses.text)
			(void)file_unlink(usage->saved_uses.text);
		usage->saved_uses = spool_name_file(folder, order_us, &batch);
	}

	buf_finish(&batch);
	return err;
}

/* A node that is cut off may be killed before it can report that it has encrypted with a key. It
 * does not know when that key was destroyed, so it keeps the time of the last use on its disk.
 * Returns the time in milliseconds until the next save may be due. */
static int64_t save_if_due(struct usage *usage)
{
	if (!usage->has_unsaved_use)
		return MINUTE_MS;
	if (!deadline_passed(usage->next_save))
		return deadline_left(usage->next_save);
	if (!claim_batch(usage, deadline_in(TURN_MS)))
		return SAVE_MS;

	usage->has_unsaved_use = false;
	if (write_uses(usage) != ERR_OK)
		usage->has_unsaved_use = true;
	release_batch(usage);

	usage->next_save = deadline_in(SAVE_MS);
	return SAVE_MS;
}

static int64_t choose_earlier(int64_t a_ms, int64_t b_ms)
{
	return a_ms < b_ms ? a_ms : b_ms;
}

/* One run of the thread. Returns the time in milliseconds until the next. */
static int64_t run_turn(void *context)
{
	int64_t pause_ms = save_if_due(context);
	pause_ms = choose_earlier(pause_ms, propose_records(context));
	return choose_earlier(pause_ms, confirm_if_due(context));
}

/* ---- start and stop */

struct usage *usage_create(struct node *node)
{
	struct usage *usage = calloc(1, sizeof *usage);
	if (!usage)
		return NULL;

	usage->node = node;
	usage->first_turn = deadline_in(MINUTE_MS);
	pthread_mutex_init(&usage->lock, NULL);
	pthread_cond_init(&usage->released, NULL);
	buf_init(&usage->batch, BATCH_SIZE_MAX);

	spool_sweep(node->config->state_folder);
	usage->sums = sums_create();
	usage->routine = routine_create("usage", run_turn, usage);
	if (usage->sums && usage->routine)
		return usage;

	usage_destroy(usage);
	return NULL;
}

bool usage_start(struct usage *usage)
{
	return routine_start(usage->routine);
}

static void save_batch(struct usage *usage, int64_t order_us)
{
	enum err err = ERR_OK;
	if (usage->batch.size && !usage->file)
		err = spool_add(usage->node->config->state_folder, order_us, &usage->batch);
	if (err != ERR_OK)
		log_warn("node", "audit sums lost sums=%zu err=%s", atomic_load(&usage->batch_sums),
		         err_name(err));

	clear_batch(usage);
}

void usage_stop(struct usage *usage, deadline_ms deadline)
{
	if (!usage)
		return;

	routine_stop(usage->routine);
	deadline_ms soon = deadline_in(STOP_MS);
	if (soon < deadline)
		deadline = soon;
	if (usage_flush(usage, deadline) == ERR_OK)
		return;

	if (!claim_batch(usage, deadline))
		return;

	/* Save the unfinished batch at position 0 of the spool, so that it is proposed first after
	 * the restart. Some of its events may have been applied already, and the directory
	 * recognises them as repeats only if no other batch of this node comes in between. */
	save_batch(usage, 0);
	pack_sums(usage, 0);
	save_batch(usage, clock_wall_us());
	release_batch(usage);
}

void usage_destroy(struct usage *usage)
{
	if (!usage)
		return;

	routine_destroy(usage->routine);
	sums_destroy(usage->sums);
	clear_batch(usage);
	pthread_cond_destroy(&usage->released);
	pthread_mutex_destroy(&usage->lock);
	free(usage);
}

/* ---- counting */

static void request_turn(struct usage *usage)
{
	atomic_store(&usage->is_urgent, true);
	routine_wake(usage->routine);
}

void usage_wake(struct usage *usage)
{
	if (usage)
		routine_wake(usage->routine);
}

void usage_count(struct usage *usage, const struct usage_call *call)
{
	bool is_crowded = sums_add(usage->sums, call, clock_wall_ms());
	if (is_crowded)
		request_turn(usage);
	if (call->is_cut_off && !atomic_exchange(&usage->has_unsaved_use, true))
		routine_wake(usage->routine);
}

enum err usage_spool_change(struct usage *usage, const struct usage_call *call, const char *label,
                            bool is_limited)
{
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.client = wire_text(call->client);
	record.origin = wire_text(call->origin);
	record.program = wire_text(call->program);
	record.action = wire_text(call->action);
	record.detail = wire_text(call->detail);
	record.outcome = wire_text(call->failure);
	record.label = wire_text(label);

	enum err err = spool_add_change(usage->node->config->state_folder, &record, is_limited);
	if (err == ERR_OK)
		request_turn(usage);
	return err;
}

enum err usage_commit_change(struct usage *usage, const Craton__AuditRecord *record,
                             const struct id *request, deadline_ms deadline)
{
	enum err err = spool_add_request(usage->node->config->state_folder, record, request);
	if (err != ERR_OK)
		return err;

	/* Another thread or node may commit the record, so the result of this attempt is ignored,
	 * and the request id is looked up in the directory instead. */
	struct request_record applied;
	(void)claim_and_propose(usage, clock_wall_ms(), deadline);
	if (directory_request(usage->node->directory, request, &applied) == ERR_OK)
		return ERR_OK;

	request_turn(usage);
	return ERR_TIMEOUT;
}

void usage_record_change(struct usage *usage, const struct usage_call *call, const char *label)
{
	if (usage_spool_change(usage, call, label, true) != ERR_OK)
		usage_count(usage, call);
}

struct sums_totals usage_get_totals(struct usage *usage)
{
	struct sums_totals totals = sums_get_totals(usage->sums);
	totals.waiting += atomic_load(&usage->batch_sums);
	return totals;
}
