/* craton approve and craton approver, against a node that has one act and notes the changes that it
 * gets. */
#include "tools/cli/command.h"
#include "common/wire/levels.h"
#include "tests/check.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/certificate/issue.h"
#include "tools/cli/member/member.h"
#include "tests/support/certificates.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/runner.h"
#include <openssl/evp.h>
#include <sys/wait.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define WORDS "remove slot 1 \"a\x1b[2J\nact 8: nothing\""

static struct fake_node *node;
static struct test_authority *authority;
static uint8_t keys[2][32] = { { 1 }, { 2 } };
static Craton__CertificateInfo certificate, requester;
static Craton__Approver approver, *approvers[] = { &approver };
static Craton__Act act, *acts[] = { &act };
static Craton__Approvals approvals;
static char *voters[] = { TEXT("alice"), TEXT("bob") };
static char sent[256], authority_text[4096];

static void note_vote(const Craton__ApprovalVote *vote)
{
	snprintf(sent, sizeof sent, "%s %u %s", vote->is_withdrawn ? "withdraw" : "vote", vote->id,
	         vote->words);
	approvals.n_acts = !vote->is_withdrawn;
	act.n_voters = 2;
	act.is_approved = true;
}

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	(void)context;
	if (request->body_case == CRATON__REQUEST__BODY_TLS_SHOW) {
		reply->body_case = CRATON__REPLY__BODY_TLS_STATE;
		craton__tls_state__init(
			reply->tls_state = fake_alloc(call, sizeof *reply->tls_state));
		reply->tls_state->authorities = authority_text;
	} else if (request->body_case == CRATON__REQUEST__BODY_APPROVAL_LIST) {
		reply->body_case = CRATON__REPLY__BODY_APPROVALS;
		reply->approvals = &approvals;
	} else if (request->body_case == CRATON__REQUEST__BODY_APPROVAL_VOTE) {
		note_vote(request->approval_vote);
	} else if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_RECORD) {
		reply->fault = CRATON__FAULT__FAULT_REFUSED;
		reply->body_case = CRATON__REPLY__BODY_WAITING_ACT;
		reply->waiting_act = &act;
	} else if (request->body_case == CRATON__REQUEST__BODY_APPROVER_SET) {
		const Craton__Approver *given = request->approver_set->approver;
		snprintf(sent, sizeof sent, "%d %s %s", (int)request->approver_set->change,
		         given->name, given->certificate->identity);
	}
}

static void reset_node(void)
{
	craton__certificate_info__init(&certificate);
	certificate.identity = TEXT("admin:alice");
	certificate.key = (ProtobufCBinaryData){ sizeof keys[0], keys[0] };
	requester = certificate;
	craton__approver__init(&approver);
	approver.name = TEXT("alice");
	approver.certificate = &certificate;
	act = (Craton__Act){ PROTOBUF_C_MESSAGE_INIT(&craton__act__descriptor),
		             .id = 7,
		             .words = TEXT(WORDS),
		             .asker = &requester,
		             .voters = voters,
		             .n_voters = 1,
		             .expires_ms = INT64_C(1798243200000) };
	approvals = (Craton__Approvals){ PROTOBUF_C_MESSAGE_INIT(&craton__approvals__descriptor),
		                         .required = 2,
		                         .approvers = approvers,
		                         .n_approvers = 1,
		                         .acts = acts,
		                         .n_acts = 1 };
	*sent = '\0';
	fake_node_set_health(node, (struct fake_health){ .index = 0 });
}

static void set_up(void)
{
	char folder[PATH_MAX], text[2 * PATH_MAX];
	runner_enter_folder();
	CU_ASSERT_PTR_NOT_NULL_FATAL(getcwd(folder, sizeof folder));
	snprintf(text, sizeof text,
	         "[member a]\naddress = unix:%s/a\n[members]\nlearn = no\n[timeouts]\ncommand = "
	         "1s\n",
	         folder);
	runner_write("conf", text);
	snprintf(text, sizeof text, "%s/a", folder);
	authority = test_authority_create();
	snprintf(authority_text, sizeof authority_text, "%s",
	         runner_read(test_authority_file(authority, "authority", "crt")));
	node = fake_node_start("a", text, answer_request, NULL);
	stepped_clock_expire_waits(true);
}

static void tear_down(void)
{
	fake_node_stop(node);
	test_authority_destroy(authority);
	runner_leave_folder();
}

