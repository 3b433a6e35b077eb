/* `craton member` against a cluster of two nodes that share a record of one member, d. */
#include "common/base/file.h"
#include "tools/cli/member/member.h"
#include "tools/cli/program.h"
#include "tests/check.h"
#include "common/base/path.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/runner.h"
#include "common/cryptoki/cryptoki.h"
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FINGERPRINT "01234567 89abcdef"
static const uint8_t transport_key[32] = { 0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0xcd, 0xef };

/* What the nodes agree on. Only one command runs at a time, and it waits for each reply. */
static struct {
	bool exists, is_configured, waits;
	Craton__MemberStage stage;
	char address[64];
	unsigned away_for; /* meetings in vain until the new host waits */
	unsigned busy_for; /* requests of any kind without a majority */
	unsigned admissions, removals, revocations, meetings_of_b;
	bool is_enrolled, admits_spare;
	bool is_classical, is_weaker;
	bool loses_admission; /* the reply to it; the host runs its node from then on */
} cluster;

static char *text(struct fake_call *call, const char *value)
{
	return (char *)fake_bytes(call, value, strlen(value)).data;
}

static Craton__Member *member(struct fake_call *call)
{
	Craton__Member *out = fake_alloc(call, sizeof *out);
	craton__member__init(out);
	out->id = 4;
	out->name = text(call, "d");
	out->address = text(call, cluster.address);
	out->stage = cluster.stage;
	out->is_configured = out->is_voter = cluster.is_configured;
	if (cluster.waits)
		out->waits_for = text(call, "catches up");
	return out;
}

static void reply_member(struct fake_call *call, Craton__Reply *reply)
{
	reply->body_case = CRATON__REPLY__BODY_MEMBER;
	reply->member = fake_alloc(call, sizeof *reply->member);
	craton__member_reply__init(reply->member);
	reply->member->member = member(call);
}

static void reply_list(struct fake_call *call, Craton__Reply *reply)
{
	reply->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
	reply->member_list = fake_alloc(call, sizeof *reply->member_list);
	craton__member_list_reply__init(reply->member_list);
	reply->member_list->members = fake_alloc(call, sizeof(Craton__Member *));
	reply->member_list->n_members = cluster.exists;
	reply->member_list->members[0] = member(call);
	cluster.waits = false; /* by the next time */
}

static void fail(struct fake_call *call, Craton__Reply *reply, Craton__Fault fault, const char *why)
{
	reply->fault = fault;
	reply->complaint = text(call, why);
}

static void meet(struct fake_call *call, const char *node, Craton__Reply *reply)
{
	cluster.meetings_of_b += strcmp(node, "hsm-b") == 0;
	if (cluster.away_for) {
		cluster.away_for--;
		fail(call, reply, CRATON__FAULT__FAULT_NOT_SERVING, "nothing waits there yet");
		return;
	}
	if (cluster.loses_admission && cluster.admissions) {
		fail(call, reply, CRATON__FAULT__FAULT_REFUSED,
		     "d runs, and a running node takes no keys");
		return;
	}
	reply->body_case = CRATON__REPLY__BODY_MEMBER_MEET;
	reply->member_meet = fake_alloc(call, sizeof *reply->member_meet);
	craton__member_meet_reply__init(reply->member_meet);
	reply->member_meet->member = member(call);
	reply->member_meet->is_enrolled = cluster.is_enrolled;
	reply->member_meet->is_post_quantum = !cluster.is_classical;
	reply->member_meet->transport_key = fake_bytes(call, transport_key, sizeof transport_key);
	reply->member_meet->token_label = text(call, node);
	reply->member_meet->lower_level = text(call, cluster.is_weaker ? "user" : "");
}

static void admit(struct fake_call *call, const Craton__MemberAdmit *request, Craton__Reply *reply)
{
	cluster.admissions++;
	if (request->so_pin.len != 8 || memcmp(request->so_pin.data, "87654321", 8) != 0) {
		fail(call, reply, CRATON__FAULT__FAULT_REFUSED,
		     "token \"hsm-a\": the SO PIN is wrong");
		return;
	}
	CU_ASSERT_EQUAL(request->transport_key.len, sizeof transport_key);
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	cluster.is_configured = cluster.waits = true;
	if (cluster.loses_admission)
		fail(call, reply, CRATON__FAULT__FAULT_NOT_SERVING,
		     "d ended the call while it took the keys");
	else
		reply_member(call, reply);
}

