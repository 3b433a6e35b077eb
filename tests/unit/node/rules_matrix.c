/* The rules that protect a key, for every type of private and secret key. The lists here are
 * written from PKCS#11, independently of node/rules/rules_tables.c. */
#include "common/base/array.h"
#include "tests/unit/node/rules_asks.h"

#define VENDOR_KEY (CKK_VENDOR_DEFINED | 1)

static const CK_KEY_TYPE private_types[] = { CKK_RSA,           CKK_EC,     CKK_EC_EDWARDS,
	                                     CKK_EC_MONTGOMERY, CKK_DSA,    CKK_DH,
	                                     CKK_X9_42_DH,      CKK_ML_DSA, CKK_ML_KEM,
	                                     CKK_SLH_DSA,       VENDOR_KEY };
static const CK_KEY_TYPE secret_types[] = { CKK_AES,  CKK_GENERIC_SECRET, CKK_SHA256_HMAC,
	                                    CKK_DES3, CKK_CHACHA20,       VENDOR_KEY };
static const CK_ATTRIBUTE_TYPE rsa_secrets[] = { CKA_PRIVATE_EXPONENT, CKA_PRIME_1,
	                                         CKA_PRIME_2,          CKA_EXPONENT_1,
	                                         CKA_EXPONENT_2,       CKA_COEFFICIENT };
static const CK_ATTRIBUTE_TYPE computed_flags[] = { CKA_LOCAL, CKA_ALWAYS_SENSITIVE,
	                                            CKA_NEVER_EXTRACTABLE };
static const struct attribute_list no_attributes;

static void check_every_key_type(void (*check)(struct attribute_list *key))
{
	for (size_t i = 0; i < COUNT(private_types) + COUNT(secret_types); i++) {
		bool is_private = i < COUNT(private_types);
		CK_KEY_TYPE type = is_private ? private_types[i]
		                              : secret_types[i - COUNT(private_types)];
		struct attribute_list key = of_class(is_private ? CKO_PRIVATE_KEY : CKO_SECRET_KEY,
		                                     CKA_KEY_TYPE, type);
		unsigned failures = CU_get_number_of_failures();
		check(&key);
		if (CU_get_number_of_failures() != failures)
			fprintf(stderr, "with a %s key of type 0x%lx\n",
			        is_private ? "private" : "secret", type);
		attribute_list_finish(&key);
	}
}

static void check_secret_part(struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	struct attribute_list secret;
	const Craton__Attribute *value;
	for (unsigned flags = 0; flags < 4; flags++) {
		bool is_sensitive = flags & 1, is_extractable = flags & 2;
		set_bool(key, CKA_SENSITIVE, is_sensitive);
		set_bool(key, CKA_EXTRACTABLE, is_extractable);
		CU_ASSERT_EQUAL(rules_read(key, type, &value),
		                is_extractable && !is_sensitive ? CKR_OK : CKR_ATTRIBUTE_SENSITIVE);
	}
	CU_ASSERT_EQUAL(changing(&user, key, type, "\1", 1), CKR_ATTRIBUTE_READ_ONLY);
	set(key, type, "secret", 6);
	CU_ASSERT_EQUAL(rules_take_secret(key, &secret), CKR_OK);
	CU_ASSERT_TRUE(has(&secret, type));
	CU_ASSERT_FALSE(has(key, type));
	CU_ASSERT_TRUE(rules_is_sealed(key));
	attribute_list_finish(&secret);
}

static void check_secret_parts(struct attribute_list *key)
{
	CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, 0);
	if (type == CKK_ML_DSA || type == CKK_ML_KEM)
		check_secret_part(key, CKA_SEED);
	if (type != CKK_RSA)
		check_secret_part(key, CKA_VALUE);
	else
		for (size_t i = 0; i < COUNT(rsa_secrets); i++)
			check_secret_part(key, rsa_secrets[i]);
}

