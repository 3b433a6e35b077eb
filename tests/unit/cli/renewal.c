/* Automatic renewal through a node that lies: what the authority signs, and what the holder
 * installs. */
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/renew_files.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/unit/cli/fake_renewal.h"
#include "tests/unit/cli/runner.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HOLDER "client renew -c web/craton.conf"
#define AUTHORITY "certificate renew --due -c admin.conf --authority ca"
#define ENCRYPT "authority encrypt --authority ca --new-passphrase-file "

static struct authority other; /* not the cluster's */
static EVP_PKEY *keys[3];

static void create_authority(const char *folder, struct authority *out)
{
	struct authority_files files;
	CHECK_EQUAL(authority_locate(folder, &files, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, out, NULL), ERR_OK);
}

static void end_case(void)
{
	fake_renewal_end();
	authority_close(&other);
	for (size_t i = 0; i < sizeof keys / sizeof(EVP_PKEY *); i++) {
		EVP_PKEY_free(keys[i]);
		keys[i] = NULL;
	}
}

static void begin_case(void)
{
	end_case();
	runner_enter_folder();
	fake_renewal_begin(path_absolute("socket").text);
	create_authority("other", &other);
	for (size_t i = 0; i < sizeof keys / sizeof(EVP_PKEY *); i++)
		CHECK_EQUAL(pki_key_create(&keys[i], NULL), ERR_OK);
}

static void tear_down(void)
{
	end_case();
	runner_leave_folder();
}

static void check_command(const char *words, int status, const char *expected)
{
	CHECK_EQUAL(fake_renewal_run(words), status);
	if (!strstr(runner_printed, expected))
		CU_ASSERT_STRING_EQUAL(runner_printed, expected);
}

static struct pki_description describe_file(const char *path)
{
	pki_certificates *chain = NULL;
	struct pki_description description;
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read(path, &chain, NULL), ERR_OK);
	CHECK_EQUAL(pki_chain_describe(chain, path, &description, NULL), ERR_OK);
	pki_certificates_free(chain);
	return description;
}

/* ---- the authority */

/* A request in which `signer` stands for the key of `chain`, which is freed, and keys[1] is the
 * next key. */
static void plant_request(pki_certificates *chain, EVP_PKEY *signer, const char *asked)
{
	struct identity identity;
	CU_ASSERT_TRUE(identity_parse_short(&identity, asked));
	craton__renewal_request__free_unpacked(fake_renewal.request, NULL);
	CHECK_EQUAL(renewal_request_create(&(struct tls_credentials){ chain, NULL, signer },
	                                   &identity, keys[1], &fake_renewal.request, NULL),
	            ERR_OK);
	pki_certificates_free(chain);
}

static void plant_request_of(const struct authority *issuer, const char *identity, long age_days,
                             long left_days)
{
	plant_request(fake_renewal_issue(issuer, identity, keys[0], age_days, left_days), keys[0],
	              identity);
}

static void check_unanswered(int status, const char *expected)
{
	check_command(AUTHORITY, status, expected);
	CU_ASSERT_PTR_NULL(fake_renewal.answer);
}

static void request_needs_the_signatures_of_both_keys(void)
{
	begin_case();
	plant_request(fake_renewal_issue(&fake_renewal.authority, "client:web", keys[0], 80, 20),
	              keys[2], "client:web");
	check_unanswered(1, "not signed with the key of its certificate");
	plant_request_of(&fake_renewal.authority, "client:web", 80, 20);
	free(fake_renewal.request->next_signature.data);
	CU_ASSERT_TRUE(wire_set_bytes(&fake_renewal.request->next_signature,
	                              fake_renewal.request->signature.data,
	                              fake_renewal.request->signature.len));
	check_unanswered(1, "not signed with a new key");
	plant_request(fake_renewal_issue(&fake_renewal.authority, "client:web", keys[1], 80, 20),
	              keys[1], "client:web");
	check_unanswered(1, "not signed with a new key");
}

static void request_gains_no_other_name_or_role(void)
{
	begin_case();
	plant_request(fake_renewal_issue(&fake_renewal.authority, "client:web", keys[0], 80, 20),
	              keys[0], "admin:web");
	check_unanswered(1, "asks for more than its own name");
	plant_request_of(&fake_renewal.authority, "node:a", 80, 20);
	check_unanswered(1, "not from a client, an auditor or a backup");
	plant_request_of(&fake_renewal.authority, "admin:me", 80, 20);
	check_unanswered(1, "not from a client, an auditor or a backup");
}

