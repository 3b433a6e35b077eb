/* The checks of `craton certificate issue`, which `craton client add` shares. The settings name no
 * certificate that exists, so no cluster is asked. */
#include "common/pki/authority.h"
#include "tests/check.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/renew_private.h"
#include "tests/unit/cli/runner.h"
#include <openssl/x509v3.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ISSUE "certificate issue client:web --authority ca "
#define FILES "web/authority.pem web/client-web.key web/client-web.pem web/craton.conf"
#define TAR_BLOCK_SIZE 512

static void create_authority(const char *folder)
{
	struct authority_files files;
	struct authority authority;
	CU_ASSERT_TRUE_FATAL(authority_locate(folder, &files, NULL) == ERR_OK &&
	                     authority_create(&files, NULL, &authority, NULL) == ERR_OK);
	authority_close(&authority);
}

static void begin_case(void)
{
	runner_enter_folder();
	create_authority("ca");
	runner_write("conf", "[member a]\naddress = a.invalid:7411\n[tls]\nauthority = "
	                     "missing\ncertificate = missing\nkey = missing\n");
	setenv("CRATON_ADMIN_CONF", "conf", 1);
}

static pki_certificates *read_chain(const char *path)
{
	pki_certificates *chain = NULL;
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read(path, &chain, NULL), ERR_OK);
	return chain;
}

/* ---- files */

static int read_mode_in_archive(const char *path, const char *name)
{
	char block[TAR_BLOCK_SIZE];
	int mode = -1;
	FILE *in = fopen(path, "re");
	CU_ASSERT_PTR_NOT_NULL_FATAL(in);
	while (fread(block, sizeof block, 1, in) == 1)
		mode = strncmp(block, name, 100) == 0 ? (int)strtol(block + 100, NULL, 8) : mode;
	fclose(in);
	return mode;
}

static void only_the_owner_can_read_a_key_or_change_a_file(void)
{
	begin_case();
	runner_check(ISSUE "--output web", 0, "");
	CU_ASSERT_STRING_EQUAL(runner_list("web/*"), FILES);
	CHECK_EQUAL(runner_read_mode("ca"), 0700);
	CHECK_EQUAL(runner_read_mode("web"), 0755);
	CHECK_EQUAL(runner_read_mode("web/client-web.key"), 0600);
	CHECK_EQUAL(runner_read_mode("web/authority.pem"), 0644);
	runner_check(ISSUE "--output web.tar", 0, "");
	CHECK_EQUAL(runner_read_mode("web.tar"), 0600);
	CHECK_EQUAL(read_mode_in_archive("web.tar", "client-web.key"), 0600);
	CHECK_EQUAL(read_mode_in_archive("web.tar", "authority.pem"), 0644);
	runner_check(ISSUE "--output web.pem --key web/client-web.key", 0, "");
	CHECK_EQUAL(runner_read_mode("web.pem"), 0644);
	CU_ASSERT_PTR_NULL(strstr(runner_read("web.pem"), "PRIVATE"));
}

static void replaced_key_keeps_its_owner_and_gets_no_wider_mode(void)
{
	struct stat status;
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");
	begin_case();
	runner_check(ISSUE "--output web --user 1234", 0, "");
	CHECK_EQUAL(chmod("web/client-web.key", 0640), 0);
	runner_check(ISSUE "--output web --force --user 1234", 0, "");
	CHECK_EQUAL(stat("web/client-web.key", &status), 0);
	CHECK_EQUAL(status.st_uid, 1234);
	CHECK_EQUAL(status.st_mode & ALLPERMS, 0600);
}

static uid_t read_owner(const char *path)
{
	struct stat status;
	CU_ASSERT_EQUAL_FATAL(stat(path, &status), 0);
	return status.st_uid;
}

static void plant_file(const char *path)
{
	runner_write(path, "");
	CU_ASSERT_FATAL(chmod(path, 0600) == 0 && chown(path, 1234, 1234) == 0);
}

