#include "pkcs11/session/gate.h"
#include "common/base/crypto/digest.h"
#include "common/base/process_id.h"
#include "common/base/log/report.h"
#include "common/base/wait.h"
#include "common/wire/transport/descriptors.h"
#include <openssl/crypto.h>
#include <stdatomic.h>
#include <stdlib.h>

/* The application's mutex functions (PKCS#11 2.40, 5.4, C_Initialize). An application that supplies
 * them and does not allow locks of the operating system may have threads that only these functions
 * know. Every call then holds one mutex made with them, so that the application's threads never
 * compete for the library's own locks. */
struct locking {
	CK_DESTROYMUTEX destroy; /* NULL: locks of the operating system are used */
	CK_CREATEMUTEX create;
	CK_LOCKMUTEX lock;
	CK_UNLOCKMUTEX unlock;
	void *mutex; /* for calls that name no slot, and for the calls to a single slot */
};

/* CKR_ARGUMENTS_BAD: only some of the functions are supplied, or pReserved is set. Other errors are
 * those of CreateMutex. `arguments` may be NULL. "4. If the flag isn't set, and … supplied: the
 * library must use the application-supplied functions"; with the flag it may use either; with
 * neither flag nor functions the application uses the library from one thread only. */
static CK_RV locking_open(struct locking *locking, const CK_C_INITIALIZE_ARGS *arguments)
{
	*locking = (struct locking){ .destroy = NULL };
	if (!arguments)
		return CKR_OK;

	int given = !!arguments->CreateMutex + !!arguments->DestroyMutex + !!arguments->LockMutex +
	            !!arguments->UnlockMutex;
	/* "If … some, but not all, of the supplied function pointers … are non-NULL_PTR, then
	 * C_Initialize should return CKR_ARGUMENTS_BAD." */
	if ((given != 0 && given != 4) || arguments->pReserved)
		return CKR_ARGUMENTS_BAD;
	if (!given || arguments->flags & CKF_OS_LOCKING_OK)
		return CKR_OK;

	CK_RV rv = arguments->CreateMutex(&locking->mutex);
	if (rv != CKR_OK)
		return rv;

	locking->create = arguments->CreateMutex;
	locking->destroy = arguments->DestroyMutex;
	locking->lock = arguments->LockMutex;
	locking->unlock = arguments->UnlockMutex;
	return CKR_OK;
}

static void locking_close(struct locking *locking)
{
	if (locking->destroy)
		locking->destroy(locking->mutex);
	*locking = (struct locking){ .destroy = NULL };
}

/* Destroys the mutexes of the first `count` slots. */
static void locking_close_slots(const struct locking *locking, struct slot_set *slots, size_t count)
{
	for (size_t i = 0; locking->destroy && slots->count > 1 && i < count; i++)
		locking->destroy(slots->list[i]->mutex);
}

/* Gives each slot its mutex. The errors are those of CreateMutex. */
static CK_RV locking_open_slots(const struct locking *locking, struct slot_set *slots)
{
	slots->list[0]->mutex = locking->mutex;
	for (size_t i = 0; locking->destroy && slots->count > 1 && i < slots->count; i++) {
		CK_RV rv = locking->create(&slots->list[i]->mutex);
		if (rv != CKR_OK) {
			locking_close_slots(locking, slots, i);
			return rv;
		}
	}
	return CKR_OK;
}

static CK_RV locking_enter(const struct locking *locking, void *mutex)
{
	if (!locking->destroy)
		return CKR_OK;

	CK_RV rv = locking->lock(mutex);
	if (rv == CKR_OK)
		return CKR_OK;

	report_line(LOG_ERROR_LINE, "pkcs11", NULL, "application mutex not locked rv=0x%lx", rv);
	return CKR_GENERAL_ERROR;
}

static void locking_leave(const struct locking *locking, void *mutex)
{
	if (locking->destroy)
		locking->unlock(mutex);
}

/* The library's waits are cancellation points, and a thread that ended there would keep its locks,
 * its connection and its place among the running calls. So cancellation is off inside the library.
 * Calls can nest, because the application's mutex functions may make calls of their own. */
static _Thread_local struct {
	unsigned depth;
	int outer_state;
} cancellation;

static void hold_cancellation(void)
{
	if (!cancellation.depth++)
		pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancellation.outer_state);
}

