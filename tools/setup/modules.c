/* The PKCS#11 modules that are installed on this host. */
#include "common/base/array.h"
#include "tools/setup/setup_private.h"
#include <ctype.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Most makers' packages do not register with p11-kit. */
static const char *const usual_paths[] = {
	"/usr/safenet/lunaclient/lib/libCryptoki2_64.so",
	"/usr/lib/libCryptoki2_64.so",
	"/opt/safenet/protecttoolkit*/ptk/lib/libcryptoki.so",
	"/opt/nfast/toolkits/pkcs11/libcknfast.so",
	"/opt/cloudhsm/lib/libcloudhsm_pkcs11.so",
	"/opt/utimaco/lib/libcs_pkcs11_R*.so",
	"/usr/local/primus/lib/libprimusP11.so",
	"/usr/lib/*/pkcs11/yubihsm_pkcs11.so",
	"/usr/lib64/pkcs11/yubihsm_pkcs11.so",
	"/usr/lib/*/pkcs11/libtpm2_pkcs11.so",
	"/usr/lib/*/pkcs11/libopencryptoki.so",
	"/usr/lib*/opencryptoki/libopencryptoki.so",
	"/usr/lib*/softhsm/libsofthsm2.so",
	"/usr/lib/*/softhsm/libsofthsm2.so",
	"/usr/lib64/pkcs11/libsofthsm2.so",
	"/usr/local/lib/softhsm/libsofthsm2.so",
};

/* Modules that have no token for a node. */
static const char *const useless_names[] = { "libcraton-pkcs11.so", "p11-kit-trust.so",
	                                     "gnome-keyring-pkcs11.so" };

static void add_module(struct module_list *list, const char *path)
{
	struct stat file, other;
	if (list->count == SETUP_MODULES_MAX || stat(path, &file) != 0 || !S_ISREG(file.st_mode))
		return;
	for (size_t i = 0; i < COUNT(useless_names); i++)
		if (strcmp(basename(path), useless_names[i]) == 0)
			return;
	for (size_t i = 0; i < list->count; i++)
		if (stat(list->paths[i].text, &other) == 0 && other.st_dev == file.st_dev &&
		    other.st_ino == file.st_ino)
			return;
	list->paths[list->count++] = path_format("%s", path);
}

/* The programs of the RPMs are built on Debian, whose folder RHEL does not have. */
static struct path complete_path(const char *name)
{
	const char *folder = path_exists(path_format(P11_MODULE_PATH)) ? P11_MODULE_PATH
	                                                               : "/usr/lib64/pkcs11";
	return *name == '/' ? path_format("%s", name) : path_format("%s/%s", folder, name);
}

/* pkcs11.conf(5). p11-kit's own functions would load every module. */
void module_list_add_file(struct module_list *list, const char *path)
{
	char line[PATH_MAX];
	FILE *file = fopen(path, "re");
	while (file && fgets(line, sizeof line, file)) {
		const char *at = line + strspn(line, " \t");
		for (size_t end = strlen(line); end && isspace((unsigned char)line[end - 1]); end--)
			line[end - 1] = '\0';
		if (strncmp(at, "module", 6) != 0)
			continue;
		at += 6 + strspn(at + 6, " \t");
		if (*at == ':')
			add_module(list, complete_path(at + 1 + strspn(at + 1, " \t")).text);
	}
	if (file)
		fclose(file);
}

static void add_matches(struct module_list *list, const char *pattern,
                        void (*add)(struct module_list *list, const char *path))
{
	glob_t found = { 0 };
	if (glob(pattern, 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc; i++)
			add(list, found.gl_pathv[i]);
	globfree(&found);
}

void module_list_add_configured(struct module_list *list, const char *folder)
{
	add_matches(list, path_format("%s/*.module", folder).text, module_list_add_file);
}

struct module_list *module_list_find(void)
{
	struct module_list *list = calloc(1, sizeof *list);
	if (!list)
		return NULL;
	for (size_t i = 0; i < COUNT(usual_paths); i++)
		add_matches(list, usual_paths[i], add_module);
	module_list_add_configured(list, "/etc/pkcs11/modules");
	module_list_add_configured(list, P11_MODULE_CONFIGS);
	return list;
}

struct path module_list_resolve(const char *name)
{
	if (strchr(name, '/'))
		return path_absolute(name);
	struct module_list *list = module_list_find();
	struct path path = path_exists(complete_path(name)) ? complete_path(name)
	                                                    : path_absolute(name);
	for (size_t i = list ? list->count : 0; i-- > 0;)
		if (strcmp(basename(list->paths[i].text), name) == 0)
			path = list->paths[i];
	free(list);
	return path;
}
