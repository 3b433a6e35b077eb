#include "node/crypt/multipart.h"
#include "backend/selftest/reversal.h"
#include "backend/token/answer.h"
#include "node/crypt/crypt.h"
#include "node/crypt/key_call.h"
#include "node/crypt/lockstep.h"
#include "node/crypt/resident_use.h"
#include "node/crypt/result.h"
#include "node/crypt/routing.h"
#include "node/object/object.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#define PIECE_SIZE_MAX (1u << 20)         /* bytes of a result in one reply */
#define RESULT_SIZE_MAX ((size_t)1 << 31) /* bytes that a token may hold back until the end */

enum multipart_state {
	MULTIPART_SILENT, /* waits for the client's next request */
	MULTIPART_AT_WORK,
	MULTIPART_ENDED, /* evicted for another operation: it has lost its session and key */
};

struct multipart {
	struct parts parts;
	struct lockstep lockstep;
	struct loaded_key *key;
	CK_MECHANISM *mechanism;
	Craton__Mechanism *wire; /* a copy of the mechanism in the first request */
	struct mechanism_row row;
	size_t input_size;  /* the bytes of input before the current request */
	struct id id;       /* the key's id */
	const char *client; /* points to the name in the connection's struct client */
	bool is_stored;     /* true if the key is a token object */
	CK_RV rv;           /* the last token call's result, for parts_end */
	bool is_done;       /* true once the token has finished the operation */
	struct buf result;  /* the output of the LAST stage */
	size_t given;       /* the bytes of `result` that have been sent */
	EVP_MD_CTX *hash;   /* the digest of the input of an RSA signature, or NULL */

	/* The lock of struct multiparts guards the fields below. */
	enum multipart_state state;
	int64_t silent_since_ms;
	LIST_ENTRY(multipart) link;
};

struct multiparts {
	struct key_cache *key_cache;
	size_t count_max;
	int64_t silence_ms;
	pthread_mutex_t lock;
	LIST_HEAD(, multipart) list; /* the open operations, except evicted ones */
	size_t count;                /* the operations in `list`, and those that are being opened */
	_Atomic int64_t advanced_ms; /* when an open operation last finished a request */
};

struct multiparts *multiparts_create(struct key_cache *key_cache, size_t count_max,
                                     int64_t silence_ms)
{
	struct multiparts *multiparts = calloc(1, sizeof *multiparts);
	if (!multiparts)
		return NULL;

	multiparts->key_cache = key_cache;
	multiparts->count_max = count_max;
	multiparts->silence_ms = silence_ms;
	pthread_mutex_init(&multiparts->lock, NULL);
	return multiparts;
}

void multiparts_destroy(struct multiparts *multiparts)
{
	if (!multiparts)
		return;
	pthread_mutex_destroy(&multiparts->lock);
	free(multiparts);
}

size_t multiparts_count(struct multiparts *multiparts)
{
	pthread_mutex_lock(&multiparts->lock);
	size_t count = multiparts->count;
	pthread_mutex_unlock(&multiparts->lock);
	return count;
}

const CK_MECHANISM *multipart_mechanism(const struct multipart *multipart)
{
	return multipart->mechanism;
}

/* ---- The list of open operations */

/* Gives back the operation's token session and key. If the operation is unfinished, the pool closes
 * the session, which ends the operation in the token. */
static void release(struct multiparts *multiparts, struct multipart *multipart, CK_RV rv)
{
	lockstep_end(&multipart->lockstep, false);
	parts_end(&multipart->parts, rv);
	key_cache_return(multiparts->key_cache, multipart->key);
	multipart->key = NULL;
	token_end_use(key_cache_token(multiparts->key_cache), TOKEN_USE_LONG);
}

/* Returns the operation that has been idle longest, or NULL if none has been for silence_ms. */
static struct multipart *find_silent_locked(struct multiparts *multiparts)
{
	struct multipart *longest = NULL;
	int64_t until_ms = clock_ms() - multiparts->silence_ms;

	for (struct multipart *m = LIST_FIRST(&multiparts->list); m; m = LIST_NEXT(m, link))
		if (m->state == MULTIPART_SILENT && m->silent_since_ms <= until_ms &&
		    (!longest || m->silent_since_ms < longest->silent_since_ms))
			longest = m;

	return longest;
}

