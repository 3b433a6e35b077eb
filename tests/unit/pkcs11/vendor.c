/* The vendor functions that send a request: its content, and the result that the caller gets. */
#include "pkcs11/c_vendor.h"
#include "tests/support/toy_inside.h"
#include "tests/unit/pkcs11/module.h"

static const struct craton_functions *const vendor = &vendor_functions;
static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE key;
static char key_id[ID_TEXT_SIZE];

static atomic_uint told; /* the number that the member gives as backup state and as exposure */
static atomic_ulong record_rv;

/* The last KmipReport or KeyExport. The toy's lock guards it. */
static char recorded[256];

static void record_request(const Craton__Request *request)
{
	bool is_report = request->body_case == CRATON__REQUEST__BODY_KMIP_REPORT;
	ProtobufCBinaryData object = is_report ? request->kmip_report->object
	                                       : request->key_export->key->id;

	struct id id;
	char text[ID_TEXT_SIZE] = "";
	if (id_from_bytes(&id, object.data, object.len))
		id_text(&id, text);
	const char *name = strcmp(text, key_id) == 0 ? "key" : text;

	const Craton__KmipClaim *claim = request->kmip_claim;
	pthread_mutex_lock(&module.toy.lock);
	if (is_report)
		snprintf(recorded, sizeof recorded, "%s/%s %s object=%s refusal=%s detail=%s",
		         claim ? claim->group : "", claim ? claim->client : "",
		         request->kmip_report->operation, name, request->kmip_report->refusal,
		         request->kmip_report->detail);
	else
		snprintf(recorded, sizeof recorded, "export object=%s recipient=%s", name,
		         request->key_export->recipient);
	pthread_mutex_unlock(&module.toy.lock);
}

static void answer_vendor_request(void *toy, struct fake_call *call, const Craton__Request *request,
                                  Craton__Reply *reply)
{
	(void)toy;
	if (request->body_case == CRATON__REQUEST__BODY_WRAP_KEY)
		reply->exposure = told;
	if (reply->body_case == CRATON__REPLY__BODY_ATTRIBUTES &&
	    request->get_attributes->wants_in_backup)
		reply->attributes->in_backup = told;

	if (request->body_case != CRATON__REQUEST__BODY_KMIP_REPORT &&
	    request->body_case != CRATON__REQUEST__BODY_KEY_EXPORT)
		return;

	record_request(request);
	reply->fault = CRATON__FAULT__FAULT_NONE;
	reply->rv = record_rv;
	toy_answer_done(call, reply);
}

static void expect_recorded(const char *text)
{
	pthread_mutex_lock(&module.toy.lock);
	CU_ASSERT_STRING_EQUAL(recorded, text);
	recorded[0] = '\0';
	pthread_mutex_unlock(&module.toy.lock);
}

static void start(void)
{
	session = module_start();
	key = make_aes(session, true, "key");
	EXPECT(vendor->get_unique_id(session, key, key_id), CKR_OK);

	recorded[0] = '\0';
	record_rv = CKR_OK;
	module.amend_reply = answer_vendor_request;
}

static void session_object_has_no_unique_id_and_no_kmip_revision(void)
{
	start();
	char id[ID_TEXT_SIZE];
	CK_OBJECT_HANDLE own = make_aes(session, false, "own");
	EXPECT(vendor->get_unique_id(session, own, id), CKR_OBJECT_HANDLE_INVALID);
	EXPECT(vendor->destroy_kmip_object(session, own, 1), CKR_ATTRIBUTE_VALUE_INVALID);
	EXPECT(vendor->destroy_kmip_object(session, own, 0), CKR_OK);
	module_stop();
}

static void backup_state_is_the_members_unless_it_is_of_a_later_release(void)
{
	start();
	for (told = 0; told <= CK_CRATON_BACKUP_HAS + 1; told++) {
		CK_ULONG state = 99;
		EXPECT(vendor->get_backup_state(session, key, &state), CKR_OK);
		CHECK_EQUAL(state, told > CK_CRATON_BACKUP_HAS ? CK_CRATON_BACKUP_UNKNOWN : told);
	}
	module_stop();
}

