#include "pkcs11/session/session.h"
#include "pkcs11/session/gate.h"
#include "common/wire/transport/call.h"
#include <stdlib.h>

#define KEPT_REPLY_MS 1000 /* how long a reply is kept for the next call */

/* Not reset by C_Finalize, so that a stale handle never refers to another session. */
static atomic_ulong handle_last;

/* The low bits of a handle are the index of its slot. The function reserves mask + 1 consecutive
 * numbers, of which exactly one has those bits. A counter of 32 bits can wrap around, so 0 and the
 * handles of open sessions are skipped. */
static CK_SESSION_HANDLE take_handle_locked(const struct library *library)
{
	CK_ULONG mask = library->slots->index_mask;
	for (;;) {
		CK_ULONG first = atomic_fetch_add(&handle_last, mask + 1) + 1;
		CK_SESSION_HANDLE handle = first + ((library->index - first) & mask);
		if (handle != CK_INVALID_HANDLE && !table_get(&library->sessions, handle))
			return handle;
	}
}

static void drop_reply(struct session *session)
{
	reply_free(session->kept.reply);
	object_release(session->kept.object);
	session->kept.reply = NULL;
	session->kept.object = NULL;
}

static void session_release(struct session *session)
{
	if (!session || atomic_fetch_sub(&session->references, 1) > 1)
		return;
	session->library->operation_functions->end(session->operations);
	drop_reply(session);
	pthread_mutex_destroy(&session->lock);
	free(session);
}

static struct session *session_create(struct library *library, bool is_writable)
{
	struct session *session = calloc(1, sizeof *session + library->operation_functions->size);
	if (!session)
		return NULL;
	session->references = 1;
	session->library = library;
	session->is_writable = is_writable;
	session->operations = (void *)session->memory;
	pthread_mutex_init(&session->lock, NULL);
	return session;
}

/* A call that is still running in the session completes normally. The last reference frees the session. */
static void end_session(struct session *session)
{
	atomic_store(&session->is_closed, true);
	if (session->has_objects)
		objects_forget_session(session->library->objects, session->handle);
	session_release(session);
}

/* An application without sessions is not logged in. The login ends under sessions_lock, which C_Login takes too, so that a newer login is not ended. */
static struct table remove_all_sessions_locked(struct library *library)
{
	struct table all = library->sessions;
	library->sessions = (struct table){ 0 };
	library->sessions_read_only = 0;
	library_logout(library);
	return all;
}

static void end_sessions(struct table *all)
{
	struct session *session;
	size_t place = 0;
	while ((session = table_next(all, &place)))
		end_session(session);
	table_finish(all);
}

/* With recovery.mode = basic, the loss of all members at once ends all sessions and the login. Each call that opens, closes, counts or looks up
 * sessions checks for such a loss first. */
static void end_sessions_after_total_loss(struct library *library)
{
	struct table all = { 0 };
	if (library->config.recovery_mode != RECOVERY_BASIC)
		return;
	pthread_mutex_lock(&library->sessions_lock);
	uint64_t losses = group_total_losses(library->group);
	if (library->losses_met != losses) {
		library->losses_met = losses;
		all = remove_all_sessions_locked(library);
	}
	pthread_mutex_unlock(&library->sessions_lock);
	end_sessions(&all);
}

/* PKCS#11: "If the application calls C_OpenSession … to open a read-only session, and the SO is logged in,
 * the call fails with CKR_SESSION_READ_WRITE_SO_EXISTS". Checked under the lock that C_Login of the SO takes. */
CK_RV session_open(struct library *library, bool is_writable, CK_SESSION_HANDLE *handle)
{
	struct session *session = session_create(library, is_writable);
	if (!session)
		return CKR_HOST_MEMORY;
	end_sessions_after_total_loss(library);
	CK_RV rv = CKR_OK;
	pthread_mutex_lock(&library->sessions_lock);
	session->handle = take_handle_locked(library);
	if (!is_writable && login_role(&library->login) == CRATON__ROLE__ROLE_SO)
		rv = CKR_SESSION_READ_WRITE_SO_EXISTS;
	else if (!table_put(&library->sessions, session->handle, session))
		rv = CKR_HOST_MEMORY;
	else
		library->sessions_read_only += !is_writable;
	*handle = rv == CKR_OK ? session->handle : CK_INVALID_HANDLE;
	pthread_mutex_unlock(&library->sessions_lock);
	if (rv != CKR_OK)
		session_release(session);
	return rv;
}

/* PKCS#11: "If the application has no more sessions open with the token … the login state returns to public". */
CK_RV session_close(struct library *library, CK_SESSION_HANDLE handle)
{
	end_sessions_after_total_loss(library);
	pthread_mutex_lock(&library->sessions_lock);
	struct session *session = table_take(&library->sessions, handle);
	if (session)
		library->sessions_read_only -= !session->is_writable;
	if (session && library->sessions.count == 0)
		library_logout(library);
	pthread_mutex_unlock(&library->sessions_lock);
	if (!session)
		return CKR_SESSION_HANDLE_INVALID;
	end_session(session);
	return CKR_OK;
}