/* Returns true if one more operation stays within count_max, and still leaves half of the token's
 * sessions to other calls. To find out, it tries to open that many sessions, and releases the lock
 * while it does. A token with a single session passes too, because the node then buffers each
 * operation's input and holds no session for it (backend/key/use/parts.h). */
static bool has_room_locked(struct multiparts *multiparts)
{
	size_t open = 0, wanted = 0;
	while (multiparts->count < multiparts->count_max && open >= wanted &&
	       open < 2 * (multiparts->count + 1)) {
		wanted = 2 * (multiparts->count + 1);
		pthread_mutex_unlock(&multiparts->lock);
		open = token_sessions(key_cache_token(multiparts->key_cache), wanted);
		pthread_mutex_lock(&multiparts->lock);
	}

	return multiparts->count < multiparts->count_max &&
	       (open == 1 || open >= 2 * (multiparts->count + 1));
}

/* Returns true if `client` may open an operation beyond the limit. A single client can use up the
 * whole limit, which would lock out the others. So a client without an open operation may still
 * open one, until the total is 1.5 times count_max. */
static bool has_reserve_locked(const struct multiparts *multiparts, const char *client)
{
	for (const struct multipart *m = LIST_FIRST(&multiparts->list); m; m = LIST_NEXT(m, link))
		if (strcmp(m->client, client) == 0)
			return false;

	return !LIST_EMPTY(&multiparts->list) &&
	       multiparts->count < multiparts->count_max + multiparts->count_max / 2;
}

static void report_eviction(const char *client)
{
	static struct seldom seldom;
	unsigned untold;
	if (seldom_may_tell(&seldom, &untold))
		log_warn("node", "idle multi-part operation ended client=%s suppressed=%u", client,
		         untold);
}

/* Reserves a place for one more operation, and returns false if there is none. If all places are
 * taken, it evicts the operation that has been idle longest. Eviction takes only that operation's
 * token session and key; its connection still owns the struct. They can be released without the
 * lock, because no other thread touches them once the operation is off the list and marked as
 * ended. */
static bool take_place(struct multiparts *multiparts, const char *client)
{
	struct multipart ended = { .state = MULTIPART_ENDED };
	char owner[IDENTITY_TEXT_SIZE] = "";

	pthread_mutex_lock(&multiparts->lock);
	bool has_room = has_room_locked(multiparts);
	struct multipart *silent = has_room ? NULL : find_silent_locked(multiparts);
	has_room = has_room || (!silent && has_reserve_locked(multiparts, client));

	if (silent) {
		snprintf(owner, sizeof owner, "%s", silent->client);
		LIST_REMOVE(silent, link);
		silent->state = MULTIPART_ENDED;
		ended.parts = silent->parts;
		ended.lockstep = silent->lockstep;
		ended.key = silent->key;
		silent->parts = (struct parts){ .token = NULL };
		silent->lockstep = (struct lockstep){ .mechanism = NULL };
		silent->key = NULL;
	} else if (has_room) {
		multiparts->count++;
	}
	pthread_mutex_unlock(&multiparts->lock);

	if (silent) {
		report_eviction(owner);
		release(multiparts, &ended, CKR_OPERATION_ACTIVE);
	}
	return has_room || silent;
}

static void leave_place(struct multiparts *multiparts)
{
	pthread_mutex_lock(&multiparts->lock);
	multiparts->count--;
	pthread_mutex_unlock(&multiparts->lock);
}

/* Returns a waiting operation whose check holds a session, or NULL. It prefers one of `client`,
 * whose quota that session fills, and then one that can still be checked from its copy of the
 * input. */
static struct multipart *find_checked_locked(struct multiparts *multiparts, const char *client)
{
	struct multipart *best = NULL;
	int best_rank = -1;

	for (struct multipart *m = LIST_FIRST(&multiparts->list); m; m = LIST_NEXT(m, link)) {
		if (m->state != MULTIPART_SILENT || !lockstep_is_open(&m->lockstep) ||
		    m->parts.is_kept)
			continue;

		int rank = 2 * (strcmp(m->client, client) == 0) + parts_can_rewind(&m->parts);
		if (rank > best_rank) {
			best = m;
			best_rank = rank;
		}
	}
	return best;
}

/* Finds a session for a new operation while checks fill the quota, so that they take no place from
 * applications. If the pool cannot grow, a waiting operation loses its second one. Returns false if
 * there is none. */
