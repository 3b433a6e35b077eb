/* Counts of uses, and changes outside the log, from the request to the record. A real token,
 * consensus of one. */
#include "node/usage/usage.h"
#include "common/base/file.h"
#include "tools/commands/command_audit.h"
#include "node/crypt/crypt.h"
#include "node/propose.h"
#include "node/server/dispatch.h"
#include "node/usage/batch.h"
#include "node/usage/spool.h"
#include "store/audit.h"
#include "store/object/destroyed.h"
#include "store/object/history.h"
#include "store/object/partition.h"
#include "common/base/path.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include "common/cryptoki/key/key_state.h"
#include <string.h>
#include <unistd.h>

/* A field that is NULL or 0 matches all. */
struct wanted {
	const char *action, *outcome, *client, *label, *detail, *origin;
	const uint8_t *object;
	int64_t time_ms;
	uint32_t slot;
	bool is_change;
};

struct tally {
	uint64_t records, calls;
};

static uint64_t earlier[AUDIT_CHAIN_COUNT]; /* the last records from before the test */

static bool is_text(const char *text, const char *wanted)
{
	return !wanted || strcmp(text, wanted) == 0;
}

static bool is_wanted(const Craton__AuditRecord *record, const struct wanted *wanted)
{
	return is_text(record->action, wanted->action) &&
	       is_text(record->outcome, wanted->outcome) &&
	       is_text(record->client, wanted->client) && is_text(record->label, wanted->label) &&
	       is_text(record->detail, wanted->detail) && is_text(record->origin, wanted->origin) &&
	       (!wanted->time_ms || record->time_ms == wanted->time_ms) &&
	       (!wanted->slot || record->slot == wanted->slot) &&
	       (!wanted->object || (record->object.len == ID_SIZE &&
	                            memcmp(record->object.data, wanted->object, ID_SIZE) == 0));
}

static struct tally read_trail(const struct wanted *wanted)
{
	Craton__AuditChain chain = wanted->is_change ? CRATON__AUDIT_CHAIN__AUDIT_CHANGES
	                                             : CRATON__AUDIT_CHAIN__AUDIT_USES;
	struct audit_query query = { .chain = chain, .after = earlier[chain] };
	struct tally tally = { 0, 0 };
	for (bool more = true; more;) {
		Craton__AuditPage *page;
		CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory, &query, &page),
		                      ERR_OK);
		for (size_t i = 0; i < page->n_records; i++) {
			tally.records += is_wanted(page->records[i], wanted);
			tally.calls += is_wanted(page->records[i], wanted) ? page->records[i]->count
			                                                   : 0;
		}
		more = page->more;
		query.after = page->after;
		craton__audit_page__free_unpacked(page, NULL);
	}
	return tally;
}

#define CALLS(...) read_trail(&(struct wanted){ __VA_ARGS__ }).calls
#define RECORDS(...) read_trail(&(struct wanted){ __VA_ARGS__ }).records

static Craton__Fault flush_sums(void)
{
	Craton__UsageFlush body = CRATON__USAGE_FLUSH__INIT;
	Craton__Fault fault;
	REQUEST(USAGE_FLUSH, usage_flush, body);
	talk_rv(&talk, &request, &fault);
	return fault;
}

/* Returns the start of the minute, at which the clock now stands. */
static int64_t begin_test(void)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	begin();
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL_FATAL(directory_audit_extents(house.node->directory, extents, NULL),
	                      ERR_OK);
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		earlier[i] = extents[i].last;
	strcpy(talk.client.name, "uid:0");
	stepped_clock_advance(2 * MINUTE_MS - clock_wall_ms() % MINUTE_MS);
	return clock_wall_ms();
}

static void sign_times(const struct id *id, Craton__Object *carried, int times)
{
	Craton__Fault fault;
	for (int i = 0; i < times; i++)
		CHECK_EQUAL(mac_rv(id, carried, &fault), CKR_OK);
}

