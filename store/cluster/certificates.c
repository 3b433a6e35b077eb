#include "store/cluster/certificates.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "store/event.h"
#include "store/level.h"
#include "store/parts.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdlib.h>
#include <string.h>

#define ENTRY_PACKED_MAX 320

/* ---- entries */

void certificates_append_hash(struct setting_name *name, const uint8_t *hash)
{
	hex_write(name->text + strlen(name->text), hash, CERTIFICATE_ROW_HASH_SIZE);
}

/* Returns the name of the setting that stores the entry for the key hash `key` and `identity`.
 * `key` is NULL for the entry that revokes a whole identity. If `identity` is NULL, the result is
 * the prefix that all entries of that key share. */
static struct setting_name name_entry(const uint8_t *key, const char *identity)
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

static const uint8_t *get_key(const Craton__CertificateInfo *entry)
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
	struct setting_name name = name_entry(key, identity);
	enum err err = certificates_load(database, name.text, &list);

	*is_there = list.n_entries > 0;
	certificates_release(&list);
	return err;
}

/* Reports the key as revoked if any of its `rows` is revoked, whichever full hash that row holds.
 * Rows are named by a prefix of the hash (CERTIFICATE_ROW_HASH_SIZE), so a made-up hash can take
 * the row of a real key. Without this rule, such a hash could undo the key's revocation, or be
 * revoked instead of the key. The rule applies from ROUTINE_RENEWAL_LEVEL on. */
static enum err judge_rows(struct database *database, const Craton__CertificateListReply *rows,
                           Craton__Revocation *out)
{
	bool has_revoked_row = false;
	for (size_t i = 0; i < rows->n_entries; i++)
		has_revoked_row |= get_key(rows->entries[i]) && rows->entries[i]->revoked_ms;
	if (!has_revoked_row)
		return ERR_OK;

	uint32_t level;
	enum err err = level_read(database, &level);
	if (err == ERR_OK && level >= ROUTINE_RENEWAL_LEVEL)
		*out = CRATON__REVOCATION__REVOKED_KEY;
	return err;
}

/* Sets *out to say whether the key or the identity is revoked. The identity's entry is read before
 * the key's entries. If the identity is revoked between the two reads, the second read still shows
 * that, because revoking an identity also marks its keys. */
static enum err judge_key(struct database *database, const char *identity,
                          const struct key_forms *key, Craton__Revocation *out)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_load(database, name_entry(NULL, identity).text, &list);
	for (size_t i = 0; err == ERR_OK && i < key->count; i++)
		err = certificates_load(database, name_entry(key->hashes[i], NULL).text, &list);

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
		err = judge_key(reader, identity, key, out);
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
		struct setting_name name = name_entry(forms.hashes[i], certificate->identity);
		err = directory_settings(directory, name.text, add_entry, out);
	}
	return err;
}

static bool is_of_cluster(struct database *database, const struct bytes *cluster)
{
	bool is_same;
	return cluster->size == ID_SIZE &&
	       setting_compare(database, SETTING_CLUSTER, cluster, &is_same) == ERR_OK && is_same;
}

