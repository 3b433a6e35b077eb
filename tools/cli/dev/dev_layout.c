/* Where things are in a dev cluster's folder, and its dev.conf. */
#include "tools/cli/dev/dev.h"
#include "common/base/config/config.h"
#include "common/base/file.h"
#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const transports[] = { "unix", "tls", NULL };
const char *const dev_token_names[] = { [DEV_SOFTHSM] = "softhsm", [DEV_NSS] = "nss", [DEV_NSS_FIPS] = "nss-fips", NULL };
static const char *const residents[] = { [DEV_RESIDENT_NONE] = "none", [DEV_RESIDENT_TPM] = "tpm", [DEV_RESIDENT_SOFTHSM] = "softhsm", NULL };
static const char *const origins[] = { [DEV_FOUNDER] = "founder", [DEV_JOINING] = "joining", [DEV_JOINED] = "joined", NULL };

#define ROW(section, key, type, owner, field, preset, ...) \
	{ section, key, type, offsetof(struct owner, field), preset, __VA_ARGS__ }

static const struct config_key keys[] = {
	ROW("dev", "module", CONFIG_PATH, dev, module, NULL, .hint = "the PKCS#11 module under the nodes"),
	ROW("dev", "nss_module", CONFIG_PATH, dev, nss_module, NULL, .hint = "the path of libsoftokn3.so"),
	ROW("dev", "softhsm", CONFIG_BOOL, dev, is_softhsm, "yes", .hint = "yes or no"),
	ROW("dev", "no_copying", CONFIG_BOOL, dev, forbids_copying, "no", .hint = "yes or no"),
	ROW("dev", "resident", CONFIG_CHOICE, dev, resident, "none", .choices = residents, .hint = "none, tpm or softhsm"),
	ROW("dev", "resident_module", CONFIG_PATH, dev, resident_module, NULL, .hint = "the PKCS#11 module of the second tokens"),
	ROW("dev", "transport", CONFIG_CHOICE, dev, transport, "unix", .choices = transports, .hint = "unix or tls"),
	ROW("dev", "made", CONFIG_BOOL, dev, is_made, "no", .hint = "yes or no"),
	ROW("dev", "kmip_port", CONFIG_NUMBER, dev, kmip.client_port, NULL, .min = 1, .max = 65535, .hint = "a port"),
	ROW("node *", "peer_port", CONFIG_NUMBER, dev_node, peer_port, NULL, .min = 1, .max = 65535, .required = true, .hint = "a port"),
	ROW("node *", "client_port", CONFIG_NUMBER, dev_node, client_port, NULL, .min = 1, .max = 65535, .required = true, .hint = "a port"),
	ROW("node *", "origin", CONFIG_CHOICE, dev_node, origin, "founder", .choices = origins, .hint = "founder, joining or joined"),
	ROW("node *", "token", CONFIG_CHOICE, dev_node, token, "softhsm", .choices = dev_token_names, .hint = "softhsm, nss or nss-fips"),
	ROW("node *", "witness", CONFIG_BOOL, dev_node, is_witness, "no", .hint = "yes or no"),
	{ .section = NULL },
};
static const struct config_group groups[] = {
	{ "node", sizeof(struct dev_node), offsetof(struct dev, nodes), offsetof(struct dev, node_count), 1, DEV_NODES_MAX },
	{ .kind = NULL },
};

const char *dev_path(const struct dev *dev, const struct dev_node *node, const char *name)
{
	static char paths[8][DEV_PATH_MAX + 64];
	static unsigned next;
	char *path = paths[next++ % 8];
	snprintf(path, sizeof paths[0], "%s/%s%s%s", dev->dir, node ? node->name : "", node ? "/" : "", name);
	return path;
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *where)
{
	(void)status, (void)type, (void)where;
	return remove(path);
}

