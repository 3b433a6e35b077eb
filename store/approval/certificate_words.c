/* Decides which changes of certificates and approvers need approval, and writes the descriptions
 * that approvers read. store/approval/words.c has the rules for these descriptions. */
#include "common/base/text/format.h"
#include "common/wire/levels.h"
#include "store/approval/approval_private.h"
#include "store/approval/member_keys.h"
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include <stdio.h>
#include <string.h>

#define NODE_PREFIX "node:"

static void add_certificate(struct buf *text, const char *verb, const char *identity,
                            const ProtobufCBinaryData *key)
{
	buf_add_format(text, "%s ", verb);
	act_add_quoted(text, identity);
	if (key->len)
		buf_add_format(text, " with the key %s", hex_format(key->data, key->len).text);
}

static bool is_of_node(const Craton__CertificateInfo *entry)
{
	return strncmp(entry->identity, NODE_PREFIX, strlen(NODE_PREFIX)) == 0;
}

/* Returns a CertificateInfo for a key that a member has published. The result points into
 * `identity` and `forms`, which must outlive it. */
static Craton__CertificateInfo describe_member_key(char *identity, struct key_forms *forms)
{
	Craton__CertificateInfo info = CRATON__CERTIFICATE_INFO__INIT;
	info.identity = identity;
	info.forms = (ProtobufCBinaryData){ forms->count * SHA256_SIZE, (uint8_t *)forms->hashes };
	if (forms->count)
		info.key = (ProtobufCBinaryData){ SHA256_SIZE, forms->hashes[0] };
	return info;
}

/* ---- recording */

/* Sets *is_renewal if the key in `entry` is one that the member of that name has published as its
 * present or its next TLS key, and its present key is not revoked. Without the second condition, a
 * stolen node could come back with the next key that it had published before its revocation. */
static enum err check_member_renewal(struct database *database,
                                     const Craton__CertificateInfo *entry, bool *is_renewal)
{
	struct member_keys keys = { .present.count = 0 };
	struct members members;
	enum err err = members_load(database, &members);
	const Craton__MemberRecord *record =
		members_find_name(&members, entry->identity + strlen(NODE_PREFIX));
	if (record)
		err = member_keys_load(database, record->member->id, &keys);
	members_finish(&members);

	if (err != ERR_OK || !member_keys_has(&keys, entry->key.data))
		return err;

	Craton__CertificateInfo present = describe_member_key(entry->identity, &keys.present);
	Craton__Revocation revocation;
	err = certificates_judge_entry(database, &present, &revocation);
	*is_renewal = revocation == CRATON__REVOCATION__NOT_REVOKED;
	return err;
}

/* Sets *is_renewal if the event that records a certificate only renews one, and so needs no votes.
 * That is so if the new key comes from the current holder of the certificate's name. A node must
 * have published the key, and an administrator must have sent this event under that name. */
static enum err check_renewal(const struct act_description *description, bool *is_renewal)
{
	const Craton__CertificateInfo *entry = description->event->certificate_recorded;
	const Craton__CertificateInfo *actor = description->event->actor;
	*is_renewal = false;
	if (description->directory->level < ROUTINE_RENEWAL_LEVEL)
		return ERR_OK;
	if (is_of_node(entry))
		return check_member_renewal(&description->directory->writer, entry, is_renewal);

	/* It is no renewal if the list of certificates has a row for this key and name already. A
	 * row is identified by only a prefix of the key's hash. So a made-up hash with the same
	 * prefix could otherwise overwrite the row of an accepted key. */
	bool has_row = false;
	enum err err = certificates_find_entry(&description->directory->writer, entry->key.data,
	                                       entry->identity, &has_row);

	*is_renewal = !has_row && actor && strcmp(actor->identity, entry->identity) == 0;
	return err;
}

/* Describes the recording of a certificate for the approvers, if it needs approval. It does in two
 * cases. In the first, the certificate's name is revoked and would be accepted again, and the event
 * is no mere renewal. In the second, the certificate puts an approver's key under another name.
 * Revoking that name would then revoke the approver too. */
enum err act_describe_recording(const struct act_description *description)
{
	const Craton__CertificateInfo *entry = description->event->certificate_recorded;
	Craton__Revocation revocation = CRATON__REVOCATION__NOT_REVOKED;
	if (!certificate_entry_is_well_formed(entry) || !entry->key.len)
		return ERR_OK;

	enum err err = certificates_judge_entry(&description->directory->writer, entry,
	                                        &revocation);
	bool is_name_revoked = revocation == CRATON__REVOCATION__REVOKED_IDENTITY;
	bool is_renewal = false;
	if (err == ERR_OK && is_name_revoked)
		err = check_renewal(description, &is_renewal);