void certificates_read_folder(const char *folder, const struct bytes *cluster,
                              Craton__CertificateListReply *out)
{
	struct database database = { .db = NULL };
	struct complaint ignored;
	char *path = file_path(folder, DIRECTORY_FILE);

	if (path && database_open(&database, path, DATABASE_READ, &ignored) == ERR_OK &&
	    is_of_cluster(&database, cluster))
		certificates_load(&database, SETTING_CERTIFICATE, out);

	database_close(&database);
	free(path);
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

/* ---- the numbers of entries and of revocations */

enum err directory_take_certificates(struct directory *directory)
{
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = setting_read(&directory->writer, SETTING_CERTIFICATES, &value);

	struct cursor cursor = cursor_over(value.data, value.size);
	directory->certificates = err == ERR_OK ? cursor_u64(&cursor) : 0;
	directory->revocations = err == ERR_OK ? cursor_u64(&cursor) : 0;

	buf_finish(&value);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;

	atomic_store(&directory->open_revocations, directory->revocations);
	return ERR_OK;
}

static enum err write_totals(struct directory *directory)
{
	uint64_t totals[] = { directory->certificates, directory->revocations };
	directory->news.has_setting = true;
	return table_setting_write_numbers(directory, SETTING_CERTIFICATES, totals, COUNT(totals));
}

/* ---- applying */

/* Returns the hashes by which the entry's key is looked up. Those of its other encodings count only
 * from KEY_FORMS_LEVEL on, because nodes of earlier releases ignore them. */
static struct key_forms get_known_forms(const struct directory *directory,
                                        const Craton__CertificateInfo *entry)
{
	Craton__CertificateInfo known = *entry;
	if (directory->level < KEY_FORMS_LEVEL)
		known.forms.len = 0;
	return certificate_get_forms(&known);
}

/* Returns the node's name if the entry's identity is "node:NAME", and otherwise NULL. */
static const char *get_node_name(const Craton__CertificateInfo *entry)
{
	static const char kind[] = "node:";
	return strncmp(entry->identity, kind, sizeof kind - 1) == 0
	               ? entry->identity + sizeof kind - 1
	               : NULL;
}

/* Appends `key` to the list of revoked node keys that clients receive. If the list is full, its
 * oldest key is dropped. */
static enum err add_revoked_node_key(struct directory *directory, const uint8_t *key)
{
	struct buf keys;
	buf_init(&keys, SETTING_SIZE_MAX);
	enum err err = setting_read(&directory->writer, SETTING_REVOKED_NODE_KEYS, &keys);

	if (keys.size >= (size_t)REVOKED_KEYS_MAX * SHA256_SIZE)
		buf_consume(&keys, SHA256_SIZE);
	buf_add(&keys, key, SHA256_SIZE);

	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = keys.failed ? ERR_NO_MEMORY
		                  : table_setting_write(directory, SETTING_REVOKED_NODE_KEYS,
		                                        &(struct bytes){ keys.data, keys.size });

	buf_finish(&keys);
	return err;
}

/* Stores the certificate `from` in the list, with this author and these times. It copies only the
 * fields that the cluster's format level knows, so that all nodes store the same bytes. */
static enum err write_entry(struct directory *directory, const Craton__CertificateInfo *from,
                            ProtobufCBinaryData author, int64_t recorded_ms, int64_t revoked_ms)
{
	Craton__CertificateInfo entry = CRATON__CERTIFICATE_INFO__INIT;
	struct setting_name name = name_entry(get_key(from), from->identity);
	struct key_forms forms = get_known_forms(directory, from);
	uint8_t packed[ENTRY_PACKED_MAX];

	if (get_key(from) && forms.count &&
	    memcmp(forms.hashes[0], from->key.data, SHA256_SIZE) != 0)
		entry.forms = (ProtobufCBinaryData){ SHA256_SIZE, forms.hashes[0] };

	entry.identity = from->identity;
	entry.key = from->key;
	entry.serial = from->serial;
	entry.expires_ms = from->expires_ms;
	if (directory->level >= RENEWALS_LEVEL && from->issuers.len <= ISSUER_MARKS_SIZE_MAX)
		entry.issuers = from->issuers;
	entry.author = author;
	entry.recorded_ms = recorded_ms;
	entry.revoked_ms = revoked_ms;

	enum err err = table_setting_write(
		directory, name.text,
		&(struct bytes){ packed, craton__certificate_info__pack(&entry, packed) });
	return err == ERR_OK && revoked_ms && get_key(from) && get_node_name(from)
	               ? add_revoked_node_key(directory, get_key(from))
	               : err;
}

/* Returns the time of the log entry, for the fields recorded_ms and revoked_ms. It is never 0,
 * because 0 there means "not recorded" or "not revoked". */
static int64_t get_entry_time_ms(const struct directory *directory)
{
	return directory->now_ms > 0 ? directory->now_ms : 1;
}

/* Returns the key hash of the administrator who sent the event. The result is empty if root sent
 * it, or if the cluster is below CERTIFICATE_AUTHORS_LEVEL. */
static ProtobufCBinaryData get_author(const struct directory *directory, const Craton__Event *event)
{
	bool has_author = directory->level >= CERTIFICATE_AUTHORS_LEVEL && event->actor &&
	                  event->actor->key.len == SHA256_SIZE;
	return has_author ? event->actor->key : (ProtobufCBinaryData){ 0, NULL };
}

/* Sets the outcome to OUTCOME_DONE if the list has room for `added` more entries, and otherwise to
 * OUTCOME_OVER_QUOTA. Entries beyond `limit` go into the reserve, and are charged to the author's
 * share of it (CERTIFICATES_SHARE). Root, whose `author` is empty, has a higher limit instead. */
static enum err take_room(struct directory *directory, ProtobufCBinaryData author, uint64_t added,
                          uint64_t limit, struct request_record *record)
{
	struct setting_name name = { SETTING_RESERVE_USED };
	uint64_t used = 0, total = directory->certificates + added;
	if (!author.len && directory->level >= CERTIFICATE_AUTHORS_LEVEL)
		limit = CERTIFICATES_ROOT_MAX;

	record->outcome = added && total > limit ? OUTCOME_OVER_QUOTA : OUTCOME_DONE;
	if (record->outcome == OUTCOME_DONE || !author.len || total > CERTIFICATES_SHARED_MAX)
		return ERR_OK;

	certificates_append_hash(&name, author.data);
	enum err err = setting_read_numbers(&directory->writer, name.text, &used, 1);
	used += added;
	if (err != ERR_OK || used > CERTIFICATES_SHARE)
		return err;

	record->outcome = OUTCOME_DONE;
	return table_setting_write_numbers(directory, name.text, &used, 1);
}

/* Removes the entry if its certificate has expired and is not revoked. The entry stays if its
 * identity was revoked, because only this entry lets later certificates for the same key be
 * accepted under that identity. */
static enum err drop_if_expired(struct directory *directory, const Craton__CertificateInfo *entry)
{
	bool is_needed;
	if (entry->revoked_ms || entry->expires_ms >= directory->now_ms)
		return ERR_OK;

	enum err err = certificates_find_entry(&directory->writer, NULL, entry->identity,
	                                       &is_needed);
	if (err != ERR_OK || is_needed)
		return err;

	struct setting_name name = name_entry(get_key(entry), entry->identity);
	directory->certificates--;
	return table_setting_remove(directory, name.text);
}

static enum err drop_expired(struct directory *directory)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_load(&directory->writer, SETTING_CERTIFICATE, &list);
	for (size_t i = 0; err == ERR_OK && i < list.n_entries; i++)
		err = drop_if_expired(directory, list.entries[i]);

	certificates_release(&list);
	return err == ERR_OK ? write_totals(directory) : err;
}

