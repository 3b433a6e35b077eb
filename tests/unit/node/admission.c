/* The domain's keys are wrapped only for the transport key that the operator has confirmed, and that the member itself has signed. The test plays
 * the member's host and the process that wraps the keys. */
#include "node/admin/admission.h"
#include "node/admin/enrolment_call.h"
#include "tests/unit/node/asks.h"

static const struct bytes transport_key = { "a transport key", 15 }, other_key = { "another transport key", 21 };
static const ProtobufCBinaryData so_pin = { 6, (uint8_t *)"123456" };

static struct {
	struct buf request;  /* its reply to a call */
	bool refuses_keys, has_keys;
} host;

static struct {
	unsigned count;
	char fingerprint[FINGERPRINT_SIZE];
} wrappings;

#define WRAPPED(function) typeof(function) __wrap_##function
WRAPPED(introduction_open);
WRAPPED(introduction_send);
WRAPPED(introduction_end);
WRAPPED(enrolment_call_send);
WRAPPED(enrolment_reply_receive);
WRAPPED(admission_run);

enum err __wrap_introduction_open(const struct introducer *introducer, const struct address *address, uint64_t id, const char *name, deadline_ms deadline,
                                  struct introduction *out, struct complaint *complaint)
{
	(void)introducer, (void)address, (void)name, (void)deadline, (void)complaint;
	*out = (struct introduction){ .id = id, .side = INTRODUCTION_WAITS };
	return ERR_OK;
}

enum err __wrap_introduction_send(struct introduction *introduction, const void *data, size_t size)
{
	(void)introduction, (void)data, (void)size;
	host.has_keys = !host.refuses_keys;
	return ERR_OK;
}

void __wrap_introduction_end(struct introduction *introduction)
{
	(void)introduction;
}

enum err __wrap_enrolment_call_send(struct introduction *introduction, const struct enrolment_call *call)
{
	(void)introduction, (void)call;
	return ERR_OK;
}

enum err __wrap_enrolment_reply_receive(struct introduction *introduction, deadline_ms deadline, struct enrolment_reply *out)
{
	(void)introduction, (void)deadline;
	*out = (struct enrolment_reply){ .is_enrolled = host.has_keys };
	buf_init(&out->request, ENROLMENT_TEXT_MAX);
	buf_add(&out->request, host.request.data, host.request.size);
	return ERR_OK;
}

enum err __wrap_admission_run(struct node *node, const struct admission_terms *terms, const struct buf *request, deadline_ms deadline, struct buf *answer,
                              struct complaint *complaint)
{
	(void)node, (void)request, (void)deadline, (void)complaint;
	wrappings.count++;
	snprintf(wrappings.fingerprint, sizeof wrappings.fingerprint, "%s", terms->fingerprint ? terms->fingerprint : "");
	buf_add(answer, "wrapped keys", 12);
	return ERR_OK;
}

static void reset_host(void)
{
	buf_reset(&host.request);
	host.refuses_keys = host.has_keys = false;
	wrappings.count = 0;
}

