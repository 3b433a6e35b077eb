/* Decides which events need approval, and writes their descriptions (an act's "words" in the code).
 * Approvers vote on the description. The administrator then repeats the command, and the approval
 * is found by comparing descriptions. So a description names every parameter that matters. All
 * nodes must store and audit the same text, whichever release they run. So the wording may change
 * only with a new format level of the cluster (store/level.h).
 *
 * An event that only takes access away from clients needs no approval, so that a stolen certificate
 * can be shut out at once. Nor does an event that its apply function is sure to refuse. */
#include "store/approval/approval_private.h"
#include "store/parts.h"
#include "store/cluster/cluster_setting.h"
#include <limits.h>
#include <string.h>

typedef enum err describer(const struct act_description *description);

void act_add_quoted(struct buf *text, const char *value)
{
	char escaped[AUDIT_DETAIL_SIZE];
	audit_escape_text(escaped, sizeof escaped, value, strlen(value));

	buf_add_u8(text, '"');
	for (const char *at = escaped; *at; at++)
		buf_add_format(text, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
	buf_add_u8(text, '"');
}

/* ---- settings */

void act_describe_spare(const Craton__SpareToken *token, struct buf *text)
{
	buf_add_format(text, "record the spare token ");
	act_add_quoted(text, token->name);
	buf_add_format(text, " with the label ");
	act_add_quoted(text, token->label);
	buf_add_format(text, " and the serial ");
	act_add_quoted(text, token->serial);
}

/* Describes the recording of a spare token for the approvers, if the token is new or has another
 * label or serial number. Other updates, such as the result of checking a known token, need no
 * approval and get no description. */
static enum err describe_spare(const struct act_description *description,
                               const Craton__SettingChanged *change)
{
	struct buf stored;
	buf_init(&stored, SETTING_SIZE_MAX);
	enum err err = setting_read(&description->directory->writer, change->name, &stored);

	Craton__SpareToken *before = craton__spare_token__unpack(NULL, stored.size, stored.data);
	Craton__SpareToken *after = craton__spare_token__unpack(NULL, change->value.len,
	                                                        change->value.data);

	if (!before || !after)
		err = ERR_NO_MEMORY; /* Nodes have packed both, so neither is malformed. */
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

static enum err describe_cluster_setting(const struct act_description *description,
                                         enum cluster_setting_id id,
                                         const ProtobufCBinaryData *value)
{
	const struct cluster_setting *setting = &cluster_settings[id];
	char text[QUANTITY_TEXT_SIZE], before_text[QUANTITY_TEXT_SIZE];
	uint64_t before = 0, after = cluster_setting_decode(setting, value->data, value->len);
	enum err err = cluster_setting_read(&description->directory->writer, id, &before);

	if (id == SETTING_APPROVALS)
		description->out->required = after;

	/* The text for switching approvals off omits the present number of required votes. Root's
	 * request to switch them off waits out a delay, and is then found by its text. If the text
	 * had the number, changing the number during the delay would make that request useless. */
	if (id == SETTING_APPROVALS && before && !after)
		buf_add_format(description->text, "switch approvals off");
	else if (needs_votes(setting, before, after))
		buf_add_format(description->text, "change the setting %s from %s to %s",
		               setting->name, cluster_setting_format(setting, before, before_text),
		               cluster_setting_format(setting, after, text));
	return err;
}

static enum err describe_setting(const struct act_description *description)
{
	const Craton__SettingChanged *change = description->event->setting_changed;
	enum cluster_setting_id id;
	if (cluster_setting_find(change->name, &id))
		return describe_cluster_setting(description, id, &change->value);
	return setting_is_of_type(change->name, SETTING_SPARE) && change->value.len
	               ? describe_spare(description, change)
	               : ERR_OK;
}

static enum err describe_outside_act(const struct act_description *description)
{
	char words[ACT_WORDS_MAX];
	const char *given = description->event->act_begun->words;
	audit_escape_text(words, sizeof words, given, strlen(given));
	buf_add(description->text, words, strlen(words));
	return ERR_OK;
}

/* ---- all kinds */

/* Returns the function that describes this kind of event, or NULL if the kind never needs approval.
 * The switch has no default, so a new kind of event does not compile until it is listed here. */
static describer *find_describer(const Craton__Event *event)
{
	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
		return act_describe_slot_removal;
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
		return act_describe_access;
	case CRATON__EVENT__CHANGE_SLOT_SET:
		return act_describe_limits;
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
		return act_describe_unlock;
	case CRATON__EVENT__CHANGE_PIN_SET:
		return act_describe_pin;
	case CRATON__EVENT__CHANGE_SO_PIN_RESET:
		return act_describe_so_pin_reset;
	case CRATON__EVENT__CHANGE_UNDELETE:
		return act_describe_undelete;
	case CRATON__EVENT__CHANGE_KEYS_ATTACHED:
		return act_describe_attachment;
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return describe_setting;
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
		return act_describe_member;
	case CRATON__EVENT__CHANGE_MEMBER_REPLACED:
		return act_describe_replacement;
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
		return act_describe_recording;
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
		return act_describe_revocation;
	case CRATON__EVENT__CHANGE_APPROVER_SET:
		return act_describe_approver;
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
	case CRATON__EVENT__CHANGE_KEY_DETACH: /* a detached key stays in its tokens */
	case CRATON__EVENT__CHANGE_TICK:
	/* Only root can send the next two events. */
	case CRATON__EVENT__CHANGE_PURGE:
	case CRATON__EVENT__CHANGE_CERTIFICATE_FORGET:
	/* Renewing a certificate needs no approval. Its holder has requested the renewal with a key
	 * that is accepted already, and has signed the request with the new key. */
	case CRATON__EVENT__CHANGE_RENEWAL_CHANGED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_APPROVAL_VOTED:
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return NULL;
}

/* Returns true if an event of this kind can need approval. A change of a member or a setting never
 * does if it has no `source` (the client that asked for it), because a node has then proposed it by
 * itself. */
bool event_may_be_act(const Craton__Event *event)
{
	describer *describe = find_describer(event);
	return describe &&
	       (event->source || (describe != act_describe_member && describe != describe_setting));
}

enum err act_describe(struct directory *directory, const Craton__Approvals *state,
                      const Craton__Event *event, struct act_words *out)
{
	*out = (struct act_words){ .approvers_left = approvals_count_voters(state),
		                   .required = state->required };
	buf_init(&out->text, 3 * ACT_WORDS_MAX);

	enum err err = find_describer(event)(
		&(struct act_description){ directory, state, event, out, &out->text });

	if (out->text.size)
		buf_add_u8(&out->text, 0);
	if (out->text.failed)
		return ERR_NO_MEMORY;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