static void secret_parts_are_sealed_fixed_and_read_only_if_extractable_and_not_sensitive(void)
{
	check_every_key_type(check_secret_parts);
}

static CK_RV copy_with(const struct asker *asker, const struct attribute_list *key,
                       CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	struct attribute_list wanted = { 0 }, out;
	set(&wanted, type, value, size);
	CK_RV rv = rules_copy(asker, key, &wanted, &other_id, &out);
	attribute_list_finish(&out);
	attribute_list_finish(&wanted);
	return rv;
}

/* Both C_SetAttributeValue and C_CopyObject give this result. */
static void check_flip(struct attribute_list *key, CK_ATTRIBUTE_TYPE type, bool to, CK_RV expected)
{
	set_bool(key, type, !to);
	CU_ASSERT_EQUAL(changing_bool(&user, key, type, to), expected);
	CU_ASSERT_EQUAL(copy_with(&user, key, type, to ? "\1" : "\0", 1), expected);
	attribute_list_remove(key, type);
}

static void check_one_way_flags(struct attribute_list *key)
{
	check_flip(key, CKA_SENSITIVE, true, CKR_OK);
	check_flip(key, CKA_SENSITIVE, false, CKR_ATTRIBUTE_READ_ONLY);
	check_flip(key, CKA_EXTRACTABLE, false, CKR_OK);
	check_flip(key, CKA_EXTRACTABLE, true, CKR_ATTRIBUTE_READ_ONLY);
	check_flip(key, CKA_WRAP_WITH_TRUSTED, true, CKR_OK);
	check_flip(key, CKA_WRAP_WITH_TRUSTED, false, CKR_ATTRIBUTE_READ_ONLY);
	for (size_t i = 0; i < COUNT(computed_flags); i++)
		check_flip(key, computed_flags[i], true, CKR_ATTRIBUTE_READ_ONLY);
	if (attribute_list_ulong(key, CKA_CLASS, 0) == CKO_PRIVATE_KEY)
		check_flip(key, CKA_ALWAYS_AUTHENTICATE, false, CKR_ATTRIBUTE_READ_ONLY);
}

static void no_change_and_no_copy_weakens_a_flag(void)
{
	check_every_key_type(check_one_way_flags);
}

