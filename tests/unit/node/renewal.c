/* The node's checks of a request for renewal, over TLS. */
#include "common/pki/key.h"
#include "common/pki/renewal_request.h"
#include "store/certificates.h"
#include "store/renewals.h"
#include "tests/unit/node/doors.h"

static struct tls *issue_client(const char *name)
{
	return test_authority_tls(house.authority, IDENTITY_CLIENT, name);
}

static Craton__RenewalRequest *sign_request(struct tls *holder)
{
	struct tls_credentials own;
	EVP_PKEY *next_key = NULL;
	Craton__RenewalRequest *request = NULL;
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(holder, &own));
	CHECK_EQUAL(pki_key_create(&next_key, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(
		renewal_request_create(&own, tls_identity(holder), next_key, &request, NULL),
		ERR_OK);

	EVP_PKEY_free(next_key);
	tls_release_credentials(&own);
	return request;
}

static size_t count_renewals(void)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	CHECK_EQUAL(renewals_read(house.node->directory, NULL, &list), ERR_OK);

	size_t count = list.n_renewals;
	certificates_release(&list);
	return count;
}

static Craton__Reply *send_request(struct tls *sender, Craton__RenewalRequest *body)
{
	struct id id = id_random();
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_RENEWAL_REQUEST;
	request.renewal_request = body;
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };

	struct address address = { .host = "127.0.0.1", .port = (uint16_t)tls_port };
	struct channel *channel = connect_to(&address, sender);
	Craton__Reply *reply = NULL;
	CHECK_EQUAL(hello(channel), ERR_OK);
	CHECK_EQUAL(call(channel, &request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_OK);
	channel_close(channel);

	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	return reply;
}

/* `refusal` is a part of the complaint, or NULL if the node must store the request. */
static void check_request(struct tls *sender, Craton__RenewalRequest *body, const char *refusal)
{
	size_t before = count_renewals();
	Craton__Reply *reply = send_request(sender, body);

	CHECK_EQUAL(count_renewals(), before + !refusal);
	CHECK_EQUAL(reply->fault,
	            refusal ? CRATON__FAULT__FAULT_REFUSED : CRATON__FAULT__FAULT_NONE);
	if (refusal && !strstr(reply->complaint, refusal))
		CU_ASSERT_STRING_EQUAL(reply->complaint, refusal);
	reply_free(reply);
}

static void check_other_sender(const char *holder_name, const char *sender_name)
{
	struct tls *holder = issue_client(holder_name);
	Craton__RenewalRequest *request = sign_request(holder);
	struct tls *sender = issue_client(sender_name);

	check_request(sender, request, "not for the certificate of this connection");
	check_request(holder, request, NULL);

	craton__renewal_request__free_unpacked(request, NULL);
	tls_destroy(sender);
	tls_destroy(holder);
}

static void request_for_another_client_is_refused(void)
{
	check_other_sender("web", "mail");
}

static void request_for_another_certificate_of_the_same_name_is_refused(void)
{
	check_other_sender("pool", "pool");
}

static void request_with_a_wrong_signature_is_refused(void)
{
	struct tls *holder = issue_client("shop");
	Craton__RenewalRequest *request = sign_request(holder);

	request->signature.data[request->signature.len - 1] ^= 1;
	check_request(holder, request, "not signed with the key of its certificate");

	craton__renewal_request__free_unpacked(request, NULL);
	tls_destroy(holder);
}

static void set_up(void)
{
	doors_open(0, 0);
}

TESTS_WITH("node: renewal", set_up, the_end, SAY(request_for_another_client_is_refused),
           SAY(request_for_another_certificate_of_the_same_name_is_refused),
           SAY(request_with_a_wrong_signature_is_refused))
