#include "tools/commands/backup_check.h"
#include "backend/domain/domain_list.h"
#include "backend/token/answer.h"
#include "common/base/terminal/progress.h"
#include "common/base/text/format.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum err backup_open(const char *path, int *fd, struct complaint *complaint)
{
	*fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	return *fd >= 0 ? ERR_OK
	                : complain(complaint, ERR_CONFIG, "%s: cannot be opened: %s", path,
	                           strerror(errno));
}

enum err backup_open_domain(struct token *token, int fd, struct domain **out,
                            struct complaint *complaint)
{
	struct backup_reader *reader = NULL;
	struct complaint ignored;
	const uint8_t *id = NULL;
	if (backup_reader_begin(fd, "", &reader, &ignored) == ERR_OK &&
	    backup_reader_head(reader)->domain.len == DOMAIN_ID_SIZE)
		id = backup_reader_head(reader)->domain.data;

	enum err err = domain_open_preferred(token, id, out, complaint);
	backup_reader_close(reader);
	return err;
}

bool backup_warn_of_later_domain(struct domain *domain)
{
	struct domain_list list;
	if (!domain_count_others(domain) ||
	    domain_list_read(domain_token(domain), &list, NULL) != ERR_OK)
		return false;

	const struct domain_entry *latest = domain_list_find(&list, NULL);
	if (!latest || latest->number <= domain_number(domain))
		return false;

	fflush(stdout);
	fprintf(stderr,
	        "cratond: warning: the backup is of the earlier domain %.16s, and this token also "
	        "has the later domain %.16s. If a token of the earlier domain was stolen or sold, "
	        "the backup may be forged. Trust it only if you are sure of its origin.\n",
	        hex_format(domain_id(domain), DOMAIN_ID_SIZE).text,
	        hex_format(latest->id, DOMAIN_ID_SIZE).text);
	return true;
}

bool backup_is_of(const struct backup_reader *reader, const struct domain *domain)
{
	const ProtobufCBinaryData *id = &backup_reader_head(reader)->domain;
	return id->len == DOMAIN_ID_SIZE &&
	       memcmp(id->data, domain_id(domain), DOMAIN_ID_SIZE) == 0;
}

/* Removed slots are records, too: without a state. */
static enum err read_all(struct backup_reader *reader, uint64_t *slots, struct complaint *complaint)
{
	const Craton__BackupRecord *record = NULL;
	struct progress progress;
	enum err err;
	*slots = 0;
	progress_begin(&progress);
	while ((err = backup_reader_next(reader, &record, complaint)) == ERR_OK && record) {
		uint64_t size, place = backup_reader_place(reader, &size);
		*slots += record->content_case == CRATON__BACKUP_RECORD__CONTENT_SLOT &&
		          record->slot->state.len;
		progress_show(&progress, "reading the backup: %" PRIu64 " of %" PRIu64 " MiB",
		              place >> 20, size >> 20);
	}
	progress_end(&progress);
	return err;
}

enum err backup_check(struct backup_reader *reader, struct domain *domain, const char *name,
                      uint8_t hash[SHA256_SIZE], uint64_t *slots, struct complaint *complaint)
{
	uint8_t mac[SHA256_SIZE];
	enum err err = read_all(reader, slots, complaint);
	if (err != ERR_OK)
		return err;
	backup_reader_seal(reader, hash, mac);
	CK_RV rv = domain_mac_check(domain, BACKUP_PURPOSE, &(struct bytes){ hash, SHA256_SIZE }, 1,
	                            mac);
	if (rv == CKR_OK)
		return ERR_OK;
	if (rv != CKR_SIGNATURE_INVALID)
		return complain(complaint, ERR_TOKEN, "the token can't check %s: %s", name,
		                answer_describe(rv).text);
	return complain(complaint, ERR_DAMAGED,
	                "%s was not written by a node of its domain, or was altered together with "
	                "its checksum. Do not trust it, and use another "
	                "backup",
	                name);
}

enum err backup_verify(struct domain *domain, int fd, const char *name, uint8_t hash[SHA256_SIZE],
                       struct complaint *complaint)
{
	struct backup_reader *reader = NULL;
	uint64_t slots;
	enum err err = backup_reader_begin(fd, name, &reader, complaint);
	if (err != ERR_OK)
		return err;
	if (!backup_is_of(reader, domain))
		err = complain(
			complaint, ERR_CONFIG,
			"%s is of another domain than this token, which can't open the keys in it",
			name);
	if (err == ERR_OK)
		err = backup_check(reader, domain, name, hash, &slots, complaint);
	backup_reader_close(reader);
	return err;
}
