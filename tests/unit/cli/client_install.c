/* The checks of a client's archive and of its installation, and the choice among installed clients.
 */
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/wire/client_config_search.h"
#include "tests/check.h"
#include "common/pki/csr.h"
#include "tests/support/reserved_port.h"
#include "tests/support/skipping_clock.h"
#include "tests/unit/cli/fake_renewal.h"
#include "tests/unit/cli/runner.h"
#include "tools/cli/install/client_archive.h"
#include "tools/cli/install/install_private.h"
#include <fcntl.h>
#include <openssl/evp.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define MEMBER "[member a]\naddress = a.invalid:7400\n"
#define TLS "[tls]\nauthority = authority.pem\ncertificate = web.pem\nkey = "
#define SETTINGS MEMBER TLS "web.key\n"

static struct complaint complaint;

static void check_complaint(const char *expected)
{
	if (!strstr(complaint.text, expected))
		CU_ASSERT_STRING_EQUAL(complaint.text, expected);
}

/* ---- archives */

static struct buf pack_copies(const struct tar_file *file, size_t count)
{
	struct buf data;
	buf_init(&data, CLIENT_ARCHIVE_SIZE_MAX);
	for (size_t i = 0; i < count; i++)
		tar_add_file(&data, file);
	tar_add_end(&data);
	return data;
}

static struct buf pack_text(const char *name, const char *text)
{
	return pack_copies(&(struct tar_file){ .name = name, .content = { text, strlen(text) } },
	                   1);
}

static void check_refused(struct buf data, const char *expected)
{
	struct client_archive archive;
	struct bytes bytes = { data.data, data.size };
	CU_ASSERT_NOT_EQUAL(client_archive_parse(bytes, "web.tar", &archive, &complaint), ERR_OK);
	check_complaint(expected);

	client_archive_finish(&archive);
	buf_finish(&data);
}

static void settings_name_only_files_of_their_folder(void)
{
	check_refused(pack_text("craton.conf", SETTINGS), "it has no authority.pem");
	check_refused(pack_text("craton.conf", MEMBER TLS "/srv/a.key\n"), "own folder");
	check_refused(pack_text("craton.conf", MEMBER TLS "../a/node-a.key\n"), "own folder");
	check_refused(pack_text("craton.conf", MEMBER TLS "craton.conf\n"), "own folder");
	check_refused(pack_text("craton.conf", MEMBER TLS "authority.pem\n"), "twice");
	check_refused(pack_text("craton.conf", MEMBER), "under [tls]");
	check_refused(pack_text("craton.conf", SETTINGS "[client dns]\n"), "[client dns]");
	check_refused(pack_text("craton.conf", SETTINGS "[member b]\naddress = unix:/b\n"),
	              "socket");
}

static void archive_with_paths_is_refused(void)
{
	check_refused(pack_text("../craton.conf", SETTINGS), "in a folder");
	check_refused(pack_text("/craton.conf", SETTINGS), "in a folder");
	check_refused(pack_copies(&(struct tar_file){ .folder = "..", .name = "a" }, 1),
	              "in a folder");
}

static void archive_beyond_the_limits_is_refused(void)
{
	static char large[PKI_CERTIFICATES_SIZE_MAX + 1];
	struct tar_file file = { .name = "file" };
	check_refused(pack_copies(&file, CLIENT_ARCHIVE_FILES_MAX), "no craton.conf");
	check_refused(pack_copies(&file, CLIENT_ARCHIVE_FILES_MAX + 1), "more than 32");

	file.content = (struct bytes){ large, sizeof large };
	check_refused(pack_copies(&file, 1), "larger than 1 MiB");
}

static void damaged_archive_is_refused(void)
{
	struct buf data = pack_text("craton.conf", SETTINGS);
	data.data[0] ^= 1;
	check_refused(data, "damaged");

	for (size_t size = 0; size <= 1024; size += 256) {
		data = pack_text("craton.conf", SETTINGS);
		data.size = size;
		check_refused(data, "cut short");
	}
}

/* ---- the search */

