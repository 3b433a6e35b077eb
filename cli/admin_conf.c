#include "cli/admin_conf.h"
#include "pki/authority.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *named_authority;

void admin_conf_set_authority(const char *folder)
{
	named_authority = folder;
}

static const char *read_variable(const char *name)
{
	const char *value = getenv(name);
	return value && *value ? value : NULL;
}

static bool find_file(const char *folder, const char *name, char path[PATH_MAX])
{
	return snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX && access(path, F_OK) == 0;
}

const char *admin_conf_find(const char *given, char path[PATH_MAX])
{
	char usual[PATH_MAX];
	const char *file = given ? given : read_variable("CRATON_ADMIN_CONF");
	const char *folder = named_authority ? named_authority : read_variable("CRATON_AUTHORITY");
	if (file || read_variable("CRATON_CONF"))
		return file;
	if (!folder && authority_default_folder(usual, &(struct complaint){ "" }) != ERR_OK)
		return NULL;
	folder = folder ? folder : usual;
	return find_file(folder, "admin.conf", path) || find_file(folder, "auditor.conf", path) ? path : NULL;
}