static int64_t read_last_use(const struct id *id)
{
	struct packed_history packed;
	CU_ASSERT_EQUAL_FATAL(history_read(house.node->directory, talk.slot, id, &packed), ERR_OK);
	Craton__ObjectHistory *history = craton__object_history__unpack(NULL, packed.size,
	                                                                packed.data);
	int64_t time_ms = history && history->used ? history->used->time_ms : 0;
	craton__object_history__free_unpacked(history, NULL);
	return time_ms;
}

static void uses_of_session_copies_count_under_their_source(void)
{
	struct id first_id, second_id, stored_id;
	int64_t minute_ms = begin_test();
	struct id id = generate_token_key("tls");
	Craton__ObjectRef source = CRATON__OBJECT_REF__INIT;
	source.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	Craton__Reply *first = copy(&source, FLAGS({ CKA_TOKEN, false }));
	Craton__ObjectRef first_ref = made_in(first);
	Craton__Reply *second = copy(&first_ref, FLAGS({ CKA_TOKEN, false })),
		      *stored = copy(&first_ref, FLAGS({ CKA_TOKEN, true }));
	id_from_bytes(&first_id, first_ref.id.data, ID_SIZE);
	id_from_bytes(&second_id, made_in(second).id.data, ID_SIZE);
	id_from_bytes(&stored_id, made_in(stored).id.data, ID_SIZE);
	stepped_clock_advance(5);
	sign_times(&first_id, first_ref.carried, 1);
	sign_times(&first_id, NULL, 1);
	sign_times(&second_id, made_in(second).carried, 1);
	sign_times(&stored_id, NULL, 1);
	flush_sums();
	CHECK_EQUAL(CALLS(.action = "sign", "ok", .object = id.bytes, .label = "tls",
	                  .detail = "session copy"),
	            3);
	CHECK_EQUAL(CALLS(.action = "sign", "ok", .object = stored_id.bytes, .detail = ""), 1);
	CHECK_EQUAL(CALLS(.action = "sign"), 4);
	CHECK_EQUAL(CALLS(.action = "copy", "ok", .object = id.bytes), 3);
	CHECK_EQUAL(read_last_use(&id), minute_ms + 5);
	reply_free(first);
	reply_free(second);
	reply_free(stored);
}

static void source_of_a_copy_cannot_be_changed_or_removed(void)
{
	begin_test();
	struct key key = loose_key(true);
	Craton__Reply *reply = copy(&key.ref, FLAGS({ CKA_TOKEN, false }));
	Craton__ObjectRef ref = made_in(reply);
	/* before its label and CKA_ID */
	Craton__Attribute *source = ref.carried->attributes[ref.carried->n_attributes - 3];
	CU_ASSERT_EQUAL_FATAL(source->type, CKA_CRATON_COPY_SOURCE);
	CHECK_EQUAL(rv_of(copy(&ref, FLAGS({ CKA_CRATON_COPY_SOURCE, false }))),
	            CKR_ATTRIBUTE_TYPE_INVALID);
	ref.carried->n_attributes -= 3;
	CHECK_EQUAL(rv_of(copy(&ref, FLAGS({ CKA_TOKEN, false }))), CKR_OBJECT_HANDLE_INVALID);
	ref.carried->n_attributes += 3;
	source->value.data[0] ^= 1;
	CHECK_EQUAL(rv_of(copy(&ref, FLAGS({ CKA_TOKEN, false }))), CKR_OBJECT_HANDLE_INVALID);
	reply_free(reply);
	reply_free(key.reply);
}

/* Wraps under a new key, destroys that key in the same millisecond, and runs the thread until it
 * has confirmed that. Returns the number of keys that are held for a use. */
static uint64_t wrap_and_destroy(bool is_in_contact)
{
	struct key with = wrapping_key(), key = loose_key(false);
	Craton__GraceStatus status;
	struct id id;
	int64_t wait_ms;
	id_from_bytes(&id, with.ref.id.data, ID_SIZE);

	fake_contact(is_in_contact);
	CHECK_EQUAL(rv_of(wrap(&with.ref, &key.ref)), CKR_OK);
	fake_contact(true);
	CHECK_EQUAL(destroy(&id, nullptr), CKR_OK);

	stepped_clock_advance(CONFIRMATION_DELAY_MS);
	routines_run_turn(house.node->usage);
	CHECK_EQUAL(directory_confirmation_wait(house.node->directory, (uint64_t)house.config.id,
	                                        &wait_ms),
	            ERR_OK);
	CHECK_EQUAL(wait_ms, CONFIRMATION_DELAY_MS);

	CHECK_EQUAL(directory_grace_status(house.node->directory, &status), ERR_OK);
	reply_free(key.reply);
	reply_free(with.reply);
	return status.used_since;
}

