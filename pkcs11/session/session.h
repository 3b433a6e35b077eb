/* Sessions. They exist only in the library: ten thousand open sessions cost the nodes nothing, and
 * the loss of a node ends no session. Only with recovery.mode = basic does the loss of all members
 * at once end all sessions and the login. */
#pragma once
#include "pkcs11/session/library.h"
#include "common/base/crypto/digest.h"
#include <stdalign.h>
#include <stdatomic.h>

/* The reply to a C_GetAttributeValue or C_WrapKey call that passed no output buffer and so got only
 * lengths. The next call usually fetches the values, and gets them from this reply. */
struct kept_reply {
	Craton__Reply *reply; /* NULL: none */
	/* the object whose attributes are in the reply, as it was then; holds a reference; NULL:
	 * none */
	struct object *object;
	uint8_t request_digest[SHA256_SIZE]; /* of the keys and mechanism of the C_WrapKey call */
	int64_t kept_at_ms;
};

struct session {
	atomic_uint references;
	atomic_bool is_closed;
	CK_SESSION_HANDLE handle;
	struct library *library;
	bool is_writable;
	atomic_bool has_objects;    /* session objects were created in it */
	atomic_bool has_stale_pins; /* its operations may hold PINs of a login that has ended */
	/* login_ends when the request for new objects was sent (objects.c) */
	unsigned login_ends_before;
	uint32_t loaded_at; /* of that request (ha/request.h) */
	/* held during a call: concurrent calls in one session run one after the other */
	pthread_mutex_t lock;
	struct kept_reply kept;
	struct operations *operations; /* in `memory` */
	alignas(max_align_t) unsigned char memory[];
};

CK_RV session_open(struct library *library, bool is_writable, CK_SESSION_HANDLE *handle);
/* CKR_SESSION_HANDLE_INVALID */
CK_RV session_close(struct library *library, CK_SESSION_HANDLE handle);
void sessions_close_all(struct library *library);
/* False once the application has closed the session, or a loss of all members has ended it. The
 * caller holds sessions_lock. */
bool session_is_open_locked(const struct session *session);
/* The number of open sessions, and how many of them are read-only. */
void sessions_count(struct library *library, size_t *count, size_t *read_only);

/* Begins a call of a function that takes a session: passes the gate and locks the session. Frees
 * the reply that an earlier call has stored (session_keep_reply), except in the functions that use
 * it. CKR_SESSION_HANDLE_INVALID, and the errors of gate_enter. */
CK_RV session_enter(CK_SESSION_HANDLE handle, struct session **out);
/* C_GetAttributeValue, C_WrapKey* */
CK_RV session_enter_with_reply(CK_SESSION_HANDLE handle, struct session **out);
/* Ends the call. Returns `rv`, so that a function can end with `return session_leave(…)`. */
CK_RV session_leave(struct session *session, CK_RV rv);
/* Stores a reply for the next call in the session, which must follow within a second. Takes over
 * `reply`. `object` may be NULL. */
void session_keep_reply(struct session *session, struct object *object, Craton__Reply *reply);
/* Whether the session has a stored reply that is not too old. */
bool session_has_reply(const struct session *session);
/* Removes the stored reply from the session. Returns it if `is_wanted` (it is the caller's then),
 * else frees it and returns NULL. */
Craton__Reply *session_take_reply(struct session *session, bool is_wanted);

/* Ends the login, and with it the handles of private objects. The caller holds sessions_lock, which
 * C_Login takes too, so that no handle of the next login is removed. False if no user was logged
 * in. The PINs of context-specific logins stay: the caller must also end all sessions or call
 * sessions_wipe_pins. */
bool library_logout(struct library *library);
/* Ends the login if it still has the ticket `dead`, and wipes the PINs of context-specific logins.
 * Takes sessions_lock itself. */
void library_logout_of(struct library *library, const struct ticket_copy *dead);
/* Wipes the PINs of context-specific logins in all sessions. A session that is busy with a call
 * wipes its PINs at the end of the call. */
void sessions_wipe_pins(struct library *library);

/* The object with this handle; the caller releases it (object_release). NULL if there is none, or
 * if it is private and CKU_USER is not logged in. */
struct object *session_object(struct session *session, CK_OBJECT_HANDLE handle);
/* CKR_SESSION_READ_ONLY for a token object in a read-only session. */
CK_RV session_may_write(const struct session *session, const struct object *object);
