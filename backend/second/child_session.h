/* One session of the second token, in the child process. One thread answers the requests of the
 * session's channel. */
#pragma once
#include "backend/second/channel.h"
#include "backend/second/child_login.h"
#include "backend/second/sign_ahead.h"
#include "backend/second/tpm_keys.h"
#include "backend/second/tpm_store.h"
#include "backend/token/module.h"

/* The state that the sessions share. Only `login` and `tpm_keys` change while they serve. */
struct child_token {
	struct module module;
	struct tpm_store store;
	struct child_login login;
	size_t session_count;

	/* True if a session's state shows the login, and if C_GenerateRandom works. */
	bool shows_login, has_random;

	/* A session reads this lock during a request, and writes it to log out and in again. */
	pthread_rwlock_t login_lock;

	/* True if the module is tpm2-pkcs11, and has accepted a PIN or needs none. */
	bool is_tpm;
	struct tpm_keys tpm_keys;
};

struct child_session {
	struct child_token *token;
	struct token_channel channel;
	CK_SESSION_HANDLE handle;
	struct sign_ahead ahead;
	pthread_t thread;
};

/* Opens a session, and logs in there if the token needs that. It prefers a read-only session, in
 * which the token itself refuses to change a stored object. */
CK_RV child_session_open(struct child_token *token, CK_SESSION_HANDLE *out);

/* Finds out which health checks work on `token`. The user has just logged in. */
void child_session_choose_checks(struct child_token *token, CK_SESSION_HANDLE session);

/* Gets rid of an operation that the token has kept after an error. The last session stays open,
 * because closing it would end the login. Returns false if there is no new session. */
bool child_session_replace(struct child_session *session);

/* Checks that the session has its login, and that the device answers. */
CK_RV child_session_check_token(const struct child_session *session);

/* Performs `operation` once, and appends the result to `out`. */
CK_RV child_session_operate(const struct child_session *session, CK_OBJECT_HANDLE key,
                            const struct source_operation *operation, struct buf *out);

/* Answers requests until the channel closes. `argument` is the struct child_session. */
void *child_session_serve(void *argument);
