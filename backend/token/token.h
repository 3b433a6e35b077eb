/* The node's physical token. This file loads the vendor's module through p11-kit, selects a slot by
 * a PKCS#11 URI (RFC 7512), logs in, and keeps a pool of sessions. Threads borrow sessions from the
 * pool, and one thread at a time uses a borrowed session. Besides the pool there are keeper
 * sessions, which stay open because they own the keys that the node has loaded as session objects.
 *
 * A token that fails is suspended (token_shut), drained (token_is_left), restarted (token_reopen)
 * and resumed (token_admit). Each restart begins a new generation of the token, and no handle is
 * used across generations:
 *
 * - The token is restarted only when no thread is using it.
 * - A restart invalidates the sessions that were set aside with an unfinished operation.
 * - A caller that uses a loaded key names the key's generation when it borrows a session. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>

/* The number of sessions in the pool if the configuration names none. */
#define TOKEN_SESSIONS_DEFAULT 16

/* The number of sessions up to which the pool may grow by itself (token_config.may_grow). */
#define TOKEN_SESSIONS_GROWN 64

/* The maximum number of keeper sessions. These sessions stay open permanently, because they own the
 * session objects of the keys that the node has loaded into the token. */
#define TOKEN_KEEPERS_MAX 8

struct token;

/* The settings for opening a token. token_open and token_load copy the strings and the PIN. */
struct token_config {
	/* The path of the vendor's PKCS#11 module. */
	const char *module;

	/* The name of the module's function that returns its function list. NULL or "" means
	 * C_GetFunctionList. */
	const char *entry_point;

	/* The PKCS#11 URI that selects the token, such as "pkcs11:token=a". */
	const char *uri;

	/* The text that the module's C_Initialize gets in pReserved. NULL or "" means none. */
	const char *init_arguments;

	/* The token's mechanism number for AES key wrap with padding (RFC 5649). If it is 0, the
	 * standard's numbers are tried. */
	CK_MECHANISM_TYPE wrap_mechanism;

	/* The token's user PIN. It is NULL if the token has a keypad, or if token_set_pin supplies
	 * the PIN later. */
	const struct secret *pin;

	/* The number of sessions in the pool, or 0 for TOKEN_SESSIONS_DEFAULT. A borrower waits
	 * while all sessions are in use. */
	size_t sessions_max;

	/* True if the pool may grow up to TOKEN_SESSIONS_GROWN, as long as more sessions make the
	 * token faster (pool_size.h). */
	bool may_grow;

	/* True if the token has worked with these settings before. A failure to load or initialise
	 * its module then counts as transient (ERR_TOKEN), not as a wrong setting. */
	bool has_worked;

	/* True if a command opens a node's second token with these settings (module.h). */
	bool is_second;

	/* The id (32 bytes) of the domain to use if the token has several (domain_list.h). If this
	 * is NULL or the token lacks that domain, the one with the highest number is used. */
	const uint8_t *preferred_domain;

	/* The places where a command records wrong SO PINs (common/base/pin/so_pin_record.h). Each
	 * may be NULL. Only the functions that log in as the SO read them. */
	const char *state_folder, *settings_file;
};

/* Loads the module, selects the token and logs in, so that sessions can be borrowed. The caller
 * frees `*out` with token_close. After a failure, `complaint` has a message for the operator, and
 * the result is:
 *
 * - ERR_CONFIG if the module cannot be loaded, several tokens match the URI, the PIN is wrong or
 *   locked, or the token is unsuitable. The PIN is tried only once.
 * - ERR_NOT_FOUND if no token matches the URI, or the token has no user PIN yet.
 * - ERR_CLOSED if the module has no token at all, or a token does not respond.
 * - ERR_TOKEN if the token fails. */
enum err token_open(const struct token_config *config, struct token **out,
                    struct complaint *complaint);

/* Creates a token that is suspended (it lends no sessions), and only loads its module. token_reopen
 * and token_admit then put the token into service. Returns ERR_CONFIG or ERR_NO_MEMORY on failure.
 * If `config->has_worked` is set, loading is left to token_reopen, which returns ERR_TOKEN while
 * the module cannot be loaded or initialised. */
enum err token_load(const struct token_config *config, struct token **out,
                    struct complaint *complaint);

/* Checks that `text` is a valid PKCS#11 URI without a PIN in it. No module is loaded. Returns
 * ERR_CONFIG if the URI is not acceptable. */
enum err token_check_uri(const char *text, struct complaint *complaint);

/* Checks that the PKCS#11 module of `config` can be loaded, and unloads it again. The module is not
 * initialised, but loading runs its startup code. Returns ERR_CONFIG on failure. */
enum err token_check_module(const struct token_config *config, struct complaint *complaint);

