#include "common/wire/access_list.h"
#include <stdio.h>
#include <string.h>

static const char *const names[] = {
	[RIGHTS_NONE] = "none", [RIGHTS_SIGN] = "sign", [RIGHTS_USE] = "use", [RIGHTS_ALL] = "all"
};

const char *rights_name(enum rights rights)
{
	return rights <= RIGHTS_ALL ? names[rights] : "unknown";
}

enum rights rights_parse(const char *text)
{
	for (enum rights rights = RIGHTS_SIGN; rights <= RIGHTS_ALL; rights++)
		if (strcmp(text, names[rights]) == 0)
			return rights;
	return RIGHTS_NONE;
}

size_t access_entry_get_name_size(const char *entry)
{
	return strcspn(entry, "=");
}

enum rights access_entry_get_rights(const char *entry)
{
	const char *end = entry + access_entry_get_name_size(entry);
	return *end ? rights_parse(end + 1) : RIGHTS_NONE;
}

/* The characters of names in certificates (common/wire/transport/identity.c), and the further ones
 * that user names may have. */
static const char letters[] =
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@+$\\";

bool access_entry_is_valid(const char *name)
{
	const char *who = "";
	if (!strncmp(name, "client:", 7))
		who = name + 7;
	else if (!strncmp(name, "user:", 5))
		who = name + 5;

	size_t size = access_entry_get_name_size(who);
	return size && size <= ACCESS_ENTRY_NAME_MAX && strspn(who, letters) == size &&
	       (!who[size] || access_entry_get_rights(who) != RIGHTS_NONE);
}

bool access_list_names_rights(char *const *entries, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (access_entry_get_rights(entries[i]) != RIGHTS_NONE)
			return true;
	return false;
}

struct rights_change_text rights_describe_change(enum rights before, enum rights after)
{
	struct rights_change_text out = { "loses access" };
	const char *to = rights_name(after);

	if (before == after)
		snprintf(out.text, sizeof out.text, "keeps the rights %s", to);
	else if (before == RIGHTS_NONE)
		snprintf(out.text, sizeof out.text, "gains access with the rights %s", to);
	else if (after != RIGHTS_NONE)
		snprintf(out.text, sizeof out.text, "%s rights, from %s to %s",
		         after > before ? "gains" : "loses", rights_name(before), to);
	return out;
}
