/* The audit trail in the directory: records, queries, bounds, and its way through snapshots and
 * backups. */
#include "store/audit.h"
#include "common/base/array.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include "store/object/retention.h"
#include "store/sql/audit_block.h"
#include "store/transfer/refounding.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"

#define CHANGES CRATON__AUDIT_CHAIN__AUDIT_CHANGES
#define USES CRATON__AUDIT_CHAIN__AUDIT_USES
#define KIB UINT64_C(1024)
#define TEXT(literal) ((char[]){ literal })

static struct world world;

static void begin_world(void)
{
	world_begin(&world);
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "3"), OUTCOME_DONE);
	CHECK_EQUAL(world_slot(&world, "craton"), 1);
}

/* Opening checks the rows against the digest. */
static void end_world(void)
{
	world_reopen(&world);
	world_end(&world);
}

static struct audit_extent get_extent(struct world *of, Craton__AuditChain chain)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	CU_ASSERT_EQUAL_FATAL(directory_audit_extents(of->directory, extents, NULL), ERR_OK);
	return extents[chain];
}

static void check_hash(const Craton__AuditRecord *record)
{
	uint8_t hash[SHA256_SIZE];
	CU_ASSERT_FATAL(audit_hash_record(record, hash));
	CHECK_EQUAL(memcmp(hash, record->hash.data, SHA256_SIZE), 0);
}

struct listing {
	size_t count;
	char text[2048]; /* a line for each of the first records */
};

static struct listing list_records(struct audit_query query)
{
	struct listing listing = { .count = 0 };
	for (bool more = true; more;) {
		Craton__AuditPage *page;
		CU_ASSERT_EQUAL_FATAL(directory_audit_query(world.directory, &query, &page),
		                      ERR_OK);
		for (size_t i = 0; i < page->n_records; i++, listing.count++) {
			const Craton__AuditRecord *record = page->records[i];
			size_t size = strlen(listing.text);
			check_hash(record);
			snprintf(listing.text + size, sizeof listing.text - size,
			         "%s|%s|%u|%s|%s|%s\n", record->client, record->action,
			         record->slot, record->label, record->detail, record->outcome);
		}
		query.after = page->after;
		more = page->more;
		craton__audit_page__free_unpacked(page, NULL);
	}
	return listing;
}

static struct listing list_changes(uint64_t after)
{
	return list_records((struct audit_query){ .chain = CHANGES, .after = after });
}

static size_t count_uses(const Craton__AuditFilter *filter)
{
	return list_records((struct audit_query){ .chain = USES, .count_max = 7, .filter = filter })
	        .count;
}

static Craton__EventSource make_source(bool is_authenticated)
{
	static char client[] = "craton:client:web";
	Craton__EventSource source = CRATON__EVENT_SOURCE__INIT;
	source.client = client;
	source.is_authenticated = is_authenticated;
	return source;
}

static void apply_setting(char *name, char *value, Craton__EventSource *source,
                          Craton__DiskSpace *disk)
{
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.name = name;
	change.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)value };
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	event.source = source;
	event.disk = disk;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static enum outcome destroy_as(Craton__EventSource *source, unsigned number,
                               const struct id *request)
{
	struct id id = id_of(number);
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_DESTROYED;
	event.object_destroyed = &change;
	event.source = source;
	return world_ask(&world, &event, request, NULL);
}

/* Applies an entry that has no record, after this time. */
static void pass_time(int64_t ms)
{
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_TICK;
	event.tick = &tick;
	world.time_ms += ms;
	world_apply(&world, &event, &(struct id){ { 0 } });
}

/* Record i is of key i % 100, at time i + 1. */
static void fill_chain(Craton__AuditChain chain, unsigned count, size_t detail_size)
{
	char label[16], detail[AUDIT_DETAIL_SIZE] = "";
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	memset(detail, 'd', detail_size);
	record.chain = chain;
	record.label = label;
	record.detail = detail;
	pass_time(0);
	for (unsigned i = 0; i < count; i++) {
		uint8_t key = (uint8_t)(i % 100);
		struct id id = { { key } };
		snprintf(label, sizeof label, "key-%u", key);
		record.time_ms = i + 1;
		record.object = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
		record.key_id = (ProtobufCBinaryData){ 1, &key };
		CU_ASSERT_EQUAL_FATAL(audit_append(world.directory, &record), ERR_OK);
	}
	world_flush(&world);
}

