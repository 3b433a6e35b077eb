/* Approvals as a node's handlers see them. The rules themselves are tested in tests/unit/store. */
#include "common/base/path.h"
#include "node/propose.h"
#include "node/reconcile/own_keys.h"
#include "node/request/approval.h"
#include "node/tls/tls_watch.h"
#include "store/approvals.h"
#include "tests/unit/node/pin_asks.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define REFUSED CRATON__FAULT__FAULT_REFUSED
#define DAY_S 86400

static struct talk root, approver;
static struct peer_certificate certificate;
static uint32_t waiting_act;
static struct complaint last_complaint;

/* A refusal with CKR_OK in its reply is still a fault. */
static Craton__Fault send_request(struct talk *sender, Craton__Request *request)
{
	Craton__Reply *reply = talk_ask(sender, request);
	Craton__Fault fault = reply->fault;
	CHECK_EQUAL(reply->rv, CKR_OK);
	waiting_act = reply->body_case == CRATON__REPLY__BODY_WAITING_ACT ? reply->waiting_act->id
	                                                                  : 0;
	CHECK_EQUAL(strstr(reply->complaint, "craton approve ") != NULL, waiting_act != 0);
	complaint_set(&last_complaint, "%s", reply->complaint);
	reply_free(reply);
	return fault;
}

/* The key becomes that of `certificate`. The hash in the request is false. */
static Craton__Fault add_approver(const char *name, EVP_PKEY *key)
{
	Craton__CertificateInfo info = CRATON__CERTIFICATE_INFO__INIT;
	Craton__Approver message = CRATON__APPROVER__INIT;
	Craton__ApproverSet body = CRATON__APPROVER_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	uint8_t *der = NULL, claimed[SHA256_SIZE] = { (uint8_t)name[0] };
	int size = i2d_PUBKEY(key, &der);
	CU_ASSERT_FATAL(size > 0 &&
	                key_forms_parse((struct bytes){ der, (size_t)size },
	                                certificate.summary.key, &certificate.summary.forms));
	snprintf(certificate.summary.identity, sizeof certificate.summary.identity, "admin:%s",
	         name);
	info.identity = certificate.summary.identity;
	info.key = (ProtobufCBinaryData){ sizeof claimed, claimed };
	info.key_info = (ProtobufCBinaryData){ (size_t)size, der };
	message.name = (char *)(uintptr_t)name;
	message.certificate = &info;
	body.approver = &message;
	request.body_case = CRATON__REQUEST__BODY_APPROVER_SET;
	request.approver_set = &body;
	Craton__Fault fault = send_request(&root, &request);
	OPENSSL_free(der);
	return fault;
}

static Craton__Fault set_approvals(const char *value)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.name = (char *)(uintptr_t)"approvals";
	body.value = (char *)(uintptr_t)value;
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_SET;
	request.cluster_set = &body;
	return send_request(&root, &request);
}

static void begin_without_approvers(void)
{
	house_renew(&house);
	begin();
	root = (struct talk){ .node = talk.node, .slot = talk.slot };
	root.client.identity = (struct identity){ .kind = IDENTITY_LOCAL_USER, .name = "uid:0" };
	root.client.may_administer = true;
	approver = root;
	approver.client.identity = (struct identity){ .kind = IDENTITY_ADMIN, .name = "alice" };
	approver.client.certificate = &certificate;
}

static void begin_with_approvals(void)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	begin_without_approvers();
	CHECK_EQUAL(add_approver("alice", key), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(set_approvals("1"), CRATON__FAULT__FAULT_NONE);
	EVP_PKEY_free(key);
}

/* For the only act that waits. */
static void vote(void)
{
	Craton__ApprovalListRequest list = CRATON__APPROVAL_LIST_REQUEST__INIT;
	Craton__ApprovalVote body = CRATON__APPROVAL_VOTE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_APPROVAL_LIST;
	request.approval_list = &list;
	Craton__Reply *reply = talk_ask(&approver, &request);
	CU_ASSERT_EQUAL_FATAL(reply->approvals->n_acts, 1);
	body.id = reply->approvals->acts[0]->id;
	body.words = reply->approvals->acts[0]->words;
	request.body_case = CRATON__REQUEST__BODY_APPROVAL_VOTE;
	request.approval_vote = &body;
	CHECK_EQUAL(send_request(&approver, &request), CRATON__FAULT__FAULT_NONE);
	reply_free(reply);
}

