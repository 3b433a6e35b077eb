/* One session of the second token, in the child process. One thread answers the requests of the
 * session's channel. */
#pragma once
#include "backend/second/channel.h"
#include "backend/second/tpm_store.h"
#include "backend/token/module.h"

/* The state that the sessions share. It does not change while they serve. */
struct child_token {
	struct module module;
	struct tpm_store store;
	size_t session_count;

	/* True if a session's state shows the login, and if C_GenerateRandom works. */
	bool shows_login, has_random;
};

struct child_session {
	const struct child_token *token;
	struct token_channel channel;
	CK_SESSION_HANDLE handle;
	pthread_t thread;
};

/* Opens a read-only session, in which the token itself refuses to change a stored object. */
CK_RV child_session_open(const struct child_token *token, CK_SESSION_HANDLE *out);

/* Finds out which health checks work on `token`. The user has just logged in. */
void child_session_choose_checks(struct child_token *token, CK_SESSION_HANDLE session);

/* Answers requests until the channel closes. `argument` is the struct child_session. */
void *child_session_serve(void *argument);