/* ---- records */

/* The value is that of sha256sum over the bytes that common/audit/record.h describes. */
static void hash_of_a_record_never_changes(void)
{
	uint8_t previous[SHA256_SIZE] = { 1 }, hash[SHA256_SIZE];
	struct audit_detail hex;
	Craton__AuditRecord record = { PROTOBUF_C_MESSAGE_INIT(&craton__audit_record__descriptor),
		                       .chain = USES,
		                       .number = 2,
		                       .index = 3,
		                       .time_ms = 4,
		                       .slot = 5,
		                       .count = 6,
		                       .client = TEXT("a"),
		                       .origin = TEXT("b"),
		                       .program = TEXT("c"),
		                       .node = TEXT("d"),
		                       .action = TEXT("e"),
		                       .object = { 1, (uint8_t[]){ 'f' } },
		                       .label = TEXT("g"),
		                       .key_id = { 1, (uint8_t[]){ 'h' } },
		                       .detail = TEXT("i"),
		                       .outcome = TEXT("j"),
		                       .previous = { SHA256_SIZE, previous } };
	CU_ASSERT_FATAL(audit_hash_record(&record, hash));
	audit_detail_begin(&hex);
	audit_detail_add_hex(&hex, "", hash, sizeof hash);
	CU_ASSERT_STRING_EQUAL(hex.text,
	                       "5ae494954bc20919f94ae347a2a299979d9cb6e0562c3dd202c96c16000484e0");
}

static void texts_are_printable_bounded_and_distinct(void)
{
	char text[AUDIT_WORD_SIZE], again[AUDIT_WORD_SIZE], other[AUDIT_WORD_SIZE], long_text[200];
	audit_escape_text(text, sizeof text, "a\0\n\xc3\xa4\xe2\x80\xa8\xc3", 9);
	CU_ASSERT_STRING_EQUAL(text, "a\\x00\\x0a\xc3\xa4\\xe2\\x80\\xa8\\xc3");
	memset(long_text, 0xff, sizeof long_text);
	audit_escape_text(text, sizeof text, long_text, sizeof long_text);
	audit_escape_text(other, sizeof other, long_text, sizeof long_text - 1);
	audit_escape_text(again, sizeof again, text, strlen(text));
	CU_ASSERT_STRING_NOT_EQUAL(text, other);
	CU_ASSERT_STRING_EQUAL(again, text);
}

static void an_ipv4_origin_is_recorded_without_its_ipv6_form(void)
{
	static const char *const cases[][2] = {
		{ "[::ffff:192.0.2.7]:39674", "192.0.2.7:39674" },
		{ "[::ffff:192.0.2.7]", "192.0.2.7" },
		{ "[::ffff:0:1]:5", "[::ffff:0:1]:5" },
		{ "[::1]:5", "[::1]:5" },
	};
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	struct audit_fields fields;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		record.origin = (char *)(uintptr_t)cases[i][0];
		CU_ASSERT_STRING_EQUAL(audit_bound_record(&record, &fields).origin, cases[i][1]);
	}
}

static void nothing_is_recorded_before_the_gate_opens(void)
{
	world_begin_with_slot(&world);
	CHECK_EQUAL(world_create(&world, object_make(1, 1, "key", CKO_SECRET_KEY, true)),
	            OUTCOME_DONE);
	CU_ASSERT_STRING_EQUAL(list_changes(0).text, "");
	world_setting(&world, SETTING_LEVEL, "3");
	world_setting(&world, SETTING_LEVEL, "3");
	CU_ASSERT_STRING_EQUAL(list_changes(0).text, "|cluster.upgrade|0||level=3|ok\n");
	end_world();
}

