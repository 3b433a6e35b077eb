/* The files that `craton` writes, across a power failure and across a failed sync. Each is the old
 * or the new one, whole; after status 0 it is the new one. */
#include "common/base/path.h"
#include "tools/cli/backup/backup_file.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/debug/archive.h"
#include "tests/check.h"
#include "tests/power/scenario.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/cli/fake_renewal.h"
#include "tests/unit/cli/fake_slot.h"
#include "tests/unit/cli/fake_trail.h"
#include "tests/unit/cli/runner.h"
#include <sys/stat.h>
#include <unistd.h>

#define SECRET "the database's password"

static const char *command; /* the words that run_command runs */

/* The current folder is the one that loses power. The settings and the socket lie beside it. */
static void enter_root(const char *settings)
{
	REQUIRE(chdir(scenario_root) == 0);
	runner_write("../conf", settings);
	setenv("CRATON_ADMIN_CONF", "../conf", 1);
	setenv("CRATON_CONF", "../conf", 1);
	setenv("HOME", scenario_root, 1);
}

static void enter_root_with_socket(void)
{
	char settings[PATH_MAX + 64];
	snprintf(settings, sizeof settings,
	         "[member a]\naddress = unix:%s.socket\n[slot]\nid = 1\n", scenario_root);
	enter_root(settings);
}

static void run_command(void)
{
	scenario_acknowledge(runner_run(command) == 0);
}

static void run_everywhere(const char *words, const struct scenario *scenario)
{
	command = words;
	scenario_cut_everywhere(scenario);
	scenario_fail_each_sync(scenario);
}

static off_t measure_file(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? status.st_size : -1;
}

/* ---- wrapped files and escrow files */

static void prepare_slot(void)
{
	enter_root_with_socket();
	fake_slot_reset();
	setenv("CRATON_PIN", "1234", 1);
	runner_write("plain", SECRET);
	runner_write_recipient("recipient", 1);
}

/* Version 1 has wrapped the file, and version 2 is the newest. */
static void prepare_old_file(void)
{
	prepare_slot();
	REQUIRE(runner_run("key create master") == 0 &&
	        runner_run("key wrap master <plain >wrapped") == 0 &&
	        runner_run("key rotate master") == 0);
}

/* The shell has emptied a redirected file, so only its state after status 0 is the command's. */
static void check_wrapped_output(unsigned acknowledged)
{
	if (acknowledged)
		runner_check("key unwrap <output", 0, SECRET);
}

static void check_unwrapped_output(unsigned acknowledged)
{
	if (acknowledged)
		CU_ASSERT_STRING_EQUAL(runner_read("output"), SECRET);
}

static void output_of_wrap_and_unwrap_survives(void)
{
	run_everywhere("key wrap master <plain >output",
	               &(struct scenario){ .prepare = prepare_old_file,
	                                   .work = run_command,
	                                   .check = check_wrapped_output });
	command = "key unwrap <wrapped >output";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_old_file,
	                                      .work = run_command,
	                                      .check = check_unwrapped_output },
	                  POWER_NOTHING);
}

/* Both a restore, which loses version 2, and the destruction of version 1 leave a file that
 * opens. */
static void check_rewrapped(unsigned acknowledged)
{
	fake_slot->objects[2].is_destroyed = true;
	if (runner_run("key unwrap <wrapped") != 0)
		runner_check("key unwrap <wrapped.earlier", 0, SECRET);
	fake_slot->objects[2].is_destroyed = false;
	fake_slot->objects[1].is_destroyed = acknowledged;
	runner_check("key unwrap <wrapped", 0, SECRET);
}

static void rewrapped_file_is_whole_and_then_needs_no_old_version(void)
{
	run_everywhere("key rewrap master wrapped", &(struct scenario){ .prepare = prepare_old_file,
	                                                                .work = run_command,
	                                                                .check = check_rewrapped });
}

static bool has_seen_only_first_rename;

static void look_for_first_rename(unsigned acknowledged)
{
	(void)acknowledged;
	has_seen_only_first_rename |= measure_file("wrapped.earlier") > 0 &&
	                              strstr(scenario_read("wrapped"), " 636b00000001") != NULL;
}

/* A real file system may keep only the second of two unsynced renames, but the simulated one never
 * does. So this test looks for the sync between them: one of the failures must leave the earlier
 * envelope beside a file that still has version 1. */
static void earlier_envelope_is_durable_before_its_file_is_replaced(void)
{
	command = "key rewrap master wrapped";
	scenario_fail_each_sync(&(struct scenario){
		.prepare = prepare_old_file, .work = run_command, .check = look_for_first_rename });
	CU_ASSERT_TRUE(has_seen_only_first_rename);
}

