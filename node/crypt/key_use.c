/* The checks before a token call with borrowed keys, and the clean-up after it. */
#include "backend/key/length.h"
#include "node/crypt/crypt.h"
#include "node/login/login.h"

/* Returns true if CKA_ALWAYS_AUTHENTICATE applies to this kind of operation. PKCS#11, 4.9, says:
 * "If CK_TRUE, the user has to supply the PIN for each use (sign or decrypt) with the key." It
 * cannot apply to C_UnwrapKey and C_DeriveKey, which have no Init call for a PIN to follow. */
static bool is_use_with_pin(Craton__CryptKind kind)
{
	return kind == CRATON__CRYPT_KIND__SIGN || kind == CRATON__CRYPT_KIND__SIGN_RECOVER ||
	       kind == CRATON__CRYPT_KIND__DECRYPT;
}

static CK_RV check_pin(struct context *context, const struct attribute_list *key,
                       Craton__CryptKind kind, const ProtobufCBinaryData *pin)
{
	struct shown_pin shown = { .role = CRATON__ROLE__ROLE_USER, .pin = pin };
	struct slot_record slot;
	if (!is_use_with_pin(kind) || !attribute_list_bool(key, CKA_ALWAYS_AUTHENTICATE, false))
		return CKR_OK;

	if (!pin->len)
		return CKR_USER_NOT_LOGGED_IN;
	return login_check(context, &shown, &slot);
}

CK_RV key_check_length(struct context *context, const struct loaded_key *key)
{
	if (!key->is_padded || !length_matters_to(&context->mechanism))
		return CKR_OK;
	return context_fail(
		context, CRATON__FAULT__FAULT_UNABLE,
		"the node's token can't remove the padding with which the key was sealed");
}

/* Returns the data to use when the call is checked against the key's restrictions, which may allow
 * only data that has the form of a digest. A single-part operation gives its real data. A
 * multi-part operation gives none, because one part does not show the form of the whole. A TRY
 * request, which only asks whether the operation could begin, has no data. For PSS it gives zeros,
 * as many as a digest of the parameter's hash has bytes. */
static struct bytes find_shown_data(const Craton__Crypt *crypt)
{
	static const uint8_t any_digest[64];
	if (crypt->stage == CRATON__CRYPT_STAGE__WHOLE)
		return bytes_of_field(crypt->data);

	const struct hash_facts *hash = NULL;
	if (crypt->stage == CRATON__CRYPT_STAGE__TRY &&
	    crypt->mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_PSS)
		hash = hash_facts((CK_MECHANISM_TYPE)crypt->mechanism->pss->hash);
	return (struct bytes){ any_digest, hash ? hash->size : 0 };
}

CK_RV key_may(struct context *context, const struct loaded_key *key, const Craton__Crypt *crypt)
{
	struct attribute_list view = object_list(key->object);
	struct bytes data = find_shown_data(crypt);

	CK_RV rv = rules_use_data(&context->asker, &view, rules_use_of(crypt->kind),
	                          context->mechanism, data);
	if (rv == CKR_OK)
		rv = key_check_length(context, key);
	if (rv != CKR_OK)
		return rv;

	/* A TRY request only begins the operation and never uses the key, so it needs no PIN. */
	if (crypt->stage == CRATON__CRYPT_STAGE__TRY)
		return CKR_OK;
	return check_pin(context, &view, crypt->kind, &crypt->pin);
}

CK_RV key_name_unwrapping_error(CK_RV rv)
{
	switch (rv) {
	case CKR_KEY_HANDLE_INVALID:
		return CKR_UNWRAPPING_KEY_HANDLE_INVALID;
	case CKR_KEY_TYPE_INCONSISTENT:
		return CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT;
	default:
		return rv;
	}
}

void keys_return(struct context *context, struct loaded_key *const *keys, size_t count)
{
	for (size_t i = 0; i < count; i++)
		key_cache_return(context->node->key_cache, keys[i]);
}
