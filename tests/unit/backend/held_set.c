/* Node-generated post-quantum keys, on a stand-in that uses them but cannot wrap them. Generation
 * needs OpenSSL 3.5 at run time; import does not. */
#include "backend/key/held.h"
#include "backend/key/wrap.h"
#include "backend/survey/sample.h"
#include "tests/unit/backend/workshop.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#define ALL_KINDS (HELD_ML_DSA | HELD_ML_KEM | HELD_SLH_DSA)
/* Without the classical pairs and SLH-DSA's generation, the survey is short. */
#define RULES \
	"post-quantum,no-wrap=ml-dsa+ml-kem+slh-dsa,secret-max=256,lacks=0x0+0x10+0x20+0x1040+" \
	"0x2000+0x2001+0x1055+0x2d,lacks-sets=3"

static const struct bytes message = { "message", 7 };
static struct workshop shop;

static bool has_algorithms(void)
{
	return OpenSSL_version_num() >= 0x30500000;
}

static void open_shop(void)
{
	setenv("CRATON_STANDIN", RULES, 1);
	workshop_open(&shop);
}

static void close_shop(void)
{
	workshop_close(&shop);
}

static Craton__Object *create_key(struct kind kind, CK_ULONG set)
{
	Craton__Object *object = object_new(kind);
	object_set_number(object, CKA_PARAMETER_SET, set);
	if (kind.type == CKK_ML_KEM)
		object_set_bool(object,
		                kind.class == CKO_PUBLIC_KEY ? CKA_ENCAPSULATE : CKA_DECAPSULATE,
		                true);
	return object;
}

static CK_RV generate_pair(CK_MECHANISM_TYPE generation, CK_KEY_TYPE type, CK_ULONG set,
                           struct pair *out)
{
	domain_set_held(shop.domain, ALL_KINDS, ALL_KINDS);
	out->public = create_key((struct kind){ CKO_PUBLIC_KEY, type, OPEN_KEY }, set);
	out->private = create_key((struct kind){ CKO_PRIVATE_KEY, type, OPEN_KEY }, set);
	return generate_key_pair(shop.domain, &(CK_MECHANISM){ generation, NULL, 0 }, out->public,
	                         out->private);
}

static CK_RV import_part(CK_ULONG set, CK_ATTRIBUTE_TYPE type, struct bytes part,
                         Craton__Object **out)
{
	struct attribute_list secret = { 0 };
	domain_set_held(shop.domain, ALL_KINDS, ALL_KINDS);
	*out = create_key((struct kind){ CKO_PRIVATE_KEY, CKK_ML_DSA, OPEN_KEY }, set);
	CHECK_EQUAL(attribute_list_set(&secret, type, part.data, part.size), ERR_OK);
	CK_RV rv = seal_import(shop.domain, &secret, *out);
	attribute_list_finish(&secret);
	return rv;
}

static void check_part(const Craton__Object *key, CK_ATTRIBUTE_TYPE type, struct bytes expected)
{
	struct buf value;
	buf_init(&value, RESULT_MAX);
	CHECK_EQUAL(unseal_value(shop.domain, key, type, &value), CKR_OK);
	CHECK_EQUAL(value.size, expected.size);
	CU_ASSERT(value.size == expected.size &&
	          memcmp(value.data, expected.data, value.size) == 0);
	buf_finish(&value);
}

static void check_signature(const struct pair *pair, CK_MECHANISM_TYPE mechanism)
{
	struct buf signature;
	buf_init(&signature, RESULT_MAX);
	CHECK_EQUAL(sign_with(shop.domain, pair->private, mechanism, message, &signature), CKR_OK);
	CHECK_EQUAL(verify_with(shop.domain, pair->public, mechanism, message,
	                        (struct bytes){ signature.data, signature.size }),
	            CKR_OK);
	buf_finish(&signature);
}

static void check_encapsulation(const struct pair *pair, CK_MECHANISM_TYPE type)
{
	const struct kind kind = { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY };
	CK_MECHANISM mechanism = { type, NULL, 0 };
	Craton__Object *sent = object_new(kind), *received = object_new(kind);
	struct loaded_key *public = take(&shop, pair->public),
			  *private = take(&shop, pair->private);
	struct buf ciphertext, secret;
	buf_init(&ciphertext, RESULT_MAX);
	buf_init(&secret, RESULT_MAX);
	CHECK_EQUAL(encapsulate_key(shop.domain, &mechanism, public, sent, &ciphertext), CKR_OK);
	CHECK_EQUAL(decapsulate_key(shop.domain, &mechanism, private,
	                            (struct bytes){ ciphertext.data, ciphertext.size }, received),
	            CKR_OK);
	read_value(&shop, sent, &secret);
	check_part(received, CKA_VALUE, (struct bytes){ secret.data, secret.size });
	key_cache_return(shop.key_cache, public);
	key_cache_return(shop.key_cache, private);
	buf_finish(&ciphertext);
	buf_finish(&secret);
	object_free(sent);
	object_free(received);
}

