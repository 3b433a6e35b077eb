#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/unit/base/failing_sync.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[] = "/tmp/craton-test-XXXXXX";

static char *in_folder(const char *name)
{
	static char *path;
	free(path);
	return path = file_path(folder, name);
}

static void what_is_written_is_read_back(void)
{
	struct buf buf;
	struct stat st;
	buf_init(&buf, 100);
	CU_ASSERT_EQUAL(file_write(in_folder("a"), "hello", 5, 0640), ERR_OK);
	CU_ASSERT_EQUAL(file_read(in_folder("a"), &buf), ERR_OK);
	CU_ASSERT(buf.size == 5 && !memcmp(buf.data, "hello", 5));
	CU_ASSERT(stat(in_folder("a"), &st) == 0 && (st.st_mode & 07777) == 0640);
	buf_finish(&buf);
}

static void writing_replaces_the_whole(void)
{
	struct buf buf;
	buf_init(&buf, 100);
	CU_ASSERT_EQUAL(file_write(in_folder("b"), "a long text", 11, 0600), ERR_OK);
	CU_ASSERT_EQUAL(file_write(in_folder("b"), "", 0, 0600), ERR_OK);
	CU_ASSERT_EQUAL(file_read(in_folder("b"), &buf), ERR_OK);
	CU_ASSERT_EQUAL(buf.size, 0);
	buf_finish(&buf);
}

static void a_file_beyond_the_limit_is_too_big(void)
{
	struct buf buf;
	CU_ASSERT_EQUAL(file_write(in_folder("c"), "123456", 6, 0600), ERR_OK);
	buf_init(&buf, 6);
	CU_ASSERT_EQUAL(file_read(in_folder("c"), &buf), ERR_OK);
	buf_finish(&buf);
	buf_init(&buf, 5);
	CU_ASSERT_EQUAL(file_read(in_folder("c"), &buf), ERR_TOO_BIG);
	buf_finish(&buf);
}

static void a_file_that_is_not_there_is_not_found(void)
{
	struct buf buf;
	buf_init(&buf, 5);
	CU_ASSERT_EQUAL(file_read(in_folder("nowhere"), &buf), ERR_NOT_FOUND);
	CU_ASSERT_EQUAL(file_read(folder, &buf), ERR_IO); /* a folder */
	CU_ASSERT_EQUAL(file_write(in_folder("no/such/folder"), "", 0, 0600), ERR_IO);
	buf_finish(&buf);
}

static void folders_are_made_with_their_parents(void)
{
	struct stat st;
	CU_ASSERT_EQUAL(file_make_folder(in_folder("x/y//z/"), 0700), ERR_OK);
	CU_ASSERT_EQUAL(file_make_folder(in_folder("x/y/z"), 0700), ERR_OK);
	CU_ASSERT(stat(in_folder("x/y/z"), &st) == 0 && S_ISDIR(st.st_mode) && (st.st_mode & 0777) == 0700);
	CU_ASSERT_EQUAL(file_write(in_folder("x/f"), "", 0, 0600), ERR_OK);
	CU_ASSERT_EQUAL(file_make_folder(in_folder("x/f"), 0700), ERR_IO);
	CU_ASSERT_EQUAL(file_make_folder(in_folder("x/f/g"), 0700), ERR_IO);
	CU_ASSERT_EQUAL(file_make_folder("/", 0700), ERR_OK);
}

static void paths_join(void)
{
	static const char *const cases[][3] = {
		{ "/a", "b", "/a/b" }, { "/a/", "b", "/a/b" }, { "/", "b", "/b" }, { "", "b", "b" }, { "/a", "/b", "/b" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *path = file_path(cases[i][0], cases[i][1]);
		CU_ASSERT_STRING_EQUAL(path, cases[i][2]);
		free(path);
	}
}

static void remove_folder(void)
{
	static const char *const left[] = { "a", "b", "c", "x/f", "x/y/z", "x/y", "x" };
	for (size_t i = 0; i < sizeof left / sizeof *left; i++)
		remove(in_folder(left[i]));
	CU_ASSERT_EQUAL(rmdir(folder), 0); /* nothing half-written lies about, either */
}

static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
}

static bool try_write(unsigned call)
{
	syncs_until_failure = call;
	return check_sync_result(file_write(in_folder("a"), "hello", 5, 0600));
}

static bool try_make_folder(unsigned call)
{
	syncs_until_failure = call;
	bool has_failed = check_sync_result(file_make_folder(in_folder("d"), 0700));
	CU_ASSERT_EQUAL(rmdir(in_folder("d")), 0);
	return has_failed;
}

static bool try_rename(unsigned call)
{
	struct path draft = path_join(folder, "draft");
	CU_ASSERT_EQUAL(file_write(draft.text, "hello", 5, 0600), ERR_OK);
	syncs_until_failure = call;
	return check_sync_result(file_rename(draft.text, in_folder("a")));
}

static bool try_unlink(unsigned call)
{
	syncs_until_failure = call;
	return check_sync_result(file_unlink(in_folder("a")));
}

static void failed_sync_of_a_file_or_folder_is_reported(void)
{
	fail_each_sync(try_write);
	fail_each_sync(try_rename);
	fail_each_sync(try_unlink);
	fail_each_sync(try_make_folder);
}

static void parent_of_a_path_is_as_dirname_has_it(void)
{
	const char *cases[][2] = { { "/a/b", "/a" }, { "/a/b/", "/a" }, { "/a", "/" }, { "a", "." }, { "", "." }, { NULL, "." } };
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct path parent = path_parent(cases[i][0]);
		CU_ASSERT_STRING_EQUAL(parent.text, cases[i][1]);
	}
}

TESTS_WITH("base/file", make_folder, remove_folder, SAY(what_is_written_is_read_back), SAY(writing_replaces_the_whole),
      SAY(a_file_beyond_the_limit_is_too_big), SAY(a_file_that_is_not_there_is_not_found),
      SAY(folders_are_made_with_their_parents), SAY(paths_join),
      SAY(failed_sync_of_a_file_or_folder_is_reported),
      SAY(parent_of_a_path_is_as_dirname_has_it))
