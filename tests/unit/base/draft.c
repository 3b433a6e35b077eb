/* The promises of common/base/write. tests/system/commands/files tries them on each command. */
#include "common/base/write/draft.h"
#include "tests/check.h"
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#define OTHER_USER 1234
#define THIRD_USER 1235
#define ACCESS_ACL "system.posix_acl_access"
#define DRAFT ".file.craton-draft-0"
#define NEW ((struct bytes){ "new", 3 })

/* user::rw-, user:7:r--, group::---, mask::r--, other::--- */
static const char acl[] = "\2\0\0\0\1\0\6\0\377\377\377\377\2\0\4\0\7\0\0\0\4\0\0\0\377\377\377\377"
			  "\20\0\4\0\377\377\377\377\40\0\0\0\377\377\377\377";

static const struct file_options secret = { .access = { 0600, (uid_t)-1, (gid_t)-1,
	                                                FILE_TRY_OWNER } };
static char root[] = "/tmp/craton-test-XXXXXX";

static void set_up(void)
{
	CU_ASSERT_FATAL(mkdtemp(root) && chmod(root, 0755) == 0);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	(void)status, (void)type, (void)walk;
	return remove(path);
}

static void tear_down(void)
{
	CHECK_EQUAL(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

/* Enters a new folder, in which "file" has the content "old". */
static void begin_case(unsigned mode)
{
	struct path folder = path_join(root, "XXXXXX");
	CU_ASSERT_FATAL(mkdtemp(folder.text) && chdir(folder.text) == 0);
	CHECK_EQUAL(file_write("file", "old", 3, mode), ERR_OK);
}

#define NEED_ROOT() \
	if (geteuid() != 0) \
	CHECK_SKIP("only root can give a file away")

#define SET_ACL(path, name) \
	if (setxattr(path, name, acl, sizeof acl - 1, 0) != 0) \
	CHECK_SKIP("the file system of /tmp has no access control lists")

static const char *read_text(const char *path)
{
	static char text[16];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return "(missing)";

	ssize_t size = read(fd, text, sizeof text - 1);
	text[size < 0 ? 0 : size] = '\0';
	close(fd);
	return text;
}

static struct stat read_status(const char *path)
{
	struct stat status = { .st_mode = 0 };
	CHECK_EQUAL(lstat(path, &status), 0);
	return status;
}

static enum err write_secret(const char *path)
{
	return file_save(path, NEW, &secret, NULL);
}

static void make_link(const char *target, const char *name, uid_t owner)
{
	CU_ASSERT_FATAL(symlink(target, name) == 0 && lchown(name, owner, (gid_t)-1) == 0);
}

/* ---- access */

static void replaced_file_keeps_owner_group_and_mode(void)
{
	NEED_ROOT();
	begin_case(0440);
	CHECK_EQUAL(chown("file", OTHER_USER, THIRD_USER), 0);
	const struct file_options trusting = { .access = FILE_ACCESS(0600, FILE_TRUST_OWNER) };
	CHECK_EQUAL(file_save("file", NEW, &trusting, nullptr), ERR_OK);

	CHECK_EQUAL(read_status("file").st_uid, OTHER_USER);
	CHECK_EQUAL(read_status("file").st_gid, THIRD_USER);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0440);
}

static void secret_inherits_nothing_from_another_users_file(void)
{
	NEED_ROOT();
	begin_case(0640);
	CHECK_EQUAL(chown("file", OTHER_USER, THIRD_USER), 0);
	CHECK_EQUAL(file_keep_old("file", nullptr), ERR_OK);
	CHECK_EQUAL(write_secret("file"), ERR_OK);

	CHECK_EQUAL(read_status("file").st_uid, 0);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0600);
	CHECK_EQUAL(read_status("file.old").st_uid, OTHER_USER);
}

static void replaced_file_keeps_its_acl_and_gets_none_from_its_folder(void)
{
	char found[sizeof acl] = "";
	begin_case(0640);
	SET_ACL(".", "system.posix_acl_default");
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(getxattr("file", ACCESS_ACL, NULL, 0), -1);

	SET_ACL("file", ACCESS_ACL);
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(getxattr("file", ACCESS_ACL, found, sizeof found), sizeof acl - 1);
	CHECK_EQUAL(memcmp(found, acl, sizeof acl), 0);
}

static void secret_inherits_no_access_for_all(void)
{
	begin_case(0664);
	CHECK_EQUAL(file_replace("file", "", 0), ERR_OK);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0664);
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0600);

	SET_ACL("file", ACCESS_ACL);
	CHECK_EQUAL(chmod("file", 0644), 0);
	CHECK_EQUAL(file_replace("file", "", 0), ERR_OK);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0644);
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0640);
}

static void other_user_collects_no_secret_in_a_shared_folder(void)
{
	NEED_ROOT();
	begin_case(0600);
	CU_ASSERT_FATAL(chmod(".", 01777) == 0 && chown("file", OTHER_USER, 0) == 0);
	make_link("file", "link", OTHER_USER);

	CHECK_EQUAL(write_secret("link"), ERR_IO);
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(read_status("file").st_uid, 0);

	CHECK_EQUAL(chown("file", OTHER_USER, 0), 0);
	CHECK_EQUAL(file_write("file", "", 0, 0644), ERR_OK);
	CHECK_EQUAL(read_status("file").st_uid, 0);
}

