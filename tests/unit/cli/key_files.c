/* The files of `craton key export` and `rewrap` when a system call fails or another program
 * interferes. tests/fault/power/commands.c has the failed syncs. */
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include "tools/keys/wrapped_file.h"
#include <errno.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define EXPORT "key export open --for recipient"

/* ---- System calls */

/* The name of the call that fails with EINVAL. */
static const char *failing_call = "";

#define WRAP_CALL(name, parameters, ...) \
	int __real_##name parameters; \
	int __wrap_##name parameters; \
	int __wrap_##name parameters \
	{ \
		if (strcmp(failing_call, #name) != 0) \
			return __real_##name(__VA_ARGS__); \
		errno = EINVAL; \
		return -1; \
	}

WRAP_CALL(flock, (int fd, int operation), fd, operation)
WRAP_CALL(fchown, (int fd, uid_t user, gid_t group), fd, user, group)
WRAP_CALL(getentropy, (void *out, size_t size), out, size)
WRAP_CALL(fsetxattr, (int fd, const char *name, const void *value, size_t size, int flags), fd,
          name, value, size, flags)
WRAP_CALL(renameat, (int from_fd, const char *from, int to_fd, const char *to), from_fd, from,
          to_fd, to)
WRAP_CALL(renameat2, (int from_fd, const char *from, int to_fd, const char *to, unsigned flags),
          from_fd, from, to_fd, to, flags)

/* ---- Export */

static void begin_with_extractable_key(void)
{
	begin_case();
	runner_check("key create open --extractable", 0, "created");
}

static void unusable_output_is_refused_before_the_login(void)
{
	begin_with_extractable_key();
	fake_slot->logins[FAKE_SLOT] = 0;
	CHECK_EQUAL(symlink("plain", "link"), 0);

	runner_check(EXPORT " --output link --force", 1, "link is not a regular file");
	runner_check(EXPORT " --output missing/file", 1, "missing/file cannot be written");
	CHECK_EQUAL(fake_slot->logins[FAKE_SLOT], 0);
	CU_ASSERT_STRING_EQUAL(runner_read("link"), SECRET);

	runner_check(EXPORT " --output plain --force", 0, "exported");
}

/* The login lies between the check of the output and its creation. */
static CK_RV create_file_at_login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin,
                                  CK_ULONG size)
{
	runner_write("file", "foreign");
	runner_write("file.spare", "foreign");
	return fake_slot_defaults.C_Login(session, user, pin, size);
}

static void check_export_beside_new_file(void)
{
	begin_with_extractable_key();
	fake_slot_functions.C_Login = create_file_at_login;

	runner_check(EXPORT " --output file", 1, "file exists");
	CU_ASSERT_STRING_EQUAL(runner_read("file"), "foreign");
	CU_ASSERT_STRING_EQUAL(runner_read("file.spare"), "foreign");
	CU_ASSERT_STRING_EQUAL(runner_list("file*"), "file file.spare");

	runner_check(EXPORT " --output other", 0, "exported");
	CU_ASSERT_STRING_EQUAL(runner_list("other*"), "other other.spare");
}

static void export_keeps_a_file_that_has_just_appeared(void)
{
	check_export_beside_new_file();

	/* NFS refuses RENAME_NOREPLACE. */
	failing_call = "renameat2";
	check_export_beside_new_file();
	failing_call = "";
}

static void export_without_a_file_prints_its_spare(void)
{
	begin_with_extractable_key();
	runner_check(EXPORT " >file", 0, "a spare in Base64");
	runner_check(EXPORT " --json", 0, "\"wrapped_spare\"");
}

static void key_that_does_not_reach_stdout_is_an_error(void)
{
	begin_with_extractable_key();
	runner_check(EXPORT " >/dev/full", 1, "stdout cannot be written");
	runner_check(EXPORT " >file", 0, "exported");

	runner_check("key create pair --type rsa-2048", 0, "created");
	runner_check("key show pair --public >/dev/full", 1, "the public key cannot be written");
	runner_check("key show pair --public", 0, "BEGIN PUBLIC KEY");
}

/* ---- Rewrap */

/* The file "before" is a copy of "wrapped". A backup has both versions of the key. */
static void begin_with_outdated_file(void)
{
	begin_case();
	runner_check("key create master", 0, "created");
	runner_check("key wrap master <plain >wrapped", 0, "");
	runner_write("before", runner_read("wrapped"));
	runner_check("key rotate master --yes", 0, "version 2");
	fake_slot_back_up();
}

static void check_failed_rewrap(const char *call, const char *message)
{
	failing_call = call;
	runner_check("key rewrap master wrapped", 1, message);
	failing_call = "";

	CU_ASSERT_STRING_EQUAL(runner_read("wrapped"), runner_read("before"));
	CU_ASSERT_STRING_EQUAL(runner_list("wrapped*"), "wrapped");
}

static void rewrap_leaves_the_file_after_a_failed_step(void)
{
	begin_with_outdated_file();
	check_failed_rewrap("flock", "its folder cannot be locked");
	check_failed_rewrap("getentropy", "cannot encrypt");
	check_failed_rewrap("fchown", "its owner and group cannot be kept");
	check_failed_rewrap("renameat", "the new file cannot be written");

	fake_slot->hides_backup_state = true;
	check_failed_rewrap("", "the state of the backups cannot be read");
	fake_slot->hides_backup_state = false;

	runner_check("key rewrap master wrapped", 0, "rewrapped");
}

static void rewrap_leaves_a_file_whose_access_list_cannot_be_copied(void)
{
	/* user::rw-, group::---, mask::r--, other::--- */
	static const char list[] = "\2\0\0\0\1\0\6\0\377\377\377\377\4\0\0\0\377\377\377\377"
				   "\20\0\4\0\377\377\377\377\40\0\0\0\377\377\377\377";
	begin_with_outdated_file();
	if (setxattr("wrapped", "system.posix_acl_access", list, sizeof list - 1, 0) != 0)
		CHECK_SKIP("the file system of /tmp has no access control lists");

	check_failed_rewrap("fsetxattr", "the new file cannot be written");
	runner_check("key rewrap master wrapped", 0, "rewrapped");
}

static void rewrap_takes_only_a_regular_file_of_a_possible_size(void)
{
	begin_with_outdated_file();
	CHECK_EQUAL(mkdir("folder", 0700), 0);
	CHECK_EQUAL(truncate("before", WRAPPED_TEXT_SIZE_MAX + 1), 0);

	runner_check("key rewrap master missing", 1, "No such file");
	runner_check("key rewrap master folder", 1, "it is not a file that");
	runner_check("key rewrap master before", 1, "it is not a file that");
	runner_check("key rewrap master wrapped", 0, "rewrapped");
}

TESTS_WITH("cli: key files", NULL, end_case, SAY(unusable_output_is_refused_before_the_login),
           SAY(export_keeps_a_file_that_has_just_appeared),
           SAY(export_without_a_file_prints_its_spare),
           SAY(key_that_does_not_reach_stdout_is_an_error),
           SAY(rewrap_leaves_the_file_after_a_failed_step),
           SAY(rewrap_leaves_a_file_whose_access_list_cannot_be_copied),
           SAY(rewrap_takes_only_a_regular_file_of_a_possible_size))
