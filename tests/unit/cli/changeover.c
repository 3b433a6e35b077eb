/* The authority's folder during a change of authority, and the checks before a node is renewed. No
 * node runs. */
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/trust_view.h"
#include "common/base/path.h"
#include "common/pki/authority_change.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <fcntl.h>
#include <glob.h>
#include <linux/magic.h>
#include <openssl/x509.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* ---- the folder */

/* The command is killed at its nth rename, which every write of a file ends with. Linked with
 * --wrap. */
static int renames_left = -1;

typeof(renameat) __real_renameat, __wrap_renameat;
int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to)
{
	if (renames_left == 0)
		return -1;
	renames_left -= renames_left > 0;
	return __real_renameat(from_fd, from, to_fd, to);
}

typeof(rename) __wrap_rename;
int __wrap_rename(const char *from, const char *to)
{
	return __wrap_renameat(AT_FDCWD, from, AT_FDCWD, to);
}

static enum err run_add(const struct authority_files *files)
{
	struct changeover changeover;
	pki_certificates *added = NULL;
	enum err err = changeover_open(files, NULL, &changeover, NULL);
	if (err == ERR_OK)
		err = changeover_prepare(&changeover, NULL, &added, NULL);
	if (err == ERR_OK)
		err = changeover_begin(&changeover, added, NULL);
	pki_certificates_free(added);
	changeover_close(&changeover);
	return err;
}

static enum err run_remove(const struct authority_files *files)
{
	struct changeover changeover;
	enum err err = changeover_open(files, NULL, &changeover, NULL);
	if (err == ERR_OK && changeover.old)
		err = changeover_remove(&changeover, changeover.old, NULL);
	changeover_close(&changeover);
	return err;
}

/* True if the command had no more than `renames` of them. */
static bool kill_and_repeat(enum err (*command)(const struct authority_files *files),
                            const struct authority_files *files, int renames)
{
	renames_left = renames;
	bool is_finished = command(files) == ERR_OK;
	renames_left = -1;
	CU_ASSERT_EQUAL(command(files), ERR_OK);
	return is_finished;
}

static void check_folder(const struct authority_files *files, const struct authority *first,
                         int count)
{
	struct authority now;
	CU_ASSERT_EQUAL_FATAL(authority_open(files, NULL, &now, NULL), ERR_OK);
	CU_ASSERT_EQUAL(sk_X509_num(now.trusted), count);
	CU_ASSERT_EQUAL(authority_list_has_all(now.trusted, first->trusted), count == 2);
	CU_ASSERT_EQUAL(EVP_PKEY_eq(now.key, first->key), 0);
	authority_close(&now);
}

static void commands_can_be_repeated_after_a_kill_at_each_step(void)
{
	bool is_finished = false;
	for (int renames = 0; !is_finished; renames++) {
		struct test_authority *folder = test_authority_create();
		struct authority_files files;
		struct authority first;
		CU_ASSERT_EQUAL(authority_locate(test_authority_folder(folder), &files, NULL),
		                ERR_OK);
		unlink(files.key);
		CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &first, NULL), ERR_OK);
		is_finished = kill_and_repeat(run_add, &files, renames);
		check_folder(&files, &first, 2);
		is_finished &= kill_and_repeat(run_remove, &files, renames);
		check_folder(&files, &first, 1);
		authority_close(&first);
		test_authority_destroy(folder);
	}
}

static void change_replaces_no_key_and_takes_only_a_valid_authority(void)
{
	struct test_authority *folder = test_authority_create(), *expired = test_authority_create();
	struct authority_files files;
	struct authority first;
	struct changeover changeover;
	pki_certificates *added = NULL, *leaf = NULL, *old = NULL;
	CU_ASSERT_EQUAL(authority_locate(test_authority_folder(folder), &files, NULL), ERR_OK);
	unlink(files.key);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &first, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(changeover_open(&files, NULL, &changeover, NULL), ERR_OK);
	test_authority_issue_identity(expired, "leaf",
	                              &(struct identity){ IDENTITY_CLIENT, "web" });
	test_authority_renew(expired, -60);
	CU_ASSERT_EQUAL(changeover_prepare(&changeover, test_authority_file(expired, "leaf", "crt"),
	                                   &leaf, NULL),
	                ERR_CONFIG);
	CU_ASSERT_EQUAL(changeover_prepare(&changeover,
	                                   test_authority_file(expired, "authority", "crt"), &old,
	                                   NULL),
	                ERR_CONFIG);
	CU_ASSERT_EQUAL(changeover_prepare(&changeover, NULL, &added, NULL), ERR_OK);
	/* the present key cannot move there */
	CU_ASSERT_EQUAL(link(changeover.next.key, changeover.previous.key), 0);
	CU_ASSERT_EQUAL(changeover_begin(&changeover, added, NULL), ERR_CONFIG);
	changeover_close(&changeover);
	pki_certificates_free(added);
	pki_certificates_free(leaf);
	pki_certificates_free(old);
	authority_close(&first);
	test_authority_destroy(folder);
	test_authority_destroy(expired);
}

/* ---- revoked nodes */

