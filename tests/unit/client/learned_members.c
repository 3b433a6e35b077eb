/* The saved list of members, which decides where a command connects. No member is asked. */
#include "tools/admin/learned_members.h"
#include "common/base/file.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <sys/stat.h>
#include <unistd.h>

static struct test_authority *folder;

static void write_settings(const char *member)
{
	char text[256];
	int size = snprintf(text, sizeof text,
	                    "[member %s]\naddress = unix:%s/socket\n[tls]\nauthority = "
	                    "authority.crt\ncertificate = own.crt\nkey = own.key\n",
	                    member, test_authority_folder(folder));
	CHECK_EQUAL(
		file_write(test_authority_file(folder, "admin", "conf"), text, (size_t)size, 0600),
		ERR_OK);
}

/* The settings list a, and the saved list has d. */
static const char *save_list(void)
{
	Craton__Member learned = CRATON__MEMBER__INIT, *members[] = { &learned };
	Craton__MemberListReply list = CRATON__MEMBER_LIST_REPLY__INIT;
	struct admin admin;
	learned.name = "d";
	learned.client_address = "d.invalid:7411";
	learned.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	list.members = members;
	list.n_members = list.version = 1;
	write_settings("a");
	CU_ASSERT_EQUAL_FATAL(admin_open(test_authority_file(folder, "admin", "conf"),
	                                 IDENTITY_ADMIN, &admin, NULL),
	                      ERR_OK);
	learned_members_save(&admin, &(struct id){ "cluster" }, &list);
	admin_close(&admin);
	return test_authority_file(folder, "admin.conf", "members");
}

static size_t count_members(void)
{
	struct admin admin;
	CU_ASSERT_EQUAL_FATAL(admin_open(test_authority_file(folder, "admin", "conf"),
	                                 IDENTITY_ADMIN, &admin, NULL),
	                      ERR_OK);
	size_t count = admin.config.member_count;
	admin_close(&admin);
	return count;
}

static void list_counts_only_for_the_settings_that_it_was_saved_with(void)
{
	struct stat status;
	CU_ASSERT_TRUE(stat(save_list(), &status) == 0 && !(status.st_mode & (S_IWGRP | S_IWOTH)));
	CHECK_EQUAL(count_members(), 2);
	write_settings("b");
	CHECK_EQUAL(count_members(), 1);
}

static void list_of_another_user_is_ignored(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");
	CHECK_EQUAL(chown(save_list(), 1234, 1234), 0);
	CHECK_EQUAL(count_members(), 1);
}

static void set_up(void)
{
	folder = test_authority_create();
	test_authority_issue_identity(folder, "own", &(struct identity){ IDENTITY_ADMIN, "own" });
}

static void tear_down(void)
{
	test_authority_destroy(folder);
}

TESTS_WITH("client: learned members", set_up, tear_down,
           SAY(list_counts_only_for_the_settings_that_it_was_saved_with),
           SAY(list_of_another_user_is_ignored))
