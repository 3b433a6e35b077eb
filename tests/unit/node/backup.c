/* Backups as an administrator asks for them. A real token, consensus of one. */
#include "node/backup/backups.h"
#include "common/backup/file.h"
#include "node/admin/backup_failures.h"
#include "node/admin/followers.h"
#include "node/request/ticket.h"
#include "node/usage/usage.h"
#include "store/audit.h"
#include "store/setting_types.h"
#include "tests/unit/node/asks.h"
#include <fcntl.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The disk of the state folder has as much room as the test says. */
static _Atomic uint64_t room = UINT64_MAX;
int __real_fstatvfs64(int fd, struct statvfs64 *about);
int __wrap_fstatvfs64(int fd, struct statvfs64 *about);
int __wrap_fstatvfs64(int fd, struct statvfs64 *about)
{
	int result = __real_fstatvfs64(fd, about);
	if (room != UINT64_MAX) {
		about->f_frsize = 1;
		about->f_bavail = room;
	}
	return result;
}

static bool is_follower; /* of the requests below */

/* With the thread that writes them: a turn lowers the priority of the thread that runs it. */
static void begin_without_backups(void)
{
	is_follower = false;
	house_renew(&house);
	begin();
	routines_start_thread(house.node->backups);
}

static ProtobufCBinaryData data_of(struct id *id)
{
	return (ProtobufCBinaryData){ ID_SIZE, id->bytes };
}

static Craton__Reply *ask_begin(struct id *id)
{
	Craton__BackupBegin body = CRATON__BACKUP_BEGIN__INIT;
	body.id = data_of(id);
	body.is_follower = is_follower;
	REQUEST(BACKUP_BEGIN, backup_begin, body);
	return talk_ask(&talk, &request);
}

static bool has_ended(struct id *id, uint64_t *size, Craton__Fault *fault)
{
	Craton__Reply *reply = ask_begin(id);
	*fault = reply->fault;
	*size = reply->body_case == CRATON__REPLY__BODY_BACKUP_STATE ? reply->backup_state->size
	                                                             : 0;
	reply_free(reply);
	return *size || *fault != CRATON__FAULT__FAULT_NONE;
}

/* The fault that a backup ends with, if it does; *size: of its file. */
static Craton__Fault take(struct id *id, uint64_t *size)
{
	Craton__Fault fault;
	AWAIT("the backup to be written or refused", has_ended(id, size, &fault));
	return fault;
}

static Craton__Reply *ask_read(struct id *id, uint64_t offset, uint32_t size)
{
	Craton__BackupRead body = CRATON__BACKUP_READ__INIT;
	body.id = data_of(id);
	body.offset = offset;
	body.size = size;
	body.is_follower = is_follower;
	REQUEST(BACKUP_READ, backup_read, body);
	return talk_ask(&talk, &request);
}

