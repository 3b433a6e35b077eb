/* PKCS#11 sessions. They exist only in the library, and the cluster's nodes know nothing of them.
 * So ten thousand open sessions cost the nodes nothing, and the loss of a node ends no session.
 * There is one exception. With `[recovery] mode = basic` in craton.conf, losing all members (nodes)
 * at once closes all sessions and ends the login.
 *
 * A PKCS#11 function that takes a session handle begins with session_enter, which locks the
 * session, and ends with session_leave. */
#pragma once
#include "pkcs11/session/library.h"
#include "common/base/crypto/digest.h"
#include "tools/keys/interface.h"
#include <stdalign.h>
#include <stdatomic.h>

/* A member's reply that a session keeps for its next call. Applications usually call
 * C_GetAttributeValue and C_WrapKey twice: first without an output buffer to get the lengths, and
 * then to get the values. The second call is served from the kept reply, without a request. */
struct kept_reply {
	/* The kept reply, which the session owns, or NULL if no reply is kept. */
	Craton__Reply *reply;

	/* The version of the object whose attributes the reply contains. The session holds a
	 * reference to it. It is NULL if no reply of C_GetAttributeValue is kept. */
	struct object *object;

	/* A hash of the keys and the mechanism of the C_WrapKey call that got the reply. The next
	 * call uses the reply only if its own hash is equal. */
	uint8_t request_digest[SHA256_SIZE];

	/* The time at which the reply was stored. The reply expires one second later. */
	int64_t kept_at_ms;
};

struct session {
	/* The reference count. The library's table of sessions holds one reference, and so does
	 * each running call. */
	atomic_uint references;

	/* True once the session has been closed. A call that is still running in it completes
	 * normally. */
	atomic_bool is_closed;

	CK_SESSION_HANDLE handle;
	struct library *library;

	/* True if the session was opened with CKF_RW_SESSION. */
	bool is_writable;

	/* True if session objects have been created in this session, so that closing it must
	 * destroy them. */
	atomic_bool has_objects;

	/* True if the user has logged out and the session's operations may still hold PINs of
	 * context-specific logins. The thread that next releases `lock` wipes these PINs. */
	atomic_bool has_stale_pins;

	/* The value of login_ends() when the session last sent a request that creates objects. If
	 * it has changed when the reply arrives, the handles of new private objects are made
	 * invalid at once. */
	unsigned login_ends_before;

	/* The bit of the member that has the session's most recently created session key loaded in
	 * its token, or 0. It is a copy of request.loaded_at (ha/request.h). */
	uint32_t loaded_at;

	/* Held for the duration of each call, so that concurrent calls in one session run one after
	 * the other. */
	pthread_mutex_t lock;

	struct kept_reply kept;

	/* Reply.exposure of the latest session_send, for the vendor function get_exposure. */
	CK_ULONG exposure;

	/* The names from the vendor function set_kmip_client. They are empty in a new session. */
	char kmip_client[CK_CRATON_KMIP_NAME_MAX + 1], kmip_group[CK_CRATON_KMIP_NAME_MAX + 1];

	/* The session's cryptographic operations and its search. The pointer refers to `memory`. */
	struct operations *operations;

	/* The storage for `operations`. Its size is operation_functions.size. */
	alignas(max_align_t) unsigned char memory[];
};

/* Opens a session and stores its handle in `*handle`. No request is sent. Returns
 * CKR_SESSION_READ_WRITE_SO_EXISTS for a read-only session while the SO is logged in, and
 * CKR_HOST_MEMORY if memory runs out. */
CK_RV session_open(struct library *library, bool is_writable, CK_SESSION_HANDLE *handle);

/* Closes a session and destroys its session objects. Closing the last session also ends the login.
 * Returns CKR_SESSION_HANDLE_INVALID if `handle` is not an open session. */
CK_RV session_close(struct library *library, CK_SESSION_HANDLE handle);

/* Closes all sessions, destroys their session objects, and ends the login. */
void sessions_close_all(struct library *library);

/* Returns true if `session` is still open. Another thread may have closed it during the current
 * call, or the loss of all members may have. The caller holds library->sessions_lock. */
bool session_is_open_locked(const struct session *session);

/* Stores the number of open sessions in `*count`, and the number of read-only sessions among them
 * in `*read_only`. */
void sessions_count(struct library *library, size_t *count, size_t *read_only);

/* Begins a PKCS#11 call that takes a session handle. The function enters the gate, locks the
 * session, and stores it in `*out`. It frees any reply that the previous call kept with
 * session_keep_reply. After CKR_OK, the caller must end the call with session_leave.
 *
 * Returns CKR_SESSION_HANDLE_INVALID, or an error of gate_enter. */
CK_RV session_enter(CK_SESSION_HANDLE handle, struct session **out);

/* Begins a call as session_enter does, but preserves the reply that the previous call kept with
 * session_keep_reply. C_GetAttributeValue, C_WrapKey and C_WrapKeyAuthenticated use it. */
CK_RV session_enter_with_reply(CK_SESSION_HANDLE handle, struct session **out);

/* Ends a call that session_enter has begun, and unlocks the session. The caller must not use
 * `session` afterwards. Returns `rv` unchanged, so that a function can end with
 * `return session_leave(session, rv)`. */
CK_RV session_leave(struct session *session, CK_RV rv);

/* Keeps `reply` so that the session's next call can use it, if that call follows within a second.
 * The session takes ownership of `reply`. It also takes a reference to `object`, the object that
 * the reply describes, which may be NULL. */
void session_keep_reply(struct session *session, struct object *object, Craton__Reply *reply);

/* Returns true if the session has a kept reply that may still be used. The reply must be at most a
 * second old, and must not predate the latest call of the vendor function `synchronize`. */
bool session_has_reply(const struct session *session);

/* Removes the kept reply from the session. If `is_wanted` is true, the function returns the reply,
 * and the caller frees it with reply_free. Otherwise it frees the reply and returns NULL. */
Craton__Reply *session_take_reply(struct session *session, bool is_wanted);

/* Ends the login, and makes the handles of private objects invalid. Returns false if the
 * application was not logged in.
 *
 * The caller holds library->sessions_lock. C_Login takes the same lock, so the handles of a newer
 * login cannot be removed by mistake. The function does not wipe the PINs of context-specific
 * logins, so the caller must also close all sessions or call sessions_wipe_pins. */
bool library_logout(struct library *library);

/* Logs the application out because a member has rejected its ticket (the proof of the login), of
 * which `dead` is a copy. The function also makes the handles of private objects invalid, and wipes
 * the PINs of context-specific logins. It does nothing if the login has another ticket by now. The
 * caller must not hold library->sessions_lock. */
void library_logout_of(struct library *library, const struct ticket_copy *dead);

/* Wipes the PINs of context-specific logins in all sessions. A session that is busy with a call
 * wipes its PINs when that call ends. The caller must not hold library->sessions_lock. */
void sessions_wipe_pins(struct library *library);

/* Returns the object with this `handle`, which the caller releases with object_release. Returns
 * NULL if the handle is invalid, or if the object is private and CKU_USER is not logged in. */
struct object *session_object(struct session *session, CK_OBJECT_HANDLE handle);

/* Checks that `session` may change or destroy `object`. Returns CKR_SESSION_READ_ONLY for a token
 * object in a read-only session, and otherwise CKR_OK. */
CK_RV session_may_write(const struct session *session, const struct object *object);
