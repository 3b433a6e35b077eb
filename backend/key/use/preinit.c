#include "backend/key/use/preinit.h"
#include "backend/key/use/operate_private.h"
#include "common/base/clock.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

/* The greatest number of preinitialised sessions. */
#define READY_MAX 64

/* In a full table, a session that has been unused for this long is closed to make space. */
#define STALE_MS 1000

/* A session on which C_SignInit has been called, and which is set aside until a request needs it.
 */
struct ready {
	uint64_t serial; /* the loaded_key.serial of the signing key */
	CK_MECHANISM_TYPE mechanism;
	uint64_t ticket; /* the number by which token_take_up finds the session */
	int64_t since_ms;
};

struct preinit {
	struct key_cache *key_cache;
	struct token *token;
	size_t count_max;
	_Atomic uint64_t hits;

	/* Guards the fields below. No token call is made while it is held. */
	pthread_mutex_t lock;

	/* The `count` preinitialised sessions, the oldest first. */
	struct ready ready[READY_MAX];
	size_t count;

	/* The number of places in `ready` that are reserved for sessions being prepared. */
	size_t reserved;
};

/* ---- The table of preinitialised sessions */

static uint64_t remove_locked(struct preinit *preinit, size_t place)
{
	uint64_t ticket = preinit->ready[place].ticket;

	preinit->count--;
	for (size_t i = place; i < preinit->count; i++)
		preinit->ready[i] = preinit->ready[i + 1];
	return ticket;
}

static uint64_t take_ticket(struct preinit *preinit, uint64_t serial, CK_MECHANISM_TYPE mechanism)
{
	uint64_t ticket = 0;

	pthread_mutex_lock(&preinit->lock);
	for (size_t i = preinit->count; !ticket && i-- > 0;)
		if (preinit->ready[i].serial == serial && preinit->ready[i].mechanism == mechanism)
			ticket = remove_locked(preinit, i);
	pthread_mutex_unlock(&preinit->lock);

	return ticket;
}

/* Reserves a place in the table for a session on which C_SignInit is about to be called. Returns
 * false if there is none. Reserving first avoids preparing a session only to close it, which would
 * waste three token calls. If a long-unused session is removed to make space, `*ended` receives its
 * ticket so that the caller can close it. Otherwise `*ended` is 0. */
static bool reserve_place(struct preinit *preinit, int64_t now_ms, uint64_t *ended)
{
	*ended = 0;
	pthread_mutex_lock(&preinit->lock);
	bool is_full = preinit->count + preinit->reserved >= preinit->count_max;
	if (preinit->count && is_full && now_ms - preinit->ready[0].since_ms > STALE_MS)
		*ended = remove_locked(preinit, 0);

	bool is_free = preinit->count + preinit->reserved < preinit->count_max;
	if (is_free)
		preinit->reserved++;
	pthread_mutex_unlock(&preinit->lock);
	return is_free;
}

/* Puts the prepared session `ready` into its reserved place. If the preparation has failed, its
 * ticket is 0, and the place becomes free again. */
static void fill_place(struct preinit *preinit, const struct ready *ready)
{
	pthread_mutex_lock(&preinit->lock);
	preinit->reserved--;
	if (ready->ticket)
		preinit->ready[preinit->count++] = *ready;
	pthread_mutex_unlock(&preinit->lock);
}

/* Closes the sessions that are preinitialised with the loaded key `serial`. The key cache calls
 * this just before it destroys that key in the token. */
static void forget_key(void *context, uint64_t serial)
{
	struct preinit *preinit = context;
	uint64_t ended[READY_MAX];
	size_t count = 0;

	pthread_mutex_lock(&preinit->lock);
	for (size_t i = preinit->count; i-- > 0;)
		if (preinit->ready[i].serial == serial)
			ended[count++] = remove_locked(preinit, i);
	pthread_mutex_unlock(&preinit->lock);

	for (size_t i = 0; i < count; i++)
		token_give_up(preinit->token, ended[i]);
}

/* ---- Signing */

static void note_signature(struct preinit_last *last, const struct loaded_key *key,
                           CK_MECHANISM_TYPE mechanism)
{
	last->is_due = last->serial == key->serial && last->mechanism == mechanism;
	if (last->is_due)
		return;

	last->serial = key->serial;
	last->mechanism = mechanism;
	id_from_bytes(&last->key, key->object->id.data, key->object->id.len);
}

/* Returns true if `rv` means that the token has dropped the preinitialised operation, because it
 * was reset or keeps operations only for a while. Nothing has been signed then, so the signature
 * can start again. */
static bool has_lapsed(CK_RV rv)
{
	return rv == CKR_OPERATION_NOT_INITIALIZED || rv == CKR_SESSION_HANDLE_INVALID ||
	       rv == CKR_SESSION_CLOSED;
}

/* Signs on a preinitialised session, and puts the token's code into `*rv`. Returns false if there
 * is no such session or the token has ended it. The caller then signs in the normal way. */
