/* Calls that prepare a token for a node, or maintain it: listing, initialising, and changing the
 * user PIN. They run in a worker. */
#pragma once
#include "backend/token/module.h"

#define PROVISION_TOKENS_MAX 256

struct token_entry {
	char label[33], serial[17], model[17];
	bool has_pin;
};
struct token_list {
	struct token_entry entries[PROVISION_TOKENS_MAX];
	size_t count;
};

/* Adds the module's initialised tokens to an empty list. ERR_TOO_BIG: it has more than
 * PROVISION_TOKENS_MAX. */
enum err provision_list_tokens(const struct token_config *config, struct token_list *list,
                               struct complaint *complaint);
/* Initialises the first free token, or the one with this label that has no user PIN yet. Its user
 * PIN becomes config->pin. */
enum err provision_create_token(const struct token_config *config, const char *name,
                                const struct secret *so_pin, struct complaint *complaint);
/* ERR_TOKEN or ERR_NO_MEMORY: the PIN has not changed. */
enum err provision_change_pin(const struct module *module, CK_SESSION_HANDLE session,
                              const struct secret *pin, const struct secret *new_pin,
                              struct complaint *complaint);
/* Closes a session of module_session. */
void provision_close_session(const struct module *module, CK_SESSION_HANDLE session);
