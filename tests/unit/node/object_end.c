/* The end of a key: it stays if it must, and otherwise neither the key cache nor a late proposal
 * keeps it. */
#include "tests/unit/node/key_asks.h"

/* It needs no login, which C_InitToken would end. */
static struct id generate_public_key_and_load_it(void)
{
	struct id id;
	Craton__Fault fault;
	struct template template_ = token_key("public");
	template_bool(&template_, CKA_PRIVATE, false);
	Craton__Reply *reply = generate_ok(&template_);
	CU_ASSERT_TRUE_FATAL(id_from_bytes(&id, reply->created->list[0]->id.data, ID_SIZE));
	reply_free(reply);
	CU_ASSERT_EQUAL(mac_rv(&id, NULL, &fault), CKR_OK);
	return id;
}

static void initialise_token(void *unused)
{
	(void)unused;
	struct talk officer;
	Craton__InitToken body = CRATON__INIT_TOKEN__INIT;
	body.so_pin = (ProtobufCBinaryData){ strlen(SO_PIN), (uint8_t *)SO_PIN };
	char label[32];
	snprintf(label, sizeof label, "initialised %u", talk.slot);
	body.label = label;
	REQUEST(INIT_TOKEN, init_token, body);
	talk_begin(&officer, &house, talk.slot);
	CU_ASSERT_EQUAL(talk_rv(&officer, &request, NULL), CKR_OK);
}

static void loaded_key_does_not_sign_after_its_token_is_initialised(void)
{
	Craton__Fault fault;
	begin();
	talk.ticket_size = 0;
	struct id id = generate_public_key_and_load_it();
	initialise_token(NULL);
	mac_rv(&id, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
}

static void key_that_is_made_while_its_token_is_initialised_is_not_stored(void)
{
	struct template template_ = token_key("late");
	template_bool(&template_, CKA_PRIVATE, false);
	begin();
	talk.ticket_size = 0;
	fake_before_next(initialise_token, NULL);
	CU_ASSERT_EQUAL(rv_of(generate(&template_)), CKR_FUNCTION_FAILED);
	CU_ASSERT_EQUAL(count_of("late"), 0);
}

/* A snapshot does not tell which keys were destroyed before it. */
static void installed_snapshot_empties_the_key_cache(void)
{
	uint64_t index;
	begin();
	struct id id = generate_public_key_and_load_it();
	const char *path = house_file(&house, "state/copy");
	CU_ASSERT_EQUAL_FATAL(directory_machine.snapshot(house.node->directory, path, &index),
	                      ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_machine.restore(house.node->directory, path, index),
	                      ERR_OK);
	struct loaded_key *key = key_cache_borrow(house.node->key_cache, &id);
	CU_ASSERT_PTR_NULL(key);
	key_cache_return(house.node->key_cache, key);
}

static void key_that_is_not_destroyable_stays(void)
{
	struct id id;
	begin();
	struct key key = make_key(true, FLAGS({ CKA_DESTROYABLE, false }));
	CU_ASSERT_TRUE_FATAL(id_from_bytes(&id, key.ref.id.data, key.ref.id.len));
	CU_ASSERT_EQUAL(destroy(&id, NULL), CKR_ACTION_PROHIBITED);
	CU_ASSERT_TRUE(says(&key.ref, CKA_TOKEN, true));
	reply_free(key.reply);
}

static void start_node(void)
{
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: object_end", start_node, stop_node,
           SAY(loaded_key_does_not_sign_after_its_token_is_initialised),
           SAY(key_that_is_made_while_its_token_is_initialised_is_not_stored),
           SAY(installed_snapshot_empties_the_key_cache), SAY(key_that_is_not_destroyable_stays))