static Craton__Fault reset_pin(const char *pin)
{
	Craton__SlotPin body = CRATON__SLOT_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.role = USER;
	body.shown_role = SO;
	body.pin = bytes(SO_PIN);
	body.new_pin = bytes(pin);
	request.body_case = CRATON__REQUEST__BODY_SLOT_PIN;
	request.slot_pin = &body;
	return send_request(&root, &request);
}

static Craton__Fault take_approval_of(const char *words)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	struct context context = { .node = root.node,
		                   .client = &root.client,
		                   .request = &request,
		                   .reply = &reply,
		                   .deadline = deadline_in(PATIENCE_MS) };
	CK_RV rv = approval_take(&context, words, false, NULL);
	Craton__Fault fault = reply.fault;
	CHECK_EQUAL(rv == CKR_OK, fault == CRATON__FAULT__FAULT_NONE);
	complaint_set(&last_complaint, "%s", reply.complaint);
	context_clear_fault(&context);
	return fault;
}

static Craton__Fault take_approval(void)
{
	return take_approval_of("export");
}

static void approved_reset_sets_only_the_pin_that_was_asked_for(void)
{
	begin_with_approvals();
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);
	vote();
	CHECK_EQUAL(reset_pin("thief's pin"), REFUSED);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(reset_pin("new pin"), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(talk_login(&talk, USER, "new pin"), CKR_OK);
}

static void so_of_a_slot_needs_no_approval(void)
{
	begin_with_approvals();
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CHECK_EQUAL(init_pin("new pin"), CKR_OK);
	CHECK_EQUAL(init_token(SO_PIN, "anew"), CKR_OK);
}

static void retry_of_a_request_that_waited_does_not_use_the_approval(void)
{
	begin_with_approvals();
	root.request = id_random();
	root.keep_request = true;
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);
	uint32_t id = waiting_act;
	vote();
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);
	CU_ASSERT_NOT_EQUAL(id, 0);
	CHECK_EQUAL(waiting_act, id);
}

static void one_key_in_two_forms_is_one_approver(void)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	begin_without_approvers();
	CHECK_EQUAL(add_approver("alice", key), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(EVP_PKEY_set_utf8_string_param(key, "point-format", "compressed"), 1);
	CHECK_EQUAL(add_approver("bob", key), REFUSED);
	CHECK_EQUAL(set_approvals("2"), REFUSED);
	EVP_PKEY_free(key);
}

