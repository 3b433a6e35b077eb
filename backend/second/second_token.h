/* A node's second token is one that cannot hold the domain keys, such as a TPM or a smart card. It
 * is only logged in to, searched and used, as a key source (backend/token/key_source.h).
 *
 * Its module runs in a child process with an environment of its own. If that process crashes, a
 * call hangs or the token vanishes, the source is out of service until a new process has opened the
 * token, which begins a new generation. Nothing else in the node is affected. The calls in progress
 * return CKR_TOKEN_NOT_PRESENT, as they do if the token has lost its sessions or its login.
 *
 * Callers wait in a queue for the token's sessions (channel_pool.h). CKR_SESSION_COUNT means that
 * this queue is full. The token is then busy, but in good order.
 *
 * Each second token has a thread that starts the process, and starts it again when its recovery
 * (backend/token/recovery.h) says so. A new process disturbs nothing else and includes the milder
 * steps, so it is the only step. The owner of this structure tests the token with a key, because
 * many modules answer all other calls without their device.
 *
 * Once the token has refused the PIN, no run of the node logs in until the PIN's file has been
 * written or touched. That allows one more try, even with the same PIN (login_record.h). */
#pragma once
#include "backend/token/key_source.h"
#include "backend/token/recovery.h"

/* The name of second_token_config.refusal_file in a node's state folder. */
#define SECOND_TOKEN_REFUSAL_FILE "resident-login"

struct second_token;

/* The settings of a second token. second_token_create copies them. */
struct second_token_config {
	/* The module, the token's URI, its PIN and the number of sessions. */
	struct token_config token;

	/* The file with the PIN, or NULL. Without any PIN, a token that needs no login gets none.
	 * The file takes the place of `token.pin`, and is read before each login. After a refusal,
	 * the next login waits until this file has changed. */
	const char *pin_file;

	/* The variables to set for the module, as "NAME=value", with NULL at the end. It may be
	 * NULL. Of this process's variables, the module gets only a few, such as PATH and HOME. */
	const char *const *environment;

	/* The time after which a call counts as hung. */
	int64_t answer_limit_ms;

	/* The file in which a refused PIN is remembered. Only second_token_open accepts NULL. */
	const char *refusal_file;

	/* The callback that is called when the token has come into service or gone out of it. It
	 * must not block, and may be NULL. */
	void (*changed)(void *context);
	void *context;
};

/* Creates the token and starts its thread, without waiting for the token. Returns NULL if memory
 * runs out or the thread cannot be started. */
struct second_token *second_token_create(const struct second_token_config *config);

/* Opens the token once, for a command, and waits until it has logged in. The token is not reopened
 * after a failure. The caller frees `*out` with second_token_destroy, which also ends the thread.
 * Returns ERR_CONFIG for a wrong setting or PIN, and otherwise the errors of module_open. */
enum err second_token_open(const struct second_token_config *config, struct second_token **out,
                           struct complaint *complaint);

/* Takes the token out of service for good, ends the child process, and makes all calls in progress
 * return. Accepts NULL. */
void second_token_stop(struct second_token *token);

/* Stops and frees the token. No other thread may be using it. Accepts NULL. */
void second_token_destroy(struct second_token *token);

/* Returns the token as a key source, which is valid as long as the token. */
struct key_source *second_token_source(struct second_token *token);

/* Counts a failure of the token, takes it out of service and opens it in a new process, unless
 * `generation` has ended already. `why` is the reason for the log. It does not block. */
void second_token_restart(struct second_token *token, uint64_t generation, const char *why);

/* Works like second_token_restart for a module whose list of objects may be outdated. That counts
 * as no failure. */
void second_token_reload(struct second_token *token, uint64_t generation, const char *why);

/* Reports that the token has failed a test in `generation` with `rv`. It stays open until its
 * recovery asks for a new process, so that a key which works can still be attached. */
void second_token_fail(struct second_token *token, uint64_t generation, CK_RV rv);

/* Reports that a call has failed for an unknown reason, so that a test becomes due. */
void second_token_suspect(struct second_token *token);

/* Reports that the token has passed a test in `generation`, which ends its recovery. */
void second_token_confirm(struct second_token *token, uint64_t generation);

/* Returns a copy of the state of the token's recovery. */
struct token_recovery second_token_get_recovery(struct second_token *token);

enum second_check {
	/* A check of the slot, the login and tpm2-pkcs11's store, which that module reads only when
	 * it is initialised. It adds nothing to an HSM's log. */
	SECOND_CHECK_SLOT,

	/* The same check, and a request for random bytes if the token has them. */
	SECOND_CHECK_DEVICE,
};

/* Restarts the token if it fails `check`. A token that passes may still have lost its device. */
void second_token_check(struct second_token *token, enum second_check check);

/* Makes sure that later searches show the token as it is now, by SECOND_CHECK_DEVICE. If the token
 * is out of service then, it waits for one attempt to open it, but no longer than
 * `answer_limit_ms`. */
void second_token_refresh(struct second_token *token);

/* Copies to `out` why the token is out of service, and what to do. After a failure, the text stays
 * until second_token_confirm. */
void second_token_explain(struct second_token *token, struct complaint *out);

/* Returns true if the arguments of main() show that this process is a second token's child. main()
 * must then return the result of second_token_serve. */
bool second_token_is_worker(int argc, char *const argv[]);
int second_token_serve(void);
