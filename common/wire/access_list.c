#include "common/wire/access_list.h"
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

bool access_list_names_rights(char *const *entries, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (access_entry_get_rights(entries[i]) != RIGHTS_NONE)
			return true;
	return false;
}
