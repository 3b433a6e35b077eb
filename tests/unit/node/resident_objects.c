/* A resident key as an object, and slots that refuse software keys. No token has the key, so a
 * request that tried to load or unseal it would fail. */
#include "backend/key/physical.h"
#include "common/base/array.h"
#include "node/object/object.h"
#include "node/propose.h"
#include "store/object/resident.h"
#include "tests/unit/node/key_asks.h"

static uint8_t identity[RESIDENT_IDENTITY_SIZE] = { 7 };
static struct id key_id;
static Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;

/* The test's record has no MAC. */
typeof(reseal_key) __wrap_reseal_key, __real_reseal_key;
CK_RV __wrap_reseal_key(struct domain *domain, const Craton__Object *before, Craton__Object *after)
{
	if (!object_is_resident(before))
		return __real_reseal_key(domain, before, after);

	Craton__Object *original = object_copy(before);
	after->sealed = original->sealed;
	original->sealed = NULL;
	object_destroy(original);
	return CKR_OK;
}

static void publish_holdings(bool has_second_token, bool is_hardware)
{
	Craton__Holdings holdings = CRATON__HOLDINGS__INIT;
	holdings.keys = key.id;
	holdings.has_second_token = has_second_token;
	holdings.is_hardware = is_hardware;

	struct buf packed;
	bool has_changed;
	buf_init(&packed, SETTING_SIZE_MAX);
	CU_ASSERT_TRUE(wire_pack_into(&holdings.base, &packed));
	CHECK_EQUAL(node_publish_record(house.node, SETTING_HOLDINGS, (uint64_t)house.config.id,
	                                &packed, &has_changed),
	            ERR_OK);
	buf_finish(&packed);
}

static Craton__Object *make_resident_key(void)
{
	static const struct flag flags[] = { { CKA_TOKEN, true },     { CKA_PRIVATE, true },
		                             { CKA_SENSITIVE, true }, { CKA_EXTRACTABLE, false },
		                             { CKA_COPYABLE, false }, { CKA_DESTROYABLE, false },
		                             { CKA_ENCRYPT, true } };
	struct attribute_list attributes = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_ulong(&attributes, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&attributes, CKA_KEY_TYPE, CKK_AES), ERR_OK);
	for (size_t i = 0; i < COUNT(flags); i++)
		CHECK_EQUAL(attribute_list_set_bool(&attributes, flags[i].type, flags[i].value),
		            ERR_OK);

	struct slot_record slot;
	Craton__ResidentRecord record = CRATON__RESIDENT_RECORD__INIT;
	CHECK_EQUAL(directory_slot(house.node->directory, talk.slot, &slot), ERR_OK);
	record.identity = (ProtobufCBinaryData){ sizeof identity, identity };
	record.slot_serial = slot.serial;
	record.uses = CKF_ENCRYPT;

	Craton__Object *object = object_create(talk.slot, &key_id, &attributes);
	object->sealed = message_create(&craton__sealed__descriptor);
	object->sealed->kind = RESIDENT_SEAL_KIND;
	CU_ASSERT_TRUE(wire_pack(&record.base, &object->sealed->wrapped));
	return object;
}

static void set_refusal(bool refuses)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	body.slot = talk.slot;
	body.sets_refuses_software_keys = true;
	body.refuses_software_keys = refuses;
	REQUEST(SLOT_SET, slot_set, body);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void begin_with_key(void)
{
	Craton__AttachedKey attached = CRATON__ATTACHED_KEY__INIT;
	Craton__KeysAttached body = CRATON__KEYS_ATTACHED__INIT;
	Craton__Event event = EVENT_OF(KEYS_ATTACHED, keys_attached, &body);
	begin();
	set_refusal(false);
	key_id = id_random();
	key.id = (ProtobufCBinaryData){ ID_SIZE, key_id.bytes };

	attached.key = make_resident_key();
	body.slot = talk.slot;
	body.keys = &(Craton__AttachedKey *){ &attached };
	body.n_keys = 1;
	CHECK_EQUAL(node_propose(house.node, NULL, &event, DEADLINE_NEVER), ERR_OK);
	object_destroy(attached.key);
	publish_holdings(false, false);
}

static void check_holders(const Craton__KeyHolders *holders)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(holders);
	CU_ASSERT_EQUAL_FATAL(holders->n_nodes, 1);
	CU_ASSERT_STRING_EQUAL(holders->nodes[0], house.config.name);
}

