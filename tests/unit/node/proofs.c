/* A node makes only keys that another member can open, too. A real node; the other member is a
 * record in the directory. */
#include "node/reconcile/member.h"
#include "node/admin/settings.h"
#include "node/health/health.h"
#include "node/message.h"
#include "node/proof/proof.h"
#include "node/proof/proof_view.h"
#include "tests/unit/node/asks.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OTHER 2
#define THIRD 3
#define TEXT(literal) (char *)(uintptr_t)(literal)

static Craton__TokenRecord *read_record(const char *name)
{
	struct buf value;
	buf_init(&value, 64u << 10);
	enum err err = directory_setting(house.node->directory, name, &value);
	Craton__TokenRecord *record = err == ERR_OK && value.size
	                                      ? craton__token_record__unpack(NULL, value.size,
	                                                                     value.data)
	                                      : NULL;
	buf_finish(&value);
	return record;
}

static void write_record(const char *name, const Craton__TokenRecord *record)
{
	struct setting_event event;
	struct id request = id_random();
	uint64_t index;
	size_t size = craton__token_record__get_packed_size(record);
	uint8_t *value = malloc(size + 1);
	craton__token_record__pack(record, value);
	setting_event_init(&event, name, value, size);
	uint8_t *packed = malloc(craton__event__get_packed_size(&event.event));
	size = craton__event__pack(&event.event, packed);
	CU_ASSERT_EQUAL(consensus_propose(house.node->consensus, &request, packed, size,
	                                  deadline_in(PATIENCE_MS), &index),
	                ERR_OK);
	free(packed);
	free(value);
}

static void set_member(uint64_t id, Craton__MemberStage stage, uint64_t version)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = id == OTHER ? TEXT("b") : TEXT("c");
	member.address = id == OTHER ? TEXT("127.0.0.1:1") : TEXT("127.0.0.1:2");
	member.learner = true;
	member.stage = stage;
	CU_ASSERT_EQUAL(member_write(house.node, &member, version, deadline_in(PATIENCE_MS)),
	                ERR_OK);
}

static CK_RV generate_rv(void)
{
	struct template template_ = token_key("proven");
	Craton__Reply *reply = generate(&template_);
	CK_RV rv = reply->fault == CRATON__FAULT__FAULT_NONE ? (CK_RV)reply->rv
	                                                     : CKR_FUNCTION_FAILED;
	reply_free(reply);
	return rv;
}

static void test_samples(void)
{
	routines_run_turn(house.node->proofs);
}

static Craton__TokenRecord *read_own_record(void)
{
	Craton__TokenRecord *record = read_record(SETTING_TOKEN "1");
	CU_ASSERT_PTR_NOT_NULL_FATAL(record);
	return record;
}

static void leave_out(Craton__TokenRecord *record, const char *kind)
{
	size_t kept = 0;
	for (size_t i = 0; i < record->n_samples; i++)
		if (strcmp(sample_kind_name(sample_kind(record->samples[i]->object)), kind) == 0)
			craton__key_sample__free_unpacked(record->samples[i], NULL);
		else
			record->samples[kept++] = record->samples[i];
	CU_ASSERT(kept < record->n_samples);
	record->n_samples = kept;
}

static void begin_with_other_member(void)
{
	house_renew(&house);
	begin();
	test_samples();
	set_member(OTHER, CRATON__MEMBER_STAGE__MEMBER_ADMITTED, 0);
}

/* The other member's token is like ours, but has no generic secrets. */
static void write_record_without_secrets(void)
{
	Craton__TokenRecord *record = read_own_record();
	CU_ASSERT_STRING_EQUAL(record->level, "trusted");
	leave_out(record, "generic secret");
	write_record(SETTING_TOKEN "2", record);
	craton__token_record__free_unpacked(record, NULL);
}

static void keys_that_no_other_member_could_open_are_refused(void)
{
	begin_with_other_member();
	CU_ASSERT_EQUAL(generate_rv(), CKR_OK);
	write_record_without_secrets();
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_MECHANISM_INVALID);
}

/* The other member's token is like ours, and also has this mechanism. */
static void write_record_with(CK_MECHANISM_TYPE type)
{
	Craton__TokenRecord *record = read_own_record();
	record->mechanisms[0]->type = type;
	record->mechanisms[0]->flags = CKF_GENERATE;
	write_record(SETTING_TOKEN "2", record);
	craton__token_record__free_unpacked(record, NULL);
}