static void write_client(const char *folder)
{
	CHECK_EQUAL(file_make_folder(folder, 0755), ERR_OK);
	runner_write(path_join(folder, "craton.conf").text, SETTINGS);
	runner_write(path_join(folder, "web.key").text, "");
}

static void check_found(uid_t user, enum err expected, const char *expected_file)
{
	char file[PATH_MAX] = "";
	CHECK_EQUAL(config_find_installed(user, NULL, file, &complaint), expected);
	CU_ASSERT_STRING_EQUAL(file, expected_file);
}

static void search_takes_the_only_client_or_the_default(void)
{
	runner_enter_folder();
	config_system_file = "etc/craton.conf";
	write_client("etc/.craton-install");
	check_found(geteuid(), ERR_NOT_FOUND, "");

	write_client("etc/web");
	check_found(geteuid(), ERR_OK, "etc/web/craton.conf");
	check_found(geteuid() + 1, ERR_NOT_FOUND, "");
	check_complaint("(web) belong to other users");

	write_client("etc/dns");
	check_found(geteuid(), ERR_CONFIG, "");
	check_complaint("dns");

	runner_write("etc/dns/default", "");
	check_found(geteuid(), ERR_OK, "etc/dns/craton.conf");
	runner_write("etc/web/default", "");
	check_found(geteuid(), ERR_CONFIG, "");
	CHECK_EQUAL(unlink("etc/dns/default"), 0);
	check_found(geteuid(), ERR_OK, "etc/web/craton.conf");
}

/* ---- the command */

static void issue_files(const char *words)
{
	runner_check(path_format("certificate issue -c conf --authority ca %s", words).text, 0, "");
}

/* Creates an authority, and settings with a port on which no node listens. */
static void create_cluster(void)
{
	struct authority_files files;
	struct authority authority;
	CHECK_EQUAL(authority_locate("ca", &files, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &authority, NULL), ERR_OK);
	authority_close(&authority);

	struct path settings = path_format("[member a]\naddress = 127.0.0.1:%d\n" TLS "web.key\n",
	                                   reserve_port());
	runner_write("conf", settings.text);
}

static void begin_with_client(void)
{
	runner_enter_folder();
	config_system_file = "etc/craton.conf";
	create_cluster();
	issue_files("client:web --output web");
	issue_files("client:web --output web.tar");
}

/* The status is 1, because the doctor finds no node. */
static void check_installed(const char *words)
{
	runner_check(path_format("client install %s", words).text, 1, "the client is installed");
}

static struct path read_client(void)
{
	return path_format("%s%s%s", runner_read("web/client-web.key"),
	                   runner_read("web/client-web.pem"), runner_read("web/craton.conf"));
}

static void check_not_installed(const char *words, const char *expected)
{
	struct path before = read_client();
	runner_check(path_format("client install %s", words).text, 1, expected);
	CU_ASSERT_STRING_EQUAL(read_client().text, before.text);
	CU_ASSERT_TRUE(path_is_absent("new"));
}

/* Writes own.tar, which has no key, and a certificate for the key in `key_file`. */
static void issue_from_request(const char *key_file)
{
	EVP_PKEY *key = NULL;
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	CU_ASSERT_EQUAL_FATAL(pki_key_load(key_file, NULL, &key, NULL), ERR_OK);
	CHECK_EQUAL(
		pki_csr_create(key, &(struct identity){ IDENTITY_CLIENT, "web" }, &request, NULL),
		ERR_OK);
	CHECK_EQUAL(file_write("own.csr", request.data, request.size, 0600), ERR_OK);
	buf_finish(&request);
	EVP_PKEY_free(key);

	issue_files("client:web --csr own.csr --output own.tar --force");
}

static void given_key_must_fit_the_certificate(void)
{
	begin_with_client();
	issue_files("client:dns --output dns");
	issue_from_request("web/client-web.key");

	check_not_installed("own.tar --folder new", "has no key");
	check_not_installed("own.tar --folder new --key dns/client-dns.key", "for another key");
	check_installed("own.tar --folder new --key web/client-web.key");
}