static CK_RV set_flag(CK_ATTRIBUTE_TYPE type, bool value)
{
	struct template template_ = { .count = 0 };
	Craton__Reply *reply;
	template_bool(&template_, type, value);
	if (change(&key, &template_, &reply) == CKR_OK)
		check_holders(reply->created->list[0]->holders);
	return rv_of(reply);
}

static void resident_key_is_not_read_copied_or_destroyed(void)
{
	uint8_t value[64];
	size_t size;
	begin_with_key();

	CHECK_EQUAL(value_of(&key, CKA_VALUE, value, &size), CKR_ATTRIBUTE_SENSITIVE);
	CHECK_EQUAL(rv_of(copy(&key, FLAGS({ CKA_TOKEN, false }))), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(destroy(&key_id, NULL), CKR_ACTION_PROHIBITED);

	for (CK_ATTRIBUTE_TYPE type = 0; type <= CKA_WRAP_WITH_TRUSTED; type++)
		CHECK_EQUAL(rv_of(read_one(&key, type)), CKR_OK);
}

static void resident_key_is_renamed_and_retired_but_never_weakened(void)
{
	static const struct flag weaker[] = { { CKA_PRIVATE, false },    { CKA_SENSITIVE, false },
		                              { CKA_EXTRACTABLE, true }, { CKA_COPYABLE, true },
		                              { CKA_DESTROYABLE, true }, { CKA_WRAP, true },
		                              { CKA_DERIVE, true },      { CKA_DECRYPT, true } };
	begin_with_key();
	for (size_t i = 0; i < COUNT(weaker); i++)
		CHECK_EQUAL(set_flag(weaker[i].type, weaker[i].value), CKR_ATTRIBUTE_READ_ONLY);

	CHECK_EQUAL(relabel(&key_id, "renamed"), CKR_OK);
	CHECK_EQUAL(count_of("renamed"), 1);
	CHECK_EQUAL(set_flag(CKA_ENCRYPT, false), CKR_OK);
	CHECK_EQUAL(set_flag(CKA_ENCRYPT, true), CKR_OK);
}

static void search_names_the_holders_of_resident_keys_only(void)
{
	Craton__Find body = CRATON__FIND__INIT;
	REQUEST(FIND, find, body);
	begin_with_key();
	generate_token_key("sealed");

	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->find->n_list, 2);
	check_holders(reply->find->list[0]->holders);
	CU_ASSERT_PTR_NULL(reply->find->list[1]->holders);
	reply_free(reply);
}

static void inventory_has_the_identity_and_holders_of_resident_keys_only(void)
{
	Craton__InventoryRequest body = CRATON__INVENTORY_REQUEST__INIT;
	REQUEST(INVENTORY, inventory, body);
	begin_with_key();
	generate_token_key("sealed");
	body.slot = talk.slot;

	Craton__Reply *reply = talk_ask(&talk, &request);
	Craton__InventoryEntry **entries = reply->inventory->entries;
	CU_ASSERT_EQUAL_FATAL(reply->inventory->n_entries, 2);
	check_holders(entries[0]->holders);
	CHECK_EQUAL(memcmp(entries[0]->resident_identity.data, identity, sizeof identity), 0);
	CHECK_EQUAL(entries[1]->resident_identity.len, 0);
	CU_ASSERT_PTR_NULL(entries[1]->holders);
	reply_free(reply);
}

static void vendor_attribute_has_the_identity_and_holders_of_resident_keys_only(void)
{
	uint8_t value[64] = { 0 };
	size_t size;
	begin_with_key();
	CHECK_EQUAL(value_of(&key, CKA_CRATON_RESIDENT, value, &size), CKR_OK);
	CHECK_EQUAL(memcmp(value, identity, sizeof identity), 0);
	CU_ASSERT_STRING_EQUAL((char *)value + sizeof identity, house.config.name);

	key_id = generate_token_key("sealed");
	CHECK_EQUAL(value_of(&key, CKA_CRATON_RESIDENT, value, &size), CKR_ATTRIBUTE_TYPE_INVALID);
}

static void detach_waits_for_all_members_and_happens_once(void)
{
	Craton__KeyDetach body = CRATON__KEY_DETACH__INIT;
	Craton__Fault fault;
	REQUEST(KEY_DETACH, key_detach, body);
	begin_with_key();
	body.slot = talk.slot;
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_MALFORMED);

	body.objects = &key.id;
	body.n_objects = 1;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CHECK_EQUAL(fake_settled(), directory_applied(house.node->directory));
	talk.keep_request = true;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);

	talk.keep_request = false;
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
}

/* ---- Software keys */

static CK_RV generate_stored_key(void)
{
	struct template template_;
	aes_key(&template_, true, NULL, 0);
	return rv_of(generate_by(CKM_AES_KEY_GEN, &template_));
}

