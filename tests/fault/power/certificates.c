/* The certificates and keys that `craton` writes, across a power failure and across a failed sync.
 * Each is the old or the new one, whole; after status 0 it is the new one. */
#include "common/base/path.h"
#include "tools/cli/certificate/changeover.h"
#include "tests/check.h"
#include "common/wire/client_config_search.h"
#include "tools/cli/install/install_private.h"
#include "tests/fault/power/command_scenario.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/cli/fake_renewal.h"
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- the authority's folder */

static struct authority_files files;
static struct authority first; /* as the scenario has prepared it */

/* The settings name no certificate that exists, so no cluster is asked. */
static void prepare_no_authority(void)
{
	command_enter_root(
		"[member a]\naddress = a.invalid:7411\n[tls]\nauthority = missing\ncertificate "
		"= missing\nkey = missing\n");
	REQUIRE_OK(authority_locate("ca", &files, &scenario_complaint));
}

static void prepare_authority(void)
{
	prepare_no_authority();
	authority_close(&first);
	REQUIRE_OK(authority_create(&files, NULL, &first, &scenario_complaint));
}

static void create_authority(void)
{
	struct authority authority;
	scenario_acknowledge(authority_create(&files, NULL, &authority, NULL) == ERR_OK);
}

static void check_created(unsigned acknowledged)
{
	struct authority authority;
	CHECK_EQUAL(
		(acknowledged ? authority_open : authority_create)(&files, NULL, &authority, NULL),
		ERR_OK);
	authority_close(&authority);
}

static void authority_survives_or_can_be_created_again(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_no_authority,
	                                                 .work = create_authority,
	                                                 .check = check_created });
}

enum change { CHANGE_PREPARE, CHANGE_ADD, CHANGE_REMOVE_OLD, CHANGE_REMOVE_NEXT };

/* The folder's part of `craton authority add` and `remove`. */
static bool change_folder(enum change change)
{
	struct changeover changeover;
	pki_certificates *next = NULL;
	enum err err = changeover_open(&files, NULL, &changeover, NULL);
	if (err == ERR_OK && change != CHANGE_REMOVE_OLD)
		err = changeover_prepare(&changeover, NULL, &next, NULL);
	if (err == ERR_OK && change == CHANGE_ADD)
		err = changeover_begin(&changeover, next, NULL);
	if (err == ERR_OK &&
	    (change == CHANGE_REMOVE_NEXT || (change == CHANGE_REMOVE_OLD && changeover.old)))
		err = changeover_remove(&changeover, next ? next : changeover.old, NULL);
	pki_certificates_free(next);
	changeover_close(&changeover);
	return err == ERR_OK;
}

/* The new key issues, and the old one is kept in `kept_pattern`. */
static void check_changed(int trusted_count, const char *kept_pattern)
{
	struct authority now;
	EVP_PKEY *kept = NULL;
	CU_ASSERT_EQUAL_FATAL(authority_open(&files, NULL, &now, NULL), ERR_OK);
	CHECK_EQUAL(sk_X509_num(now.trusted), trusted_count);
	CHECK_EQUAL(EVP_PKEY_eq(now.key, first.key), 0);
	CU_ASSERT_TRUE(pki_key_load(runner_list(kept_pattern), NULL, &kept, NULL) == ERR_OK &&
	               EVP_PKEY_eq(kept, first.key) == 1);
	EVP_PKEY_free(kept);
	authority_close(&now);
}

static void add_authority(void)
{
	scenario_acknowledge(change_folder(CHANGE_ADD));
}

static void check_added(unsigned acknowledged)
{
	CU_ASSERT_TRUE(acknowledged || change_folder(CHANGE_ADD));
	check_changed(2, "ca/previous-authority.key");
	CU_ASSERT_STRING_EQUAL(runner_list("ca/*.pem"),
	                       "ca/authority.pem ca/previous-authority.pem");
}

static void added_authority_survives_or_can_be_added_again(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_authority,
	                                                 .work = add_authority,
	                                                 .check = check_added });
}

static void prepare_change(void)
{
	prepare_authority();
	REQUIRE(change_folder(CHANGE_ADD));
}