static void each_change_of_an_object_has_one_record(void)
{
	Craton__EventSource source = make_source(true);
	struct id request = id_random();
	begin_world();
	world_create(&world, object_make(1, 1, "old\n", CKO_SECRET_KEY, true));
	uint64_t version = world.index;
	Craton__Object *changed = object_make(1, 1, "new", CKO_SECRET_KEY, true);
	object_set(changed, CKA_SUBJECT, "a value", 7);
	CHECK_EQUAL(world_update(&world, changed, version), OUTCOME_DONE);
	CHECK_EQUAL(world_update(&world, object_make(1, 1, "late", CKO_SECRET_KEY, true), version),
	            OUTCOME_CONFLICT);
	CHECK_EQUAL(destroy_as(&source, 1, &request), OUTCOME_DONE);
	CHECK_EQUAL(destroy_as(&source, 1, &request), OUTCOME_DONE);
	CU_ASSERT_STRING_EQUAL(
		list_changes(2).text,
		"|object.create|1|old\\x0a|class=secret-key|ok\n"
		"|object.change|1|new|attributes=CKA_LABEL,CKA_SUBJECT old-label=old\\x0a|ok\n"
		"craton:client:web|object.destroy|1|new||ok\n");
	end_world();
}

static void objects_are_recorded_when_they_go_with_their_slot(void)
{
	begin_world();
	world_create(&world, object_make(1, 1, "first", CKO_SECRET_KEY, true));
	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	CU_ASSERT_PTR_NOT_NULL(strstr(list_changes(3).text,
	                              "|object.destroy|1|first|with=slot.init|ok\n|slot.init|1|"));
	world_create(&world, object_make(1, 2, "second", CKO_DATA, false));
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(list_changes(6).text,
	               "|object.destroy|1|second|with=slot.remove|ok\n|slot.remove|1|"));
	CHECK_EQUAL(get_extent(&world, CHANGES).last, 8);
	end_world();
}

