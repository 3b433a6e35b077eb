/* A node serves a call only in the cluster's meaning. A real node; the other member is a record in
 * the directory. */
#include "node/agreement/agreement.h"
#include "node/admin/settings.h"
#include "tests/unit/node/key_asks.h"

#define TEXT(literal) (char *)(uintptr_t)(literal)

static struct agreement_view *read_view(void)
{
	struct agreement_view *view;
	CU_ASSERT_EQUAL_FATAL(agreement_view_read(house.node->directory, &view), ERR_OK);
	return view;
}

static void write_meanings(struct agreement_view *view)
{
	CHECK_EQUAL(agreement_write_meanings(house.node, view, 0, NULL, deadline_in(PATIENCE_MS)),
	            ERR_OK);
	agreement_view_free(view);
}

static void write_other_answers(struct agreement_view *view)
{
	struct setting_event event;
	struct id request = id_random();
	struct buf value;
	uint64_t index;
	buf_init(&value, AGREEMENT_RECORD_SIZE_MAX);
	view->members[0].name[0] = 'b';
	CHECK_EQUAL(member_answers_pack(&view->members[0], &value), ERR_OK);
	setting_event_init(&event, SETTING_ANSWERS "2", value.data, value.size);
	uint8_t *packed = malloc(craton__event__get_packed_size(&event.event));
	size_t size = craton__event__pack(&event.event, packed);
	CHECK_EQUAL(consensus_propose(house.node->consensus, &request, packed, size,
	                              deadline_in(PATIENCE_MS), &index),
	            ERR_OK);
	free(packed);
	buf_finish(&value);
	agreement_view_free(view);
}

/* Gives each question of the mechanism a result that this node's token does not give. */
static void alter_results(struct question_answers *answers, CK_MECHANISM_TYPE mechanism)
{
	for (size_t i = 0; i < answers->count; i++)
		if (question_from_id(answers->list[i].id).mechanism == mechanism &&
		    !way_is_wrong_input(answers->list[i].id))
			answers->list[i] = (struct question_answer){ .id = answers->list[i].id,
				                                     .outcome = OUTCOME_OTHER,
				                                     .meaning = 0xd1ff };
}

static void record_other_meaning(CK_MECHANISM_TYPE mechanism, bool has_member)
{
	struct agreement_view *view = read_view();
	alter_results(&view->meanings.lists[0], mechanism);
	write_meanings(view);
	if (!has_member)
		return;
	view = read_view();
	alter_results(&view->members[0].answers, mechanism);
	write_other_answers(view);
}

static void begin_cluster(void)
{
	house_renew(&house);
	begin();
}

/* The fault in the upper half, else the return code. */
#define FAULT(name) ((CK_RV)CRATON__FAULT__FAULT_##name << 16)
static CK_RV read_outcome(Craton__Reply *reply)
{
	CK_RV outcome = reply->fault ? (CK_RV)reply->fault << 16 : reply->rv;
	reply_free(reply);
	return outcome;
}

static CK_RV try_wrap(CK_MECHANISM_TYPE mechanism)
{
	struct key with = wrapping_key(), key = loose_key(false);
	CK_RV outcome = read_outcome(wrap_by(mechanism, &with.ref, &key.ref));
	reply_free(with.reply);
	reply_free(key.reply);
	return outcome;
}

static CK_RV try_sign(Craton__CryptStage stage)
{
	struct id id = generate_token_key("routed");
	Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_SHA256_HMAC);
	Craton__Crypt body = CRATON__CRYPT__INIT;
	key.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	body.key = &key;
	body.mechanism = &mechanism;
	body.stage = stage;
	REQUEST(CRYPT, crypt, body);
	return read_outcome(talk_ask(&talk, &request));
}

static CK_FLAGS read_listed_uses(CK_MECHANISM_TYPE mechanism)
{
	Craton__MechanismListRequest body = CRATON__MECHANISM_LIST_REQUEST__INIT;
	REQUEST(MECHANISM_LIST, mechanism_list, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CK_FLAGS uses = 0;
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_MECHANISM_LIST);
	for (size_t i = 0; i < reply->mechanism_list->n_list; i++)
		uses |= reply->mechanism_list->list[i]->type == mechanism
		                ? reply->mechanism_list->list[i]->flags
		                : 0;
	reply_free(reply);
	return uses;
}

static CK_RV choose_member(const char *name, const char *member)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = TEXT(name);
	body.value = TEXT(member);
	REQUEST(CLUSTER_SET, cluster_set, body);
	return read_outcome(talk_ask(&talk, &request));
}