	if (is_name_revoked && !is_renewal)
		add_certificate(description->text, "accept again the revoked name", entry->identity,
		                &entry->key);

	for (size_t i = 0; !description->text->size && i < description->state->n_approvers; i++) {
		const Craton__CertificateInfo *held = description->state->approvers[i]->certificate;
		struct key_forms forms = certificate_get_forms(held),
				 recorded = certificate_get_forms(entry);
		if (key_forms_match(&forms, &recorded) &&
		    strcmp(held->identity, entry->identity) != 0)
			add_certificate(description->text,
			                "record an approver's key under the name", entry->identity,
			                &entry->key);
	}
	return err;
}

/* ---- revoking */

/* Returns true if revoking the key hash `hash` revokes a given key. `forms` has the hashes of all
 * encodings of that key. From the format level ROUTINE_RENEWAL_LEVEL on, only the first bytes are
 * compared, because only those select a row in the list of certificates. Below that level the whole
 * hash must match. */
static bool names_key(const struct directory *directory, const uint8_t *hash,
                      const struct key_forms *forms)
{
	if (directory->level < ROUTINE_RENEWAL_LEVEL)
		return key_forms_has(forms, hash);

	for (size_t i = 0; i < forms->count; i++)
		if (memcmp(forms->hashes[i], hash, CERTIFICATE_ROW_HASH_SIZE) == 0)
			return true;
	return false;
}

/* Sets *is_hit if the event revokes `certificate`, by its key or by its name. Revoking a name also
 * revokes each key that was recorded under that name, whatever other names the key has. */
static enum err check_hit(const struct act_description *description,
                          const Craton__CertificateInfo *certificate, bool *is_hit)
{
	const Craton__CertificatesRevoked *change = description->event->certificates_revoked;
	struct key_forms forms = certificate_get_forms(certificate);
	enum err err = ERR_OK;
	*is_hit = false;

	for (size_t i = 0; err == ERR_OK && !*is_hit && i < change->n_targets; i++) {
		const Craton__CertificateInfo *target = change->targets[i];
		if (target->key.len)
			*is_hit = names_key(description->directory, target->key.data, &forms);
		else
			*is_hit = strcmp(target->identity, certificate->identity) == 0;

		for (size_t j = 0; err == ERR_OK && !*is_hit && !target->key.len && j < forms.count;
		     j++)
			err = certificates_find_entry(&description->directory->writer,
			                              forms.hashes[j], target->identity, is_hit);
	}
	return err;
}

static enum err check_member_hit(const struct act_description *description,
                                 const Craton__Member *member, bool *is_hit)
{
	char identity[IDENTITY_TEXT_SIZE];
	struct member_keys keys;
	enum err err = member_keys_load(&description->directory->writer, member->id, &keys);
	if (err != ERR_OK)
		return err;

	snprintf(identity, sizeof identity, NODE_PREFIX "%s", member->name);
	Craton__CertificateInfo present = describe_member_key(identity, &keys.present);
	Craton__CertificateInfo next = describe_member_key(identity, &keys.next);

	err = check_hit(description, &present, is_hit);
	if (err == ERR_OK && !*is_hit)
		err = check_hit(description, &next, is_hit);
	return err;
}

/* Sets *is_hit if the event revokes a key that a present member has published as its own. */
static enum err check_published_hit(const struct act_description *description, bool *is_hit)
{
	struct members members;
	enum err err = members_load(&description->directory->writer, &members);
	for (size_t i = 0; err == ERR_OK && !*is_hit && i < members.count; i++)
		if (!member_is_removed(members.list[i]->member))
			err = check_member_hit(description, members.list[i]->member, is_hit);

	members_finish(&members);
	return err;
}

/* Sets *is_removed if `target` is the name of a member that has been removed, and that has no
 * successor. */
static enum err check_removed_name(struct directory *directory,
                                   const Craton__CertificateInfo *target, bool *is_removed)
{
	*is_removed = false;
	if (directory->level < REMOVED_NAME_LEVEL || target->key.len || !is_of_node(target))
		return ERR_OK;

	struct members members;
	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;

	const char *name = target->identity + strlen(NODE_PREFIX);
	const Craton__MemberRecord *record = members_find_latest(&members, name);
	*is_removed = record && member_is_removed(record->member);
	members_finish(&members);
	return ERR_OK;
}

