/* Whether a token opens the keys in a backup. A real token; the backup has no objects. */
#include "backup/file.h"
#include "node/daemon/domain_private.h"
#include "tests/unit/node/asks.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static char path[PATH_MAX];
static struct complaint complaint;

/* As a node of the domain writes it, unless `domain` or the MAC is another's. */
static void write_backup(const uint8_t domain[DOMAIN_ID_SIZE], bool is_sealed)
{
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	struct backup_writer *writer = NULL;
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE] = { 1 };
	head.domain = (ProtobufCBinaryData){ DOMAIN_ID_SIZE, (uint8_t *)(uintptr_t)domain };
	snprintf(path, sizeof path, "%s/backup", house.folder);
	int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, path, &head, &writer, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(backup_writer_close(writer, hash, &complaint), ERR_OK);
	if (is_sealed)
		CU_ASSERT_EQUAL(domain_mac(house.node->domain, BACKUP_PURPOSE, &(struct bytes){ hash, sizeof hash }, 1, mac), CKR_OK);
	CU_ASSERT_EQUAL(backup_writer_seal(writer, mac, &complaint), ERR_OK);
	backup_writer_destroy(writer);
	close(fd);
}

static enum err show(void)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err err = domain_show_backup(house.node->domain, fd, path, &complaint);
	close(fd);
	return err;
}

static void token_opens_a_backup_of_its_domain(void)
{
	write_backup(domain_id(house.node->domain), true);
	CU_ASSERT_EQUAL(show(), ERR_OK);
}

static void backup_of_another_domain_is_told(void)
{
	uint8_t other[DOMAIN_ID_SIZE] = { 1 };
	write_backup(other, true);
	CU_ASSERT_EQUAL(show(), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "another domain"));
}

static void forged_backup_is_told(void)
{
	write_backup(domain_id(house.node->domain), false);
	CU_ASSERT_EQUAL(show(), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "altered"));
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: domain_backup", begin, tear_down,
	SAY(token_opens_a_backup_of_its_domain),
	SAY(backup_of_another_domain_is_told),
	SAY(forged_backup_is_told))
