/* Objects are stored only where the voters' disks and the slot's quota have room. */
#include "common/base/state/disk_budget.h"
#include "node/monitor/monitor_private.h"
#include "common/status/vitals.h"
#include "node/object/creation.h"
#include "store/audit.h"
#include "store/size.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"

#define MIB (INT64_C(1) << 20)

/* The one other voter's. */
static struct peer_report report;

bool __wrap_consensus_get_report(struct consensus *consensus, uint64_t id, struct peer_report *out);

bool __wrap_consensus_get_report(struct consensus *consensus, uint64_t id, struct peer_report *out)
{
	(void)consensus;
	(void)id;
	*out = report;
	return report.size;
}

static uint64_t own_free; /* bytes; 0: as it is */
static unsigned measurements;

bool __real_disk_usage_measure(const char *folder, struct disk_usage *out);
bool __wrap_disk_usage_measure(const char *folder, struct disk_usage *out);

bool __wrap_disk_usage_measure(const char *folder, struct disk_usage *out)
{
	if (!own_free)
		return __real_disk_usage_measure(folder, out);
	measurements++;
	*out = (struct disk_usage){ .free = own_free };
	return true;
}

static int64_t making_ms; /* that each creation takes before it is proposed */

CK_RV __real_creation_keep_given_curve(struct creation *creation);
CK_RV __wrap_creation_keep_given_curve(struct creation *creation);

CK_RV __wrap_creation_keep_given_curve(struct creation *creation)
{
	if (making_ms)
		stepped_clock_advance(making_ms);
	return __real_creation_keep_given_curve(creation);
}

static void see_peer(bool is_voter)
{
	static struct consensus_status status = { .self = { .id = 1, .voter = true },
		                                  .peer_count = 1,
		                                  .peers[0].node = { .id = 2, .name = "b" } };
	status.peers[0].node.voter = is_voter;
	peer_disks_update(house.node, &status);
}

static void report_disk(int64_t free_bytes, int64_t directory_max)
{
	struct vitals vitals = { .numbers = { [VITAL_DISK_SIZE] = 256 * MIB,
		                              [VITAL_DISK_FREE] = free_bytes,
		                              [VITAL_DIRECTORY_MAX] = directory_max } };
	report.size = vitals_pack(&vitals, report.data);
	report.received_ms = clock_ms();
	see_peer(true);
}

static void leave_room(int64_t bytes)
{
	report_disk(100 * MIB, (int64_t)directory_used(house.node->directory) + bytes);
}

static void begin_alone(void)
{
	begin();
	space_set_view(&house.node->space, &(struct space_view){ .peer_count = 0 });
}

static CK_RV store_data(size_t size, struct id *id)
{
	static const uint8_t value[200000];
	struct template template_ = { .count = 0 };
	Craton__Reply *reply;
	template_number(&template_, CKA_CLASS, CKO_DATA);
	template_bool(&template_, CKA_TOKEN, true);
	template_bool(&template_, CKA_PRIVATE, false);
	template_bytes(&template_, CKA_VALUE, value, size);
	CK_RV rv = create(&template_, &reply);
	if (rv == CKR_OK && id)
		id_from_bytes(id, reply->created->list[0]->id.data, ID_SIZE);
	reply_free(reply);
	return rv;
}