static void release_cancellation(void)
{
	if (!--cancellation.depth)
		pthread_setcancelstate(cancellation.outer_state, NULL);
}

#define EXIT_PATIENCE_MS 1000 /* time for running calls to return when the process exits */

struct call_gate {
	pid_t process;
	/* The parent process's gate, as it was at the fork. Its locks may never be released. */
	struct call_gate *before;
	bool has_left_parent; /* a child has closed the sockets it inherited */
	pthread_mutex_t lock;
	/* Signalled when a call ends while the gate is shut, and when opening or closing ends. */
	pthread_cond_t left;
	struct slot_set *slots; /* NULL: closed */
	/* The application's mutex, which each call holds. It is valid while the gate is open. */
	struct locking locking;
	/* GATE_CALL for each running call, plus GATE_SHUT while no new call may begin */
	atomic_uint calls;
	unsigned initializations; /* how often the gate has opened; constant during a call */
	bool opening;             /* C_Initialize is creating the mutexes of the slots */
	bool closing;             /* C_Finalize is running */
	/* the process is exiting: the gate stays shut, and the library is not destroyed */
	bool exiting;
};
#define GATE_SHUT 1u
#define GATE_CALL 2u

static _Atomic(struct call_gate *) newest;

static struct call_gate *gate_create(struct call_gate *before)
{
	struct call_gate *gate = calloc(1, sizeof *gate);
	if (!gate)
		return NULL;

	gate->process = process_id_get();
	gate->before = before;
	gate->calls = GATE_SHUT;
	pthread_mutex_init(&gate->lock, NULL);
	pthread_cond_init(&gate->left, NULL);
	return gate;
}

static struct call_gate *gate_get_current(void)
{
	struct call_gate *gate = atomic_load(&newest);
	return gate && gate->process == process_id_get() ? gate : NULL;
}

/* The gate of this process, created on first use. It is never freed: a process keeps the same gate
 * until it ends. */
static struct call_gate *gate_get_or_create(void)
{
	struct call_gate *before = atomic_load(&newest);
	if (before && before->process == process_id_get())
		return before;

	struct call_gate *gate = gate_create(before);
	if (!gate)
		return NULL;

	if (atomic_compare_exchange_strong(&newest, &before, gate))
		return gate;
	free(gate); /* another thread was first */
	return atomic_load(&newest);
}

/* A call that ends while the gate is shut wakes the thread that waits for running calls. */
static void end_call(struct call_gate *gate)
{
	unsigned before = atomic_fetch_sub(&gate->calls, GATE_CALL);
	if (before & GATE_SHUT) {
		pthread_mutex_lock(&gate->lock);
		pthread_cond_broadcast(&gate->left);
		pthread_mutex_unlock(&gate->lock);
	}
	release_cancellation();
}

/* Checks the gate again after the call is counted: a call that began while the gate was being shut
 * ends at once. */
static bool begin_call(struct call_gate *gate)
{
	if (atomic_load(&gate->calls) & GATE_SHUT)
		return false;

	hold_cancellation();
	unsigned before = atomic_fetch_add(&gate->calls, GATE_CALL);
	if (!(before & GATE_SHUT))
		return true;

	end_call(gate);
	return false;
}

/* The call is counted before it waits for the application's mutex, so that C_Finalize cannot
 * destroy the mutex during the wait. */
static CK_RV lock_or_end_call(struct call_gate *gate, void *mutex)
{
	CK_RV rv = locking_enter(&gate->locking, mutex);
	if (rv != CKR_OK)
		end_call(gate);
	return rv;
}

CK_RV gate_enter(const struct slot_set **slots)
{
	struct call_gate *gate = gate_get_current();
	if (!gate || !begin_call(gate))
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	*slots = gate->slots;
	return lock_or_end_call(gate, gate->locking.mutex);
}

/* Ends the call with `rv_not_found` if `library` is NULL. */
static CK_RV enter_if_found(struct call_gate *gate, const struct library *library,
                            CK_RV rv_not_found)
{
	if (library)
		return lock_or_end_call(gate, library->mutex);

	end_call(gate);
	return rv_not_found;
}