enum err certificates_record(struct directory *directory, const Craton__Event *event,
                             const Craton__CertificateInfo *entry, struct request_record *record)
{
	Craton__Revocation revocation;
	bool is_there = false;
	struct key_forms forms = get_known_forms(directory, entry);
	enum err err = judge_key(&directory->writer, entry->identity, &forms, &revocation);
	record->outcome = OUTCOME_CONFLICT;
	if (err != ERR_OK || revocation == CRATON__REVOCATION__REVOKED_KEY)
		return err;

	err = certificates_find_entry(&directory->writer, get_key(entry), entry->identity,
	                              &is_there);
	if (err == ERR_OK && !is_there && directory->certificates >= CERTIFICATES_RECORDED_MAX)
		err = drop_expired(directory);
	if (err == ERR_OK)
		err = take_room(directory, get_author(directory, event), !is_there,
		                CERTIFICATES_RECORDED_MAX, record);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	directory->certificates += !is_there;
	err = write_entry(directory, entry, get_author(directory, event),
	                  get_entry_time_ms(directory), 0);
	if (err == ERR_OK && get_node_name(entry))
		err = table_member_mark(directory, get_node_name(entry), MEMBER_MARK_RECORDED,
		                        record->index);

	return err == ERR_OK ? write_totals(directory) : err;
}

static enum err apply_certificate_recorded(struct directory *directory, const Craton__Event *event,
                                           struct request_record *record)
{
	const Craton__CertificateInfo *entry = event->certificate_recorded;
	bool is_applicable = directory->level >= CERTIFICATES_LEVEL &&
	                     certificate_entry_is_well_formed(entry) && get_key(entry);
	return is_applicable ? certificates_record(directory, event, entry, record) : ERR_OK;
}

static enum err record_certificates(struct event_record *record, const char *action,
                                    Craton__CertificateInfo *const *list, size_t count)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		audit_detail_begin(&record->detail);
		if (list[i]->key.len)
			audit_detail_add_hex(&record->detail, "key=", list[i]->key.data,
			                     list[i]->key.len);
		if (list[i]->serial.len)
			audit_detail_add_hex(&record->detail, " serial=", list[i]->serial.data,
			                     list[i]->serial.len);
		err = audit_record_named(record, action, list[i]->identity);
	}
	return err;
}

static enum err record_recording(struct event_record *record, const Craton__Event *event)
{
	return record_certificates(record, "certificate.record", &event->certificate_recorded, 1);
}

const struct event_kind event_certificate_recorded = { apply_certificate_recorded, NULL,
	                                               record_recording, EVENT_MAY_REVOKE };