static void a_client_without_a_login_adds_no_record_by_failing(void)
{
	Craton__EventSource anonymous = make_source(false), logged_in = make_source(true);
	begin_world();
	world_login(&world, 1, CRATON__ROLE__ROLE_USER, 0, false);
	CHECK_EQUAL(destroy_as(&anonymous, 1, &(struct id){ { 1 } }), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(destroy_as(&logged_in, 1, &(struct id){ { 2 } }), OUTCOME_NOT_FOUND);
	CU_ASSERT_STRING_EQUAL(list_changes(2).text,
	                       "craton:client:web|object.destroy|1|||not-found\n");
	end_world();
}

static Craton__Member make_member(uint64_t id, Craton__MemberStage stage)
{
	static char name[] = "d", address[] = "d:1";
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = name;
	member.address = address;
	member.stage = stage;
	return member;
}

static void change_member(Craton__Member member, uint64_t version)
{
	struct member_event event;
	member_event_init(&event, &member, version, 0);
	CHECK_EQUAL(world_do(&world, &event.event, NULL), OUTCOME_DONE);
}

static void administration_is_recorded_and_bookkeeping_is_not(void)
{
	Craton__EventSource source = make_source(true);
	source.client = TEXT("A");
	begin_world();
	world_setting(&world, "program.1", "3 0.3.0 1");
	change_member(make_member(0, CRATON__MEMBER_STAGE__MEMBER_INVITED), 0);
	change_member(make_member(1, CRATON__MEMBER_STAGE__MEMBER_ADMITTED), world.index);
	change_member(make_member(1, CRATON__MEMBER_STAGE__MEMBER_ADMITTED), world.index);
	apply_setting(TEXT("duty.1"), TEXT("standby"), &source, NULL);
	apply_setting(TEXT("spare.safe"), TEXT(""), &source, NULL);
	apply_setting(TEXT("minority"), TEXT("refuse"), &source, NULL);
	world_pin(&world, 1, CRATON__ROLE__ROLE_USER, true, 0);
	world_access(&world, 1, (const char *[]){ "client:a", "user:b" }, 2);
	CU_ASSERT_STRING_EQUAL(list_changes(1).text,
	                       "|slot.create|1|craton|allowed=all|ok\n"
	                       "|member.add|0|d|address=d:1 learner=no|ok\n"
	                       "|member.admit|0|d|address=d:1 learner=no|ok\n"
	                       "A|member.set|0|d|duty=standby|ok\n"
	                       "A|spare.remove|0|safe||ok\n"
	                       "A|cluster.set|0|minority|value=refuse|ok\n"
	                       "|pin.init|1|craton|role=user|ok\n"
	                       "|slot.access|1|craton|allowed=client:a,user:b|ok\n");
	end_world();
}

/* ---- queries */

static void queries_find_a_key_in_complete_and_open_blocks(void)
{
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	struct id id = { { 39 } }; /* the key of the first block's last record */
	begin_world();
	fill_chain(USES, 1400, 0);
	filter.objects = &(ProtobufCBinaryData){ ID_SIZE, id.bytes };
	filter.labels = &(ProtobufCBinaryData){ 6, (uint8_t[]){ "key-40" } };
	filter.key_ids = &(ProtobufCBinaryData){ 1, (uint8_t[]){ 0 } };
	filter.n_objects = 1;
	CHECK_EQUAL(count_uses(&filter), 14);
	filter.n_labels = filter.n_key_ids = 1;
	CHECK_EQUAL(count_uses(&filter), 42);
	filter.n_objects = filter.n_labels = filter.n_key_ids = 0;
	filter.since_ms = AUDIT_BLOCK_SIZE;
	filter.until_ms = AUDIT_BLOCK_SIZE + 2;
	CHECK_EQUAL(count_uses(&filter), 2);
	end_world();
}

static void queries_select_by_client_action_and_slot(void)
{
	Craton__EventSource source = make_source(true);
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	struct audit_query query = { .chain = CHANGES, .filter = &filter };
	begin_world();
	apply_setting(TEXT("reads"), TEXT("session"), &source, NULL);
	filter.action = TEXT("cluster");
	CHECK_EQUAL(list_records(query).count, 2);
	filter.client = TEXT("web");
	CHECK_EQUAL(list_records(query).count, 1);
	filter.client = TEXT("eb");
	CHECK_EQUAL(list_records(query).count, 0);
	filter.client = filter.action = TEXT("");
	filter.slot = 1;
	CHECK_EQUAL(list_records(query).count, 1);
	end_world();
}

/* ---- bounds */

static void set_on_node(char *name, char *value)
{
	Craton__EventSource source = make_source(true);
	source.is_local = true;
	apply_setting(name, value, &source, NULL);
}

static void uses_never_push_out_changes(void)
{
	begin_world();
	set_on_node(TEXT("audit-size"), TEXT("1MiB"));
	fill_chain(USES, 1300, 800);
	for (int i = 0; i < 12; i++)
		pass_time(0);
	world_flush(&world);
	struct audit_extent uses = get_extent(&world, USES);
	CU_ASSERT(uses.size <= 512 * KIB && uses.size > 500 * KIB &&
	          uses.first > AUDIT_BLOCK_SIZE + 1);
	CHECK_EQUAL(count_uses(NULL), uses.last - uses.first + 1);
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	end_world();
}

static void expired_records_go_and_the_chain_goes_on(void)
{
	struct retention_time time;
	int64_t due_ms;
	begin_world();
	set_on_node(TEXT("audit-retention"), TEXT("15m"));
	pass_time(1000 * QUANTITY_DAY_MS); /* a leader with a wrong clock */
	world_flush(&world);
	struct audit_extent before = get_extent(&world, CHANGES);
	CHECK_EQUAL(before.first, 1);
	CHECK_EQUAL(directory_retention(world.directory, &time, &due_ms), ERR_OK);
	CHECK_EQUAL((due_ms - time.now_ms + 1000) / 60000, 5);
	pass_time(RETENTION_STEP_MS);
	world_flush(&world);
	world_reopen(&world);
	struct audit_extent after = get_extent(&world, CHANGES);
	CHECK_EQUAL(after.first, 4);
	CHECK_EQUAL(after.size, 0);
	CHECK_EQUAL(memcmp(after.hash, before.hash, SHA256_SIZE), 0);
	CHECK_EQUAL(directory_retention(world.directory, &time, &due_ms), ERR_OK);
	CHECK_EQUAL(due_ms, RETENTION_NEVER);
	world_slot(&world, "next");
	CHECK_EQUAL(list_changes(0).count, 1);
	end_world();
}

static void a_remote_administrator_cannot_prune_at_once(void)
{
	Craton__EventSource source = make_source(true);
	begin_world();
	pass_time(RETENTION_STEP_MS);
	apply_setting(TEXT("audit-retention"), TEXT("1m"), &source, NULL);
	world_reopen(&world);
	int64_t left_ms;
	CHECK_EQUAL(directory_audit_hold(world.directory, &left_ms), ERR_OK);
	CHECK_EQUAL(left_ms, AUDIT_HOLD_MS);
	for (int64_t ms = RETENTION_STEP_MS; ms < AUDIT_HOLD_MS; ms += RETENTION_STEP_MS)
		pass_time(RETENTION_STEP_MS - 1);
	world_flush(&world);
	CHECK_EQUAL(list_changes(0).count, 3);
	pass_time(RETENTION_STEP_MS);
	world_flush(&world);
	CHECK_EQUAL(list_changes(0).count, 0);
	end_world();
}

/* The oldest record is ten minutes old, so this retention prunes nothing when it is set. */
static void a_remote_administrator_cannot_prune_in_small_steps(void)
{
	Craton__EventSource source = make_source(true);
	begin_world();
	pass_time(RETENTION_STEP_MS);
	apply_setting(TEXT("audit-retention"), TEXT("11m"), &source, NULL);
	pass_time(RETENTION_STEP_MS);
	world_flush(&world);
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	end_world();
}

static void a_local_administrator_prunes_at_once(void)
{
	Craton__EventSource source = make_source(true);
	begin_world();
	pass_time(RETENTION_STEP_MS);
	apply_setting(TEXT("audit-retention"), TEXT("1m"), &source, NULL);
	set_on_node(TEXT("audit-size"), TEXT("1GiB"));
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	set_on_node(TEXT("audit-retention"), TEXT("1m"));
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 3);
	end_world();
}