void dev_remove_tree(const char *path)
{
	nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

enum err dev_folder(const struct options *options, char dir[DEV_PATH_MAX], struct complaint *complaint)
{
	const char *data_home = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
	char here[DEV_PATH_MAX] = "";
	int size;
	if (options->dir && options->dir[0] != '/' && !getcwd(here, sizeof here))
		return complain(complaint, ERR_IO, "the path of the current folder is not available: %s; use an absolute --dir", strerror(errno));
	if (options->dir)
		size = snprintf(dir, DEV_PATH_MAX, "%s%s%s", here, here[0] ? "/" : "", options->dir);
	else if (data_home && data_home[0] == '/')
		size = snprintf(dir, DEV_PATH_MAX, "%s/craton-dev", data_home);
	else if (home && home[0] == '/')
		size = snprintf(dir, DEV_PATH_MAX, "%s/.local/share/craton-dev", home);
	else
		return complain(complaint, ERR_CONFIG, "HOME is not set; use --dir DIR");
	if (size >= DEV_PATH_MAX - 64)
		return complain(complaint, ERR_CONFIG, "the folder's name is too long");
	while (size > 1 && dir[size - 1] == '/')
		dir[--size] = '\0';
	return ERR_OK;
}

/* `craton dev destroy` removes the folder that has a node's name, so "." and ".." must not pass. */
static enum err check_node_names(const struct dev *dev, struct complaint *complaint)
{
	for (size_t i = 0; i < dev->node_count; i++)
		if (strcmp(dev->nodes[i].name, ".") == 0 || strcmp(dev->nodes[i].name, "..") == 0)
			return complain(complaint, ERR_CONFIG, "%s/dev.conf: [node %s]: the name must not be one or two dots; correct it", dev->dir,
			                dev->nodes[i].name);
	return ERR_OK;
}

enum err dev_load(const char *dir, struct dev *dev, struct complaint *complaint)
{
	*dev = (struct dev){ .dir = strdup(dir), .kmip.name = "kmip" };
	if (!dev->dir)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	struct config_warnings warnings = { .count = 0 }; /* of a file that only we write */
	enum err err = ERR_OK;
	if (access(dev_path(dev, NULL, "dev.conf"), F_OK) != 0)
		err = complain(complaint, ERR_NOT_FOUND, "%s has no cluster made by `craton dev start` (no dev.conf in it)", dir);
	else
		err = config_load(dev_path(dev, NULL, "dev.conf"), keys, groups, dev, &warnings, complaint);
	if (err != ERR_OK) {
		free(dev->dir);
		*dev = (struct dev){ 0 };
	} else if (check_node_names(dev, complaint) != ERR_OK) {
		dev_release(dev);
		return ERR_CONFIG;
	}
	dev_export_nss_folder(dev);
	return err;
}

enum err dev_open(const struct options *options, struct dev *dev, struct complaint *complaint)
{
	char dir[DEV_PATH_MAX];
	enum err err = dev_folder(options, dir, complaint);
	return err == ERR_OK ? dev_load(dir, dev, complaint) : err;
}

enum err dev_save(const struct dev *dev, struct complaint *complaint)
{
	struct buf text = DEV_EMPTY_TEXT;
	buf_add_format(&text, "# A cluster made by `craton dev start`; `craton dev destroy` removes it.\n[dev]\n");
	if (dev->module)
		buf_add_format(&text, "module = %s\n", dev->module);
	if (dev->nss_module)
		buf_add_format(&text, "nss_module = %s\n", dev->nss_module);
	if (dev->resident != DEV_RESIDENT_NONE)
		buf_add_format(&text, "resident = %s\nresident_module = %s\n", residents[dev->resident], dev->resident_module);
	if (dev->forbids_copying)
		buf_add_format(&text, "no_copying = yes\n");
	if (dev->kmip.client_port)
		buf_add_format(&text, "kmip_port = %d\n", (int)dev->kmip.client_port);
	buf_add_format(&text, "softhsm = %s\ntransport = %s\nmade = %s\n",
	               dev->is_softhsm ? "yes" : "no", transports[dev->transport], dev->is_made ? "yes" : "no");
	for (size_t i = 0; i < dev->node_count; i++) {
		buf_add_format(&text, "[node %s]\npeer_port = %d\nclient_port = %d\n", dev->nodes[i].name,
		               (int)dev->nodes[i].peer_port, (int)dev->nodes[i].client_port);
		if (dev->nodes[i].origin != DEV_FOUNDER)
			buf_add_format(&text, "origin = %s\n", origins[dev->nodes[i].origin]);
		if (dev_has_nss(&dev->nodes[i]))
			buf_add_format(&text, "token = %s\n", dev_token_names[dev->nodes[i].token]);
		if (dev->nodes[i].is_witness)
			buf_add_format(&text, "witness = yes\n");
	}
	return dev_save_text(&text, dev_path(dev, NULL, "dev.conf"), 0600, complaint);
}

void dev_release(struct dev *dev)
{
	free(dev->dir);
	config_release(keys, groups, dev);
	*dev = (struct dev){ 0 };
}

const struct dev_node *dev_find_node(const struct dev *dev, const char *name, struct complaint *complaint)
{
	char names[64] = "";
	if (dev->kmip.client_port && strcmp(name, dev->kmip.name) == 0)
		return &dev->kmip;
	for (size_t i = 0; i < dev->node_count; i++) {
		if (strcmp(dev->nodes[i].name, name) == 0)
			return &dev->nodes[i];
		snprintf(names + strlen(names), sizeof names - strlen(names), " %s", dev->nodes[i].name);
	}
	complaint_set(complaint, "unknown node %s; the nodes are:%s", name, names);
	return NULL;
}

enum err dev_save_text(struct buf *text, const char *path, unsigned mode, struct complaint *complaint)
{
	enum err err = text->failed ? ERR_NO_MEMORY : file_write(path, text->data, text->size, mode);
	buf_finish(text);
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "%s cannot be written: %s", path, file_strerror(errno));
}