static bool make_room_beside_checks(struct node *node, const char *client)
{
	struct multiparts *multiparts = node->multiparts;
	struct lockstep taken = { .mechanism = NULL };
	if (domain_checks_results(node->domain) && token_double_pool(node->token))
		return true;

	pthread_mutex_lock(&multiparts->lock);
	struct multipart *checked = find_checked_locked(multiparts, client);
	if (checked) {
		taken = checked->lockstep;
		checked->lockstep = (struct lockstep){ .mechanism = NULL };
	}
	pthread_mutex_unlock(&multiparts->lock);

	lockstep_end(&taken, false);
	return checked != NULL;
}

/* ---- One operation */

static struct multipart *multipart_create(struct loaded_key *key, CK_MECHANISM *mechanism)
{
	struct multipart *multipart = calloc(1, sizeof *multipart);
	if (!multipart)
		return NULL;

	multipart->key = key;
	multipart->mechanism = mechanism;
	multipart->state = MULTIPART_AT_WORK;
	buf_init(&multipart->result, RESULT_SIZE_MAX);

	struct attribute_list view = object_list(key->object);
	multipart->is_stored = attribute_list_bool(&view, CKA_TOKEN, false);
	id_from_bytes(&multipart->id, key->object->id.data, key->object->id.len);
	return multipart;
}

static void multipart_free(struct multipart *multipart)
{
	if (!multipart)
		return;
	craton__mechanism__free_unpacked(multipart->wire, NULL);
	EVP_MD_CTX_free(multipart->hash);
	free(multipart);
}

static struct key_call describe_call(const struct multipart *multipart, Craton__CryptKind kind)
{
	return (struct key_call){ .use = rules_use_of(kind),
		                  .row = multipart->row,
		                  .wire = multipart->wire,
		                  .key = object_list(multipart->key->object),
		                  .data = { NULL, multipart->input_size },
		                  .is_unfinished = true };
}

static CK_RV judge_call(struct context *context, struct multipart *multipart,
                        const struct key_call *call, CK_RV rv)
{
	return result_judge(context, call,
	                    &(struct call_keys){ &multipart->key, 1, multipart->mechanism }, rv);
}

static bool has_own_iv(const struct multipart *multipart)
{
	struct bytes iv;
	return mechanism_new_iv(multipart->mechanism, &iv);
}

/* Refuses a new operation for lack of sessions. The reply says whether an open operation has
 * recently finished a request. If so, the client library keeps retrying for longer. If not, the
 * token probably hangs, because an operation that was merely idle would have been evicted. */
static CK_RV refuse_as_busy(struct context *context)
{
	struct multiparts *multiparts = context->node->multiparts;
	int64_t advanced_ms = multiparts->advanced_ms;
	context->reply->is_advancing = advanced_ms &&
	                               clock_ms() - advanced_ms <= multiparts->silence_ms;

	return context_fail(
		context, CRATON__FAULT__FAULT_BUSY,
		"too many multi-part operations are open on this node; raise [token] sessions");
}

/* Starts a digest of the input, if the node will need one to check the operation's RSA signature.
 * Returns false on failure. */
static bool begin_hash(struct multipart *multipart, Craton__CryptKind kind)
{
	const EVP_MD *hash = result_check_find_hash(multipart->row.type);
	if (!hash || kind != CRATON__CRYPT_KIND__SIGN)
		return true;

	multipart->hash = EVP_MD_CTX_new();
	return multipart->hash && EVP_DigestInit_ex(multipart->hash, hash, NULL) == 1;
}

static CK_RV open_parts(struct context *context, struct multipart *multipart)
{
	struct multiparts *multiparts = context->node->multiparts;
	Craton__CryptKind kind = context->request->crypt->kind;
	multipart->client = context->client->name;
	multipart->row = context->mechanism;
	multipart->wire = wire_copy(&context->request->crypt->mechanism->base);
	if (!multipart->wire || !begin_hash(multipart, kind))
		return CKR_HOST_MEMORY;

	struct key_call call = describe_call(multipart, kind);
	CK_RV rv = routing_check(context, &call, multipart->mechanism, NULL);
	if (rv != CKR_OK)
		return rv;

	if (!take_place(multiparts, multipart->client))
		return refuse_as_busy(context);

	do
		rv = parts_begin(&multipart->parts, context->node->token, kind,
		                 multipart->mechanism, multipart->key);
	while (rv == CKR_SESSION_COUNT &&
	       make_room_beside_checks(context->node, multipart->client));
	if (rv != CKR_OK) {
		leave_place(multiparts);
		return rv == CKR_SESSION_COUNT ? refuse_as_busy(context)
		                               : judge_call(context, multipart, &call, rv);
	}

	if (multipart->key->is_in_second_token || key_call_needs_whole(context, &call))
		parts_keep_whole(&multipart->parts, has_own_iv(multipart));
	token_begin_use(context->node->token, TOKEN_USE_LONG, 0);

	pthread_mutex_lock(&multiparts->lock);
	LIST_INSERT_HEAD(&multiparts->list, multipart, link);
	pthread_mutex_unlock(&multiparts->lock);
	return CKR_OK;
}