static void set_objects_max(uint64_t objects_max)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	body.slot = talk.slot;
	body.sets_objects_max = true;
	body.objects_max = objects_max;
	REQUEST(SLOT_SET, slot_set, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void check_growth_is_refused(void (*fill)(void))
{
	struct template template_ = token_key("generated");
	struct key wrapper = wrapping_key(), loose = loose_key(true);
	Craton__Reply *wrapped = wrap(&wrapper.ref, &loose.ref);
	fill();
	unsigned proposals = fake_proposals();
	CHECK_EQUAL(store_data(10, NULL), CKR_DEVICE_MEMORY);
	CHECK_EQUAL(rv_of(generate(&template_)), CKR_DEVICE_MEMORY);
	CHECK_EQUAL(rv_of(copy(&loose.ref, FLAGS({ CKA_TOKEN, true }))), CKR_DEVICE_MEMORY);
	CHECK_EQUAL(rv_of(unwrap(&wrapper.ref, &wrapped->crypt->data, FLAGS({ CKA_TOKEN, true }))),
	            CKR_DEVICE_MEMORY);
	CHECK_EQUAL(fake_proposals(), proposals);
	CHECK_EQUAL(rv_of(copy(&loose.ref, FLAGS({ CKA_TOKEN, false }))), CKR_OK);
	reply_free(wrapped);
	reply_free(loose.reply);
	reply_free(wrapper.reply);
}

static void fill_disk(void)
{
	leave_room(0);
}

static void fill_quota(void)
{
	set_objects_max(1);
}

static void small_disk_of_another_voter_refuses_new_token_objects(void)
{
	begin_alone();
	check_growth_is_refused(fill_disk);
}

static void full_quota_refuses_new_token_objects(void)
{
	begin_alone();
	check_growth_is_refused(fill_quota);
}

static void full_directory_takes_logins_and_changes_that_do_not_grow(void)
{
	struct id id;
	begin_alone();
	store_data(200000, &id);
	struct id key = generate_token_key("four");
	leave_room(0);
	CHECK_EQUAL(relabel(&key, "longer"), CKR_DEVICE_MEMORY);
	CHECK_EQUAL(relabel(&key, "same"), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(destroy(&id, NULL), CKR_OK);
	CHECK_EQUAL(relabel(&key, "longer"), CKR_OK);
}

static void learner_and_silent_voter_limit_nothing(void)
{
	begin_alone();
	leave_room(0);
	see_peer(false);
	CHECK_EQUAL(store_data(10, NULL), CKR_OK);
	report.received_ms -= 11000;
	see_peer(true);
	CHECK_EQUAL(store_data(10, NULL), CKR_OK);
}

static void full_voter_counts_only_where_the_others_are_no_majority(void)
{
	const struct space_disk roomy = { 100 * MIB, 12 * MIB, "roomy" },
				tight = { 8 * MIB, MIB, "tight" }, full = { 0, 0, "full" };
	struct space_view view = {
		.peer_count = 2, .peer_voter_count = 2, .disks = { tight, full }, .disk_count = 2
	};
	CU_ASSERT_STRING_EQUAL(space_find_least(&view, &roomy)->name, "tight");
	CU_ASSERT_STRING_EQUAL(space_find_least(&view, &full)->name, "full");
	view.is_learner = true;
	view.disks[1] = roomy;
	CU_ASSERT_STRING_EQUAL(space_find_least(&view, &full)->name, "tight");
}

static void reservations_of_one_node_stay_within_its_share(void)
{
	begin_alone();
	leave_room(MIB);
	CHECK_EQUAL(space_reserve(house.node, MIB / 2, true, deadline_in(0)), ERR_TOO_BIG);
	CHECK_EQUAL(space_reserve(house.node, MIB / 3, true, deadline_in(0)), ERR_OK);
	CHECK_EQUAL(space_reserve(house.node, MIB / 3, true, deadline_in(0)), ERR_BUSY);
	space_release(house.node, MIB / 3);
	CHECK_EQUAL(store_data(200000, NULL), CKR_OK);
}

static enum err try_reserving(uint64_t size)
{
	enum err err = space_reserve(house.node, size, true, deadline_in(0));
	if (err == ERR_OK)
		space_release(house.node, size);
	return err;
}

static void disk_is_measured_for_each_object_only_near_the_limit(void)
{
	begin_alone();
	own_free = 10000 * MIB;
	measurements = 0;
	for (unsigned i = 0; i < 5; i++)
		CHECK_EQUAL(try_reserving(MIB), ERR_OK);
	CHECK_EQUAL(measurements, 1);
	own_free = 100 * MIB;
	stepped_clock_advance(1000);
	CHECK_EQUAL(try_reserving(MIB), ERR_OK);
	own_free = 2 * MIB;
	CHECK_EQUAL(try_reserving(MIB), ERR_TOO_BIG);
	own_free = 10000 * MIB;
	CHECK_EQUAL(try_reserving(MIB), ERR_OK);
	leave_room(MIB);
	CHECK_EQUAL(try_reserving(MIB), ERR_TOO_BIG);
	own_free = 0;
}

static void take_long(void *unused)
{
	(void)unused;
	stepped_clock_advance(50);
}

static bool is_quick_leader(void)
{
	struct template template_ = token_key("key");
	Craton__Reply *reply = generate_ok(&template_);
	bool is_quick = reply->created->is_quick_leader;
	reply_free(reply);
	return is_quick;
}

static void leader_is_quick_by_the_time_before_the_agreement(void)
{
	begin_alone();
	fake_before_next(take_long, NULL);
	CU_ASSERT_TRUE(is_quick_leader());
	making_ms = 2;
	CU_ASSERT_FALSE(is_quick_leader());
	making_ms = 0;
}

static void store_through_another_node(void *unused)
{
	(void)unused;
	CHECK_EQUAL(store_data(10, NULL), CKR_OK);
}

static void creation_that_loses_the_last_place_of_the_quota_is_refused(void)
{
	begin_alone();
	set_objects_max(1);
	fake_before_next(store_through_another_node, NULL);
	CHECK_EQUAL(store_data(10, NULL), CKR_DEVICE_MEMORY);
}

static void retry_is_not_refused_while_its_first_attempt_may_be_committed(void)
{
	struct template template_ = token_key("retried");
	begin_alone();
	talk.request = id_random();
	talk.keep_request = true;
	fake_majority(false);
	reply_free(generate(&template_));
	leave_room(0);
	Craton__Reply *reply = generate(&template_);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NO_MAJORITY);
	reply_free(reply);
	fake_majority(true);
	CHECK_EQUAL(rv_of(generate(&template_)), CKR_OK);
	CHECK_EQUAL(count_of("retried"), 1);
}

static struct audit_extent get_changes(void)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	CU_ASSERT_EQUAL_FATAL(directory_audit_extents(house.node->directory, extents, NULL),
	                      ERR_OK);
	return extents[CRATON__AUDIT_CHAIN__AUDIT_CHANGES];
}

