#include "store/cluster/renewals.h"
#include "common/base/array.h"
#include "store/event.h"
#include "store/cluster/certificates.h"
#include "store/parts.h"
#include <string.h>

/* ---- records */

static bool is_key(const Craton__CertificateInfo *entry)
{
	return certificate_entry_is_well_formed(entry) && entry->key.len;
}

static bool is_well_formed(const Craton__Renewal *renewal)
{
	return is_key(renewal->holder) && is_key(renewal->successor) &&
	       strcmp(renewal->holder->identity, renewal->successor->identity) == 0 &&
	       craton__renewal__get_packed_size(renewal) <= SETTING_SIZE_MAX;
}

/* Returns the name of the setting that stores the renewal of the key hash `key`. If `key` is NULL,
 * the result is the prefix that all renewals of `identity` share. */
static struct setting_name name_renewal(const char *identity, const uint8_t *key)
{
	struct setting_name name = { SETTING_RENEWAL };
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ identity, strlen(identity) }, 1, hash);
	certificates_append_hash(&name, hash);
	if (key)
		certificates_append_hash(&name, key);
	return name;
}

/* Appends the renewal in a setting to the list in `context`. Renewals are checked before they are
 * stored, so for a stored one a failure can only mean a lack of memory. */
static enum err add_renewal(void *context, const char *name, const struct bytes *value)
{
	(void)name;
	Craton__CertificateListReply *list = context;
	Craton__Renewal *renewal = craton__renewal__unpack(NULL, value->size, value->data);
	if (renewal && is_well_formed(renewal) &&
	    ARRAY_APPEND(list->renewals, list->n_renewals, renewal))
		return ERR_OK;

	craton__renewal__free_unpacked(renewal, NULL);
	return ERR_NO_MEMORY;
}

bool renewals_setting_is_well_formed(const struct bytes *value)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = add_renewal(&list, NULL, value);
	certificates_release(&list);
	return err == ERR_OK;
}

enum err renewals_read(struct directory *directory, const char *identity,
                       Craton__CertificateListReply *out)
{
	return directory_settings(directory,
	                          identity ? name_renewal(identity, NULL).text : SETTING_RENEWAL,
	                          add_renewal, out);
}

Craton__Renewal *renewals_find(const Craton__CertificateListReply *list, const uint8_t *key)
{
	for (size_t i = 0; i < list->n_renewals; i++)
		if (memcmp(list->renewals[i]->holder->key.data, key, SHA256_SIZE) == 0)
			return list->renewals[i];
	return NULL;
}

static enum err remove_renewal(struct directory *directory, const Craton__Renewal *renewal)
{
	return table_setting_remove(
		directory, name_renewal(renewal->holder->identity, renewal->holder->key.data).text);
}

/* ---- judging */

static const Craton__Renewal *find_earliest(const Craton__CertificateListReply *list)
{
	const Craton__Renewal *earliest = list->renewals[0];
	for (size_t i = 1; i < list->n_renewals; i++)
		if (list->renewals[i]->holder->expires_ms < earliest->holder->expires_ms)
			earliest = list->renewals[i];
	return earliest;
}

static bool has_room(const Craton__CertificateListReply *list, int64_t now_ms)
{
	size_t open = 0;
	for (size_t i = 0; i < list->n_renewals; i++)
		open += list->renewals[i]->stage != CRATON__RENEWAL_STAGE__RENEWAL_IN_USE &&
		        list->renewals[i]->holder->expires_ms > now_ms;
	return open < RENEWALS_OPEN_MAX && (list->n_renewals < RENEWALS_KEPT_MAX ||
	                                    find_earliest(list)->holder->expires_ms <= now_ms);
}

/* Returns true if `change` is a valid next step for the stored renewal `present`. The stages are
 * requested, issued and in use, in this order. The client may also request the same new key again.
 * That is allowed after the first stage, because the authority's answer may have been lost or
 * useless. In the first stage it is allowed only if the client's old key has since got a
 * certificate that expires later. */
static bool is_next_stage(const Craton__Renewal *present, const Craton__Renewal *change)
{
	bool is_requested = present->stage == CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED,
	     is_issued = present->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED;
	if (change->stage == CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED)
		return !is_requested || change->holder->expires_ms > present->holder->expires_ms;
	return change->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED
	               ? is_requested
	               : change->stage == CRATON__RENEWAL_STAGE__RENEWAL_IN_USE && is_issued;
}