static Craton__Fault read_fault(struct id *id)
{
	Craton__Reply *reply = ask_read(id, 0, 1);
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static CK_RV end(struct id *id, int64_t taken_ms, Craton__Fault *fault)
{
	Craton__BackupEnd body = CRATON__BACKUP_END__INIT;
	body.id = data_of(id);
	body.is_follower = is_follower;
	body.is_complete = taken_ms != 0;
	body.taken_ms = taken_ms;

	/* A client reads the index from the head of its file. */
	struct backup_state state;
	if (backups_look(house.node->backups, id, &state, &(struct complaint){ "" }) == ERR_OK)
		body.index = state.index;

	REQUEST(BACKUP_END, backup_end, body);
	return talk_rv(&talk, &request, fault);
}

static int64_t last_ms(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	REQUEST(STATUS, status, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	int64_t ms = reply->status->backup_ms;
	reply_free(reply);
	return ms;
}

/* By pieces of an odd size, into a file. */
static const char *fetch(struct id *id, uint64_t size)
{
	const char *path = house_file(&house, "fetched");
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	for (uint64_t at = 0; at < size;) {
		Craton__Reply *reply = ask_read(id, at, 777);
		CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_BACKUP_PIECE);
		CU_ASSERT_NOT_EQUAL_FATAL(reply->backup_piece->data.len, 0);
		CU_ASSERT_EQUAL(
			write(fd, reply->backup_piece->data.data, reply->backup_piece->data.len),
			(ssize_t)reply->backup_piece->data.len);
		at += reply->backup_piece->data.len;
		reply_free(reply);
	}
	close(fd);
	return path;
}

static bool holds(const char *path, const struct id *object, struct backup_reader **reader)
{
	const Craton__BackupRecord *record = NULL;
	Craton__Object *read;
	bool found = false;
	CU_ASSERT_EQUAL_FATAL(backup_reader_open(path, reader, NULL), ERR_OK);
	while (backup_reader_next(*reader, &record, NULL) == ERR_OK && record) {
		if (record->content_case != CRATON__BACKUP_RECORD__CONTENT_OBJECT)
			continue;
		read = craton__object__unpack(NULL, record->object->object.len,
		                              record->object->object.data);
		CU_ASSERT_PTR_NOT_NULL_FATAL(read);
		found |= memcmp(read->id.data, object->bytes, ID_SIZE) == 0;
		craton__object__free_unpacked(read, NULL);
	}
	CU_ASSERT_PTR_NULL(record);
	return found;
}

static void a_backup_holds_the_keys_and_is_authenticated_by_the_token(void)
{
	struct id id = id_random(), object, cluster;
	struct backup_reader *reader = NULL;
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE];
	uint64_t size;
	begin_without_backups();
	object = generate_token_key("kept");
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE_FATAL(holds(fetch(&id, size), &object, &reader));
	const Craton__BackupHead *head = backup_reader_head(reader);
	CU_ASSERT_STRING_EQUAL(head->node, house.config.name);
	CU_ASSERT_TRUE(id_from_bytes(&cluster, head->cluster.data, head->cluster.len));
	CU_ASSERT_EQUAL_FATAL(head->domain.len, DOMAIN_ID_SIZE);
	CU_ASSERT_EQUAL(memcmp(head->domain.data, domain_id(house.node->domain), DOMAIN_ID_SIZE),
	                0);
	CU_ASSERT_NOT_EQUAL(head->taken_ms, 0);
	backup_reader_seal(reader, hash, mac);
	CU_ASSERT_EQUAL(domain_mac_check(house.node->domain, BACKUP_PURPOSE,
	                                 &(struct bytes){ hash, sizeof hash }, 1, mac),
	                CKR_OK);
	backup_reader_close(reader);
}

static void a_fetched_backup_is_forgotten_and_its_time_noted(void)
{
	struct id id = id_random();
	uint64_t size;
	Craton__Fault fault;
	begin_without_backups();
	CU_ASSERT_EQUAL(last_ms(), 0);
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(end(&id, 1766000000000, &fault), CKR_OK);
	CU_ASSERT_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
	CU_ASSERT_EQUAL(last_ms(), 1766000000000);
	/* as if another node had given it */
	CU_ASSERT_EQUAL(end(&id, 1766000001000, &fault), CKR_OK);
	CU_ASSERT_EQUAL(last_ms(), 1766000001000);
	CU_ASSERT_EQUAL(end(&id, 0, &fault), CKR_OK); /* given up */
	CU_ASSERT_EQUAL(last_ms(), 1766000001000);
}

/* As the role `backup` sees it. */
static uint64_t read_backup_index(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	struct client admin = talk.client;
	REQUEST(STATUS, status, body);
	talk.client.may_administer = false;
	talk.client.identity.kind = IDENTITY_BACKUP;
	Craton__Reply *reply = talk_ask(&talk, &request);
	talk.client = admin;
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	uint64_t index = reply->status->backup_index;
	reply_free(reply);
	return index;
}

static CK_RV report_index(uint64_t index, uint64_t era)
{
	Craton__BackupEnd body = CRATON__BACKUP_END__INIT;
	struct id id = id_random();
	body.id = data_of(&id);
	body.is_complete = true;
	body.taken_ms = clock_wall_ms();
	body.index = index;
	body.era = era;
	REQUEST(BACKUP_END, backup_end, body);
	return talk_rv(&talk, &request, &(Craton__Fault){ 0 });
}

