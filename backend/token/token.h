/* A physical token: a module loaded through p11-kit, one slot of it chosen by a PKCS#11 URI (RFC
 * 7512), logged in, and a pool of sessions on it. One thread uses a borrowed session at a time.
 *
 * A token that fails is shut, started afresh (a new generation), and opened again. No handle of one
 * generation reaches another: a token is started afresh only when no thread is at work in it,
 * sessions that were laid aside are void from then on, and a loaded key names its generation
 * wherever it is used. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>

#define TOKEN_SESSIONS_DEFAULT 16
#define TOKEN_SESSIONS_GROWN 64
#define TOKEN_KEEPERS_MAX 8

struct token;

struct token_config {
	const char *module; /* path */
	/* its function that gives the function list; NULL or "": C_GetFunctionList */
	const char *entry_point;
	const char *uri; /* "pkcs11:token=a" */
	/* text for the module's C_Initialize, where the standard has pReserved; NULL or "": none */
	const char *init_arguments;
	/* the token's number for AES key wrap with padding (RFC 5649); 0: found by trying */
	CK_MECHANISM_TYPE wrap_mechanism;
	const struct secret *pin; /* the user PIN */
	size_t sessions_max;      /* of the pool; borrowers wait beyond it */
	/* the pool grows up to TOKEN_SESSIONS_GROWN while that makes the token faster
	 * (pool_size.h) */
	bool may_grow;
	/* before, with these settings: what keeps its module from loading or starting may pass */
	bool has_worked;
};

/* ERR_CONFIG with an actionable line: the module can't be loaded, more than one token matches the
 * URI, the PIN is wrong (tried once only) or locked. ERR_NOT_FOUND: none of the tokens there
 * matches it, or it has no PIN yet; ERR_CLOSED: there is no token at all. */
enum err token_open(const struct token_config *config, struct token **out,
                    struct complaint *complaint);
/* The module alone; the token is shut, and token_reopen opens it. ERR_CONFIG, ERR_NO_MEMORY. If the
 * token has worked before, token_reopen loads the module, and ERR_TOKEN says that it can't be
 * loaded or started at the moment. */
enum err token_load(const struct token_config *config, struct token **out,
                    struct complaint *complaint);
/* The same judged by themselves, calling neither token nor module (but that a module may do as it
 * likes when it is loaded). ERR_CONFIG. */
enum err token_check_uri(const char *text, struct complaint *complaint);
enum err token_check_module(const char *path, struct complaint *complaint);
/* The user PIN, where it was not known when the module was loaded, or has changed. The token is
 * shut. ERR_NO_MEMORY. */
enum err token_set_pin(struct token *token, const struct secret *pin);
/* Whether token_reopen has stopped trying the PIN. For the thread that reopens. */
bool token_has_refused_pin(const struct token *token);
void token_close(struct token *token); /* accepts NULL; nobody is at work in it */
CK_FUNCTION_LIST *token_functions(struct token *token);
/* A copy of what it said of itself when it was last opened; all zeros before. */
CK_TOKEN_INFO token_info(struct token *token);
/* Whether its slot had CKF_HW_SLOT then. */
bool token_is_hardware(struct token *token);
/* The length of one of its texts, which are padded with blanks and have no end. */
size_t token_text_size(const CK_UTF8CHAR *text, size_t size);
CK_SLOT_ID token_slot(const struct token *token);

/* How long it may take, and is watched for. */
enum token_work {
	TOKEN_WORK_SHORT, /* an operation with a key, or a few of them */
	TOKEN_WORK_LONG,  /* making key pairs or parameters; starting the module */
	TOKEN_WORK_COUNT,
};
/* Why a client keeps a session for long. Such sessions have a share of the pool (share.h). */
enum token_hold {
	TOKEN_HOLD_NONE,
	TOKEN_HOLD_PARTS,      /* a multi-part operation */
	TOKEN_HOLD_GENERATION, /* of a key pair or parameters, at a cost that the client chooses */
	TOKEN_HOLD_CURVE_PAIR, /* of a key pair on a curve */
	TOKEN_HOLD_COUNT,
};
struct token_need {
	enum token_work work;
	/* CKR_SESSION_COUNT if the share is used up, unless a generation can wait for the end of
	 * another */
	enum token_hold hold;
	uint64_t generation; /* of a key's handle; 0: of none */
	bool is_fresh;       /* a session opened for this */
	/* only if another session is left for the next borrower and no long call is at work, else
	 * CKR_SESSION_COUNT at once */
	bool is_spare;
};

/* Waits while sessions_max (or as many as the token can give) are out. Borrow one at a time: who
 * holds one and waits for another may wait for ever. CKR_TOKEN_NOT_PRESENT, at once and also for
 * those who wait, while the token is shut; CKR_SESSION_CLOSED if it has been started afresh since
 * `generation`. */
CK_RV token_borrow_for(struct token *token, const struct token_need *need,
                       CK_SESSION_HANDLE *session);
/* for short work, with no key's handle */
CK_RV token_borrow(struct token *token, CK_SESSION_HANDLE *session);
/* While set, each session that the calling thread borrows is opened for it. */
void token_want_fresh_sessions(bool is_wanted);
/* How many sessions of the pool are open. Opens more until there are `wanted`, if the token gives
 * so many. */
size_t token_sessions(struct token *token, size_t wanted);
/* Shrinks a pool that has grown, unless its further sessions were needed since the last call.
 * Closes those, for other users of the token. */
