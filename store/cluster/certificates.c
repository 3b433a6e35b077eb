/* Reads the list of certificates, and judges whether a certificate is revoked. The events that
 * change the list are in certificate_events.c. */
#include "store/cluster/certificates.h"
#include "common/base/path.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "store/level.h"
#include "store/parts.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdlib.h>
#include <string.h>

/* ---- entries */

void certificates_append_hash(struct setting_name *name, const uint8_t *hash)
{
	hex_write(name->text + strlen(name->text), hash, CERTIFICATE_ROW_HASH_SIZE);
}

struct setting_name certificates_name_entry(const uint8_t *key, const char *identity)
{
	struct setting_name name = { SETTING_CERTIFICATE };
	uint8_t hash[SHA256_SIZE];
	if (key)
		certificates_append_hash(&name, key);
	name.text[strlen(name.text)] = '.';

	if (identity) {
		sha256(&(struct bytes){ identity, strlen(identity) }, 1, hash);
		certificates_append_hash(&name, hash);
	}
	return name;
}

const uint8_t *certificates_get_key(const Craton__CertificateInfo *entry)
{
	return entry->key.len ? entry->key.data : NULL;
}

bool certificate_entry_is_well_formed(const Craton__CertificateInfo *entry)
{
	struct identity identity;
	return entry && identity_parse_short(&identity, entry->identity) &&
	       (entry->key.len == 0 || entry->key.len == SHA256_SIZE) &&
	       entry->serial.len <= CERTIFICATE_SERIAL_MAX &&
	       (!entry->author.len || entry->author.len == SHA256_SIZE);
}

Craton__CertificateInfo *certificates_unpack_setting(const char *name, const struct bytes *value)
{
	if (!setting_is_of_type(name, SETTING_CERTIFICATE))
		return NULL;

	Craton__CertificateInfo *entry = craton__certificate_info__unpack(NULL, value->size,
	                                                                  value->data);
	if (!entry || certificate_entry_is_well_formed(entry))
		return entry;

	craton__certificate_info__free_unpacked(entry, NULL);
	return NULL;
}

/* ---- reading */

void certificates_release(Craton__CertificateListReply *list)
{
	for (size_t i = 0; i < list->n_entries; i++)
		craton__certificate_info__free_unpacked(list->entries[i], NULL);
	for (size_t i = 0; i < list->n_renewals; i++)
		craton__renewal__free_unpacked(list->renewals[i], NULL);
	free(list->entries);
	free(list->renewals);
	list->entries = NULL;
	list->renewals = NULL;
	list->n_entries = list->n_renewals = 0;
}

enum err certificates_append(Craton__CertificateListReply *list, Craton__CertificateInfo *entry)
{
	if (ARRAY_APPEND(list->entries, list->n_entries, entry))
		return ERR_OK;
	craton__certificate_info__free_unpacked(entry, NULL);
	return ERR_NO_MEMORY;
}

/* Appends the certificate entry in a setting to `list`. Entries are checked before they are stored,
 * so unpacking can fail only for lack of memory. */
static enum err add_entry(void *list, const char *name, const struct bytes *value)
{
	Craton__CertificateInfo *entry = certificates_unpack_setting(name, value);
	return entry ? certificates_append(list, entry) : ERR_NO_MEMORY;
}

enum err certificates_load(struct database *database, const char *prefix,
                           Craton__CertificateListReply *list)
{
	return settings_visit(database, prefix, add_entry, list);
}

enum err certificates_find_entry(struct database *database, const uint8_t *key,
                                 const char *identity, bool *is_there)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct setting_name name = certificates_name_entry(key, identity);
	enum err err = certificates_load(database, name.text, &list);

	*is_there = list.n_entries > 0;
	certificates_release(&list);
	return err;
}

/* Sets *out to REVOKED_KEY if any of the `rows` that were found for a key holds a revoked key hash,
 * even a different one. A row is selected by only a prefix of the hash (CERTIFICATE_ROW_HASH_SIZE),
 * so a made-up hash with that prefix can overwrite the row of a real key. Without this rule, such a
 * hash could undo the key's revocation, or be revoked instead of the key. The rule applies from the
 * format level ROUTINE_RENEWAL_LEVEL on. */