/* Stores a copy of `pin` as the user PIN for the next token_reopen, which tries it even if the
 * previous PIN was refused. Use it if the PIN was unknown at token_load, or has changed. The token
 * must be out of service (token_shut). Returns ERR_NO_MEMORY on failure. */
enum err token_set_pin(struct token *token, const struct secret *pin);

/* Returns true if the user PIN was refused, so that token_reopen does not try it again. Only the
 * thread that reopens the token may call this. */
bool token_has_refused_pin(const struct token *token);

/* Records that the token has refused the user PIN to another process, so that token_reopen does not
 * try it either. Only the thread that reopens the token may call this. */
void token_note_refused_pin(struct token *token);

/* Closes the sessions, unloads the module and frees `token`. No other thread may be using the
 * token. Accepts NULL. */
void token_close(struct token *token);

/* Returns the PKCS#11 function list of the token's module. */
CK_FUNCTION_LIST *token_functions(struct token *token);

/* Returns a copy of the token's C_GetTokenInfo from when it was last opened. The result is all
 * zeros before the first opening. */
CK_TOKEN_INFO token_info(struct token *token);

/* Returns true if the token's slot had the flag CKF_HW_SLOT when the token was last opened. */
bool token_is_hardware(struct token *token);

/* Returns the id of the module's slot that holds the token. */
CK_SLOT_ID token_slot(const struct token *token);

/* The expected duration of some work in the token. It selects the time limit after which the token
 * counts as hanging. */
enum token_work {
	/* Work that ends quickly: one operation with a key, or a few of them. */
	TOKEN_WORK_SHORT,

	/* Work that may take long, such as generating a key pair or domain parameters, or
	 * initialising the module. */
	TOKEN_WORK_LONG,

	TOKEN_WORK_COUNT,
};

/* The reason why a client keeps a session for a long time. Only a part of the pool is available for
 * such sessions (share.h). */
enum token_hold {
	/* The session is not kept for long. */
	TOKEN_HOLD_NONE,

	/* The session is kept for a multi-part operation. */
	TOKEN_HOLD_PARTS,

	/* The session generates a key pair or domain parameters whose cost depends on the size that
	 * the client chooses, as with RSA. */
	TOKEN_HOLD_GENERATION,

	/* The session generates a kind of key pair that takes little time: a pair on an elliptic
	 * curve, or an ML-DSA or ML-KEM pair. */
	TOKEN_HOLD_CURVE_PAIR,

	TOKEN_HOLD_COUNT,
};

/* The requirements of a caller of token_borrow_for. All zeros asks for any session, for short
 * work. */
struct token_need {
	/* The expected duration of the work on the session. */
	enum token_work work;

	/* The reason for keeping the session for a long time, if any. If the quota for such
	 * sessions (share.h) is used up, borrowing fails with CKR_SESSION_COUNT. A borrower that
	 * wants to generate a key pair waits instead, if another key generation is running. */
	enum token_hold hold;

	/* The token's restart counter (token_generation) when the caller's key handle was created,
	 * or 0 if the caller uses no handle. Borrowing fails if the token has been restarted
	 * since. */
	uint64_t generation;

	/* True if the caller needs a newly opened session, not a reused one. */
	bool is_fresh;

	/* True for optional work that must not delay other calls. Borrowing then fails at once with
	 * CKR_SESSION_COUNT, if it would take the last free session, or if a long call such as a
	 * key generation is running. */
	bool is_spare;
};

/* Borrows a session that meets `need`. The caller gives it back with token_return. The call waits
 * while all sessions of the pool are in use. Borrow one session at a time: a thread that holds one
 * and waits for a second can deadlock.
 *
 * Returns CKR_TOKEN_NOT_PRESENT as soon as the token is taken out of service (token_shut), even to
 * a waiting caller. Returns CKR_SESSION_CLOSED if the token has been restarted since the caller got
 * its key handle (`need->generation`). */
CK_RV token_borrow_for(struct token *token, const struct token_need *need,
                       CK_SESSION_HANDLE *session);

/* Borrows a session as token_borrow_for does, for short work that uses no loaded key's handle. */
CK_RV token_borrow(struct token *token, CK_SESSION_HANDLE *session);

/* Sets whether the calling thread gets a newly opened session, instead of a reused one, each time
 * it borrows. */
void token_want_fresh_sessions(bool is_wanted);

/* Opens sessions until the pool has `wanted` open ones, the pool is full, or the token refuses.
 * Returns the number of open sessions in the pool. */
size_t token_sessions(struct token *token, size_t wanted);

/* Raises the pool's configured size to twice the default, and with it the quotas for long uses.
 * That gives each multi-part operation a second session for its check. Returns false if the pool
 * has that size already, or may not grow. */
