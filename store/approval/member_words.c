/* The acts that concern members. store/approval/words.c has the rules for their words. */
#include "store/approval/approval_private.h"
#include "store/members.h"
#include "store/parts.h"
#include <string.h>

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