static void new_key_replaces_another_users_file_only_with_user(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");

	begin_case();
	CHECK_EQUAL(mkdir("web", 0755), 0);
	plant_file("web.tar");
	plant_file("web/client-web.key");
	runner_check(ISSUE "--output web.tar --force", 1, "");
	runner_check(ISSUE "--output web --force", 1, "");
	CU_ASSERT_STRING_EQUAL(runner_read("web.tar"), "");
	CU_ASSERT_STRING_EQUAL(runner_read("web/client-web.key"), "");

	runner_check(ISSUE "--output web.tar --force --user 77", 0, "");
	runner_check(ISSUE "--output web --force --user 77", 0, "");
	CHECK_EQUAL(read_owner("web.tar"), 0);
	CHECK_EQUAL(read_owner("web/client-web.key"), 77);
}

static void key_that_is_certified_again_stays_with_its_user(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");

	begin_case();
	runner_check(ISSUE "--output web --user 1234", 0, "");
	runner_check(ISSUE "--output web --force --key web/client-web.key", 0, "");
	CHECK_EQUAL(read_owner("web/client-web.key"), 1234);
}

static void file_is_replaced_only_with_force(void)
{
	begin_case();
	runner_check(ISSUE "--output web", 0, "");
	runner_check(ISSUE "--output web", 1, "exists; add --force");
	runner_write("web.tar", "other");
	runner_check(ISSUE "--output web.tar", 1, "exists; add --force");
	CHECK_EQUAL(symlink("missing", "link.tar"), 0);
	runner_check(ISSUE "--output link.tar", 1, "exists; add --force");
	runner_check(ISSUE "--output web.pem", 1, "no place for a new key");
	runner_write("web/craton.conf", "own settings");
	runner_check(ISSUE "--output web --force", 0, "");
	CU_ASSERT_STRING_EQUAL(runner_read("web/craton.conf.old"), "own settings");
}

static void key_is_written_through_no_planted_link(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a link away");

	begin_case();
	runner_write("victim", "victim");
	CU_ASSERT_TRUE(mkdir("web", 0755) == 0 &&
	               symlink("../victim", "web/.client-web.1.new") == 0 &&
	               symlink("../victim", "web/client-web.key") == 0);
	CHECK_EQUAL(lchown("web/client-web.key", 1234, 1234), 0);
	runner_check(ISSUE "--output web --force", 1, "chown -h root");

	CHECK_EQUAL(unlink("web/client-web.key"), 0);
	runner_check(ISSUE "--output web --force", 0, "");
	CU_ASSERT_STRING_EQUAL(runner_read("victim"), "victim");
}

/* The limit admits the certificate and the key, but not the saved settings. */
static void failed_write_changes_no_file_and_leaves_no_key_behind(void)
{
	char before[RUNNER_TEXT_SIZE], settings[4000] = "";
	struct rlimit usual;
	begin_case();
	runner_check(ISSUE "--output web", 0, "");
	snprintf(before, sizeof before, "%s", runner_read("web/client-web.pem"));
	runner_write("web/craton.conf", memset(settings, '#', sizeof settings - 1));
	getrlimit(RLIMIT_FSIZE, &usual);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 2000, usual.rlim_max });
	int status = runner_run(ISSUE "--output web --force");
	setrlimit(RLIMIT_FSIZE, &usual);
	CHECK_EQUAL(status, 1);
	CU_ASSERT_STRING_EQUAL(runner_read("web/client-web.pem"), before);
	CU_ASSERT_STRING_EQUAL(runner_list("web/.[!.]*"), "");
}

/* ---- certificates */