static void certificate_that_is_foreign_expired_or_young_is_not_renewed(void)
{
	begin_case();
	plant_request_of(&other, "client:web", 80, 20);
	check_unanswered(0, "No certificate is due");
	plant_request_of(&fake_renewal.authority, "client:web", 80, -1);
	check_unanswered(1, "has expired");
	plant_request_of(&fake_renewal.authority, "client:web", 66, 34);
	check_unanswered(0, "No certificate is due");
	plant_request_of(&fake_renewal.authority, "client:web", 67, 33);
	check_command(AUTHORITY, 0, "client:web renewed");
}

static void revoked_name_key_or_successor_is_not_renewed(void)
{
	struct key_forms forms;
	Craton__CertificateInfo entry = CRATON__CERTIFICATE_INFO__INIT;
	begin_case();
	plant_request_of(&fake_renewal.authority, "client:web", 80, 20);
	entry.identity = (char[]){ "client:web" };
	entry.revoked_ms = 1;
	fake_renewal.revoked = &entry;
	check_unanswered(0, "No certificate is due");
	entry.key = (ProtobufCBinaryData){ SHA256_SIZE, forms.hashes[0] };
	for (size_t i = 0; i < 2; i++) {
		CU_ASSERT_TRUE(pki_key_get_forms(keys[i], &forms));
		check_unanswered(0, "No certificate is due");
	}
}

static void one_member_of_several_is_not_believed(void)
{
	begin_case();
	plant_request_of(&fake_renewal.authority, "client:web", 80, 20);
	runner_write("admin.conf",
	             path_format("%s[member b]\naddress = unix:%s\n", runner_read("admin.conf"),
	                         path_absolute("missing").text)
	                     .text);
	check_unanswered(1, "no member but a confirms");
}

static void answer_nothing(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	(void)context;
	(void)call;
	(void)request;
	reply->fault = CRATON__FAULT__FAULT_NOT_SERVING;
}

static void member_that_is_hidden_but_in_contact_stops_the_command(void)
{
	Craton__Member removed = CRATON__MEMBER__INIT;
	begin_case();
	removed.name = (char[]){ "b" };
	removed.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	fake_renewal.listed = &removed;
	plant_request_of(&fake_renewal.authority, "client:web", 80, 20);
	runner_write("admin.conf", path_format("%s[member b]\naddress = unix:%s\n",
	                                       runner_read("admin.conf"), path_absolute("b").text)
	                                   .text);
	struct fake_node *hidden = fake_node_start("b", path_absolute("b").text, answer_nothing,
	                                           NULL);
	check_unanswered(1, "one of them is captured");
	fake_node_stop(hidden);
	check_command(AUTHORITY, 0, "client:web renewed");
}

static void certificate_that_ends_with_its_authority_asks_for_a_new_one(void)
{
	begin_case();
	pki_certificates *chain = fake_renewal_issue(&fake_renewal.authority, "client:web", keys[0],
	                                             3L * AUTHORITY_DAYS, 1);
	X509_set1_notAfter(sk_X509_value(chain, 0),
	                   X509_get0_notAfter(fake_renewal.authority.issuer));
	CU_ASSERT_TRUE(
		X509_sign(sk_X509_value(chain, 0), fake_renewal.authority.key, EVP_sha256()) > 0);
	struct pki_description description;
	CHECK_EQUAL(pki_chain_describe(chain, "", &description, NULL), ERR_OK);
	CHECK_EQUAL(authority_find_lifetime_s(fake_renewal.authority.trusted, &description), 0);
	plant_request(chain, keys[0], "client:web");
	check_unanswered(1, "craton authority add --planned");
}

static void successor_has_the_span_of_its_predecessor(void)
{
	static const int64_t lifetimes_s[] = { 3599, 3600, 35999, 36000, 36001, 825 * FAKE_DAY_S };
	begin_case();
	for (size_t i = 0; i < sizeof lifetimes_s / sizeof *lifetimes_s; i++) {
		pki_certificates *chain = NULL;
		struct pki_description description;
		CU_ASSERT_EQUAL_FATAL(authority_issue(&other,
		                                      &(struct identity){ IDENTITY_CLIENT, "web" },
		                                      keys[0], lifetimes_s[i], &chain, NULL),
		                      ERR_OK);
		CU_ASSERT_EQUAL_FATAL(pki_chain_describe(chain, "", &description, NULL), ERR_OK);
		CHECK_EQUAL(authority_find_lifetime_s(other.trusted, &description), lifetimes_s[i]);
		pki_certificates_free(chain);
	}
}

