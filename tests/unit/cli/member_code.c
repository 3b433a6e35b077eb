/* `craton member add` with a join code, against a node that may be compromised. */
#include "common/base/file.h"
#include "common/base/crypto/join_code.h"
#include "tools/cli/member/member.h"
#include "tools/cli/program.h"
#include "common/pki/authority.h"
#include "common/pki/csr.h"
#include "tests/check.h"
#include "tests/unit/cli/runner.h"
#include "common/base/path.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct identity node_b = { IDENTITY_NODE, "b" };
static const uint8_t transport_key[SHA256_SIZE] = { 1 };
static char folder[] = "/tmp/craton-test-XXXXXX", conf[64], code_file[64], out_file[64],
	    socket_path[64], printed[8192];
static struct authority_files authority_files;
static struct fake_node *node;
static EVP_PKEY *host_key, *other_key;

/* Only one command runs at a time, and it waits for each reply. */
static struct {
	EVP_PKEY *reported_key;
	const char *reported_level;
	bool is_admitted, certifies_host;
	unsigned invitations;
	char address[64];
} cluster;

static char *copy_text(struct fake_call *call, const char *text)
{
	return (char *)fake_bytes(call, text, strlen(text) + 1).data;
}

static Craton__Member *describe_member(struct fake_call *call)
{
	Craton__Member *member = fake_alloc(call, sizeof *member);
	craton__member__init(member);
	member->id = 2;
	member->name = copy_text(call, "b");
	member->stage = cluster.is_admitted ? CRATON__MEMBER_STAGE__MEMBER_ADMITTED
	                                    : CRATON__MEMBER_STAGE__MEMBER_INVITED;
	member->is_configured = cluster.is_admitted;
	return member;
}

static void reply_meet(struct fake_call *call, Craton__Reply *reply)
{
	struct buf csr;
	buf_init(&csr, PKI_CSR_SIZE_MAX);
	CHECK_EQUAL(pki_csr_create(cluster.reported_key, &node_b, &csr, NULL), ERR_OK);
	reply->body_case = CRATON__REPLY__BODY_MEMBER_MEET;
	reply->member_meet = fake_alloc(call, sizeof *reply->member_meet);
	craton__member_meet_reply__init(reply->member_meet);
	reply->member_meet->transport_key = fake_bytes(call, transport_key, sizeof transport_key);
	reply->member_meet->level = copy_text(call, cluster.reported_level);
	reply->member_meet->csr = fake_bytes(call, csr.data, csr.size);
	buf_finish(&csr);
}

static void note_mutation(const Craton__Request *request)
{
	pki_certificates *chain = NULL;
	if (request->body_case == CRATON__REQUEST__BODY_MEMBER_ADD) {
		cluster.invitations++;
		snprintf(cluster.address, sizeof cluster.address, "%s",
		         request->member_add->address);
		return;
	}
	const ProtobufCBinaryData *pem = &request->member_admit->certificate;
	cluster.is_admitted = true;
	cluster.certifies_host = pki_certificates_parse(pem->data, pem->len, "", &chain, NULL) ==
	                                 ERR_OK &&
	                         pki_chain_has_key(chain, host_key);
	pki_certificates_free(chain);
}

#define SET_BODY(NAME, field, type) \
	(reply->body_case = CRATON__REPLY__BODY_##NAME, \
	 craton__##type##__init(reply->field = fake_alloc(call, sizeof *reply->field)))

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	(void)context;
	if (request->body_case == CRATON__REQUEST__BODY_STATUS) {
		SET_BODY(STATUS, status, status);
		reply->status->state = copy_text(call, "serving");
		reply->status->leader = copy_text(call, "a");
		reply->status->in_contact = true;
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		SET_BODY(MEMBER_LIST, member_list, member_list_reply);
		reply->member_list->members = fake_alloc(call, sizeof(Craton__Member *));
		reply->member_list->members[reply->member_list->n_members++] =
			describe_member(call);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_PROBE) {
		SET_BODY(MEMBER_PROBE, member_probe, member_probe_reply);
		reply->member_probe->needs_code = true;
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_MEET) {
		reply_meet(call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_ADD ||
	           request->body_case == CRATON__REQUEST__BODY_MEMBER_ADMIT) {
		note_mutation(request);
		SET_BODY(MEMBER, member, member_reply);
		reply->member->member = describe_member(call);
	} else {
		SET_BODY(DONE, done, done);
	}
}

static void show_code(void)
{
	uint8_t key_hash[SHA256_SIZE];
	char text[JOIN_CODE_TEXT_SIZE];
	pki_key_hash(host_key, key_hash);
	struct secret *code = join_code_create(&(struct join_offer){
		"b", "trusted", { key_hash, SHA256_SIZE }, { transport_key, SHA256_SIZE } });
	join_code_format(code, text);
	secret_destroy(code);
	CHECK_EQUAL(file_write(code_file, text, strlen(text), 0600), ERR_OK);
	cluster = (typeof(cluster)){ .reported_key = host_key, .reported_level = "trusted" };
}

/* Returns the exit status; both streams are in `printed`. */
static int add_member(char *address)
{
	char *argv[] = { "craton",      "-c",        conf,    "member",      "add",
		         "b",           "--address", address, "--code-file", code_file,
		         "--authority", folder,      NULL };
	fflush(stdout);
	int out = dup(STDOUT_FILENO), err = dup(STDERR_FILENO),
	    file = open(out_file, O_RDWR | O_CREAT | O_TRUNC, 0600);
	dup2(file, STDOUT_FILENO);
	dup2(file, STDERR_FILENO);
	int status = command_main(sizeof argv / sizeof *argv - 1, argv);
	fflush(stdout);
	dup2(out, STDOUT_FILENO);
	dup2(err, STDERR_FILENO);
	ssize_t size = pread(file, printed, sizeof printed - 1, 0);
	printed[size > 0 ? size : 0] = '\0';
	close(out);
	close(err);
	close(file);
	return status;
}

static void host_gets_a_certificate_for_its_key(void)
{
	show_code();
	CHECK_EQUAL(add_member("hsm-b"), COMMAND_OK);
	CU_ASSERT_STRING_EQUAL(cluster.address, "hsm-b:7410");
	CU_ASSERT_TRUE(cluster.certifies_host);
}

static void node_gets_no_certificate_for_a_key_of_its_own(void)
{
	show_code();
	cluster.reported_key = other_key;
	CHECK_EQUAL(add_member("::1"), COMMAND_FAILED);
	CU_ASSERT_STRING_EQUAL(cluster.address, "[::1]:7410");
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "no certificate was issued"));
	CU_ASSERT_FALSE(cluster.is_admitted);
}