/* A line for each record: action, outcome, and "parent" if it names another object. */
static void check_changes(uint64_t after, const char *expected)
{
	struct audit_detail text;
	Craton__AuditPage *page;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory,
	                                            &(struct audit_query){ .after = after }, &page),
	                      ERR_OK);
	audit_detail_begin(&text);
	for (size_t i = 0; i < page->n_records; i++) {
		const Craton__AuditRecord *record = page->records[i];
		audit_detail_add(&text, "%s %s%s\n", record->action, record->outcome,
		                 strstr(record->detail, " parent=") ? " parent" : "");
		CU_ASSERT_STRING_EQUAL(record->client, talk.client.name);
		CU_ASSERT_STRING_EQUAL(record->node, house.config.name);
	}
	CU_ASSERT_STRING_EQUAL(text.text, expected);
	craton__audit_page__free_unpacked(page, NULL);
}

/* A pair whose large session half stays in the record of its request. */
static void store_large_record(void)
{
	static uint8_t value[200000];
	struct id stored_id = id_random(), request = id_random();
	uint64_t index;
	Craton__Attribute attribute = CRATON__ATTRIBUTE__INIT, *attributes = &attribute;
	Craton__Object stored = CRATON__OBJECT__INIT, carried, *objects = &stored;
	Craton__ObjectCreated change = CRATON__OBJECT_CREATED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	stored.slot = talk.slot;
	stored.id = (ProtobufCBinaryData){ ID_SIZE, stored_id.bytes };
	attribute.value = (ProtobufCBinaryData){ sizeof value, value };
	carried = stored;
	carried.attributes = &attributes;
	carried.n_attributes = 1;
	change.objects = &objects;
	change.n_objects = 1;
	change.carried = &carried;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_CREATED;
	event.object_created = &change;
	static uint8_t packed[sizeof value + 1024];
	CHECK_EQUAL(consensus_propose(house.node->consensus, &request, packed,
	                              craton__event__pack(&event, packed), deadline_in(0), &index),
	            ERR_OK);
}

static void expired_records_make_room_in_a_full_directory(void)
{
	begin_alone();
	store_large_record();
	leave_room(0);
	CHECK_EQUAL(store_data(10, NULL), CKR_DEVICE_MEMORY);
	stepped_clock_advance(2 * CARRIED_AGE_MS);
	uint64_t before = get_changes().last;
	CHECK_EQUAL(store_data(10, NULL), CKR_OK);
	check_changes(before, "object.import ok\n");
}