static void a_small_disk_prunes_in_proportion_to_new_records(void)
{
	Craton__EventSource source = make_source(true);
	Craton__DiskSpace disk = CRATON__DISK_SPACE__INIT;
	disk.limit = 4096 * KIB;
	disk.used = 1024 * KIB;
	begin_world();
	fill_chain(CHANGES, 200, 800);
	apply_setting(TEXT("reads"), TEXT("session"), &source, &disk);
	disk.used = disk.limit;
	apply_setting(TEXT("program.1"), TEXT("no record"), NULL, &disk);
	uint64_t size = get_extent(&world, CHANGES).size;
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	apply_setting(TEXT("reads"), TEXT("session"), &source, &disk);
	CU_ASSERT(get_extent(&world, CHANGES).size < size);
	CU_ASSERT(get_extent(&world, CHANGES).size > size - 2 * KIB);
	end_world();
}

/* ---- files */

static void check_damage(const char *sql, const char *expected)
{
	struct complaint complaint = { "" };
	char path[128];
	sqlite3 *db;
	begin_world();
	world_close(&world);
	CHECK_EQUAL(sqlite3_open(world_path(&world, DIRECTORY_FILE, path), &db), SQLITE_OK);
	CHECK_EQUAL(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
	CHECK_EQUAL(world_open(&world, false, &complaint), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, expected));
	world_end(&world);
}

static void an_altered_trail_is_found_at_start(void)
{
	check_damage("UPDATE audit_changes SET number = 3 WHERE number = 2",
	             "audit record that was altered");
	check_damage("DELETE FROM audit_changes WHERE number = 2", "missing or extra rows");
	check_damage("INSERT INTO audit_uses SELECT * FROM audit_changes",
	             "audit record that was altered");
	check_damage("INSERT INTO audit_blocks SELECT * FROM audit_changes",
	             "audit record that was altered");
}

static void a_snapshot_continues_the_same_chain(void)
{
	struct world other;
	char path[128];
	begin_world();
	world_begin(&other);
	CHECK_EQUAL(directory_machine.snapshot(world.directory, world_path(&world, "copy", path),
	                                       &other.index),
	            ERR_OK);
	CHECK_EQUAL(directory_machine.restore(other.directory, path, other.index), ERR_OK);
	other.time_ms = world.time_ms;
	world_remove(&world, 1);
	world_remove(&other, 1);
	CHECK_EQUAL(memcmp(get_extent(&world, CHANGES).hash, get_extent(&other, CHANGES).hash,
	                   SHA256_SIZE),
	            0);
	world_end(&other);
	end_world();
}