static void meet_spare(struct fake_call *call, const Craton__SpareAdmit *request,
                       Craton__Reply *reply)
{
	if (request->so_pin.len && !cluster.admits_spare) {
		cluster.admissions++;
		reply->rv = CKR_PIN_INCORRECT;
		return;
	}
	reply->body_case = CRATON__REPLY__BODY_SPARE_ADMIT;
	craton__spare_admit_reply__init(
		reply->spare_admit = fake_alloc(call, sizeof *reply->spare_admit));
	craton__spare_token__init(
		reply->spare_admit->token = fake_alloc(call, sizeof *reply->spare_admit->token));
	reply->spare_admit->answer = fake_bytes(call, "keys", 4);
	reply->spare_admit->transport_key = fake_bytes(call, transport_key, sizeof transport_key);
}

static void reply_status(struct fake_call *call, Craton__Reply *reply)
{
	reply->body_case = CRATON__REPLY__BODY_STATUS;
	craton__status__init(reply->status = fake_alloc(call, sizeof *reply->status));
	reply->status->state = text(call, "serving");
	reply->status->leader = text(call, "a");
	reply->status->in_contact = true;
}

static void answer(void *context, struct fake_call *call, const Craton__Request *request,
                   Craton__Reply *reply)
{
	static _Atomic uint64_t applied;
	reply->index = ++applied;
	if (request->body_case == CRATON__REQUEST__BODY_STATUS) {
		reply_status(call, reply);
	} else if (cluster.busy_for) {
		cluster.busy_for--;
		fail(call, reply, CRATON__FAULT__FAULT_NO_MAJORITY, "no leader");
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		reply_list(call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_PROBE) {
		reply->body_case = CRATON__REPLY__BODY_MEMBER_PROBE;
		reply->member_probe = fake_alloc(call, sizeof *reply->member_probe);
		craton__member_probe_reply__init(reply->member_probe);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_MEET) {
		meet(call, context, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_ADMIT) {
		admit(call, request->member_admit, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_SPARE_ADMIT) {
		meet_spare(call, request->spare_admit, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_REMOVE) {
		cluster.removals++;
		cluster.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
		cluster.is_configured = false;
		reply_member(call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_REVOKE) {
		CU_ASSERT_STRING_EQUAL(request->certificate_revoke->identity, "node:d");
		CU_ASSERT_FALSE(cluster.is_configured);
		cluster.revocations++;
	} else {
		cluster.exists = true;
		if (request->body_case == CRATON__REQUEST__BODY_MEMBER_ADD)
			snprintf(cluster.address, sizeof cluster.address, "%s",
			         request->member_add->address);
		if (request->body_case == CRATON__REQUEST__BODY_MEMBER_MOVE)
			snprintf(cluster.address, sizeof cluster.address, "%s",
			         request->member_move->address);
		reply_member(call, reply);
	}
}

static char folder[] = "/tmp/craton-test-XXXXXX", conf[64], out_path[64];
static struct fake_node *nodes[2];

static const char *in_folder(const char *name)
{
	static char path[80];
	snprintf(path, sizeof path, "%s/%s", folder, name);
	return path;
}

/* The command's exit status; what it printed on either stream is in `said`. */
static char said[4096];
#define RUN(...) run((char *[]){ "craton", "-c", conf, "member", __VA_ARGS__, NULL })
static int run(char **argv)
{
	int argc = 0;
	while (argv[argc])
		argc++;
	fflush(stdout);
	int out = dup(1), err = dup(2), file = open(out_path, O_RDWR | O_CREAT | O_TRUNC, 0600);
	dup2(file, 1);
	dup2(file, 2);
	int status = command_main(argc, argv);
	fflush(stdout);
	dup2(out, 1);
	dup2(err, 2);
	ssize_t size = pread(file, said, sizeof said - 1, 0);
	said[size > 0 ? size : 0] = '\0';
	close(out);
	close(err);
	close(file);
	return status;
}

static void reset(void)
{
	memset(&cluster, 0, sizeof cluster);
	strcpy(cluster.address, "hsm-d:7410");
	setenv("CRATON_TOKEN_SO_PIN", "87654321", 1);
}

static void add_returns_when_the_node_is_a_member(void)
{
	reset();
	cluster.away_for = 3;
	cluster.busy_for = 3;
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	                COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "d has id 4. On its host run: cratond -c FILE join\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "\nd: id 4, hsm-d:7410, voter\n"));
	CU_ASSERT_EQUAL(cluster.admissions, 1);
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410"), COMMAND_OK); /* again */
	CU_ASSERT_EQUAL(cluster.admissions, 1);
}

static void add_goes_on_when_the_reply_to_the_admission_is_lost(void)
{
	reset();
	cluster.loses_admission = true;
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	                COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "\nd: id 4, hsm-d:7410, voter\n"));
	CU_ASSERT_EQUAL(cluster.admissions, 1);
}

static void no_key_is_given_for_another_fingerprint(void)
{
	reset();
	CU_ASSERT_EQUAL(
		RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", "01234567 89abcdee"),
		COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "craton: this is not the fingerprint"));
	CU_ASSERT_PTR_NULL(strstr(said, "89abcdef"));
	CU_ASSERT_EQUAL(cluster.admissions, 0);
}

static void no_key_is_given_at_a_lower_level_than_was_accepted(void)
{
	reset();
	cluster.is_weaker = true;
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT,
	                    "--accept-level", "trusted"),
	                COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "say --accept-level user"));
	CU_ASSERT_EQUAL(cluster.admissions, 0);
}