static void use_without_contact_is_reported_before_the_destruction_is_confirmed(void)
{
	begin_test();
	CHECK_EQUAL(wrap_and_destroy(true), 0);
	CHECK_EQUAL(wrap_and_destroy(false), 1);
}

static void restart_node(void)
{
	house_stop(&house);
	house_start(&house, false);
	talk.node = house.node;
}

static void sum_is_proposed_when_its_minute_has_ended(void)
{
	Craton__Fault fault;
	int64_t minute_ms = begin_test();
	struct id id = generate_token_key("tls\n");
	sign_times(&id, NULL, 3);
	unsigned proposals = fake_proposals();
	stepped_clock_advance(1000);
	CHECK_EQUAL(routines_run_turn(house.node->usage), MINUTE_MS - 1000);
	CHECK_EQUAL(fake_proposals(), proposals);
	CHECK_EQUAL(destroy(&id, &fault), CKR_OK);
	stepped_clock_advance(MINUTE_MS);
	routines_run_turn(house.node->usage);
	CHECK_EQUAL(RECORDS(.action = NULL), 1);
	CHECK_EQUAL(CALLS(.action = "sign", "ok", "uid:0", "tls\\x0a", .object = id.bytes,
	                  .time_ms = minute_ms),
	            3);
	proposals = fake_proposals();
	stepped_clock_advance(MINUTE_MS);
	routines_run_turn(house.node->usage);
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(fake_proposals(), proposals);
}

static void session_keys_count_together_and_refusals_are_no_last_use(void)
{
	Craton__Reply *replies[2];
	Craton__Fault fault;
	int64_t minute_ms = begin_test();
	for (size_t i = 0; i < 2; i++) {
		Craton__Object *key = session_key(&replies[i]);
		struct id id;
		id_from_bytes(&id, key->id.data, key->id.len);
		sign_times(&id, key, 1);
		sign_times(&id, NULL, 1);
		reply_free(replies[i]);
	}
	struct id id = generate_token_key("tls");
	sign_times(&id, NULL, 1);
	stepped_clock_advance(5);
	talk.ticket_size = 0;
	CU_ASSERT_NOT_EQUAL(mac_rv(&id, NULL, &fault), CKR_OK);
	flush_sums();
	CHECK_EQUAL(RECORDS(.action = "sign", .detail = "session object"), 1);
	CHECK_EQUAL(CALLS(.action = "sign", "ok", .detail = "session object"), 4);
	CHECK_EQUAL(CALLS(.action = "sign", .label = "tls"), 2);
	CHECK_EQUAL(CALLS(.action = "sign", "ok", .label = "tls"), 1);
	CHECK_EQUAL(read_last_use(&id), minute_ms);
}

static void send_stage(struct id *id, Craton__CryptStage stage)
{
	Craton__Crypt body = CRATON__CRYPT__INIT;
	Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_SHA256_HMAC);
	key.id = (ProtobufCBinaryData){ ID_SIZE, id ? id->bytes : NULL };
	body.stage = stage;
	body.key = id ? &key : NULL;
	body.mechanism = id ? &mechanism : NULL;
	body.data = (ProtobufCBinaryData){ sizeof stage, (uint8_t *)&stage };
	REQUEST(CRYPT, crypt, body);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void multi_part_operation_counts_once_even_if_it_is_abandoned(void)
{
	begin_test();
	struct id id = generate_token_key("parts");
	send_stage(&id, CRATON__CRYPT_STAGE__TRY);
	send_stage(&id, CRATON__CRYPT_STAGE__FIRST);
	send_stage(NULL, CRATON__CRYPT_STAGE__PART);
	send_stage(NULL, CRATON__CRYPT_STAGE__LAST);
	send_stage(&id, CRATON__CRYPT_STAGE__FIRST);
	count_end_connection(house.node, &talk.client);
	crypt_give_up(house.node, &talk.client);
	flush_sums();
	CHECK_EQUAL(CALLS(.action = "sign", "ok", .label = "parts"), 2);
	CHECK_EQUAL(CALLS(.action = "sign", .detail = "unfinished"), 1);
}