/* Replaces the directory by the contents of its backup. */
static void import_backup(void)
{
	struct directory_export *export;
	struct directory_import *import;
	struct complaint complaint = { "" };
	struct world restored;
	const Craton__BackupRecord *record;
	world_begin(&restored);
	world_close(&restored);
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(world.directory, &export, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_import_begin(restored.folder, restored.key,
	                                             directory_export_head(export), &import,
	                                             &complaint),
	                      ERR_OK);
	while (directory_export_next(export, &record, &complaint) == ERR_OK && record)
		CHECK_EQUAL(directory_import_add(import, record, &complaint), ERR_OK);
	CHECK_EQUAL(directory_import_finish(import, &complaint), ERR_OK);
	directory_import_destroy(import);
	directory_export_end(export);
	world_end(&world);
	world = restored;
	world_reopen(&world);
}

static void a_restored_chain_goes_on_from_the_backups_head(void)
{
	Craton__Member self = make_member(0, CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	struct refounding refounding = {
		.era = 1000, .now_ms = 1700000001000, .backup_ms = 1, .self = &self
	};
	Craton__AuditPage *page;
	uint64_t id;
	begin_world();
	world_setting(&world, SETTING_CLUSTER, "sixteen bytes....");
	world_setting(&world, SETTING_DOMAIN, "thirty-two bytes of a domain's id");
	/* the record of the restore completes a block */
	fill_chain(CHANGES, AUDIT_BLOCK_SIZE - 3, 0);
	struct audit_extent saved = get_extent(&world, CHANGES);
	import_backup();
	CHECK_EQUAL(directory_refound(world.directory, &refounding, &id, &(struct complaint){ "" }),
	            ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(world.directory,
	                                            &(struct audit_query){ .chain = CHANGES },
	                                            &page),
	                      ERR_OK);
	CU_ASSERT_EQUAL_FATAL(page->n_records, 1);
	CHECK_EQUAL(page->first, saved.last + 1);
	CHECK_EQUAL(memcmp(page->records[0]->previous.data, saved.hash, SHA256_SIZE), 0);
	CU_ASSERT_STRING_EQUAL(page->records[0]->action, "cluster.restore");
	CU_ASSERT_PTR_NOT_NULL(strstr(page->records[0]->detail, "era=1000 last-index=5 head=639:"));
	craton__audit_page__free_unpacked(page, NULL);
	CHECK_EQUAL(count_uses(NULL), 1);
	end_world();
}

/* ---- records that all releases must write alike */

static void record_of_a_setting_follows_from_its_whole_name_or_prefix(void)
{
	static const char *const names[] = { "backup", "backups", "spare.safe",
		                             "spare.", "spare",   "duty.7",
		                             "duty",   "token.1", "of-a-later-release" };
	Craton__EventSource source = make_source(true);
	source.client = TEXT("A");
	begin_world();
	for (size_t i = 0; i < COUNT(names); i++)
		apply_setting((char *)(uintptr_t)names[i], TEXT("5"), &source, NULL);
	source.action = TEXT("cluster.choose");
	source.detail = TEXT("why");
	apply_setting(TEXT("meanings"), TEXT("5"), &source, NULL);
	CU_ASSERT_STRING_EQUAL(list_changes(2).text,
	                       "A|backup.save|0||taken-ms=5|ok\n"
	                       "A|cluster.set|0|backups|value=5|ok\n"
	                       "A|spare.set|0|safe||ok\n"
	                       "A|spare.set|0|||ok\n"
	                       "A|cluster.set|0|spare|value=5|ok\n"
	                       "A|member.set|0|duty.7|duty=5|ok\n"
	                       "A|cluster.set|0|duty|value=5|ok\n"
	                       "A|cluster.set|0|token.1|value=5|ok\n"
	                       "A|cluster.set|0|of-a-later-release|value=5|ok\n"
	                       "A|cluster.choose|0||why|ok\n");
	end_world();
}

/* All members of the union are pointers to messages. */
static enum outcome apply_change(Craton__Event__ChangeCase kind, void *change)
{
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = kind;
	event.tick = change;
	return world_do(&world, &event, NULL);
}

static void changes_of_slots_and_certificates_are_recorded(void)
{
	Craton__SlotUnlocked unlock = CRATON__SLOT_UNLOCKED__INIT;
	Craton__SlotLoggedOut logout = CRATON__SLOT_LOGGED_OUT__INIT;
	Craton__SlotAccessEdit edit = CRATON__SLOT_ACCESS_EDIT__INIT;
	Craton__SlotSet limits = CRATON__SLOT_SET__INIT;
	Craton__CertificateInfo web = CRATON__CERTIFICATE_INFO__INIT,
				shop = CRATON__CERTIFICATE_INFO__INIT;
	Craton__CertificatesRevoked revocation = CRATON__CERTIFICATES_REVOKED__INIT;
	unlock.slot = logout.slot = edit.slot = limits.slot = 1;
	edit.name = web.identity = TEXT("client:web");
	shop.identity = TEXT("client:shop");
	limits.sets_requires_login = edit.is_removed = true;
	revocation.targets = (Craton__CertificateInfo *[]){ &web, &shop };
	revocation.n_targets = 2;
	begin_world();
	apply_change(CRATON__EVENT__CHANGE_SLOT_UNLOCKED, &unlock);
	apply_change(CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT, &logout);
	apply_change(CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED, &edit);
	apply_change(CRATON__EVENT__CHANGE_SLOT_SET, &limits);
	apply_change(CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED, &revocation);
	web.key = (ProtobufCBinaryData){ SHA256_SIZE, (uint8_t[SHA256_SIZE]){ 0xab } };
	apply_change(CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED, &web);
	CU_ASSERT_STRING_EQUAL(
		list_changes(2).text,
		"|slot.unlock|1|craton||ok\n"
		"|slot.logout|1|craton||ok\n"
		"|slot.access|1|craton|removed=client:web|ok\n"
		"|slot.set|1|craton|requires-login=no|ok\n"
		"|certificate.revoke|0|client:web||ok\n"
		"|certificate.revoke|0|client:shop||ok\n"
		"|certificate.record|0|client:web|key="
		"ab00000000000000000000000000000000000000000000000000000000000000|ok\n");
	end_world();
}

/* ---- keeping the trail */

static void a_remote_administrator_cannot_shrink_the_trail_or_shorten_the_wait(void)
{
	Craton__EventSource source = make_source(true);
	int64_t left_ms;
	begin_world();
	fill_chain(CHANGES, 700, 800);
	apply_setting(TEXT("audit-size"), TEXT("1MiB"), &source, NULL);
	apply_setting(TEXT("audit-size"), TEXT("1MiB"), &source, NULL);
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	pass_time(RETENTION_STEP_MS);
	apply_setting(TEXT("audit-retention"), TEXT("1m"), &source, NULL);
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	CHECK_EQUAL(directory_audit_hold(world.directory, &left_ms), ERR_OK);
	CHECK_EQUAL(left_ms, AUDIT_HOLD_MS);
	end_world();
}

static void uses_prune_no_change_on_a_full_disk(void)
{
	Craton__AuditRecord use = CRATON__AUDIT_RECORD__INIT;
	Craton__UsageSum sum = CRATON__USAGE_SUM__INIT;
	Craton__UsageCounted counted = CRATON__USAGE_COUNTED__INIT;
	Craton__DiskSpace disk = CRATON__DISK_SPACE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	use.chain = USES;
	sum.record = &use;
	counted.sums = (Craton__UsageSum *[]){ &sum };
	counted.n_sums = counted.number = 1;
	disk.used = disk.limit = 4096 * KIB;
	event.change_case = CRATON__EVENT__CHANGE_USAGE_COUNTED;
	event.usage_counted = &counted;
	event.disk = &disk;
	begin_world();
	fill_chain(CHANGES, 200, 800);
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
	CHECK_EQUAL(get_extent(&world, USES).last, 1);
	CHECK_EQUAL(get_extent(&world, CHANGES).first, 1);
	end_world();
}

static enum err import_heads(Craton__AuditHead **heads, size_t count)
{
	struct directory_export *export;
	struct directory_import *import = NULL;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(world.directory, &export, &complaint), ERR_OK);
	Craton__BackupHead head = *directory_export_head(export);
	head.audit_heads = heads;
	head.n_audit_heads = count;
	enum err err = directory_import_begin(world.folder, world.key, &head, &import, &complaint);
	directory_import_destroy(import);
	directory_export_end(export);
	return err;
}

