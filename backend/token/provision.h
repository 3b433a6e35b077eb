/* Calls that prepare a token for a node, or maintain it: listing tokens, initialising a token, and
 * changing the user PIN. They run in a worker process (backend/worker/worker.h), so that a crash of
 * the vendor's module does not end the command. */
#pragma once
#include "backend/token/module.h"
#include "common/token/choice.h"

/* The maximum number of tokens in a module that these functions can handle. */
#define PROVISION_TOKENS_MAX 256

/* The initialised tokens of one module. */
struct token_list {
	struct token_entry entries[PROVISION_TOKENS_MAX];
	size_t count;
};

/* Loads the module that `config` names, and adds its initialised tokens to the empty `list`.
 * Returns ERR_TOO_BIG if the module has more than PROVISION_TOKENS_MAX tokens. */
enum err provision_list_tokens(const struct token_config *config, struct token_list *list,
                               struct complaint *complaint);

/* Initialises a token with the label `name`, the SO PIN `so_pin` and the user PIN `config->pin`. It
 * takes the first token that is uninitialised, or that has this label but no user PIN yet. Returns
 * ERR_TOKEN if there is no such token, or if the token fails, and ERR_IO if its disk does. */
enum err provision_create_token(const struct token_config *config, const char *name,
                                const struct secret *so_pin, struct complaint *complaint);

/* Changes the token's user PIN from `pin` to `new_pin` with C_SetPIN. Returns ERR_TOKEN or
 * ERR_NO_MEMORY if the token has not accepted the change, and ERR_IO if it has not stored it. */
enum err provision_change_pin(const struct module *module, CK_SESSION_HANDLE session,
                              const struct secret *pin, const struct secret *new_pin,
                              struct complaint *complaint);

/* Closes a session that module_session has opened. */
void provision_close_session(const struct module *module, CK_SESSION_HANDLE session);