static void list_shows_words_as_text_with_votes_and_expiry(void)
{
	reset_node();
	CHECK_EQUAL(runner_run("-c conf approve"), COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(runner_printed,
	                       "act 7: remove slot 1 \"a\\x1b[2J\\x0aact 8: nothing\"\n  asked by  "
	                       "admin:alice, the approver alice\n"
	                       "  votes     1 of 2: alice\n  expires   2026-12-26 00:00 UTC\n");
	runner_check("-c conf approve --json", COMMAND_OK,
	             "\"acts\":[{\"id\":7,\"words\":\"remove slot 1 \\\"a\\u001");
	runner_check("-c conf approver list", COMMAND_OK, "alice     admin:alice  votes  0100");
	approvals.n_acts = approvals.required = 0;
	runner_check("-c conf approve", COMMAND_OK, "No act waits: approvals are off.");
}

static void asker_with_an_approvers_name_but_another_key_is_no_approver(void)
{
	reset_node();
	requester.key.data = keys[1];
	runner_check("-c conf approve", COMMAND_OK, "admin:alice, who is no approver");
}

static void vote_carries_the_words_that_were_shown(void)
{
	reset_node();
	runner_check("-c conf approve 7 --yes", COMMAND_OK,
	             "Act 7 is approved: admin:alice can now repeat the command.");
	CU_ASSERT_STRING_EQUAL(sent, "vote 7 " WORDS);
	runner_check("-c conf approve 7 --withdraw", COMMAND_OK, "Act 7 no longer waits.");
	CU_ASSERT_STRING_EQUAL(sent, "withdraw 7 " WORDS);
}

/* In a session of its own, which has no terminal even if the test has one. */
static void nothing_is_approved_without_a_terminal_or_yes(void)
{
	int status = 0;
	reset_node();
	fflush(NULL);
	pid_t child = fork();
	if (child == 0)
		_exit(setsid() > 0 && runner_run("-c conf approve 7") == COMMAND_FAILED &&
		                      strstr(runner_printed, "say --yes")
		              ? 0
		              : 1);
	CHECK_EQUAL(waitpid(child, &status, 0), child);
	CHECK_EQUAL(status, 0);
	CU_ASSERT_STRING_EQUAL(sent, "");
}

static void vote_needs_the_exact_id_and_a_current_view(void)
{
	reset_node();
	runner_check("-c conf approve 4294967303 --yes", COMMAND_FAILED, "no act 4294967303 waits");
	runner_check("-c conf approve 7x --yes", COMMAND_FAILED, "no act 7x waits");
	runner_check("-c conf approve --yes", COMMAND_FAILED, "ID is missing");
	fake_node_set_health(node,
	                     (struct fake_health){ .lacks_lease = true, .is_disconnected = true });
	runner_check("-c conf approve 7 --yes", COMMAND_FAILED,
	             "needs the cluster's current state");
	runner_check("-c conf approve", COMMAND_OK, "majority");
	CU_ASSERT_STRING_EQUAL(sent, "");
}

static void old_node_and_damaged_list_are_named(void)
{
	reset_node();
	certificate.key.len = 1;
	runner_check("-c conf approver list", COMMAND_FAILED, "damaged");
	fake_node_set_health(node, (struct fake_health){ .level_known = LEVEL_FLOOR - 1 });
	runner_check("-c conf approve", COMMAND_FAILED, "must be upgraded");
}

static void check_addition(const struct test_certificate *what, bool with_key, int status,
                           const char *expected)
{
	char text[8192];
	test_authority_issue(authority, "bob", what);
	snprintf(text, sizeof text, "%s%s",
	         runner_read(test_authority_file(authority, "bob", "crt")),
	         with_key ? runner_read(test_authority_file(authority, "bob", "key")) : "");
	runner_write("bob.pem", text);
	runner_check("-c conf approver add bob --certificate bob.pem", status, expected);
}

static void approver_needs_a_valid_administrators_certificate_without_its_key(void)
{
	reset_node();
	check_addition(&(struct test_certificate){ .uris = { "craton:admin:bob" } }, true,
	               COMMAND_FAILED, "holds a private key");
	check_addition(&(struct test_certificate){ .uris = { "craton:client:bob" } }, false,
	               COMMAND_FAILED, "not for craton:admin:NAME");
	check_addition(&(struct test_certificate){ .uris = { "craton:admin:bob" },
	                                           .is_its_own_authority = true },
	               false, COMMAND_FAILED, "bob.pem: ");
	check_addition(&(struct test_certificate){ .uris = { "craton:admin:bob" },
	                                           .from_s = -900,
	                                           .until_s = -600 },
	               false, COMMAND_FAILED, "expired");
	CU_ASSERT_STRING_EQUAL(sent, "");
	check_addition(&(struct test_certificate){ .uris = { "craton:admin:bob" } }, false,
	               COMMAND_OK, "bob is an approver");
	CU_ASSERT_STRING_EQUAL(sent, "0 bob admin:bob");
}

static void approver_commands_need_their_files(void)
{
	reset_node();
	runner_check("-c conf approver add bob", COMMAND_FAILED, "--certificate FILE is missing");
	runner_check("-c conf approver renew --key k", COMMAND_FAILED, "give the new certificate");
	runner_check("-c conf approver renew --certificate c", COMMAND_FAILED, "and its key");
	runner_check("-c conf approver renew --certificate c --key k", COMMAND_FAILED,
	             "conf has no certificate");
	CU_ASSERT_STRING_EQUAL(sent, "");
}

static void wait_for_votes_fails_if_the_act_is_gone(void)
{
	struct admin admin;
	struct complaint why = { "" };
	reset_node();
	act.is_approved = true;
	CU_ASSERT_EQUAL_FATAL(admin_open("conf", IDENTITY_ADMIN, &admin, &why), ERR_OK);

	CHECK_EQUAL(act_await(&admin, 8, "no keys", DEADLINE_NEVER, &why), ERR_REFUSED);
	CU_ASSERT_STRING_EQUAL(why.text, "act 8 was withdrawn or has expired; no keys");
	CHECK_EQUAL(act_await(&admin, 7, "no keys", DEADLINE_NEVER, &why), ERR_OK);
	admin_close(&admin);
}

static void failure_to_keep_the_key_of_a_waiting_act_is_reported(void)
{
	struct issuance job = { .options = &(struct options){ .yes = false },
		                .output = { .folder = ".", .stem = "web" } };
	struct complaint why = { "" };
	reset_node();
	test_authority_issue_identity(authority, "web",
	                              &(struct identity){ IDENTITY_CLIENT, "web" });
	CHECK_EQUAL(pki_certificates_read(test_authority_file(authority, "web", "crt"), &job.chain,
	                                  &why),
	            ERR_OK);
	CHECK_EQUAL(pki_key_create(&job.key, &why), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(admin_open("conf", IDENTITY_ADMIN, &job.admin, &why), ERR_OK);

	CHECK_EQUAL(mkdir(".web.waiting.key", 0700), 0);
	CHECK_EQUAL(issue_record(&job, &why), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, ".web.waiting.key"));

	CHECK_EQUAL(rmdir(".web.waiting.key"), 0);
	CHECK_EQUAL(issue_record(&job, &why), ERR_REFUSED);
	CHECK_EQUAL(runner_read_mode(".web.waiting.key"), 0600);
	issue_finish(&job);
}

/* ---- an approver's renewal */

#define RENEW_TO(stem) "-c alice.conf approver renew --certificate " stem ".crt --key " stem ".key"

static void copy_issued_file(const char *name, const char *suffix)
{
	runner_write(path_format("%s.%s", name, suffix).text,
	             runner_read(test_authority_file(authority, name, suffix)));
}

static void issue_for_alice(const char *name)
{
	test_authority_issue_identity(authority, name,
	                              &(struct identity){ IDENTITY_ADMIN, "alice" });
	copy_issued_file(name, "crt");
	copy_issued_file(name, "key");
}

/* The key in alice.conf is the approver's, and has requested the act. */
static void begin_as_approver(void)
{
	static struct key_forms forms;
	EVP_PKEY *key = NULL;
	reset_node();

	issue_for_alice("present");
	issue_for_alice("next");
	copy_issued_file("authority", "crt");
	struct path settings = path_format("%s[tls]\nauthority = authority.crt\ncertificate = "
	                                   "present.crt\nkey = present.key\n",
	                                   runner_read("conf"));
	runner_write("alice.conf", settings.text);

	CU_ASSERT_EQUAL_FATAL(pki_key_load("present.key", NULL, &key, NULL), ERR_OK);
	CU_ASSERT_TRUE(pki_key_get_forms(key, &forms));
	EVP_PKEY_free(key);
	certificate.key.data = requester.key.data = forms.hashes[0];
}

static void check_handed_over(void)
{
	struct path expected = path_format("%d  admin:alice",
	                                   CRATON__APPROVER_CHANGE__APPROVER_RENEW);
	CU_ASSERT_STRING_EQUAL(sent, expected.text);
	*sent = '\0';
}

static void approver_with_a_waiting_act_renews_with_either_key(void)
{
	begin_as_approver();
	runner_check(RENEW_TO("present"), COMMAND_OK, "");
	check_handed_over();

	runner_check(RENEW_TO("next"), COMMAND_OK, "has moved to the new key");
	check_handed_over();
}

static void timer_renews_only_an_approver(void)
{
	struct admin admin;
	struct complaint why = { "" };
	begin_as_approver();
	CU_ASSERT_EQUAL_FATAL(admin_open("alice.conf", IDENTITY_ADMIN, &admin, &why), ERR_OK);

	CHECK_EQUAL(approver_check_timer(&admin, &why), ERR_OK);
	certificate.key.data = keys[1];
	CHECK_EQUAL(approver_check_timer(&admin, &why), ERR_NOT_FOUND);
	admin_close(&admin);
}

TESTS_WITH("cli approve", set_up, tear_down, SAY(list_shows_words_as_text_with_votes_and_expiry),
           SAY(asker_with_an_approvers_name_but_another_key_is_no_approver),
           SAY(vote_carries_the_words_that_were_shown),
           SAY(nothing_is_approved_without_a_terminal_or_yes),
           SAY(vote_needs_the_exact_id_and_a_current_view),
           SAY(old_node_and_damaged_list_are_named),
           SAY(approver_needs_a_valid_administrators_certificate_without_its_key),
           SAY(approver_commands_need_their_files), SAY(wait_for_votes_fails_if_the_act_is_gone),
           SAY(failure_to_keep_the_key_of_a_waiting_act_is_reported),
           SAY(approver_with_a_waiting_act_renews_with_either_key),
           SAY(timer_renews_only_an_approver))
