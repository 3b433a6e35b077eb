/* What keys are told to tokens that differ. No token is asked. */
#include "backend/key/make/plan.h"
#include "tests/unit/backend/house.h"

static const struct traits softhsm = { .copies = true,
	                               .takes_clear_keys = true,
	                               .unwraps_named_open = true,
	                               .unwraps_sensitive = true };
static const struct traits nss = { .copies = true,
	                           .keeps_length = true,
	                           .unwraps_named_open = true,
	                           .unwraps_sensitive = true,
	                           .ec_public_value = 0xD5A0DB00 };

/* -1: the template does not name it. */
static int told(const struct physical *template_, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < template_->count; i++)
		if (template_->list[i].type == type)
			return *(const CK_BBOOL *)template_->list[i].pValue;
	return -1;
}

static void only_uses_of_the_type_are_named(void)
{
	static const struct {
		CK_OBJECT_CLASS class;
		CK_KEY_TYPE type;
		int sign, decrypt, unwrap, derive;
	} cases[] = {
		{ CKO_PRIVATE_KEY, CKK_RSA, 1, 1, 1, -1 },
		{ CKO_PRIVATE_KEY, CKK_EC, 1, -1, -1, 1 },
		{ CKO_PRIVATE_KEY, CKK_DH, -1, -1, -1, 1 },
		{ CKO_SECRET_KEY, CKK_AES, 1, 1, 1, 1 },
		{ CKO_SECRET_KEY, CKK_GENERIC_SECRET, 1, -1, -1, 1 },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		Craton__Object *object =
			object_new((struct kind){ cases[i].class, cases[i].type, CLOSED_KEY });
		struct physical template_ = { .count = 0 };
		plan_identity(&template_,
		              &(struct plan_token){ .traits = softhsm, .is_trusted = true },
		              object);
		CHECK_EQUAL(told(&template_, CKA_SIGN), cases[i].sign);
		CHECK_EQUAL(told(&template_, CKA_DECRYPT), cases[i].decrypt);
		CHECK_EQUAL(told(&template_, CKA_UNWRAP), cases[i].unwrap);
		CHECK_EQUAL(told(&template_, CKA_DERIVE), cases[i].derive);
		object_free(object);
	}
}

static void uses_that_are_not_allowed_are_named_false(void)
{
	Craton__Object *object = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_RSA, CLOSED_KEY });
	struct physical template_ = { .count = 0 };
	object_set_bool(object, CKA_DECRYPT, false);
	plan_identity(&template_, &(struct plan_token){ .traits = softhsm, .is_trusted = true },
	              object);
	CHECK_EQUAL(told(&template_, CKA_DECRYPT), 0);
	object_free(object);
}

static void closed_keys_name_trust_only_under_a_trusted_key(void)
{
	Craton__Object *object = object_new((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY });
	struct physical trusted = { .count = 0 }, user = { .count = 0 };
	plan_new_key(&trusted, &(struct plan_token){ .traits = softhsm, .is_trusted = true },
	             object);
	plan_new_key(&user, &(struct plan_token){ .traits = softhsm, .is_trusted = false }, object);
	CHECK_EQUAL(told(&trusted, CKA_WRAP_WITH_TRUSTED), 1);
	CHECK_EQUAL(told(&user, CKA_WRAP_WITH_TRUSTED), -1);
	CHECK_EQUAL(told(&user, CKA_SENSITIVE), 1);
	CHECK_EQUAL(told(&user, CKA_EXTRACTABLE), 1);
	object_free(object);
}

/* An open secret is sealed as a value, and made readable for it, only where wrapping would change
 * its length. */