static void calls_of_a_cluster_of_one_maker_need_no_route(void)
{
	begin_cluster();
	CHECK_EQUAL(try_sign(CRATON__CRYPT_STAGE__WHOLE), CKR_OK);
	CU_ASSERT_TRUE(agreement_is_direct(house.node->agreement));
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP_KWP), CKR_MECHANISM_INVALID);
}

static void call_with_another_meaning_is_left_to_others_in_every_stage(void)
{
	begin_cluster();
	CHECK_EQUAL(try_sign(CRATON__CRYPT_STAGE__WHOLE), CKR_OK);
	record_other_meaning(CKM_SHA256_HMAC, true);
	CHECK_EQUAL(try_sign(CRATON__CRYPT_STAGE__WHOLE), FAULT(UNABLE));
	CHECK_EQUAL(try_sign(CRATON__CRYPT_STAGE__FIRST), FAULT(UNABLE));
	CHECK_EQUAL(try_sign(CRATON__CRYPT_STAGE__TRY), FAULT(UNABLE));
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), CKR_OK);
}

static void call_without_a_meaning_is_retried_until_one_is_recorded(void)
{
	begin_cluster();
	struct agreement_view *view = read_view();
	view->meanings.lists[0].count = 0;
	write_meanings(view);
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), FAULT(BUSY));
	routines_run_turn(house.node->agreement);
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), CKR_OK);
}

static void call_that_no_member_serves_is_refused_until_the_choice(void)
{
	begin_cluster();
	record_other_meaning(CKM_AES_KEY_WRAP, false);
	house_stop(&house);
	house_start(&house, false);
	begin();
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), CKR_MECHANISM_INVALID);
	CHECK_EQUAL(read_listed_uses(CKM_AES_KEY_WRAP), 0);
	CHECK_EQUAL(choose_member("meaning CKM_AES_KEY_WRAP", "b"), FAULT(MALFORMED));
	CHECK_EQUAL(choose_member("meaning CKM_AES", "a"), FAULT(MALFORMED));
	CHECK_EQUAL(choose_member("meaning CKM_AES_CBC", "a"), FAULT(MALFORMED));
	CHECK_EQUAL(choose_member("meaning 0x2109", "a"), CKR_OK);
	CHECK_EQUAL(fake_settled(), consensus_applied(house.node->consensus));
	talk.keep_request = true;
	CHECK_EQUAL(choose_member("meaning 0x2109", "a"), CKR_OK);
	talk.keep_request = false;
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), CKR_OK);
	CHECK_EQUAL(read_listed_uses(CKM_AES_KEY_WRAP), CKF_WRAP | CKF_UNWRAP);
}

/* The other member has RFC 5649 under both numbers; SoftHSM 2.6.1 only as CKM_AES_KEY_WRAP_PAD. */
static void missing_mechanism_is_served_by_a_translation(void)
{
	begin_cluster();
	struct agreement_view *view = read_view();
	struct question_answers *answers = &view->members[0].answers;
	for (size_t i = 0; i < answers->count; i++) {
		struct question_answer answer = answers->list[i];
		answer.id = question_with_mechanism(answer.id, CKM_AES_KEY_WRAP_KWP);
		if (question_from_id(answers->list[i].id).mechanism == CKM_AES_KEY_WRAP_PAD)
			CHECK_EQUAL(question_answers_set(answers, &answer), ERR_OK);
	}
	write_other_answers(view);
	routines_run_turn(house.node->agreement);
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP_KWP), CKR_OK);
	CHECK_EQUAL(read_listed_uses(CKM_AES_KEY_WRAP_KWP), CKF_WRAP | CKF_UNWRAP);
}

static void first_of_two_concurrent_records_counts(void)
{
	begin_cluster();
	struct agreement_view *first = read_view(), *second = read_view();
	alter_results(&second->meanings.lists[0], CKM_AES_KEY_WRAP);
	write_meanings(first);
	write_meanings(second);
	CHECK_EQUAL(try_wrap(CKM_AES_KEY_WRAP), CKR_OK);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: agreement", NULL, tear_down, SAY(calls_of_a_cluster_of_one_maker_need_no_route),
           SAY(call_with_another_meaning_is_left_to_others_in_every_stage),
           SAY(call_without_a_meaning_is_retried_until_one_is_recorded),
           SAY(call_that_no_member_serves_is_refused_until_the_choice),
           SAY(missing_mechanism_is_served_by_a_translation),
           SAY(first_of_two_concurrent_records_counts))
