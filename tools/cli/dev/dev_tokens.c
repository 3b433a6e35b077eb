/* The nodes' tokens, made through the PKCS#11 module itself with pkcs11-tool, so that any
 * module will do; NSS's with certutil. PINs travel in the environment, never on a command line. */
#include "tools/cli/dev/dev_tokens.h"
#include "common/base/pin/pin_input.h"
#include "common/base/secret.h"
#include "tools/cli/dev/dev_tool.h"
#include <assert.h>
#include <string.h>
#include <unistd.h>

static enum err load_pin(const char *path, const char *name, char *pair, size_t size,
                         struct complaint *complaint)
{
	struct secret *secret = NULL;
	enum err err = pin_input_read(&(struct pin_input){ .file = path, .form = PIN_FORM_EXACT },
	                              &secret, complaint);
	if (err == ERR_OK)
		snprintf(pair, size, "%s=%.*s", name, (int)secret->size,
		         (const char *)secret->data);
	secret_destroy(secret);
	return err;
}

void dev_token_add_variable(struct dev_token_access *token, const char *name, const char *value)
{
	assert(token->variable_count < DEV_VARIABLES_MAX);
	token->variables[token->variable_count++] = path_format("%s=%s", name, value);
}

/* `out` becomes the tool's stdout. With -1, that goes to the log. */
static enum err run_tool(const struct dev_token_access *token, const char *const *argv, int out,
                         struct complaint *complaint)
{
	char so_pin[PIN_SIZE_MAX + 32], pin[PIN_SIZE_MAX + 32]; /* "NAME=value" */
	const char *pairs[2 + DEV_VARIABLES_MAX + 1] = { so_pin, pin };
	for (size_t i = 0; i < token->variable_count; i++)
		pairs[2 + i] = token->variables[i].text;

	/* Only pkcs11-tool takes PINs from the environment. */
	bool takes_pins = strcmp(argv[0], "pkcs11-tool") == 0;
	struct path log = path_format("%s.log", token->stem.text);
	struct child child = { .argv = argv,
		               .variables = takes_pins ? pairs : pairs + 2,
		               CHILD_FDS(-1, out),
		               .log = log.text };

	enum err err = load_pin(path_format("%s.so-pin", token->stem.text).text,
	                        "CRATON_TOKEN_SO_PIN", so_pin, sizeof so_pin, complaint);
	if (err == ERR_OK)
		err = load_pin(path_format("%s.pin", token->stem.text).text, "CRATON_TOKEN_PIN",
		               pin, sizeof pin, complaint);
	if (err == ERR_OK)
		err = dev_tool_wait(&child, child_start(&child),
		                    path_format("the token of node %s", token->node->name).text,
		                    complaint);

	secret_wipe(so_pin, sizeof so_pin);
	secret_wipe(pin, sizeof pin);
	return err;
}

enum err dev_token_run(const struct dev_token_access *token, const char *const *argv,
                       struct complaint *complaint)
{
	return run_tool(token, argv, -1, complaint);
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

static enum err find_slot(const struct dev_token_access *token, char index[16],
                          struct complaint *complaint)
{
	const char *argv[] = { "pkcs11-tool", "--module", token->module, "--list-slots", NULL };
	FILE *list = tmpfile();
	if (!list)
		return ERR_IO;
	enum err err = run_tool(token, argv, fileno(list), complaint);
	if (err == ERR_OK && lseek(fileno(list), 0, SEEK_END) <= 0)
		err = complain(complaint, ERR_IO, "pkcs11-tool listed no slots of %s",
		               token->module);
	if (err == ERR_OK && (fseek(list, 0, SEEK_SET) != 0 || !find_empty(list, index)))
		err = complain(complaint, ERR_NOT_FOUND,
		               "%s has no uninitialised token for node %s", token->module,
		               token->node->name);
	fclose(list);
	return err;
}

enum err dev_token_initialise(const struct dev_token_access *token, struct complaint *complaint)
{
	char index[16];
	const char *init_token[] = {
		"pkcs11-tool", "--module", token->module, "--init-token", "--slot-index",
		index,         "--label",  token->label,  "--so-pin",     DEV_SO_PIN_ARGUMENT,
		NULL
	};
	const char *init_pin[] = { "pkcs11-tool",       "--module",   token->module,
		                   "--token-label",     token->label, "--login",
		                   "--login-type",      "so",         "--so-pin",
		                   DEV_SO_PIN_ARGUMENT, "--init-pin", "--new-pin",
		                   DEV_PIN_ARGUMENT,    NULL };
	enum err err = find_slot(token, index, complaint);
	if (err == ERR_OK)
		err = run_tool(token, init_token, -1, complaint);
	return err == ERR_OK ? run_tool(token, init_pin, -1, complaint) : err;
}

enum err dev_make_token(const struct dev *dev, const struct dev_node *node,
                        struct complaint *complaint)
{
	struct dev_token_access token = {
		.node = node,
		.module = dev->module,
		.stem = path_join(dev_path(dev, NULL, node->name), "token"),
	};
	snprintf(token.label, sizeof token.label, "craton-%s", node->name);

	const char *variable = dev_node_environment(dev, node);
	if (variable)
		token.variables[token.variable_count++] = path_format("%s", variable);
	if (!dev_has_nss(node))
		return dev_token_initialise(&token, complaint);

	struct path database = path_format("sql:%s", dev_path(dev, node, "tokens"));
	const char *certutil[] = { "certutil",    "-N", "-d",
		                   database.text, "-f", dev_path(dev, node, "token.pin"),
		                   NULL };
	return dev_token_run(&token, certutil, complaint);
}