static void rewrap_that_finds_the_work_of_a_killed_run_syncs_it(void)
{
	command = "key rewrap master wrapped";
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_old_file,
	                                            .work = run_command,
	                                            .restart = run_command,
	                                            .check = check_rewrapped });
}

/* The cluster does not lose power with this host. */
static void check_escrow(unsigned acknowledged)
{
	const char *path = runner_list("escrow/*.escrow");
	CHECK_EQUAL(fake_slot_count_stored(), acknowledged);
	if (*path || fake_slot_count_stored())
		CHECK_EQUAL(measure_file(path), 256);
	if (fake_slot_count_stored())
		CHECK_EQUAL(memcmp(runner_read(path),
		                   fake_slot_get(fake_slot->count, CKA_VALUE)->value,
		                   FAKE_KEY_SIZE),
		            0);
}

static void key_is_stored_only_when_its_escrow_file_survives(void)
{
	run_everywhere("key create master --escrow recipient --folder escrow",
	               &(struct scenario){ .prepare = prepare_slot,
	                                   .work = run_command,
	                                   .check = check_escrow });
}

/* ---- audit exports and heads */

#define EXPORT "audit export --head heads/head --output exports/trail"

/* The node runs only during a command, so that no thread is alive at a fork. */
static int run_with_node(const char *words)
{
	char path[PATH_MAX + 8];
	snprintf(path, sizeof path, "%s.socket", scenario_root);
	unlink(path);
	struct fake_node *node = fake_node_start("a", path, answer_from_trail, &trail.pages[0]);
	int status = runner_run(words);
	fake_node_stop(node);
	return status;
}

static void run_audit_command(void)
{
	scenario_acknowledge(run_with_node(command) == 0);
}

/* Head and export have a folder each, so that the sync of one does not cover the other. */
static void prepare_trail(void)
{
	enter_root_with_socket();
	REQUIRE(mkdir("heads", 0700) == 0 && mkdir("exports", 0700) == 0);
	memset(&trail, 0, sizeof trail);
	append_pairs(6);
}

static void prepare_earlier_export(void)
{
	prepare_trail();
	REQUIRE(run_with_node(EXPORT) == 0);
	append_pairs(6);
}

/* An export is appended to, so its end may be damaged. But it has all that the head counts, and the
 * next run completes it. Only a hole makes that run ask for a new file. */
static void check_export(unsigned acknowledged)
{
	char expected[64];
	snprintf(expected, sizeof expected, "uses: records 1 to %u match the head",
	         (unsigned)trail.last[USES]);
	bool has_hole = measure_file("exports/trail") > (off_t)strlen(runner_read("exports/trail"));
	const char *size = strstr(runner_read("heads/head"), "\"output_size\":");
	if (size)
		CU_ASSERT_TRUE(strtoul(strchr(size, ':') + 1, NULL, 10) <=
		                       strlen(runner_read("exports/trail")) &&
		               measure_file("exports/trail") > 0);
	if (!acknowledged && run_with_node(EXPORT) != 0) {
		CU_ASSERT_TRUE(has_hole && strstr(runner_printed, "export to a new file"));
		return;
	}
	runner_check("audit verify exports/trail --head heads/head", 0, expected);
}

static void first_export_loses_and_repeats_no_record(void)
{
	run_everywhere(EXPORT, &(struct scenario){ .prepare = prepare_trail,
	                                           .work = run_audit_command,
	                                           .check = check_export });
}

static void continued_export_loses_and_repeats_no_record(void)
{
	run_everywhere(EXPORT, &(struct scenario){ .prepare = prepare_earlier_export,
	                                           .work = run_audit_command,
	                                           .check = check_export });
}

static void export_that_adopts_the_file_of_a_killed_run_syncs_it(void)
{
	command = EXPORT;
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_trail,
	                                            .work = run_audit_command,
	                                            .restart = run_audit_command,
	                                            .check = check_export });
}

static void check_redirected_export(unsigned acknowledged)
{
	if (acknowledged || measure_file("heads/head") >= 0)
		runner_check("audit verify exports/trail --head heads/head", 0,
		             "uses: records 1 to 6 match the head");
}

static void redirected_export_survives_if_its_head_does(void)
{
	command = "audit export --head heads/head >exports/trail";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_trail,
	                                      .work = run_audit_command,
	                                      .check = check_redirected_export },
	                  POWER_NOTHING);
}

static void check_printed_head(unsigned acknowledged)
{
	if (acknowledged)
		runner_check("audit verify exports/trail --head printed", 0,
		             "uses: records 1 to 6 match the head");
}

static void prepare_export(void)
{
	prepare_trail();
	REQUIRE(run_with_node(EXPORT) == 0);
}

static void printed_head_survives(void)
{
	command = "audit head >printed";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_export,
	                                            .work = run_audit_command,
	                                            .check = check_printed_head });
}