/* The folder's part of `craton authority add`. */
static void change_authority(bool is_planned)
{
	struct authority_files files;
	struct changeover changeover;
	pki_certificates *added = NULL;
	CHECK_EQUAL(authority_locate("ca", &files, NULL), ERR_OK);
	CHECK_EQUAL(changeover_open(&files, NULL, &changeover, NULL), ERR_OK);
	CHECK_EQUAL(changeover_prepare(&changeover, NULL, &added, NULL), ERR_OK);
	CHECK_EQUAL(changeover_begin(&changeover, added, NULL), ERR_OK);
	CHECK_EQUAL(changeover_plan(&changeover, is_planned ? added : other.trusted, NULL), ERR_OK);
	pki_certificates_free(added);
	changeover_close(&changeover);
}

static void only_a_plan_for_this_change_lets_a_request_cross_it(void)
{
	begin_case();
	change_authority(false);
	check_command(HOLDER, 0, "its request waits");
	check_unanswered(1, "may be stolen");
	change_authority(true);
	check_command(AUTHORITY, 0, "client:web renewed");
	check_command(HOLDER, 0, "client:web renewed");
	CU_ASSERT_STRING_EQUAL(runner_read("web/authority.pem"), runner_read("ca/authority.pem"));
}

/* ---- the holder */

static void request_and_answer(void)
{
	check_command(HOLDER, 0, "its request waits");
	check_command(AUTHORITY, 0, "client:web renewed");
}

static void replace_text(char **field, char *text)
{
	free(*field);
	*field = text;
}

static void forge_chain(const struct authority *issuer, const char *identity, EVP_PKEY *key,
                        long left_days)
{
	struct renewal_claim claim;
	CHECK_EQUAL(renewal_request_verify(fake_renewal.request, &claim, NULL), ERR_OK);
	pki_certificates *chain = fake_renewal_issue(issuer, identity, key ? key : claim.next_key,
	                                             2, left_days);
	replace_text(&fake_renewal.answer->chain, pki_certificates_format(chain));
	pki_certificates_free(chain);
	renewal_claim_finish(&claim);
}

/* Makes the answer announce the other authority too. */
static void forge_list(const struct authority *signer)
{
	struct buf signature;
	pki_certificates *both = authority_list_combine(fake_renewal.authority.trusted,
	                                                other.trusted, NULL);
	replace_text(&fake_renewal.answer->authorities, pki_certificates_format(both));
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	struct authority_change change = renewal_describe_answer("client:web", fake_renewal.answer);
	CHECK_EQUAL(authority_change_sign(&change, signer, &signature, NULL), ERR_OK);
	free(fake_renewal.answer->signature.data);
	CU_ASSERT_TRUE(
		wire_set_bytes(&fake_renewal.answer->signature, signature.data, signature.size));
	buf_finish(&signature);
	pki_certificates_free(both);
}

static void check_list(const struct authority *signer, bool is_for_other_chain, bool is_taken)
{
	begin_case();
	request_and_answer();
	forge_list(signer);
	if (is_for_other_chain)
		forge_chain(&fake_renewal.authority, "client:web", NULL, 100);
	check_command(HOLDER, 0, "client:web renewed");
	CHECK_EQUAL(strcmp(runner_read("web/authority.pem"), runner_read("ca/authority.pem")) != 0,
	            is_taken);
}

static void list_of_authorities_needs_the_issuers_signature_for_this_chain(void)
{
	check_list(&fake_renewal.authority, false, true);
	check_list(&other, false, false);
	check_list(&fake_renewal.authority, true, false);
}

/* After a theft the holder has a new certificate, but still trusts the old authority. */
static void trusted_authority_that_is_not_the_issuer_changes_no_list(void)
{
	struct authority stolen;
	begin_case();
	create_authority("stolen", &stolen);
	request_and_answer();
	runner_write("web/authority.pem", path_format("%s%s", runner_read("stolen/authority.pem"),
	                                              runner_read("ca/authority.pem"))
	                                          .text);
	forge_list(&stolen);
	check_command(HOLDER, 0, "client:web renewed");
	CU_ASSERT_PTR_NULL(
		strstr(runner_read("web/authority.pem"), runner_read("other/authority.pem")));
	authority_close(&stolen);
}