/* Returns true if the event exempts the entry's key from the revocation. Replacing a member revokes
 * the member's name, but must not revoke the key of its successor. */
static bool is_spared(const Craton__Event *event, const Craton__CertificateInfo *entry)
{
	const ProtobufCBinaryData *spared = &event->certificates_revoked->spared;
	for (size_t at = 0; get_key(entry) && at + SHA256_SIZE <= spared->len; at += SHA256_SIZE)
		if (memcmp(spared->data + at, entry->key.data, SHA256_SIZE) == 0)
			return true;
	return false;
}

/* Revokes all entries with the target's key or, if the target has no key, all entries of its
 * identity. If the target has no entry, it adds a revoked one. A revocation that a second
 * administrator repeats loses its author. So it stays in force when root deletes the entries of
 * either administrator (CertificateForget). */
static enum err revoke_target(struct directory *directory, const Craton__CertificateInfo *target,
                              const Craton__Event *event)
{
	if (is_spared(event, target))
		return ERR_OK;

	ProtobufCBinaryData author = get_author(directory, event);
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct setting_name prefix = name_entry(get_key(target), NULL);
	bool is_there = false;
	enum err err = certificates_load(
		&directory->writer, get_key(target) ? prefix.text : SETTING_CERTIFICATE, &list);

	for (size_t i = 0; err == ERR_OK && i < list.n_entries; i++) {
		const Craton__CertificateInfo *entry = list.entries[i];
		if (is_spared(event, entry))
			continue;

		bool is_of_identity = strcmp(entry->identity, target->identity) == 0;
		is_there |= is_of_identity && entry->key.len == target->key.len;
		bool is_named = get_key(target) || (is_of_identity && !get_key(entry));
		if (!entry->revoked_ms && (get_key(target) || is_of_identity))
			err = write_entry(directory, entry, is_named ? author : entry->author,
			                  entry->recorded_ms, get_entry_time_ms(directory));
		else if (is_named && entry->author.len &&
		         !(author.len && memcmp(entry->author.data, author.data, SHA256_SIZE) == 0))
			err = write_entry(directory, entry, (ProtobufCBinaryData){ 0, NULL },
			                  entry->recorded_ms, entry->revoked_ms);
	}

	certificates_release(&list);
	if (err != ERR_OK || is_there)
		return err;

	directory->certificates++;
	return write_entry(directory, target, author, 0, get_entry_time_ms(directory));
}

/* Revokes the new keys from renewals of the revoked certificates. That includes renewals that were
 * only requested, because the authority may have signed them already. The list's limit is not
 * checked, because deleting each renewal makes room for its entry. */
static enum err revoke_successors(struct directory *directory, const Craton__Event *event)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = renewals_take_successors(directory, event->certificates_revoked, &list);
	for (size_t i = 0; err == ERR_OK && i < list.n_renewals; i++)
		err = revoke_target(directory, list.renewals[i]->successor, event);
	certificates_release(&list);
	return err;
}

static enum err count_new_entries(struct directory *directory,
                                  const Craton__CertificatesRevoked *event, uint64_t *count)
{
	enum err err = ERR_OK;
	*count = 0;
	for (size_t i = 0; err == ERR_OK && i < event->n_targets; i++) {
		bool is_there;
		err = certificates_find_entry(&directory->writer, get_key(event->targets[i]),
		                              event->targets[i]->identity, &is_there);
		*count += !is_there;
	}
	return err;
}

bool certificates_revocation_is_applicable(const struct directory *directory,
                                           const Craton__CertificatesRevoked *event)
{
	for (size_t i = 0; i < event->n_targets; i++)
		if (!certificate_entry_is_well_formed(event->targets[i]))
			return false;
	return directory->level >= CERTIFICATES_LEVEL && event->n_targets > 0 &&
	       event->n_targets <= REVOCATION_TARGETS_MAX;
}

/* Revokes keys and identities. The outcome is OUTCOME_CONFLICT if the event is conditional and
 * another revocation has come first, and OUTCOME_OVER_QUOTA if the list of certificates is full. */
static enum err apply_certificates_revoked(struct directory *directory, const Craton__Event *event,
                                           struct request_record *record)
{
	const Craton__CertificatesRevoked *change = event->certificates_revoked;
	uint64_t added;
	if (!certificates_revocation_is_applicable(directory, change))
		return ERR_OK;

	record->outcome = OUTCOME_CONFLICT;
	if (change->is_conditional && change->revocations != directory->revocations)
		return ERR_OK;

