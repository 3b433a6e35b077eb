#include "store/cluster/replacement.h"
#include "store/approvals.h"
#include "store/cluster/certificates.h"
#include "store/cluster/cluster_setting.h"
#include "store/event.h"
#include "store/parts.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LEVEL_NAME_MAX 16

/* ---- the approved host */

static bool is_same_hash(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len == SHA256_SIZE && b.len == SHA256_SIZE &&
	       memcmp(a.data, b.data, SHA256_SIZE) == 0;
}

bool replacement_names_host(const Craton__Replacement *recorded, const Craton__Replacement *met)
{
	if (!recorded || strcmp(recorded->address, met->address) != 0)
		return false;
	if (recorded->is_witness != met->is_witness)
		return false;
	if (!is_same_hash(recorded->tls_key, met->tls_key))
		return false;
	if (met->code_hash.len && !is_same_hash(recorded->code_hash, met->code_hash))
		return false;

	if (!met->transport_key.len)
		return true;
	return is_same_hash(recorded->transport_key, met->transport_key) &&
	       strcmp(recorded->level, met->level) == 0;
}

bool replacement_is_recent(const Craton__Replacement *recorded, int64_t now_ms)
{
	return recorded->begun_ms > now_ms - ACT_LIFE_MS &&
	       recorded->begun_ms < now_ms + ACT_LIFE_MS;
}

bool replacement_approves_host(const Craton__Member *member, const Craton__Replacement *met,
                               int64_t now_ms)
{
	const Craton__Replacement *recorded = member->replacement;
	if (member->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return false;

	return replacement_names_host(recorded, met) && recorded->has_votes &&
	       replacement_is_recent(recorded, now_ms);
}

/* ---- judging the event */

static bool is_host_well_formed(const Craton__Replacement *host)
{
	if (!host || host->tls_key.len != SHA256_SIZE)
		return false;
	if (host->code_hash.len && host->code_hash.len != SHA256_SIZE)
		return false;

	size_t level_size = strlen(host->level);
	if (!host->transport_key.len)
		return level_size == 0;

	return !host->is_witness && host->transport_key.len == SHA256_SIZE && level_size > 0 &&
	       level_size <= LEVEL_NAME_MAX &&
	       strspn(host->level, "abcdefghijklmnopqrstuvwxyz") == level_size;
}

static bool is_of_member(const Craton__CertificateInfo *entry, const Craton__Member *member)
{
	char identity[IDENTITY_TEXT_SIZE];
	snprintf(identity, sizeof identity, "node:%s", member->name);
	return certificate_entry_is_well_formed(entry) && strcmp(entry->identity, identity) == 0;
}

/* Returns true if the event revokes only certificates of the old member, and records a certificate
 * with that member's name and the new host's TLS key. Approvers are shown only that member and that
 * key, so the event must not affect any others. */
static bool has_named_certificates(const Craton__MemberReplaced *change, const Craton__Member *old)
{
	const Craton__CertificatesRevoked *revoked = change->revoked;
	if (!revoked || !revoked->n_targets || revoked->n_targets > REVOCATION_TARGETS_MAX)
		return false;
	if (revoked->is_conditional || revoked->targets[0]->key.len)
		return false;

	for (size_t i = 0; i < revoked->n_targets; i++)
		if (!is_of_member(revoked->targets[i], old))
			return false;
	if (!is_of_member(change->certificate, old))
		return false;

	struct key_forms forms = certificate_get_forms(change->certificate);
	return key_forms_has(&forms, change->host->tls_key.data);
}

/* Returns the record that invites the new host. It borrows strings from both arguments, and still
 * has the old member's id, which the caller replaces before it stores the record. */
static Craton__Member make_successor(const Craton__MemberReplaced *change,
                                     const Craton__Member *old)
{
	Craton__Member successor = CRATON__MEMBER__INIT;
	successor.id = old->id;
	successor.name = old->name;
	successor.address = change->host->address;
	successor.learner = change->learner;
	successor.stage = CRATON__MEMBER_STAGE__MEMBER_INVITED;
	return successor;
}

enum outcome replacement_judge(const struct members *members, const Craton__MemberReplaced *change)
{
	if (!is_host_well_formed(change->host))
		return OUTCOME_MALFORMED;

	const Craton__MemberRecord *old = members_find_id(members, change->host->old_id);
	if (!old || !has_named_certificates(change, old->member))
		return OUTCOME_MALFORMED;

	Craton__Member successor = make_successor(change, old->member);
	if (!member_is_well_formed(&successor))
		return OUTCOME_MALFORMED;

	if (old->version != change->version)
		return OUTCOME_CONFLICT;
	return members_allow_successor(members, old->member, &successor) ? OUTCOME_DONE
	                                                                 : OUTCOME_CONFLICT;
}

/* ---- applying the event */

/* Records the new host's certificate, and then revokes the old member's name. The two steps are
 * applied as a CertificateRecorded and a CertificatesRevoked event, with the audit records of those
 * events. The recording fails if the new key is revoked. It comes first, so that such a failure
 * leaves everything unchanged. */
static enum err exchange_certificates(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	Craton__Event step = *event;
	step.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED;
	step.certificate_recorded = event->member_replaced->certificate;

	enum err err = audit_apply_event(directory, &event_certificate_recorded, &step, record);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	step.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	step.certificates_revoked = event->member_replaced->revoked;
	return audit_apply_event(directory, &event_certificates_revoked, &step, record);
}

static enum err exchange_members(struct directory *directory, const struct members *members,
                                 const Craton__MemberReplaced *change, uint64_t index)
{
	Craton__Member old = *members_find_id(members, change->host->old_id)->member;
	uint64_t required = 0;
	enum err err = cluster_setting_read(&directory->writer, SETTING_APPROVALS, &required);

	if (err == ERR_OK && !member_is_removed(&old)) {
		old.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
		old.is_revoked = true;
		err = table_member_write(directory, &old, index);
	}
	if (err != ERR_OK)
		return err;

	Craton__Replacement host = *change->host;
	host.begun_ms = directory->now_ms;
	host.has_votes = required > 0;

	Craton__Member successor = make_successor(change, &old);
	successor.id = members_next_id(members, 0);
	successor.replacement = &host;
	return table_member_write(directory, &successor, index);
}

static enum err apply_member_replaced(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	struct members members;
	if (directory->level < REPLACEMENT_LEVEL)
		return ERR_OK;

	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	record->outcome = replacement_judge(&members, event->member_replaced);
	if (record->outcome == OUTCOME_DONE)
		err = exchange_certificates(directory, event, record);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = exchange_members(directory, &members, event->member_replaced, record->index);

	members_finish(&members);
	return err;
}

static enum err read_old_member(struct event_record *record, const Craton__Event *event)
{
	const Craton__Replacement *host = event->member_replaced->host;
	return host ? audit_read_member(record, host->old_id) : ERR_OK;
}

static enum err record_replacement(struct event_record *record, const Craton__Event *event)
{
	const Craton__MemberReplaced *change = event->member_replaced;
	const Craton__Replacement *host = change->host;

	audit_detail_add(&record->detail, "old_id=%" PRIu64 " address=%s learner=%s witness=%s",
	                 host->old_id, host->address, change->learner ? "yes" : "no",
	                 host->is_witness ? "yes" : "no");
	audit_detail_add_hex(&record->detail, " key=", host->tls_key.data, host->tls_key.len);
	return audit_record_named(record, "member.replace", record->before.member->name);
}

const struct event_kind event_member_replaced = { apply_member_replaced, read_old_member,
	                                          record_replacement, EVENT_MAY_REVOKE };