static void user_who_cannot_keep_the_readers_fails_only_if_asked(void)
{
	NEED_ROOT();
	begin_case(0640);
	CU_ASSERT_FATAL(chmod(".", 0777) == 0 && chown("file", THIRD_USER, THIRD_USER) == 0);

	CHECK_EQUAL(seteuid(OTHER_USER), 0);
	CHECK_EQUAL(file_replace("file", "", 0), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(file_strerror(errno), "owner and group cannot be kept"));
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(seteuid(0), 0);

	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0600);
}

static void public_file_that_loses_its_group_stays_readable(void)
{
	NEED_ROOT();
	begin_case(0660);
	CU_ASSERT_FATAL(chmod(".", 0777) == 0 && chown("file", THIRD_USER, THIRD_USER) == 0);

	CHECK_EQUAL(seteuid(OTHER_USER), 0);
	CHECK_EQUAL(file_write("file", "", 0, 0644), ERR_OK);
	CHECK_EQUAL(seteuid(0), 0);

	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0644);
}

static void check_secret_becomes_private(unsigned mode, gid_t group)
{
	begin_case(mode);
	CU_ASSERT_FATAL(chmod(".", 0777) == 0 && chown("file", 0, group) == 0);

	CHECK_EQUAL(seteuid(OTHER_USER), 0);
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CHECK_EQUAL(seteuid(0), 0);

	CHECK_EQUAL(read_status("file").st_mode, S_IFREG | 0600);
}

static void secret_that_cannot_stay_roots_is_for_its_writer_alone(void)
{
	NEED_ROOT();
	check_secret_becomes_private(0640, getegid());
	check_secret_becomes_private(0644, THIRD_USER);
}

/* ---- links */

static void own_links_stay_and_their_target_is_written(void)
{
	begin_case(0600);
	CHECK_EQUAL(file_make_folder("a/b", 0700), ERR_OK);
	make_link("a/b", "deep", geteuid());
	make_link("../file", "a/link", geteuid());
	make_link(path_absolute("a/absent").text, "dangling", geteuid());

	CHECK_EQUAL(write_secret("./deep//../link"), ERR_OK);
	CHECK_EQUAL(write_secret("dangling"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "new");
	CU_ASSERT_STRING_EQUAL(read_text("a/absent"), "new");
	CHECK_EQUAL(strcmp(file_resolve("deep/../link").text, path_absolute("file").text), 0);
}

static void root_follows_another_users_link_only_to_that_users_file(void)
{
	NEED_ROOT();
	begin_case(0600);
	make_link("file", "link", OTHER_USER);
	make_link("link", "outer", 0);
	make_link("absent", "dangling", OTHER_USER);
	make_link(".", "folder", OTHER_USER);

	CHECK_EQUAL(write_secret("link"), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(file_strerror(errno), "chown -h root"));
	CHECK_EQUAL(write_secret(file_resolve("outer").text), ERR_IO);
	CHECK_EQUAL(write_secret("dangling"), ERR_IO);
	CHECK_EQUAL(write_secret("folder/file"), ERR_IO);
	CHECK_EQUAL(file_make_folder("folder/below", 0700), ERR_IO);
	CHECK_EQUAL(file_chown("link", OTHER_USER, 0), -1);
	CHECK_EQUAL(file_keep_old("link", NULL), ERR_IO);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "old");

	CHECK_EQUAL(chown("file", OTHER_USER, 0), 0);
	CHECK_EQUAL(write_secret("outer"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "new");
}

static void link_that_appears_after_the_check_redirects_nothing(void)
{
	struct file_draft draft;
	begin_case(0600);
	CHECK_EQUAL(mkdir("folder", 0700), 0);
	CU_ASSERT_TRUE(file_draft_write("folder/file", NEW, &secret, &draft));

	CHECK_EQUAL(rename("folder", "moved"), 0);
	make_link(".", "folder", geteuid());
	CU_ASSERT_TRUE(file_draft_commit(&draft));
	file_draft_close(&draft);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "old");
}

static void only_a_regular_file_is_replaced(void)
{
	begin_case(0600);
	CHECK_EQUAL(mkfifo("fifo", 0600), 0);
	make_link("fifo", "link", geteuid());
	make_link("loop", "loop", geteuid());

	CHECK_EQUAL(write_secret("link"), ERR_IO);
	CHECK_EQUAL(write_secret("loop"), ERR_IO);
	CHECK_EQUAL(write_secret("file/"), ERR_IO);
	CHECK_EQUAL(write_secret("."), ERR_IO);
	CU_ASSERT_TRUE(S_ISFIFO(read_status("fifo").st_mode));
}