static Craton__Fault generate_fault(void)
{
	struct template template_ = token_key("early");
	Craton__Reply *reply = generate(&template_);
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static void a_later_record_ends_refusals_before_its_samples_are_tested(void)
{
	begin_with_other_member();
	write_record_without_secrets();
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_MECHANISM_INVALID);
	CU_ASSERT_FALSE(proofs_offers(house.node, CKM_SEED_KEY_GEN, CKF_GENERATE));
	write_record_with(CKM_SEED_KEY_GEN);
	CHECK_EQUAL(generate_fault(), CRATON__FAULT__FAULT_BUSY);
	CU_ASSERT_TRUE(proofs_offers(house.node, CKM_SEED_KEY_GEN, CKF_GENERATE));
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_OK);
}

static bool is_generation_listed(CK_MECHANISM_TYPE type)
{
	size_t count;
	bool is_listed = false;
	Craton__MechanismInfo *list = proofs_list_offered(house.node, &count);
	CU_ASSERT_PTR_NOT_NULL_FATAL(list);

	for (size_t i = 0; i < count; i++)
		if (list[i].type == type && list[i].flags & CKF_GENERATE)
			is_listed = true;
	free(list);
	return is_listed;
}

/* The library answers CKR_MECHANISM_INVALID itself for a mechanism that the list lacks. */
static void mechanism_list_follows_a_new_token_before_its_samples_are_tested(void)
{
	begin_with_other_member();
	write_record_without_secrets();
	test_samples();
	CU_ASSERT_FALSE(is_generation_listed(CKM_GENERIC_SECRET_KEY_GEN));

	write_record_with(CKM_SEED_KEY_GEN);
	CU_ASSERT_TRUE(is_generation_listed(CKM_GENERIC_SECRET_KEY_GEN));
	CU_ASSERT_TRUE(is_generation_listed(CKM_SEED_KEY_GEN));
}

static void restart_node(void)
{
	house_stop(&house);
	house_start(&house, false);
	begin();
}

/* FAULT_UNABLE would end the application's call if no other member can be reached. */
static void key_creation_is_retried_until_samples_are_tested(void)
{
	begin_with_other_member();
	write_record_with(CKM_SEED_KEY_GEN);
	restart_node();
	CU_ASSERT_EQUAL(generate_fault(), CRATON__FAULT__FAULT_BUSY);
	CU_ASSERT_TRUE(proofs_offers(house.node, CKM_SEED_KEY_GEN, CKF_GENERATE));
	CU_ASSERT_TRUE(proofs_offers(house.node, CKM_AES_KEY_GEN, CKF_GENERATE));
	CU_ASSERT_FALSE(proofs_offers(house.node, CKM_SEED_KEY_GEN, CKF_SIGN));
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_OK);
}

/* As on a node that joins: its directory is filled after it has started. */
static void samples_that_arrive_after_the_start_delay_key_creation(void)
{
	begin_with_other_member();
	write_record(SETTING_TOKEN "2", &(Craton__TokenRecord)CRATON__TOKEN_RECORD__INIT);
	restart_node();
	CU_ASSERT_EQUAL(generate_rv(), CKR_OK);
	write_record_without_secrets();
	CU_ASSERT_EQUAL(generate_fault(), CRATON__FAULT__FAULT_BUSY);
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_MECHANISM_INVALID);
}

static void the_record_of_a_removed_member_does_not_count_and_goes(void)
{
	struct members members;
	begin_with_other_member();
	write_record_without_secrets();
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_MECHANISM_INVALID);
	CU_ASSERT_EQUAL_FATAL(members_read(house.node->directory, &members), ERR_OK);
	set_member(OTHER, CRATON__MEMBER_STAGE__MEMBER_REMOVED,
	           members_find_id(&members, OTHER)->version);
	members_finish(&members);
	test_samples();
	CU_ASSERT_EQUAL(generate_rv(), CKR_OK);
	CU_ASSERT_PTR_NULL(read_record(SETTING_TOKEN "2"));
}

static CK_RV refuse_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                         CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                         CK_ATTRIBUTE *private_template, CK_ULONG private_count,
                         CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	(void)session, (void)mechanism, (void)public_template, (void)public_count,
		(void)private_template, (void)private_count;
	*public_key = *private_key = CK_INVALID_HANDLE;
	return CKR_FUNCTION_NOT_SUPPORTED;
}

static const Craton__KeySample *find_sample(const Craton__TokenRecord *record, const char *kind)
{
	for (size_t i = 0; i < record->n_samples; i++)
		if (strcmp(sample_kind_name(sample_kind(record->samples[i]->object)), kind) == 0)
			return record->samples[i];
	return NULL;
}