static void backup_with_an_impossible_audit_head_is_refused(void)
{
	Craton__AuditHead good = CRATON__AUDIT_HEAD__INIT;
	good.number = 1;
	good.hash = (ProtobufCBinaryData){ SHA256_SIZE, (uint8_t[SHA256_SIZE]){ 1 } };
	Craton__AuditHead bad[] = { good, good, good, good };
	bad[0].number = 0;
	bad[1].number = INT64_MAX;
	bad[2].hash.len--;
	bad[3].chain = AUDIT_CHAIN_COUNT;
	begin_world();
	CHECK_EQUAL(import_heads((Craton__AuditHead *[]){ &good }, 1), ERR_OK);
	CHECK_EQUAL(import_heads((Craton__AuditHead *[]){ &good, &good }, 2), ERR_MALFORMED);
	for (size_t i = 0; i < COUNT(bad); i++)
		CHECK_EQUAL(import_heads((Craton__AuditHead *[]){ &bad[i] }, 1), ERR_MALFORMED);
	end_world();
}

static void refusals_of_a_client_with_a_login_are_recorded_but_no_retries(void)
{
	Craton__EventSource source = make_source(true);
	for (enum outcome outcome = OUTCOME_DONE; outcome <= OUTCOME_OVER_QUOTA; outcome++)
		CHECK_EQUAL(audit_is_recorded(&source, outcome),
		            outcome != OUTCOME_CONFLICT && outcome != OUTCOME_STALE &&
		                    outcome != OUTCOME_MALFORMED);
}