static void check_kept(const char *expected)
{
	struct pki_description before = describe_file("web/web.pem");
	struct path key = path_format("%s", runner_read("web/web.key"));
	check_command(HOLDER, 1, expected);
	CU_ASSERT_STRING_EQUAL(describe_file("web/web.pem").serial, before.serial);
	CU_ASSERT_STRING_EQUAL(runner_read("web/web.key"), key.text);
}

/* Its next answer could then name any authority. */
static void trusted_authority_that_is_not_the_issuer_does_not_become_it(void)
{
	begin_case();
	runner_write("ca/authority.pem", path_format("%s%s", runner_read("other/authority.pem"),
	                                             runner_read("ca/authority.pem"))
	                                         .text);
	runner_write("web/authority.pem", runner_read("ca/authority.pem"));
	request_and_answer();
	forge_chain(&other, "client:web", NULL, 100);
	check_kept("the present one has not signed that change");
}

static void certificate_that_does_not_work_replaces_no_file(void)
{
	begin_case();
	request_and_answer();
	fake_renewal.refuses_member_list = true;
	check_kept("keeps its present certificate");
	fake_renewal.refuses_member_list = false;
	forge_chain(&fake_renewal.authority, "client:web", keys[0], 100);
	check_kept("does not belong");
	forge_chain(&fake_renewal.authority, "client:other", NULL, 100);
	check_kept("craton:client:web is wanted");
}

static void check_requested_again(const struct authority *issuer, long left_days)
{
	begin_case();
	struct pki_description before = describe_file("web/web.pem");
	request_and_answer();
	forge_chain(issuer, "client:web", NULL, left_days);

	/* Each ECDSA signature differs, so this one identifies the first request. */
	struct hex_text first = hex_format(fake_renewal.request->signature.data, SHA256_SIZE);
	check_command(HOLDER, 0, "its request waits");
	CU_ASSERT_STRING_NOT_EQUAL(
		hex_format(fake_renewal.request->signature.data, SHA256_SIZE).text, first.text);
	CU_ASSERT_STRING_EQUAL(describe_file("web/web.pem").serial, before.serial);
}

static void expired_answer_is_requested_again(void)
{
	check_requested_again(&fake_renewal.authority, -1);
}

static void answer_of_a_withdrawn_authority_is_requested_again(void)
{
	check_requested_again(&other, 100);
}

static void key_that_is_given_by_hand_gets_a_successor_of_its_own(void)
{
	begin_case();
	check_command(HOLDER, 0, "its request waits");
	struct path first = path_format("%s", runner_read(runner_list("web/web.key.next*")));
	CHECK_EQUAL(runner_read_mode(runner_list("web/web.key.next*")), 0600);
	fake_renewal_give_files(80, 20);
	check_command(HOLDER, 0, "its request waits");
	CU_ASSERT_PTR_NULL(strchr(runner_list("web/web.key.next*"), ' '));
	CU_ASSERT_TRUE(strcmp(runner_read(runner_list("web/web.key.next*")), first.text) != 0);
}

static void renewal_keeps_links_modes_and_the_span(void)
{
	struct stat link;
	begin_case();
	struct pki_description before = describe_file("web/web.pem");
	CU_ASSERT_TRUE(rename("web/web.key", "real.key") == 0 &&
	               symlink("../real.key", "web/web.key") == 0 && chmod("real.key", 0400) == 0 &&
	               chmod("web/web.pem", 0640) == 0);
	request_and_answer();
	check_command(HOLDER, 0, "client:web renewed");
	struct pki_description after = describe_file("web/web.pem");
	CHECK_EQUAL(after.not_after_s - after.not_before_s,
	            before.not_after_s - before.not_before_s);
	CU_ASSERT_TRUE(lstat("web/web.key", &link) == 0 && S_ISLNK(link.st_mode));
	CHECK_EQUAL(runner_read_mode("real.key"), 0400);
	CHECK_EQUAL(runner_read_mode("web/web.pem"), 0640);
	CU_ASSERT_STRING_EQUAL(runner_list("real.key*"), "real.key");
}

