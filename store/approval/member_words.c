/* Decides which changes of members need approval, and writes the descriptions that approvers read.
 * store/approval/words.c has the rules for these descriptions. */
#include "common/base/text/format.h"
#include "store/approval/approval_private.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include "store/cluster/replacement.h"
#include <string.h>

#define FINGERPRINT_GROUP_SIZE 4
#define CODE_MARK_SIZE 8

/* Returns the verb for a change of a member's record, or NULL if the change needs no approval.
 * Adding and removing a member need approval. So does a new address, because a wrong one would cut
 * the member off. Other changes need none. That includes marking a joining member as admitted,
 * because approval was required earlier, before the member was sent the domain keys. */
static const char *name_member_act(const Craton__Member *before, const Craton__Member *after)
{
	if (member_is_removed(after))
		return "remove";
	if (before && strcmp(before->address, after->address) == 0)
		return NULL;
	return before && after->id ? "move" : "add";
}

enum err act_describe_member(const struct act_description *description)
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

/* ---- replacements */

static const char *name_role(bool is_witness, bool is_learner)
{
	if (is_witness)
		return is_learner ? "non-voting witness" : "witness";
	return is_learner ? "learner" : "member";
}

/* Describes whether the new host gets the domain keys, and under which transport key. That key's
 * fingerprint is written in the same groups of digits as `cratond join` shows it, so that an
 * approver can compare them. */
static void describe_domain_keys(const Craton__Replacement *host, struct buf *text)
{
	if (!host->transport_key.len) {
		buf_add_format(text, "give it no domain keys");
		return;
	}

	buf_add_format(text, "give the domain keys at level %s to the transport key", host->level);
	for (size_t at = 0; at < host->transport_key.len; at += FINGERPRINT_GROUP_SIZE) {
		const uint8_t *group = host->transport_key.data + at;
		buf_add_format(text, " %s", hex_format(group, FINGERPRINT_GROUP_SIZE).text);
	}
}

/* Describes the host that replaces a member. The administrator repeats the command after the vote,
 * and the text must then be the same. So the text names the host's TLS key instead of its
 * certificate, which each run of the command issues again. It also has a part of the hash of the
 * join code that `cratond join` has shown on the host. So each new `cratond join` needs a new
 * approval, even if the host has no transport key (for receiving the domain keys) to tell the runs
 * apart. */
static void describe_successor(const Craton__MemberReplaced *change, struct buf *text)
{
	const Craton__Replacement *host = change->host;
	buf_add_format(text, " by a new %s at ", name_role(host->is_witness, change->learner));
	act_add_quoted(text, host->address);
	buf_add_format(text, " with the TLS key %s: revoke all other keys of that name, ",
	               hex_format(host->tls_key.data, host->tls_key.len).text);

	if (host->code_hash.len)
		buf_add_format(text,
		               "give the cluster secret to the host whose code has the mark %s, ",
		               hex_format(host->code_hash.data, CODE_MARK_SIZE).text);

	buf_add_format(text, "and ");
	describe_domain_keys(host, text);
}

enum err act_describe_replacement(const struct act_description *description)
{
	const Craton__MemberReplaced *change = description->event->member_replaced;
	struct members members;
	if (description->directory->level < REPLACEMENT_LEVEL)
		return ERR_OK;

	enum err err = members_load(&description->directory->writer, &members);
	if (err == ERR_OK && replacement_judge(&members, change) == OUTCOME_DONE) {
		const Craton__Member *old = members_find_id(&members, change->host->old_id)->member;
		buf_add_format(description->text, "replace the %s ",
		               name_role(old->is_witness, old->learner));
		act_add_quoted(description->text, old->name);
		buf_add_format(description->text, " (id %" PRIu64 ")", old->id);
		describe_successor(change, description->text);
	}

	members_finish(&members);
	return err;
}