CK_RV multipart_begin(struct context *context, struct loaded_key *key, CK_MECHANISM *mechanism,
                      struct multipart **out)
{
	struct multipart *multipart = multipart_create(key, mechanism);
	CK_RV rv = multipart ? open_parts(context, multipart) : CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		*out = multipart;
	else
		multipart_free(multipart);
	return rv;
}

/* Marks the operation as busy, so that no other thread can evict it. Returns false if it has been
 * evicted already. */
static bool begin_work(struct multiparts *multiparts, struct multipart *multipart)
{
	pthread_mutex_lock(&multiparts->lock);
	bool is_there = multipart->state != MULTIPART_ENDED;
	if (is_there)
		multipart->state = MULTIPART_AT_WORK;
	pthread_mutex_unlock(&multiparts->lock);
	return is_there;
}

static void end_work(struct multiparts *multiparts, struct multipart *multipart)
{
	pthread_mutex_lock(&multiparts->lock);
	multipart->state = MULTIPART_SILENT;
	multipart->silent_since_ms = clock_ms();
	pthread_mutex_unlock(&multiparts->lock);
}

/* Checks that the client may still use the operation's key, and that the key still exists. A key
 * that is in use stays in the token even after it has been destroyed in the directory. */
static CK_RV check_key(struct context *context, const struct multipart *multipart)
{
	struct attribute_list view = object_list(multipart->key->object);
	Craton__Object *object = NULL;
	uint64_t version;

	if (multipart->key->object->slot != context->request->slot)
		return CKR_KEY_HANDLE_INVALID;
	if (!rules_visible(&context->asker, &view))
		return CKR_USER_NOT_LOGGED_IN;
	if (!multipart->is_stored)
		return CKR_OK;

	struct loaded_key *now = key_cache_borrow(context->node->key_cache, &multipart->id);
	bool is_same = now == multipart->key;
	key_cache_return(context->node->key_cache, now);
	if (is_same)
		return CKR_OK;

	/* The key has left the cache. The directory shows whether it was destroyed. */
	enum err err = directory_object(context->node->directory, context->request->slot,
	                                &multipart->id, &object, &version);
	object_destroy(object);
	return err == ERR_NOT_FOUND ? CKR_KEY_HANDLE_INVALID
	                            : context_fail_err(context, err, "reading a key");
}

/* Passes the request's data to the token, and finishes the operation if the stage is LAST. The
 * output replaces the contents of `out`. */
static CK_RV feed_token(struct context *context, struct multipart *multipart,
                        const struct key_call *call, struct buf *out)
{
	const Craton__Crypt *crypt = context->request->crypt;
	const struct operation_part part = {
		.data = bytes_of_field(crypt->data),
		.signature = call->signature,
		.is_last = !call->is_unfinished,
	};

	if (result_choose_check(context, call) == CHECK_TWICE)
		multipart->rv = lockstep_feed(&multipart->lockstep,
		                              key_cache_background(context->node->key_cache), call,
		                              &multipart->parts, &part, out);
	else
		multipart->rv = lockstep_feed_one(&multipart->parts, &part, out);
	return multipart->rv;
}

/* Returns true if the operation can be started again from its saved input. That is impossible if
 * the token has lost the key, or has chosen an IV that the application may have seen already. */
static bool can_go_back(const struct context *context, const struct multipart *multipart, CK_RV rv)
{
	return parts_can_rewind(&multipart->parts) && answer_classify(rv) != ANSWER_KEY &&
	       !(context->failure.is_bound && has_own_iv(multipart));
}