static void wraps_copies_and_reads_of_secrets_name_their_keys(void)
{
	uint8_t value[64];
	size_t size;
	begin_test();
	struct key wrapper = make_key(true, FLAGS({ CKA_WRAP, true }, { CKA_UNWRAP, true },
	                                          { CKA_SENSITIVE, true })),
		   key = loose_key(true);
	Craton__Reply *wrapped = wrap(&wrapper.ref, &key.ref);
	CU_ASSERT_EQUAL_FATAL(wrapped->body_case, CRATON__REPLY__BODY_CRYPT);
	Craton__Reply *unwrapped = unwrap(&wrapper.ref, &wrapped->crypt->data,
	                                  FLAGS({ CKA_TOKEN, true }));
	CHECK_EQUAL(rv_of(copy(&key.ref, FLAGS({ CKA_TOKEN, false }))), CKR_OK);
	CHECK_EQUAL(value_of(&key.ref, CKA_VALUE, value, &size), CKR_OK);
	CHECK_EQUAL(value_of(&key.ref, CKA_KEY_TYPE, value, &size), CKR_OK);
	CHECK_EQUAL(value_of(&wrapper.ref, CKA_VALUE, value, &size), CKR_ATTRIBUTE_SENSITIVE);
	flush_sums();
	CHECK_EQUAL(CALLS(.action = "wrap", "ok", .object = wrapper.ref.id.data), 1);
	CHECK_EQUAL(CALLS(.action = "wrapped", "ok", .object = key.ref.id.data), 1);
	CHECK_EQUAL(CALLS(.action = "unwrap", "ok", .object = wrapper.ref.id.data), 1);
	CHECK_EQUAL(CALLS(.action = "unwrapped", "ok", .object = made_in(unwrapped).id.data), 1);
	CHECK_EQUAL(CALLS(.action = "copy", "ok", .object = key.ref.id.data), 1);
	CHECK_EQUAL(CALLS(.action = "read", "ok", .object = key.ref.id.data), 1);
	CHECK_EQUAL(
		CALLS(.action = "read", "CKR_ATTRIBUTE_SENSITIVE", .object = wrapper.ref.id.data),
		1);
	CHECK_EQUAL(CALLS(.action = NULL), 7);
	reply_free(wrapped);
	reply_free(unwrapped);
	reply_free(wrapper.reply);
	reply_free(key.reply);
}

static void logins_and_refused_changes_are_counted_among_the_uses(void)
{
	Craton__SlotRemove body = CRATON__SLOT_REMOVE__INIT;
	Craton__Fault fault;
	begin_test();
	struct id id = generate_token_key("kept");
	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, "wrong-pin"), CKR_PIN_INCORRECT);
	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	CHECK_EQUAL(destroy(&id, &fault), CKR_OBJECT_HANDLE_INVALID);
	REQUEST(SLOT_REMOVE, slot_remove, body);
	talk.client.may_administer = false;
	reply_free(talk_ask(&talk, &request));
	talk.client.may_administer = true;
	flush_sums();
	CHECK_EQUAL(CALLS(.action = "login", "CKR_PIN_INCORRECT", .detail = "user"), 1);
	CHECK_EQUAL(CALLS(.action = "login", "ok", .detail = "so"), 1);
	CHECK_EQUAL(CALLS(.action = "object.destroy", "CKR_OBJECT_HANDLE_INVALID", .label = "kept"),
	            1);
	CHECK_EQUAL(CALLS(.action = "slot.remove", "refused"), 1);
	CHECK_EQUAL(RECORDS(.is_change = true), 1);
}

static void send_as_client(Craton__Request *request)
{
	talk.client.may_administer = false;
	reply_free(talk_ask(&talk, request));
	talk.client.may_administer = true;
	flush_sums();
}