static void exposure_is_the_members_unless_it_is_of_a_later_release(void)
{
	start();
	CK_MECHANISM mechanism = { CKM_AES_KEY_WRAP, NULL, 0 };
	CK_BYTE wrapped[TOY_WRAPPED_SIZE];
	CK_ULONG size = sizeof wrapped;

	for (told = 0; told <= CK_CRATON_EXPOSURE_NODE + 1; told++) {
		CK_ULONG exposure = 99;
		EXPECT(C_WrapKey(session, &mechanism, key, key, wrapped, &size), CKR_OK);
		EXPECT(vendor->get_exposure(session, &exposure), CKR_OK);
		CHECK_EQUAL(exposure,
		            told > CK_CRATON_EXPOSURE_NODE ? CK_CRATON_EXPOSURE_UNKNOWN : told);
	}
	module_stop();
}

static void kmip_report_names_the_client_and_the_object(void)
{
	start();
	EXPECT(vendor->report_kmip_result(session, "locate", CK_INVALID_HANDLE, "", ""), CKR_OK);
	expect_recorded("/ locate object= refusal= detail=");

	EXPECT(vendor->set_kmip_client(session, "db1", "databases"), CKR_OK);
	EXPECT(vendor->report_kmip_result(session, "get", key, "denied", "raw"), CKR_OK);
	expect_recorded("databases/db1 get object=key refusal=denied detail=raw");
	module_stop();
}

static void export_succeeds_only_if_a_member_has_recorded_it(void)
{
	start();
	EXPECT(vendor->record_export(session, key, "vault"), CKR_OK);
	expect_recorded("export object=key recipient=vault");

	record_rv = CKR_CRATON_RECORD_PENDING;
	EXPECT(vendor->record_export(session, key, "vault"), CKR_CRATON_RECORD_PENDING);
	record_rv = CKR_OBJECT_HANDLE_INVALID;
	EXPECT(vendor->record_export(session, key, "vault"), CKR_KEY_HANDLE_INVALID);
	module_stop();
}

static void call_with_a_bad_argument_records_nothing(void)
{
	start();
	EXPECT(vendor->report_kmip_result(session, NULL, key, "", ""), CKR_ARGUMENTS_BAD);
	EXPECT(vendor->report_kmip_result(session, "get", key, NULL, ""), CKR_ARGUMENTS_BAD);
	EXPECT(vendor->report_kmip_result(session, "get", key, "", NULL), CKR_ARGUMENTS_BAD);
	EXPECT(vendor->record_export(session, key, NULL), CKR_ARGUMENTS_BAD);
	EXPECT(vendor->record_export(session, CK_INVALID_HANDLE, ""), CKR_KEY_HANDLE_INVALID);
	EXPECT(vendor->get_exposure(session, NULL), CKR_ARGUMENTS_BAD);

	CK_ULONG number;
	EXPECT(C_CloseSession(session), CKR_OK);
	EXPECT(vendor->report_kmip_result(session, "get", key, "", ""), CKR_SESSION_HANDLE_INVALID);
	EXPECT(vendor->record_export(session, key, ""), CKR_SESSION_HANDLE_INVALID);
	EXPECT(vendor->get_exposure(session, &number), CKR_SESSION_HANDLE_INVALID);
	expect_recorded("");
	module_stop();
}

TESTS("pkcs11 vendor", SAY(session_object_has_no_unique_id_and_no_kmip_revision),
      SAY(backup_state_is_the_members_unless_it_is_of_a_later_release),
      SAY(exposure_is_the_members_unless_it_is_of_a_later_release),
      SAY(kmip_report_names_the_client_and_the_object),
      SAY(export_succeeds_only_if_a_member_has_recorded_it),
      SAY(call_with_a_bad_argument_records_nothing))