CK_RV gate_enter_slot(CK_SLOT_ID id, struct library **library)
{
	struct call_gate *gate = gate_get_current();
	if (!gate || !begin_call(gate))
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	*library = slot_set_find(gate->slots, id);
	return enter_if_found(gate, *library, CKR_SLOT_ID_INVALID);
}

CK_RV gate_enter_session(CK_SESSION_HANDLE handle, struct library **library)
{
	struct call_gate *gate = gate_get_current();
	if (!gate || !begin_call(gate))
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	*library = gate->slots->list[handle & gate->slots->index_mask];
	return enter_if_found(gate, *library, CKR_SESSION_HANDLE_INVALID);
}

/* During a call the newest gate belongs to this process: gate_enter has checked it. */
void gate_leave(void)
{
	gate_unlock_mutex();
	end_call(atomic_load(&newest));
}

void gate_leave_slot(const struct library *library)
{
	struct call_gate *gate = atomic_load(&newest);
	locking_leave(&gate->locking, library->mutex);
	end_call(gate);
}

void gate_unlock_mutex(void)
{
	const struct locking *locking = &atomic_load(&newest)->locking;
	locking_leave(locking, locking->mutex);
}

CK_RV gate_resume(void)
{
	struct call_gate *gate = atomic_load(&newest);
	unsigned initializations = gate->initializations;
	end_call(gate);
	pthread_testcancel();
	if (!begin_call(gate))
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	if (gate->initializations != initializations) {
		end_call(gate);
		return CKR_CRYPTOKI_NOT_INITIALIZED;
	}
	return lock_or_end_call(gate, gate->locking.mutex);
}

static bool has_calls(struct call_gate *gate)
{
	return atomic_load(&gate->calls) >= GATE_CALL;
}

/* Running calls return soon, because slot_set_stop has ended their waits. The time is limited
 * because the exiting thread may itself be in a call (in a mutex function of the application), or
 * hold a lock that a running call waits for. */
static void wait_for_calls(struct call_gate *gate)
{
	deadline_ms until = deadline_in(EXIT_PATIENCE_MS);
	bool in_time = true;

	pthread_mutex_lock(&gate->lock);
	while ((has_calls(gate) || gate->closing) && in_time)
		in_time = wait_until(&gate->left, &gate->lock, until);
	pthread_mutex_unlock(&gate->lock);
}

/* A process may exit without C_Finalize while its threads are in calls. Neither these threads nor
 * the library's own may run while OpenSSL cleans up. So the gate is shut for good and running calls
 * are waited for, but nothing is freed. */
static void shut_gate_at_exit(void)
{
	struct call_gate *gate = gate_get_current();
	if (!gate)
		return;

	pthread_mutex_lock(&gate->lock);
	struct slot_set *slots = gate->closing ? NULL : gate->slots;
	gate->exiting = gate->slots || gate->opening;
	atomic_fetch_or(&gate->calls, GATE_SHUT);
	pthread_mutex_unlock(&gate->lock);

	if (slots)
		slot_set_stop(slots);
	wait_for_calls(gate);
}

/* "Functions … are called in the reverse order of their registration" (atexit): OpenSSL registers
 * its own function when it is initialized, if at all, so that must happen before ours is
 * registered. */
static void register_exit_handler(void)
{
	static atomic_bool is_registered;
	if (atomic_exchange(&is_registered, true))
		return;
	atexit(shut_gate_at_exit);
}

/* The child closes its copies of the parent's sockets without any message to the nodes, so that the
 * parent's connections stay usable. The parent's locks are not taken: the threads that hold them
 * may not exist in the child. */
static void release_inherited_locked(struct call_gate *gate)
{
	if (!gate->before || gate->has_left_parent)
		return;

	gate->has_left_parent = true;
	descriptors_close_inherited();
	digest_leave_to_parent();
}

static const char without_environment[] = " (CRATON_CONF, CRATON_DEBUG and HOME are ignored: the "
					  "program is setuid, setgid or has file capabilities)";

static CK_RV create_slots_locked(struct call_gate *gate, const CK_C_INITIALIZE_ARGS *arguments,
                                 const struct operation_functions *functions,
                                 struct slot_set **slots)
{
	struct complaint complaint = { "" };
	bool may_start_threads = !arguments ||
	                         !(arguments->flags & CKF_LIBRARY_CANT_CREATE_OS_THREADS);
	if (gate->slots)
		return CKR_CRYPTOKI_ALREADY_INITIALIZED;

