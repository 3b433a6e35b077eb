/* Tokens that have one session, or show a session object only to the session that made it: the
 * stand-in for other makers' tokens is one of each. */
#include "backend/domain/domain_private.h"
#include "backend/key/use/key_cache.h"
#include "backend/key/use/parts.h"
#include "backend/token/token_private.h"
#include "tests/unit/backend/house.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define KEYS 4
#define THREADS 4
#define ROUNDS 20

static const char *const settings[] = { "sessions=1", "own-objects" };

struct bench {
	struct house house;
	struct token *token;
	struct key_cache *key_cache;
	struct pair pairs[KEYS];
};

/* With room for fewer keys than there are: they are loaded again and again. */
static void bench_open(struct bench *bench, const char *standin)
{
	setenv("CRATON_STANDIN", standin, 1);
	house_open(&bench->house, 1);
	bench->token = bench->house.tokens[0];
	bench->key_cache = key_cache_create(bench->house.domains[0], KEYS - 2);
	CU_ASSERT_FATAL(bench->key_cache && bench->token->is_single);
	for (size_t i = 0; i < KEYS; i++)
		CU_ASSERT_EQUAL_FATAL(
			pair_ec(bench->house.domains[0], curve_p256, &bench->pairs[i]), CKR_OK);
}

static void bench_close(struct bench *bench)
{
	for (size_t i = 0; i < KEYS; i++)
		pair_free(&bench->pairs[i]);
	key_cache_destroy(bench->key_cache);
	house_close(&bench->house);
}

static CK_RV run(struct bench *bench, const Craton__Object *object, Craton__CryptKind kind,
                 CK_MECHANISM_TYPE type, const struct buf *signature, struct buf *out)
{
	static const uint8_t digest[32] = { 1 };
	CK_MECHANISM mechanism = { type, NULL, 0 };
	struct loaded_key *key;
	CK_RV rv = key_cache_load(bench->key_cache, key_cache_epoch(bench->key_cache),
	                          object_copy(object), &key);
	if (rv != CKR_OK)
		return rv;
	rv = operate(bench->token, kind, &mechanism, key, digest, sizeof digest,
	             signature ? signature->data : NULL, signature ? signature->size : 0, out);
	key_cache_return(bench->key_cache, key);
	key_cache_clean(bench->key_cache);
	return rv;
}

static CK_RV sign_and_verify(struct bench *bench, const struct pair *pair)
{
	struct buf signature;
	buf_init(&signature, 8192);
	CK_RV rv = run(bench, pair->private, CRATON__CRYPT_KIND__SIGN, CKM_ECDSA, NULL, &signature);
	if (rv == CKR_OK)
		rv = run(bench, pair->public, CRATON__CRYPT_KIND__VERIFY, CKM_ECDSA, &signature,
		         NULL);
	buf_finish(&signature);
	return rv;
}

static void *sign_often(void *context)
{
	struct bench *bench = context;
	for (size_t i = 0; i < ROUNDS; i++)
		if (sign_and_verify(bench, &bench->pairs[i % KEYS]) != CKR_OK)
			return "failed";
	return NULL;
}

static void threads_share_the_only_session(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
		struct bench bench;
		pthread_t threads[THREADS];
		bench_open(&bench, settings[i]);
		for (size_t t = 0; t < THREADS; t++)
			CU_ASSERT_FATAL(pthread_create(&threads[t], NULL, sign_often, &bench) == 0);
		for (size_t t = 0; t < THREADS; t++) {
			void *failed;
			pthread_join(threads[t], &failed);
			CU_ASSERT_PTR_NULL(failed);
		}
		CHECK_EQUAL(domain_probe(bench.house.domains[0]), CKR_OK);
		bench_close(&bench);
	}
}

/* The session owns login and loaded keys, so it stays open. */
static void failed_operation_costs_no_key(void)
{
	struct bench bench;
	bench_open(&bench, "sessions=1");
	uint64_t generation = token_generation(bench.token);
	CHECK_EQUAL(sign_and_verify(&bench, &bench.pairs[0]), CKR_OK);
	CU_ASSERT_NOT_EQUAL(run(&bench, bench.pairs[0].private, CRATON__CRYPT_KIND__SIGN,
	                        CKM_AES_ECB, NULL, NULL),
	                    CKR_OK);
	uint64_t hits = key_cache_counts(bench.key_cache).hits;
	CHECK_EQUAL(sign_and_verify(&bench, &bench.pairs[0]), CKR_OK);
	CHECK_EQUAL(key_cache_counts(bench.key_cache).hits, hits + 2);
	CHECK_EQUAL(token_generation(bench.token), generation);
	bench_close(&bench);
}

static CK_C_Sign sign_really;

/* With too small a buffer the operation goes on. */
static CK_RV keep_operation(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size,
                            CK_BYTE *signature, CK_ULONG *signature_size)
{
	*signature_size = 1;
	sign_really(session, data, size, signature, signature_size);
	return CKR_FUNCTION_FAILED;
}