static void replacement_without_a_key_must_fit_the_installed_key(void)
{
	begin_with_client();
	issue_files("client:dns --output dns");
	issue_from_request("dns/client-dns.key");
	check_not_installed("own.tar --folder web --replace", "its certificate is not for");

	issue_from_request("web/client-web.key");
	check_installed("own.tar --folder web --replace");
}

static void check_needs_force(const char *archive, const char *expected)
{
	check_not_installed(path_format("%s --folder web --replace", archive).text, expected);
	check_installed(path_format("%s --folder web --replace --force", archive).text);
}

static void replacing_another_name_needs_force(void)
{
	begin_with_client();
	issue_files("client:dns --output dns.tar");
	check_needs_force("dns.tar", "a client of another name");
}

static void replacing_a_client_of_another_cluster_needs_force(void)
{
	begin_with_client();
	CHECK_EQUAL(rename("ca", "first-ca"), 0);
	create_cluster();
	issue_files("client:web --output other.tar");
	check_needs_force("other.tar", "a client of another cluster");
}

static void replacing_a_damaged_certificate_needs_force(void)
{
	begin_with_client();
	runner_write("web/client-web.pem", "damaged");
	check_needs_force("web.tar", "a certificate that cannot be read");
}

static void replacing_a_newer_certificate_needs_force(void)
{
	struct authority_files files;
	struct authority authority;
	begin_with_client();
	CHECK_EQUAL(authority_locate("ca", &files, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(authority_open(&files, NULL, &authority, NULL), ERR_OK);

	pki_certificates *newer = fake_renewal_issue(&authority, "client:web", authority.key, 0,
	                                             AUTHORITY_ISSUE_DAYS + 1);
	CHECK_EQUAL(pki_certificates_save(newer, "web/client-web.pem", NULL), ERR_OK);
	pki_certificates_free(newer);
	authority_close(&authority);

	struct path installed = path_format("%s", runner_read("web/client-web.pem"));
	check_installed("web.tar --folder web");
	CU_ASSERT_STRING_EQUAL(runner_read("web/client-web.pem"), installed.text);
	check_needs_force("web.tar", "a newer certificate");
}

static void wrong_archive_or_options_install_nothing(void)
{
	begin_with_client();
	issue_files("backup:job --output backup.tar");
	issue_files("auditor:eve --output auditor.tar");

	runner_check("client install web.tar --folder new --server --no-server", 2, "only one of");
	check_not_installed("absent.tar --folder new", "name the archive");
	check_not_installed("backup.tar --folder new --server", "is for the backup job");
	check_not_installed("auditor.tar --folder new", "is for an auditor");
	check_not_installed("web.tar --folder new --key web/client-web.key", "leave out --key");
	check_not_installed("web.tar --folder new --user no-such-user", "has no user");
	check_not_installed("web.tar --folder new/../web", "without \"..\"");
	check_not_installed("web.tar --folder new --replace", "has no client");
	check_installed("web.tar --folder new");
}

static void folder_without_a_whole_client_is_not_changed(void)
{
	begin_with_client();
	CHECK_EQUAL(unlink("web/client-web.key"), 0);
	check_not_installed("web.tar --folder web --replace", "install it again");
	runner_write("web/craton.conf", "[member a]\naddress = unix:/absent\n");
	check_not_installed("web.tar --folder web --replace", "has no [tls] section");
	runner_write("web/cratond.conf", "");
	check_not_installed("web.tar --folder web", "is taken by a node");
}

#define ADD_TO_WEB "web.tar --folder new --add-to ./web"

static void listing_that_would_break_the_settings_is_refused(void)
{
	begin_with_client();
	struct path settings = path_format("%s", runner_read("web/craton.conf"));
	check_not_installed("web.tar --folder new --add-to ./absent", "another installed client");
	check_not_installed("web.tar --folder new/a]b --add-to ./web", "cannot be listed");
	check_not_installed("web.tar --folder new/\"/a --add-to ./web", "cannot be listed");

	runner_write("web/craton.conf",
	             path_format("%s[client new]\nfile = other\n", settings.text).text);
	check_not_installed(ADD_TO_WEB, "lists another [client new]");

	struct path full = settings;
	for (int i = 1; i < CLIENT_SLOTS_MAX; i++)
		full = path_format("%s[client c%d]\nfile = c%d\n", full.text, i, i);
	runner_write("web/craton.conf", full.text);
	check_not_installed(ADD_TO_WEB, "has the most slots");

	runner_write("web/craton.conf", path_format("%s[slot]\nlabel = web\n", settings.text).text);
	check_not_installed(ADD_TO_WEB, "names its slot by a label");
	check_installed(ADD_TO_WEB " --force");
}

/* ---- locks and users */

/* The wait for a lock takes no real time. */
int __wrap_usleep(useconds_t us);
int __wrap_usleep(useconds_t us)
{
	skipping_clock_skip(us / 1000);
	return 0;
}

static void check_locked_out(const char *locked, const char *words)
{
	int lock = open(locked, O_RDONLY | O_CLOEXEC);
	CHECK_EQUAL(flock(lock, LOCK_EX), 0);
	check_not_installed(words, "stays locked by another process");
	close(lock);
	skipping_clock_reset();
}

static void nothing_is_created_in_a_locked_folder(void)
{
	begin_with_client();
	check_locked_out(".", "web.tar --folder new");
	check_installed("web.tar --folder new");
}

static void locked_key_is_not_replaced(void)
{
	begin_with_client();
	check_locked_out("web/client-web.key", "web.tar --folder web --replace --force");
	check_installed("web.tar --folder web --replace --force");
}

static void locked_settings_get_their_listing_by_the_advised_command(void)
{
	begin_with_client();
	check_locked_out("web", "web.tar --folder second --add-to ./web");
	CU_ASSERT_PTR_NOT_NULL(
		strstr(runner_printed, "not listed; repeat the command with --replace"));

	check_installed("web.tar --folder second --add-to ./web --replace");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_read("web/craton.conf"), "[client second]"));
}

