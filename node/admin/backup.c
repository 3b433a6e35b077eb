/* Handlers that begin, download and finish a backup (node/backup/backups.h). A backup follower is a
 * client that runs `craton backup follow` (followers.h). */
#include "node/backup/backups.h"
#include "node/admin/backup_failures.h"
#include "node/admin/followers.h"
#include "node/admin/settings.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "store/level.h"
#include "store/transfer/refounding.h"
#include "store/cluster/former_domains.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BACKUP_ACT "save the backup"
#define CLOCKS_APART_MS (60 * 60 * 1000ll) /* the most by which two nodes' clocks may differ */

static bool read_id(struct context *context, const ProtobufCBinaryData *bytes, struct id *id)
{
	if (id_from_bytes(id, bytes->data, bytes->len))
		return true;
	context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "a backup id must have %d bytes",
	             ID_SIZE);
	return false;
}

/* Catches up with the cluster, so that the backup has every change that was confirmed to a client.
 * A node that has lost contact or knows no leader skips this and backs up what it has, because it
 * may be the last node left. It never skips it for `craton backup follow`, which relies on each
 * backup being current. */
static CK_RV catch_up(struct context *context)
{
	struct node *node = context->node;
	if (!context->request->backup_begin->is_follower &&
	    (contact_is_lost(node) || !node_has_leader(node)))
		return CKR_OK;

	enum err err = context_catch_up(context, NODE_ELECTIONS_MS(node));
	if (err == ERR_TIMEOUT)
		contact_note_timeout(node);
	return context_fail_err(context, err, "catching up before the backup");
}

/* Queues a new backup. This needs a working token, which authenticates the file. Polling and
 * downloading an existing backup do not. */
static CK_RV begin(struct context *context, const struct id *id)
{
	const Craton__BackupBegin *request = context->request->backup_begin;
	enum node_state state = node_state(context->node);
	if (state != NODE_SERVING)
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
		                    "the node's state is \"%s\", and a backup needs a working "
		                    "token; see craton status",
		                    node_state_name(state));

	CK_RV rv = catch_up(context);
	if (rv == CKR_OK)
		rv = contact_heed_minority(context, CRATON__FAULT__FAULT_REFUSED, BACKUP_ACT);
	if (rv == CKR_OK && request->is_follower)
		rv = followers_record(context);

	if (rv != CKR_OK || backups_add(context->node->backups, id, request->is_follower) == ERR_OK)
		return rv;

	return context_fail(context, CRATON__FAULT__FAULT_BUSY,
	                    "%d backups on this node have not been fetched yet; try again when "
	                    "they are fetched or have expired",
	                    BACKUPS_MAX);
}

CK_RV answer_backup_begin(struct context *context)
{
	struct backup_state state = { .size = 0 };
	struct complaint why = { "" };
	struct id id;
	if (!read_id(context, &context->request->backup_begin->id, &id))
		return CKR_FUNCTION_FAILED;

	enum err err = backups_look(context->node->backups, &id, &state, &why);
	if (err == ERR_NOT_FOUND && begin(context, &id) != CKR_OK)
		return CKR_FUNCTION_FAILED;
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "no backup: %s",
		                    *why.text ? why.text : err_name(err));

	Craton__BackupState *body = REPLY_BODY(context->reply, BACKUP_STATE, backup_state);
	if (!body)
		return CKR_HOST_MEMORY;
	body->objects = state.objects;
	body->objects_written = state.objects_written;
	body->size = state.size;
	return CKR_OK;
}

/* Returns true if the request needs neither a log line nor an audit record. That holds for the
 * successful requests of `craton backup follow`, for which a single audit record is written each
 * hour. */
static bool is_covered(const struct audit *audit, bool is_follower)
{
	return is_follower && audit->result == AUDIT_OK;
}

/* Returns true if the request should be logged, and writes the backup's id to `id`. A client polls
 * a backup and reads it in pieces, so only the first successful request on a connection is logged.
 * `last` holds the id that the connection has logged last. */
static bool claim_backup_line(const struct audit *audit, const ProtobufCBinaryData *backup,
                              char id[ID_TEXT_SIZE], char last[ID_TEXT_SIZE])
{
	audit_format_hex(id, ID_TEXT_SIZE, backup);
	if (audit->result != AUDIT_OK)
		return true;

	bool is_first = strcmp(id, last) != 0;
	memcpy(last, id, ID_TEXT_SIZE);
	return is_first;
}

void audit_backup_begin(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	const Craton__BackupBegin *request = audit->request->backup_begin;
	if (is_covered(audit, request->is_follower) ||
	    !claim_backup_line(audit, &request->id, id, audit->client->backup_begun))
		return;

	log_audit(audit, "begin backup backup=%s", id);
	audit_note_change(audit, "backup.begin", id, NULL);
}

/* Writes the audit record of a download before any data is sent. One record for each connection and
 * backup is enough, so it is skipped once audit_backup_read has noted the id in
 * client->backup_read. If the record cannot be written, the request fails with a fault that makes
 * the client try another member. */
static CK_RV record_download(struct context *context, const ProtobufCBinaryData *backup)
{
	char id[ID_TEXT_SIZE];
	audit_format_hex(id, sizeof id, backup);
	if (strcmp(id, context->client->backup_read) == 0)
		return CKR_OK;

	return audit_record_first(context, CRATON__FAULT__FAULT_NOT_SERVING, "backup.read", id,
	                          NULL);
}