static void certificate_has_a_new_key_and_serial_and_cannot_issue(void)
{
	begin_case();
	runner_check(ISSUE "--output web --days 30", 0, "");
	runner_check(ISSUE "--output again", 0, "");
	pki_certificates *first = read_chain("web/client-web.pem"),
			 *second = read_chain("again/client-web.pem"),
			 *root = read_chain("ca/authority.pem");
	X509 *leaf = sk_X509_value(first, 0), *other = sk_X509_value(second, 0);
	CU_ASSERT_NOT_EQUAL(
		ASN1_INTEGER_cmp(X509_get0_serialNumber(leaf), X509_get0_serialNumber(other)), 0);
	CU_ASSERT_FALSE(pki_chain_has_key(first, X509_get0_pubkey(other)));
	CHECK_EQUAL(X509_get_extension_flags(leaf) & (EXFLAG_BCONS | EXFLAG_CA), EXFLAG_BCONS);
	CHECK_EQUAL(X509_get_key_usage(leaf), KU_DIGITAL_SIGNATURE);
	CHECK_EQUAL(ASN1_TIME_cmp_time_t(X509_get0_notAfter(leaf), time(NULL) + (time_t)31 * 86400),
	            -1);
	CHECK_EQUAL(X509_get_pathlen(sk_X509_value(root, 0)), 0);
	pki_certificates_free(first);
	pki_certificates_free(second);
	pki_certificates_free(root);
}

static void given_certificate_must_fit_the_authority_the_identity_and_the_key(void)
{
	begin_case();
	create_authority("foreign");
	runner_check(ISSUE "--output web", 0, "");
	runner_check("certificate issue client:web --authority foreign --output stranger", 0, "");
	runner_check(ISSUE "--output new --certificate stranger/client-web.pem", 1,
	             "one of the cluster's authorities");
	runner_check("certificate issue admin:web --authority ca --output new --certificate "
	             "web/client-web.pem",
	             1, "not for craton:admin:web");
	runner_check(ISSUE
	             "--output new --certificate web/client-web.pem --key stranger/client-web.key",
	             1, "is not for the key");
	runner_write("client-web.key", runner_read("stranger/client-web.key"));
	runner_check(ISSUE "--output web.tar --certificate web/client-web.pem", 0, "");
	CHECK_EQUAL(read_mode_in_archive("web.tar", "client-web.key"), -1);
	CHECK_EQUAL(runner_read_mode("new"), -1);
}

static void weak_or_exposed_key_is_refused(void)
{
	begin_case();
	EVP_PKEY *weak = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "secp256k1");
	CHECK_EQUAL(pki_key_save(weak, "weak.key", NULL), ERR_OK);
	EVP_PKEY_free(weak);
	runner_check(ISSUE "--output web --key weak.key", 1,
	             "weak.key: the key (EC, 256 bits) is too weak");
	CHECK_EQUAL(chmod("ca/authority.key", 0644), 0);
	runner_check(ISSUE "--output web", 1, "others may read it");
}

static void key_of_a_request_is_private_and_stays_until_its_certificate_comes(void)
{
	char key[RUNNER_TEXT_SIZE];
	begin_case();
	CHECK_EQUAL(unlink("ca/authority.key"), 0);
	runner_check(ISSUE "--output web", 1, "--certificate FILE");
	snprintf(key, sizeof key, "%s", runner_read("web/client-web.key"));
	runner_check(ISSUE "--output web", 1, "--certificate FILE");
	CU_ASSERT_STRING_EQUAL(runner_read("web/client-web.key"), key);
	CHECK_EQUAL(runner_read_mode("web/client-web.key"), 0600);
	CHECK_EQUAL(runner_read_mode("web/client-web.csr"), 0644);
}

static void request_is_not_made_for_a_key_that_another_user_has_planted(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");

	begin_case();
	CHECK_EQUAL(unlink("ca/authority.key"), 0);
	CU_ASSERT_TRUE(mkdir("shared", 0) == 0 && chmod("shared", 01777) == 0);
	runner_check(ISSUE "--output shared", 1, "--certificate FILE");
	CHECK_EQUAL(unlink("shared/client-web.csr"), 0);

	CHECK_EQUAL(chown("shared/client-web.key", 1234, 1234), 0);
	runner_check(ISSUE "--output shared", 1, "another user's file");
	CHECK_EQUAL(runner_read_mode("shared/client-web.csr"), -1);

	/* In such a folder, even --user does not vouch for the file. */
	runner_check(ISSUE "--output shared --user 1234", 1, "");
	CHECK_EQUAL(runner_read_mode("shared/client-web.csr"), -1);

	CHECK_EQUAL(chmod("shared", 0755), 0);
	runner_check(ISSUE "--output shared", 1, "");
	CHECK_EQUAL(runner_read_mode("shared/client-web.csr"), -1);
}

