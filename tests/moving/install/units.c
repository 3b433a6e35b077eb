/* The checks of a client's archive, and the choice among installed clients. */
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/wire/client_config_search.h"
#include "tests/check.h"
#include "tests/unit/cli/runner.h"
#include "tools/cli/install/client_archive.h"
#include <string.h>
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

TESTS_WITH("client install", runner_enter_folder, runner_leave_folder,
           SAY(settings_name_only_files_of_their_folder), SAY(archive_with_paths_is_refused),
           SAY(archive_beyond_the_limits_is_refused), SAY(damaged_archive_is_refused),
           SAY(search_takes_the_only_client_or_the_default))
