/* Requests that are refused, or that do less, until the version gate has reached their level. */
#include "common/cryptoki/key/key_state.h"
#include "node/rules/derivation.h"
#include "node/witness.h"
#include "store/level.h"
#include "tests/unit/node/key_asks.h"
#include <sys/param.h>

#define REFUSED CRATON__FAULT__FAULT_REFUSED

static atomic_uint gate_level = LEVEL_KNOWN;

typeof(directory_level) __real_directory_level, __wrap_directory_level;

uint32_t __wrap_directory_level(struct directory *directory)
{
	return MIN(__real_directory_level(directory), gate_level);
}

static void check_refusal(Craton__Request *request, Craton__Fault fault, const char *part)
{
	unsigned before = fake_proposals();
	Craton__Reply *reply = talk_ask(&talk, request);

	CHECK_EQUAL(fake_proposals(), before);
	CHECK_EQUAL(reply->fault, fault);
	CU_ASSERT_STRING_EQUAL(strstr(reply->complaint, part) ? part : reply->complaint, part);
	reply_free(reply);
}

static void check_first_level(Craton__Request *request, uint32_t level, Craton__Fault fault,
                              const char *part)
{
	gate_level = level - 1;
	check_refusal(request, fault, part);

	gate_level = level;
	CHECK_EQUAL(talk_rv(&talk, request, NULL), CKR_OK);
}

static void each_setting_of_a_slot_needs_its_level(void)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	REQUEST(SLOT_SET, slot_set, body);
	body.slot = talk.slot;
	body.sets_objects_max = true;
	check_first_level(&request, QUOTA_LEVEL, REFUSED, "limits of slots need");

	body.sets_refuses_software_keys = body.refuses_software_keys = true;
	check_first_level(&request, RESIDENT_LEVEL, REFUSED, "--software-keys needs");
}

static void new_slot_beside_a_second_token_needs_its_level(void)
{
	uint8_t pin[] = SO_PIN;
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	REQUEST(SLOT_CREATE, slot_create, body);
	body.label = "new";
	body.so_pin = (ProtobufCBinaryData){ sizeof pin - 1, pin };

	house.config.resident.module = "never-loaded.so";
	check_first_level(&request, RESIDENT_LEVEL, CRATON__FAULT__FAULT_NOT_SERVING,
	                  "has a second token");
	house.config.resident.module = NULL;
}

static void replacement_is_not_examined_below_its_level(void)
{
	Craton__MemberReplace body = CRATON__MEMBER_REPLACE__INIT;
	REQUEST(MEMBER_REPLACE, member_replace, body);
	body.name = "unknown";

	gate_level = REPLACEMENT_LEVEL - 1;
	check_refusal(&request, REFUSED, "needs this release on every node");
	gate_level = REPLACEMENT_LEVEL;
	check_refusal(&request, REFUSED, "has no member unknown");
}

static void witness_needs_its_level(void)
{
	struct complaint why = { "" };
	gate_level = WITNESS_LEVEL - 1;
	CHECK_EQUAL(witness_check_cluster(house.node, &why), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "needs the version gate open"));

	gate_level = WITNESS_LEVEL;
	CHECK_EQUAL(witness_check_cluster(house.node, &why), ERR_OK);
}

static bool does_copy_name_source(struct key *source)
{
	Craton__Reply *reply = copy(&source->ref, FLAGS({ CKA_TOKEN, false }));
	const Craton__Object *object = made_in(reply).carried;
	bool has_source = false;
	for (size_t i = 0; i < object->n_attributes; i++)
		has_source |= object->attributes[i]->type == CKA_CRATON_COPY_SOURCE;

	reply_free(reply);
	return has_source;
}

static void session_copy_names_its_source_from_its_level_on(void)
{
	gate_level = LEVEL_KNOWN;
	begin(); /* a new slot, because another case makes the first one refuse software keys */
	struct key source = loose_key(true);

	gate_level = COPY_SOURCE_LEVEL - 1;
	CU_ASSERT_FALSE(does_copy_name_source(&source));

	gate_level = COPY_SOURCE_LEVEL;
	CU_ASSERT_TRUE(does_copy_name_source(&source));
	reply_free(source.reply);
}

/* SoftHSM 2.6 has no copying mechanism. */
static void closed_key_gains_derive_without_a_mark_below_its_level(void)
{
	struct key key = make_key(false, FLAGS({ CKA_EXTRACTABLE, false }, { CKA_DERIVE, false }));
	for (gate_level = COPYING_LEVEL - 1; gate_level <= COPYING_LEVEL; gate_level++) {
		Craton__Reply *reply = copy(&key.ref, FLAGS({ CKA_DERIVE, true }));
		struct attribute_list attributes = object_list(made_in(reply).carried);
		CHECK_EQUAL(attribute_is_true(&attributes, CKA_CRATON_GAINED_DERIVE),
		            gate_level == COPYING_LEVEL);
		reply_free(reply);
	}
	reply_free(key.reply);
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: gate_refusals", begin, stop_node, SAY(each_setting_of_a_slot_needs_its_level),
           SAY(new_slot_beside_a_second_token_needs_its_level),
           SAY(replacement_is_not_examined_below_its_level), SAY(witness_needs_its_level),
           SAY(closed_key_gains_derive_without_a_mark_below_its_level),
           SAY(session_copy_names_its_source_from_its_level_on))
