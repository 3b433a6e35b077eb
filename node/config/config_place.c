/* In which line a setting stands: for complaints about what it names, long after the file was parsed. */
#include "node/config/config.h"
#include <stdio.h>
#include <string.h>

/* "[section] key: what is wrong" in its parts; false if it does not begin like that. */
static bool take_apart(const char *text, char section[96], char key[64])
{
	size_t section_size = strcspn(text, "]");
	if (*text != '[' || strncmp(text + section_size, "] ", 2) != 0)
		return false;
	const char *at = text + section_size + 2;
	size_t key_size = strspn(at, "abcdefghijklmnopqrstuvwxyz_");
	snprintf(section, 96, "%.*s", (int)section_size - 1, text + 1);
	snprintf(key, 64, "%.*s", (int)key_size, at);
	return key_size > 0;
}

void node_config_add_line(const char *file, struct complaint *complaint)
{
	struct complaint before = *complaint;
	char section[96], key[64];
	size_t size = strlen(file);
	if (strncmp(before.text, file, size) != 0 || strncmp(before.text + size, ": ", 2) != 0 || !take_apart(before.text + size + 2, section, key))
		return;
	int line = config_find(file, section, key, NULL, 0);
	if (line)
		complain(complaint, ERR_OK, "%s:%d%s", file, line, before.text + size);
}