static void end_with_index(uint64_t index, uint64_t era)
{
	CHECK_EQUAL(report_index(index, era), CKR_OK);
}

static void index_is_recorded_only_for_the_present_era(void)
{
	begin_without_backups();
	uint64_t index = directory_applied(house.node->directory);
	end_with_index(index, 1);
	CHECK_EQUAL(read_backup_index(), 0);
	end_with_index(index, 0);
	CHECK_EQUAL(read_backup_index(), index);
}

static void backup_time_of_the_future_counts_as_none(void)
{
	struct id id = id_random();
	Craton__Fault fault;
	begin_without_backups();
	CU_ASSERT_EQUAL(end(&id, clock_wall_ms() + 86400000, &fault), CKR_OK);
	CU_ASSERT_EQUAL(last_ms(), 0);
}

static void too_many_backups_are_refused_until_one_has_gone(void)
{
	struct id ids[BACKUPS_MAX + 1];
	Craton__Fault fault;
	uint64_t size;
	begin_without_backups();
	for (size_t i = 0; i < BACKUPS_MAX; i++) {
		ids[i] = id_random();
		CU_ASSERT_EQUAL(take(&ids[i], &size), CRATON__FAULT__FAULT_NONE);
	}
	ids[BACKUPS_MAX] = id_random();
	CU_ASSERT_EQUAL(take(&ids[BACKUPS_MAX], &size), CRATON__FAULT__FAULT_BUSY);
	backups_expire(house.node->backups, clock_ms() + BACKUP_KEPT_MS);
	CU_ASSERT_EQUAL(read_fault(&ids[0]), CRATON__FAULT__FAULT_NONE);
	end(&ids[1], 0, &fault);
	CU_ASSERT_EQUAL(take(&ids[BACKUPS_MAX], &size), CRATON__FAULT__FAULT_NONE);
	backups_expire(house.node->backups, clock_ms() + BACKUP_KEPT_MS + 1);
	for (size_t i = 0; i <= BACKUPS_MAX; i++)
		CU_ASSERT_EQUAL(read_fault(&ids[i]), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
}

static void a_backup_leaves_the_node_room_on_its_disk(void)
{
	struct id id = id_random();
	uint64_t size;
	begin_without_backups();
	room = BACKUP_ROOM_LEFT - 1;
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NOT_SERVING);
	room = BACKUP_ROOM_LEFT;
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	room = UINT64_MAX;
}

static void a_node_without_its_token_takes_no_backup_but_gives_one(void)
{
	struct id id = id_random(), later = id_random();
	uint64_t size;
	begin_without_backups();
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	node_set_token(house.node, NODE_TOKEN_OUT, "test");
	CU_ASSERT_EQUAL(take(&later, &size), CRATON__FAULT__FAULT_NOT_SERVING);
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_NONE);
	node_set_token(house.node, NODE_SERVING, "");
}

static void only_administrators_take_backups(void)
{
	struct id id = id_random();
	uint64_t size;
	begin_without_backups();
	talk.client.may_administer = false;
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_REFUSED);
}

static void a_node_that_is_cut_off_gives_what_it_has(void)
{
	struct id id = id_random();
	uint64_t size;
	Craton__Fault fault;
	begin_without_backups();
	fake_majority(false);
	/* it has just lost it, perhaps for a moment */
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_NOT_EQUAL(end(&id, 1766000002000, &fault), CKR_OK);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NO_MAJORITY);
	fake_majority(true);
}

static void a_node_that_stops_ends_its_backups(void)
{
	struct id id = id_random();
	begin_without_backups();
	reply_free(ask_begin(&id));
	house_stop(&house);
}

/* ---- `craton backup follow` */

static void become_follower(const char *name, const char *origin)
{
	is_follower = true;
	snprintf(talk.client.name, sizeof talk.client.name, "%s", name);
	snprintf(talk.client.origin, sizeof talk.client.origin, "%s", origin);
}

static void save_backup(void)
{
	struct id id = id_random();
	uint64_t size;
	Craton__Fault fault;
	CHECK_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	fetch(&id, size);
	CHECK_EQUAL(end(&id, clock_wall_ms(), &fault), CKR_OK);
}