static void node_is_renewed_only_if_another_member_has_it_as_not_revoked(void)
{
	struct trust_view view = { .count = 2, .members = { { .name = "a" }, { .name = "b" } } };
	struct certificate_summary shown = { .identity = "node:a", .forms = { .count = 1 } };
	Craton__CertificateInfo revoked = certificate_summary_message(&shown),
				*entries[] = { &revoked };
	Craton__CertificateListReply empty = CRATON__CERTIFICATE_LIST_REPLY__INIT, list = empty;
	Craton__Reply without = { .certificate_list = &empty },
		      with = { .certificate_list = &list };
	revoked.revoked_ms = 1;
	list.entries = entries;
	list.n_entries = 1;
	view.members[0].records = &without;
	CU_ASSERT_EQUAL(trust_view_check_not_revoked(&view, view.members, &shown, NULL),
	                ERR_REFUSED);
	view.members[1].records = &without;
	CU_ASSERT_EQUAL(trust_view_check_not_revoked(&view, view.members, &shown, NULL), ERR_OK);
	view.members[1].records = &with;
	CU_ASSERT_EQUAL(trust_view_check_not_revoked(&view, view.members, &shown, NULL),
	                ERR_REFUSED);
}

/* ---- interrupted changes */

static enum err run_prepare(const struct authority_files *files, const char *file,
                            struct complaint *why)
{
	struct changeover changeover;
	pki_certificates *added = NULL;
	CU_ASSERT_EQUAL_FATAL(changeover_open(files, NULL, &changeover, NULL), ERR_OK);
	enum err err = changeover_prepare(&changeover, file, &added, why);

	pki_certificates_free(added);
	changeover_close(&changeover);
	return err;
}

static void interrupted_addition_excludes_another_authority(void)
{
	struct test_authority *folder = test_authority_create(), *other = test_authority_create();
	struct authority_files files;
	struct authority first;
	CHECK_EQUAL(authority_locate(test_authority_folder(folder), &files, NULL), ERR_OK);
	unlink(files.key);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &first, NULL), ERR_OK);

	struct complaint why = { "" };
	const char *file = test_authority_file(other, "authority", "crt");
	CHECK_EQUAL(run_prepare(&files, file, &why), ERR_OK);
	CHECK_EQUAL(run_prepare(&files, NULL, &why), ERR_OK);
	CHECK_EQUAL(run_prepare(&files, file, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "was interrupted"));

	authority_close(&first);
	test_authority_destroy(folder);
	test_authority_destroy(other);
}

/* ---- a key behind a link */

/* Only a folder with the name "memory" is on a tmpfs. Linked with --wrap. */
typeof(statfs64) __wrap_statfs64;
int __wrap_statfs64(const char *path, struct statfs64 *out)
{
	bool is_in_memory = strcmp(basename(path), "memory") == 0;
	*out = (struct statfs64){ .f_type = is_in_memory ? TMPFS_MAGIC : EXT4_SUPER_MAGIC };
	return 0;
}

/* Creates an authority whose key is in the folder `name`, and returns that folder. */
static struct path create_linked_authority(const struct test_authority *folder, const char *name,
                                           struct authority_files *files)
{
	struct authority first;
	CHECK_EQUAL(authority_locate(test_authority_folder(folder), files, NULL), ERR_OK);
	unlink(files->key);
	CU_ASSERT_EQUAL_FATAL(authority_create(files, NULL, &first, NULL), ERR_OK);
	authority_close(&first);

	struct path safe = path_join(files->folder, name);
	struct path key = path_join(safe.text, "key");
	CU_ASSERT_FATAL(mkdir(safe.text, 0700) == 0 && rename(files->key, key.text) == 0 &&
	                symlink(key.text, files->key) == 0);
	return safe;
}

static size_t remove_files(const char *folder, const char *pattern)
{
	glob_t found = { .gl_pathc = 0 };
	glob(path_join(folder, pattern).text, 0, NULL, &found);
	size_t count = found.gl_pathc;
	for (size_t i = 0; i < count; i++)
		CHECK_EQUAL(unlink(found.gl_pathv[i]), 0);

	globfree(&found);
	return count;
}

static void new_key_does_not_follow_a_link_into_memory(void)
{
	struct test_authority *folder = test_authority_create();
	struct authority_files files;
	struct path memory = create_linked_authority(folder, "memory", &files);
	CHECK_EQUAL(run_add(&files), ERR_OK);

	CHECK_EQUAL(remove_files(memory.text, "*"), 1);
	CHECK_EQUAL(rmdir(memory.text), 0);

	struct authority now;
	CU_ASSERT_EQUAL_FATAL(authority_open(&files, NULL, &now, NULL), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(now.key);
	authority_close(&now);
	test_authority_destroy(folder);
}

static void undone_addition_keeps_the_link_to_its_key(void)
{
	struct test_authority *folder = test_authority_create();
	struct authority_files files;
	struct path safe = create_linked_authority(folder, "safe", &files);

	struct changeover changeover;
	pki_certificates *added = NULL;
	CU_ASSERT_EQUAL_FATAL(changeover_open(&files, NULL, &changeover, NULL), ERR_OK);
	CHECK_EQUAL(changeover_prepare(&changeover, NULL, &added, NULL), ERR_OK);
	CHECK_EQUAL(changeover_remove(&changeover, added, NULL), ERR_OK);
	pki_certificates_free(added);
	changeover_close(&changeover);

	CHECK_EQUAL(remove_files(files.folder, "withdrawn-*.key"), 1);
	CHECK_EQUAL(remove_files(safe.text, "*"), 2);
	CHECK_EQUAL(rmdir(safe.text), 0);
	test_authority_destroy(folder);
}

TESTS("cli: changeover", SAY(new_key_does_not_follow_a_link_into_memory),
      SAY(undone_addition_keeps_the_link_to_its_key),
      SAY(commands_can_be_repeated_after_a_kill_at_each_step),
      SAY(node_is_renewed_only_if_another_member_has_it_as_not_revoked),
      SAY(change_replaces_no_key_and_takes_only_a_valid_authority),
      SAY(interrupted_addition_excludes_another_authority))
