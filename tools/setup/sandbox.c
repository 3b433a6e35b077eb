/* The unit cratond@.service hides devices and home folders, and lets the node write only to its own
 * folders. A drop-in opens what the token's module needs. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/file.h"
#include "tools/setup/setup_private.h"
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DROP_IN_SIZE_MAX (1 << 20)
#define NSHIELD_MODULE "libcknfast.so"

/* Modules that work only for the members of a group. */
static const struct {
	const char *module, *group;
} module_groups[] = {
	{ NSHIELD_MODULE, "nfast" },
	{ "libprimusP11.so", "primus" },
	{ "libCryptoki2_64.so", "hsmusers" },
	{ "libopencryptoki.so", "pkcs11" },
	{ TPM_MODULE, "tss" },
};

static bool is_below(const char *path, const char *folder)
{
	size_t size = strlen(folder);
	return strncmp(path, folder, size) == 0 && (path[size] == '/' || !path[size]);
}

/* ProtectHome= and PrivateTmp= */
static enum err check_visible(struct setup *setup, const char *path)
{
	static const char *const hidden[] = { "/home", "/root", "/run/user", "/tmp", "/var/tmp" };
	char real[PATH_MAX];
	if (*path != '/' || !realpath(path, real))
		return ERR_OK;
	for (size_t i = 0; i < COUNT(hidden); i++)
		if (is_below(real, hidden[i]) || is_below(path, hidden[i]))
			return complain(&setup->complaint, ERR_CONFIG,
			                "%s: the service cannot see %s; move it, for example below "
			                "/opt or /var/lib/craton-tokens",
			                path, hidden[i]);
	return ERR_OK;
}

/* D-Bus, p11-kit and a TPM name their sockets as "unix:path=/run/bus,guid=1". The service can
 * connect to any socket that it sees. */
static enum err check_variable(struct setup *setup, const char *value)
{
	const char *socket = setup->is_second ? strstr(value, "path=/") : NULL;
	if (!socket)
		return check_visible(setup, value);

	socket += strlen("path=");
	return check_visible(setup, path_format("%.*s", (int)strcspn(socket, ",;"), socket).text);
}

static enum err check_allowed(struct setup *setup, const char *path)
{
	if (*path != '/' || strpbrk(path, "\r\n") || !path_exists(path_format("%s", path)))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"--allow %s: write the absolute path of a device or folder that exists",
			path);
	return check_visible(setup, path);
}

enum err setup_check_sandbox(struct setup *setup)
{
	const struct option_list *allowed = &setup->options->allow;
	if (!setup->has_systemd)
		return ERR_OK;
	enum err err = check_visible(setup, setup->module.text);
	for (size_t i = 0; err == ERR_OK && i < setup->variable_count; i++)
		err = check_variable(setup, setup->variables[i].value);
	for (size_t i = 0; err == ERR_OK && i < allowed->count; i++)
		err = check_allowed(setup, allowed->values[i]);
	return err == ERR_OK ? check_visible(setup, setup_find_softhsm_tokens(setup).text) : err;
}

/* NULL if the module needs none, the host lacks it, or the node's user is in it. */
static const char *find_missing_group(const struct setup *setup)
{
	size_t row = 0;
	while (row < COUNT(module_groups) && !setup_has_module(setup, module_groups[row].module))
		row++;
	const struct group *group = row < COUNT(module_groups) ? getgrnam(module_groups[row].group)
	                                                       : NULL;
	for (char *const *member = group ? group->gr_mem : NULL; member && *member; member++)
		if (strcmp(*member, "craton") == 0)
			return NULL;
	return group ? module_groups[row].group : NULL;
}

/* SupplementaryGroups= in the drop-in would leave out the set-up's workers, and commands such as
 * `cratond domain check`. */
void setup_join_module_group(const struct setup *setup)
{
	const char *group = setup->is_system ? find_missing_group(setup) : NULL;
	if (!group)
		return;
	fprintf(stderr, "Adding the user craton to the group %s, which this module needs.\n",
	        group);
	const char *argv[] = { "usermod", "-aG", group, "craton", NULL };
	if (child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) }) != 0)
		fprintf(stderr, "cratond: warning: `usermod -aG %s craton` failed\n", group);
}