static void request_for_another_identity_is_not_handed_on(void)
{
	begin_case();
	CHECK_EQUAL(unlink("ca/authority.key"), 0);
	runner_check("certificate issue client:web2 --authority ca --output .", 1, "");
	runner_check(ISSUE "--output . --csr client-web2.csr", 1, "");
	CHECK_EQUAL(runner_read_mode("client-web.checked.csr"), -1);

	runner_check(ISSUE "--output .", 1, "");
	runner_check(ISSUE "--output . --csr client-web.csr", 1, "");
	CHECK_EQUAL(runner_read_mode("client-web.checked.csr"), 0644);
}

/* ---- refusals */

/* A draft of an interrupted run turns off the check that the certificate's place is free. */
static void failed_rename_is_reported_and_leaves_no_settings(void)
{
	begin_case();
	CU_ASSERT_TRUE(mkdir("web", 0755) == 0 && mkdir("web/client-web.pem", 0755) == 0);
	runner_write("web/.client-web.1.new", "");
	runner_check(ISSUE "--output web", 1, "client-web.pem: cannot be written");
	CU_ASSERT_STRING_EQUAL(runner_list("web/*"), "web/client-web.pem");

	CHECK_EQUAL(rmdir("web/client-web.pem"), 0);
	runner_check(ISSUE "--output web", 0, "");
}

static void wrong_options_issue_nothing(void)
{
	begin_case();
	runner_check(ISSUE "--output web --days 1 --lifetime 1d", 1, "does not go with --lifetime");
	runner_check(ISSUE "--output web --days 1 --certificate x", 1, "has its own dates");
	runner_check(ISSUE "--output web --days 0", 1, "from 1 to 36500");
	runner_check(ISSUE "--output web --days 36501", 1, "from 1 to 36500");
	runner_check(ISSUE "--output web --lifetime 0s", 1, "up to 36500d");
	runner_check(ISSUE "--output web --lifetime 36501d", 1, "up to 36500d");
	runner_check(ISSUE "--output web -c absent.conf", 1, "absent.conf");
	runner_check("certificate issue web --output web", 1, "is no identity");
	runner_check("client add --output web", 2, "NAME is missing");
	runner_check("certificate renew --strict", 2, "--strict needs --due");
	runner_check("certificate renew --due --output web", 2, "give only one of");
	CHECK_EQUAL(runner_read_mode("web"), -1);

	runner_check(ISSUE "--output web --lifetime 1d", 0, "");
}

static void sign_command_needs_valid_syntax_and_a_program(void)
{
	struct complaint why = { "" };
	begin_case();
	runner_write("sign", "touch signed\n");
	CHECK_EQUAL(renew_check_sign_command("./sign 'web'", &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "cannot run it"));

	CHECK_EQUAL(renew_check_sign_command("sh sign 'web", &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "cannot parse"));
	CHECK_EQUAL(renew_check_sign_command("sh sign 'web'", &why), ERR_OK);
	CHECK_EQUAL(runner_read_mode("signed"), -1);
}

#define ENCRYPT "authority encrypt --authority ca --new-passphrase-file phrase"

static void encryption_fails_without_a_key_file(void)
{
	begin_case();
	runner_write("phrase", "two words\n");
	CHECK_EQUAL(rename("ca/authority.key", "real.key"), 0);
	runner_check(ENCRYPT, 1, "has no key to encrypt");
	CHECK_EQUAL(mkdir("ca/authority.key", 0700), 0);
	runner_check(ENCRYPT, 1, "is not a regular file");

	CU_ASSERT_TRUE(rmdir("ca/authority.key") == 0 &&
	               rename("real.key", "ca/authority.key") == 0);
	runner_check(ENCRYPT, 0, "Encrypted");
}