/* The member's token has its own sample of a generic secret, and does not open ours. */
static void write_record_that_refuses_secrets(const char *name)
{
	Craton__TokenRecord *record = read_own_record();
	uint8_t *mac = find_sample(record, "generic secret")->object->sealed->mac.data;
	Craton__KeyRefusal *refusal = MESSAGE_APPEND(record, refusals);
	wire_set_bytes(&refusal->sample, mac, SHA256_SIZE);
	refusal->rv = CKR_WRAPPED_KEY_INVALID;
	mac[0] ^= 1;

	write_record(name, record);
	craton__token_record__free_unpacked(record, NULL);
}

/* The former makers may reply FAULT_UNABLE by then, and a call ends if all members do. */
static void node_that_becomes_a_maker_delays_creation_instead_of_leaving_it(void)
{
	begin_with_other_member();
	set_member(THIRD, CRATON__MEMBER_STAGE__MEMBER_ADMITTED, 0);
	write_record_that_refuses_secrets(SETTING_TOKEN "2");
	write_record_that_refuses_secrets(SETTING_TOKEN "3");
	test_samples();
	CHECK_EQUAL(generate_fault(), CRATON__FAULT__FAULT_UNABLE);
	proofs_wake(house.node->proofs);
	CHECK_EQUAL(generate_fault(), CRATON__FAULT__FAULT_UNABLE);

	write_record_with(CKM_SEED_KEY_GEN);
	CHECK_EQUAL(generate_fault(), CRATON__FAULT__FAULT_BUSY);
	test_samples();
	CHECK_EQUAL(generate_rv(), CKR_OK);
}

static void node_publishes_samples_without_generating_keys(void)
{
	house_renew(&house);
	begin();
	CK_FUNCTION_LIST *p11 = token_functions(house.node->token), real = *p11;
	p11->C_GenerateKeyPair = refuse_pair;
	test_samples();
	*p11 = real;
	Craton__TokenRecord *record = read_own_record();
	CU_ASSERT_PTR_NOT_NULL(find_sample(record, "RSA"));
	craton__token_record__free_unpacked(record, NULL);
}

/* As after a survey in which one kind failed for a moment. */
static void later_survey_adds_missing_samples_and_keeps_the_others(void)
{
	begin_with_other_member();
	Craton__TokenRecord *before = read_own_record();
	leave_out(before, "EC P-384");
	write_record(SETTING_TOKEN "1", before);
	CU_ASSERT_EQUAL(unlink(house_file(&house, "state/probe")), 0);
	restart_node();
	test_samples();
	Craton__TokenRecord *after = read_own_record();
	CU_ASSERT_EQUAL(after->n_samples, before->n_samples + 1);
	CU_ASSERT_PTR_NOT_NULL(find_sample(after, "EC P-384"));
	CU_ASSERT_EQUAL(memcmp(find_sample(after, "RSA")->object->sealed->mac.data,
	                       find_sample(before, "RSA")->object->sealed->mac.data, SHA256_SIZE),
	                0);
	craton__token_record__free_unpacked(before, NULL);
	craton__token_record__free_unpacked(after, NULL);
}

static uint64_t read_slot_flags(void)
{
	CK_FLAGS flags;
	CU_ASSERT_EQUAL(hardware_read_flags(house.node, &flags), ERR_OK);
	return flags;
}

static void slot_is_hardware_only_if_all_records_say_so(void)
{
	begin_with_other_member();
	Craton__TokenRecord *record = read_own_record();
	CU_ASSERT_EQUAL(read_slot_flags(), 0);
	record->is_hardware = true;
	write_record(SETTING_TOKEN "1", record);
	CU_ASSERT_EQUAL(read_slot_flags(), CKF_HW_SLOT); /* the other member has no record yet */
	write_record(SETTING_TOKEN "2", record);
	CU_ASSERT_EQUAL(read_slot_flags(), CKF_HW_SLOT);
	record->is_hardware = false;
	write_record(SETTING_TOKEN "2", record);
	CU_ASSERT_EQUAL(read_slot_flags(), 0);
	craton__token_record__free_unpacked(record, NULL);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: proofs", NULL, tear_down, SAY(keys_that_no_other_member_could_open_are_refused),
           SAY(a_later_record_ends_refusals_before_its_samples_are_tested),
           SAY(mechanism_list_follows_a_new_token_before_its_samples_are_tested),
           SAY(node_that_becomes_a_maker_delays_creation_instead_of_leaving_it),
           SAY(node_publishes_samples_without_generating_keys),
           SAY(later_survey_adds_missing_samples_and_keeps_the_others),
           SAY(slot_is_hardware_only_if_all_records_say_so),
           SAY(key_creation_is_retried_until_samples_are_tested),
           SAY(samples_that_arrive_after_the_start_delay_key_creation),
           SAY(the_record_of_a_removed_member_does_not_count_and_goes))
