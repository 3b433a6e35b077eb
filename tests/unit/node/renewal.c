/* The node's checks of a request for renewal, over TLS, and of the authority's answer. */
#include "common/pki/key.h"
#include "common/pki/renewal_request.h"
#include "store/cluster/certificates.h"
#include "store/parts.h"
#include "store/cluster/renewals.h"
#include "tests/unit/node/doors.h"
#include <openssl/evp.h>

#define DONE CRATON__FAULT__FAULT_NONE
#define REFUSED CRATON__FAULT__FAULT_REFUSED
#define NO_MAJORITY CRATON__FAULT__FAULT_NO_MAJORITY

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
	CHECK_EQUAL(reply->fault, refusal ? REFUSED : DONE);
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

static void check_new_holder(enum identity_kind kind, const char *name, const char *refusal)
{
	struct tls *holder = test_authority_tls(house.authority, kind, name);
	Craton__RenewalRequest *request = sign_request(holder);
	check_request(holder, request, refusal);

	craton__renewal_request__free_unpacked(request, NULL);
	tls_destroy(holder);
}

static void administrator_who_is_no_approver_is_refused(void)
{
	check_new_holder(IDENTITY_ADMIN, "alice", "only a client, an auditor or a backup");
	check_new_holder(IDENTITY_CLIENT, "alice", NULL);
}

static void each_name_has_a_quota_of_open_requests(void)
{
	for (int i = 0; i < RENEWALS_OPEN_MAX; i++)
		check_new_holder(IDENTITY_CLIENT, "fleet", NULL);

	check_new_holder(IDENTITY_CLIENT, "fleet", "too many renewals of client:fleet");
	check_new_holder(IDENTITY_CLIENT, "fleet2", NULL);
}

/* Frees the reply. `part` is a part of its complaint. */
static void check_reply(Craton__Reply *reply, Craton__Fault fault, const char *part)
{
	CHECK_EQUAL(reply->fault, fault);
	CHECK_EQUAL(reply->rv, CKR_OK);
	if (!strstr(reply->complaint, part))
		CU_ASSERT_STRING_EQUAL(reply->complaint, part);
	reply_free(reply);
}

static void lose_majority(void *context)
{
	(void)context;
	fake_majority(false);
}

/* The proposal is committed afterwards, as it may be in a real cluster. */
static void check_lost_request(struct tls *holder, Craton__Fault later_fault, const char *part)
{
	Craton__RenewalRequest *request = sign_request(holder);
	size_t before = count_renewals();
	fake_before_next(lose_majority, NULL);
	check_reply(send_request(holder, request), NO_MAJORITY, "");
	CHECK_EQUAL(count_renewals(), before);

	fake_majority(true);
	fake_commit_what_was_lost();
	check_reply(send_request(holder, request), later_fault, part);
	craton__renewal_request__free_unpacked(request, NULL);
}

static void request_or_contest_that_is_not_committed_fails(void)
{
	struct tls *holder = issue_client("copied");
	check_lost_request(holder, DONE, "");
	check_lost_request(holder, REFUSED, "is contested");
	tls_destroy(holder);
}

/* ---- the authority's answer */

/* Stores a request of a new client, and returns its answer. The caller frees the answer's chain.
 * Its holder_key is valid until the next call. */
static Craton__RenewalAnswer prepare_answer(const char *name)
{
	static struct certificate_summary summary;
	struct tls *holder = issue_client(name), *successor = issue_client(name);
	struct tls_credentials own, next;
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(holder, &own));
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(successor, &next));
	CU_ASSERT_TRUE_FATAL(certificate_summarise_own(holder, &summary));

	Craton__RenewalRequest *request = NULL;
	CHECK_EQUAL(renewal_request_create(&own, tls_identity(holder), next.key, &request, NULL),
	            ERR_OK);
	check_request(holder, request, NULL);

	Craton__RenewalAnswer answer = CRATON__RENEWAL_ANSWER__INIT;
	answer.holder_key = (ProtobufCBinaryData){ SHA256_SIZE, summary.forms.hashes[0] };
	answer.chain = pki_certificates_format(next.chain);

	craton__renewal_request__free_unpacked(request, NULL);
	tls_release_credentials(&next);
	tls_release_credentials(&own);
	tls_destroy(successor);
	tls_destroy(holder);
	return answer;
}

/* Only an accepted answer may record its certificate. */
static void check_answer(Craton__RenewalAnswer *answer, Craton__Fault fault, const char *part)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_RENEWAL_ANSWER;
	request.renewal_answer = answer;

	struct talk talk;
	uint64_t before = house.node->directory->certificates;
	talk_begin(&talk, &house, 0);
	check_reply(talk_ask(&talk, &request), fault, part);
	CHECK_EQUAL(house.node->directory->certificates, before + (fault == DONE));
}

static void answer_needs_the_requested_key_and_a_bounded_size(void)
{
	static char padding[RENEWAL_ANSWER_SIZE_MAX];
	Craton__RenewalAnswer other = prepare_answer("pair");
	Craton__RenewalAnswer answer = prepare_answer("pair"), wrong = answer;

	wrong.chain = other.chain;
	check_answer(&wrong, REFUSED, "no request of client:pair waits");
	wrong.chain = "text";
	check_answer(&wrong, REFUSED, "has no certificate");

	wrong = answer;
	wrong.holder_key.len--;
	check_answer(&wrong, REFUSED, "no request of client:pair waits");

	wrong = answer;
	wrong.authorities = memset(padding, '\n', sizeof padding - 1);
	check_answer(&wrong, REFUSED, "or more than");

	check_answer(&answer, DONE, "");
	free(answer.chain);
	free(other.chain);
}

static void answer_needs_room_in_the_list_of_certificates(void)
{
	Craton__RenewalAnswer answer = prepare_answer("late");
	house.node->directory->certificates += CERTIFICATES_ROOT_MAX;
	check_answer(&answer, REFUSED, "list of certificates is full");

	house.node->directory->certificates -= CERTIFICATES_ROOT_MAX;
	check_answer(&answer, DONE, "");
	free(answer.chain);
}

static void answer_that_is_not_committed_fails(void)
{
	Craton__RenewalAnswer answer = prepare_answer("lost");
	fake_before_next(lose_majority, NULL);
	check_answer(&answer, NO_MAJORITY, "");

	fake_majority(true);
	fake_commit_what_was_lost();
	free(answer.chain);
}

static void set_up(void)
{
	doors_open(0, 0);
}

TESTS_WITH("node: renewal", set_up, the_end, SAY(request_for_another_client_is_refused),
           SAY(request_for_another_certificate_of_the_same_name_is_refused),
           SAY(request_with_a_wrong_signature_is_refused),
           SAY(administrator_who_is_no_approver_is_refused),
           SAY(each_name_has_a_quota_of_open_requests),
           SAY(request_or_contest_that_is_not_committed_fails),
           SAY(answer_needs_the_requested_key_and_a_bounded_size),
           SAY(answer_needs_room_in_the_list_of_certificates),
           SAY(answer_that_is_not_committed_fails))
