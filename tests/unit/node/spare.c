/* What the cluster keeps of spare tokens. A real node; consensus in memory. */
#include "node/enrol/message.h"
#include "tests/unit/node/asks.h"
#include <string.h>

#define TEXT(literal) (char *)(uintptr_t)(literal)

static char refusal[512];

static CK_RV set(const char *name, const char *serial, bool is_removed)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	token.name = TEXT(name);
	token.label = TEXT("a label");
	token.serial = TEXT(serial);
	body.token = &token;
	body.is_removed = is_removed;
	REQUEST(SPARE_SET, spare_set, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CK_RV rv = reply->fault == CRATON__FAULT__FAULT_NONE ? reply->rv : CKR_FUNCTION_FAILED;
	snprintf(refusal, sizeof refusal, "%s", reply->complaint);
	reply_free(reply);
	return rv;
}

/* "NAME SERIAL, …" as a status has them. */
static const char *spares(void)
{
	static char text[512];
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	REQUEST(STATUS, status, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	CU_ASSERT_EQUAL(reply->status->domain.len, 32);
	text[0] = '\0';
	for (size_t i = 0; i < reply->status->n_spares; i++) {
		const Craton__SpareToken *spare = reply->status->spares[i];
		CU_ASSERT_STRING_EQUAL(spare->label, "a label");
		CU_ASSERT_TRUE(spare->enrolled_ms > 0);
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s %s", i ? ", " : "",
		         spare->name, spare->serial);
	}
	reply_free(reply);
	return text;
}

static void begin_without_spares(void)
{
	house_renew(&house);
	begin();
}

static void begin_with_two_spares(void)
{
	begin_without_spares();
	CU_ASSERT_EQUAL(set("safe-1", "11", false), CKR_OK);
	CU_ASSERT_EQUAL(set("safe-2", "22", false), CKR_OK);
}

static void spare_tokens_are_kept_by_name(void)
{
	begin_without_spares();
	CU_ASSERT_STRING_EQUAL(spares(), "");
	CU_ASSERT_EQUAL(set("safe-2", "22", false), CKR_OK);
	CU_ASSERT_EQUAL(set("safe-1", "11", false), CKR_OK);
	CU_ASSERT_STRING_EQUAL(spares(), "safe-1 11, safe-2 22");
	CU_ASSERT_EQUAL(set("safe-1", "12", false), CKR_OK);
	CU_ASSERT_STRING_EQUAL(spares(), "safe-1 12, safe-2 22");
}

static void one_token_is_not_recorded_under_two_names(void)
{
	begin_with_two_spares();
	CU_ASSERT_NOT_EQUAL(set("safe-3", "11", false), CKR_OK);
	CU_ASSERT_NOT_EQUAL(set("safe-2", "11", false), CKR_OK);
	CHECK_EQUAL(set("safe-1", "11", false), CKR_OK);
	CU_ASSERT_STRING_EQUAL(spares(), "safe-1 11, safe-2 22");

	CHECK_EQUAL(set("safe-1", "", true), CKR_OK);
	CHECK_EQUAL(set("safe-3", "11", false), CKR_OK);
}

static void removed_spare_token_is_forgotten(void)
{
	begin_with_two_spares();
	CU_ASSERT_EQUAL(set("safe-1", "", true), CKR_OK);
	talk.keep_request = true; /* the reply was lost */
	CU_ASSERT_EQUAL(set("safe-1", "", true), CKR_OK);
	talk.keep_request = false;
	CU_ASSERT_STRING_EQUAL(spares(), "safe-2 22");
	CU_ASSERT_EQUAL(set("safe-1", "", true), CKR_OK);
	CU_ASSERT_NOT_EQUAL(set("safe-3", "", true), CKR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, "no spare token safe-3"));
	CU_ASSERT_EQUAL(set("safe-1", "13", false), CKR_OK);
	CU_ASSERT_STRING_EQUAL(spares(), "safe-1 13, safe-2 22");
}

/* "NAME LABEL SERIAL, DIGITS of the fingerprint", or why not. */
static const char *meet(const struct buf *text)
{
	static char met[512];
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	body.request = (ProtobufCBinaryData){ text->size, text->data };
	REQUEST(SPARE_ADMIT, spare_admit, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	const Craton__SpareAdmitReply *admit = reply->spare_admit;
	if (reply->fault == CRATON__FAULT__FAULT_NONE)
		snprintf(met, sizeof met, "%s %s %s, %02x%02x of %zu, %zu", admit->token->name,
		         admit->token->label, admit->token->serial, admit->transport_key.data[0],
		         admit->transport_key.data[1], admit->transport_key.len, admit->answer.len);
	else
		snprintf(met, sizeof met, "%s", reply->complaint);
	reply_free(reply);
	return met;
}

static void administrator_sees_who_asks_before_keys_are_given(void)
{
	struct enrol_request spare = {
		.name = "safe-1", .label = "a label", .serial = "11", .is_spare = true
	};
	const struct bytes key = { "a transport key", 15 };
	struct complaint complaint = { "" };
	struct buf text;
	begin();
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	CU_ASSERT_PTR_NOT_NULL(strstr(meet(&text), "expected a message"));
	enrol_request_set_key(&spare, &key);
	CU_ASSERT_EQUAL_FATAL(enrol_request_write(NULL, &spare, &text, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(meet(&text), "safe-1 a label 11, c399 of 32, 0");
	buf_reset(&text);
	spare.is_spare = false;
	CU_ASSERT_EQUAL_FATAL(enrol_request_write(NULL, &spare, &text, &complaint), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(meet(&text), "craton member admit"));
	buf_finish(&text);
}

static void malformed_spare_tokens_are_refused(void)
{
	char name[58] = { [0 ... 56] = 'a' };
	begin_with_two_spares();
	CU_ASSERT_NOT_EQUAL(set("", "1", false), CKR_OK);
	CU_ASSERT_NOT_EQUAL(set("a b", "1", false), CKR_OK);
	CU_ASSERT_NOT_EQUAL(set(name, "1", false), CKR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, "not a valid name"));
	CU_ASSERT_STRING_EQUAL(spares(), "safe-1 11, safe-2 22");
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: spare", NULL, tear_down, SAY(spare_tokens_are_kept_by_name),
           SAY(one_token_is_not_recorded_under_two_names), SAY(removed_spare_token_is_forgotten),
           SAY(administrator_sees_who_asks_before_keys_are_given),
           SAY(malformed_spare_tokens_are_refused))