static void root_does_not_encrypt_the_key_of_another_user(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");

	begin_case();
	runner_write("phrase", "two words\n");
	CHECK_EQUAL(chown("ca/authority.key", 1234, 0), 0);
	runner_check(ENCRYPT, 1, "run the command as the key's owner");
	CU_ASSERT_PTR_NULL(strstr(runner_read("ca/authority.key"), "ENCRYPTED"));
}

/* That release was killed after it had renamed the certificate. */
static void half_swap_of_release_0_5_0_is_completed_without_force(void)
{
	begin_case();
	runner_check(ISSUE "--output web", 0, "");
	CHECK_EQUAL(rename("web/client-web.key", "web/.client-web.1.new"), 0);
	CHECK_EQUAL(rename("web/authority.pem", "web/.client-web.2.new"), 0);

	runner_check(ISSUE "--output web", 0, "");
	CU_ASSERT_STRING_EQUAL(runner_list("web/*"), FILES);
	CU_ASSERT_STRING_EQUAL(runner_list("web/.[!.]*"), "");
	runner_check(ISSUE "--output web", 1, "exists; add --force");
}

static void next_authority_key_gets_the_place_and_mode_of_a_linked_one(void)
{
	struct authority_files files;
	struct changeover changeover;
	pki_certificates *next = NULL;
	begin_case();
	CU_ASSERT_TRUE(mkdir("safe", 0700) == 0 && rename("ca/authority.key", "safe/key") == 0);
	CU_ASSERT_TRUE(chmod("safe/key", 0400) == 0 &&
	               symlink("../safe/key", "ca/authority.key") == 0);

	CHECK_EQUAL(authority_locate("ca", &files, NULL), ERR_OK);
	CHECK_EQUAL(changeover_open(&files, NULL, &changeover, NULL), ERR_OK);
	CHECK_EQUAL(changeover_prepare(&changeover, NULL, &next, NULL), ERR_OK);
	CHECK_EQUAL(changeover_begin(&changeover, next, NULL), ERR_OK);
	pki_certificates_free(next);
	changeover_close(&changeover);

	CHECK_EQUAL(runner_read_mode(runner_list("safe/authority-*.key")), 0400);
	runner_check(ISSUE "--output web", 0, "");
}

TESTS_WITH("cli: issue", NULL, runner_leave_folder,
           SAY(only_the_owner_can_read_a_key_or_change_a_file),
           SAY(replaced_key_keeps_its_owner_and_gets_no_wider_mode),
           SAY(file_is_replaced_only_with_force), SAY(key_is_written_through_no_planted_link),
           SAY(failed_write_changes_no_file_and_leaves_no_key_behind),
           SAY(certificate_has_a_new_key_and_serial_and_cannot_issue),
           SAY(given_certificate_must_fit_the_authority_the_identity_and_the_key),
           SAY(weak_or_exposed_key_is_refused),
           SAY(new_key_replaces_another_users_file_only_with_user),
           SAY(key_that_is_certified_again_stays_with_its_user),
           SAY(request_for_another_identity_is_not_handed_on),
           SAY(request_is_not_made_for_a_key_that_another_user_has_planted),
           SAY(key_of_a_request_is_private_and_stays_until_its_certificate_comes),
           SAY(failed_rename_is_reported_and_leaves_no_settings), SAY(wrong_options_issue_nothing),
           SAY(sign_command_needs_valid_syntax_and_a_program),
           SAY(encryption_fails_without_a_key_file),
           SAY(root_does_not_encrypt_the_key_of_another_user),
           SAY(half_swap_of_release_0_5_0_is_completed_without_force),
           SAY(next_authority_key_gets_the_place_and_mode_of_a_linked_one))