static void remove_old_authority(void)
{
	REQUIRE(freopen("/dev/null", "w", stdout));
	scenario_acknowledge(change_folder(CHANGE_REMOVE_OLD));
}

static void check_removed(unsigned acknowledged)
{
	CU_ASSERT_TRUE(acknowledged || change_folder(CHANGE_REMOVE_OLD));
	check_changed(1, "ca/withdrawn-*.key");
	CU_ASSERT_STRING_EQUAL(runner_list("ca/*.pem"), "ca/authority.pem");
}

static void finished_change_of_authority_does_not_come_back(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_change,
	                                                 .work = remove_old_authority,
	                                                 .check = check_removed });
}

static void prepare_interrupted_change(void)
{
	prepare_authority();
	REQUIRE(change_folder(CHANGE_PREPARE));
}

static void remove_next_authority(void)
{
	scenario_acknowledge(change_folder(CHANGE_REMOVE_NEXT));
}

static void check_withdrawn(unsigned acknowledged)
{
	CHECK_EQUAL(acknowledged, 1);
	CU_ASSERT_STRING_EQUAL(runner_list("ca/*"), "ca/authority.key ca/authority.pem");
}

static void withdrawn_next_authority_does_not_come_back(void)
{
	scenario_cut_at_end(&(struct scenario){ .prepare = prepare_interrupted_change,
	                                        .work = remove_next_authority,
	                                        .check = check_withdrawn });
}

/* ---- certificates, keys and bundles */

#define ISSUE "certificate issue client:web --authority ca --force --output "

static char old_key[RUNNER_TEXT_SIZE];

/* The next certificate comes from an authority that the client does not know yet. */
static void prepare_issued(void)
{
	prepare_authority();
	REQUIRE(runner_run(ISSUE "web") == 0 && change_folder(CHANGE_ADD));
	snprintf(old_key, sizeof old_key, "%s", runner_read("web/client-web.key"));
}

static void check_pair(void)
{
	struct tls *tls = NULL;
	CHECK_EQUAL(tls_create("web/authority.pem", "web/client-web.pem", "web/client-web.key",
	                       NULL, &tls, NULL),
	            ERR_OK);
	tls_destroy(tls);
}

static void check_renewed(unsigned acknowledged)
{
	check_pair();
	if (acknowledged)
		CU_ASSERT_STRING_NOT_EQUAL(runner_read("web/client-web.key"), old_key);
}

static void replaced_key_and_certificate_are_old_or_new(void)
{
	command_run_everywhere(ISSUE "web", &(struct scenario){ .prepare = prepare_issued,
	                                                        .work = command_run_words,
	                                                        .check = check_renewed });
}

static void check_new_folder(unsigned acknowledged)
{
	CHECK_EQUAL(acknowledged, 1);
	check_pair();
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("web/craton.conf"), "key = client-web.key\n"));
}

static void new_folder_survives_with_all_files(void)
{
	command_words = ISSUE "web";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_authority,
	                                      .work = command_run_words,
	                                      .check = check_new_folder },
	                  POWER_NOTHING);
}

static void prepare_bundle(void)
{
	prepare_authority();
	runner_write("web.tar", "old");
}

static void check_bundle(unsigned acknowledged)
{
	if (acknowledged || strcmp(runner_read("web.tar"), "old") != 0)
		/* the first name in the archive */
		CU_ASSERT_STRING_EQUAL(runner_read("web.tar"), "client-web.pem");
}

static void bundle_is_old_or_new(void)
{
	command_run_everywhere(ISSUE "web.tar", &(struct scenario){ .prepare = prepare_bundle,
	                                                            .work = command_run_words,
	                                                            .check = check_bundle });
}

static void prepare_company(void)
{
	prepare_authority();
	REQUIRE(unlink(files.key) == 0);
}

static void hand_out_request(void)
{
	runner_run(ISSUE ".");
	scenario_acknowledge(strstr(runner_printed, "--certificate FILE") != NULL);
}

