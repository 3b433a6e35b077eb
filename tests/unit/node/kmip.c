/* Requests about KMIP objects, with a real token. */
#include "tools/keys/interface.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/node/key_asks.h"

static struct key first;

static Craton__Reply *generate_named(const char *name)
{
	struct template wanted = token_key(name);
	template_bytes(&wanted, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));
	return generate(&wanted);
}

static void begin_with_key(void)
{
	begin();
	first.reply = generate_named("first");
	CU_ASSERT_EQUAL_FATAL(first.reply->rv, CKR_OK);
	first.ref = made_in(first.reply);
}

static CK_RV set_state(enum kmip_state state, uint64_t revision)
{
	struct template changes = { .count = 0 };
	Craton__Reply *reply;
	template_bytes(&changes, CKA_CRATON_KMIP, RECORD(state, revision));
	template_bool(&changes, CKA_SIGN, state == KMIP_ACTIVE);
	change(&first.ref, &changes, &reply);
	return rv_of(reply);
}

static void check_record(const void *expected, size_t size)
{
	Craton__Reply *reply = read_one(&first.ref, CKA_CRATON_KMIP);
	const ProtobufCBinaryData *value = &reply->attributes->list[0]->value;
	CU_ASSERT_EQUAL_FATAL(value->len, size);
	CHECK_EQUAL(memcmp(value->data, expected, size), 0);
	reply_free(reply);
}

static void revoke_meanwhile(void *context)
{
	struct id request = talk.request;
	(void)context;
	CHECK_EQUAL(set_state(KMIP_COMPROMISED, 2), CKR_OK);
	talk.request = request;
}

static void change_that_loses_a_race_does_not_undo_the_revocation(void)
{
	begin_with_key();
	fake_before_next(revoke_meanwhile, NULL);
	CHECK_EQUAL(set_state(KMIP_ACTIVE, 2), CKR_ATTRIBUTE_VALUE_INVALID);
	check_record(RECORD(KMIP_COMPROMISED, 2));
	CU_ASSERT(says(&first.ref, CKA_SIGN, false));
	reply_free(first.reply);
}

static CK_RV destroy_at_revision(uint64_t revision)
{
	Craton__DestroyObject body = CRATON__DESTROY_OBJECT__INIT;
	body.id = first.ref.id;
	body.kmip_revision = revision;
	REQUEST(DESTROY_OBJECT, destroy_object, body);
	return talk_rv(&talk, &request, NULL);
}

