/* CKA_EC_PARAMS is stored as the application gave it. */
#include "tests/unit/node/key_asks.h"
#include <openssl/ec.h>
#include <openssl/objects.h>
#include <string.h>

static void check_stored_curve(struct bytes given, struct bytes expected)
{
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_EC_KEY_PAIR_GEN);
	struct template public_ = { .count = 0 };
	template_bytes(&public_, CKA_EC_PARAMS, given.data, given.size);
	body.mechanism = &mechanism;
	body.public_attributes = public_.list;
	body.n_public_attributes = public_.count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_FATAL(reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK &&
	                reply->created->n_carried == 2);
	for (size_t i = 0; i < 2; i++) {
		struct attribute_list list = { reply->created->carried[i]->attributes,
			                       reply->created->carried[i]->n_attributes };
		const Craton__Attribute *curve = attribute_list_get(&list, CKA_EC_PARAMS);
		CU_ASSERT(curve && curve->value.len == expected.size &&
		          memcmp(curve->value.data, expected.data, expected.size) == 0);
	}
	reply_free(reply);
}

static void explicit_parameters_are_kept(void)
{
	uint8_t der[400], *end = der;
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	EC_GROUP_set_asn1_flag(group, OPENSSL_EC_EXPLICIT_CURVE);
	struct bytes explicit = { der, (size_t)i2d_ECPKParameters(group, &end) };
	EC_GROUP_free(group);
	begin();
	check_stored_curve(explicit, explicit);
}

static void name_outside_the_standard_is_kept(void)
{
	begin();
	check_stored_curve((struct bytes){ "\x13\x05P-256", 7 },
	                   (struct bytes){ "\x13\x05P-256", 7 });
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node given curve", NULL, tear_down, SAY(explicit_parameters_are_kept),
           SAY(name_outside_the_standard_is_kept))