/* Returns true if the failed multi-part operation is worth repeating in a single part. Some tokens
 * support a mechanism only in that form. This is a possible cause if the failure is not transient:
 * `rv` either blames the call itself, or has now been returned twice. */
static bool may_work_whole(const struct context *context, const struct multipart *multipart,
                           const struct key_call *call, CK_RV rv)
{
	bool is_lasting = answer_classify(rv) == ANSWER_CALL || rv == context->failure.doubtful_rv;
	return is_lasting && !multipart->parts.is_whole && rv != input_get_verdict(call) &&
	       input_check(call) == CKR_OK && can_go_back(context, multipart, rv);
}

/* Retries the request's part after switching the operation to buffer its input for a single-part
 * token call. If the data is too large for that, it returns `first_rv`. That is the code of the
 * failed multi-part call, which is more useful to the application. */
static CK_RV feed_whole(struct context *context, struct multipart *multipart,
                        const struct key_call *call, CK_RV first_rv, struct buf *out)
{
	parts_keep_whole(&multipart->parts, has_own_iv(multipart));
	CK_RV rv = feed_token(context, multipart, call, out);
	return rv == CKR_DATA_LEN_RANGE || rv == CKR_ENCRYPTED_DATA_LEN_RANGE ||
	                       answer_classify(rv) == ANSWER_MEMORY
	               ? first_rv
	               : rv;
}

/* Prepares the operation for the request's part. Normally it marks the current position in the
 * input. If this is a retry of the part after a token error, it restarts the operation in the token
 * instead, and replays the input up to that mark. */
static CK_RV prepare_part(struct context *context, struct multipart *multipart)
{
	if (!context->failure.is_bound || !context->failure.repeats) {
		parts_mark(&multipart->parts);
		return CKR_OK;
	}

	CK_RV rv = parts_rewind(&multipart->parts);
	return rv == CKR_OK ? rv
	                    : context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
	                                   "the node's token has lost the operation: %s",
	                                   answer_describe(rv).text);
}

/* Checks the result of an operation that has run without a second one beside it. */
static CK_RV check_afterwards(struct context *context, const struct key_call *call,
                              const struct token_result *result)
{
	if (result_choose_check(context, call) == CHECK_PUBLICLY)
		return result_check(context->node->token, result);
	if (result->lacks_input)
		return CKR_OK;
	if (result_has_own_iv(call, result->mechanism))
		return reversal_check_ciphertext(context->node->domain, result->mechanism,
		                                 result->key, result->input, result->output);
	return result_check_again(context->node->token, result);
}

/* Checks the whole output of a finished operation. It consists of `given_size` bytes that earlier
 * replies have carried, followed by `end`. If the check fails, the library begins the operation
 * again. */
static CK_RV check_output(struct context *context, struct multipart *multipart,
                          const struct key_call *call, const struct buf *end, size_t given_size)
{
	struct parts *parts = &multipart->parts;
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned digest_size = 0;
	if (multipart->hash && EVP_DigestFinal_ex(multipart->hash, digest, &digest_size) != 1)
		return CKR_HOST_MEMORY;

	struct buf output;
	bool is_complete = parts->has_all_input && parts->first_output.size >= given_size;
	buf_init(&output, RESULT_SIZE_MAX);
	if (is_complete && given_size) {
		buf_add(&output, parts->first_output.data, given_size);
		buf_add(&output, end->data, end->size);
	}

	const struct token_result result = {
		.kind = parts->kind,
		.mechanism = multipart->mechanism,
		.key = multipart->key,
		.input = bytes_of_buf(&parts->input),
		.output = bytes_of_buf(output.size ? &output : end),
		.lacks_input = !is_complete,
		.digest = { digest, digest_size },
	};

	parts_release_session(parts);
	context->failure.is_last_try = true;
	CK_RV rv = CKR_HOST_MEMORY;
	if (!output.failed)
		rv = judge_call(context, multipart, call, check_afterwards(context, call, &result));

	buf_finish(&output);
	return rv;
}