static void audit_records_tell_how_an_object_was_made(void)
{
	begin_alone();
	strcpy(talk.client.name, "uid:0");
	uint64_t before = get_changes().last;
	struct key wrapper = wrapping_key(), loose = loose_key(true);
	Craton__Reply *wrapped = wrap(&wrapper.ref, &loose.ref);
	CHECK_EQUAL(rv_of(unwrap(&wrapper.ref, &wrapped->crypt->data, FLAGS({ CKA_TOKEN, true }))),
	            CKR_OK);
	CHECK_EQUAL(rv_of(copy(&loose.ref, FLAGS({ CKA_TOKEN, true }))), CKR_OK);
	CHECK_EQUAL(store_data(10, NULL), CKR_OK);
	check_changes(before, "object.generate ok\nobject.generate ok\nobject.unwrap ok "
	                      "parent\nobject.copy ok parent\nobject.import ok\n");
	reply_free(wrapped);
	reply_free(loose.reply);
	reply_free(wrapper.reply);
}

static void refusal_is_recorded_only_with_a_login(void)
{
	for (int is_logged_in = 0; is_logged_in <= 1; is_logged_in++) {
		begin_alone();
		set_objects_max(1);
		talk.client.may_administer = false;
		talk.ticket_size = is_logged_in ? talk.ticket_size : 0;
		uint64_t before = get_changes().last;
		fake_before_next(store_through_another_node, NULL);
		CHECK_EQUAL(store_data(10, NULL), CKR_DEVICE_MEMORY);
		check_changes(before, is_logged_in ? "object.import ok\nobject.import over-quota\n"
		                                   : "object.import ok\n");
	}
}

static int64_t set_retention(char *value)
{
	int64_t left_ms;
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = (char[]){ "audit-retention" };
	body.value = value;
	REQUEST(CLUSTER_SET, cluster_set, body);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CHECK_EQUAL(directory_audit_hold(house.node->directory, &left_ms), ERR_OK);
	return left_ms;
}

static void lower_retention_waits_unless_set_on_a_node(void)
{
	begin_alone();
	stepped_clock_advance(120000);
	talk.client.identity = (struct identity){ IDENTITY_ADMIN, "alice" };
	CHECK_EQUAL(set_retention((char[]){ "1m" }), AUDIT_HOLD_MS);
	talk.client.identity = (struct identity){ IDENTITY_LOCAL_USER, "uid:0" };
	CHECK_EQUAL(set_retention((char[]){ "1m" }), 0);
	CHECK_EQUAL(set_retention((char[]){ "400d" }), 0);
}

static void small_disk_bounds_the_audit_trail(void)
{
	char label[AUDIT_NAME_SIZE] = "";
	begin_alone();
	struct id id = generate_token_key("first");
	memset(label, 'l', sizeof label - 1);
	report_disk(100 * MIB, MIB);
	stepped_clock_advance(1000);
	uint64_t first = get_changes().first;
	for (unsigned i = 0; i < 500 && get_changes().first == first; i++) {
		label[0] = (char)('a' + i % 2);
		CHECK_EQUAL(relabel(&id, label), CKR_OK);
	}
	CU_ASSERT(get_changes().first > first);
	CU_ASSERT(get_changes().size < MIB / 4);
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: growth", begin_alone, stop_node,
           SAY(small_disk_of_another_voter_refuses_new_token_objects),
           SAY(full_quota_refuses_new_token_objects),
           SAY(full_directory_takes_logins_and_changes_that_do_not_grow),
           SAY(learner_and_silent_voter_limit_nothing),
           SAY(full_voter_counts_only_where_the_others_are_no_majority),
           SAY(reservations_of_one_node_stay_within_its_share),
           SAY(disk_is_measured_for_each_object_only_near_the_limit),
           SAY(leader_is_quick_by_the_time_before_the_agreement),
           SAY(creation_that_loses_the_last_place_of_the_quota_is_refused),
           SAY(retry_is_not_refused_while_its_first_attempt_may_be_committed),
           SAY(audit_records_tell_how_an_object_was_made),
           SAY(refusal_is_recorded_only_with_a_login),
           SAY(lower_retention_waits_unless_set_on_a_node), SAY(small_disk_bounds_the_audit_trail),
           SAY(expired_records_make_room_in_a_full_directory))
