#include "tools/cli/dev/dev_tpm.h"
#include "common/base/child.h"
#include "common/base/clock.h"
#include "tools/cli/dev/dev_resident.h"
#include "tools/cli/dev/dev_run.h"
#include "common/token/library.h"
#include <ctype.h>
#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define MODULE_NAME "libtpm2_pkcs11.so.1"
#define MODULE_PATTERN "/usr/lib/*/pkcs11/libtpm2_pkcs11.so"
#define MANAGER_TCTI "tabrmd:bus_type=session"
#define LOOK_EVERY_MS 50

/* D-Bus allows 99 bytes for the path of a socket, which is less than the kernel does. */
#define SOCKET_PATH_MAX 99

/* tpm2_ptool takes PINs only on its command line, where other users can read them. So it gets this
 * one, and pkcs11-tool then sets the real ones. */
#define PROVISIONAL_PIN "provisional"

/* ---- The software */

/* tpm2-abrmd is in a folder that an ordinary user's PATH lacks. */
static const char *locate_manager(void)
{
	static const char *const path = "/usr/sbin/tpm2-abrmd";
	return access(path, X_OK) == 0 ? path : "tpm2-abrmd";
}

/* Debian 13 has the module only in p11-kit's folder. The caller frees the result. */
static char *locate_module(void)
{
	glob_t found;
	char *path = token_library_locate(MODULE_NAME);
	if (path || glob(MODULE_PATTERN, 0, NULL, &found) != 0)
		return path;

	path = strdup(found.gl_pathv[0]);
	globfree(&found);
	return path;
}

/* Frees `path`. */
static bool is_located(char *path)
{
	bool is_found = path != NULL;
	free(path);
	return is_found;
}

static bool has_library(const char *name)
{
	return is_located(token_library_locate(name));
}

static enum err check_software(struct complaint *complaint)
{
	const struct {
		const char *package;
		bool is_installed;
	} needs[] = {
		{ "swtpm", dev_has_program("swtpm") },
		{ "dbus-daemon", dev_has_program("dbus-daemon") },
		{ "tpm2-abrmd", dev_has_program(locate_manager()) },
		{ "tpm2-tools", dev_has_program("tpm2_dictionarylockout") },
		{ "libtpm2-pkcs11-1", is_located(locate_module()) },
		{ "libtpm2-pkcs11-tools", dev_has_program("tpm2_ptool") },
		{ "libtss2-tcti-swtpm0", has_library("libtss2-tcti-swtpm.so.0") },
		{ "libtss2-tcti-tabrmd0", has_library("libtss2-tcti-tabrmd.so.0") },
		{ "opensc", dev_has_program("pkcs11-tool") },
	};
	struct path missing = { "" };

	for (size_t i = 0; i < sizeof needs / sizeof *needs; i++)
		if (!needs[i].is_installed)
			missing = path_format("%s %s", missing.text, needs[i].package);
	if (!*missing.text)
		return ERR_OK;

	return complain(
		complaint, ERR_CONFIG,
		"software for the simulated TPMs is missing; on Debian, run: apt-get install%s",
		missing.text);
}

enum err dev_tpm_plan(struct dev *dev, struct complaint *complaint)
{
	if (strpbrk(dev->dir, ",="))
		return complain(complaint, ERR_CONFIG,
		                "%s has a comma or an equals sign, which the TPM's settings cannot "
		                "hold; choose another --dir",
		                dev->dir);
	if (strlen(dev_path(dev, dev->nodes, "resident/bus")) > SOCKET_PATH_MAX)
		return complain(
			complaint, ERR_CONFIG,
			"%s is too long a path for the TPM's sockets; choose a shorter --dir",
			dev->dir);

	dev->resident_module = locate_module();
	return check_software(complaint);
}

/* ---- The processes */

const struct dev_node *dev_tpm_find_node(const struct dev *dev, const char *name)
{
	for (size_t i = 0; name && i < dev->node_count; i++) {
		const struct dev_node *node = &dev->nodes[i];
		struct path tpm = path_format(DEV_TPM_PREFIX "%s", node->name);
		if (dev_has_tpm(dev, node) && strcmp(name, tpm.text) == 0)
			return node;
	}
	return NULL;
}

/* The path is escaped as "Server Addresses" in the D-Bus specification demands. */
static struct path format_bus_address(const struct dev *dev, const struct dev_node *node)
{
	struct path address = { "unix:path=" };

	for (const char *next = dev_path(dev, node, "resident/bus"); *next; next++) {
		if (isalnum((unsigned char)*next) || strchr("-_/.", *next))
			address = path_format("%s%c", address.text, *next);
		else
			address = path_format("%s%%%02x", address.text, (unsigned char)*next);
	}
	return address;
}

void dev_tpm_add_variables(const struct dev *dev, struct dev_token_access *token)
{
	dev_token_add_variable(token, "DBUS_SESSION_BUS_ADDRESS",
	                       format_bus_address(dev, token->node).text);
	dev_token_add_variable(token, "TPM2_PKCS11_STORE",
	                       dev_path(dev, token->node, "resident/tokens"));
	dev_token_add_variable(token, "TPM2_PKCS11_TCTI", MANAGER_TCTI);
	dev_token_add_variable(token, "TPM2TOOLS_TCTI", MANAGER_TCTI);

	/* The module's other backend, FAPI, would open the machine's own TPM. */
	dev_token_add_variable(token, "TPM2_PKCS11_BACKEND", "esysdb");
	dev_token_add_variable(token, "TSS2_FAPICONF", "/dev/null");
	dev_token_add_variable(token, "TSS2_LOG", "all+NONE");
}