static void act_outside_the_log_needs_a_majority_only_with_approvals(void)
{
	begin_without_approvers();
	fake_majority(false);
	CHECK_EQUAL(take_approval(), CRATON__FAULT__FAULT_NONE);
	begin_with_approvals();
	CHECK_EQUAL(take_approval(), REFUSED);
	vote();
	CHECK_EQUAL(take_approval(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(take_approval(), REFUSED);
	vote();
	fake_majority(false);
	CHECK_EQUAL(take_approval(), CRATON__FAULT__FAULT_NO_MAJORITY);
}

static void switch_on(void *unused)
{
	struct setting_event event;
	(void)unused;
	setting_event_init(&event, "approvals", "1", 1);
	CHECK_EQUAL(node_propose(root.node, NULL, &event.event, deadline_in(PATIENCE_MS)), ERR_OK);
}

static void node_catches_up_before_it_finds_approvals_off(void)
{
	begin_without_approvers();
	fake_with_barrier(switch_on, NULL);
	CHECK_EQUAL(take_approval(), REFUSED);
}

static void status_counts_the_acts_but_has_not_their_words(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	begin_with_approvals();
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	Craton__Reply *reply = talk_ask(&root, &request);
	CU_ASSERT_EQUAL_FATAL(reply->status->approvals->n_acts, 1);
	CU_ASSERT_STRING_EQUAL(reply->status->approvals->acts[0]->words, "");
	reply_free(reply);
}

/* ---- a certificate that would stop the node */

/* The node gets a next key as if by `cratond certificate request`, and has not published it. The
 * key's certificate is next.crt. */
static struct certificate_summary give_next_key(long left_s)
{
	struct test_certificate wanted = { .uris = { "craton:node:a" },
		                           .from_s = -60,
		                           .until_s = left_s };
	struct certificate_summary summary;
	struct secret *key = NULL;
	pki_certificates *chain = NULL;

	test_authority_issue(house.authority, "next", &wanted);
	CHECK_EQUAL(secret_load(test_authority_file(house.authority, "next", "key"), NULL, NULL, 1,
	                        TLS_KEY_SIZE_MAX, &key, NULL),
	            ERR_OK);
	CHECK_EQUAL(tls_files_save_next_key(root.node->config, key, NULL), ERR_OK);
	secret_destroy(key);

	CHECK_EQUAL(pki_certificates_read(test_authority_file(house.authority, "next", "crt"),
	                                  &chain, NULL),
	            ERR_OK);
	CU_ASSERT_TRUE(certificate_summarise(sk_X509_value(chain, 0), &summary));
	pki_certificates_free(chain);
	return summary;
}

/* `refusal` is a part of the complaint, or empty if the node is to accept the certificate. */
static void check_install(const char *refusal)
{
	Craton__TlsInstall body = CRATON__TLS_INSTALL__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	pki_certificates *chain = NULL;
	CHECK_EQUAL(pki_certificates_read(test_authority_file(house.authority, "next", "crt"),
	                                  &chain, NULL),
	            ERR_OK);
	body.chain = pki_certificates_format(chain);
	request.body_case = CRATON__REQUEST__BODY_TLS_INSTALL;
	request.tls_install = &body;

	Craton__Reply *reply = talk_ask(&approver, &request);
	if (!*refusal || !strstr(reply->complaint, refusal))
		CU_ASSERT_STRING_EQUAL(reply->complaint, refusal);

	reply_free(reply);
	free(body.chain);
	pki_certificates_free(chain);
}

/* The event bypasses the handler, which would not revoke the only voter. */
static void revoke_target(Craton__CertificateInfo *target)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	Craton__Event event = EVENT_OF(CERTIFICATES_REVOKED, certificates_revoked, &change);
	change.targets = &target;
	change.n_targets = 1;
	CHECK_EQUAL(node_propose(root.node, NULL, &event, deadline_in(PATIENCE_MS)), ERR_OK);
}

static void node_installs_no_certificate_of_a_revoked_key(void)
{
	begin_without_approvers();
	struct certificate_summary next = give_next_key(DAY_S);
	Craton__CertificateInfo target = certificate_summary_message(&next);
	revoke_target(&target);
	check_install("the key of the new certificate is revoked");
}

static void node_installs_no_unrecorded_certificate_of_a_revoked_name(void)
{
	begin_without_approvers();
	struct certificate_summary next = give_next_key(DAY_S);
	Craton__CertificateInfo target = certificate_summary_message(&next);
	target.key.len = 0;
	revoke_target(&target);
	switch_on(NULL);
	check_install("node:a was once revoked");
}

static void node_that_is_cut_off_installs_only_a_published_key(void)
{
	begin_with_approvals();
	give_next_key(DAY_S);
	fake_majority(false);
	check_install("cannot tell whether its new key is revoked");

	fake_majority(true);
	own_keys_publish(root.node);
	fake_majority(false);
	check_install("");
}

static void certificate_that_ends_soon_and_earlier_needs_votes(void)
{
	begin_without_approvers();
	switch_on(NULL);
	give_next_key(60);
	check_install("fewer approvers than an act needs votes");
}

static void revoked_next_key_is_dropped(void)
{
	begin_without_approvers();
	struct certificate_summary next = give_next_key(DAY_S);
	struct path file = tls_files_locate(root.node->config, TLS_FILE_NEXT_KEY);
	own_keys_drop_revoked(root.node);
	CU_ASSERT_TRUE(path_exists(file));

	Craton__CertificateInfo target = certificate_summary_message(&next);
	revoke_target(&target);
	own_keys_drop_revoked(root.node);
	CU_ASSERT_FALSE(path_exists(file));
}

/* ---- refusals */

static void check_refusal(Craton__Fault fault, const char *part)
{
	CHECK_EQUAL(fault, REFUSED);
	if (!strstr(last_complaint.text, part))
		CU_ASSERT_STRING_EQUAL(last_complaint.text, part);
}

static void check_counts(size_t approvers, size_t acts)
{
	Craton__Approvals *state = NULL;
	CU_ASSERT_EQUAL_FATAL(approvals_read(root.node->directory, clock_wall_ms(), &state),
	                      ERR_OK);
	CHECK_EQUAL(state->n_approvers, approvers);
	CHECK_EQUAL(state->n_acts, acts);
	craton__approvals__free_unpacked(state, NULL);
}

static Craton__Fault add_with_new_key(const char *name)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	Craton__Fault fault = add_approver(name, key);
	EVP_PKEY_free(key);
	return fault;
}

static Craton__Fault change_without_key(Craton__ApproverChange change, char *name)
{
	Craton__Approver message = CRATON__APPROVER__INIT;
	Craton__ApproverSet body = CRATON__APPROVER_SET__INIT;
	message.name = name;
	body.approver = &message;
	body.change = change;

	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = BODY(APPROVER_SET);
	request.approver_set = &body;
	return send_request(&root, &request);
}