static void check_request(unsigned acknowledged)
{
	if (!acknowledged && command_measure_file("client-web.csr") < 0)
		return;
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("client-web.csr"), "END CERTIFICATE REQUEST"));
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("client-web.key"), "END PRIVATE KEY"));
}

static void signing_request_survives_only_with_its_key(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_company,
	                                                 .work = hand_out_request,
	                                                 .check = check_request });
}

/* ---- an installed client */

#define INSTALL "client install web.tar --folder web --server"

/* No node listens on the port, so the doctor ends at once. */
static void prepare_archive(void)
{
	static int port;
	if (!port)
		port = reserve_port();

	prepare_authority();
	struct path settings = path_format("[member a]\naddress = 127.0.0.1:%d\n[tls]\nauthority = "
	                                   "missing\ncertificate = missing\nkey = missing\n",
	                                   port);
	runner_write("../conf", settings.text);
	REQUIRE(runner_run(ISSUE "web.tar") == 0);
}

static bool run_install(const char *words)
{
	runner_run(words);
	return strstr(runner_printed, "the client is installed") != NULL;
}

static void install_client(void)
{
	scenario_acknowledge(run_install(command_words));
}

static void check_whole_or_missing(unsigned acknowledged)
{
	if (!acknowledged && path_is_absent("web"))
		CU_ASSERT_TRUE(run_install(INSTALL));

	check_pair();
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("web/craton.conf"), "wait = 5m\n"));
	CU_ASSERT_STRING_EQUAL(runner_list(".craton*"), "");
}

static void installed_client_is_whole_or_missing(void)
{
	command_run_everywhere(INSTALL, &(struct scenario){ .prepare = prepare_archive,
	                                                    .work = install_client,
	                                                    .check = check_whole_or_missing });
}

/* The installed files and the archive are of different authorities. */
static void prepare_replacement(void)
{
	prepare_archive();
	REQUIRE(runner_run(ISSUE "web") == 0 && rename("ca", "old-ca") == 0);
	snprintf(old_key, sizeof old_key, "%s", runner_read("web/client-web.key"));
	prepare_archive();
}

static void replaced_client_works_at_every_moment(void)
{
	command_run_everywhere(INSTALL " --replace",
	                       &(struct scenario){ .prepare = prepare_replacement,
	                                           .work = install_client,
	                                           .check = check_renewed });
}

/* ---- a renewed certificate */

#define RENEW "client renew -c web/craton.conf"

static void prepare_answer(void)
{
	command_enter_root("");
	fake_renewal_begin(path_format("%s.socket", scenario_root).text);
	REQUIRE(fake_renewal_run(RENEW) == 0 &&
	        fake_renewal_run("certificate renew --due -c admin.conf --authority ca") == 0);
}

static void install_answer(void)
{
	scenario_acknowledge(fake_renewal_run(RENEW) == 0);
}

/* The files work at once, and the next run completes the renewal. */
static void check_installed(unsigned acknowledged)
{
	struct tls *tls = NULL;
	CU_ASSERT_EQUAL_FATAL(
		tls_create("web/authority.pem", "web/web.pem", "web/web.key", NULL, &tls, NULL),
		ERR_OK);
	bool is_new = tls_seconds_left(tls) > 50 * FAKE_DAY_S;
	tls_destroy(tls);
	CU_ASSERT_TRUE(is_new || !acknowledged);
	if (!is_new)
		CHECK_EQUAL(fake_renewal_run(RENEW) == 0 &&
		                    strstr(runner_printed, "client:web renewed"),
		            true);
}

static void renewed_key_and_certificate_are_a_pair_at_every_moment(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_answer,
	                                                 .work = install_answer,
	                                                 .check = check_installed });
	fake_renewal_end();
}

static void tear_down(void)
{
	authority_close(&first);
	command_tear_down();
}

/* ---- an installed client beside others */

static const char *expected_mark;

