#include "common/backup/backup_private.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/messages/unpacking.h"
#include <openssl/evp.h>

/* In the order of the file. */
static const Craton__BackupRecord__ContentCase kinds[BACKUP_KINDS] = {
	CRATON__BACKUP_RECORD__CONTENT_SETTING,
	CRATON__BACKUP_RECORD__CONTENT_SLOT,
	CRATON__BACKUP_RECORD__CONTENT_DESTROYED,
	CRATON__BACKUP_RECORD__CONTENT_OBJECT,
};

struct backup_count backup_count_begin(const Craton__BackupHead *head)
{
	return (struct backup_count){ { head->settings, head->slots, head->destroyed,
		                        head->objects } };
}

/* BACKUP_KINDS: no record is left. */
static size_t find_next_kind(const struct backup_count *count)
{
	size_t kind = 0;
	while (kind < BACKUP_KINDS && !count->left[kind])
		kind++;
	return kind;
}

bool backup_count_record(struct backup_count *count, const Craton__BackupRecord *record)
{
	size_t kind = find_next_kind(count);
	if (kind == BACKUP_KINDS || record->content_case != kinds[kind])
		return false;
	count->left[kind]--;
	return true;
}

bool backup_count_is_complete(const struct backup_count *count)
{
	return find_next_kind(count) == BACKUP_KINDS;
}

EVP_MD_CTX *backup_hash_begin(void)
{
	EVP_MD_CTX *hash = EVP_MD_CTX_new();
	if (hash && EVP_DigestInit_ex(hash, digest_algorithm("SHA256"), NULL) == 1)
		return hash;
	EVP_MD_CTX_free(hash);
	return NULL;
}

void backup_hash_seal(const uint8_t hash[SHA256_SIZE], const uint8_t mac[SHA256_SIZE],
                      uint8_t out[SHA256_SIZE])
{
	sha256((struct bytes[]){ { hash, SHA256_SIZE }, { mac, SHA256_SIZE } }, 2, out);
}

#define DESTROYED_MEMORY(size) ((size) + (size_t)1024 * ATTRIBUTES_MAX) /* bytes, for unpacking */

enum err backup_unpack_destroyed(const Craton__BackupRecord *record, Craton__Destroyed **out)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, DESTROYED_MEMORY(record->destroyed.len));
	*out = craton__destroyed__unpack(&unpacking.allocator, record->destroyed.len,
	                                 record->destroyed.data);
	return *out ? ERR_OK : unpacking_failure(&unpacking);
}