static void add_line(struct buf *text, const char *line)
{
	if (!text->size || !memmem(text->data, text->size, line, strlen(line)))
		buf_add(text, line, strlen(line));
}

/* Quoting as in systemd.syntax(7), and % as in systemd.unit(5). The minus lets the node start while
 * a folder is not mounted. */
void sandbox_add_path(struct buf *text, const char *path, bool is_device)
{
	struct path quoted;
	size_t size = 0;
	for (const char *at = path; *at && size + 2 < sizeof quoted.text; at++) {
		if (strchr("\\\"%", *at))
			quoted.text[size++] = *at == '%' ? '%' : '\\';
		quoted.text[size++] = *at;
	}
	quoted.text[size] = '\0';
	add_line(text, "[Service]\n");
	if (is_device)
		add_line(text, "PrivateDevices=no\n");
	add_line(text, (is_device ? path_format("DeviceAllow=\"%s\" rw\n", quoted.text)
	                          : path_format("ReadWritePaths=\"-%s\"\n", quoted.text))
	                       .text);
}

static void allow_path(struct buf *text, const char *path)
{
	struct stat file;
	size_t size = text->size;
	if (stat(path, &file) == 0)
		sandbox_add_path(text, path, S_ISCHR(file.st_mode) || S_ISBLK(file.st_mode));
	if (text->size != size)
		fprintf(stderr, "Allowing the service to use %s.\n", path);
}

/* An nShield's token objects are files in its key management data. */
static void allow_kmdata(const struct setup *setup, struct buf *text)
{
	const char *home = setup_find_variable(setup, "NFAST_HOME"),
		   *data = setup_find_variable(setup, "NFAST_KMDATA");
	const char *keys = setup_find_variable(setup, "NFAST_KMLOCAL");
	allow_path(text, data ? data : path_format("%s/kmdata", home ? home : "/opt/nfast").text);
	if (keys)
		allow_path(text, keys);
}

const char *sandbox_find_tpm_store(const struct setup *setup)
{
	const char *store = setup_find_variable(setup, "TPM2_PKCS11_STORE");
	return store ? store : "/etc/tpm2_pkcs11";
}

void sandbox_allow_paths(const struct setup *setup, struct buf *text)
{
	struct path tokens = setup_find_softhsm_tokens(setup);
	if (!is_below(tokens.text, "/var/lib/craton-tokens"))
		allow_path(text, tokens.text);
	if (strcmp(basename(setup->module.text), NSHIELD_MODULE) == 0)
		allow_kmdata(setup, text);
	if (setup_has_module(setup, TPM_MODULE))
		allow_path(text, sandbox_find_tpm_store(setup));
	for (size_t i = 0; i < SETUP_DEVICES_MAX; i++) {
		/* A USB device gets another path each time that it is plugged in. */
		bool is_usb = is_below(setup->devices[i], "/dev/bus/usb");
		if (is_usb && setup->options->allow_usb.count)
			continue;

		allow_path(text, setup->devices[i]);
		if (is_usb)
			fprintf(stderr,
			        "cratond: warning: the module uses a USB device, for which the "
			        "service needs --allow-usb VENDOR:PRODUCT\n");
	}
	for (size_t i = 0; i < setup->options->allow.count; i++)
		allow_path(text, setup->options->allow.values[i]);
}

enum err setup_open_sandbox(struct setup *setup)
{
	struct path folder = path_format("/etc/systemd/system/cratond@%s.service.d", setup->name),
		    file = path_format("%s/token.conf", folder.text);
	struct buf text;
	enum err err = setup_check_sandbox(setup);
	if (err != ERR_OK || !setup->has_systemd)
		return err;
	buf_init(&text, DROP_IN_SIZE_MAX);
	err = file_read(file.text, &text);
	size_t size = text.size;
	sandbox_allow_paths(setup, &text);
	if (setup->second)
		sandbox_allow_paths(setup->second, &text);
	if ((err != ERR_OK && err != ERR_NOT_FOUND) || text.failed ||
	    (text.size != size && file_make_folder(folder.text, 0755) != ERR_OK))
		err = complain(&setup->complaint, ERR_IO, "%s: cannot be written: %s", file.text,
		               file_strerror(errno));
	else
		err = text.size == size
		              ? ERR_OK
		              : setup_write(setup, file, text.data, text.size, 0644, false);
	buf_finish(&text);
	return err;
}