static void node_generates_each_type_where_openssl_has_it(void)
{
	static const struct {
		CK_MECHANISM_TYPE generation, use;
		CK_KEY_TYPE type;
		CK_ULONG set;
		void (*check_use)(const struct pair *, CK_MECHANISM_TYPE);
	} cases[] = {
		{ CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_DSA, CKK_ML_DSA, CKP_ML_DSA_65, check_signature },
		{ CKM_ML_KEM_KEY_PAIR_GEN, CKM_ML_KEM, CKK_ML_KEM, CKP_ML_KEM_768,
		  check_encapsulation },
		{ CKM_SLH_DSA_KEY_PAIR_GEN, CKM_SLH_DSA, CKK_SLH_DSA, CKP_SLH_DSA_SHA2_192F,
		  check_signature },
	};
	CHECK_EQUAL(held_find_lacking(ALL_KINDS | HELD_ED25519), has_algorithms() ? 0 : ALL_KINDS);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pair pair;
		CK_RV rv = generate_pair(cases[i].generation, cases[i].type, cases[i].set, &pair);
		CHECK_EQUAL(rv, has_algorithms() ? CKR_OK : CKR_FUNCTION_NOT_SUPPORTED);
		if (rv == CKR_OK) {
			CHECK_EQUAL(pair.private->sealed->kind, SEAL_VALUE);
			CU_ASSERT_FALSE(object_flag(pair.private, CKA_LOCAL, true));
			CU_ASSERT(!object_get(pair.private, CKA_VALUE) &&
			          !object_get(pair.private, CKA_SEED) &&
			          object_get(pair.private, CKA_PUBLIC_KEY_INFO));
			cases[i].check_use(&pair, cases[i].use);
		}
		pair_free(&pair);
	}
}

/* The expanded key is longer than this token's secrets may be. */
static void key_is_imported_from_seed_or_value(void)
{
	static const uint8_t seed[32] = { 7, 7, 7 };
	Craton__Object *from_seed, *from_value;
	struct buf value;
	buf_init(&value, RESULT_MAX);
	CU_ASSERT_EQUAL_FATAL(import_part(CKP_ML_DSA_65, CKA_SEED,
	                                  (struct bytes){ seed, sizeof seed }, &from_seed),
	                      CKR_OK);
	CHECK_EQUAL(from_seed->sealed->format, SEAL_ENCRYPTED);
	check_part(from_seed, CKA_SEED, (struct bytes){ seed, sizeof seed });
	read_value(&shop, from_seed, &value);
	const struct bytes expanded = { value.data, value.size };
	CU_ASSERT_EQUAL_FATAL(import_part(CKP_ML_DSA_65, CKA_VALUE, expanded, &from_value), CKR_OK);
	CHECK_EQUAL(from_value->sealed->kind, SEAL_VALUE);
	check_part(from_value, CKA_VALUE, expanded);

	domain_set_held(shop.domain, HELD_ML_KEM, 0);
	CHECK_EQUAL(sample_unseal(shop.domain, from_seed), CKR_KEY_FUNCTION_NOT_PERMITTED);
	object_free(from_seed);
	object_free(from_value);
	buf_finish(&value);
}

static void key_of_a_set_that_the_token_lacks_is_refused(void)
{
	static const uint8_t seed[32] = { 7 };
	Craton__Object *key;
	CHECK_EQUAL(import_part(CKP_ML_DSA_87, CKA_SEED, (struct bytes){ seed, sizeof seed }, &key),
	            CKR_PARAMETER_SET_NOT_SUPPORTED);
	object_free(key);
}

static void survey_offers_only_allowed_types_that_openssl_has(void)
{
	struct capabilities found = { 0 };
	CHECK_EQUAL(survey_token(shop.domain,
	                         &(struct survey_settings){ .node_generated = HELD_ML_DSA },
	                         &found),
	            ERR_OK);
	CHECK_EQUAL(found.held, has_algorithms() ? HELD_ML_DSA : 0);
	CHECK_EQUAL(capabilities_find(&found, CKM_ML_DSA_KEY_PAIR_GEN) != NULL, has_algorithms());
	CU_ASSERT_PTR_NULL(capabilities_find(&found, CKM_ML_KEM_KEY_PAIR_GEN));
	capabilities_finish(&found);
}

TESTS_WITH("backend/held_set", open_shop, close_shop,
           SAY(node_generates_each_type_where_openssl_has_it),
           SAY(key_is_imported_from_seed_or_value),
           SAY(key_of_a_set_that_the_token_lacks_is_refused),
           SAY(survey_offers_only_allowed_types_that_openssl_has))
