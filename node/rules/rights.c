#include "node/rules/rights.h"
#include "node/rules/rules_private.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/attribute/limited_flags.h"
#include "common/messages/bytes.h"
#include <string.h>

#define TLS_DIGEST_SIZE 36 /* MD5 and SHA-1, which TLS 1.0 and 1.1 sign without a DigestInfo */

/* The CKA_ID of a master key's version (common/naming/naming.h). */
#define MASTER_ID_PREFIX "ck"
#define MASTER_ID_SIZE 16

static bool is_stored(const struct attribute_list *object)
{
	return attribute_list_bool(object, CKA_TOKEN, false);
}

static bool is_stored_or_copy(const struct attribute_list *object)
{
	return is_stored(object) || attribute_list_get(object, CKA_CRATON_COPY_SOURCE);
}

bool rights_protect(enum rights rights, const struct attribute_list *object)
{
	return rights != RIGHTS_ALL && rules_has_secret(object) && is_stored_or_copy(object);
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

/* No client may sign with a stored, non-extractable Poly1305 key, or with a copy of one. */
static bool reveals_unextractable_key(const struct key_call *call)
{
	return call->row.type == CKM_POLY1305 && call->use == CKF_SIGN &&
	       is_stored_or_copy(&call->key) && !attribute_is_true(&call->key, CKA_EXTRACTABLE);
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
	if (reveals_unextractable_key(call))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	if (rights == RIGHTS_ALL)
		return CKR_OK;

	bool exceeds_rights = reveals_key(call) || (rights != RIGHTS_USE && could_decrypt(call));
	if (exceeds_rights && rights_protect(rights, &call->key))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;

	if (call->use == CKF_WRAP && rights_protect(rights, &call->other))
		return CKR_KEY_NOT_WRAPPABLE;
	return CKR_OK;
}

/* ---- attributes as the client sees them */

static bool is_master_version(const struct attribute_list *key)
{
	struct bytes id = attribute_list_bytes(key, CKA_ID);
	return attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE) == CKK_AES &&
	       id.size == MASTER_ID_SIZE &&
	       memcmp(id.data, MASTER_ID_PREFIX, strlen(MASTER_ID_PREFIX)) == 0;
}

/* Programs of every release trust a version that is local, sensitive and not extractable. A version
 * that other clients can read must not pass for such a one. */
static bool hides_origin(const struct attribute_list *key)
{
	return is_master_version(key) &&
	       (!attribute_is_true(key, CKA_SENSITIVE) || attribute_is_true(key, CKA_EXTRACTABLE));
}

/* The uses of a master key's version stay visible, because they are its state. */
static bool hides_use(enum rights rights, const struct attribute_list *key, uint64_t type)
{
	if (rights == RIGHTS_USE || is_master_version(key))
		return false;
	if (type != CKA_SIGN && type != CKA_VERIFY)
		return true;

	uint64_t key_type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	bool is_cipher = key_type == CKK_AES || key_type == CKK_DES2 || key_type == CKK_DES3;
	return is_cipher && may_have_other_use(key);
}

/* Returns the value that replaces the flag `type` for this client, or NULL. Java reads each key
 * that looks readable, and pkcs11-provider copies each that looks copyable. Both fail if they
 * cannot. */
static const Craton__Attribute *find_limited_flag(enum rights rights,
                                                  const struct attribute_list *object,
                                                  uint64_t type)
{
	static uint8_t values[] = { CK_FALSE, CK_TRUE };
	static const Craton__Attribute no = { .value = { 1, &values[0] } };
	static const Craton__Attribute yes = { .value = { 1, &values[1] } };

	if (rights == RIGHTS_ALL || !attribute_depends_on_rights(type) ||
	    !rights_protect(rights, object))
		return NULL;

	switch (type) {
	case CKA_SENSITIVE:
		return &yes;
	case CKA_EXTRACTABLE:
	case CKA_COPYABLE:
		return &no;
	case CKA_LOCAL:
		return hides_origin(object) ? &no : NULL;
	default:
		if (!attribute_is_true(object, (CK_ATTRIBUTE_TYPE)type))
			return NULL;
		return hides_use(rights, object, type) ? &no : NULL;
	}
}

CK_RV rights_read(enum rights rights, const struct attribute_list *object, CK_ATTRIBUTE_TYPE type,
                  const Craton__Attribute **out)
{
	const struct attribute_rule *rule = NULL;
	if (rights_protect(rights, object))
		rule = family_rule(family_of_object(object), type);
	if (rule && (rule->notes & N7))
		return CKR_ATTRIBUTE_SENSITIVE;

	*out = find_limited_flag(rights, object, type);
	return *out ? CKR_OK : rules_read(object, type, out);
}

bool rights_match(enum rights rights, const struct attribute_list *object,
                  const struct attribute_list *wanted, struct match_cache *cache)
{
	for (size_t i = 0; i < wanted->count; i++) {
		struct attribute_list one = { &wanted->items[i], 1 };
		const Craton__Attribute *sought = wanted->items[i];
		const Craton__Attribute *limited = find_limited_flag(rights, object, sought->type);

		if (limited && !bytes_equal(attribute_bytes(limited), attribute_bytes(sought)))
			return false;
		if (!limited && !attributes_match(object, &one, cache))
			return false;
	}
	return true;
}