static void stream_opens_through_a_descriptors_path(void)
{
	int ends[2];
	char byte = 0;
	CHECK_EQUAL(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
	int fd = file_open(path_format("/dev/fd/%d", ends[1]).text, O_WRONLY | O_CREAT, 0600);
	CHECK_EQUAL(write(fd, "x", 1), 1);
	CHECK_EQUAL(read(ends[0], &byte, 1), 1);

	close(fd);
	close(ends[0]);
	close(ends[1]);
}

static void old_copy_of_a_link_has_the_old_content(void)
{
	begin_case(0640);
	make_link("file", "link", geteuid());
	make_link("file", "link.old", geteuid());

	CHECK_EQUAL(file_keep_old("link", NULL), ERR_OK);
	CHECK_EQUAL(write_secret("link"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read_text("link.old"), "old");
	CHECK_EQUAL(read_status("link.old").st_mode, S_IFREG | 0640);
}

/* ---- drafts */

static void abandon_draft(void)
{
	struct file_draft draft;
	pid_t child = fork();
	if (child == 0)
		_exit(!file_draft_write("file", NEW, &secret, &draft));

	CHECK_EQUAL(waitpid(child, NULL, 0), child);
	CU_ASSERT_STRING_EQUAL(read_text(DRAFT), "new");
}

static void only_abandoned_drafts_are_removed(void)
{
	begin_case(0400);
	CHECK_EQUAL(write_secret("file.backup"), ERR_OK);
	CHECK_EQUAL(write_secret(DRAFT ".backup"), ERR_OK);

	abandon_draft();
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CU_ASSERT_TRUE(path_is_absent(DRAFT));

	abandon_draft();
	file_sweep(".");
	CU_ASSERT_TRUE(path_is_absent(DRAFT));
	CU_ASSERT_FALSE(path_is_absent("file.backup") || path_is_absent(DRAFT ".backup"));
}

static void draft_of_a_living_writer_stays(void)
{
	struct file_draft draft;
	begin_case(0600);
	CU_ASSERT_TRUE(file_draft_write("file", NEW, &secret, &draft));

	file_sweep(".");
	CHECK_EQUAL(file_write("file", "second", 6, 0600), ERR_OK);
	CU_ASSERT_TRUE(file_draft_commit(&draft));
	file_draft_close(&draft);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "new");
}

static void failed_write_leaves_the_old_file_and_no_draft(void)
{
	struct rlimit usual;
	begin_case(0600);
	signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &usual);

	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 1, usual.rlim_max });
	enum err err = write_secret("file");
	setrlimit(RLIMIT_FSIZE, &usual);

	CHECK_EQUAL(err, ERR_IO);
	CU_ASSERT_STRING_EQUAL(read_text("file"), "old");
	CU_ASSERT_TRUE(path_is_absent(DRAFT));
}

static int file_system_sync_count;

/* This replaces the function of the C library. */
int syncfs(int fd)
{
	file_system_sync_count++;
	return fsync(fd);
}

static void file_in_a_write_only_folder_is_synced(void)
{
	uid_t user = geteuid();
	begin_case(0600);
	CU_ASSERT_FATAL(chmod(".", 0333) == 0 && (user != 0 || seteuid(OTHER_USER) == 0));

	file_system_sync_count = 0;
	CHECK_EQUAL(write_secret("dropped"), ERR_OK);
	CHECK_EQUAL(file_system_sync_count, 1);

	CHECK_EQUAL(seteuid(user), 0);
	CHECK_EQUAL(chmod(".", 0700), 0);
}

static void file_with_the_longest_name_can_be_written(void)
{
	char name[NAME_MAX + 1] = "";
	begin_case(0600);
	CHECK_EQUAL(write_secret(memset(name, 'n', NAME_MAX)), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read_text(name), "new");
}

static void link_with_the_drafts_name_is_left_alone(void)
{
	begin_case(0600);
	make_link("victim", DRAFT, geteuid());
	CHECK_EQUAL(write_secret("file"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(read_text("victim"), "(missing)");
}

TESTS_WITH("base: draft", set_up, tear_down, SAY(replaced_file_keeps_owner_group_and_mode),
           SAY(replaced_file_keeps_its_acl_and_gets_none_from_its_folder),
           SAY(secret_inherits_no_access_for_all),
           SAY(secret_inherits_nothing_from_another_users_file),
           SAY(other_user_collects_no_secret_in_a_shared_folder),
           SAY(user_who_cannot_keep_the_readers_fails_only_if_asked),
           SAY(public_file_that_loses_its_group_stays_readable),
           SAY(secret_that_cannot_stay_roots_is_for_its_writer_alone),
           SAY(file_in_a_write_only_folder_is_synced),
           SAY(own_links_stay_and_their_target_is_written),
           SAY(root_follows_another_users_link_only_to_that_users_file),
           SAY(link_that_appears_after_the_check_redirects_nothing),
           SAY(only_a_regular_file_is_replaced), SAY(stream_opens_through_a_descriptors_path),
           SAY(old_copy_of_a_link_has_the_old_content), SAY(only_abandoned_drafts_are_removed),
           SAY(draft_of_a_living_writer_stays), SAY(failed_write_leaves_the_old_file_and_no_draft),
           SAY(file_with_the_longest_name_can_be_written),
           SAY(link_with_the_drafts_name_is_left_alone))