/* The whole command would also switch on this host's timer for a client in the system's folder. */
static void install_in_system(void)
{
	static struct path system_file;
	system_file = path_absolute("etc/craton.conf");
	config_system_file = system_file.text;
	unsetenv("CRATON_CONF");
	unsetenv("XDG_CONFIG_HOME");

	struct client_install job = { .options = &(struct options){ .folder = "etc/web" },
		                      .complaint = &scenario_complaint,
		                      .user = geteuid(),
		                      .group = (gid_t)-1 };
	struct bytes archive = { runner_read("web.tar"), (size_t)command_measure_file("web.tar") };
	REQUIRE_OK(client_archive_parse(archive, "web.tar", &job.archive, job.complaint));
	REQUIRE_OK(install_choose_folder(&job));
	scenario_acknowledge(install_create_folder(&job) == ERR_OK);
}

static void check_default_mark(unsigned acknowledged)
{
	if (acknowledged || !path_is_absent("etc/web"))
		CU_ASSERT_STRING_EQUAL(runner_list("etc/*/default"), expected_mark);
}

static void first_client_is_installed_only_with_its_default_mark(void)
{
	expected_mark = "etc/web/default";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_archive,
	                                            .work = install_in_system,
	                                            .check = check_default_mark });
}

static void prepare_earlier_client(void)
{
	prepare_archive();
	REQUIRE(runner_run(ISSUE "etc/old") == 0);
}

static void second_client_is_installed_only_after_the_first_is_marked(void)
{
	expected_mark = "etc/old/default";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_earlier_client,
	                                            .work = install_in_system,
	                                            .check = check_default_mark });
}

static void check_listing(unsigned acknowledged)
{
	const char *expected = acknowledged ? "[client web]" : "[tls]";
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("etc/old/craton.conf"), expected));
}

static void listing_is_not_reported_after_a_failed_sync(void)
{
	command_words = INSTALL " --add-to etc/old";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_earlier_client,
	                                            .work = install_client,
	                                            .check = check_listing });
}

/* ---- the copy of a signing request, and an encrypted key */

static void prepare_given_request(void)
{
	prepare_company();
	runner_check(ISSUE ".", 1, "--certificate FILE");
}

static void hand_out_copy(void)
{
	runner_run(ISSUE ". --csr client-web.csr");
	scenario_acknowledge(strstr(runner_printed, "--certificate FILE") != NULL);
}

static void check_copy(unsigned acknowledged)
{
	if (acknowledged)
		CU_ASSERT_STRING_EQUAL(runner_read("client-web.checked.csr"),
		                       runner_read("client-web.csr"));
}

static void checked_request_is_not_handed_out_after_a_failed_sync(void)
{
	scenario_fail_each_sync(&(struct scenario){
		.prepare = prepare_given_request, .work = hand_out_copy, .check = check_copy });
}

static void prepare_passphrase(void)
{
	prepare_authority();
	runner_write("phrase", "two words\n");
}

static void check_encrypted(unsigned acknowledged)
{
	const char *expected = acknowledged ? "END ENCRYPTED PRIVATE KEY" : "-----END ";
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read(files.key), expected));
}

static void encryption_is_not_reported_after_a_failed_sync(void)
{
	command_words = "authority encrypt --authority ca --new-passphrase-file phrase";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_passphrase,
	                                            .work = command_run_words,
	                                            .check = check_encrypted });
}

TESTS_WITH("power: certificates", scenario_set_up, tear_down,
           SAY(authority_survives_or_can_be_created_again),
           SAY(added_authority_survives_or_can_be_added_again),
           SAY(finished_change_of_authority_does_not_come_back),
           SAY(withdrawn_next_authority_does_not_come_back),
           SAY(replaced_key_and_certificate_are_old_or_new),
           SAY(renewed_key_and_certificate_are_a_pair_at_every_moment),
           SAY(new_folder_survives_with_all_files), SAY(bundle_is_old_or_new),
           SAY(signing_request_survives_only_with_its_key),
           SAY(installed_client_is_whole_or_missing), SAY(replaced_client_works_at_every_moment),
           SAY(first_client_is_installed_only_with_its_default_mark),
           SAY(second_client_is_installed_only_after_the_first_is_marked),
           SAY(listing_is_not_reported_after_a_failed_sync),
           SAY(checked_request_is_not_handed_out_after_a_failed_sync),
           SAY(encryption_is_not_reported_after_a_failed_sync))