static CK_RV take_part(struct context *context, struct multipart *multipart, struct buf *out)
{
	const Craton__Crypt *crypt = context->request->crypt;
	struct key_call call = describe_call(multipart, multipart->parts.kind);
	call.data.size += crypt->data.len;
	call.signature = (struct bytes){ crypt->signature.data, crypt->signature.len };
	call.is_unfinished = crypt->stage != CRATON__CRYPT_STAGE__LAST;

	CK_RV rv = key_call_admit(context, &call);
	if (rv != CKR_OK || (rv = prepare_part(context, multipart)) != CKR_OK)
		return rv;

	/* openCryptoki refuses C_SignFinal and C_VerifyFinal if no part came before. So with a key
	 * such as ML-DSA, an empty message goes to the token in a single part. */
	if (!call.is_unfinished && !call.data.size && parameter_set_of(&call.key))
		parts_keep_whole(&multipart->parts, false);

	size_t given_size = multipart->parts.output_size;
	rv = feed_token(context, multipart, &call, out);
	if (rv != CKR_OK && may_work_whole(context, multipart, &call, rv)) {
		context->failure.is_explained = true;
		rv = feed_whole(context, multipart, &call, rv, out);
	}
	if (rv != CKR_OK) {
		context->failure.is_last_try = context->failure.is_bound &&
		                               !can_go_back(context, multipart, rv);
		return judge_call(context, multipart, &call, rv);
	}

	multipart->input_size = call.data.size;
	multipart->is_done = !call.is_unfinished;

	if (multipart->hash &&
	    EVP_DigestUpdate(multipart->hash, crypt->data.data, crypt->data.len) != 1)
		return CKR_HOST_MEMORY;
	if (!multipart->is_done)
		return CKR_OK;

	bool is_confirmed = lockstep_is_open(&multipart->lockstep);
	lockstep_end(&multipart->lockstep, true);
	enum check_method method = result_choose_check(context, &call);
	if (is_confirmed || (method != CHECK_PUBLICLY && method != CHECK_TWICE))
		return CKR_OK;
	return check_output(context, multipart, &call, out, given_size);
}

/* Handles the stage LAST. A large result takes several LAST requests: the first finishes the
 * operation, and each returns the next piece. *more is set while pieces are left. */
static CK_RV last(struct context *context, struct multipart *multipart, struct buf *out, bool *more)
{
	struct buf *result = &multipart->result;
	struct key_call call = describe_call(multipart, multipart->parts.kind);
	CK_RV rv = multipart->is_done ? rights_check_call(context->client->rights, &call)
	                              : take_part(context, multipart, result);
	if (rv != CKR_OK)
		return rv;

	size_t left = result->size - multipart->given,
	       size = left < PIECE_SIZE_MAX ? left : PIECE_SIZE_MAX;
	if (size)
		buf_add(out, result->data + multipart->given, size);
	multipart->given += size;
	*more = size < left;
	return CKR_OK;
}

CK_RV multipart_go_on(struct context *context, struct multipart *multipart, struct buf *out,
                      bool *more)
{
	struct multiparts *multiparts = context->node->multiparts;
	bool is_last = context->request->crypt->stage == CRATON__CRYPT_STAGE__LAST;
	*more = false;
	context->failure.is_bound = crypt_is_part(context->request);

	if (!begin_work(multiparts, multipart))
		return context_fail(
			context, CRATON__FAULT__FAULT_BUSY,
			"the multi-part operation was idle and lost its token session to another; "
			"raise [token] sessions");

	if (!multipart->is_done)
		multipart->rv = CKR_OPERATION_ACTIVE;
	else if (!is_last)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the multi-part operation has ended already");

	CK_RV rv = check_key(context, multipart);
	if (rv == CKR_OK && multipart->key->resident && crypt_is_part(context->request))
		rv = resident_admit(context, multipart->key);
	if (rv == CKR_OK)
		rv = is_last ? last(context, multipart, out, more)
		             : take_part(context, multipart, out);

	if (rv == CKR_OK && !multipart->is_done)
		multipart->rv = CKR_OPERATION_ACTIVE;
	if (rv == CKR_OK)
		multiparts->advanced_ms = clock_ms();
	if (rv == CKR_OK && (!is_last || *more))
		end_work(multiparts, multipart);
	return rv;
}

void multipart_end(struct multiparts *multiparts, struct multipart *multipart)
{
	if (!multipart)
		return;
	if (begin_work(multiparts, multipart)) {
		pthread_mutex_lock(&multiparts->lock);
		LIST_REMOVE(multipart, link);
		pthread_mutex_unlock(&multiparts->lock);
		release(multiparts, multipart, multipart->rv);
		leave_place(multiparts);
	}

	buf_finish(&multipart->result);
	free(multipart->mechanism);
	multipart_free(multipart);
}
