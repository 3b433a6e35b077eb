#include "tools/cli/backup/backup_fetch.h"
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define PIECE_SIZE (1u << 20)
#define LOOK_FIRST_MS 10 /* a small backup is written in no time */
#define LOOK_LAST_MS 500
/* A member that reports no progress for this long is left, if there is another. */
#define STALL_MS 30000

/* ------------------------------------------------------------------ which members */

/* The members are asked in this order. */
enum backup_rank {
	RANK_FOLLOWER,
	RANK_LEADER,
	RANK_NOT_SERVING,
	RANK_UNREACHABLE, /* it may be back by then */
	RANK_COUNT
};

static enum backup_rank rank_member(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	if (!body)
		return RANK_UNREACHABLE;
	if (!member_is_serving(status))
		return RANK_NOT_SERVING;

	bool leads = strcmp(body->role, "leader") == 0;
	return leads ? RANK_LEADER : RANK_FOLLOWER;
}

/* It has no token to authenticate a backup with. */
static bool is_witness(const struct member_status *status)
{
	return member_status(status) && member_status(status)->is_witness;
}

static void order(struct admin *admin, const struct member_status *statuses,
                  struct backup_members *out)
{
	for (enum backup_rank wanted = 0; wanted < RANK_COUNT; wanted++) {
		for (size_t i = 0; i < admin->config.member_count; i++)
			if (!statuses[i].is_excluded && !is_witness(&statuses[i]) &&
			    rank_member(&statuses[i]) == wanted)
				out->list[out->count++] = &admin->config.members[i];
	}
}

enum err backup_members_find(struct admin *admin, struct backup_members *out,
                             struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	size_t count = admin->config.member_count;
	*out = (struct backup_members){ .is_cut_off = true };
	if (!count)
		return complain(complaint, ERR_CONFIG,
		                "%s has no [member NAME] section; add one for each node",
		                admin->config.file);
	admin_take_census(admin);
	count = admin->config.member_count;
	member_status_fetch(admin, statuses);
	for (size_t i = 0; i < count; i++) {
		if (!statuses[i].is_excluded && !id_is_zero(&statuses[i].cluster))
			out->cluster = statuses[i].cluster;
		if (member_is_serving(&statuses[i]) && !is_witness(&statuses[i]))
			out->is_cut_off = false;
	}
	order(admin, statuses, out);
	if (id_is_zero(&out->cluster))
		complaint_set(complaint, "no member answers; first error: %s",
		              statuses[0].complaint.text);
	member_status_release(statuses, count);
	return id_is_zero(&out->cluster) ? ERR_CLOSED : ERR_OK;
}

/* ------------------------------------------------------------------ requests */

static ProtobufCBinaryData id_data(struct backup_fetch *fetch)
{
	return (ProtobufCBinaryData){ ID_SIZE, fetch->id.bytes };
}

static enum err send_request(struct backup_fetch *fetch, const Craton__Request *request,
                             Craton__Reply **out, struct complaint *complaint)
{
	return admin_exchange(&fetch->connection, request, fetch->admin->config.command_ms, out,
	                      complaint);
}

/* Begins the backup, or tells how far the member has written it. The reply is the caller's. `out`
 * may be NULL. */
static enum err fetch_state(struct backup_fetch *fetch, Craton__Reply **out,
                            struct complaint *complaint)
{
	Craton__BackupBegin body = CRATON__BACKUP_BEGIN__INIT;
	body.id = id_data(fetch);
	body.format_max = BACKUP_FORMAT;
	body.is_follower = fetch->is_follower;
	return send_request(fetch, REQUEST_FOR(backup_begin, &body), out, complaint);
}

/* The reply is the caller's. `out` may be NULL. */
static enum err read_piece(struct backup_fetch *fetch, uint32_t size, Craton__Reply **out,
                           struct complaint *complaint)
{
	Craton__BackupRead body = CRATON__BACKUP_READ__INIT;
	body.id = id_data(fetch);
	body.offset = fetch->file->size;
	body.size = size;
	body.is_follower = fetch->is_follower;
	return send_request(fetch, REQUEST_FOR(backup_read, &body), out, complaint);
}

/* ------------------------------------------------------------------ the member that has it */

/* Does it have the backup, from an earlier connection? */
static enum err try_to_continue(struct backup_fetch *fetch, struct complaint *complaint)
{
	fetch->id = fetch->file->id;
	return read_piece(fetch, 0, NULL, complaint);
}

