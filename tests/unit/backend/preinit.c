#include "backend/key/use/preinit.h"
#include "tests/unit/backend/house.h"
#include <pthread.h>
#include <stdlib.h>

static const uint8_t hash[32] = { 7 };
static CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };

#define SESSIONS 16

/* A token with its keys, and one connection that signs. */
struct signing {
	struct house house;
	struct key_cache *key_cache;
	struct preinit *preinit;
	struct preinit_last last;
};

static void signing_open(struct signing *signing)
{
	*signing = (struct signing){ .key_cache = NULL };
	house_open(&signing->house, 1);
	signing->key_cache = key_cache_create(signing->house.domains[0], 10);
	signing->preinit = preinit_create(signing->key_cache, SESSIONS);
	CU_ASSERT_FATAL(signing->preinit != NULL);
}

static void signing_close(struct signing *signing)
{
	preinit_destroy(signing->preinit);
	key_cache_destroy(signing->key_cache);
	house_close(&signing->house);
}

static struct loaded_key *borrow(struct signing *signing, const Craton__Object *object)
{
	struct loaded_key *key = NULL;
	struct id id;
	CU_ASSERT_FATAL(id_from_bytes(&id, object->id.data, object->id.len));
	uint64_t epoch = key_cache_epoch(signing->key_cache);
	if (!(key = key_cache_borrow(signing->key_cache, &id)))
		CU_ASSERT_EQUAL_FATAL(
			key_cache_load(signing->key_cache, epoch, object_copy(object), &key),
			CKR_OK);
	return key;
}

static CK_RV sign(struct signing *signing, struct preinit_last *last, const struct pair *pair,
                  CK_MECHANISM *mechanism, struct buf *out)
{
	struct bytes data = { hash, sizeof hash }, none = { NULL, 0 };
	struct loaded_key *key = borrow(signing, pair->private);
	CK_RV rv = preinit_operate(signing->preinit, last, CRATON__CRYPT_KIND__SIGN, mechanism, key,
	                           &data, &none, out);
	key_cache_return(signing->key_cache, key);
	return rv;
}

/* A signature that the public half verifies, and what follows its reply. */
static bool signs(struct signing *signing, struct preinit_last *last, const struct pair *pair)
{
	struct buf out;
	buf_init(&out, 8192);
	bool is_good = sign(signing, last, pair, &ecdsa, &out) == CKR_OK &&
	               verify_with(signing->house.domains[0], pair->public, CKM_ECDSA,
	                           (struct bytes){ hash, sizeof hash },
	                           (struct bytes){ out.data, out.size }) == CKR_OK;
	buf_finish(&out);
	preinit_next(signing->preinit, last);
	return is_good;
}

/* Signs `count` times; how many of these found a prepared session. */
static uint64_t hits_of(struct signing *signing, const struct pair *pair, int count)
{
	uint64_t before = preinit_hits(signing->preinit);
	for (int i = 0; i < count; i++)
		CU_ASSERT(signs(signing, &signing->last, pair));
	return preinit_hits(signing->preinit) - before;
}

static void third_signature_in_a_row_finds_a_prepared_session(void)
{
	struct signing signing;
	struct pair pair;
	signing_open(&signing);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &pair), CKR_OK);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 2), 0);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 3), 3);
	pair_free(&pair);
	signing_close(&signing);
}

/* The token may give the old key's handle to a new one. */
static void prepared_session_ends_with_its_key(void)
{
	struct signing signing;
	struct pair one, two;
	signing_open(&signing);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &one), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &two), CKR_OK);
	for (int round = 0; round < 3; round++) {
		CU_ASSERT_EQUAL(hits_of(&signing, &one, 3), 1);
		key_cache_remove_all(signing.key_cache);
		key_cache_clean(signing.key_cache);
		CU_ASSERT_EQUAL(hits_of(&signing, &two, 3), 1);
		key_cache_remove_all(signing.key_cache);
		key_cache_clean(signing.key_cache);
	}
	pair_free(&one);
	pair_free(&two);
	signing_close(&signing);
}

static void signature_succeeds_after_the_token_lost_its_prepared_session(void)
{
	struct signing signing;
	struct pair pair;
	signing_open(&signing);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &pair), CKR_OK);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 3), 1);
	start_afresh(signing.house.tokens[0]);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 3), 1);
	pair_free(&pair);
	signing_close(&signing);
}