static CK_RV import_stored_key(void)
{
	struct template template_ = { .count = 0 };
	Craton__Reply *reply;
	template_bool(&template_, CKA_TOKEN, true);
	template_number(&template_, CKA_CLASS, CKO_SECRET_KEY);
	template_number(&template_, CKA_KEY_TYPE, CKK_AES);
	template_bytes(&template_, CKA_VALUE, identity, sizeof identity);
	create(&template_, &reply);
	return rv_of(reply);
}

static void refused_software_key_never_reaches_the_log(void)
{
	begin_with_key();
	struct key wrapper = wrapping_key();
	set_refusal(true);
	struct key session = loose_key(false);
	Craton__Reply *wrapped = wrap(&wrapper.ref, &session.ref);
	const ProtobufCBinaryData *data = &wrapped->crypt->data;
	unsigned proposals = fake_proposals();

	CHECK_EQUAL(generate_stored_key(), CKR_TOKEN_WRITE_PROTECTED);
	CHECK_EQUAL(import_stored_key(), CKR_TOKEN_WRITE_PROTECTED);
	CHECK_EQUAL(rv_of(copy(&wrapper.ref, NULL, 0)), CKR_TOKEN_WRITE_PROTECTED);
	CHECK_EQUAL(rv_of(copy(&session.ref, FLAGS({ CKA_TOKEN, true }))),
	            CKR_TOKEN_WRITE_PROTECTED);
	CHECK_EQUAL(rv_of(unwrap(&wrapper.ref, data, FLAGS({ CKA_TOKEN, true }))),
	            CKR_TOKEN_WRITE_PROTECTED);
	CHECK_EQUAL(rv_of(unwrap(&wrapper.ref, data, FLAGS({ CKA_TOKEN, false }))), CKR_OK);
	CHECK_EQUAL(fake_proposals(), proposals);

	reply_free(wrapped);
	reply_free(session.reply);
	reply_free(wrapper.reply);
}

static void set_refusal_later(void *refuses)
{
	struct talk interrupted = talk;
	set_refusal(*(bool *)refuses);
	talk.request = interrupted.request;
}

static void node_that_is_behind_follows_the_present_setting_for_software_keys(void)
{
	bool refuses = true;
	begin_with_key();
	fake_before_next(set_refusal_later, &refuses);
	CHECK_EQUAL(generate_stored_key(), CKR_TOKEN_WRITE_PROTECTED);

	refuses = false;
	fake_with_barrier(set_refusal_later, &refuses);
	CHECK_EQUAL(generate_stored_key(), CKR_OK);
}

static void own_second_token_counts_before_it_is_published(void)
{
	begin_with_key();
	house.config.resident.module = "second.so";
	begin();
	house.config.resident.module = NULL;
	CHECK_EQUAL(generate_stored_key(), CKR_TOKEN_WRITE_PROTECTED);
}

static CK_FLAGS read_slot_flags(void)
{
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	body.wants_slot_flags = true;
	REQUEST(SLOT_INFO, slot_info, body);

	Craton__Reply *reply = talk_ask(&talk, &request);
	CK_FLAGS flags = reply->slot_info->slot_flags;
	reply_free(reply);
	return flags;
}

static void slot_beside_a_second_token_is_hardware_only_without_software_keys(void)
{
	begin_with_key();
	publish_holdings(true, true);
	CHECK_EQUAL(read_slot_flags(), 0);
	struct id sealed = generate_token_key("sealed");
	set_refusal(true);
	CHECK_EQUAL(read_slot_flags(), 0);

	CHECK_EQUAL(destroy(&sealed, NULL), CKR_OK);
	CHECK_EQUAL(read_slot_flags(), CKF_HW_SLOT);
	publish_holdings(true, false);
	CHECK_EQUAL(read_slot_flags(), 0);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: resident_objects", NULL, close_house,
           SAY(resident_key_is_not_read_copied_or_destroyed),
           SAY(resident_key_is_renamed_and_retired_but_never_weakened),
           SAY(search_names_the_holders_of_resident_keys_only),
           SAY(inventory_has_the_identity_and_holders_of_resident_keys_only),
           SAY(vendor_attribute_has_the_identity_and_holders_of_resident_keys_only),
           SAY(detach_waits_for_all_members_and_happens_once),
           SAY(refused_software_key_never_reaches_the_log),
           SAY(node_that_is_behind_follows_the_present_setting_for_software_keys),
           SAY(own_second_token_counts_before_it_is_published),
           SAY(slot_beside_a_second_token_is_hardware_only_without_software_keys))