static bool sign_prepared(struct preinit *preinit, const struct loaded_key *key,
                          CK_MECHANISM_TYPE mechanism, const struct bytes *data, struct buf *out,
                          CK_RV *rv)
{
	uint64_t ticket = take_ticket(preinit, key->serial, mechanism);
	if (!ticket)
		return false;

	CK_SESSION_HANDLE session;
	if (token_take_up(preinit->token, ticket, &session) != CKR_OK)
		return false;

	*rv = operate_sign_begun(token_functions(preinit->token), session, data, out);
	token_return(preinit->token, session, *rv);
	if (has_lapsed(*rv))
		return false;

	atomic_fetch_add_explicit(&preinit->hits, 1, memory_order_relaxed);
	return true;
}

struct preparation {
	struct preinit *preinit;
	struct preinit_last last;
};

static void run_preparation(void *argument)
{
	struct preparation *preparation = argument;
	preinit_next(preparation->preinit, &preparation->last);
}

/* Prepares one session for the next signature, on a background thread if the token is slow. */
static void prepare_in_background(struct preinit *preinit, const struct preinit_last *last)
{
	static struct job_timer timer;
	struct preparation preparation = { preinit, *last };

	preparation.last.is_made_twice = false;
	background_run(key_cache_background(preinit->key_cache), &timer, run_preparation,
	               &preparation, sizeof preparation);
}

/* Starts C_SignInit for the next signature while this signature is still being made. This is done
 * for resident keys (keys that stay in their owner's token), which the node checks at each use. On
 * a slow token, the time saved makes up for those checks. */
static void prepare_in_parallel(struct preinit *preinit, struct preinit_last *last)
{
	prepare_in_background(preinit, last);
	if (last->is_made_twice)
		prepare_in_background(preinit, last);
	last->is_due = false;
}

CK_RV preinit_operate(struct preinit *preinit, struct preinit_last *last, Craton__CryptKind kind,
                      CK_MECHANISM *mechanism, const struct loaded_key *key,
                      const struct bytes *data, const struct bytes *signature, struct buf *out)
{
	CK_RV rv;
	if (kind == CRATON__CRYPT_KIND__SIGN && mechanism->ulParameterLen == 0) {
		if (last)
			note_signature(last, key, mechanism->mechanism);
		if (last && key->resident && last->is_due)
			prepare_in_parallel(preinit, last);
		if (sign_prepared(preinit, key, mechanism->mechanism, data, out, &rv))
			return rv;
	}

	return operate(preinit->token, kind, mechanism, key, data->data, data->size,
	               signature->data, signature->size, out);
}

uint64_t preinit_hits(struct preinit *preinit)
{
	return atomic_load_explicit(&preinit->hits, memory_order_relaxed);
}

/* ---- Preparing the next signature */

/* Calls C_SignInit on a spare session, and sets the session aside. Returns its ticket for
 * token_take_up, or 0 if no session is spare or the token fails. */
static uint64_t prepare_signature(struct preinit *preinit, const struct loaded_key *key,
                                  CK_MECHANISM_TYPE type)
{
	struct token_need need = { .generation = key->generation, .is_spare = true };
	CK_MECHANISM mechanism = { type, NULL, 0 };
	CK_SESSION_HANDLE session;
	if (token_borrow_for(preinit->token, &need, &session) != CKR_OK)
		return 0;

	CK_RV rv = token_functions(preinit->token)->C_SignInit(session, &mechanism, key->handle);
	if (rv == CKR_OK)
		return token_lay_ready(preinit->token, session);

	token_return(preinit->token, session, rv);
	return 0;
}

/* Calls C_SignInit in advance for the signature that is expected after `last`, and puts the session
 * into the table. The key stays borrowed until then. Otherwise the key could be destroyed first,
 * and forget_key, which closes a destroyed key's sessions, would not find this one. */
void preinit_next(struct preinit *preinit, struct preinit_last *last)
{
	if (!last->is_due)
		return;
	if (last->is_made_twice)
		prepare_in_background(preinit, last);
	last->is_due = false;

	int64_t now_ms = clock_ms();
	uint64_t ended;
	if (!reserve_place(preinit, now_ms, &ended))
		return;
	if (ended)
		token_give_up(preinit->token, ended);

	struct loaded_key *key = key_cache_borrow(preinit->key_cache, &last->key);
	uint64_t ticket = 0;
	if (key && key->serial == last->serial)
		ticket = prepare_signature(preinit, key, last->mechanism);

	fill_place(preinit, &(struct ready){ last->serial, last->mechanism, ticket, now_ms });
	key_cache_return(preinit->key_cache, key);
}

/* ---- Creation and destruction */

struct preinit *preinit_create(struct key_cache *key_cache, size_t sessions_max)
{
	struct preinit *preinit = calloc(1, sizeof *preinit);
	if (!preinit)
		return NULL;

	preinit->key_cache = key_cache;
	preinit->token = key_cache_token(key_cache);
	preinit->count_max = sessions_max / 4 < READY_MAX ? sessions_max / 4 : READY_MAX;
	pthread_mutex_init(&preinit->lock, NULL);

	key_cache_watch(key_cache, forget_key, preinit);
	return preinit;
}

void preinit_destroy(struct preinit *preinit)
{
	if (!preinit)
		return;

	key_cache_watch(preinit->key_cache, NULL, NULL);
	for (size_t i = 0; i < preinit->count; i++)
		token_give_up(preinit->token, preinit->ready[i].ticket);

	pthread_mutex_destroy(&preinit->lock);
	free(preinit);
}