static void prepared_session_gives_way_when_the_pool_has_no_other(void)
{
	struct signing signing;
	struct pair pair;
	CK_SESSION_HANDLE sessions[SESSIONS * 4];
	signing_open(&signing);
	struct token *token = signing.house.tokens[0];
	size_t count = token_sessions(token, sizeof sessions / sizeof *sessions);
	CU_ASSERT_FATAL(count <= sizeof sessions / sizeof *sessions);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &pair), CKR_OK);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 3), 1); /* one is prepared now */
	for (size_t i = 0; i < count; i++)
		CU_ASSERT_EQUAL_FATAL(token_borrow(token, &sessions[i]), CKR_OK);
	for (size_t i = 0; i < count; i++)
		token_return(token, sessions[i], CKR_OK);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 1), 0);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 1), 1);
	pair_free(&pair);
	signing_close(&signing);
}

static void mechanism_with_a_parameter_is_never_prepared(void)
{
	struct signing signing;
	struct pair pair;
	CK_RSA_PKCS_PSS_PARAMS parameter = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
	CK_MECHANISM pss = { CKM_RSA_PKCS_PSS, &parameter, sizeof parameter };
	signing_open(&signing);
	CU_ASSERT_EQUAL_FATAL(pair_rsa(signing.house.domains[0], 2048, &pair), CKR_OK);
	for (int i = 0; i < 4; i++) {
		struct buf out;
		buf_init(&out, 8192);
		CU_ASSERT_EQUAL(sign(&signing, &signing.last, &pair, &pss, &out), CKR_OK);
		preinit_next(signing.preinit, &signing.last);
		buf_finish(&out);
	}
	CU_ASSERT_EQUAL(preinit_hits(signing.preinit), 0);
	pair_free(&pair);
	signing_close(&signing);
}

struct signer {
	struct signing *signing;
	const struct pair *pair;
	int failures;
};

static void *sign_often(void *argument)
{
	struct signer *signer = argument;
	struct preinit_last last = { .serial = 0 };
	for (int i = 0; i < 60; i++)
		signer->failures += !signs(signer->signing, &last, signer->pair);
	return NULL;
}

/* Two keys, four connections, and a cache that is emptied all the while. */
static void connections_never_sign_with_each_others_keys(void)
{
	struct signing signing;
	struct pair pairs[2];
	struct signer signers[4];
	pthread_t threads[4];
	signing_open(&signing);
	for (size_t i = 0; i < 2; i++)
		CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &pairs[i]),
		                      CKR_OK);
	for (size_t i = 0; i < 4; i++) {
		signers[i] = (struct signer){ &signing, &pairs[i % 2], 0 };
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, sign_often, &signers[i]),
		                      0);
	}
	for (int i = 0; i < 20; i++) {
		CU_ASSERT(signs(&signing, &signing.last, &pairs[0]));
		key_cache_remove_all(signing.key_cache);
	}
	for (size_t i = 0; i < 4; i++) {
		pthread_join(threads[i], NULL);
		CU_ASSERT_EQUAL(signers[i].failures, 0);
	}
	pair_free(&pairs[0]);
	pair_free(&pairs[1]);
	signing_close(&signing);
}

static struct {
	struct signing *signing;
	CK_C_SignInit sign_init;
	unsigned calls;
} overlapping;

static void prepare_for_another_connection(void)
{
	struct preinit_last last = overlapping.signing->last;
	last.is_due = true;
	preinit_next(overlapping.signing->preinit, &last);
}

static CK_RV sign_init_slowly(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                              CK_OBJECT_HANDLE key)
{
	overlapping.calls++;
	prepare_for_another_connection();
	return overlapping.sign_init(session, mechanism, key);
}

static void overlapping_preparations_waste_no_calls(void)
{
	struct signing signing;
	struct pair pair;
	signing_open(&signing);
	CK_FUNCTION_LIST *p11 = token_functions(signing.house.tokens[0]);
	CU_ASSERT_EQUAL_FATAL(pair_ec(signing.house.domains[0], curve_p256, &pair), CKR_OK);
	CU_ASSERT_EQUAL(hits_of(&signing, &pair, 1), 0);
	overlapping.signing = &signing;
	overlapping.sign_init = p11->C_SignInit;
	p11->C_SignInit = sign_init_slowly;
	prepare_for_another_connection();
	p11->C_SignInit = overlapping.sign_init;
	CU_ASSERT_EQUAL(overlapping.calls, SESSIONS / 4);
	pair_free(&pair);
	signing_close(&signing);
}

TESTS("backend: preinit", SAY(third_signature_in_a_row_finds_a_prepared_session),
      SAY(prepared_session_ends_with_its_key),
      SAY(signature_succeeds_after_the_token_lost_its_prepared_session),
      SAY(prepared_session_gives_way_when_the_pool_has_no_other),
      SAY(overlapping_preparations_waste_no_calls),
      SAY(mechanism_with_a_parameter_is_never_prepared),
      SAY(connections_never_sign_with_each_others_keys))