/* The members in contact may have failed since they were ranked. */
static void warn_if_cut_off(struct backup_fetch *fetch)
{
	if (fetch->is_follower || fetch->members->is_cut_off ||
	    fetch->connection.standing == STANDING_IN_CONTACT)
		return;
	fetch->members->is_cut_off = true;
	fprintf(stderr,
	        "craton: %s is not in contact with a majority: the backup may lack the latest "
	        "changes\n",
	        fetch->connection.member->name);
}

/* Each attempt has an id of its own: a member that seemed silent may have begun, too, and the two
 * would differ. */
static enum err try_to_begin(struct backup_fetch *fetch, struct complaint *complaint)
{
	fetch->id = id_random();
	enum err err = fetch_state(fetch, NULL, complaint);
	if (err != ERR_OK)
		return err;
	fetch->begun_ms = clock_ms();
	warn_if_cut_off(fetch);
	return backup_file_restart(fetch->file, &fetch->id, complaint);
}

/* No refusal is final: another member may have the backup, or the space for one. */
static struct retry_result attempt_member(void *data, size_t index, struct complaint *complaint)
{
	struct backup_fetch *fetch = data;
	enum err err = admin_connect(fetch->admin, fetch->members->list[index], &fetch->connection,
	                             complaint);
	if (err == ERR_OK)
		err = fetch->file->is_begun ? try_to_continue(fetch, complaint)
		                            : try_to_begin(fetch, complaint);
	if (err == ERR_OK)
		fetch->first = index;
	else
		admin_disconnect(&fetch->connection);
	return (struct retry_result){ .err = err };
}

/* Each member in turn until one does it; the connection to that one stays. Otherwise the error of a
 * member that gave a reason. */
static enum err connect_one(struct backup_fetch *fetch, struct complaint *complaint)
{
	struct retry retry = { .count = fetch->members->count, .first = fetch->first };
	return retry_run(&retry, attempt_member, fetch, complaint);
}

static enum err find_member(struct backup_fetch *fetch, struct complaint *complaint)
{
	struct complaint unheeded;
	if (fetch->file->is_begun && connect_one(fetch, &unheeded) == ERR_OK)
		return ERR_OK;
	fetch->file->is_begun = false;
	enum err err = connect_one(fetch, complaint);
	fetch->file->is_begun = err == ERR_OK;
	return err;
}

/* ------------------------------------------------------------------ fetching */

static enum err await_written(struct backup_fetch *fetch, struct complaint *complaint)
{
	deadline_ms stalled_at = deadline_in(STALL_MS);
	uint64_t most = 0;

	for (int pause_ms = LOOK_FIRST_MS;;
	     pause_ms += pause_ms < LOOK_LAST_MS ? pause_ms / 8 : 0) {
		Craton__Reply *reply = NULL;
		enum err err = fetch_state(fetch, &reply, complaint);
		if (err != ERR_OK)
			return err;
		uint64_t objects = reply->backup_state->objects,
			 written = reply->backup_state->objects_written;
		fetch->size = reply->backup_state->size;
		reply_free(reply);
		if (fetch->size)
			return ERR_OK;

		if (written > most) {
			most = written;
			stalled_at = deadline_in(STALL_MS);
		}
		if (deadline_passed(stalled_at) && fetch->members->count > 1 &&
		    !fetch->has_left_member)
			return complain(complaint, ERR_BEHIND, "%s: its backup makes no progress",
			                fetch->connection.member->name);

		progress_show(fetch->progress,
		              "%s writes the backup: %" PRIu64 " of %" PRIu64 " objects",
		              fetch->connection.member->name, written, objects);
		poll(NULL, 0, pause_ms);
	}
}

static enum err fetch_piece(struct backup_fetch *fetch, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = read_piece(fetch, PIECE_SIZE, &reply, complaint);
	if (err != ERR_OK)
		return err;
	const ProtobufCBinaryData *data = &reply->backup_piece->data;
	if (data->len)
		err = backup_file_add(fetch->file, data->data, data->len, complaint);
	else
		err = complain(complaint, ERR_MALFORMED,
		               "%s: the node sent less of the backup than it announced; repeat the "
		               "command",
		               fetch->connection.member->name);
	reply_free(reply);
	return err;
}