/* Against the standard, which ends an operation with any error. */
static void operation_that_the_token_keeps_ends_with_a_fresh_start(void)
{
	struct bench bench;
	bench_open(&bench, "sessions=1");
	CK_FUNCTION_LIST *p11 = token_functions(bench.token);
	sign_really = p11->C_Sign;
	p11->C_Sign = keep_operation;
	CHECK_EQUAL(sign_and_verify(&bench, &bench.pairs[0]), CKR_FUNCTION_FAILED);
	p11->C_Sign = sign_really;
	CHECK_EQUAL(sign_and_verify(&bench, &bench.pairs[0]), CKR_OPERATION_ACTIVE);
	CHECK_EQUAL(domain_probe(bench.house.domains[0]), CKR_OPERATION_ACTIVE);
	start_afresh(bench.token);
	CHECK_EQUAL(domain_probe(bench.house.domains[0]), CKR_OK);
	CHECK_EQUAL(sign_and_verify(&bench, &bench.pairs[0]), CKR_OK);
	bench_close(&bench);
}

/* A prepared signature would keep it from all others. */
static void only_session_is_never_spare(void)
{
	struct bench bench;
	CK_SESSION_HANDLE session, keeper;
	bench_open(&bench, "own-objects");
	CHECK_EQUAL(token_sessions(bench.token, 2), 1);
	CHECK_EQUAL(
		token_borrow_for(bench.token, &(struct token_need){ .is_spare = true }, &session),
		CKR_SESSION_COUNT);
	CU_ASSERT_EQUAL_FATAL(token_borrow(bench.token, &session), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(token_keeper_enter(bench.token, &keeper), CKR_OK);
	CHECK_EQUAL(keeper, session);
	token_keeper_leave(bench.token);
	token_return(bench.token, session, CKR_OK);
	bench_close(&bench);
}

static CK_RV in_parts(struct bench *bench, struct loaded_key *key, size_t parts_count,
                      CK_RV *between, struct buf *out)
{
	static uint8_t part[1 << 20];
	CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 };
	struct parts parts;
	CK_RV rv = parts_begin(&parts, bench->token, CRATON__CRYPT_KIND__SIGN, &hmac, key);
	for (size_t i = 0; rv == CKR_OK && i < parts_count; i++)
		rv = parts_update(&parts, &(struct bytes){ part, sizeof part }, out);
	*between = sign_and_verify(bench, &bench->pairs[0]);
	if (rv == CKR_OK)
		rv = parts_final(&parts, &(struct bytes){ NULL, 0 }, out);
	parts_end(&parts, rv);
	return rv;
}

/* The session is others' until the operation's end. */
static void operation_in_parts_is_done_at_its_end(void)
{
	static const uint8_t whole[3 << 20];
	CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 };
	struct bench bench;
	struct loaded_key *key;
	Craton__Object *secret;
	struct buf once, parts;
	CK_RV between;
	bench_open(&bench, "own-objects");
	buf_init(&once, 8192);
	buf_init(&parts, 8192);
	CU_ASSERT_EQUAL_FATAL(
		secret_key(bench.house.domains[0], CKM_GENERIC_SECRET_KEY_GEN,
	                   (struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY }, 32,
	                   &secret),
		CKR_OK);
	CU_ASSERT_EQUAL_FATAL(key_cache_load(bench.key_cache, key_cache_epoch(bench.key_cache),
	                                     object_copy(secret), &key),
	                      CKR_OK);
	CHECK_EQUAL(operate(bench.token, CRATON__CRYPT_KIND__SIGN, &hmac, key, whole, sizeof whole,
	                    NULL, 0, &once),
	            CKR_OK);
	CHECK_EQUAL(in_parts(&bench, key, 3, &between, &parts), CKR_OK);
	CHECK_EQUAL(between, CKR_OK);
	CHECK_EQUAL(parts.size, 32);
	CU_ASSERT(once.size == parts.size && memcmp(once.data, parts.data, once.size) == 0);
	CHECK_EQUAL(in_parts(&bench, key, 65, &between, &parts), CKR_DATA_LEN_RANGE);
	CHECK_EQUAL(between, CKR_OK);
	key_cache_return(bench.key_cache, key);
	buf_finish(&once);
	buf_finish(&parts);
	object_free(secret);
	bench_close(&bench);
}

static void two_sessions_are_used_side_by_side(void)
{
	struct house house;
	setenv("CRATON_STANDIN", "sessions=2", 1);
	house_open(&house, 1);
	CU_ASSERT_FALSE(house.tokens[0]->is_single);
	CHECK_EQUAL(token_sessions(house.tokens[0], 2), 1); /* besides the keeper's */
	CHECK_EQUAL(domain_probe(house.domains[0]), CKR_OK);
	house_close(&house);
}

TESTS("backend: single session", SAY(threads_share_the_only_session),
      SAY(failed_operation_costs_no_key),
      SAY(operation_that_the_token_keeps_ends_with_a_fresh_start), SAY(only_session_is_never_spare),
      SAY(operation_in_parts_is_done_at_its_end), SAY(two_sessions_are_used_side_by_side))