CK_RV answer_backup_read(struct context *context)
{
	const Craton__BackupRead *request = context->request->backup_read;
	size_t size = request->size < BACKUP_PIECE_MAX ? request->size : BACKUP_PIECE_MAX;
	Craton__BackupPiece *body = REPLY_BODY(context->reply, BACKUP_PIECE, backup_piece);
	struct id id;
	if (!body)
		return CKR_HOST_MEMORY;

	if (!read_id(context, &request->id, &id) ||
	    contact_heed_minority(context, CRATON__FAULT__FAULT_NO_MAJORITY, BACKUP_ACT) != CKR_OK)
		return CKR_FUNCTION_FAILED;
	if (request->is_follower && followers_record(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;

	body->data.data = malloc(size + 1);
	if (!body->data.data)
		return CKR_HOST_MEMORY;
	enum err err = backups_read(context->node->backups, &id, request->offset, body->data.data,
	                            size, &body->data.len);
	if (err == ERR_NOT_FOUND)
		return context_fail(context, CRATON__FAULT__FAULT_UNKNOWN_OBJECT,
		                    "this node has no such backup: it has expired, or the node was "
		                    "restarted; repeat craton backup save");

	/* Discard a backup whose file cannot be read. Otherwise the client would keep returning to
	 * this node for the rest of the file. */
	if (err == ERR_IO && request->offset <= INT64_MAX)
		backups_remove(context->node->backups, &id);

	CK_RV rv = err == ERR_OK && !request->is_follower
	                   ? record_download(context, &request->id)
	                   : context_fail_err(context, err, "reading the backup");
	if (rv != CKR_OK)
		body->data.len = 0; /* the body is sent even with a fault, so it must be empty */
	return rv;
}

void audit_backup_read(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	const Craton__BackupRead *request = audit->request->backup_read;
	if (is_covered(audit, request->is_follower) ||
	    !claim_backup_line(audit, &request->id, id, audit->client->backup_read))
		return;
	log_audit(audit, "download backup backup=%s", id);
}

/* Proposes the `event` that records the time of a backup by `craton backup follow`. The event does
 * not name the client (event->source), so it leaves no audit record. It needs no request id,
 * because applying it twice does no harm. */
static CK_RV propose_for_follower(struct context *context, const Craton__Event *event)
{
	CK_RV rv = followers_record(context);
	if (rv == CKR_OK)
		rv = context_fail_err(context,
		                      node_propose(context->node, NULL, event, context->deadline),
		                      "recording the backup");
	return rv == CKR_OK ? context_set_done(context) : rv;
}

/* Records the time and the log index of a saved backup in the directory. */
static CK_RV note_time(struct context *context, int64_t taken_ms, uint64_t index)
{
	struct setting_event event;
	char text[24];

	snprintf(text, sizeof text, "%" PRId64, taken_ms);
	setting_event_init(&event, SETTING_BACKUP, text, strlen(text));
	event.change.backup_index = index;
	if (directory_level(context->node->directory) >= SECOND_BACKUP_LEVEL)
		event.change.replaced_index = context->request->backup_end->replaced_index;

	if (context->request->backup_end->is_follower)
		return propose_for_follower(context, &event.event);
	return change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL);
}

/* Refuses to record a backup from before the domain keys were replaced. A client may have fetched
 * the file before the replacement, and report it only afterwards. The backup's era decides, which
 * is a number that grows with such a replacement. */
static CK_RV refuse_former_domain(struct context *context)
{
	const Craton__BackupEnd *request = context->request->backup_end;
	struct former_domain former;
	enum err err = directory_last_former_domain(context->node->directory, &former);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the former domains");

	if (request->era >= former.next_era)
		return CKR_OK;

	return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	                    "the domain keys were replaced after this backup was taken; repeat "
	                    "craton backup save");
}

CK_RV answer_backup_end(struct context *context)
{
	const Craton__BackupEnd *request = context->request->backup_end;
	struct id id;
	if (!read_id(context, &request->id, &id))
		return CKR_FUNCTION_FAILED;

	backups_remove(context->node->backups, &id);
	if (!request->is_complete) {
		CK_RV rv = *request->failure ? backup_failures_record(context) : CKR_OK;
		return rv == CKR_OK ? context_set_done(context) : rv;
	}
	if (request->taken_ms <= 0)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the request lacks the time at which the backup was taken");

	/* An index from before a restore or recovery (another era) means nothing now. */
	uint64_t index = request->era == directory_era(context->node->directory) ? request->index
	                                                                         : 0;
	CK_RV rv = index ? CKR_OK : refuse_former_domain(context);
	if (rv == CKR_OK)
		rv = note_time(context, request->taken_ms, index);
	return rv == CKR_OK ? backup_failures_clear(context) : rv;
}

void audit_backup_end(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	if (is_covered(audit, audit->request->backup_end->is_follower))
		return;

	audit_format_hex(id, sizeof id, &audit->request->backup_end->id);
	log_audit(audit, "finish backup backup=%s complete=%s", id,
	          audit->request->backup_end->is_complete ? "yes" : "no");
}

/* Returns the time of the cluster's last backup, or 0 if there is none. A time more than
 * CLOCKS_APART_MS in the future comes from a wrong clock, and also gives 0. Otherwise it would
 * suppress the reminders to take a backup until that time has passed. */
int64_t backup_last_ms(struct node *node)
{
	char text[SETTING_TEXT_SIZE];
	int64_t taken_ms = setting_text(node, SETTING_BACKUP, text) == ERR_OK
	                           ? strtoll(text, NULL, 10)
	                           : 0;
	return taken_ms > clock_wall_ms() + CLOCKS_APART_MS ? 0 : taken_ms;
}
