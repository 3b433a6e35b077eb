#include "tools/admin/left_so_pin.h"
#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>

struct path left_so_pin_find(const char *folder)
{
	struct path found = { "" };
	DIR *entries = opendir(folder);
	if (!entries)
		return found;

	/* `craton member add` of those releases has renamed some files to *.so-pin.old-TIME. */
	for (const struct dirent *entry; !*found.text && (entry = readdir(entries));)
		if (fnmatch("token-*.so-pin*", entry->d_name, 0) == 0)
			found = path_join(folder, entry->d_name);

	closedir(entries);
	return found;
}

void left_so_pin_warn(const struct admin *admin)
{
	if (!admin->config.file)
		return;

	struct path file = left_so_pin_find(path_parent(admin->config.file).text);
	if (*file.text)
		fprintf(stderr, "craton: warning: " LEFT_SO_PIN_TEXT "; " LEFT_SO_PIN_REMEDY "\n",
		        file.text);
}