/* Sets *is_hit if the event revokes a node's certificate, which would stop that node. Any of these
 * shows that it does:
 *
 * - The event's first target is a node.
 * - It is marked `is_conditional`. The proposing node does that if it sees that a node is hit.
 * - It revokes a node's key that is in the list of certificates, or that a member has published.
 *
 * The name of a removed member, and the keys that are listed only under that name, do not count.
 *
 * A revocation also covers the keys that have replaced the revoked key by `client renew`. Those
 * are not checked, because they never belong to nodes. */
static enum err check_node_hit(const struct act_description *description, bool *is_hit)
{
	const Craton__CertificatesRevoked *change = description->event->certificates_revoked;
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_load(&description->directory->writer, SETTING_CERTIFICATE,
	                                 &list);

	const Craton__CertificateInfo *first = change->targets[0];
	bool is_removed = false;
	if (err == ERR_OK)
		err = check_removed_name(description->directory, first, &is_removed);
	*is_hit = change->is_conditional || (is_of_node(first) && !is_removed);

	for (size_t i = 0; err == ERR_OK && !*is_hit && i < list.n_entries; i++) {
		const Craton__CertificateInfo *entry = list.entries[i];
		bool is_exempt = is_removed && strcmp(entry->identity, first->identity) == 0;
		if (is_of_node(entry) && entry->key.len && !entry->revoked_ms && !is_exempt)
			err = check_hit(description, entry, is_hit);
	}
	certificates_release(&list);

	if (err == ERR_OK && description->directory->level >= ROUTINE_RENEWAL_LEVEL)
		err = check_published_hit(description, is_hit);
	return err;
}

/* Returns true if the event comes from root, and root has a pending request to switch approvals
 * off. Such a request takes effect without votes after a delay (at `due_ms`). During the delay,
 * root may revoke certificates without votes. The reason is that a thief may have switched
 * approvals on as the only approver, and root must be able to stop that thief at once. */
static bool is_rescue_under_way(const struct act_description *description)
{
	for (size_t i = 0; event_is_from_root(description->event) && i < description->state->n_acts;
	     i++)
		if (description->state->acts[i]->due_ms)
			return true;
	return false;
}

/* Describes a revocation for the approvers. It needs approval only if it revokes the certificate of
 * a node or an approver. The text names only the first target, which the administrator has given.
 * The other targets are the keys that the proposing node has seen under that name, and differ
 * between nodes. They are left out because the administrator repeats the command after the vote,
 * and the text must then be the same. */
enum err act_describe_revocation(const struct act_description *description)
{
	const Craton__CertificatesRevoked *change = description->event->certificates_revoked;
	const Craton__Approvals *state = description->state;
	bool is_hit = false;

	if (!state->required || is_rescue_under_way(description) ||
	    !certificates_revocation_is_applicable(description->directory, change))
		return ERR_OK;

	add_certificate(description->text, "revoke", change->targets[0]->identity,
	                &change->targets[0]->key);
	size_t plain_size = description->text->size;

	enum err err = check_node_hit(description, &is_hit);
	if (is_hit)
		buf_add_format(description->text, ", and so a node's certificate");

	for (size_t i = 0; err == ERR_OK && i < state->n_approvers; i++) {
		const Craton__Approver *approver = state->approvers[i];
		err = check_hit(description, approver->certificate, &is_hit);
		if (is_hit && !approver->is_revoked) {
			buf_add_format(description->text, ", and so the approver %s",
			               approver->name);
			description->out->approvers_left--;
		}
	}

	/* If neither a node nor an approver is hit, the empty text says that no votes are needed.
	 */
	if (description->text->size == plain_size)
		buf_reset(description->text);
	return err;
}

/* ---- approvers */

/* Describes the adding or removing of an approver, both of which need approval. Renewing an
 * approver's key needs none, because the approver has sent that request with the old key. Nor does
 * a change that will be refused anyway. */
enum err act_describe_approver(const struct act_description *description)
{
	const Craton__ApproverSet *set = description->event->approver_set;
	if (set->change == CRATON__APPROVER_CHANGE__APPROVER_RENEW ||
	    approver_judge_change(description->state, description->event) != OUTCOME_DONE)
		return ERR_OK;

	const Craton__Approver *removed = approvals_find_name(description->state,
	                                                      set->approver->name),
			       *approver = removed ? removed : set->approver;

	buf_add_format(description->text, "%s the approver %s, ", removed ? "remove" : "add",
	               approver->name);
	add_certificate(description->text, "who is", approver->certificate->identity,
	                &approver->certificate->key);
	if (removed)
		description->out->approvers_left -= !removed->is_revoked;
	return ERR_OK;
}
