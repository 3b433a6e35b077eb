/* The login state, which all sessions of the application share (PKCS#11, section 5.6: "an
 * application's sessions … all have the same login state").
 *
 * The library does not keep the PIN. A member (a node of the cluster) checks the PIN and returns a
 * ticket, which proves the login to every member. The library sends the ticket with each later
 * request.
 *
 * All functions except login_init and login_finish are thread-safe. */
#pragma once
#include "common/base/secret.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest ticket (a member's proof of a login) that the library accepts, in bytes. */
#define TICKET_SIZE_MAX 256

struct login {
	/* Guards all other fields. */
	pthread_mutex_t lock;

	/* The role that is logged in: the user, the SO, or ROLE_NONE. */
	Craton__Role role;

	/* The proof of the login, which is sent with each request. It is NULL if the application is
	 * not logged in. */
	struct secret *ticket;

	/* The log index at which the ticket was issued. A member that has applied less of the log
	 * may not recognise the ticket. */
	uint64_t index;

	/* The number of logins that have ended so far. Comparing two readings shows whether there
	 * was a logout between them. */
	unsigned ends;
};

/* A copy of the login's ticket, for use in one request. The caller wipes `data` afterwards. */
struct ticket_copy {
	uint8_t data[TICKET_SIZE_MAX];

	/* The ticket's length in bytes, or 0 if the application is not logged in. */
	size_t size;

	/* The log index at which the ticket was issued. */
	uint64_t index;
};

/* Initialises `login`, which must be all zeros, to the logged-out state. */
void login_init(struct login *login);

/* Wipes the ticket and frees the resources of `login`. */
void login_finish(struct login *login);

/* Returns the role that is logged in: the user, the SO, or ROLE_NONE. */
Craton__Role login_role(struct login *login);

/* Copies the current ticket (the proof of the login) to `copy`, which the caller wipes after use.
 * copy->size is 0 if the application is not logged in. */
void login_copy(struct login *login, struct ticket_copy *copy);

/* Records a login as `role` that a member has accepted, and stores a copy of `ticket`. `index` is
 * the log index of the member's reply.
 *
 * Returns CKR_USER_ALREADY_LOGGED_IN or CKR_USER_ANOTHER_ALREADY_LOGGED_IN if another thread has
 * logged in first. Returns CKR_DEVICE_ERROR if `ticket` is empty or too long, and CKR_HOST_MEMORY
 * if memory runs out. */
CK_RV login_begin(struct login *login, Craton__Role role, const ProtobufCBinaryData *ticket,
                  uint64_t index);

/* Returns true if the login has a ticket that differs from `dead`, the ticket that a member has
 * just rejected. Another thread has then logged in again, and the request can be retried. */
bool login_has_another(struct login *login, const struct ticket_copy *dead);

/* Returns the number of logins that have ended so far. A caller compares two results to learn
 * whether there was a logout between them. */
unsigned login_ends(struct login *login);

/* Checks that a key with CKA_PRIVATE may still be used. `ends` is the result of login_ends from the
 * time when the key's handle was looked up. Returns CKR_USER_NOT_LOGGED_IN if the user is not
 * logged in, and CKR_KEY_HANDLE_INVALID if the user has logged out and in again since. */
CK_RV login_check_key(struct login *login, unsigned ends);

/* Ends the login and wipes its ticket. Returns false if the application was not logged in. */
bool login_end(struct login *login);

/* Ends the login only if its ticket is still `dead`, the ticket that a member has rejected. So a
 * newer login by another thread is not affected. Returns true if the function ended the login. */
bool login_end_of(struct login *login, const struct ticket_copy *dead);

/* Checks whether an existing login prevents C_Login as `role`. Returns CKR_USER_ALREADY_LOGGED_IN
 * if that role is logged in, CKR_USER_ANOTHER_ALREADY_LOGGED_IN if the other role is, and otherwise
 * CKR_OK. */
CK_RV login_conflict(struct login *login, Craton__Role role);