static void one_file_with_certificate_and_key_is_renewed(void)
{
	begin_case();
	runner_write(
		"web/both",
		path_format("%s%s", runner_read("web/web.key"), runner_read("web/web.pem")).text);
	runner_write(
		"web/craton.conf",
		path_format("%s[tls]\nauthority = authority.pem\ncertificate = both\nkey = both\n",
	                    runner_read("admin.conf"))
			.text);
	request_and_answer();
	check_command(HOLDER, 0, "client:web renewed");
	CU_ASSERT_TRUE(describe_file("web/both").not_after_s >
	               describe_file("web/web.pem").not_after_s);
	CHECK_EQUAL(runner_read_mode("web/both"), 0600);
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("web/both"), "PRIVATE KEY"));
}

static void certificate_alone_does_not_replace_a_file_with_its_key(void)
{
	begin_case();
	runner_write(
		"web/both",
		path_format("%s%s", runner_read("web/web.key"), runner_read("web/web.pem")).text);
	CU_ASSERT_TRUE(unlink("web/web.key") == 0 && symlink("both", "web/web.key") == 0);
	CU_ASSERT_TRUE(unlink("web/web.pem") == 0 && symlink("both", "web/web.pem") == 0);

	CHECK_EQUAL(renew_replace_files("web/web.pem", fake_renewal.authority.trusted,
	                                "web/web.key", NULL, &(struct complaint){ "" }),
	            ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("web/both"), "PRIVATE KEY"));
}

/* ---- obstacles */

static void contested_request_is_neither_signed_nor_installed(void)
{
	begin_case();
	check_command(HOLDER, 0, "its request waits");
	fake_renewal.is_contested = true;
	check_unanswered(0, "No other certificate is due");

	fake_renewal.is_contested = false;
	check_command(AUTHORITY, 0, "client:web renewed");
	fake_renewal.is_contested = true;
	check_kept("is contested");
}

static void missing_passphrase_is_reported_while_nothing_is_due(void)
{
	begin_case();
	check_command(AUTHORITY " --strict", 0, "No certificate is due");

	runner_write("phrase", "two words\r\n");
	check_command(ENCRYPT "phrase", 0, "Encrypted");
	check_command(AUTHORITY, 0, "a timer cannot type its passphrase");
	check_command(AUTHORITY " --strict", 1, "a timer cannot type its passphrase");
}

static void both_keys_of_a_change_get_the_new_passphrase(void)
{
	begin_case();
	runner_write("old", "first\n");
	runner_write("new", "second\n");
	change_authority(true);
	CU_ASSERT_TRUE(rename("ca/authority.key", "real.key") == 0 &&
	               symlink("../real.key", "ca/authority.key") == 0);

	check_command(ENCRYPT "old", 0, "previous-authority.key");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("real.key"), "ENCRYPTED"));
	check_command(ENCRYPT "new --passphrase-file old", 0, "previous-authority.key");
	check_command(AUTHORITY " --strict --passphrase-file new", 0, "No certificate is due");
}

TESTS_WITH("cli: renewal", NULL, tear_down, SAY(contested_request_is_neither_signed_nor_installed),
           SAY(missing_passphrase_is_reported_while_nothing_is_due),
           SAY(both_keys_of_a_change_get_the_new_passphrase),
           SAY(request_needs_the_signatures_of_both_keys), SAY(request_gains_no_other_name_or_role),
           SAY(certificate_that_is_foreign_expired_or_young_is_not_renewed),
           SAY(revoked_name_key_or_successor_is_not_renewed),
           SAY(one_member_of_several_is_not_believed),
           SAY(member_that_is_hidden_but_in_contact_stops_the_command),
           SAY(certificate_that_ends_with_its_authority_asks_for_a_new_one),
           SAY(successor_has_the_span_of_its_predecessor),
           SAY(only_a_plan_for_this_change_lets_a_request_cross_it),
           SAY(list_of_authorities_needs_the_issuers_signature_for_this_chain),
           SAY(trusted_authority_that_is_not_the_issuer_changes_no_list),
           SAY(trusted_authority_that_is_not_the_issuer_does_not_become_it),
           SAY(certificate_that_does_not_work_replaces_no_file),
           SAY(key_that_is_given_by_hand_gets_a_successor_of_its_own),
           SAY(renewal_keeps_links_modes_and_the_span),
           SAY(one_file_with_certificate_and_key_is_renewed),
           SAY(certificate_alone_does_not_replace_a_file_with_its_key),
           SAY(expired_answer_is_requested_again),
           SAY(answer_of_a_withdrawn_authority_is_requested_again))
