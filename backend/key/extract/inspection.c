#include "backend/key/extract/placement_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/mechanism/copying.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/messages/bytes.h"
#include <openssl/evp.h>
#include <string.h>

static CK_RV read_object(const struct placement *placement, CK_OBJECT_HANDLE handle,
                         struct attribute_list *out)
{
	const struct portable_source source = { placement->module->p11, placement->session,
		                                handle };
	return portable_read(&source, out, NULL);
}

/* ---- Proofs: digests that identify an object's value without revealing it */

void inspection_digest_content(const struct attribute_list *object, struct value_proof *out)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_VALUE,           CKA_APPLICATION, CKA_OBJECT_ID, CKA_URL,  CKA_MODULUS,
		CKA_PUBLIC_EXPONENT, CKA_EC_POINT,    CKA_PRIME,     CKA_BASE,
	};
	uint8_t digests[COUNT(types)][SHA256_SIZE];

	for (size_t i = 0; i < COUNT(types); i++) {
		struct bytes value = attribute_list_bytes(object, types[i]);
		sha256(&value, 1, digests[i]);
	}
	sha256(&(struct bytes){ digests, sizeof digests }, 1, out->digest);
	out->is_known = true;
}

static void digest_public_key(const EVP_PKEY *key, struct value_proof *out)
{
	struct buf info;
	buf_init(&info, ATTRIBUTE_SIZE_MAX);

	out->is_known = openssl_key_write_info(key, &info) && !info.failed;
	if (out->is_known)
		sha256(&(struct bytes){ info.data, info.size }, 1, out->digest);
	buf_finish(&info);
}

static CK_RV prove_private(const struct found_key *key, const Craton__Object *object,
                           struct value_proof *out)
{
	struct attribute_list list = object_list(object);
	EVP_PKEY *expected = owner_object_make_public_key(&list);
	EVP_PKEY *stated = owner_object_make_public_key(&key->attributes);
	EVP_PKEY *proved = NULL;

	CK_RV rv = key_test_private(key, stated ? stated : expected, &proved);
	if (rv == CKR_OK)
		digest_public_key(proved, out);
	if (rv == CKR_OK && expected && EVP_PKEY_eq(expected, proved) != 1)
		rv = CKR_SIGNATURE_INVALID;
	if (rv != CKR_SIGNATURE_INVALID || !expected)
		rv = answer_ignore_refusal(rv);

	EVP_PKEY_free(proved);
	EVP_PKEY_free(stated);
	EVP_PKEY_free(expected);
	return rv;
}

