/* The events that are acts, and their words. Approvers read these words, and a repeated command is
 * matched by them, so they name every parameter that matters. They are stored and audited on all
 * nodes alike: a released sentence changes only behind the version gate.
 *
 * An event that only takes access away from clients is no act, because it is the answer to a theft.
 * Nor is one that its apply function is sure to refuse. */
#include "common/base/text/format.h"
#include "store/approval/approval_private.h"
#include "store/certificates.h"
#include "store/destroyed_private.h"
#include "store/members.h"
#include "store/parts.h"
#include "store/cluster_setting.h"
#include "store/resident_private.h"
#include "store/slot_access.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define PIN_MARK_SIZE 8

struct description {
	struct directory *directory;
	const Craton__Approvals *state;
	const Craton__Event *event;
	struct act_words *out;
	struct buf *text;
};
typedef enum err describer(const struct description *description);

void act_add_quoted(struct buf *text, const char *value)
{
	char escaped[AUDIT_DETAIL_SIZE];
	audit_escape_text(escaped, sizeof escaped, value, strlen(value));
	buf_add_u8(text, '"');
	for (const char *at = escaped; *at; at++)
		buf_add_format(text, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
	buf_add_u8(text, '"');
}

/* ---- slots */

/* ERR_NOT_FOUND, with nothing added. */
static enum err add_slot(const struct description *description, const char *verb, uint32_t id)
{
	struct slot_record slot;
	enum err err = table_slot_read(description->directory, id, &slot);
	if (err != ERR_OK)
		return err;
	buf_add_format(description->text, "%s slot %u ", verb, id);
	act_add_quoted(description->text, slot.label);
	return ERR_OK;
}

static void add_entry(struct buf *text, const struct slot_access *access, const char *entry)
{
	char name[AUDIT_NAME_SIZE];
	snprintf(name, sizeof name, "%.*s", (int)access_entry_get_name_size(entry), entry);
	act_add_quoted(text, name);
	buf_add_format(text, " with the rights %s",
	               rights_name(slot_access_get_rights(access, entry)));
}

static void add_access(struct buf *text, const struct slot_access *access)
{
	buf_add_format(text, access->count ? "only " : "every client with the rights all");
	for (size_t i = 0; i < access->count; i++) {
		buf_add_format(text, "%s", i ? ", " : "");
		add_entry(text, access, access->allowed[i]);
	}
}

static enum err describe_slot_removal(const struct description *description)
{
	return add_slot(description, "remove, with all its keys,",
	                description->event->slot_removed->slot);
}

/* The words of a new list have the rights that it will give, also to a name that keeps its present
 * ones. */
static enum err describe_access(const struct description *description)
{
	const Craton__Event *event = description->event;
	const Craton__SlotAccessSet *set =
		event->change_case == CRATON__EVENT__CHANGE_SLOT_ACCESS_SET ? event->slot_access_set
									    : NULL;
	uint32_t slot = set ? set->slot : event->slot_access_edited->slot;
	struct slot_access before, after = { NULL, 0 };
	enum err err = table_slot_access(description->directory, slot, &before);
	if (err == ERR_OK)
		err = set ? slot_access_replace(&before, set->allowed, set->n_allowed, &after)
		          : slot_access_edit(&before, event->slot_access_edited, &after);
	if (err == ERR_OK && slot_access_is_raised(&before, &after) &&
	    (err = add_slot(description, "give more access to", slot)) == ERR_OK) {
		buf_add_format(description->text, ": admit ");
		if (set)
			add_access(description->text, &after);
		else
			add_entry(description->text, &after, event->slot_access_edited->name);
	}
	slot_access_finish(&before);
	slot_access_finish(&after);
	return err == ERR_MALFORMED || err == ERR_TOO_BIG || err == ERR_REFUSED ? ERR_OK : err;
}

static enum err describe_limits(const struct description *description)
{
	const Craton__SlotSet *set = description->event->slot_set;
	struct slot_record slot;
	enum err err = table_slot_read(description->directory, set->slot, &slot);
	if (err != ERR_OK)
		return err;

	bool drops_login = slot.limits.requires_login && set->sets_requires_login &&
	                   !set->requires_login;
	bool allows_software = slot.limits.refuses_software_keys &&
	                       set->sets_refuses_software_keys && !set->refuses_software_keys;
	if (drops_login)
		err = add_slot(description, "let clients without a login change objects of",
		               set->slot);
	else if (allows_software)
		err = add_slot(description, "allow software keys in", set->slot);
	else
		return ERR_OK;

	if (drops_login && allows_software)
		buf_add_format(description->text, ", and allow software keys in it");
	if (set->sets_objects_max)
		buf_add_format(description->text, ", with max-objects %" PRIu64, set->objects_max);
	if (set->sets_bytes_max)
		buf_add_format(description->text, ", with max-bytes %" PRIu64, set->bytes_max);
	return err;
}

/* With it, an administrator could guess a PIN without limit, and then change it. */
static enum err describe_unlock(const struct description *description)
{
	return add_slot(description, "end the lockouts after wrong PINs in",
	                description->event->slot_unlocked->slot);
}

/* The node gives the same PIN the same verifier until the slot's PINs change (node/login/pin.h). */
static enum err describe_pin(const struct description *description)
{
	const Craton__PinSet *set = description->event->pin_set;
	const Craton__CertificateInfo *actor = description->event->actor;
	bool is_by_administrator = set->by_administrator ||
	                           (actor &&
	                            strncmp(actor->identity, "admin:", strlen("admin:")) == 0);
	struct slot_record slot;
	if (!set->by_so || !is_by_administrator || !set->pin || set->pin->mac.len < PIN_MARK_SIZE)
		return ERR_OK;
	enum err err = table_slot_read(description->directory, set->slot, &slot);
	if (err == ERR_OK && (!set->generation || set->generation == slot.generation)) {
		err = add_slot(description, "reset the user PIN of", set->slot);
		buf_add_format(description->text, " to the PIN with the mark %s",
		               hex_format(set->pin->mac.data, PIN_MARK_SIZE).text);
	}
	return err;
}

static enum err describe_undelete(const struct description *description)
{
	const Craton__Undelete *undelete = description->event->undelete;
	Craton__Destroyed *destroyed = NULL;
	struct slot_record slot;
	struct slot_access access = { NULL, 0 };
	if (!undelete->is_slot || !undelete_is_well_formed(undelete))
		return ERR_OK;
	enum err err = destroyed_read(&description->directory->writer, undelete->numbers[0],
	                              &destroyed);
	if (err == ERR_OK && !destroyed->object &&
	    !slot_unpack(destroyed->slot_state.data, destroyed->slot_state.len, &slot, &access))
		err = ERR_NO_MEMORY;
	if (err == ERR_OK && !destroyed->object) {
		buf_add_format(description->text, "undelete slot %u (number %" PRIu64 ") as ",
		               undelete->slot, destroyed->number);
		act_add_quoted(description->text,
		               undelete->label[0] ? undelete->label : slot.label);
		buf_add_format(description->text, ", with its keys and PINs, and admit ");
		add_access(description->text, &access);
	}
	slot_access_finish(&access);
	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

static enum err describe_attachment(const struct description *description)
{
	const Craton__KeysAttached *change = description->event->keys_attached;
	enum outcome outcome;
	enum err err = resident_judge_attachment(description->directory, change, &outcome);
	if (err != ERR_OK || outcome != OUTCOME_DONE)
		return err;

	err = add_slot(description, "attach resident keys to", change->slot);
	return err == ERR_OK ? act_describe_keys(change, description->text) : err;
}

/* ---- settings and members */

void act_describe_spare(const Craton__SpareToken *token, struct buf *text)
{
	buf_add_format(text, "record the spare token ");
	act_add_quoted(text, token->name);
	buf_add_format(text, " with the label ");
	act_add_quoted(text, token->label);
	buf_add_format(text, " and the serial ");
	act_add_quoted(text, token->serial);
}

/* The record of a check of a known token is no act. */
static enum err describe_spare(const struct description *description,
                               const Craton__SettingChanged *change)
{
	struct buf stored;
	buf_init(&stored, SETTING_SIZE_MAX);
	enum err err = setting_read(&description->directory->writer, change->name, &stored);
	Craton__SpareToken *before = craton__spare_token__unpack(NULL, stored.size, stored.data);
	Craton__SpareToken *after = craton__spare_token__unpack(NULL, change->value.len,
	                                                        change->value.data);
	if (!before || !after)
		err = ERR_NO_MEMORY; /* nodes have packed both */
	else if (!stored.size || strcmp(before->label, after->label) != 0 ||
	         strcmp(before->serial, after->serial) != 0)
		act_describe_spare(after, description->text);
	craton__spare_token__free_unpacked(before, NULL);
	craton__spare_token__free_unpacked(after, NULL);
	buf_finish(&stored);
	return err;
}

static bool needs_votes(const struct cluster_setting *setting, uint64_t before, uint64_t after)
{
	switch (setting->votes) {
	case VOTES_TO_CHANGE:
		return after != before;
	case VOTES_TO_LOWER:
		return after < before;
	case VOTES_NEVER:
		break;
	}
	return false;
}

static enum err describe_cluster_setting(const struct description *description,
                                         enum cluster_setting_id id,
                                         const ProtobufCBinaryData *value)
{
	const struct cluster_setting *setting = &cluster_settings[id];
	char text[QUANTITY_TEXT_SIZE], before_text[QUANTITY_TEXT_SIZE];
	uint64_t before = 0, after = cluster_setting_decode(setting, value->data, value->len);
	enum err err = cluster_setting_read(&description->directory->writer, id, &before);
	if (id == SETTING_APPROVALS)
		description->out->required = after;
	/* without the number, whose change would void root's act */
	if (id == SETTING_APPROVALS && before && !after)
		buf_add_format(description->text, "switch approvals off");
	else if (needs_votes(setting, before, after))
		buf_add_format(description->text, "change the setting %s from %s to %s",
		               setting->name, cluster_setting_format(setting, before, before_text),
		               cluster_setting_format(setting, after, text));
	return err;
}

static enum err describe_setting(const struct description *description)
{
	const Craton__SettingChanged *change = description->event->setting_changed;
	enum cluster_setting_id id;
	if (cluster_setting_find(change->name, &id))
		return describe_cluster_setting(description, id, &change->value);
	return setting_is_of_type(change->name, SETTING_SPARE) && change->value.len
	               ? describe_spare(description, change)
	               : ERR_OK;
}

/* A wrong address would cut the member off. The admission has used its approval before the keys
 * were sent. */
static const char *name_member_act(const Craton__Member *before, const Craton__Member *after)
{
	if (member_is_removed(after))
		return "remove";
	if (before && strcmp(before->address, after->address) == 0)
		return NULL;
	return before && after->id ? "move" : "add";
}

static enum err describe_member(const struct description *description)
{
	const Craton__Member *member = description->event->member_changed->member;
	struct members members;
	if (!member || !member_is_well_formed(member))
		return ERR_OK;
	enum err err = members_load(&description->directory->writer, &members);
	if (err != ERR_OK)
		return err;
	const Craton__MemberRecord *present = member->id
	                                              ? members_find_id(&members, member->id)
	                                              : members_find_name(&members, member->name);
	const char *verb = name_member_act(present ? present->member : NULL, member);
	if (verb) {
		buf_add_format(description->text, "%s the %s ", verb,
		               member->learner ? "learner" : "member");
		act_add_quoted(description->text, member->name);
		if (member->id)
			buf_add_format(description->text, " (id %" PRIu64 ")", member->id);
		buf_add_format(description->text, strcmp(verb, "move") == 0 ? " to " : " at ");
		act_add_quoted(description->text, member->address);
	}
	members_finish(&members);
	return ERR_OK;
}

/* ---- certificates */

static void add_certificate(struct buf *text, const char *verb, const char *identity,
                            const ProtobufCBinaryData *key)
{
	buf_add_format(text, "%s ", verb);
	act_add_quoted(text, identity);
	if (key->len)
		buf_add_format(text, " with the key %s", hex_format(key->data, key->len).text);
}

/* A name under which an approver's key is recorded can be revoked only with votes. */
static enum err describe_recording(const struct description *description)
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
static enum err check_hit(const struct description *description,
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
static enum err check_node_hit(const struct description *description, bool *is_hit)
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
static bool is_rescue_under_way(const struct description *description)
{
	for (size_t i = 0; event_is_from_root(description->event) && i < description->state->n_acts;
	     i++)
		if (description->state->acts[i]->due_ms)
			return true;
	return false;
}

/* Only the first target is the administrator's. The node adds the keys that it has seen under that
 * name, which differ from node to node. */
static enum err describe_revocation(const struct description *description)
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
static enum err describe_approver(const struct description *description)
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

static enum err describe_outside_act(const struct description *description)
{
	char words[ACT_WORDS_MAX];
	const char *given = description->event->act_begun->words;
	audit_escape_text(words, sizeof words, given, strlen(given));
	buf_add(description->text, words, strlen(words));
	return ERR_OK;
}

/* ---- all kinds */

/* The switch has no default, so a new kind of event does not compile until it is listed here. */
static describer *find_describer(const Craton__Event *event)
{
	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
		return describe_slot_removal;
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
		return describe_access;
	case CRATON__EVENT__CHANGE_SLOT_SET:
		return describe_limits;
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
		return describe_unlock;
	case CRATON__EVENT__CHANGE_PIN_SET:
		return describe_pin;
	case CRATON__EVENT__CHANGE_UNDELETE:
		return describe_undelete;
	case CRATON__EVENT__CHANGE_KEYS_ATTACHED:
		return describe_attachment;
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return describe_setting;
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
		return describe_member;
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
		return describe_recording;
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
		return describe_revocation;
	case CRATON__EVENT__CHANGE_APPROVER_SET:
		return describe_approver;
	case CRATON__EVENT__CHANGE_ACT_BEGUN:
		return describe_outside_act;
	case CRATON__EVENT__CHANGE_OBJECT_CREATED:
	case CRATON__EVENT__CHANGE_OBJECT_UPDATED:
	case CRATON__EVENT__CHANGE_OBJECT_DESTROYED:
	case CRATON__EVENT__CHANGE_SLOT_CREATED:
	case CRATON__EVENT__CHANGE_TOKEN_INITIALISED:
	case CRATON__EVENT__CHANGE_LOGIN_FAILED:
	case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED:
	case CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT:
	case CRATON__EVENT__CHANGE_KEY_DETACH: /* the key stays in its tokens */
	case CRATON__EVENT__CHANGE_TICK:
	case CRATON__EVENT__CHANGE_PURGE: /* only root can send it, and the next */
	case CRATON__EVENT__CHANGE_CERTIFICATE_FORGET:
	/* an accepted key has asked for it, and the new key has signed that */
	case CRATON__EVENT__CHANGE_RENEWAL_CHANGED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_APPROVAL_VOTED:
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return NULL;
}

/* The nodes change members and settings by themselves too, without a source. */
bool event_may_be_act(const Craton__Event *event)
{
	describer *describe = find_describer(event);
	return describe &&
	       (event->source || (describe != describe_member && describe != describe_setting));
}

enum err act_describe(struct directory *directory, const Craton__Approvals *state,
                      const Craton__Event *event, struct act_words *out)
{
	*out = (struct act_words){ .approvers_left = approvals_count_voters(state),
		                   .required = state->required };
	buf_init(&out->text, 3 * ACT_WORDS_MAX);
	enum err err = find_describer(event)(
		&(struct description){ directory, state, event, out, &out->text });
	if (out->text.size)
		buf_add_u8(&out->text, 0);
	if (out->text.failed)
		return ERR_NO_MEMORY;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