static void refused_undelete_is_recorded_for_the_slot_that_it_names(void)
{
	Craton__Undelete body = CRATON__UNDELETE__INIT;
	begin_test();
	body.slot = talk.slot + 1;
	REQUEST(UNDELETE, undelete, body);
	send_as_client(&request);
	CHECK_EQUAL(CALLS(.action = "undelete", "refused", .slot = body.slot), 1);
}

static void refused_purge_is_recorded_for_the_slot_that_it_names(void)
{
	Craton__Purge body = CRATON__PURGE__INIT;
	begin_test();
	body.slot = talk.slot + 1;
	REQUEST(PURGE, purge, body);
	send_as_client(&request);
	CHECK_EQUAL(CALLS(.action = "purge", "refused", .slot = body.slot), 1);
}

static void sums_outlast_a_lost_majority_and_a_restart_exactly_once(void)
{
	int64_t minute_ms = begin_test();
	struct id id = generate_token_key("tls");
	sign_times(&id, NULL, 2);
	fake_majority(false);
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NO_MAJORITY);
	stepped_clock_advance(MINUTE_MS);
	sign_times(&id, NULL, 1);
	restart_node();
	fake_commit_what_was_lost();
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(CALLS(.action = "sign", .time_ms = minute_ms), 2);
	CHECK_EQUAL(CALLS(.action = "sign", .time_ms = minute_ms + MINUTE_MS), 1);
	sign_times(&id, NULL, 4);
	restart_node();
	CHECK_EQUAL(CALLS(.action = "sign"), 7);
}

static void event_under_another_request_id_is_applied_once_and_revokes_nothing(void)
{
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	Craton__UsageSum sum = CRATON__USAGE_SUM__INIT;
	Craton__UsageCounted counted = CRATON__USAGE_COUNTED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	begin_test();
	uint64_t revoked = directory_machine.revoked(house.node->directory);
	record.chain = CRATON__AUDIT_CHAIN__AUDIT_USES;
	sum.record = &record;
	counted.sums = (Craton__UsageSum *[]){ &sum };
	counted.n_sums = 1;
	event.change_case = CRATON__EVENT__CHANGE_USAGE_COUNTED;
	event.usage_counted = &counted;
	const uint64_t numbers[] = { 1, 1, 2, 1, 2 };
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		counted.number = numbers[i];
		CHECK_EQUAL(node_propose(house.node, NULL, &event, DEADLINE_NEVER), ERR_OK);
	}
	CHECK_EQUAL(RECORDS(.action = NULL), 2);
	CHECK_EQUAL(directory_machine.revoked(house.node->directory), revoked);
}

