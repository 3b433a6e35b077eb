#include "backend/key/use/preinit.h"
#include "backend/key/use/operate_private.h"
#include "common/base/clock.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define READY_MAX 64  /* sessions */
#define STALE_MS 1000 /* a session that was ready for so long gives way to one for another key */

struct ready {
	uint64_t serial; /* of the loaded key */
	CK_MECHANISM_TYPE mechanism;
	uint64_t ticket; /* of the session, which lies aside */
	int64_t since_ms;
};

struct preinit {
	struct key_cache *key_cache;
	struct token *token;
	size_t count_max;
	_Atomic uint64_t hits;
	pthread_mutex_t lock;          /* guards all below; no token call is made under it */
	struct ready ready[READY_MAX]; /* the oldest first */
	size_t count;
	size_t reserved; /* places for sessions that are being prepared */
};

/* ---- the table */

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

/* Reserves a place in the table before a session is prepared. A prepared session without a place
 * would have to be closed, which wastes three token calls. If the table is full, a stale session
 * gives up its place: *ended is then its ticket, else 0. */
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

/* Ends a reservation. If `ready` has no ticket, the place becomes free again. */
static void fill_place(struct preinit *preinit, const struct ready *ready)
{
	pthread_mutex_lock(&preinit->lock);
	preinit->reserved--;
	if (ready->ticket)
		preinit->ready[preinit->count++] = *ready;
	pthread_mutex_unlock(&preinit->lock);
}

/* The key cache's watcher: a loaded key is about to leave the token. */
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

/* ---- signing */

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

/* The token no longer has the operation (it was reset, or allows it only for a while): nothing has
 * been signed yet. */
static bool has_lapsed(CK_RV rv)
{
	return rv == CKR_OPERATION_NOT_INITIALIZED || rv == CKR_SESSION_HANDLE_INVALID ||
	       rv == CKR_SESSION_CLOSED;
}

/* False if no session was prepared, or the token has ended it. */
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

/* The checks of a resident key take time. A slow token makes up for that by preparing the next
 * signature during this one. */
static void prepare_in_parallel(struct preinit *preinit, struct preinit_last *last)
{
	static struct job_timer timer;
	struct preparation preparation = { preinit, *last };

	last->is_due = false;
	background_run(key_cache_background(preinit->key_cache), &timer, run_preparation,
	               &preparation, sizeof preparation);
}

CK_RV preinit_operate(struct preinit *preinit, struct preinit_last *last, Craton__CryptKind kind,
                      CK_MECHANISM *mechanism, const struct loaded_key *key,
                      const struct bytes *data, const struct bytes *signature, struct buf *out)
{
	CK_RV rv;
	if (kind == CRATON__CRYPT_KIND__SIGN && mechanism->ulParameterLen == 0) {
		note_signature(last, key, mechanism->mechanism);
		if (key->resident && last->is_due)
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

/* ---- preparing */

/* Returns the ticket of a session on which the signature has been initialised; 0 if the token has
 * none to spare, or refuses. */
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

/* The key stays borrowed until its session is in the table, where forget_key looks for it. */
void preinit_next(struct preinit *preinit, struct preinit_last *last)
{
	if (!last->is_due)
		return;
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

/* ---- */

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
