#include "tests/unit/cli/key_case.h"
#include "tools/keys/slot.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"

Craton__SlotInfo case_slot_info;
static struct fake_node *node;

/* The cluster lists one slot, and one member that has not finished joining. It refuses all else. */
static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	static Craton__SlotInfo *slots[] = { &case_slot_info };
	static Craton__Member member = CRATON__MEMBER__INIT, *members[] = { &member };
	(void)context;
	if (request->body_case == CRATON__REQUEST__BODY_SLOT_LIST) {
		reply->body_case = CRATON__REPLY__BODY_SLOT_LIST;
		craton__slot_list_reply__init(
			reply->slot_list = fake_alloc(call, sizeof *reply->slot_list));
		reply->slot_list->list = slots;
		reply->slot_list->n_list = 1;
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		reply->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
		craton__member_list_reply__init(
			reply->member_list = fake_alloc(call, sizeof *reply->member_list));
		reply->member_list->members = members;
		reply->member_list->n_members = 1;
	} else {
		reply->fault = CRATON__FAULT__FAULT_REFUSED;
	}
}

void end_case(void)
{
	if (node)
		fake_node_stop(node);
	node = NULL;
	runner_leave_folder();
}

void begin_case(void)
{
	char socket[64], settings[128];
	end_case();
	runner_enter_folder();
	fake_slot_reset();
	craton__slot_info__init(&case_slot_info);
	case_slot_info.slot = 1;
	snprintf(socket, sizeof socket, "%s/socket", getenv("HOME"));
	snprintf(settings, sizeof settings, "[member a]\naddress = unix:%s\n[slot]\nid = 1\n",
	         socket);
	node = fake_node_start("a", socket, answer_request, NULL);
	runner_write("conf", settings);
	runner_write("plain", SECRET);
	runner_write_recipient("recipient", 1);
	setenv("CRATON_ADMIN_CONF", "conf", 1);
	setenv("CRATON_CONF", "conf", 1);
	setenv("CRATON_PIN", "1234", 1);
}

void check_flags(CK_OBJECT_HANDLE object, int value, const CK_ATTRIBUTE_TYPE *types, int line)
{
	for (; *types != CKA_CLASS; types++) {
		if (fake_slot_flag(object, *types) != value)
			fprintf(stderr, "line %d: attribute 0x%lx of object %lu\n", line, *types,
			        object);
		CHECK_EQUAL(fake_slot_flag(object, *types), value);
	}
}

void set_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, CK_BBOOL value)
{
	fake_slot_set(object, type, &value, sizeof value);
}

CK_OBJECT_HANDLE add_key(CK_SESSION_HANDLE session, const char *label, const char *id)
{
	static const uint8_t value[FAKE_KEY_SIZE] = { 7 };
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE(CKA_VALUE, value),
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, label),
		{ CKA_ID, (void *)id, 16 },
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, true),
	};
	return fake_slot_add(session, KEY_TEMPLATE(template));
}

void check_protected(CK_OBJECT_HANDLE key)
{
	CHECK_FLAGS(key, CK_TRUE, CKA_TOKEN, CKA_PRIVATE, CKA_SENSITIVE);
	CHECK_FLAGS(key, CK_FALSE, CKA_EXTRACTABLE);
}