static void use_from_a_clock_that_is_ahead_gets_the_entrys_time(void)
{
	Craton__AuditRecord use = CRATON__AUDIT_RECORD__INIT;
	Craton__UsageSum sum = CRATON__USAGE_SUM__INIT;
	Craton__UsageCounted counted = CRATON__USAGE_COUNTED__INIT;
	begin_world();
	int64_t now_ms = world.time_ms;
	use.chain = USES;
	use.time_ms = now_ms + QUANTITY_DAY_MS;
	sum.record = &use;
	counted.sums = (Craton__UsageSum *[]){ &sum };
	counted.n_sums = counted.number = 1;
	CHECK_EQUAL(apply_change(CRATON__EVENT__CHANGE_USAGE_COUNTED, &counted), OUTCOME_DONE);
	CHECK_EQUAL(get_extent(&world, USES).first_ms, now_ms);
	end_world();
}

TESTS("audit", SAY(hash_of_a_record_never_changes), SAY(texts_are_printable_bounded_and_distinct),
      SAY(an_ipv4_origin_is_recorded_without_its_ipv6_form),
      SAY(nothing_is_recorded_before_the_gate_opens), SAY(each_change_of_an_object_has_one_record),
      SAY(objects_are_recorded_when_they_go_with_their_slot),
      SAY(a_client_without_a_login_adds_no_record_by_failing),
      SAY(administration_is_recorded_and_bookkeeping_is_not),
      SAY(queries_find_a_key_in_complete_and_open_blocks),
      SAY(queries_select_by_client_action_and_slot), SAY(uses_never_push_out_changes),
      SAY(expired_records_go_and_the_chain_goes_on),
      SAY(a_remote_administrator_cannot_prune_at_once), SAY(a_local_administrator_prunes_at_once),
      SAY(a_remote_administrator_cannot_prune_in_small_steps),
      SAY(a_small_disk_prunes_in_proportion_to_new_records),
      SAY(an_altered_trail_is_found_at_start), SAY(a_snapshot_continues_the_same_chain),
      SAY(a_restored_chain_goes_on_from_the_backups_head),
      SAY(record_of_a_setting_follows_from_its_whole_name_or_prefix),
      SAY(changes_of_slots_and_certificates_are_recorded),
      SAY(a_remote_administrator_cannot_shrink_the_trail_or_shorten_the_wait),
      SAY(uses_prune_no_change_on_a_full_disk),
      SAY(backup_with_an_impossible_audit_head_is_refused),
      SAY(refusals_of_a_client_with_a_login_are_recorded_but_no_retries),
      SAY(use_from_a_clock_that_is_ahead_gets_the_entrys_time))