void token_trim_pool(struct token *token);
/* `rv` is how the last call on it ended: a session that may have an operation left over or is
 * broken is closed instead of reused. Session 0 is ignored. */
void token_return(struct token *token, CK_SESSION_HANDLE session, CK_RV rv);
/* A borrowed session with an operation on it that goes on later, maybe in another thread. Whoever
 * has the ticket takes it up again: CKR_SESSION_CLOSED if the token was started afresh meanwhile,
 * CKR_TOKEN_NOT_PRESENT while it is shut; there is nothing left to return then. */
uint64_t token_lay_aside(struct token *token, CK_SESSION_HANDLE session);
/* The same for an operation that has only been initialised: the pool may end it, as a restart of
 * the token would, when a borrower finds no other session. */
uint64_t token_lay_ready(struct token *token, CK_SESSION_HANDLE session);
CK_RV token_take_up(struct token *token, uint64_t ticket, CK_SESSION_HANDLE *session);
/* ends the operation and returns the session */
void token_give_up(struct token *token, uint64_t ticket);
/* A session kept open for as long as the token, owner of loaded keys; one thread at a time.
 * CKR_TOKEN_NOT_PRESENT as above. A token that has only one session, or shows a session object only
 * to the session that made it, lends this one to all borrowers, one after the other: a borrower may
 * enter the keeper, but a thread in the keeper may not borrow. */
CK_RV token_keeper_enter(struct token *token, CK_SESSION_HANDLE *keeper);
/* For a call that makes or destroys a loaded key. A pool that may grow opens further keepers while
 * all are busy, unless the token has few sessions. */
CK_RV token_keeper_enter_any(struct token *token, CK_SESSION_HANDLE *keeper);
/* One of them, for the health check. CKR_SESSION_COUNT if there are fewer. */
CK_RV token_keeper_enter_at(struct token *token, size_t index, CK_SESSION_HANDLE *keeper);
void token_keeper_leave(struct token *token);

/* A call that is in the token. */
struct token_call {
	enum token_work work;
	int64_t age_ms;
};
/* Of those that are there longer than limits_ms[work], the one that is furthest beyond; false if
 * none is. Others may have to wait for a long one's end: the time in which that was last seen
 * within its own limit is not counted, up to two limits of theirs. For one watch, to be asked again
 * and again. A client's generation does not count while the token is open and has a session for
 * other calls: these show whether it hangs. */
bool token_overdue(struct token *token, const int64_t limits_ms[TOKEN_WORK_COUNT],
                   struct token_call *out);
/* This thread's; false if it is not in the token. */
bool token_call_of(struct token *token, pthread_t thread, struct token_call *out);

struct token_usage {
	/* time for which sessions were borrowed, added over all of them and including calls in
	 * progress; never falls */
	uint64_t busy_us;
	size_t sessions_busy;
	size_t sessions_max; /* of the pool, without those that the token refused; at least 1 */
};
struct token_usage token_get_usage(struct token *token);

/* A healthy token is paused to reinitialise its module. A pause begins only between uses, and new
 * uses wait for its end, so none fails. A use spans the calls of one piece of work, such as a
 * request; a long one may last for seconds. Work that can be left out needs none: it finds the
 * token shut. */
enum token_use { TOKEN_USE_SHORT, TOKEN_USE_LONG };
enum token_pause { TOKEN_PAUSE_NONE, TOKEN_PAUSE_ANNOUNCED, TOKEN_PAUSE_BEGUN };
/* A long use also waits while a pause is announced, but at most `patience_ms`. Uses may nest, and
 * may end in another thread. */
void token_begin_use(struct token *token, enum token_use use, int64_t patience_ms);
void token_end_use(struct token *token, enum token_use use);
/* False at once during a long use, and if a short one is left at the deadline. Set TOKEN_PAUSE_NONE
 * after either result. */
bool token_pause(struct token *token, deadline_ms deadline);
void token_set_pause(struct token *token, enum token_pause state);

/* Nobody gets in from here on; those who are in it are not disturbed. Never waits for the token. */
void token_shut(struct token *token);
void token_admit(struct token *token);
bool token_is_shut(const struct token *token);
/* Waits until nobody is at work in it; false if somebody still was at the deadline. */
bool token_is_left(struct token *token, deadline_ms deadline);
/* CKR_TOKEN_NOT_RECOGNIZED if another token is in the slot. Does not ask the token during an
 * outside login. */
CK_RV token_recognize(struct token *token);
/* Announces that another process logs in to the token. SoftHSM rewrites the token's file at each
 * login, and a C_GetTokenInfo at that moment leaves the caller's process with a blank serial
 * number. Waits up to a second for a token_recognize that has begun. Logins may overlap. */
void token_begin_outside_login(struct token *token);
void token_end_outside_login(struct token *token);
/* Starts afresh a token that is shut: every session and every loaded key of before is gone. The PIN
 * is tried once, and never again once it was refused. `anew`: the module, too, is initialised anew,
 * and finds the token again wherever it is by now; without it, ERR_TOKEN where another token is in
 * its slot. Stays shut. ERR_BUSY while somebody is at work in it; else as token_open. */
enum err token_reopen(struct token *token, bool anew, struct complaint *complaint);
/* Ends the module of a token that is shut, so that another process may use it; token_reopen starts
 * it again. ERR_BUSY while a thread is at work in it. */
enum err token_stop(struct token *token);
/* Each start is a generation; what is remembered of a token (handles) holds for one. */
uint64_t token_generation(const struct token *token);
