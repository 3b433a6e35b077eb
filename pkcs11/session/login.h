/* The login state, which all sessions of the application share (PKCS#11 5.6: "an application's
 * sessions … all have the same login state"). */
#pragma once
#include "common/base/secret.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TICKET_SIZE_MAX 256 /* bytes */

struct login {
	pthread_mutex_t lock;
	Craton__Role role;
	struct secret *ticket; /* NULL: no user is logged in */
	/* log index at which the ticket was issued: a member that has applied less does not know
	 * the ticket */
	uint64_t index;
	unsigned ends; /* number of logins that have ended */
	/* a call of this application is changing a PIN: the ticket may become invalid, and the
	 * reply has a new one */
	bool is_changing;
	/* number of the login (ends + 1) that gets the new ticket; 0: no user was logged in */
	unsigned changing;
	pthread_cond_t changed; /* the PIN change has ended */
};
/* A copy of the ticket for one call; the caller wipes it. */
struct ticket_copy {
	uint8_t data[TICKET_SIZE_MAX];
	size_t size;
	uint64_t index;
};

void login_init(struct login *login);
void login_finish(struct login *login); /* wipes the ticket */
Craton__Role login_role(struct login *login);
void login_copy(struct login *login, struct ticket_copy *copy);
/* Stores a login that a member has accepted. CKR_USER_ALREADY_LOGGED_IN,
 * CKR_USER_ANOTHER_ALREADY_LOGGED_IN: another thread has logged in first. CKR_DEVICE_ERROR:
 * `ticket` is empty or too long. CKR_HOST_MEMORY. */
CK_RV login_begin(struct login *login, Craton__Role role, const ProtobufCBinaryData *ticket,
                  uint64_t index);
/* Begin and end of a PIN change by this application. A second PIN change waits until the first has
 * ended. */
void login_change_begin(struct login *login);
void login_change_end(struct login *login);
/* During a PIN change: stores the new ticket, unless the login that was active when the change
 * began has ended. */
void login_renew(struct login *login, const ProtobufCBinaryData *ticket, uint64_t index);
/* Whether the login now has another ticket than `dead`, which a member has rejected. Waits until a
 * running PIN change has ended. */
bool login_has_another(struct login *login, const struct ticket_copy *dead);
unsigned login_ends(struct login *login); /* number of logins that have ended */
/* Whether a private key may still be used whose handle was looked up when login_ends was `ends`.
 * CKR_USER_NOT_LOGGED_IN; CKR_KEY_HANDLE_INVALID if the user has logged out and in again since. */
CK_RV login_check_key(struct login *login, unsigned ends);
/* Ends the login. False if no user was logged in. */
bool login_end(struct login *login);
/* The same, but only if the login still has the ticket `dead`, which a member has rejected. */
bool login_end_of(struct login *login, const struct ticket_copy *dead);
/* Return code of C_Login for `role` if a user is logged in already; CKR_OK if none is. */
CK_RV login_conflict(struct login *login, Craton__Role role);
