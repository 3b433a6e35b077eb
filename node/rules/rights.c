#include "node/rules/rights.h"
#include "node/rules/rules_private.h"
#include "common/cryptoki/key_state.h"
#include "common/cryptoki/key_types.h"

#define TLS_DIGEST_SIZE 36 /* MD5 and SHA-1, which TLS 1.0 and 1.1 sign without a DigestInfo */

static bool is_stored(const struct attribute_list *object)
{
	return attribute_list_bool(object, CKA_TOKEN, false);
}

bool rights_protect(enum rights rights, const struct attribute_list *object)
{
	return rights != RIGHTS_ALL && rules_has_secret(object) &&
	       (is_stored(object) || attribute_list_get(object, CKA_CRATON_COPY_SOURCE));
}

/* pkcs11-provider copies each key that has CKA_COPYABLE, and fails if it cannot. CKA_SENSITIVE and
 * CKA_EXTRACTABLE stay as they are: programs judge by them whether other clients can read the
 * key. */
CK_RV rights_read(enum rights rights, const struct attribute_list *object, CK_ATTRIBUTE_TYPE type,
                  const Craton__Attribute **out)
{
	static uint8_t no = CK_FALSE;
	static const Craton__Attribute not_copyable = { .type = CKA_COPYABLE,
		                                        .value = { sizeof no, &no } };

	const struct attribute_rule *rule = NULL;
	if (rights_protect(rights, object))
		rule = family_rule(family_of_object(object), type);

	if (rule && (rule->notes & N7))
		return CKR_ATTRIBUTE_SENSITIVE;
	if (!rule || type != CKA_COPYABLE)
		return rules_read(object, type, out);
	*out = &not_copyable;
	return CKR_OK;
}

/* ---- `use`: calls that reveal the key */

/* Key agreement, encryption of data and the KDFs hide their key. The others join, cut or hash it,
 * and the hash of a long HMAC key is as good as the key. An unknown mechanism may do either. */
static bool is_one_way_derivation(const struct key_call *call)
{
	switch (call->row.type) {
	case CKM_HKDF_DERIVE:
	case CKM_HKDF_DATA:
		return call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_HKDF &&
		       (call->wire->hkdf->extract || call->wire->hkdf->expand);
	case CKM_SP800_108_COUNTER_KDF:
	case CKM_SP800_108_FEEDBACK_KDF:
	case CKM_SP800_108_DOUBLE_PIPELINE_KDF:
		return true;
	default:
		return call->row.facts && call->row.facts->key_type != KEY_TYPE_NONE;
	}
}

/* A Poly1305 key is for one message: two tags give its value (RFC 8439, 2.5). */
static bool reveals_key(const struct key_call *call)
{
	return call->row.type == CKM_POLY1305 ||
	       (call->use == CKF_DERIVE && !is_one_way_derivation(call));
}

/* ---- `sign`: signatures that decrypt */

/* A signature of chosen bytes is a decryption of them. Only a padding that fills most of the
 * modulus prevents that. */
static bool is_raw_rsa(const struct key_call *call)
{
	if (call->row.type == CKM_RSA_PKCS)
		return call->data.size > TLS_DIGEST_SIZE &&
		       !(call->data.data && hash_is_digest_info(call->data));
	return !call->row.facts->hash && call->row.type != CKM_RSA_PKCS_PSS;
}

/* The flags of a session copy may differ from those of its source. */
static bool may_have_other_use(const struct attribute_list *key)
{
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (!(key_use_flags[i].use & (CKF_SIGN | CKF_VERIFY)) &&
		    attribute_is_true(key, key_use_flags[i].type))
			return true;
	return !is_stored(key);
}

/* A block cipher's MAC encrypts chosen blocks, which gives the key stream of CTR and GCM. Verifying
 * does so too, byte by byte with a short MAC. */
static bool could_decrypt(const struct key_call *call)
{
	const struct mechanism_facts *facts = call->row.facts;
	if (call->use != CKF_SIGN && call->use != CKF_VERIFY)
		return true;

	if (!facts)
		return attribute_list_ulong(&call->key, CKA_KEY_TYPE, KEY_TYPE_NONE) == CKK_RSA ||
		       may_have_other_use(&call->key);
	if (facts->key_type == CKK_RSA)
		return is_raw_rsa(call);

	bool is_cipher_mac = !facts->hash &&
	                     (facts->result == RESULT_FIXED || facts->result == RESULT_GENERAL);
	return is_cipher_mac && may_have_other_use(&call->key);
}

/* The mechanism comes first, so that a signature costs no search of the key's attributes. */
CK_RV rights_check_call(enum rights rights, const struct key_call *call)
{
	if (rights == RIGHTS_ALL)
		return CKR_OK;

	bool exceeds_rights = reveals_key(call) || (rights != RIGHTS_USE && could_decrypt(call));
	if (exceeds_rights && rights_protect(rights, &call->key))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;

	if (call->use == CKF_WRAP && rights_protect(rights, &call->other))
		return CKR_KEY_NOT_WRAPPABLE;
	return CKR_OK;
}