bool token_double_pool(struct token *token);

/* Shrinks the session pool to its configured size if it has grown beyond that, unless the extra
 * sessions were used since the previous call. The extra sessions are closed, so that other users of
 * the token can have them. */
void token_trim_pool(struct token *token);

/* Gives a borrowed session back to the pool. `rv` is the result of the last call on the session. If
 * `rv` suggests that the session is broken or still has an active operation, the session is closed
 * instead of reused. A `session` of 0 is ignored. */
void token_return(struct token *token, CK_SESSION_HANDLE session, CK_RV rv);

/* Sets a borrowed session aside while its operation is unfinished, and returns a ticket: a nonzero
 * number that identifies the session. The session stays reserved. Any thread can continue the
 * operation by passing the ticket to token_take_up. */
uint64_t token_lay_aside(struct token *token, CK_SESSION_HANDLE session);

/* Sets a borrowed session aside on which only an Init function, such as C_SignInit, has been
 * called. Returns a ticket: a number with which token_take_up finds the session again. Unlike with
 * token_lay_aside, the pool may close this session if another thread needs one and none is free. */
uint64_t token_lay_ready(struct token *token, CK_SESSION_HANDLE session);

/* Borrows a session again that was set aside with an unfinished operation. `ticket` is the number
 * that token_lay_aside or token_lay_ready has returned for it. Returns CKR_SESSION_CLOSED if a
 * restart or the pool has closed the session, and CKR_TOKEN_NOT_PRESENT while the token is
 * suspended. After a failure the ticket is invalid, and there is no session to return. */
CK_RV token_take_up(struct token *token, uint64_t ticket, CK_SESSION_HANDLE *session);

/* Abandons the unfinished operation of a session that was set aside, and gives the session back to
 * the pool. `ticket` is the number that token_lay_aside or token_lay_ready has returned for it. */
void token_give_up(struct token *token, uint64_t ticket);

/* Takes the first keeper session for the calling thread alone, and waits if another thread has it.
 * A keeper session is outside the pool and stays open until the token is restarted, because it owns
 * the session objects of the keys that the node has loaded. The caller releases it with
 * token_keeper_leave. Returns CKR_TOKEN_NOT_PRESENT while the token is suspended.
 *
 * If the token has only one session, or does not share session objects between sessions,
 * token_borrow lends this same session. To avoid a deadlock, a thread that has the keeper session
 * must therefore not borrow. A thread that has borrowed a session may call this function. */
CK_RV token_keeper_enter(struct token *token, CK_SESSION_HANDLE *keeper);

/* Takes any free keeper session (a permanent session that owns loaded keys), for a call that
 * creates or destroys a loaded key. If all are busy, it opens another one, provided that
 * token_config.may_grow is set and the token allows enough sessions. The errors and the release
 * with token_keeper_leave are as for token_keeper_enter. */
CK_RV token_keeper_enter_any(struct token *token, CK_SESSION_HANDLE *keeper);

/* Takes the keeper session (a permanent session that owns loaded keys) with this `index`, so that
 * the health check can test each one. Returns CKR_SESSION_COUNT if there is no such session.
 * Otherwise it behaves like token_keeper_enter. */
CK_RV token_keeper_enter_at(struct token *token, size_t index, CK_SESSION_HANDLE *keeper);

/* Releases the keeper session (a permanent session that owns loaded keys) that the calling thread
 * has taken with a token_keeper_enter function. */
void token_keeper_leave(struct token *token);

/* A call that is running in the token. */
struct token_call {
	/* The call's expected duration, which selects its time limit. */
	enum token_work work;

	/* The time for which the call has been running, without its wait for other calls. */
	int64_t age_ms;
};

/* Finds the running call that has exceeded its time limit `limits_ms[work]` by the most, and
 * describes it in `*out`. Returns false if no call is overdue. One watching thread calls this
 * periodically to detect a hanging token.
 *
 * A short call may have to wait inside the token for others. So the turns of the calls that have
 * ended since (progress.h) are subtracted from its age, for a few rounds of those calls. The
 * time during which a long call was running within its own limit is subtracted instead if that is
 * more, up to twice the short call's limit. A client's key generation is never reported while the
 * token is in service and has a session for other calls, because those would reveal a hang. */
bool token_overdue(struct token *token, const int64_t limits_ms[TOKEN_WORK_COUNT],
                   struct token_call *out);

/* Describes in `*out` the token call that `thread` is making. Returns false if `thread` is not
 * using the token. */
bool token_call_of(struct token *token, pthread_t thread, struct token_call *out);

