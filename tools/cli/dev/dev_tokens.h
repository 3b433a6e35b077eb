/* Runs the programs that set up the tokens of a dev cluster. */
#pragma once
#include "common/base/path.h"
#include "tools/cli/dev/dev.h"

#define DEV_VARIABLES_MAX 8

/* The arguments by which pkcs11-tool takes a token's PINs from the environment. */
#define DEV_PIN_ARGUMENT "env:CRATON_TOKEN_PIN"
#define DEV_SO_PIN_ARGUMENT "env:CRATON_TOKEN_SO_PIN"

/* All that a program needs to reach a node's own token, or its second one. */
struct dev_token_access {
	const struct dev_node *node;
	const char *module;
	char label[64];

	/* The PINs are in STEM.pin and STEM.so-pin, and the programs' output goes to STEM.log. */
	struct path stem;

	/* The module's variables, as "NAME=value". */
	struct path variables[DEV_VARIABLES_MAX];
	size_t variable_count;
};

void dev_token_add_variable(struct dev_token_access *token, const char *name, const char *value);

/* Runs a program with the token's variables, and waits for it. pkcs11-tool also gets the PINs. */
enum err dev_token_run(const struct dev_token_access *token, const char *const *argv,
                       struct complaint *complaint);

/* Gives the module's first uninitialised token the label and the PINs. */
enum err dev_token_initialise(const struct dev_token_access *token, struct complaint *complaint);