/* ---- backups and the archive of `craton debug`; files.c and daemons cut the power during a
 * backup */

static void prepare_file(void)
{
	enter_root("");
	runner_write("file", "old");
}

static void check_file(unsigned acknowledged)
{
	if (acknowledged || strcmp(runner_read("file"), "old") != 0)
		CHECK_EQUAL(measure_file("file"), 1024);
}

static void save_backup(void)
{
	static const char data[1024];
	struct backup_file file;
	REQUIRE_OK(backup_file_open("file", true, &file, &scenario_complaint));
	REQUIRE_OK(backup_file_add(&file, data, sizeof data, &scenario_complaint));
	scenario_acknowledge(backup_file_complete(&file, NULL) == ERR_OK);
}

static void backup_is_not_reported_after_a_failed_sync(void)
{
	scenario_fail_each_sync(&(struct scenario){
		.prepare = prepare_file, .work = save_backup, .check = check_file });
}

static void write_empty_archive(void)
{
	static struct debug_archive archive;
	archive.redactor = redactor_create();
	scenario_acknowledge(archive_write(&archive, "file", NULL) == ERR_OK);
}

static void debug_archive_is_old_or_new(void)
{
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_file,
	                                         .work = write_empty_archive,
	                                         .check = check_file });
}

/* ---- the authority's folder */

static struct authority_files files;
static struct authority first; /* as the scenario has prepared it */

/* The settings name no certificate that exists, so no cluster is asked. */
static void prepare_no_authority(void)
{
	enter_root("[member a]\naddress = a.invalid:7411\n[tls]\nauthority = missing\ncertificate "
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
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_no_authority,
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
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_authority,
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
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_change,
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

static void prepare_issued(void)
{
	prepare_authority();
	REQUIRE(runner_run(ISSUE "web") == 0);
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
	run_everywhere(ISSUE "web", &(struct scenario){ .prepare = prepare_issued,
	                                                .work = run_command,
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
	command = ISSUE "web";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_authority,
	                                      .work = run_command,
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
	run_everywhere(ISSUE "web.tar", &(struct scenario){ .prepare = prepare_bundle,
	                                                    .work = run_command,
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
	if (!acknowledged && measure_file("client-web.csr") < 0)
		return;
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("client-web.csr"), "END CERTIFICATE REQUEST"));
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("client-web.key"), "END PRIVATE KEY"));
}

static void signing_request_survives_only_with_its_key(void)
{
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_company,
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
	scenario_acknowledge(run_install(command));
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
	run_everywhere(INSTALL, &(struct scenario){ .prepare = prepare_archive,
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
	run_everywhere(INSTALL " --replace", &(struct scenario){ .prepare = prepare_replacement,
	                                                         .work = install_client,
	                                                         .check = check_renewed });
}

/* ---- a renewed certificate */

#define RENEW "client renew -c web/craton.conf"

static void prepare_answer(void)
{
	enter_root("");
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
	run_everywhere(NULL, &(struct scenario){ .prepare = prepare_answer,
	                                         .work = install_answer,
	                                         .check = check_installed });
	fake_renewal_end();
}

static void tear_down(void)
{
	authority_close(&first);
	REQUIRE(chdir("/") == 0);
	scenario_tear_down();
}

TESTS_WITH("power: commands", scenario_set_up, tear_down, SAY(output_of_wrap_and_unwrap_survives),
           SAY(rewrapped_file_is_whole_and_then_needs_no_old_version),
           SAY(earlier_envelope_is_durable_before_its_file_is_replaced),
           SAY(rewrap_that_finds_the_work_of_a_killed_run_syncs_it),
           SAY(key_is_stored_only_when_its_escrow_file_survives),
           SAY(first_export_loses_and_repeats_no_record),
           SAY(continued_export_loses_and_repeats_no_record),
           SAY(export_that_adopts_the_file_of_a_killed_run_syncs_it),
           SAY(redirected_export_survives_if_its_head_does), SAY(printed_head_survives),
           SAY(backup_is_not_reported_after_a_failed_sync), SAY(debug_archive_is_old_or_new),
           SAY(authority_survives_or_can_be_created_again),
           SAY(added_authority_survives_or_can_be_added_again),
           SAY(finished_change_of_authority_does_not_come_back),
           SAY(withdrawn_next_authority_does_not_come_back),
           SAY(replaced_key_and_certificate_are_old_or_new),
           SAY(renewed_key_and_certificate_are_a_pair_at_every_moment),
           SAY(new_folder_survives_with_all_files), SAY(bundle_is_old_or_new),
           SAY(signing_request_survives_only_with_its_key),
           SAY(installed_client_is_whole_or_missing), SAY(replaced_client_works_at_every_moment))