/* Notes that a token call of the calling thread has returned, while the thread keeps its session
 * for further calls. Hang detection then times the next call by itself. Does nothing if the thread
 * has not borrowed the session. */
void token_note_step(void);

struct queue_progress;

/* Returns the progress of the token's calls, for share_begin_wait. It lives in the token. */
const struct queue_progress *token_get_progress(const struct token *token);

/* Figures that show how busy the token is. */
struct token_usage {
	/* The total time for which sessions have been in use, summed over all sessions and
	 * including calls in progress. It never decreases. */
	uint64_t busy_us;

	/* The number of sessions that threads are using at this moment. */
	size_t sessions_busy;

	/* The current size of the pool, without the sessions that the token has refused to open. It
	 * is at least 1. */
	size_t sessions_max;
};

/* Returns the current figures on the use of the token's sessions. */
struct token_usage token_get_usage(struct token *token);

/* ---- Pausing
 *
 * A healthy token is sometimes paused to reinitialise its module. Each piece of work, such as a
 * request, is enclosed in token_begin_use and token_end_use, and is called a use. A pause begins
 * only when no use is running, and new uses wait for its end, so a pause makes no request fail.
 * Optional work needs no use: it finds the token suspended, and is skipped. */

/* The expected duration of a piece of work during which the token must not be paused to
 * reinitialise its module. Long work may last for seconds. */
enum token_use { TOKEN_USE_SHORT, TOKEN_USE_LONG };

/* The state of a pause, in which a healthy token's module is reinitialised. TOKEN_PAUSE_ANNOUNCED
 * delays new long work in token_begin_use, and TOKEN_PAUSE_BEGUN blocks all new work there. */
enum token_pause { TOKEN_PAUSE_NONE, TOKEN_PAUSE_ANNOUNCED, TOKEN_PAUSE_BEGUN };

/* Marks the beginning of work, such as a request, during which the token must not be paused to
 * reinitialise its module. If the token is paused, the call waits for the end of the pause. With
 * TOKEN_USE_LONG it also waits while a pause is only announced, but for at most `patience_ms`. The
 * caller ends the work with token_end_use. Such pairs of calls may nest. */
void token_begin_use(struct token *token, enum token_use use, int64_t patience_ms);

/* Marks the end of work during which the token must not be paused to reinitialise its module. `use`
 * must be the value given to token_begin_use. Another thread may have made that call. */
void token_end_use(struct token *token, enum token_use use);

/* Pauses the token so that its module can be reinitialised. It blocks new work in token_begin_use,
 * and waits until the running work has ended. Returns false at once if long work (TOKEN_USE_LONG)
 * is running, or at `deadline` if short work is still running. After either result, the caller ends
 * the pause with token_set_pause and TOKEN_PAUSE_NONE. */
bool token_pause(struct token *token, deadline_ms deadline);

/* Announces or ends a pause, in which the token's module is reinitialised while new work waits.
 * This call also wakes the threads that wait in token_begin_use. */
void token_set_pause(struct token *token, enum token_pause state);

/* ---- Suspending and restarting */

/* Suspends the token: attempts to borrow a session fail until token_admit. Calls that are already
 * running continue. This function never waits for the token. */
void token_shut(struct token *token);

/* Resumes a suspended token, so that sessions can be borrowed. token_reopen must have opened the
 * token before. */
void token_admit(struct token *token);

/* Returns true while the token is suspended and lends no sessions. */
bool token_is_shut(const struct token *token);

/* Waits until no thread is using the token. Returns false if a thread is still using it at
 * `deadline`. */
bool token_is_left(struct token *token, deadline_ms deadline);

/* Checks by the serial number that the slot still holds the same token. Returns
 * CKR_TOKEN_NOT_RECOGNIZED if it holds another token. */
CK_RV token_recognize(struct token *token);

/* Restarts a token that is suspended (taken out of service by token_shut), and logs in again. All
 * earlier sessions and loaded keys are lost. The token stays suspended until token_admit. The PIN
 * is tried once, and a refused PIN is not tried again until token_set_pin is called.
 *
 * If `anew` is true, the module is reinitialised too, and the token is found again in whichever
 * slot it is. Otherwise the result is ERR_TOKEN if its slot holds another token. Returns ERR_BUSY
 * while a thread is using the token. The other errors are those of token_open. */
enum err token_reopen(struct token *token, bool anew, struct complaint *complaint);

/* Finalises the module of a token that token_shut has taken out of service, so that another process
 * may use the token. token_reopen initialises the module again. Returns ERR_BUSY while a thread is
 * using the token. */
enum err token_stop(struct token *token);

/* Returns a number that increases each time the token is restarted or stopped. Session and object
 * handles are valid only while this number stays the same. */
uint64_t token_generation(const struct token *token);