static enum err fetch_pieces(struct backup_fetch *fetch, struct complaint *complaint)
{
	enum err err = await_written(fetch, complaint);
	if (err == ERR_OK)
		err = backup_file_reserve(fetch->file, fetch->size, complaint);
	while (err == ERR_OK && fetch->file->size < fetch->size) {
		err = fetch_piece(fetch, complaint);
		progress_show(fetch->progress, "fetched %" PRIu64 " of %" PRIu64 " MiB from %s",
		              fetch->file->size >> 20, fetch->size >> 20,
		              fetch->connection.member->name);
	}
	return err == ERR_OK ? backup_file_flush(fetch->file, complaint) : err;
}

enum err backup_fetch_read(struct backup_fetch *fetch, struct backup_contents *contents,
                           struct complaint *complaint)
{
	int64_t patience_ms = fetch->admin->config.command_ms;
	deadline_ms deadline = deadline_in(patience_ms);
	uint64_t most = fetch->file->size;
	size_t failed_writes = 0;

	for (;; fetch->first++) { /* a backup that has to begin again does so at another member */
		enum err err = find_member(fetch, complaint);
		bool has_member = err == ERR_OK;
		if (has_member) {
			err = fetch_pieces(fetch, complaint);
			admin_disconnect(&fetch->connection);
		}
		if (err == ERR_OK)
			return backup_contents_read(fetch->file->part, fetch->progress, contents,
			                            complaint);

		/* A member may find damage only at the end of a long backup. The next one still
		 * gets its turn. */
		if (has_member && err == ERR_BUSY && ++failed_writes < fetch->members->count) {
			fetch->setback = *complaint;
			deadline = deadline_in(patience_ms);
		}
		if (fetch->file->size > most) {
			most = fetch->file->size;
			deadline = deadline_in(patience_ms);
		}

		bool is_forgotten = err == ERR_NOT_FOUND; /* the node has removed it */
		if ((!retry_is_transient(err) && !is_forgotten) || deadline_passed(deadline) ||
		    fetch->is_follower)
			return err;
		poll(NULL, 0, RETRY_PAUSE_MS);
	}
}

bool backup_fetch_leave_member(struct backup_fetch *fetch, enum err err)
{
	struct backup_members *members = fetch->members;

	/* A member can announce a size that fits no disk. A later failure to write is this host's.
	 */
	bool is_size_refused = err == ERR_TOO_BIG && !fetch->file->size;
	bool may_be_its_fault = err == ERR_MALFORMED || err == ERR_DAMAGED || err == ERR_REFUSED ||
	                        err == ERR_BEHIND || is_size_refused;
	if (!may_be_its_fault || !fetch->file->is_begun || members->count < 2)
		return false;

	/* The node drops an abandoned backup by itself. */
	(void)backup_fetch_end(fetch, NULL, &(struct complaint){ "" });

	members->count--;
	for (size_t i = fetch->first; i < members->count; i++)
		members->list[i] = members->list[i + 1];
	fetch->first = 0;
	fetch->file->is_begun = false;
	fetch->has_left_member = true;
	return true;
}

/* The member that has it comes first, so that it forgets it. That alone needs no majority. */
enum err backup_fetch_end(struct backup_fetch *fetch, const Craton__BackupHead *head,
                          struct complaint *complaint)
{
	Craton__BackupEnd body = CRATON__BACKUP_END__INIT;
	Craton__Request *request = REQUEST_FOR(backup_end, &body);
	struct id request_id = id_random();
	body.id = id_data(fetch);
	body.is_follower = fetch->is_follower;
	if (head) {
		body.is_complete = true;
		body.taken_ms = head->taken_ms;
		body.index = head->index;
		body.era = head->era;
		body.replaced_index = fetch->replaced_index;
	}
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	const struct client_member *holder = fetch->connection.member;
	if (!head && admin_call_member(fetch->admin, holder, request,
	                               fetch->admin->config.command_ms, NULL, complaint) == ERR_OK)
		return ERR_OK;
	fetch->admin->member = (size_t)(holder - fetch->admin->config.members);
	return admin_mutate_retrying(fetch->admin, request, NULL, complaint);
}

void backup_report_failure(struct admin *admin, bool is_follower, const struct backup_entry *kept,
                           const struct complaint *cause)
{
	Craton__BackupEnd body = CRATON__BACKUP_END__INIT;
	struct id id = id_random();
	struct complaint copy = *cause;
	body.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	body.is_follower = is_follower;
	body.index = kept->index;
	body.era = kept->era;
	body.failure = copy.text;
	/* The backup's own failure is the error to report. */
	(void)admin_mutate(admin, REQUEST_FOR(backup_end, &body), NULL, &(struct complaint){ "" });
}