static void spool_refuses_an_altered_file_and_reads_one_of_an_older_release(void)
{
	char folder[] = "/tmp/craton-spool-XXXXXX";
	char *path;
	struct buf batch;
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	buf_init(&batch, BATCH_SIZE_MAX);
	buf_add(&batch, "record", 6);
	CHECK_EQUAL(spool_add(folder, 1, &batch), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(spool_find_first(folder, &path), ERR_OK);

	buf_reset(&batch);
	CHECK_EQUAL(file_write(path, "recore", 6, 0600), ERR_OK);
	CHECK_EQUAL(spool_read(path, &batch), ERR_DAMAGED);

	struct path older = path_join(folder, SPOOL_FOLDER "/0000000000000001-0123456789abcdef");
	CHECK_EQUAL(rename(path, older.text), 0);
	CHECK_EQUAL(spool_read(older.text, &batch), ERR_OK);

	unlink(older.text);
	rmdir(path_parent(older.text).text);
	rmdir(folder);
	buf_finish(&batch);
	free(path);
}

static void changes_outside_the_log_need_no_majority_and_pass_a_damaged_file(void)
{
	Craton__SnapshotRequest body = CRATON__SNAPSHOT_REQUEST__INIT;
	struct buf damaged;
	begin_test();
	buf_init(&damaged, BATCH_SIZE_MAX);
	buf_add_u32(&damaged, 1000);
	CHECK_EQUAL(spool_add(house.config.state_folder, 1, &damaged), ERR_OK);
	buf_finish(&damaged);
	fake_majority(false);
	REQUEST(SNAPSHOT, snapshot, body);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	command_audit_record((char *[]){ "domain", "admit" }, 2, &house.config, 7);
	command_audit_record((char *[]){ "domain", "show" }, 2, &house.config, 7);
	restart_node();
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	fake_commit_what_was_lost();
	CHECK_EQUAL(RECORDS(.action = "node.snapshot", "ok", "uid:0", .is_change = true), 1);
	CHECK_EQUAL(RECORDS(.action = "node.command", "ok", "uid:7", .detail = "domain admit",
	                    .is_change = true),
	            1);
	CHECK_EQUAL(RECORDS(.is_change = true), 2);
}

static void sums_pass_a_spool_that_cannot_be_listed(void)
{
	begin_test();
	char *spool = file_path(house.config.state_folder, SPOOL_FOLDER);
	rmdir(spool);
	CHECK_EQUAL(file_write(spool, "", 0, 0600), ERR_OK);
	struct id id = generate_token_key("tls");
	sign_times(&id, NULL, 1);
	log_listen();
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(log_heard("pending audit records unreadable"), 1);
	CHECK_EQUAL(CALLS(.action = "sign"), 1);
	CHECK_EQUAL(unlink(spool), 0);
	free(spool);
}

static void sums_wait_while_a_needed_disk_is_full(void)
{
	begin_test();
	struct id id = generate_token_key("tls");
	space_set_view(&house.node->space, &(struct space_view){ .peer_count = 1,
	                                                         .peer_voter_count = 1,
	                                                         .disks[0].name = "b",
	                                                         .disk_count = 1 });
	unsigned proposals = fake_proposals();
	sign_times(&id, NULL, 2);
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_BUSY);
	CHECK_EQUAL(fake_proposals(), proposals);
	sign_times(&id, NULL, 1);
	space_set_view(&house.node->space, &(struct space_view){ .peer_count = 0 });
	CHECK_EQUAL(flush_sums(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(RECORDS(.action = "sign"), 1);
	CHECK_EQUAL(CALLS(.action = "sign"), 3);
}

/* ---- the table alone */

static void add_call(struct sums *sums, const char *client, uint32_t key, int64_t now_ms)
{
	struct usage_object object = { .is_token = true };
	memcpy(object.id.bytes, &key, sizeof key);
	sums_add(sums,
	         &(struct usage_call){
			 .client = client, .action = "sign", .object = &object, .is_use = true },
	         now_ms);
}

struct client_tally {
	uint64_t calls, calls_with_object, last_uses;
};

/* Empties the table. The clients' names are "0", "1" and so on. */
static void tally_clients(struct sums *sums, struct client_tally *out)
{
	for (struct sum *sum = sums_take(sums, 0), *next; sum; sum = next) {
		struct client_tally *tally = &out[strtoul(sum->client, NULL, 10)];
		tally->calls += sum->is_use_only ? 0 : sum->count;
		tally->calls_with_object += sum->is_use_only || !sum->has_object ? 0 : sum->count;
		tally->last_uses += sum->is_use;
		next = sum->next;
		free(sum);
	}
	CHECK_EQUAL(sums_get_totals(sums).waiting, 0);
	sums_destroy(sums);
}

static void greedy_client_loses_its_own_detail_but_no_count_or_last_use(void)
{
	struct client_tally tallies[2] = { { 0 } };
	struct sums *sums = sums_create();
	for (uint32_t i = 0; i < SUMS_MAX; i++)
		sums_add(sums,
		         &(struct usage_call){ .client = "1",
		                               .action = "login",
		                               .failure = "CKR_SLOT_ID_INVALID",
		                               .slot = i },
		         MINUTE_MS);
	for (uint32_t key = 0; key < SUMS_MAX; key++)
		add_call(sums, "0", key, MINUTE_MS);
	for (uint32_t key = 0; key < 1000; key++)
		add_call(sums, "1", key, MINUTE_MS);
	CU_ASSERT(sums_get_totals(sums).merged > SUMS_MAX);
	tally_clients(sums, tallies);
	CHECK_EQUAL(tallies[0].calls, SUMS_MAX);
	CHECK_EQUAL(tallies[0].last_uses, SUMS_MAX);
	CU_ASSERT(tallies[0].calls_with_object <= SUMS_MAX / 2);
	CHECK_EQUAL(tallies[1].calls, SUMS_MAX + 1000);
	CHECK_EQUAL(tallies[1].calls_with_object, 1000);
}

static void long_outage_merges_minutes_and_keeps_the_key(void)
{
	struct client_tally tally = { 0 };
	struct sums *sums = sums_create();
	for (uint32_t i = 0; i < SUMS_MAX; i++)
		add_call(sums, "0", i % 100, (int64_t)(i / 100) * MINUTE_MS);
	CHECK_EQUAL(sums_get_totals(sums).waiting, SUMS_MAX / 2);
	tally_clients(sums, &tally);
	CHECK_EQUAL(tally.calls_with_object, SUMS_MAX);
}

static void any_number_of_clients_fits_into_bounded_memory(void)
{
	static struct client_tally tallies[2 * SUMS_MAX];
	struct sums *sums = sums_create();
	uint64_t calls = 0;
	char client[16];
	for (unsigned i = 0; i < 2 * SUMS_MAX; i++) {
		snprintf(client, sizeof client, "%u", i);
		sums_add(sums, &(struct usage_call){ .client = client, .action = "login" },
		         MINUTE_MS);
	}
	CHECK_EQUAL(sums_get_totals(sums).waiting, SUMS_MAX + 1);
	tally_clients(sums, tallies);
	for (size_t i = 0; i < sizeof tallies / sizeof *tallies; i++)
		calls += tallies[i].calls;
	CHECK_EQUAL(calls, sizeof tallies / sizeof *tallies);
}

static void sums_fill_several_events_and_keep_what_their_origins_share(void)
{
	static const char *const origins[][2] = { { "[::1]:1", "[::1]:2" },
		                                  { "192.0.2.1:1", "192.0.2.10:1" },
		                                  { "pid:1", "pid:2" } };
	begin_test();
	for (uint32_t slot = 0; slot < 300; slot++)
		for (size_t i = 0; i < 2; i++)
			usage_count(house.node->usage,
			            &(struct usage_call){ .action = "login",
			                                  .origin = origins[slot % 3][i],
			                                  .slot = slot });
	unsigned proposals = fake_proposals();
	flush_sums();
	CHECK_EQUAL(fake_proposals(), proposals + 2);
	CHECK_EQUAL(CALLS(.origin = "[::1]"), 200);
	CHECK_EQUAL(CALLS(.origin = ""), 400);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node/usage", begin, close_house, SAY(sum_is_proposed_when_its_minute_has_ended),
           SAY(session_keys_count_together_and_refusals_are_no_last_use),
           SAY(multi_part_operation_counts_once_even_if_it_is_abandoned),
           SAY(wraps_copies_and_reads_of_secrets_name_their_keys),
           SAY(logins_and_refused_changes_are_counted_among_the_uses),
           SAY(refused_undelete_is_recorded_for_the_slot_that_it_names),
           SAY(refused_purge_is_recorded_for_the_slot_that_it_names),
           SAY(uses_of_session_copies_count_under_their_source),
           SAY(source_of_a_copy_cannot_be_changed_or_removed),
           SAY(use_without_contact_is_reported_before_the_destruction_is_confirmed),
           SAY(sums_outlast_a_lost_majority_and_a_restart_exactly_once),
           SAY(event_under_another_request_id_is_applied_once_and_revokes_nothing),
           SAY(spool_refuses_an_altered_file_and_reads_one_of_an_older_release),
           SAY(changes_outside_the_log_need_no_majority_and_pass_a_damaged_file),
           SAY(sums_pass_a_spool_that_cannot_be_listed), SAY(sums_wait_while_a_needed_disk_is_full),
           SAY(greedy_client_loses_its_own_detail_but_no_count_or_last_use),
           SAY(long_outage_merges_minutes_and_keeps_the_key),
           SAY(any_number_of_clients_fits_into_bounded_memory),
           SAY(sums_fill_several_events_and_keep_what_their_origins_share))