static void approver_needs_a_name_a_valid_key_and_a_free_place(void)
{
	Craton__CertificateInfo revoked = CRATON__CERTIFICATE_INFO__INIT;
	revoked.identity = "admin:eve";
	begin_without_approvers();
	revoke_target(&revoked);

	CHECK_EQUAL(add_with_new_key("two words"), CRATON__FAULT__FAULT_MALFORMED);
	CHECK_EQUAL(change_without_key(CRATON__APPROVER_CHANGE__APPROVER_RENEW, "a0"),
	            CRATON__FAULT__FAULT_MALFORMED);
	check_refusal(add_with_new_key("eve"), "is revoked");
	check_refusal(change_without_key(CRATON__APPROVER_CHANGE__APPROVER_REMOVE, "a0"),
	              "no approver is called a0");
	check_counts(0, 0);

	for (int i = 0; i < APPROVERS_MAX; i++)
		CHECK_EQUAL(add_with_new_key(path_format("a%d", i).text),
		            CRATON__FAULT__FAULT_NONE);
	check_refusal(add_with_new_key("last"), "at most 16 approvers");
	check_counts(APPROVERS_MAX, 0);
	CHECK_EQUAL(change_without_key(CRATON__APPROVER_CHANGE__APPROVER_REMOVE, "a0"),
	            CRATON__FAULT__FAULT_NONE);
}

static void acts_are_limited_in_length_and_number(void)
{
	static char words[ACT_WORDS_MAX + 1];
	memset(words, 'w', ACT_WORDS_MAX);
	begin_with_approvals();
	check_refusal(take_approval_of(words), "too long for approvers");
	check_counts(1, 0);

	for (int i = 1; i <= ACTS_OF_ASKER_MAX; i++)
		check_refusal(take_approval_of(words + ACT_WORDS_MAX - i), "craton approve ");
	check_refusal(take_approval(), "too many acts wait");
	check_counts(1, ACTS_OF_ASKER_MAX);
}

static void lose_majority(void *unused)
{
	(void)unused;
	fake_majority(false);
}

static void act_whose_commit_fails_is_not_approved(void)
{
	begin_with_approvals();
	fake_before_next(lose_majority, NULL);
	CHECK_EQUAL(take_approval(), CRATON__FAULT__FAULT_NO_MAJORITY);
	check_counts(1, 0);
}

static void vote_needs_an_act_that_waits(void)
{
	Craton__ApprovalVote body = CRATON__APPROVAL_VOTE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = BODY(APPROVAL_VOTE);
	request.approval_vote = &body;
	begin_with_approvals();
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);

	body.id = waiting_act + 1;
	check_refusal(send_request(&approver, &request), "does not wait");
	CHECK_EQUAL(reset_pin("new pin"), REFUSED);
	vote();
}

static void administrator_requests_a_renewal_only_as_an_approver(void)
{
	Craton__RenewalRequest body = CRATON__RENEWAL_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = BODY(RENEWAL_REQUEST);
	request.renewal_request = &body;
	begin_without_approvers();
	CHECK_EQUAL(add_with_new_key("alice"), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(send_request(&approver, &request), CRATON__FAULT__FAULT_NONE);

	CHECK_EQUAL(change_without_key(CRATON__APPROVER_CHANGE__APPROVER_REMOVE, "alice"),
	            CRATON__FAULT__FAULT_NONE);
	check_refusal(send_request(&approver, &request), "only a client");
	check_refusal(send_request(&root, &request), "only a client");
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: approvals", NULL, close_house,
           SAY(approved_reset_sets_only_the_pin_that_was_asked_for),
           SAY(so_of_a_slot_needs_no_approval),
           SAY(retry_of_a_request_that_waited_does_not_use_the_approval),
           SAY(one_key_in_two_forms_is_one_approver),
           SAY(act_outside_the_log_needs_a_majority_only_with_approvals),
           SAY(node_catches_up_before_it_finds_approvals_off),
           SAY(status_counts_the_acts_but_has_not_their_words),
           SAY(node_installs_no_certificate_of_a_revoked_key),
           SAY(node_installs_no_unrecorded_certificate_of_a_revoked_name),
           SAY(node_that_is_cut_off_installs_only_a_published_key),
           SAY(certificate_that_ends_soon_and_earlier_needs_votes),
           SAY(revoked_next_key_is_dropped),
           SAY(approver_needs_a_name_a_valid_key_and_a_free_place),
           SAY(acts_are_limited_in_length_and_number), SAY(act_whose_commit_fails_is_not_approved),
           SAY(vote_needs_an_act_that_waits),
           SAY(administrator_requests_a_renewal_only_as_an_approver))