static CK_RV prove_key(const struct placement *placement, const struct found_key *key,
                       const Craton__Object *object, struct value_proof *out)
{
	if (attribute_list_bool(&key->attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return CKR_OK;
	if (object_class(object) == CKO_PRIVATE_KEY && object_key_type(object) != CKK_DH)
		return prove_private(key, object, out);

	enum key_test test = KEY_TEST_ANY;
	CK_RV rv = key_test_secret(key, &test, placement->test_input, out->digest);
	if (answer_is_refusal(rv))
		rv = key_test_further(key, placement->test_input, out->digest);
	out->is_known = rv == CKR_OK;
	return answer_ignore_refusal(rv);
}

static CK_RV digest_untested(const struct placement *placement, CK_OBJECT_HANDLE key,
                             struct value_proof *out)
{
	CK_RV rv = check_value_digest_key(placement->module, placement->session, key, out->check);
	if (rv != CKR_OK)
		memset(out->check, 0, sizeof out->check);
	return answer_ignore_refusal(rv);
}

CK_RV inspection_prove(struct placement *placement, const Craton__Object *object,
                       CK_OBJECT_HANDLE handle, struct value_proof *out)
{
	struct found_key found = { .p11 = placement->module->p11,
		                   .session = placement->session,
		                   .object.handle = handle };
	*out = (struct value_proof){ .is_known = false };

	CK_RV rv = read_object(placement, handle, &found.attributes);
	if (rv == CKR_OK && portable_is_wrapped(&found.attributes))
		rv = prove_key(placement, &found, object, out);
	else if (rv == CKR_OK)
		inspection_digest_content(&found.attributes, out);

	if (rv == CKR_OK && !out->is_known && object_class(object) == CKO_SECRET_KEY)
		rv = digest_untested(placement, handle, out);

	attribute_list_finish(&found.attributes);
	return rv;
}

bool inspection_is_same_proof(const struct value_proof *first, const struct value_proof *second)
{
	return first->is_known == second->is_known &&
	       memcmp(first->digest, second->digest, SHA256_SIZE) == 0;
}

/* ---- Attributes */

bool inspection_is_guarded(const struct placement *placement, const Craton__Object *object,
                           CK_OBJECT_HANDLE key)
{
	CK_BBOOL is_sensitive = CK_FALSE, is_extractable = CK_TRUE;
	CK_ATTRIBUTE flags[] = { { CKA_SENSITIVE, &is_sensitive, sizeof is_sensitive },
		                 { CKA_EXTRACTABLE, &is_extractable, sizeof is_extractable } };
	placement->module->p11->C_GetAttributeValue(placement->session, key, flags, COUNT(flags));

	if (!is_sensitive && object_flag(object, CKA_SENSITIVE, true))
		return false;
	return !is_extractable || object_flag(object, CKA_EXTRACTABLE, false);
}

/* Returns true if the attribute `type` restricts `object`, so that a copy without it would permit
 * more. */
static bool is_restriction(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type)
{
	enum attribute_shape shape = attribute_shape(type);
	struct kmip_head head;

	switch (type) {
	case CKA_PRIVATE:
	case CKA_SENSITIVE:
	case CKA_WRAP_WITH_TRUSTED:
	case CKA_ALWAYS_AUTHENTICATE:
	case CKA_CRATON_GAINED_DERIVE:
		return attribute_list_bool(object, type, false);
	case CKA_CRATON_KMIP:
		return kmip_head_of_object(object, &head) &&
		       (head.state != KMIP_ACTIVE || head.deactivation_s != KMIP_NO_DATE);
	default:
		if (shape == SHAPE_BOOL)
			return !attribute_list_bool(object, type, true);
		return shape == SHAPE_TEMPLATE || shape == SHAPE_MECHANISMS;
	}
}

static bool is_kept(const struct attribute_list *object, const struct attribute_list *copy,
                    const Craton__Attribute *attribute)
{
	CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)attribute->type;

	/* A token may omit the flag of a use that it does not support, so a missing flag counts as
	 * false. */
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (key_use_flags[i].type == type)
			return attribute_is_true(object, type) == attribute_is_true(copy, type);

	/* Tokens reorder CKA_ALLOWED_MECHANISMS, so its bytes cannot be compared. The copy must
	 * have a list, and the list must allow nothing that the object forbids. */
	if (type == CKA_ALLOWED_MECHANISMS) {
		struct bytes allowed = attribute_list_bytes(copy, type);
		const uint8_t *numbers = allowed.data;
		for (size_t at = 0; at < allowed.size; at += CANONICAL_ULONG_SIZE)
			if (!key_allows_mechanism(object,
			                          canonical_narrow(canonical_get(numbers + at))))
				return false;
		return allowed.size > 0;
	}

	return !attribute->value.len || attribute_matches(copy, attribute);
}

/* Returns true if the copy of `object` in the token should have the attribute `type`, so that the
 * operator is told if it is missing. That covers the attributes in the template `portable`. It also
 * covers a true CKA_TRUSTED and vendor-defined attributes, although they are never put into a
 * template. */
static bool is_expected(const struct attribute_list *object, const struct attribute_list *portable,
                        CK_ATTRIBUTE_TYPE type)
{
	if (type == CKA_TRUSTED)
		return attribute_list_bool(object, type, false);
	return type >= CKA_VENDOR_DEFINED || attribute_list_get(portable, type);
}

CK_RV inspection_compare(const struct placement *placement, const Craton__Object *object,
                         CK_OBJECT_HANDLE handle, bool is_draft, struct dropped_attributes *out)
{
	struct attribute_list list = object_list(object), portable, copy = { 0 };
	CK_RV rv = portable_make_template(&list, &portable);
	portable_remove_foreign_uses(&portable);
	if (rv == CKR_OK)
		rv = read_object(placement, handle, &copy);

	out->count = 0;
	for (size_t i = 0; rv == CKR_OK && i < list.count && out->count < DROPPED_MAX; i++) {
		CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)list.items[i]->type;
		if (!is_expected(&list, &portable, type) || (is_draft && draft_omits(type)))
			continue;
		if (!is_kept(&list, &copy, list.items[i]))
			out->list[out->count++] =
				(struct dropped_attribute){ type, is_restriction(&list, type) };
	}

	attribute_list_finish(&copy);
	attribute_list_finish(&portable);
	return rv;
}
