/* Applies the events that record, revoke and forget certificates (store/cluster/certificates.h),
 * and keeps the numbers of entries and of revocations. */
#include "store/cluster/certificates.h"
#include "common/base/array.h"
#include "store/event.h"
#include "store/parts.h"
#include "common/wire/transport/revoked_keys.h"
#include <string.h>

#define ENTRY_PACKED_MAX 320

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

/* Returns the hashes by which the entry's key is looked up. A public key can have several encodings
 * ("forms"), each with its own hash. Below the format level KEY_FORMS_LEVEL only entry->key is
 * returned, because nodes of earlier releases ignore the other hashes. */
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

/* Stores the certificate `from` in the cluster's list of certificates, with these times. `author`
 * is the key hash of the administrator who made the entry. Only the fields that exist at the
 * cluster's format level are copied, so that nodes of all releases store the same bytes. */
static enum err write_entry(struct directory *directory, const Craton__CertificateInfo *from,
                            ProtobufCBinaryData author, int64_t recorded_ms, int64_t revoked_ms)
{
	Craton__CertificateInfo entry = CRATON__CERTIFICATE_INFO__INIT;
	struct setting_name name = certificates_name_entry(certificates_get_key(from),
	                                                   from->identity);
	struct key_forms forms = get_known_forms(directory, from);
	uint8_t packed[ENTRY_PACKED_MAX];

	if (certificates_get_key(from) && forms.count &&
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
	return err == ERR_OK && revoked_ms && certificates_get_key(from) && get_node_name(from)
	               ? add_revoked_node_key(directory, certificates_get_key(from))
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

/* Sets the outcome to OUTCOME_DONE if the list of certificates has room for `added` more entries,
 * and otherwise to OUTCOME_OVER_QUOTA. Beyond `limit`, each administrator (`author`) may still add
 * CERTIFICATES_SHARE entries in all, until the list has CERTIFICATES_SHARED_MAX. That use is
 * counted here. For root, whose `author` is empty, the limit is CERTIFICATES_ROOT_MAX instead. */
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

/* Removes the entry from the list if its certificate has expired and is not revoked. The entry
 * stays if the certificate's name (`identity`) was once revoked as a whole. Under such a name, only
 * keys that have an entry are accepted, so a later certificate for the same key still needs this
 * one. */
static enum err drop_if_expired(struct directory *directory, const Craton__CertificateInfo *entry)
{
	bool is_needed;
	if (entry->revoked_ms || entry->expires_ms >= directory->now_ms)
		return ERR_OK;

	enum err err = certificates_find_entry(&directory->writer, NULL, entry->identity,
	                                       &is_needed);
	if (err != ERR_OK || is_needed)
		return err;

	struct setting_name name = certificates_name_entry(certificates_get_key(entry),
	                                                   entry->identity);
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
	enum err err = certificates_judge_key(&directory->writer, entry->identity, &forms,
	                                      &revocation);
	record->outcome = OUTCOME_CONFLICT;
	if (err != ERR_OK || revocation == CRATON__REVOCATION__REVOKED_KEY)
		return err;

	err = certificates_find_entry(&directory->writer, certificates_get_key(entry),
	                              entry->identity, &is_there);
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
	                     certificate_entry_is_well_formed(entry) && certificates_get_key(entry);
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
	for (size_t at = 0; certificates_get_key(entry) && at + SHA256_SIZE <= spared->len;
	     at += SHA256_SIZE)
		if (memcmp(spared->data + at, entry->key.data, SHA256_SIZE) == 0)
			return true;
	return false;
}

/* Revokes all entries with the target's key or, if the target has no key, all entries with its name
 * (`identity`). If the target has no entry, it adds a revoked one.
 *
 * An entry notes the administrator who revoked it as its author, and root can delete all entries of
 * one author (CertificateForget). If a second administrator repeats a revocation, the author is
 * cleared. So the revocation stays in force when root deletes the entries of either of them. */
static enum err revoke_target(struct directory *directory, const Craton__CertificateInfo *target,
                              const Craton__Event *event)
{
	if (is_spared(event, target))
		return ERR_OK;

	ProtobufCBinaryData author = get_author(directory, event);
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct setting_name prefix = certificates_name_entry(certificates_get_key(target), NULL);
	bool is_there = false;
	enum err err = certificates_load(
		&directory->writer,
		certificates_get_key(target) ? prefix.text : SETTING_CERTIFICATE, &list);

	for (size_t i = 0; err == ERR_OK && i < list.n_entries; i++) {
		const Craton__CertificateInfo *entry = list.entries[i];
		if (is_spared(event, entry))
			continue;

		bool is_of_identity = strcmp(entry->identity, target->identity) == 0;
		is_there |= is_of_identity && entry->key.len == target->key.len;
		bool is_named = certificates_get_key(target) ||
		                (is_of_identity && !certificates_get_key(entry));
		if (!entry->revoked_ms && (certificates_get_key(target) || is_of_identity))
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

/* Revokes the keys that replace the revoked certificates through automatic renewal, and deletes the
 * records of those renewals. That includes renewals that were only requested, because the
 * certificate authority may have signed them already. The size limit of the list of certificates is
 * not checked, because each new entry takes the place of a deleted renewal. */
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
		err = certificates_find_entry(&directory->writer,
		                              certificates_get_key(event->targets[i]),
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

/* Revokes keys and whole names (identities). An event that is marked `is_conditional` carries the
 * number of revocations that its proposer had seen, and gets OUTCOME_CONFLICT if that number has
 * changed. The outcome is OUTCOME_OVER_QUOTA if the list of certificates is full. */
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
		enum member_mark mark = certificates_get_key(target) ? MEMBER_MARK_KEY_REVOKED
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
	enum err err = table_setting_remove(
		directory,
		certificates_name_entry(certificates_get_key(entry), entry->identity).text);
	directory->certificates--;
	return err == ERR_OK && !certificates_get_key(entry) && get_node_name(entry)
	               ? table_member_mark(directory, get_node_name(entry), MEMBER_MARK_RECORDED,
	                                   index)
	               : err;
}

/* Deletes the entries that the local administrator has selected from the list of certificates.
 * Clients receive a list of revoked node keys, whose length is limited. Revocations of made-up keys
 * may have displaced real keys from that list, so it is rebuilt from the remaining entries. */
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
		else if (entry->revoked_ms && certificates_get_key(entry) && get_node_name(entry))
			err = add_revoked_node_key(directory, certificates_get_key(entry));
	}

	certificates_release(&list);
	record->outcome = OUTCOME_DONE;

	/* Count this event as a revocation, so that accepted certificates are checked again. Under
	 * a name that was once revoked, only keys with an entry are accepted. So deleting an entry
	 * can make its key invalid. */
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
		err = certificates_judge_key(&directory->writer, actor->identity, &forms,
		                             &revocation);
	}
	*is_revoked = revocation != CRATON__REVOCATION__NOT_REVOKED;
	return err;
}