static void no_key_is_given_for_a_short_fingerprint(void)
{
	reset();
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", "01234567"),
	                COMMAND_FAILED);
	CU_ASSERT_EQUAL(cluster.admissions, 0);
}

static void admit_spare(const char *fingerprint)
{
	char words[256];
	runner_write(out_path, "-----END REQUEST-----\n");
	snprintf(words, sizeof words, "-c %s spare admit --fingerprint %s <%s", conf, fingerprint,
	         out_path);
	CHECK_EQUAL(runner_run(words), COMMAND_FAILED);
}

static void spare_gets_the_pin_only_for_its_whole_fingerprint(void)
{
	reset();
	admit_spare("0123456789abcdef0000000000000001");
	admit_spare("0123456789abcdef");
	CHECK_EQUAL(cluster.admissions, 0);
	admit_spare("0123456789abcdef0000000000000000");
	CHECK_EQUAL(cluster.admissions, 1);
}

static void admission_wipes_the_so_pin(void)
{
	char words[160];
	reset();
	snprintf(words, sizeof words,
	         "-c %s member add d --address hsm-d:7410 --fingerprint 0123456789abcdef", conf);
	CHECK_EQUAL(runner_run(words), COMMAND_OK);
}

static void a_wrong_so_pin_is_tried_once(void)
{
	reset();
	setenv("CRATON_TOKEN_SO_PIN", "00000000", 1);
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	                COMMAND_FAILED);
	CU_ASSERT_EQUAL(cluster.admissions, 1);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(said, "wrong (PIN from environment variable CRATON_TOKEN_SO_PIN)"));
}

static void given_pin_goes_to_no_second_member(void)
{
	reset();
	cluster.away_for = 5;
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	                COMMAND_OK);
	CU_ASSERT_EQUAL(cluster.meetings_of_b, 0);
	CU_ASSERT_EQUAL(cluster.admissions, 1);
}

static void given_pin_goes_to_another_member_only_if_that_is_named(void)
{
	reset();
	fake_node_stop(nodes[0]);
	CHECK_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	            COMMAND_FAILED);
	CHECK_EQUAL(cluster.admissions, 0);

	CHECK_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT,
	                "--through", "b"),
	            COMMAND_OK);
	nodes[0] = fake_node_start("a", in_folder("a"), answer, "hsm-a");
}

/* Meson runs each test in a session of its own, without a terminal to ask on. */
static void so_pin_beside_the_settings_is_named_but_not_used(void)
{
	reset();
	unsetenv("CRATON_TOKEN_SO_PIN");
	CHECK_EQUAL(file_write(in_folder("token-a.so-pin"), "87654321", 8, 0600), ERR_OK);
	CHECK_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", FINGERPRINT),
	            COMMAND_FAILED);
	CHECK_EQUAL(cluster.admissions, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, in_folder("token-a.so-pin")));
	CHECK_EQUAL(unlink(in_folder("token-a.so-pin")), 0);
}