static void odd_secrets_are_sealed_as_the_token_allows(void)
{
	static const struct {
		const struct traits *traits;
		struct kind kind;
		uint64_t size;
		CK_RV rv;
		enum seal_kind seal;
	} cases[] = {
		{ &softhsm,
		  { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY },
		  20,
		  CKR_OK,
		  SEAL_VALUE },
		{ &softhsm,
		  { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY },
		  24,
		  CKR_OK,
		  SEAL_OPEN },
		{ &softhsm,
		  { CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY },
		  20,
		  CKR_OK,
		  SEAL_CLOSED },
		{ &softhsm,
		  { CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY },
		  66,
		  CKR_ATTRIBUTE_VALUE_INVALID,
		  SEAL_CLOSED },
		{ &nss, { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY }, 20, CKR_OK, SEAL_OPEN },
		{ &nss,
		  { CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY },
		  66,
		  CKR_OK,
		  SEAL_CLOSED },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		Craton__Object *object = object_new(cases[i].kind);
		struct seal_way way;
		object_set_number(object, CKA_VALUE_LEN, cases[i].size);
		CHECK_EQUAL(plan_seal(&(struct plan_token){ .traits = *cases[i].traits,
		                                            .is_trusted = false },
		                      object, &way),
		            cases[i].rv);
		CHECK_EQUAL(way.kind, cases[i].seal);
		CHECK_EQUAL(way.format, SEAL_KEY_WRAP);
		object_free(object);
	}
}

/* Closed secrets whose length the key wrap would change; CKA_DERIVE: every byte counts, however
 * short they are. */
static void odd_closed_secrets_are_sealed_by_oaep(void)
{
	static const struct {
		unsigned size;
		bool derives, has_pair;
		CK_RV rv;
		enum seal_format format;
	} cases[] = {
		{ 66, false, true, CKR_OK, SEAL_OAEP },
		{ 470, false, true, CKR_OK, SEAL_OAEP },
		{ 471, false, true, CKR_ATTRIBUTE_VALUE_INVALID, SEAL_KEY_WRAP },
		{ 66, false, false, CKR_ATTRIBUTE_VALUE_INVALID, SEAL_KEY_WRAP },
		{ 64, true, true, CKR_OK, SEAL_KEY_WRAP },
		{ 20, false, true, CKR_OK, SEAL_KEY_WRAP_AND_OAEP },
		{ 20, true, true, CKR_OK, SEAL_KEY_WRAP_AND_OAEP },
		{ 20, true, false, CKR_OK, SEAL_KEY_WRAP },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		Craton__Object *object =
			object_new((struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY });
		struct seal_way way;
		object_set_number(object, CKA_VALUE_LEN, cases[i].size);
		object_set_bool(object, CKA_DERIVE, cases[i].derives);
		struct plan_token token = { .traits = softhsm,
			                    .is_trusted = true,
			                    .has_pair = cases[i].has_pair };
		CHECK_EQUAL(plan_seal(&token, object, &way), cases[i].rv);
		CHECK_EQUAL(way.format, cases[i].format);
		object_free(object);
	}
}

/* A SubjectPublicKeyInfo of P-256; its last 65 bytes are the point. */
static const uint8_t info[91] = {
	0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06,
	0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04, 0x77,
};

static void ec_keys_are_opened_with_their_point_where_it_is_wanted(void)
{
	Craton__Object *object = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY });
	Craton__Sealed sealed = CRATON__SEALED__INIT;
	struct plan_token token = { .traits = nss, .is_trusted = false };
	struct physical template_ = { .count = 0 };
	sealed.kind = SEAL_CLOSED;
	object->sealed = &sealed;
	CHECK_EQUAL(plan_opened_key(&template_, &token, object), CKR_TEMPLATE_INCOMPLETE);
	template_ = (struct physical){ .count = 0 };
	object_set_bytes(object, CKA_PUBLIC_KEY_INFO, info, sizeof info);
	CHECK_EQUAL(plan_opened_key(&template_, &token, object), CKR_OK);
	CHECK_EQUAL(template_.list[template_.count - 1].type, nss.ec_public_value);
	CHECK_EQUAL(template_.list[template_.count - 1].ulValueLen, 65);
	object->sealed = NULL;
	object_free(object);
}

TESTS("backend: plan", SAY(only_uses_of_the_type_are_named),
      SAY(uses_that_are_not_allowed_are_named_false),
      SAY(closed_keys_name_trust_only_under_a_trusted_key),
      SAY(odd_secrets_are_sealed_as_the_token_allows), SAY(odd_closed_secrets_are_sealed_by_oaep),
      SAY(ec_keys_are_opened_with_their_point_where_it_is_wanted))