/* The records of both chains that name the client. */
static unsigned count_records(const char *client)
{
	unsigned count = 0;
	CHECK_EQUAL(usage_flush(house.node->usage, deadline_in(PATIENCE_MS)), ERR_OK);
	for (Craton__AuditChain chain = 0; chain < AUDIT_CHAIN_COUNT; chain++) {
		Craton__AuditPage *page = NULL;
		CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory,
		                                            &(struct audit_query){ .chain = chain },
		                                            &page),
		                      ERR_OK);
		for (size_t i = 0; i < page->n_records; i++)
			count += strcmp(page->records[i]->client, client) == 0;
		craton__audit_page__free_unpacked(page, NULL);
	}
	return count;
}

/* Of the follower that was recorded last. */
static void move_record_time(int64_t by_ms)
{
	struct buf list, moved;
	struct setting_event event;
	buf_init(&list, SETTING_SIZE_MAX);
	buf_init(&moved, SETTING_SIZE_MAX);
	CU_ASSERT_EQUAL_FATAL(directory_setting(house.node->directory, SETTING_FOLLOWERS, &list),
	                      ERR_OK);
	buf_add(&moved, list.data, sizeof(uint64_t));
	buf_add_u64(&moved, (uint64_t)(followers_get_last_ms(house.node) + by_ms));
	setting_event_init(&event, SETTING_FOLLOWERS, moved.data, moved.size);
	CHECK_EQUAL(node_propose(house.node, NULL, &event.event, deadline_in(PATIENCE_MS)), ERR_OK);
	buf_finish(&moved);
	buf_finish(&list);
}

static void follower_gets_one_record_an_hour_and_save_gets_three(void)
{
	begin_without_backups();
	log_listen();
	become_follower("backup:one", "192.0.2.1:4000");
	save_backup();
	CHECK_EQUAL(count_records("backup:one"), 1);
	CU_ASSERT_NOT_EQUAL(last_ms(), 0);
	become_follower("backup:one", "192.0.2.1:4001");
	move_record_time(-FOLLOWER_RECORD_MS / 2);
	save_backup();
	CHECK_EQUAL(count_records("backup:one"), 1);
	CHECK_EQUAL(log_heard("client=backup:one"), 1);
	CHECK_EQUAL(log_heard("backup written"), 0);
	move_record_time(-FOLLOWER_RECORD_MS / 2);
	save_backup();
	CHECK_EQUAL(count_records("backup:one"), 2);
	move_record_time(2 * FOLLOWER_RECORD_MS);
	save_backup();
	CHECK_EQUAL(count_records("backup:one"), 3);
	is_follower = false;
	save_backup();
	CHECK_EQUAL(count_records("backup:one"), 6);
}

static void other_client_or_host_is_recorded_at_any_request(void)
{
	struct id id = id_random();
	uint64_t size;
	Craton__Fault fault;
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	CHECK_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(count_records("backup:one"), 1);
	become_follower("backup:one", "192.0.2.2:4000");
	CHECK_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(count_records("backup:one"), 2);
	become_follower("backup:two", "192.0.2.1:4000");
	CHECK_EQUAL(end(&id, clock_wall_ms(), &fault), CKR_OK);
	CHECK_EQUAL(count_records("backup:two"), 1);
	for (int i = 0; i < FOLLOWERS_MAX; i++) {
		become_follower("backup:many", "x:1");
		talk.client.origin[0] = (char)('a' + i);
		read_fault(&id);
		read_fault(&id);
	}
	CHECK_EQUAL(count_records("backup:many"), FOLLOWERS_MAX);
}

static void node_that_is_cut_off_gives_a_follower_nothing(void)
{
	struct id id = id_random(), later = id_random();
	uint64_t size;
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	CHECK_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	fake_majority(false);
	CHECK_EQUAL(take(&later, &size), CRATON__FAULT__FAULT_NO_MAJORITY);
	CHECK_EQUAL(take(&later, &size), CRATON__FAULT__FAULT_NO_MAJORITY);
	become_follower("backup:two", "192.0.2.1:4000");
	CHECK_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_NO_MAJORITY);
	fake_majority(true);
}

