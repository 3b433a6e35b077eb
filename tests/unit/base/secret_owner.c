/* The owner and the mode of a secret's file. The test supplies them, because only root can give a
 * file away. */
#include "common/base/secret.h"
#include "tests/check.h"
#include <string.h>
#include <sys/stat.h>

#define USER 1000

static char path[] = "/tmp/craton-secret-XXXXXX";
static struct complaint complaint;
static uid_t user, file_owner;
static mode_t file_mode;

int __real_fstat64(int fd, struct stat *out);
int __wrap_fstat64(int fd, struct stat *out);
uid_t __wrap_geteuid(void);

uid_t __wrap_geteuid(void)
{
	return user;
}

int __wrap_fstat64(int fd, struct stat *out)
{
	int result = __real_fstat64(fd, out);
	out->st_uid = file_owner;
	out->st_mode = S_IFREG | file_mode;
	return result;
}

static enum err load(uid_t owner, mode_t mode)
{
	struct secret *secret = NULL;
	file_owner = owner;
	file_mode = mode;
	enum err err = secret_load(path, NULL, NULL, 1, 64, &secret, &complaint);
	secret_destroy(secret);
	return err;
}

static void file_must_belong_to_root_or_to_this_user(void)
{
	CU_ASSERT_EQUAL(load(0, 0600), ERR_OK);
	CU_ASSERT_EQUAL(load(USER, 0600), ERR_OK);
	CU_ASSERT_EQUAL(load(USER + 1, 0600), ERR_CONFIG);
	CU_ASSERT_EQUAL(load(USER + 1, 0640), ERR_CONFIG);
	CU_ASSERT_PTR_NULL(strstr(complaint.text, "chown"));
}

static void any_permission_for_group_or_others_is_refused(void)
{
	for (mode_t bit = S_IXOTH; bit <= S_IRGRP; bit <<= 1)
		CU_ASSERT_EQUAL(load(USER, 0600 | bit), ERR_CONFIG);
}

static void file_of_root_may_be_read_by_its_group_only(void)
{
	CU_ASSERT_EQUAL(load(0, 0440), ERR_OK);
	for (mode_t bit = S_IXOTH; bit <= S_IRGRP; bit <<= 1)
		CU_ASSERT_EQUAL(load(0, 0600 | bit), bit == S_IRGRP ? ERR_OK : ERR_CONFIG);
}

static void root_reads_the_private_file_of_a_service(void)
{
	user = 0;
	CU_ASSERT_EQUAL(load(USER, 0600), ERR_OK);
	CU_ASSERT_EQUAL(load(USER, 0640), ERR_CONFIG);
}

static void create_file(void)
{
	user = USER;
	int fd = mkstemp(path);
	CU_ASSERT_EQUAL(write(fd, "secret", 6), 6);
	close(fd);
}

static void remove_file(void)
{
	unlink(path);
}

TESTS_WITH("base: secret_owner", create_file, remove_file,
           SAY(file_must_belong_to_root_or_to_this_user),
           SAY(file_of_root_may_be_read_by_its_group_only),
           SAY(root_reads_the_private_file_of_a_service),
           SAY(any_permission_for_group_or_others_is_refused))
