/* The nodes' tokens, made through the PKCS#11 module itself with pkcs11-tool, so that any
 * module will do; NSS's with certutil. PINs travel in the environment, never on a command line. */
#include "common/base/path.h"
#include "common/base/secret.h"
#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/spawn.h"
#include <string.h>
#include <unistd.h>

#define PIN_SIZE_MAX 255

static enum err load_pin(const char *path, const char *name, char *pair, size_t size,
                         struct complaint *complaint)
{
	struct secret *secret = NULL;
	enum err err = secret_load(path, NULL, NULL, 1, PIN_SIZE_MAX, &secret, complaint);
	if (err == ERR_OK)
		snprintf(pair, size, "%s=%.*s", name, (int)secret->size,
		         (const char *)secret->data);
	secret_destroy(secret);
	return err;
}

/* `out` as in struct spawn. certutil reads its PIN from the file. */
static enum err run_tool(const struct dev *dev, const struct dev_node *node,
                         const char *const *argv, int out, struct complaint *complaint)
{
	char so_pin[PIN_SIZE_MAX + 32], pin[PIN_SIZE_MAX + 32]; /* "NAME=value" */
	const char *pairs[] = { so_pin, pin, dev_node_environment(dev, node), NULL };
	struct spawn spawn = { .argv = argv,
		               .environment = dev_has_nss(node) ? pairs + 2 : pairs,
		               .in = -1,
		               .out = out,
		               .log = dev_path(dev, node, "token.log") };
	enum err err = load_pin(dev_path(dev, node, "token.so-pin"), "CRATON_TOKEN_SO_PIN", so_pin,
	                        sizeof so_pin, complaint);
	if (err == ERR_OK)
		err = load_pin(dev_path(dev, node, "token.pin"), "CRATON_TOKEN_PIN", pin,
		               sizeof pin, complaint);
	if (err == ERR_OK)
		err = spawn_run(&spawn, path_format("the token of node %s", node->name).text,
		                complaint);
	secret_wipe(so_pin, sizeof so_pin);
	secret_wipe(pin, sizeof pin);
	return err;
}

/* "Slot 1 (0x1): ..." then "  token state:   uninitialized": the index of the first such slot. */
static bool find_empty(FILE *list, char index[16])
{
	char line[256];
	bool has_slot = false;
	while (fgets(line, sizeof line, list)) {
		has_slot |= sscanf(line, "Slot %15[0-9]", index) == 1;
		if (strstr(line, "uninitialized"))
			return has_slot;
	}
	return false;
}

static enum err find_slot(const struct dev *dev, const struct dev_node *node, char index[16],
                          struct complaint *complaint)
{
	const char *argv[] = { "pkcs11-tool", "--module", dev->module, "--list-slots", NULL };
	FILE *list = tmpfile();
	if (!list)
		return ERR_IO;
	enum err err = run_tool(dev, node, argv, fileno(list), complaint);
	if (err == ERR_OK && lseek(fileno(list), 0, SEEK_END) <= 0)
		err = complain(complaint, ERR_IO, "pkcs11-tool listed no slots of %s", dev->module);
	if (err == ERR_OK && (fseek(list, 0, SEEK_SET) != 0 || !find_empty(list, index)))
		err = complain(complaint, ERR_NOT_FOUND,
		               "%s has no uninitialised token for node %s", dev->module,
		               node->name);
	fclose(list);
	return err;
}

static enum err make_token(const struct dev *dev, const struct dev_node *node,
                           struct complaint *complaint)
{
	char index[16], label[64];
	snprintf(label, sizeof label, "craton-%s", node->name);
	const char *init_token[] = {
		"pkcs11-tool", "--module", dev->module, "--init-token", "--slot-index",
		index,         "--label",  label,       "--so-pin",     "env:CRATON_TOKEN_SO_PIN",
		NULL
	};
	const char *init_pin[] = { "pkcs11-tool",
		                   "--module",
		                   dev->module,
		                   "--token-label",
		                   label,
		                   "--login",
		                   "--login-type",
		                   "so",
		                   "--so-pin",
		                   "env:CRATON_TOKEN_SO_PIN",
		                   "--init-pin",
		                   "--new-pin",
		                   "env:CRATON_TOKEN_PIN",
		                   NULL };
	enum err err = find_slot(dev, node, index, complaint);
	if (err == ERR_OK)
		err = run_tool(dev, node, init_token, -1, complaint);
	return err == ERR_OK ? run_tool(dev, node, init_pin, -1, complaint) : err;
}

enum err dev_make_token(const struct dev *dev, const struct dev_node *node,
                        struct complaint *complaint)
{
	struct path database = path_format("sql:%s", dev_path(dev, node, "tokens"));
	const char *certutil[] = { "certutil",    "-N", "-d",
		                   database.text, "-f", dev_path(dev, node, "token.pin"),
		                   NULL };
	return dev_has_nss(node) ? run_tool(dev, node, certutil, -1, complaint)
	                         : make_token(dev, node, complaint);
}