static void a_token_with_the_keys_is_not_admitted(void)
{
	reset();
	cluster.exists = cluster.is_enrolled = cluster.is_configured = true;
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	CU_ASSERT_EQUAL(RUN("admit", "d"), COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(said, "d: its token had the domain's keys; start its cratond\n");
	cluster.is_enrolled = false;
	CU_ASSERT_EQUAL(RUN("admit", "d", "--through", "b", "--fingerprint", FINGERPRINT),
	                COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(said, "d: its token has the domain's keys; start its cratond\n");
	CU_ASSERT_EQUAL(cluster.admissions, 1);
	CU_ASSERT_EQUAL(RUN("admit", "d", "--through", "x", "--fingerprint", FINGERPRINT),
	                COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("admit", "x", "--fingerprint", FINGERPRINT), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "craton: x is not a member of the cluster"));
}

static void admission_warns_of_a_classical_connection(void)
{
	reset();
	cluster.exists = cluster.is_configured = cluster.is_classical = true;
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	CU_ASSERT_EQUAL(RUN("admit", "d", "--through", "b", "--fingerprint", FINGERPRINT),
	                COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(said, "warning: node b sends the domain keys to d over TLS without ML-KEM"));
	CU_ASSERT_EQUAL(cluster.admissions, 1);
}

static void invited_member_leaves_without_advice_about_its_token(void)
{
	reset();
	cluster.exists = true;
	CHECK_EQUAL(RUN("remove", "d", "--yes"), COMMAND_OK);
	CU_ASSERT_PTR_NULL(strstr(said, "erase"));
	CHECK_EQUAL(cluster.revocations, 0);
}

static void removal_keeps_the_certificate_on_request(void)
{
	reset();
	cluster.exists = cluster.is_configured = true;
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	CHECK_EQUAL(RUN("remove", "d", "--yes", "--keep-certificate"), COMMAND_OK);
	CHECK_EQUAL(cluster.removals, 1);
	CHECK_EQUAL(cluster.revocations, 0);
}

static void a_member_is_removed_once(void)
{
	reset();
	cluster.exists = cluster.is_configured = true;
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	CU_ASSERT_EQUAL(RUN("remove", "d", "--yes"), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(said, "in tokens.md), unless it joins again or becomes a spare\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "\nd: id 4, hsm-d:7410, removed\n"));
	CHECK_EQUAL(cluster.revocations, 1);
	CU_ASSERT_EQUAL(RUN("remove", "d", "--yes", "--json"), COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(
		strchr(said, '{'),
		"{\"id\":4,\"name\":\"d\",\"address\":\"hsm-d:7410\",\"client_address\":\"\","
		"\"role\":\"removed\",\"stays_learner\":false,"
		"\"configured\":false,\"revoked\":true,\"witness\":false,\"waits_for\":\"\"}\n");
	CU_ASSERT_EQUAL(cluster.removals, 1);
	CU_ASSERT_EQUAL(RUN("remove", "x", "--yes"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("promote", "d"), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "craton: d was removed"));
}

static void an_address_is_checked_before_any_node_is_asked(void)
{
	reset();
	unsigned requests = fake_node_requests(nodes[0]) + fake_node_requests(nodes[1]);
	CU_ASSERT_EQUAL(RUN("add", "d"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("move", "d"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("move", "d", "--address", "hsm-d:port"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("move", "d", "--address", "unix:/tmp/d"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("add", "d", "--address", "hsm-d:7410", "--fingerprint", "1234"),
	                COMMAND_FAILED);
	CU_ASSERT_EQUAL(fake_node_requests(nodes[0]) + fake_node_requests(nodes[1]), requests);
}

static void commands_go_on_with_the_member_that_is_left(void)
{
	reset();
	cluster.exists = cluster.is_configured = true;
	cluster.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	fake_node_stop(nodes[0]);
	CU_ASSERT_EQUAL(RUN("move", "d", "--address", "hsm-d:7411"), COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(said, "d: id 4, hsm-d:7411, voter\n");
	nodes[0] = fake_node_start("a", in_folder("a"), answer, "hsm-a");
}

static void progress_follows_from_record_and_configuration(void)
{
	static const struct {
		Craton__MemberStage stage;
		bool is_configured, waits;
		enum member_progress joins, moves, leaves;
	} cases[] = {
		{ CRATON__MEMBER_STAGE__MEMBER_INVITED, false, true, MEMBER_NEEDS_KEYS,
		  MEMBER_IS_READY, MEMBER_IS_CHANGING },
		{ CRATON__MEMBER_STAGE__MEMBER_ADMITTED, false, true, MEMBER_IS_CHANGING,
		  MEMBER_IS_CHANGING, MEMBER_IS_CHANGING },
		{ CRATON__MEMBER_STAGE__MEMBER_ADMITTED, true, true, MEMBER_IS_CHANGING,
		  MEMBER_IS_CHANGING, MEMBER_IS_CHANGING },
		{ CRATON__MEMBER_STAGE__MEMBER_ADMITTED, true, false, MEMBER_IS_READY,
		  MEMBER_IS_READY, MEMBER_IS_CHANGING },
		{ CRATON__MEMBER_STAGE__MEMBER_REMOVED, true, true, MEMBER_IS_GONE, MEMBER_IS_GONE,
		  MEMBER_IS_CHANGING },
		{ CRATON__MEMBER_STAGE__MEMBER_REMOVED, false, false, MEMBER_IS_GONE,
		  MEMBER_IS_GONE, MEMBER_IS_READY },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		Craton__Member member = CRATON__MEMBER__INIT;
		member.stage = cases[i].stage;
		member.is_configured = cases[i].is_configured;
		if (cases[i].waits)
			member.waits_for = (char *)(uintptr_t)"something";
		CU_ASSERT_EQUAL(member_progress(MEMBER_JOINS, &member), cases[i].joins);
		CU_ASSERT_EQUAL(member_progress(MEMBER_MOVES, &member), cases[i].moves);
		CU_ASSERT_EQUAL(member_progress(MEMBER_LEAVES, &member), cases[i].leaves);
	}
	CU_ASSERT_EQUAL(member_progress(MEMBER_LEAVES, NULL), MEMBER_IS_READY);
	CU_ASSERT_EQUAL(member_progress(MEMBER_JOINS, NULL), MEMBER_IS_GONE);
}

static void start_nodes(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	stepped_clock_expire_waits(true);
	snprintf(conf, sizeof conf, "%s", in_folder("conf"));
	snprintf(out_path, sizeof out_path, "%s", in_folder("out"));
	FILE *file = fopen(conf, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	for (int i = 0; i < 2; i++) {
		const char *name = i ? "b" : "a";
		fprintf(file, "[member %s]\naddress = unix:%s\n", name, in_folder(name));
		nodes[i] = fake_node_start(name, in_folder(name), answer, i ? "hsm-b" : "hsm-a");
	}
	CU_ASSERT_EQUAL(fclose(file), 0);
}

static void stop_nodes(void)
{
	for (int i = 0; i < 2; i++) {
		fake_node_stop(nodes[i]);
		unlink(in_folder(i ? "b" : "a"));
	}
	unlink(conf);
	unlink(out_path);
	rmdir(folder);
}

static void check_spare_admission(const char *ending, int status, const char *expected)
{
	struct path words = path_format(
		"-c %s spare admit --fingerprint 0123456789abcdef0000000000000000 <%s %s", conf,
		out_path, ending);
	runner_write(out_path, "-----END REQUEST-----\n");
	runner_check(words.text, status, expected);
}

static void spare_admission_fails_if_the_keys_cannot_be_written(void)
{
	reset();
	cluster.admits_spare = true;
	check_spare_admission(">/dev/full", COMMAND_FAILED, "stdout can't be written");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "spare token"));
	check_spare_admission("--through a", COMMAND_OK, "keysThe cluster");
}

static void wrong_options_send_no_change(void)
{
	reset();
	check_spare_admission("--through absent", COMMAND_FAILED, "absent");
	runner_check(path_format("-c %s spare add s --label s", conf).text, COMMAND_FAILED,
	             "--serial TEXT are required");
	runner_check(path_format("-c %s member set d idle", conf).text, COMMAND_FAILED,
	             "active, standby or draining");
	CHECK_EQUAL(cluster.admissions, 0);
	CU_ASSERT_FALSE(cluster.exists);
}

TESTS_WITH("cli member", start_nodes, stop_nodes,
           SAY(progress_follows_from_record_and_configuration),
           SAY(add_returns_when_the_node_is_a_member),
           SAY(add_goes_on_when_the_reply_to_the_admission_is_lost),
           SAY(no_key_is_given_for_another_fingerprint), SAY(a_wrong_so_pin_is_tried_once),
           SAY(given_pin_goes_to_no_second_member),
           SAY(given_pin_goes_to_another_member_only_if_that_is_named),
           SAY(so_pin_beside_the_settings_is_named_but_not_used),
           SAY(removal_keeps_the_certificate_on_request),
           SAY(invited_member_leaves_without_advice_about_its_token),
           SAY(a_token_with_the_keys_is_not_admitted),
           SAY(admission_warns_of_a_classical_connection), SAY(a_member_is_removed_once),
           SAY(an_address_is_checked_before_any_node_is_asked),
           SAY(commands_go_on_with_the_member_that_is_left),
           SAY(no_key_is_given_at_a_lower_level_than_was_accepted),
           SAY(no_key_is_given_for_a_short_fingerprint),
           SAY(spare_gets_the_pin_only_for_its_whole_fingerprint), SAY(admission_wipes_the_so_pin),
           SAY(spare_admission_fails_if_the_keys_cannot_be_written),
           SAY(wrong_options_send_no_change))
