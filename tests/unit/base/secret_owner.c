/* The owner and the mode of a secret's file. The test supplies them, because only root can give a file away. */
#include "base/secret.h"
#include "tests/check.h"
#include <sys/stat.h>

static char path[] = "/tmp/craton-secret-XXXXXX";
static uid_t file_owner;
static mode_t file_mode;

int __real_fstat64(int fd, struct stat *out);
int __wrap_fstat64(int fd, struct stat *out);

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
	struct complaint complaint;
	file_owner = owner;
	file_mode = mode;
	enum err err = secret_load(path, NULL, NULL, 1, 64, &secret, &complaint);
	secret_destroy(secret);
	return err;
}

static void file_must_belong_to_root_or_to_this_user(void)
{
	CU_ASSERT_EQUAL(load(0, 0600), ERR_OK);
	CU_ASSERT_EQUAL(load(geteuid(), 0600), ERR_OK);
	CU_ASSERT_EQUAL(load(geteuid() + 1, 0600), ERR_CONFIG);
}

static void any_permission_for_group_or_others_is_refused(void)
{
	for (mode_t bit = S_IXOTH; bit <= S_IRGRP; bit <<= 1)
		CU_ASSERT_EQUAL(load(geteuid(), 0600 | bit), ERR_CONFIG);
}

static void create_file(void)
{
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
	SAY(any_permission_for_group_or_others_is_refused))