static void destruction_at_a_revision_spares_a_changed_object(void)
{
	begin_with_key();
	fake_before_next(revoke_meanwhile, NULL);
	CHECK_EQUAL(destroy_at_revision(1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(destroy_at_revision(1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(count_of("first"), 1);
	CHECK_EQUAL(destroy_at_revision(2), CKR_OK);
	CHECK_EQUAL(count_of("first"), 0);
	reply_free(first.reply);
}

static void value_comes_from_the_key_cache_until_it_is_sensitive(void)
{
	struct template wanted = { .count = 0 }, changes = { .count = 0 };
	uint8_t values[2][64];
	size_t size = 0;
	Craton__Reply *reply = NULL;
	begin();
	aes_key(&wanted, true, FLAGS({ CKA_SENSITIVE, false }, { CKA_EXTRACTABLE, true }));
	template_bytes(&wanted, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));
	first.reply = generate_by(CKM_AES_KEY_GEN, &wanted);
	first.ref = made_in(first.reply);
	CHECK_EQUAL(value_of(&first.ref, CKA_VALUE, values[0], &size), CKR_OK);
	uint64_t hits = key_cache_counts(house.node->key_cache).hits;
	CHECK_EQUAL(value_of(&first.ref, CKA_VALUE, values[1], &size), CKR_OK);
	CHECK_EQUAL(key_cache_counts(house.node->key_cache).hits, hits + 1);
	CHECK_EQUAL(memcmp(values[0], values[1], size), 0);
	template_bool(&changes, CKA_SENSITIVE, true);
	change(&first.ref, &changes, &reply);
	CHECK_EQUAL(rv_of(reply), CKR_OK);
	CHECK_EQUAL(value_of(&first.ref, CKA_VALUE, values[1], &size), CKR_ATTRIBUTE_SENSITIVE);
	reply_free(first.reply);
}

static void repeated_change_is_no_conflict(void)
{
	begin_with_key();
	CHECK_EQUAL(set_state(KMIP_DEACTIVATED, 2), CKR_OK);
	talk.keep_request = true;
	CHECK_EQUAL(set_state(KMIP_DEACTIVATED, 2), CKR_OK);
	talk.keep_request = false;
	CHECK_EQUAL(set_state(KMIP_DEACTIVATED, 2), CKR_ATTRIBUTE_VALUE_INVALID);
	reply_free(first.reply);
}

static void taken_name_is_a_final_answer(void)
{
	begin_with_key();
	unsigned proposals = fake_proposals();
	Craton__Reply *reply = generate_named("first");
	CHECK_EQUAL(reply->rv, CKR_CRATON_NAME_TAKEN);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_FALSE(reply->may_differ);
	CHECK_EQUAL(fake_proposals(), proposals + 1);
	CHECK_EQUAL(count_of("first"), 1);
	reply_free(reply);
	reply_free(first.reply);
}

static void imported_key_needs_a_revision_to_destroy(void)
{
	struct template wanted = { .count = 0 };
	begin();
	aes_key(&wanted, true, FLAGS({ CKA_SENSITIVE, true }));
	template_bytes(&wanted, CKA_LABEL, "imported", 8);
	template_bytes(&wanted, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_ACTIVE, 1));
	template_bytes(&wanted, CKA_CRATON_KMIP_ID, "7", 1);

	first.reply = generate_by(CKM_AES_KEY_GEN, &wanted);
	first.ref = made_in(first.reply);
	CHECK_EQUAL(rv_of(generate_by(CKM_AES_KEY_GEN, &wanted)), CKR_CRATON_ID_TAKEN);

	CHECK_EQUAL(destroy_at_revision(0), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(destroy_at_revision(1), CKR_OK);
	reply_free(first.reply);
}

/* Makes a key with an imported identifier of one character, in place of `first`. */
static void import_as_first(const char *name, char identifier)
{
	struct template wanted = { .count = 0 };
	aes_key(&wanted, true, FLAGS({ CKA_SENSITIVE, true }));
	template_bytes(&wanted, CKA_LABEL, name, strlen(name));
	template_bytes(&wanted, CKA_CRATON_KMIP_ID, &identifier, 1);
	template_bytes(&wanted, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_ACTIVE, 1));

	first.reply = generate_by(CKM_AES_KEY_GEN, &wanted);
	first.ref = made_in(first.reply);
}

static void check_undelete_conflict(const char *name, char identifier, const char *refusal)
{
	begin();
	import_as_first("old", '1');
	CHECK_EQUAL(destroy_at_revision(1), CKR_OK);
	reply_free(first.reply);

	Craton__Undelete body = CRATON__UNDELETE__INIT;
	REQUEST(UNDELETE, undelete, body);
	body.slot = talk.slot;
	body.numbers = &(uint64_t){ consensus_applied(house.node->consensus) };
	body.n_numbers = 1;

	import_as_first(name, identifier);
	size_t before = count_of("old");
	Craton__Reply *reply = talk_ask(&talk, &request);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(reply->complaint, refusal));
	CHECK_EQUAL(count_of("old"), before);
	reply_free(reply);

	CHECK_EQUAL(destroy_at_revision(1), CKR_OK);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CHECK_EQUAL(count_of("old"), 1);
	reply_free(first.reply);
}

static void undelete_is_refused_while_the_name_or_identifier_is_taken(void)
{
	Craton__ClusterSetting grace = CRATON__CLUSTER_SETTING__INIT;
	REQUEST(CLUSTER_SET, cluster_set, grace);
	grace.name = "keep-destroyed";
	grace.value = "7d";
	begin();
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);

	check_undelete_conflict("old", '2', "would have the same name");
	check_undelete_conflict("new", '1', "would have the same KMIP identifier");
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: kmip", NULL, stop_node,
           SAY(change_that_loses_a_race_does_not_undo_the_revocation),
           SAY(repeated_change_is_no_conflict),
           SAY(destruction_at_a_revision_spares_a_changed_object),
           SAY(value_comes_from_the_key_cache_until_it_is_sensitive),
           SAY(taken_name_is_a_final_answer), SAY(imported_key_needs_a_revision_to_destroy),
           SAY(undelete_is_refused_while_the_name_or_identifier_is_taken))