static bool is_listening(const char *path)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return false;

	snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
	bool is_connected = connect(fd, (struct sockaddr *)&address, sizeof address) == 0;
	close(fd);
	return is_connected;
}

bool dev_tpm_may_start_manager(const struct dev *dev, const struct dev_node *node)
{
	return is_listening(dev_path(dev, node, "resident/bus")) &&
	       is_listening(dev_path(dev, node, "resident/tpm.ctrl")) &&
	       is_listening(dev_path(dev, node, "resident/tpm"));
}

pid_t dev_tpm_spawn(const struct dev *dev, const struct dev_node *node, enum dev_tpm_part part)
{
	const char *folder = dev_path(dev, node, "resident");
	struct path state = path_format("dir=%s", folder);
	struct path server = path_format("type=unixio,path=%s/tpm", folder);
	struct path control = path_format("%s.ctrl", server.text);
	struct path tcti = path_format("swtpm:path=%s/tpm", folder);
	struct path bus = format_bus_address(dev, node);
	struct path variable = path_format("DBUS_SESSION_BUS_ADDRESS=%s", bus.text);

	/* clang-format off */
	const char *const commands[DEV_TPM_PARTS][12] = {
		[DEV_TPM_SIMULATOR] = { "swtpm", "socket", "--tpm2", "--tpmstate", state.text,
		                        "--server", server.text, "--ctrl", control.text,
		                        "--flags", "not-need-init,startup-clear" },
		[DEV_TPM_BUS]       = { "dbus-daemon", "--session", "--nofork",
		                        "--address", bus.text },
		[DEV_TPM_MANAGER]   = { locate_manager(), "--allow-root", "--session",
		                        "--flush-all", "--tcti", tcti.text },
	};
	/* clang-format on */

	struct child child = {
		.argv = commands[part],
		.variables = (const char *[]){ variable.text, NULL },
		.log = dev_path(dev, node, "resident/log"),
		.orphan_signal = SIGTERM,
	};
	return child_start(&child);
}

enum err dev_tpm_control(const struct dev *dev, const char *verb, const struct dev_node *node,
                         struct complaint *complaint)
{
	struct path request = path_format("%s " DEV_TPM_PREFIX "%s", verb, node->name);
	return control_ask(dev, request.text, NULL, complaint);
}

enum err dev_tpm_start(const struct dev *dev, const struct dev_token_access *token,
                       struct complaint *complaint)
{
	/* A TPM counts each loss of power as a wrong PIN, and swtpm would lock at the third. */
	const char *relax_lockout[] = { "tpm2_dictionarylockout",    "--setup-parameters",
		                        "--max-tries=1000",          "--recovery-time=1",
		                        "--lockout-recovery-time=1", NULL };
	deadline_ms deadline = deadline_in(dev_patience_ms(dev));

	enum err err = check_software(complaint);
	if (err == ERR_OK)
		err = dev_tpm_control(dev, "start", token->node, complaint);
	if (err != ERR_OK)
		return err;

	while (!deadline_passed(deadline)) {
		if (dev_token_run(token, relax_lockout, NULL) == ERR_OK)
			return ERR_OK;
		poll(NULL, 0, LOOK_EVERY_MS);
	}

	return complain(complaint, ERR_TIMEOUT,
	                "the TPM of node %s does not answer; see log and token.log in %s",
	                token->node->name, dev_path(dev, token->node, "resident"));
}

/* ---- The token */

enum err dev_tpm_make_token(const struct dev *dev, const struct dev_token_access *token,
                            struct complaint *complaint)
{
	struct path key = path_join(dev->dir, "demo.key");

	/* clang-format off */
	const char *const steps[][16] = {
		{ "tpm2_ptool", "init" },
		{ "tpm2_ptool", "addtoken", "--pid", "1", "--label", token->label,
		  "--sopin", PROVISIONAL_PIN, "--userpin", PROVISIONAL_PIN },
		{ "tpm2_ptool", "import", "--label", token->label, "--userpin", PROVISIONAL_PIN,
		  "--privkey", key.text, "--algorithm", "ecc",
		  "--key-label", DEV_DEMO_LABEL, "--id", DEV_DEMO_ID_TEXT },
		{ "pkcs11-tool", "--module", token->module, "--token-label", token->label,
		  "--login", "--pin", PROVISIONAL_PIN,
		  "--change-pin", "--new-pin", DEV_PIN_ARGUMENT },
		{ "pkcs11-tool", "--module", token->module, "--token-label", token->label,
		  "--login", "--login-type", "so", "--so-pin", PROVISIONAL_PIN,
		  "--change-pin", "--new-pin", DEV_SO_PIN_ARGUMENT },
	};
	/* clang-format on */

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < sizeof steps / sizeof *steps; i++)
		err = dev_token_run(token, steps[i], complaint);
	return err;
}