	release_inherited_locked(gate);
	log_as_environment_says();
	report_to_syslog(true); /* until craton.conf says otherwise */
	/* Calls that exit() ends let their threads end, and OpenSSL's own exit handler crashes
	 * beside an ending thread. No effect if the application has initialized OpenSSL. */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);

	enum err err = slot_set_create(functions, may_start_threads, slots, &complaint);
	if (err == ERR_OK) {
		register_exit_handler();
		return CKR_OK;
	}

	report_line(LOG_ERROR_LINE, "pkcs11", NULL, "C_Initialize failed reason=\"%s%s\"",
	            complaint.text, report_is_privileged() ? without_environment : "");
	return err == ERR_NO_MEMORY ? CKR_HOST_MEMORY : CKR_GENERAL_ERROR;
}

/* Lets calls reach `slots`, or destroys the slots if their mutexes cannot be created. It releases
 * gate->lock in between, because the application's mutex functions are never called under it. */
static CK_RV admit_calls_locked(struct call_gate *gate, const struct locking *locking,
                                struct slot_set *slots)
{
	gate->opening = true;
	pthread_mutex_unlock(&gate->lock);
	CK_RV rv = locking_open_slots(locking, slots);
	pthread_mutex_lock(&gate->lock);
	gate->opening = false;
	pthread_cond_broadcast(&gate->left);

	if (rv != CKR_OK) {
		slot_set_destroy(slots);
		return rv;
	}

	gate->slots = slots;
	gate->locking = *locking;
	gate->initializations++;
	if (!gate->exiting)
		atomic_fetch_and(&gate->calls, ~GATE_SHUT);
	return CKR_OK;
}

static CK_RV open_gate(const CK_C_INITIALIZE_ARGS *arguments,
                       const struct operation_functions *functions)
{
	struct locking locking;
	CK_RV rv = locking_open(&locking, arguments);
	if (rv != CKR_OK)
		return rv;

	struct call_gate *gate = gate_get_or_create();
	if (!gate) {
		locking_close(&locking);
		return CKR_HOST_MEMORY;
	}

	struct slot_set *slots = NULL;
	pthread_mutex_lock(&gate->lock);
	while (gate->opening || gate->closing)
		pthread_cond_wait(&gate->left, &gate->lock);
	rv = create_slots_locked(gate, arguments, functions, &slots);
	if (rv == CKR_OK)
		rv = admit_calls_locked(gate, &locking, slots);
	pthread_mutex_unlock(&gate->lock);

	if (rv != CKR_OK)
		locking_close(&locking);
	return rv;
}

CK_RV gate_open(const CK_C_INITIALIZE_ARGS *arguments, const struct operation_functions *functions)
{
	hold_cancellation();
	CK_RV rv = open_gate(arguments, functions);
	release_cancellation();
	return rv;
}

static CK_RV close_gate(void)
{
	struct call_gate *gate = gate_get_current();
	if (!gate)
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	pthread_mutex_lock(&gate->lock);
	struct slot_set *slots = gate->closing || gate->exiting ? NULL : gate->slots;
	if (slots)
		gate->closing = true;
	atomic_fetch_or(&gate->calls, GATE_SHUT);
	pthread_mutex_unlock(&gate->lock);
	if (!slots)
		return CKR_CRYPTOKI_NOT_INITIALIZED;

	/* slot_set_stop ends the waits of the running calls, so that they return soon. */
	slot_set_stop(slots);
	pthread_mutex_lock(&gate->lock);
	while (has_calls(gate))
		pthread_cond_wait(&gate->left, &gate->lock);
	pthread_mutex_unlock(&gate->lock);

	locking_close_slots(&gate->locking, slots, slots->count);
	slot_set_destroy(slots);
	locking_close(&gate->locking);

	pthread_mutex_lock(&gate->lock);
	gate->slots = NULL;
	gate->closing = false;
	pthread_cond_broadcast(&gate->left);
	pthread_mutex_unlock(&gate->lock);
	return CKR_OK;
}

CK_RV gate_close(void)
{
	hold_cancellation();
	CK_RV rv = close_gate();
	release_cancellation();
	return rv;
}
