/* Whether a token opens the keys in a backup. A real token; the backup has no objects. */
#include "tools/commands/backup_check.h"
#include "tests/unit/node/asks.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static struct complaint complaint;

static enum err show(void)
{
	const char *path = house_file(&house, "backup");
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	uint8_t hash[SHA256_SIZE];
	enum err err = backup_verify(house.node->domain, fd, path, hash, &complaint);
	close(fd);
	return err;
}

static void token_opens_a_backup_of_its_domain(void)
{
	house_write_backup(&house, domain_id(house.node->domain), true);
	CU_ASSERT_EQUAL(show(), ERR_OK);
}

static void backup_of_another_domain_is_told(void)
{
	uint8_t other[DOMAIN_ID_SIZE] = { 1 };
	house_write_backup(&house, other, true);
	CU_ASSERT_EQUAL(show(), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "another domain"));
}

static void forged_backup_is_told(void)
{
	house_write_backup(&house, domain_id(house.node->domain), false);
	CU_ASSERT_EQUAL(show(), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "altered"));
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: domain_backup", begin, tear_down, SAY(token_opens_a_backup_of_its_domain),
           SAY(backup_of_another_domain_is_told), SAY(forged_backup_is_told))