static void check_fixed_attributes(struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE flags[] = { CKA_TOKEN, CKA_PRIVATE, CKA_DESTROYABLE };
	static const CK_ATTRIBUTE_TYPE others[] = { CKA_ALLOWED_MECHANISMS, CKA_KEY_GEN_MECHANISM,
		                                    CKA_CLASS, CKA_KEY_TYPE };
	static const CK_ATTRIBUTE_TYPE templates[] = { CKA_UNWRAP_TEMPLATE, CKA_DERIVE_TEMPLATE };
	for (size_t i = 0; i < COUNT(flags); i++)
		CU_ASSERT_EQUAL(changing_bool(&user, key, flags[i], false),
		                CKR_ATTRIBUTE_READ_ONLY);
	for (size_t i = 0; i < COUNT(others); i++) {
		CU_ASSERT_EQUAL(changing(&user, key, others[i], "\x7f\0\0\0\0\0\0\0", 8),
		                CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(copy_with(&user, key, others[i], "\x7f\0\0\0\0\0\0\0", 8),
		                CKR_ATTRIBUTE_READ_ONLY);
	}
	for (size_t i = 0; i < COUNT(templates); i++) {
		CU_ASSERT_EQUAL(changing(&user, key, templates[i], "", 0), CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(copy_with(&user, key, templates[i], "", 0),
		                CKR_ATTRIBUTE_READ_ONLY);
	}
}

static void kind_place_and_restrictions_of_a_key_cannot_be_changed(void)
{
	check_every_key_type(check_fixed_attributes);
}

static void check_prohibitions(struct attribute_list *key)
{
	set_bool(key, CKA_PRIVATE, true);
	CU_ASSERT_EQUAL(copy_with(&user, key, CKA_PRIVATE, "\0", 1), CKR_TEMPLATE_INCONSISTENT);
	set_bool(key, CKA_COPYABLE, false);
	CU_ASSERT_EQUAL(copy_with(&user, key, CKA_COPYABLE, "\1", 1), CKR_ACTION_PROHIBITED);
	set_bool(key, CKA_DESTROYABLE, false);
	CU_ASSERT_EQUAL(rules_destroy(&user, key), CKR_ACTION_PROHIBITED);
	set_bool(key, CKA_MODIFIABLE, false);
	CU_ASSERT_EQUAL(changing_bool(&user, key, CKA_MODIFIABLE, true), CKR_ACTION_PROHIBITED);
}

static void prohibitions_of_a_key_hold(void)
{
	check_every_key_type(check_prohibitions);
}

static void check_unwrapped_key(struct attribute_list *wanted)
{
	struct attribute_list out;
	CU_ASSERT_EQUAL_FATAL(rules_unwrap(&user, &no_attributes, wanted, &id, &out), CKR_OK);
	CU_ASSERT_TRUE(is_true(&out, CKA_PRIVATE));
	CU_ASSERT_TRUE(is_true(&out, CKA_SENSITIVE));
	CU_ASSERT_TRUE(is_false(&out, CKA_DERIVE));
	CU_ASSERT_FALSE(attribute_list_bool(&out, CKA_TRUSTED, false));
	for (size_t i = 0; i < COUNT(computed_flags); i++)
		CU_ASSERT_TRUE(is_false(&out, computed_flags[i]));
	attribute_list_finish(&out);
	CU_ASSERT_EQUAL(rules_unwrap(&anyone, &no_attributes, wanted, &id, &out),
	                CKR_USER_NOT_LOGGED_IN);
}

static void key_from_outside_is_private_and_sensitive_and_has_no_history(void)
{
	check_every_key_type(check_unwrapped_key);
}

static void check_claimed_history(struct attribute_list *wanted)
{
	struct attribute_list out;
	for (size_t i = 0; i < COUNT(computed_flags); i++) {
		set_bool(wanted, computed_flags[i], true);
		CU_ASSERT_EQUAL(rules_create(&user, wanted, &id, &out), CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(rules_unwrap(&user, &no_attributes, wanted, &id, &out),
		                CKR_ATTRIBUTE_READ_ONLY);
		attribute_list_remove(wanted, computed_flags[i]);
	}
}

static void template_cannot_claim_a_history(void)
{
	check_every_key_type(check_claimed_history);
}

static void generated_keys_are_sensitive_and_not_extractable_by_default(void)
{
	struct attribute_list wanted = { 0 }, public_key,
			      keys[2] = { generated(aes_to_generate()) };
	set(&wanted, CKA_EC_PARAMS, P256);
	CU_ASSERT_EQUAL_FATAL(rules_generate_pair(&user, CKM_EC_KEY_PAIR_GEN, &wanted, &id,
	                                          &no_attributes, &other_id, &public_key, &keys[1]),
	                      CKR_OK);
	for (size_t i = 0; i < COUNT(keys); i++) {
		CU_ASSERT_TRUE(is_true(&keys[i], CKA_SENSITIVE));
		CU_ASSERT_TRUE(is_false(&keys[i], CKA_EXTRACTABLE));
		attribute_list_finish(&keys[i]);
	}
	attribute_list_finish(&public_key);
	attribute_list_finish(&wanted);
}

static void only_the_so_marks_a_key_or_certificate_as_trusted(void)
{
	struct attribute_list (*const templates[])(void) = { aes_to_create, rsa_public_to_create,
		                                             certificate_to_create };
	for (size_t i = 0; i < COUNT(templates); i++) {
		struct attribute_list wanted = templates[i](), object, out;
		set_bool(&wanted, CKA_PRIVATE, false);
		CU_ASSERT_EQUAL_FATAL(rules_create(&user, &wanted, &id, &object), CKR_OK);
		CU_ASSERT_TRUE(is_false(&object, CKA_TRUSTED));
		CU_ASSERT_EQUAL(changing_bool(&anyone, &object, CKA_TRUSTED, true),
		                CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(changing_bool(&so, &object, CKA_TRUSTED, true), CKR_OK);
		check_flip(&object, CKA_TRUSTED, true, CKR_ATTRIBUTE_READ_ONLY);
		set_bool(&wanted, CKA_TRUSTED, true);
		CU_ASSERT_EQUAL(rules_create(&user, &wanted, &id, &out), CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(creating(&anyone, wanted), CKR_ATTRIBUTE_READ_ONLY);
		attribute_list_finish(&object);
	}
}

static void each_use_needs_its_own_attribute(void)
{
	const struct {
		CK_FLAGS use;
		CK_ATTRIBUTE_TYPE attribute;
	} uses[] = {
		{ rules_use_of(CRATON__CRYPT_KIND__SIGN), CKA_SIGN },
		{ rules_use_of(CRATON__CRYPT_KIND__VERIFY), CKA_VERIFY },
		{ rules_use_of(CRATON__CRYPT_KIND__ENCRYPT), CKA_ENCRYPT },
		{ rules_use_of(CRATON__CRYPT_KIND__DECRYPT), CKA_DECRYPT },
		{ rules_use_of(CRATON__CRYPT_KIND__SIGN_RECOVER), CKA_SIGN_RECOVER },
		{ rules_use_of(CRATON__CRYPT_KIND__VERIFY_RECOVER), CKA_VERIFY_RECOVER },
		{ CKF_WRAP, CKA_WRAP },
		{ CKF_UNWRAP, CKA_UNWRAP },
		{ CKF_DERIVE, CKA_DERIVE },
	};
	for (size_t given = 0; given < COUNT(uses); given++) {
		struct attribute_list key = aes();
		set_bool(&key, uses[given].attribute, true);
		for (size_t i = 0; i < COUNT(uses); i++)
			CU_ASSERT_EQUAL(rules_use(&user, &key, uses[i].use,
			                          mechanism_find(CKM_VENDOR_DEFINED | 1)),
			                i == given ? CKR_OK : CKR_KEY_FUNCTION_NOT_PERMITTED);
		attribute_list_finish(&key);
	}
}

static void derivation_that_reveals_its_base_key_keeps_its_protection(void)
{
	static const CK_MECHANISM_TYPE mechanisms[] = {
		CKM_CONCATENATE_BASE_AND_KEY,  CKM_CONCATENATE_BASE_AND_DATA,
		CKM_CONCATENATE_DATA_AND_BASE, CKM_XOR_BASE_AND_DATA,
		CKM_EXTRACT_KEY_FROM_KEY,
	};
	struct attribute_list base = generated(aes_to_generate()), not_sensitive = { 0 },
			      extractable = { 0 }, out;
	set_bool(&not_sensitive, CKA_SENSITIVE, false);
	set_bool(&extractable, CKA_EXTRACTABLE, true);
	for (size_t i = 0; i < COUNT(mechanisms); i++) {
		CU_ASSERT_EQUAL(
			rules_derive(&user, mechanisms[i], &base, 1, &not_sensitive, &id, &out),
			CKR_TEMPLATE_INCONSISTENT);
		CU_ASSERT_EQUAL(
			rules_derive(&user, mechanisms[i], &base, 1, &extractable, &id, &out),
			CKR_TEMPLATE_INCONSISTENT);
	}
	attribute_list_finish(&base);
	attribute_list_finish(&not_sensitive);
	attribute_list_finish(&extractable);
}

static void wrap_template_refuses_a_key_that_lacks_its_attribute(void)
{
	struct attribute_list wrapper = with_template(CKA_WRAP_TEMPLATE, CKA_SIGN, false),
			      key = aes();
	set_bool(&key, CKA_EXTRACTABLE, true);
	CU_ASSERT_EQUAL(rules_wrap(&user, &wrapper, &key), CKR_KEY_HANDLE_INVALID);
	set_bool(&key, CKA_SIGN, false);
	CU_ASSERT_EQUAL(rules_wrap(&user, &wrapper, &key), CKR_OK);
	attribute_list_finish(&wrapper);
	attribute_list_finish(&key);
}

static void allowed_mechanisms_are_compared_in_every_bit(void)
{
	static const CK_MECHANISM_TYPE allowed[] = { CKM_AES_ECB, CKM_AES_CBC };
	struct attribute_list key = generated(aes_to_generate());
	set(&key, CKA_ALLOWED_MECHANISMS,
	    "\x81\x10\0\0\0\0\0\0"
	    "\x82\x10\0\0\0\0\0\0",
	    16);
	for (size_t i = 0; i < COUNT(allowed); i++) {
		CU_ASSERT_EQUAL(rules_use(&user, &key, CKF_ENCRYPT, mechanism_find(allowed[i])),
		                CKR_OK);
		for (unsigned bit = 0; bit < 8 * sizeof *allowed; bit++)
			CU_ASSERT_EQUAL(rules_use(&user, &key, CKF_ENCRYPT,
			                          mechanism_find(allowed[i] ^ 1UL << bit)),
			                CKR_MECHANISM_INVALID);
	}
	attribute_list_finish(&key);
}

static const CK_ATTRIBUTE_TYPE denied_uses[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_SIGN };

/* A key whose template of this type sets all of denied_uses to false. */
static struct attribute_list with_denying_template(CK_ATTRIBUTE_TYPE type)
{
	uint8_t packed[64];
	struct attribute_list inner = { 0 }, key = { 0 };
	Craton__Attributes message = CRATON__ATTRIBUTES__INIT;
	for (size_t i = 0; i < COUNT(denied_uses); i++)
		set_bool(&inner, denied_uses[i], false);
	message.list = inner.items;
	message.n_list = inner.count;
	set(&key, type, packed, craton__attributes__pack(&message, packed));
	attribute_list_finish(&inner);
	return key;
}

static void every_attribute_of_a_wrap_template_is_compared(void)
{
	struct attribute_list wrapper = with_denying_template(CKA_WRAP_TEMPLATE), key = aes();
	set_bool(&key, CKA_EXTRACTABLE, true);
	for (size_t given = 0; given <= COUNT(denied_uses); given++) {
		for (size_t i = 0; i < COUNT(denied_uses); i++)
			set_bool(&key, denied_uses[i], i == given);
		CU_ASSERT_EQUAL(rules_wrap(&user, &wrapper, &key),
		                given < COUNT(denied_uses) ? CKR_KEY_HANDLE_INVALID : CKR_OK);
	}
	attribute_list_finish(&wrapper);
	attribute_list_finish(&key);
}

static void every_attribute_of_an_unwrap_or_derive_template_is_applied(void)
{
	struct attribute_list unwrapper = with_denying_template(CKA_UNWRAP_TEMPLATE),
			      base = with_denying_template(CKA_DERIVE_TEMPLATE);
	struct attribute_list wanted = of_class(CKO_SECRET_KEY, CKA_KEY_TYPE, CKK_AES), unwrapped,
			      derived;
	CU_ASSERT_EQUAL_FATAL(rules_unwrap(&user, &unwrapper, &wanted, &id, &unwrapped), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(
		rules_derive(&user, CKM_ECDH1_DERIVE, &base, 1, &wanted, &id, &derived), CKR_OK);
	for (size_t i = 0; i < COUNT(denied_uses); i++) {
		struct attribute_list out;
		CU_ASSERT_TRUE(is_false(&unwrapped, denied_uses[i]));
		CU_ASSERT_TRUE(is_false(&derived, denied_uses[i]));
		set_bool(&wanted, denied_uses[i], true);
		CU_ASSERT_EQUAL(rules_unwrap(&user, &unwrapper, &wanted, &id, &out),
		                CKR_TEMPLATE_INCONSISTENT);
		CU_ASSERT_EQUAL(rules_derive(&user, CKM_ECDH1_DERIVE, &base, 1, &wanted, &id, &out),
		                CKR_TEMPLATE_INCONSISTENT);
		attribute_list_remove(&wanted, denied_uses[i]);
	}
	attribute_list_finish(&derived);
	attribute_list_finish(&unwrapped);
	attribute_list_finish(&wanted);
	attribute_list_finish(&base);
	attribute_list_finish(&unwrapper);
}

static void wrap_template_cannot_be_changed(void)
{
	struct attribute_list keys[] = { made(&user, rsa_public_to_create()),
		                         made(&user, aes_to_create()) };
	for (size_t i = 0; i < COUNT(keys); i++) {
		/* a copy may repeat the original's value */
		attribute_list_remove(&keys[i], CKA_WRAP_TEMPLATE);
		CU_ASSERT_EQUAL(changing(&user, &keys[i], CKA_WRAP_TEMPLATE, "", 0),
		                CKR_ATTRIBUTE_READ_ONLY);
		CU_ASSERT_EQUAL(copy_with(&user, &keys[i], CKA_WRAP_TEMPLATE, "", 0),
		                CKR_ATTRIBUTE_READ_ONLY);
		attribute_list_finish(&keys[i]);
	}
}

static void derived_key_has_a_history_flag_only_if_every_base_key_has_it(void)
{
	struct attribute_list bases[] = { generated(aes_to_generate()),
		                          generated(aes_to_generate()) },
			      out;
	for (unsigned flags = 0; flags < 16; flags++) {
		set_bool(&bases[0], CKA_ALWAYS_SENSITIVE, flags & 1);
		set_bool(&bases[1], CKA_ALWAYS_SENSITIVE, flags & 2);
		set_bool(&bases[0], CKA_NEVER_EXTRACTABLE, flags & 4);
		set_bool(&bases[1], CKA_NEVER_EXTRACTABLE, flags & 8);
		CU_ASSERT_EQUAL_FATAL(rules_derive(&user, CKM_CONCATENATE_BASE_AND_KEY, bases, 2,
		                                   &no_attributes, &id, &out),
		                      CKR_OK);
		CU_ASSERT_EQUAL(is_true(&out, CKA_ALWAYS_SENSITIVE), (flags & 3) == 3);
		CU_ASSERT_EQUAL(is_true(&out, CKA_NEVER_EXTRACTABLE), (flags & 12) == 12);
		attribute_list_finish(&out);
	}
	attribute_list_finish(&bases[0]);
	attribute_list_finish(&bases[1]);
}

TESTS("node: rules_matrix",
      SAY(secret_parts_are_sealed_fixed_and_read_only_if_extractable_and_not_sensitive),
      SAY(no_change_and_no_copy_weakens_a_flag),
      SAY(kind_place_and_restrictions_of_a_key_cannot_be_changed), SAY(prohibitions_of_a_key_hold),
      SAY(key_from_outside_is_private_and_sensitive_and_has_no_history),
      SAY(template_cannot_claim_a_history),
      SAY(generated_keys_are_sensitive_and_not_extractable_by_default),
      SAY(only_the_so_marks_a_key_or_certificate_as_trusted), SAY(each_use_needs_its_own_attribute),
      SAY(derivation_that_reveals_its_base_key_keeps_its_protection),
      SAY(wrap_template_refuses_a_key_that_lacks_its_attribute),
      SAY(allowed_mechanisms_are_compared_in_every_bit),
      SAY(every_attribute_of_a_wrap_template_is_compared),
      SAY(every_attribute_of_an_unwrap_or_derive_template_is_applied),
      SAY(wrap_template_cannot_be_changed),
      SAY(derived_key_has_a_history_flag_only_if_every_base_key_has_it))