	enum err err = count_new_entries(directory, change, &added);
	if (err == ERR_OK)
		err = take_room(directory, get_author(directory, event), added, CERTIFICATES_MAX,
		                record);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	for (size_t i = 0; err == ERR_OK && i < change->n_targets; i++) {
		const Craton__CertificateInfo *target = change->targets[i];
		enum member_mark mark = get_key(target) ? MEMBER_MARK_KEY_REVOKED
		                                        : MEMBER_MARK_REVOKED;
		err = revoke_target(directory, target, event);
		if (err == ERR_OK && get_node_name(target))
			err = table_member_mark(directory, get_node_name(target), mark,
			                        record->index);
	}
	if (err == ERR_OK)
		err = revoke_successors(directory, event);

	directory->revocations++;
	return err == ERR_OK ? write_totals(directory) : err;
}

static enum err record_revocation(struct event_record *record, const Craton__Event *event)
{
	return record_certificates(record, "certificate.revoke",
	                           event->certificates_revoked->targets,
	                           event->certificates_revoked->n_targets);
}

const struct event_kind event_certificates_revoked = { apply_certificates_revoked, NULL,
	                                               record_revocation, EVENT_MAY_REVOKE };

static enum err forget_entry(struct directory *directory, const Craton__CertificateInfo *entry,
                             uint64_t index)
{
	enum err err = table_setting_remove(directory,
	                                    name_entry(get_key(entry), entry->identity).text);
	directory->certificates--;
	return err == ERR_OK && !get_key(entry) && get_node_name(entry)
	               ? table_member_mark(directory, get_node_name(entry), MEMBER_MARK_RECORDED,
	                                   index)
	               : err;
}

/* Deletes the entries that root has selected from the list of certificates. The list of revoked
 * node keys that clients receive is rebuilt from the remaining entries, because revocations of
 * made-up keys may have pushed real keys out of it. */
static enum err apply_certificate_forget(struct directory *directory, const Craton__Event *event,
                                         struct request_record *record)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	if (directory->level < CERTIFICATE_AUTHORS_LEVEL || event->actor)
		return ERR_OK;

	enum err err = certificates_load(&directory->writer, SETTING_CERTIFICATE, &list);
	if (err == ERR_OK)
		err = table_setting_write(directory, SETTING_REVOKED_NODE_KEYS,
		                          &(struct bytes){ "", 0 });

	for (size_t i = 0; err == ERR_OK && i < list.n_entries; i++) {
		const Craton__CertificateInfo *entry = list.entries[i];
		if (certificate_is_to_forget(entry, event->certificate_forget))
			err = forget_entry(directory, entry, record->index);
		else if (entry->revoked_ms && get_key(entry) && get_node_name(entry))
			err = add_revoked_node_key(directory, get_key(entry));
	}

	certificates_release(&list);
	record->outcome = OUTCOME_DONE;

	/* Deleting entries counts as a revocation, because a key whose identity was revoked is
	 * refused once its entry is gone. */
	directory->revocations++;
	return err == ERR_OK ? write_totals(directory) : err;
}

static enum err record_forgetting(struct event_record *record, const Craton__Event *event)
{
	const Craton__CertificateForget *forget = event->certificate_forget;
	audit_detail_add(&record->detail, "since_ms=%lld until_ms=%lld",
	                 (long long)forget->since_ms, (long long)forget->until_ms);
	if (forget->author)
		audit_detail_add_hex(&record->detail, " key=", forget->author->key.data,
		                     forget->author->key.len);
	return audit_record_named(record, "certificate.forget",
	                          forget->author ? forget->author->identity : NULL);
}

const struct event_kind event_certificate_forget = { apply_certificate_forget, NULL,
	                                             record_forgetting, EVENT_MAY_REVOKE };

enum err certificates_judge_actor(struct directory *directory, const Craton__CertificateInfo *actor,
                                  bool *is_revoked)
{
	Craton__Revocation revocation = CRATON__REVOCATION__NOT_REVOKED;
	enum err err = ERR_OK;
	if (directory->revocations && actor && actor->key.len == SHA256_SIZE) {
		struct key_forms forms = get_known_forms(directory, actor);
		err = judge_key(&directory->writer, actor->identity, &forms, &revocation);
	}
	*is_revoked = revocation != CRATON__REVOCATION__NOT_REVOKED;
	return err;
}

enum err certificates_judge_entry(struct database *database, const Craton__CertificateInfo *entry,
                                  Craton__Revocation *out)
{
	struct key_forms forms = certificate_get_forms(entry);
	return judge_key(database, entry->identity, &forms, out);
}