enum outcome renewals_judge(const Craton__CertificateListReply *list, const Craton__Renewal *change,
                            int64_t now_ms)
{
	const Craton__Renewal *present = renewals_find(list, change->holder->key.data);
	if (change->is_contested)
		return present && !present->is_contested ? OUTCOME_DONE : OUTCOME_NOT_FOUND;
	if (!present && change->stage != CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED)
		return OUTCOME_NOT_FOUND;
	if (!present)
		return has_room(list, now_ms) ? OUTCOME_DONE : OUTCOME_OVER_QUOTA;
	if (memcmp(present->successor->key.data, change->successor->key.data, SHA256_SIZE) != 0)
		return OUTCOME_CONFLICT;
	return is_next_stage(present, change) ? OUTCOME_DONE : OUTCOME_NOT_FOUND;
}

/* ---- applying */

/* Adds the certificate that a renewal has issued to the list of certificates. The outcome is
 * OUTCOME_CONFLICT if the old certificate is revoked, or if a second, different new key was
 * requested for it (`is_contested`). Either may have happened after the certificate authority read
 * the request. */
static enum err record_successor(struct directory *directory, const Craton__Event *event,
                                 const Craton__Renewal *present, struct request_record *record)
{
	Craton__Revocation revocation;
	enum err err = certificates_judge_entry(&directory->writer, present->holder, &revocation);
	record->outcome = OUTCOME_CONFLICT;
	if (present->is_contested && directory->level >= CONTEST_LEVEL)
		return err;

	return err == ERR_OK && revocation == CRATON__REVOCATION__NOT_REVOKED
	               ? certificates_record(directory, event, event->renewal_changed->successor,
	                                     record)
	               : err;
}

static enum err store_change(struct directory *directory, const Craton__CertificateListReply *list,
                             const Craton__Renewal *change)
{
	const Craton__Renewal *present = renewals_find(list, change->holder->key.data);
	Craton__Renewal next = change->is_contested ? *present : *change;
	next.is_contested = change->is_contested || (present && present->is_contested);
	enum err err = !present && list->n_renewals >= RENEWALS_KEPT_MAX
	                       ? remove_renewal(directory, find_earliest(list))
	                       : ERR_OK;
	return err == ERR_OK
	               ? table_setting_write_message(
				 directory,
				 name_renewal(next.holder->identity, next.holder->key.data).text,
				 &next.base)
	               : err;
}

/* Applies one step of a certificate's renewal. The outcome is that of renewals_judge. The step that
 * delivers the new certificate can also have the outcomes of certificates_record. */
static enum err apply_renewal_changed(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	const Craton__Renewal *change = event->renewal_changed;
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	if (directory->level < RENEWALS_LEVEL || !is_well_formed(change))
		return ERR_OK;

	enum err err = settings_visit(&directory->writer,
	                              name_renewal(change->holder->identity, NULL).text,
	                              add_renewal, &list);

	record->outcome = renewals_judge(&list, change, directory->now_ms);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE && !change->is_contested &&
	    change->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED)
		err = record_successor(directory, event,
		                       renewals_find(&list, change->holder->key.data), record);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = store_change(directory, &list, change);

	certificates_release(&list);
	return err;
}

static enum err record_renewal(struct event_record *record, const Craton__Event *event)
{
	const Craton__Renewal *change = event->renewal_changed;
	const char *action = change->is_contested ? "certificate.contest"
	                     : change->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED
	                             ? "certificate.renew"
	                     : change->stage == CRATON__RENEWAL_STAGE__RENEWAL_IN_USE
	                             ? "certificate.use"
	                             : "certificate.request";

	audit_detail_add_hex(&record->detail, "key=", change->successor->key.data,
	                     change->successor->key.len);
	if (change->successor->serial.len)
		audit_detail_add_hex(&record->detail, " serial=", change->successor->serial.data,
		                     change->successor->serial.len);
	audit_detail_add_hex(&record->detail, " previous-key=", change->holder->key.data,
	                     change->holder->key.len);
	return audit_record_named(record, action, change->holder->identity);
}

const struct event_kind event_renewal_changed = { apply_renewal_changed, NULL, record_renewal,
	                                          EVENT_REVOKES_NOTHING };

enum err renewals_take_successors(struct directory *directory,
                                  const Craton__CertificatesRevoked *revoked,
                                  Craton__CertificateListReply *out)
{
	enum err err = directory->level >= RENEWALS_LEVEL
	                       ? settings_visit(&directory->writer, SETTING_RENEWAL, add_renewal,
	                                        out)
	                       : ERR_OK;

	size_t count = certificate_select_renewals(out->renewals, out->n_renewals, revoked->targets,
	                                           revoked->n_targets);
	while (out->n_renewals > count)
		craton__renewal__free_unpacked(out->renewals[--out->n_renewals], NULL);

	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = remove_renewal(directory, out->renewals[i]);
	return err;
}