static void backup_of_a_follower_is_not_confirmed_without_a_majority(void)
{
	struct id id = id_random();
	uint64_t size;
	Craton__Fault fault;
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	CHECK_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);

	fake_majority(false);
	end(&id, clock_wall_ms(), &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_NO_MAJORITY);
	fake_majority(true);
}

static void backup_of_a_killed_follower_expires_soon(void)
{
	struct id id = id_random();
	uint64_t size;
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	CHECK_EQUAL(take(&id, &size), CRATON__FAULT__FAULT_NONE);
	backups_expire(house.node->backups, clock_ms() + BACKUP_FOLLOWED_KEPT_MS + 1);
	CHECK_EQUAL(read_fault(&id), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
}

static void backup_of_a_former_domain_is_not_recorded(void)
{
	struct setting_event event;
	struct id id = id_random();
	Craton__Fault fault;
	begin_without_backups();

	/* These bytes put the time and the era of the replacement far ahead. */
	uint8_t former[SHA256_SIZE + 5 * sizeof(uint64_t)];
	memset(former, 1, sizeof former);
	setting_event_init(&event, SETTING_FORMER_DOMAIN "1", former, sizeof former);
	CHECK_EQUAL(node_propose(house.node, NULL, &event.event, deadline_in(PATIENCE_MS)), ERR_OK);

	end(&id, clock_wall_ms(), &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
	report_index(1, 1);
	CHECK_EQUAL(last_ms(), 0);
}

/* ---- failures of backup jobs */

static void report_kept(char *cause, uint64_t index, uint64_t era)
{
	struct id id = id_random();
	Craton__Fault fault;
	Craton__BackupEnd body = CRATON__BACKUP_END__INIT;
	body.id = data_of(&id);
	body.is_follower = is_follower;
	body.failure = cause;
	body.index = index;
	body.era = era;
	REQUEST(BACKUP_END, backup_end, body);
	CHECK_EQUAL(talk_rv(&talk, &request, &fault), CKR_OK);
}

static void report_failure(char *cause)
{
	report_kept(cause, 0, 0);
}

/* The status is valid until the next call. */
static Craton__Status *read_failures(void)
{
	static Craton__Reply *reply;
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	REQUEST(STATUS, status, body);
	reply_free(reply);
	reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	return reply->status;
}

static void failure_is_shown_until_the_same_job_saves(void)
{
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	report_failure((char[]){ "full" });
	uint64_t index = directory_applied(house.node->directory);
	report_failure((char[]){ "full" });
	CHECK_EQUAL(directory_applied(house.node->directory), index);

	is_follower = false;
	save_backup();
	become_follower("backup:two", "192.0.2.1:4000");
	save_backup();
	CHECK_EQUAL(read_failures()->n_backup_failures, 1);

	become_follower("backup:one", "192.0.2.2:4000");
	save_backup();
	CHECK_EQUAL(read_failures()->n_backup_failures, 0);
}

static void cause_of_a_failure_is_escaped_and_cut(void)
{
	char cause[10000] = "\033[2J\n";
	memset(cause + 5, 'x', sizeof cause - 6);
	begin_without_backups();
	report_failure(cause);

	const Craton__Status *status = read_failures();
	CU_ASSERT_EQUAL_FATAL(status->n_backup_failures, 1);
	CHECK_EQUAL(strlen(status->backup_failures[0]->cause), BACKUP_FAILURE_CAUSE_SIZE - 1);
	CU_ASSERT_PTR_NULL(strpbrk(status->backup_failures[0]->cause, "\033\n"));
}

/* Returns whether the cluster's latest backup is in doubt after the follower's report. */
static bool is_lost_with(uint64_t kept_index, uint64_t era)
{
	is_follower = true;
	report_kept((char[]){ "full" }, kept_index, era);
	return read_failures()->is_backup_lost;
}

static void latest_backup_is_in_doubt_if_a_failing_job_lacks_it(void)
{
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	save_backup();
	uint64_t index = read_failures()->backup_index;

	CU_ASSERT_TRUE(is_lost_with(index - 1, 0));
	CU_ASSERT_TRUE(is_lost_with(index - 1, 0));
	CU_ASSERT_FALSE(is_lost_with(index, 0));
	CU_ASSERT_TRUE(is_lost_with(index, 1));

	report_index(index - 1, 0);
	CU_ASSERT_TRUE(read_failures()->is_backup_lost);
}

static void backup_beside_a_failing_job_counts_until_its_folder_loses_more(void)
{
	begin_without_backups();
	become_follower("backup:one", "192.0.2.1:4000");
	save_backup();
	uint64_t index = read_failures()->backup_index;
	CU_ASSERT_TRUE(is_lost_with(index - 1, 0));

	is_follower = false;
	save_backup();
	CU_ASSERT_FALSE(is_lost_with(index - 1, 0));
	CU_ASSERT_TRUE(is_lost_with(0, 0));
}

static size_t count_shown(uint64_t era, int64_t age_ms, uint64_t lost_index)
{
	uint8_t packed[64];
	struct setting_event event;
	Craton__BackupFailure failure = CRATON__BACKUP_FAILURE__INIT;
	failure.era = era;
	failure.lost_index = lost_index;
	failure.reported_ms = clock_wall_ms() - age_ms;
	setting_event_init(&event, SETTING_BACKUP_FAILURE "1", packed,
	                   craton__backup_failure__pack(&failure, packed));
	CHECK_EQUAL(node_propose(house.node, NULL, &event.event, deadline_in(PATIENCE_MS)), ERR_OK);
	return read_failures()->n_backup_failures;
}

static void failure_of_another_era_or_of_an_abandoned_job_is_not_shown(void)
{
	begin_without_backups();
	CHECK_EQUAL(count_shown(0, BACKUP_FAILURE_SHOWN_MS / 2, 0), 1);
	CHECK_EQUAL(count_shown(0, 2 * BACKUP_FAILURE_SHOWN_MS, 0), 0);
	CHECK_EQUAL(count_shown(0, -2 * BACKUP_FAILURE_SHOWN_MS, 0), 0);
	CHECK_EQUAL(count_shown(1, 0, 0), 0);
}

static void abandoned_job_is_shown_while_its_lost_backup_is_the_latest(void)
{
	begin_without_backups();
	save_backup();
	uint64_t index = read_failures()->backup_index;
	CHECK_EQUAL(count_shown(0, 2 * BACKUP_FAILURE_SHOWN_MS, index), 1);
	CHECK_EQUAL(count_shown(0, 2 * BACKUP_FAILURE_SHOWN_MS, index - 1), 0);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node backup", NULL, tear_down, SAY(a_fetched_backup_is_forgotten_and_its_time_noted),
           SAY(a_backup_holds_the_keys_and_is_authenticated_by_the_token),
           SAY(index_is_recorded_only_for_the_present_era),
           SAY(backup_of_a_former_domain_is_not_recorded),
           SAY(backup_time_of_the_future_counts_as_none),
           SAY(too_many_backups_are_refused_until_one_has_gone),
           SAY(a_backup_leaves_the_node_room_on_its_disk),
           SAY(a_node_without_its_token_takes_no_backup_but_gives_one),
           SAY(only_administrators_take_backups), SAY(a_node_that_is_cut_off_gives_what_it_has),
           SAY(follower_gets_one_record_an_hour_and_save_gets_three),
           SAY(other_client_or_host_is_recorded_at_any_request),
           SAY(node_that_is_cut_off_gives_a_follower_nothing),
           SAY(backup_of_a_follower_is_not_confirmed_without_a_majority),
           SAY(backup_of_a_killed_follower_expires_soon), SAY(a_node_that_stops_ends_its_backups),
           SAY(failure_is_shown_until_the_same_job_saves),
           SAY(latest_backup_is_in_doubt_if_a_failing_job_lacks_it),
           SAY(backup_beside_a_failing_job_counts_until_its_folder_loses_more),
           SAY(abandoned_job_is_shown_while_its_lost_backup_is_the_latest),
           SAY(cause_of_a_failure_is_escaped_and_cut),
           SAY(failure_of_another_era_or_of_an_abandoned_job_is_not_shown))
