/* A search finds a key by each form of its numbers, curve and point, in whichever form a release
 * has stored them. */
#include "store/parts.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <openssl/ec.h>
#include <openssl/objects.h>
#include <string.h>

#define POINT_FORMS 9

struct form {
	uint8_t bytes[600];
	size_t size;
};

static void check_found(struct world *world, CK_ATTRIBUTE_TYPE type, const struct form *form,
                        size_t expected)
{
	struct attribute_list wanted = { 0 };
	Craton__FindReply reply;
	CHECK_EQUAL(attribute_list_set(&wanted, type, form->bytes, form->size), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_find(world->directory, 1, &wanted, true, 0, &reply),
	                      ERR_OK);
	CHECK_EQUAL(reply.n_list, expected);
	directory_find_release(&reply);
	CU_ASSERT_EQUAL_FATAL(
		directory_find_in_order(world->directory, 1, &wanted, true, 0, 0, &reply), ERR_OK);
	CHECK_EQUAL(reply.n_list, expected);
	directory_find_release(&reply);
	attribute_list_finish(&wanted);
}

static struct form encode_curve(int nid, int flag)
{
	struct form form = { .size = 0 };
	uint8_t *end = form.bytes;
	EC_GROUP *group = EC_GROUP_new_by_curve_name(nid);
	EC_GROUP_set_asn1_flag(group, flag);
	form.size = (size_t)i2d_ECPKParameters(group, &end);
	EC_GROUP_free(group);
	return form;
}

/* The generator times `factor`, in one of POINT_FORMS forms: raw, as OCTET STRING or BIT STRING;
 * compressed, uncompressed or hybrid. */
static struct form encode_point(int nid, int factor, size_t which)
{
	static const point_conversion_form_t conversions[] = { POINT_CONVERSION_COMPRESSED,
		                                               POINT_CONVERSION_UNCOMPRESSED,
		                                               POINT_CONVERSION_HYBRID };
	struct form form = { .size = 0 };
	uint8_t raw[200];
	EC_GROUP *group = EC_GROUP_new_by_curve_name(nid);
	EC_POINT *point = EC_POINT_new(group);
	BIGNUM *number = BN_new();
	BN_set_word(number, (BN_ULONG)abs(factor));
	EC_POINT_mul(group, point, number, NULL, NULL, NULL);
	if (factor < 0)
		EC_POINT_invert(group, point, NULL);
	size_t size = EC_POINT_point2oct(group, point, conversions[which % 3], raw, sizeof raw,
	                                 NULL),
	       unused_bits = which / 3 == 2 ? 1 : 0;
	if (which / 3) {
		form.bytes[form.size++] = unused_bits ? 3 : 4;
		if (size >= 0x80)
			form.bytes[form.size++] = 0x81;
		form.bytes[form.size++] = (uint8_t)(size + unused_bits);
	}
	memcpy(form.bytes + form.size + unused_bits, raw, size);
	form.size += unused_bits + size;
	BN_free(number);
	EC_POINT_free(point);
	EC_GROUP_free(group);
	return form;
}

static void store_key(struct world *world, unsigned number, const struct form *curve,
                      CK_ATTRIBUTE_TYPE type, const struct form *value)
{
	Craton__Object *object = object_make(1, number, "key", CKO_PUBLIC_KEY, false);
	if (curve)
		object_set(object, CKA_EC_PARAMS, curve->bytes, curve->size);
	object_set(object, type, value->bytes, value->size);
	CHECK_EQUAL(world_create(world, object), OUTCOME_DONE);
}

static void point_is_found_in_each_form_and_its_negative_is_not(void)
{
	static const int curves[] = { NID_secp256k1, NID_secp521r1 };
	struct world world;
	world_begin_with_slot(&world);
	for (unsigned i = 0; i < 2 * POINT_FORMS; i++) {
		int nid = curves[i / POINT_FORMS], factor = (int)i + 2;
		struct form curve = encode_curve(nid, OPENSSL_EC_NAMED_CURVE),
			    stored = encode_point(nid, factor, i % POINT_FORMS);
		store_key(&world, i, &curve, CKA_EC_POINT, &stored);
		for (size_t which = 0; which < POINT_FORMS; which++) {
			struct form point = encode_point(nid, factor, which);
			check_found(&world, CKA_EC_POINT, &point, 1);
		}
		struct form negative = encode_point(nid, -factor, (i + 1) % POINT_FORMS);
		check_found(&world, CKA_EC_POINT, &negative, 0);
	}
	world_end(&world);
}

static void modulus_that_is_stored_in_two_forms_is_found_twice(void)
{
	static const struct form bare = { { 0xc5, 1 }, 2 }, padded = { { 0, 0xc5, 1 }, 3 },
				 long_ = { { [9] = 0xc5, 1 }, 11 };
	struct world world;
	world_begin_with_slot(&world);
	store_key(&world, 1, NULL, CKA_MODULUS, &padded);
	check_found(&world, CKA_MODULUS, &bare, 1);
	store_key(&world, 2, NULL, CKA_MODULUS, &bare);
	check_found(&world, CKA_MODULUS, &padded, 2);
	check_found(&world, CKA_MODULUS, &long_, 2);
	store_key(&world, 3, NULL, CKA_VALUE, &bare); /* of no key type that has a number there */
	check_found(&world, CKA_VALUE, &padded, 0);
	world_end(&world);
}

static void curve_is_found_by_name_identifier_and_parameters(void)
{
	const struct form forms[] = { { "\x13\x05P-256", 7 },
		                      encode_curve(NID_X9_62_prime256v1, OPENSSL_EC_NAMED_CURVE),
		                      encode_curve(NID_X9_62_prime256v1, OPENSSL_EC_EXPLICIT_CURVE),
		                      encode_curve(NID_secp256k1, OPENSSL_EC_EXPLICIT_CURVE) };
	struct world world;
	world_begin_with_slot(&world);
	for (unsigned i = 0; i < 4; i++)
		store_key(&world, i, NULL, CKA_EC_PARAMS, &forms[i]);
	for (unsigned i = 0; i < 4; i++)
		check_found(&world, CKA_EC_PARAMS, &forms[i], i < 3 ? 3 : 1);
	world_end(&world);
}

TESTS("store: find forms", SAY(point_is_found_in_each_form_and_its_negative_is_not),
      SAY(modulus_that_is_stored_in_two_forms_is_found_twice),
      SAY(curve_is_found_by_name_identifier_and_parameters))
