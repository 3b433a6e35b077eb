/* The acts that concern certificates and approvers. store/approval/words.c has the rules for their
 * words. */
#include "common/base/text/format.h"
#include "store/approval/approval_private.h"
#include "store/certificates.h"
#include "store/parts.h"
#include <string.h>

static void add_certificate(struct buf *text, const char *verb, const char *identity,
                            const ProtobufCBinaryData *key)
{
	buf_add_format(text, "%s ", verb);
	act_add_quoted(text, identity);
	if (key->len)
		buf_add_format(text, " with the key %s", hex_format(key->data, key->len).text);
}

/* A name under which an approver's key is recorded can be revoked only with votes. */
enum err act_describe_recording(const struct act_description *description)
{
	const Craton__CertificateInfo *entry = description->event->certificate_recorded;
	Craton__Revocation revocation = CRATON__REVOCATION__NOT_REVOKED;
	if (!certificate_entry_is_well_formed(entry) || !entry->key.len)
		return ERR_OK;
	enum err err = certificates_judge_entry(&description->directory->writer, entry,
	                                        &revocation);
	if (revocation == CRATON__REVOCATION__REVOKED_IDENTITY)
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

/* Whether the event revokes this certificate. The revocation of a name also revokes each key that
 * was recorded under it, for all names. */
static enum err check_hit(const struct act_description *description,
                          const Craton__CertificateInfo *certificate, bool *is_hit)
{
	const Craton__CertificatesRevoked *change = description->event->certificates_revoked;
	struct key_forms forms = certificate_get_forms(certificate);
	enum err err = ERR_OK;
	*is_hit = false;
	for (size_t i = 0; err == ERR_OK && !*is_hit && i < change->n_targets; i++) {
		const Craton__CertificateInfo *target = change->targets[i];
		*is_hit = target->key.len ? key_forms_has(&forms, target->key.data)
		                          : strcmp(target->identity, certificate->identity) == 0;
		for (size_t j = 0; err == ERR_OK && !*is_hit && !target->key.len && j < forms.count;
		     j++)
			err = certificates_find_entry(&description->directory->writer,
			                              forms.hashes[j], target->identity, is_hit);
	}
	return err;
}

static bool is_of_node(const Craton__CertificateInfo *entry)
{
	return strncmp(entry->identity, "node:", strlen("node:")) == 0;
}

/* A revoked node stops. The proposing node makes the event conditional if it revokes the key of a
 * member, which need not be recorded. */
static enum err check_node_hit(const struct act_description *description, bool *is_hit)
{
	const Craton__CertificatesRevoked *change = description->event->certificates_revoked;
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_load(&description->directory->writer, SETTING_CERTIFICATE,
	                                 &list);
	*is_hit = change->is_conditional || is_of_node(change->targets[0]);
	for (size_t i = 0; err == ERR_OK && !*is_hit && i < list.n_entries; i++)
		if (is_of_node(list.entries[i]) && list.entries[i]->key.len &&
		    !list.entries[i]->revoked_ms)
			err = check_hit(description, list.entries[i], is_hit);
	certificates_release(&list);
	return err;
}

/* A thief may have switched approvals on, as the only approver. Root must be able to stop that one
 * during its wait. */
static bool is_rescue_under_way(const struct act_description *description)
{
	for (size_t i = 0; event_is_from_root(description->event) && i < description->state->n_acts;
	     i++)
		if (description->state->acts[i]->due_ms)
			return true;
	return false;
}

/* Only the first target is the administrator's. The node adds the keys that it has seen under that
 * name, which differ from node to node. */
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
	if (description->text->size == plain_size)
		buf_reset(description->text);
	return err;
}

/* A renewal is no act: the old key has signed it, as the sender of the request. */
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
