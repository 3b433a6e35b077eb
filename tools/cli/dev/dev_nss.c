/* NSS's softokn as the token of a dev cluster's node, in normal or in FIPS mode. */
#include "tools/cli/dev/dev.h"
#include "common/token/library.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MODULE_NAME "libsoftokn3.so"
#define INSTALL_ADVICE "install libnss3-tools (Debian) or nss-tools (RHEL, Fedora)"

/* The dynamic linker knows where the distribution keeps it. NULL if it is missing. */
static char *find_module(void)
{
	char *found = token_library_locate(MODULE_NAME);
	char *path = found ? realpath(found, NULL) : NULL;

	free(found);
	return path;
}

/* The module needs the libraries of its own version, and only the environment of a new process can
 * name their folder. */
void dev_export_nss_folder(const struct dev *dev)
{
	char *found = dev->nss_module ? find_module() : NULL, *path = NULL;
	const char *before = getenv("LD_LIBRARY_PATH"),
		   *slash = dev->nss_module ? strrchr(dev->nss_module, '/') : NULL;
	bool is_needed = slash && (!found || strcmp(found, dev->nss_module) != 0),
	     has_more = before && *before;
	free(found);
	if (!is_needed ||
	    asprintf(&path, "%.*s%s%s", (int)(slash - dev->nss_module), dev->nss_module,
	             has_more ? ":" : "", has_more ? before : "") < 0)
		return;
	setenv("LD_LIBRARY_PATH", path, 1);
	free(path);
}

static enum err check_module(const struct dev *dev, const char *given, const char *path,
                             struct complaint *complaint)
{
	if (strcmp(strrchr(path, '/') + 1, MODULE_NAME) != 0)
		return complain(complaint, ERR_CONFIG,
		                "--module %s: with an NSS token it must name NSS's " MODULE_NAME
		                "; for another module leave out --token",
		                given);
	if (strpbrk(path, ":;$"))
		return complain(complaint, ERR_CONFIG,
		                "%s has a colon, a semicolon or a dollar sign, which "
		                "LD_LIBRARY_PATH cannot hold; move the folder",
		                path);
	if (dev->nss_module && strcmp(dev->nss_module, path) != 0)
		return complain(complaint, ERR_CONFIG,
		                "--module %s: the cluster has one NSS for all nodes, %s; leave out "
		                "--module",
		                given, dev->nss_module);
	return ERR_OK;
}

static enum err choose_module(struct dev *dev, const char *given, struct complaint *complaint)
{
	char *path = realpath(given, NULL);
	if (!path)
		return complain(complaint, ERR_CONFIG,
		                "%s: %s; --module needs the path of NSS's " MODULE_NAME, given,
		                strerror(errno));
	enum err err = check_module(dev, given, path, complaint);
	if (err != ERR_OK || dev->nss_module) {
		free(path);
		return err;
	}
	dev->nss_module = path;
	dev_export_nss_folder(dev);
	return ERR_OK;
}

enum err dev_plan_nss(struct dev *dev, const char *module, struct complaint *complaint)
{
	if (strpbrk(dev->dir, "'\\"))
		return complain(complaint, ERR_CONFIG,
		                "%s has a quote or a backslash, which NSS's settings cannot hold; "
		                "choose another --dir",
		                dev->dir);
	if (module && choose_module(dev, module, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (!dev->nss_module)
		dev->nss_module = find_module();
	if (!dev->nss_module)
		return complain(complaint, ERR_CONFIG,
		                "NSS is not installed (no " MODULE_NAME "); " INSTALL_ADVICE);
	if (!dev_has_program("certutil"))
		return complain(complaint, ERR_CONFIG,
		                "NSS's certutil is not installed; " INSTALL_ADVICE);
	return ERR_OK;
}

void dev_add_nss_settings(struct buf *text, const struct dev *dev, const struct dev_node *node)
{
	bool is_fips = node->token == DEV_NSS_FIPS;
	buf_add_format(text,
	               "init_arguments = configdir='sql:%s' certPrefix='' keyPrefix='' secmod='' "
	               "flags= %s='craton-%s'\n",
	               dev_path(dev, node, "tokens"),
	               is_fips ? "FIPSTokenDescription" : "dbTokenDescription", node->name);
	if (is_fips)
		buf_add_format(text, "entry_point = FC_GetFunctionList\n");
}
