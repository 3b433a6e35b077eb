#include "backup/backup_private.h"
#include "wire/encoding/attributes.h"
#include "wire/transport/unpacking.h"
#include <limits.h>
#include <openssl/evp.h>

struct backup_count backup_count_begin(const Craton__BackupHead *head)
{
	return (struct backup_count){ { head->settings, head->slots, head->destroyed, head->objects } };
}

static size_t kind_of(const Craton__BackupRecord *record)
{
	switch (record->content_case) {
	case CRATON__BACKUP_RECORD__CONTENT_SETTING:
		return 0;
	case CRATON__BACKUP_RECORD__CONTENT_SLOT:
		return 1;
	case CRATON__BACKUP_RECORD__CONTENT_DESTROYED:
		return 2;
	case CRATON__BACKUP_RECORD__CONTENT_OBJECT:
		return 3;
	case CRATON__BACKUP_RECORD__CONTENT__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return BACKUP_KINDS;
}

bool backup_count_record(struct backup_count *count, const Craton__BackupRecord *record)
{
	size_t kind = kind_of(record);
	for (size_t i = 0; i < kind && i < BACKUP_KINDS; i++)
		if (count->left[i])
			return false;
	if (kind == BACKUP_KINDS || !count->left[kind])
		return false;
	count->left[kind]--;
	return true;
}

bool backup_count_is_complete(const struct backup_count *count)
{
	for (size_t i = 0; i < BACKUP_KINDS; i++)
		if (count->left[i])
			return false;
	return true;
}

EVP_MD_CTX *backup_hash_begin(void)
{
	EVP_MD_CTX *hash = EVP_MD_CTX_new();
	if (hash && EVP_DigestInit_ex(hash, digest_algorithm("SHA256"), NULL) == 1)
		return hash;
	EVP_MD_CTX_free(hash);
	return NULL;
}

void backup_hash_seal(const uint8_t hash[SHA256_SIZE], const uint8_t mac[SHA256_SIZE], uint8_t out[SHA256_SIZE])
{
	sha256((struct bytes[]){ { hash, SHA256_SIZE }, { mac, SHA256_SIZE } }, 2, out);
}

#define DESTROYED_MEMORY(size) ((size) + (size_t)1024 * ATTRIBUTES_MAX) /* bytes, for unpacking */

enum err backup_unpack_destroyed(const Craton__BackupRecord *record, Craton__Destroyed **out)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, DESTROYED_MEMORY(record->destroyed.len));
	*out = craton__destroyed__unpack(&unpacking.allocator, record->destroyed.len, record->destroyed.data);
	return *out ? ERR_OK : unpacking_failure(&unpacking);
}