static void node_cannot_report_another_level(void)
{
	show_code();
	cluster.reported_level = "user";
	CHECK_EQUAL(add_member("hsm-b"), COMMAND_FAILED);
	CU_ASSERT_FALSE(cluster.is_admitted);
}

static void incomplete_code_invites_no_member(void)
{
	show_code();
	CHECK_EQUAL(truncate(code_file, 60), 0);
	CHECK_EQUAL(add_member("hsm-b"), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "only 54 of 64"));
	CHECK_EQUAL(cluster.invitations, 0);
}

static void member_whose_host_shows_a_code_must_be_removed_first(void)
{
	show_code();
	cluster.is_admitted = true;
	CHECK_EQUAL(add_member("hsm-b"), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "craton member replace b"));
}

static void set_up(void)
{
	char text[128];
	struct authority authority = { .key = NULL };
	if (!mkdtemp(folder) || authority_locate(folder, &authority_files, NULL) != ERR_OK ||
	    authority_create(&authority_files, NULL, &authority, NULL) != ERR_OK ||
	    pki_key_create(&host_key, NULL) != ERR_OK || pki_key_create(&other_key, NULL) != ERR_OK)
		abort();
	authority_close(&authority);
	snprintf(conf, sizeof conf, "%s/conf", folder);
	snprintf(code_file, sizeof code_file, "%s/code", folder);
	snprintf(out_file, sizeof out_file, "%s/out", folder);
	snprintf(socket_path, sizeof socket_path, "%s/a", folder);
	CHECK_EQUAL(file_write(conf, text,
	                       (size_t)snprintf(text, sizeof text,
	                                        "[member a]\naddress = unix:%s\n", socket_path),
	                       0600),
	            ERR_OK);
	setenv("CRATON_TOKEN_SO_PIN", "87654321", 1);
	stepped_clock_expire_waits(true);
	node = fake_node_start("a", socket_path, answer_request, NULL);
}

static void tear_down(void)
{
	const char *const files[] = { conf,
		                      code_file,
		                      out_file,
		                      socket_path,
		                      authority_files.certificates,
		                      authority_files.key };
	fake_node_stop(node);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		unlink(files[i]);
	rmdir(folder);
	EVP_PKEY_free(host_key);
	EVP_PKEY_free(other_key);
}

/* ---- a replacement with a company's PKI */

static void check_request_for(const struct identity *identity, enum err expected, const char *text)
{
	struct options options = { .code_file = code_file, .authority = folder };
	struct admin admin = { .config.file = conf };
	struct member_task task = { .admin = &admin, .options = &options, .is_replacing = true };
	struct complaint why = { "" };
	CHECK_EQUAL(member_code_read(&task, "b", &why), ERR_OK);

	struct buf csr, certificate;
	buf_init(&csr, PKI_CSR_SIZE_MAX);
	buf_init(&certificate, PKI_CERTIFICATES_SIZE_MAX);
	CHECK_EQUAL(pki_csr_create(host_key, identity, &csr, NULL), ERR_OK);

	Craton__MemberMeetReply met = CRATON__MEMBER_MEET_REPLY__INIT;
	met.transport_key = (ProtobufCBinaryData){ SHA256_SIZE,
		                                   (uint8_t *)(uintptr_t)transport_key };
	met.level = (char[]){ "trusted" };
	met.csr = (ProtobufCBinaryData){ csr.size, csr.data };
	CHECK_EQUAL(member_code_certify(&task, "b", &met, &certificate, &why), expected);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, text));

	secret_destroy(task.code);
	buf_finish(&csr);
	buf_finish(&certificate);
}

static void request_own_name(void)
{
	check_request_for(&node_b, ERR_CONFIG, "sign the request above");
}

static void request_other_role(void)
{
	check_request_for(&(struct identity){ IDENTITY_ADMIN, "b" }, ERR_REFUSED,
	                  "more than its own name");
}

static void request_for_another_role_is_refused_without_a_question(void)
{
	struct path aside = path_join(folder, "aside");
	show_code();
	CHECK_EQUAL(rename(authority_files.key, aside.text), 0);

	CU_ASSERT_TRUE(runner_call_on_terminal(request_own_name, ""));
	CU_ASSERT_FALSE(runner_call_on_terminal(request_other_role, ""));
	CHECK_EQUAL(rename(aside.text, authority_files.key), 0);
}

TESTS_WITH("cli: member_code", set_up, tear_down, SAY(host_gets_a_certificate_for_its_key),
           SAY(node_gets_no_certificate_for_a_key_of_its_own),
           SAY(node_cannot_report_another_level), SAY(incomplete_code_invites_no_member),
           SAY(member_whose_host_shows_a_code_must_be_removed_first),
           SAY(request_for_another_role_is_refused_without_a_question))
