/* The logins of the second token's child process.
 *
 * By the standard, one login counts for all sessions of a process. NetHSM's module needs one in
 * each session, although each session shows the user's state. So the child also sends the accepted
 * PIN on its next session. A standard token then answers that the user is logged in already,
 * without looking at the PIN, and gets no further login. */
#pragma once
#include "backend/second/protocol.h"
#include "backend/token/module.h"

/* The exit codes of a child whose login on a further session has failed. The node records that
 * login as refused or as unanswered (login_record.h). */
#define CHILD_EXIT_PIN_REFUSED 113
#define CHILD_EXIT_PIN_UNANSWERED 114

struct child_login {
	/* The lock guards `pin`, so that a PIN which has become wrong is sent only once. */
	pthread_mutex_t lock;

	/* The accepted PIN, or NULL if a further session needs no login. */
	struct secret *pin;

	/* True once a further session has accepted a login of its own. */
	_Atomic bool is_per_session;
};

/* Sends `pin`, or NULL for a keypad, and describes the result in `step`. */
void child_login_send(const struct module *module, CK_SESSION_HANDLE session,
                      const struct secret *pin, struct child_step *step);

/* Logs in on the new `session` if that may be necessary. Returns the token's code if the token has
 * not looked at the PIN. The process exits if the token may have counted a wrong PIN. */
CK_RV child_login_extend(struct child_login *login, const struct module *module,
                         CK_SESSION_HANDLE session);