/* Unless it is 0, geteuid returns this user. */
static uid_t pretended_user;

uid_t __real_geteuid(void);
uid_t __wrap_geteuid(void);
uid_t __wrap_geteuid(void)
{
	return pretended_user ? pretended_user : __real_geteuid();
}

static void ordinary_user_cannot_give_the_key_away(void)
{
	struct options options = { .user = "4002" };
	struct client_install job = { .options = &options, .complaint = &complaint };
	job.archive.user = "root";
	pretended_user = 4001;
	CHECK_EQUAL(install_choose_user(&job), ERR_CONFIG);
	check_complaint("only root can give the key to user 4002");

	options.user = "4001";
	CHECK_EQUAL(install_choose_user(&job), ERR_OK);

	options.user = NULL;
	CHECK_EQUAL(install_choose_user(&job), ERR_OK);
	CHECK_EQUAL(job.user, pretended_user);
	pretended_user = 0;
}

TESTS_WITH("client install", runner_enter_folder, runner_leave_folder,
           SAY(settings_name_only_files_of_their_folder), SAY(archive_with_paths_is_refused),
           SAY(archive_beyond_the_limits_is_refused), SAY(damaged_archive_is_refused),
           SAY(search_takes_the_only_client_or_the_default),
           SAY(given_key_must_fit_the_certificate),
           SAY(replacement_without_a_key_must_fit_the_installed_key),
           SAY(replacing_another_name_needs_force),
           SAY(replacing_a_client_of_another_cluster_needs_force),
           SAY(replacing_a_damaged_certificate_needs_force),
           SAY(replacing_a_newer_certificate_needs_force),
           SAY(wrong_archive_or_options_install_nothing),
           SAY(folder_without_a_whole_client_is_not_changed),
           SAY(listing_that_would_break_the_settings_is_refused),
           SAY(nothing_is_created_in_a_locked_folder), SAY(locked_key_is_not_replaced),
           SAY(locked_settings_get_their_listing_by_the_advised_command),
           SAY(ordinary_user_cannot_give_the_key_away))
