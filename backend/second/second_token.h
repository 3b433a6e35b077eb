/* A node's second token is one that cannot hold the domain keys, such as a TPM or a smart card. It
 * is only logged in to, searched and used, as a key source (backend/token/key_source.h).
 *
 * Its module runs in a child process with an environment of its own. If that process crashes, a
 * call hangs or the token vanishes, the source is out of service until a new process has opened the
 * token, which begins a new generation. Nothing else in the node is affected, and no function of
 * the source blocks for much longer than `answer_limit_ms` once the token has its call.
 *
 * A thread of this module starts the process, and starts it again with a growing pause. A PIN that
 * the token has refused is never sent again, not even by a later run of the node. */
#pragma once
#include "backend/token/key_source.h"

struct second_token;

/* The settings of a second token. second_token_create copies them. */
struct second_token_config {
	/* The module, the token's URI, its PIN and the number of sessions. */
	struct token_config token;

	/* The variables to set for the module, as "NAME=value", with NULL at the end. */
	const char *const *environment;

	/* The time after which a call counts as hung. */
	int64_t answer_limit_ms;

	/* The file in which a refused PIN is remembered. */
	const char *refusal_file;

	/* The callback that is called when the token has come into service or gone out of it. It
	 * must not block. */
	void (*changed)(void *context);
	void *context;
};

/* Creates the token and starts its thread, without waiting for the token. Returns NULL if memory
 * runs out or the thread cannot be started. */
struct second_token *second_token_create(const struct second_token_config *config);

/* Takes the token out of service for good, ends the child process, and makes all calls in progress
 * return. Accepts NULL. */
void second_token_stop(struct second_token *token);

/* Stops and frees the token. No other thread may be using it. Accepts NULL. */
void second_token_destroy(struct second_token *token);

/* Returns the token as a key source, which is valid as long as the token. */
struct key_source *second_token_source(struct second_token *token);

/* Takes the token out of service and opens it in a new process, unless `generation` has ended
 * already. `why` is the reason for the log. It does not block. */
void second_token_restart(struct second_token *token, uint64_t generation, const char *why);

/* Makes sure that later searches show the token as it is now. Some modules, such as tpm2-pkcs11,
 * read the token's objects only when they are initialised, and answer searches from memory even
 * after the device has vanished. If the token has changed in that way, this call restarts it. It
 * blocks until that is done or has failed. */
void second_token_refresh(struct second_token *token);

/* Copies to `out` why the token is out of service, and what to do. The text is empty while the
 * token serves. */
void second_token_explain(struct second_token *token, struct complaint *out);