void sessions_close_all(struct library *library)
{
	pthread_mutex_lock(&library->sessions_lock);
	struct table all = remove_all_sessions_locked(library);
	pthread_mutex_unlock(&library->sessions_lock);
	end_sessions(&all);
}

void sessions_count(struct library *library, size_t *count, size_t *read_only)
{
	end_sessions_after_total_loss(library);
	pthread_mutex_lock(&library->sessions_lock);
	*count = library->sessions.count;
	*read_only = library->sessions_read_only;
	pthread_mutex_unlock(&library->sessions_lock);
}

bool library_logout(struct library *library)
{
	bool was_logged_in = login_end(&library->login);
	if (was_logged_in)
		objects_forget_private(library->objects);
	return was_logged_in;
}

void library_logout_of(struct library *library, const struct ticket_copy *dead)
{
	pthread_mutex_lock(&library->sessions_lock);
	bool was_logged_in = login_end_of(&library->login, dead);
	if (was_logged_in)
		objects_forget_private(library->objects);
	pthread_mutex_unlock(&library->sessions_lock);
	if (was_logged_in)
		sessions_wipe_pins(library);
}

static struct session *borrow_session(struct library *library, CK_SESSION_HANDLE handle)
{
	pthread_mutex_lock(&library->sessions_lock);
	struct session *session = table_get(&library->sessions, handle);
	if (session)
		atomic_fetch_add(&session->references, 1);
	pthread_mutex_unlock(&library->sessions_lock);
	return session;
}

bool session_is_open_locked(const struct session *session)
{
	return table_get(&session->library->sessions, session->handle) == session;
}

CK_RV session_enter(CK_SESSION_HANDLE handle, struct session **out)
{
	CK_RV rv = session_enter_with_reply(handle, out);
	if (rv == CKR_OK)
		drop_reply(*out);
	return rv;
}

CK_RV session_enter_with_reply(CK_SESSION_HANDLE handle, struct session **out)
{
	struct library *library;
	CK_RV rv = gate_enter_session(handle, &library);
	if (rv != CKR_OK)
		return rv;
	end_sessions_after_total_loss(library);
	struct session *session = borrow_session(library, handle);
	if (!session) {
		gate_leave_slot(library);
		return CKR_SESSION_HANDLE_INVALID;
	}
	pthread_mutex_lock(&session->lock);
	*out = session;
	return CKR_OK;
}

/* Both this function and the logout exchange the flag, which orders them: either this thread sees the flag, or the logout sees the lock free.
 * C11 allows a mere load to take effect before the unlock that precedes it. */
static bool recheck_stale_pins(struct session *session)
{
	bool expected = false;
	return !atomic_compare_exchange_strong(&session->has_stale_pins, &expected, false);
}

/* A logout sets has_stale_pins, then tries the session's lock. If a call holds the lock, that call wipes the PINs here: before it releases the
 * lock, or after, if the flag was set in between. */
static void session_unlock(struct session *session)
{
	do {
		if (atomic_load(&session->has_stale_pins) && atomic_exchange(&session->has_stale_pins, false))
			session->library->operation_functions->wipe_pins(session->operations);
		pthread_mutex_unlock(&session->lock);
	} while (recheck_stale_pins(session) && pthread_mutex_trylock(&session->lock) == 0);
}

void sessions_wipe_pins(struct library *library)
{
	struct session *session;
	size_t place = 0;
	pthread_mutex_lock(&library->sessions_lock);
	while ((session = table_next(&library->sessions, &place))) {
		(void)atomic_exchange(&session->has_stale_pins, true);
		if (pthread_mutex_trylock(&session->lock) == 0)
			session_unlock(session);
	}
	pthread_mutex_unlock(&library->sessions_lock);
}

CK_RV session_leave(struct session *session, CK_RV rv)
{
	const struct library *library = session->library;
	session_unlock(session);
	session_release(session);
	gate_leave_slot(library);
	return rv;
}

void session_keep_reply(struct session *session, struct object *object, Craton__Reply *reply)
{
	drop_reply(session);
	session->kept.reply = reply;
	session->kept.object = object ? object_hold(object) : NULL;
	session->kept.kept_at_ms = clock_ms();
}

bool session_has_reply(const struct session *session)
{
	const Craton__Reply *reply = session->kept.reply;
	return reply && reply->index >= atomic_load(&session->library->barrier_index) && clock_ms() - session->kept.kept_at_ms <= KEPT_REPLY_MS;
}

Craton__Reply *session_take_reply(struct session *session, bool is_wanted)
{
	Craton__Reply *reply = is_wanted ? session->kept.reply : NULL;
	if (is_wanted)
		session->kept.reply = NULL;
	drop_reply(session);
	return reply;
}

struct object *session_object(struct session *session, CK_OBJECT_HANDLE handle)
{
	struct library *library = session->library;
	struct object *object = objects_look_up(library->objects, handle);
	if (!object || !object_is_private(object) || login_role(&library->login) == CRATON__ROLE__ROLE_USER)
		return object;
	object_release(object);
	return NULL;
}

CK_RV session_may_write(const struct session *session, const struct object *object)
{
	return object->carried || session->is_writable ? CKR_OK : CKR_SESSION_READ_ONLY;
}