static enum err judge_rows(struct database *database, const Craton__CertificateListReply *rows,
                           Craton__Revocation *out)
{
	bool has_revoked_row = false;
	for (size_t i = 0; i < rows->n_entries; i++)
		has_revoked_row |= certificates_get_key(rows->entries[i]) &&
		                   rows->entries[i]->revoked_ms;
	if (!has_revoked_row)
		return ERR_OK;

	uint32_t level;
	enum err err = level_read(database, &level);
	if (err == ERR_OK && level >= ROUTINE_RENEWAL_LEVEL)
		*out = CRATON__REVOCATION__REVOKED_KEY;
	return err;
}

/* Stores in *out whether the certificate with this name (`identity`) and `key` is revoked. The
 * entry for the name is read before the entries for the key. If the name is revoked between the two
 * reads, the second read still shows that, because revoking a name also marks the entries of its
 * keys as revoked. */
enum err certificates_judge_key(struct database *database, const char *identity,
                                const struct key_forms *key, Craton__Revocation *out)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_load(database, certificates_name_entry(NULL, identity).text,
	                                 &list);
	for (size_t i = 0; err == ERR_OK && i < key->count; i++)
		err = certificates_load(database,
		                        certificates_name_entry(key->hashes[i], NULL).text, &list);

	*out = certificate_find_revocation(list.entries, list.n_entries, identity, key);
	if (err == ERR_OK && *out != CRATON__REVOCATION__REVOKED_KEY)
		err = judge_rows(database, &list, out);

	certificates_release(&list);
	return err;
}

uint64_t directory_revocations(struct directory *directory)
{
	return atomic_load(&directory->open_revocations);
}

enum err certificates_judge(struct directory *directory, const char *identity,
                            const struct key_forms *key, Craton__Revocation *out)
{
	struct database *reader = NULL;
	*out = CRATON__REVOCATION__NOT_REVOKED;
	if (!directory_revocations(directory))
		return ERR_OK;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = certificates_judge_key(reader, identity, key, out);
	readers_return(directory->readers, reader);
	return err;
}

enum err certificates_read(struct directory *directory, Craton__CertificateListReply *out)
{
	return directory_settings(directory, SETTING_CERTIFICATE, add_entry, out);
}

enum err certificates_read_key(struct directory *directory,
                               const Craton__CertificateInfo *certificate,
                               Craton__CertificateListReply *out)
{
	struct key_forms forms = certificate_get_forms(certificate);
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < forms.count; i++) {
		struct setting_name name = certificates_name_entry(forms.hashes[i],
		                                                   certificate->identity);
		err = directory_settings(directory, name.text, add_entry, out);
	}
	return err;
}

enum err certificates_read_folder(const char *folder, const struct bytes *cluster,
                                  Craton__CertificateListReply *out)
{
	struct database database = { .db = NULL };
	struct path path = path_join(folder, DIRECTORY_FILE);
	bool is_of_cluster = false;
	if (cluster->size != ID_SIZE || !path_exists(path))
		return ERR_OK;

	enum err err = database_open(&database, path.text, DATABASE_READ,
	                             &(struct complaint){ "" });
	if (err == ERR_OK)
		err = setting_compare(&database, SETTING_CLUSTER, cluster, &is_of_cluster);
	if (err == ERR_OK && is_of_cluster)
		err = certificates_load(&database, SETTING_CERTIFICATE, out);

	database_close(&database);
	return err;
}

bool certificates_setting_is_well_formed(const char *name, const struct bytes *value)
{
	if (strcmp(name, SETTING_REVOKED_NODE_KEYS) == 0)
		return value->size <= (size_t)REVOKED_KEYS_MAX * SHA256_SIZE;
	if (!setting_is_of_type(name, SETTING_CERTIFICATE))
		return !setting_is_of_type(name, SETTING_RENEWAL) ||
		       renewals_setting_is_well_formed(value);

	Craton__CertificateInfo *entry = certificates_unpack_setting(name, value);
	craton__certificate_info__free_unpacked(entry, NULL);
	return entry != NULL;
}

enum err certificates_judge_entry(struct database *database, const Craton__CertificateInfo *entry,
                                  Craton__Revocation *out)
{
	struct key_forms forms = certificate_get_forms(entry);
	return certificates_judge_key(database, entry->identity, &forms, out);
}