static void write_signed_request(struct test_authority *authority, struct identity signer)
{
	struct complaint complaint = { "" };
	struct voucher *voucher = NULL;
	test_authority_issue_identity(authority, "host", &signer);
	struct node_config config = {
		.authority_file = strdup(test_authority_file(authority, "authority", "crt")),
		.certificate_file = strdup(test_authority_file(authority, "host", "crt")),
		.key_file = strdup(test_authority_file(authority, "host", "key")),
	};
	reset_host();
	CU_ASSERT_EQUAL(voucher_open(&config, &voucher, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(enrolment_request_write(voucher, &transport_key, DOMAIN_TRUSTED, &host.request, &complaint), ERR_OK);
	voucher_close(voucher);
	free(config.authority_file);
	free(config.certificate_file);
	free(config.key_file);
}

static void write_unsigned_request(struct enrolment_asker asker)
{
	struct complaint complaint = { "" };
	reset_host();
	CU_ASSERT_EQUAL(enrolment_unsigned_write(&asker, &transport_key, &host.request, &complaint), ERR_OK);
}

/* The address is never connected to. */
static void invite(char *name)
{
	static unsigned port;
	char address[32];
	Craton__MemberAdd body = CRATON__MEMBER_ADD__INIT;
	snprintf(address, sizeof address, "127.0.0.1:%u", ++port);
	body.name = name;
	body.address = address;
	body.learner = true;
	REQUEST(MEMBER_ADD, member_add, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static bool is_admitted(const char *name)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	REQUEST(MEMBER_LIST, member_list, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	bool is_found = false;
	for (size_t i = 0; i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		is_found |= strcmp(member->name, name) == 0 && member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	}
	reply_free(reply);
	return is_found;
}

static Craton__Fault admit(char *name, const struct bytes *confirmed_key)
{
	Craton__Fault fault;
	uint8_t digest[SHA256_SIZE];
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	if (confirmed_key) {
		sha256(confirmed_key, 1, digest);
		body.transport_key = (ProtobufCBinaryData){ sizeof digest, digest };
	}
	body.name = name;
	body.so_pin = so_pin;
	REQUEST(MEMBER_ADMIT, member_admit, body);
	talk_rv(&talk, &request, &fault);
	return fault;
}

static void check_is_refused(char *name, const struct bytes *confirmed_key, Craton__Fault fault)
{
	CU_ASSERT_EQUAL(admit(name, confirmed_key), fault);
	CU_ASSERT_EQUAL(wrappings.count, 0);
	CU_ASSERT_FALSE(is_admitted(name));
}

static void keys_are_wrapped_only_for_the_confirmed_transport_key(void)
{
	invite("b");
	write_signed_request(house.authority, (struct identity){ IDENTITY_NODE, "b" });
	check_is_refused("b", &other_key, CRATON__FAULT__FAULT_NOT_SERVING);
	check_is_refused("b", NULL, CRATON__FAULT__FAULT_NOT_SERVING);
	CU_ASSERT_EQUAL(admit("b", &transport_key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(wrappings.count, 1);
	CU_ASSERT_TRUE(is_admitted("b"));
}

static void keys_are_wrapped_only_for_a_request_that_the_member_has_signed(void)
{
	struct test_authority *foreign = test_authority_create();
	invite("c");
	write_signed_request(house.authority, (struct identity){ IDENTITY_NODE, "other" });
	check_is_refused("c", &transport_key, CRATON__FAULT__FAULT_REFUSED);
	write_signed_request(house.authority, (struct identity){ IDENTITY_ADMIN, "c" });
	check_is_refused("c", &transport_key, CRATON__FAULT__FAULT_REFUSED);
	write_signed_request(foreign, (struct identity){ IDENTITY_NODE, "c" });
	check_is_refused("c", &transport_key, CRATON__FAULT__FAULT_REFUSED);
	write_unsigned_request((struct enrolment_asker){ .name = "c", .level = DOMAIN_TRUSTED });
	check_is_refused("c", &transport_key, CRATON__FAULT__FAULT_REFUSED);
	test_authority_destroy(foreign);
}

static void member_is_not_admitted_before_its_token_holds_the_keys(void)
{
	Craton__MemberMeet body = CRATON__MEMBER_MEET__INIT;
	body.name = "d";
	REQUEST(MEMBER_MEET, member_meet, body);
	invite("d");
	write_signed_request(house.authority, (struct identity){ IDENTITY_NODE, "d" });
	CU_ASSERT_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CU_ASSERT_FALSE(is_admitted("d"));
	host.refuses_keys = true;
	CU_ASSERT_EQUAL(admit("d", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_FALSE(is_admitted("d"));
}

static Craton__Fault admit_spare(ProtobufCBinaryData pin)
{
	Craton__Fault fault;
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	body.request = (ProtobufCBinaryData){ host.request.size, host.request.data };
	body.so_pin = pin;
	REQUEST(SPARE_ADMIT, spare_admit, body);
	talk_rv(&talk, &request, &fault);
	return fault;
}

static void spare_token_gets_keys_only_with_the_pin_and_for_its_fingerprint(void)
{
	char expected[FINGERPRINT_SIZE];
	write_unsigned_request((struct enrolment_asker){ .name = "node", .level = DOMAIN_TRUSTED });
	CU_ASSERT_EQUAL(admit_spare(so_pin), CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(wrappings.count, 0);
	write_unsigned_request((struct enrolment_asker){ .name = "safe", .is_spare = true, .level = DOMAIN_TRUSTED });
	CU_ASSERT_EQUAL(admit_spare((ProtobufCBinaryData){ 0, NULL }), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(wrappings.count, 0);
	CU_ASSERT_EQUAL(admit_spare(so_pin), CRATON__FAULT__FAULT_NONE);
	fingerprint(transport_key.data, transport_key.size, expected);
	CU_ASSERT_STRING_EQUAL(wrappings.fingerprint, expected);
}

static void start_node(void)
{
	buf_init(&host.request, ENROLMENT_TEXT_MAX);
	begin();
}

static void stop_node(void)
{
	house_close(&house);
	buf_finish(&host.request);
}

TESTS_WITH("node: admission", start_node, stop_node,
	SAY(keys_are_wrapped_only_for_the_confirmed_transport_key),
	SAY(keys_are_wrapped_only_for_a_request_that_the_member_has_signed),
	SAY(member_is_not_admitted_before_its_token_holds_the_keys),
	SAY(spare_token_gets_keys_only_with_the_pin_and_for_its_fingerprint))
