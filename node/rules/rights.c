#include "node/rules/rights.h"
#include "node/rules/rules_private.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/attribute/limited_flags.h"
#include "common/messages/bytes.h"
#include <string.h>

/* The size of an MD5 and a SHA-1 hash together. TLS 1.0 and 1.1 sign these without a DigestInfo. */
#define TLS_DIGEST_SIZE 36

/* The CKA_ID of each version of a master key has this prefix and this size
 * (common/naming/naming.h). */
#define MASTER_ID_PREFIX "ck"
#define MASTER_ID_SIZE 16

static bool is_stored(const struct attribute_list *object)
{
	return attribute_list_bool(object, CKA_TOKEN, false);
}

bool rights_protect(enum rights rights, const struct attribute_list *object)
{
	return rights != RIGHTS_ALL && rules_has_secret(object) && key_is_stored_or_copy(object);
}

/* ---- calls that reveal the key, which need all rights */

/* Returns true if the derived key tells nothing about the base key. That holds for key agreement,
 * for derivation by encrypting data, and for the KDFs. The other derivations concatenate, cut or
 * hash the base key, and the hash of a long HMAC key works like the key itself. An unknown
 * mechanism might do the same, so it gives false. */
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

/* Returns true if the client could compute the key's value from the results of such calls. That
 * includes Poly1305, whose key is meant for a single message: two tags give its value (RFC 8439,
 * 2.5). */
static bool reveals_key(const struct key_call *call)
{
	return call->row.type == CKM_POLY1305 ||
	       (call->use == CKF_DERIVE && !is_one_way_derivation(call));
}

/* Returns true if the call signs by Poly1305 with a stored, non-extractable key, or with a copy of
 * one. Two tags would reveal that key, so this is refused even for a client with all rights. */
static bool reveals_unextractable_key(const struct key_call *call)
{
	return call->row.type == CKM_POLY1305 && call->use == CKF_SIGN &&
	       key_is_stored_or_copy(&call->key) && !attribute_is_true(&call->key, CKA_EXTRACTABLE);
}

/* ---- calls that could decrypt, which the rights `sign` do not allow */

/* Returns true if this RSA signature could serve to decrypt. Signing bytes that the client has
 * chosen is the same computation as decrypting them. That is prevented only if the mechanism
 * hashes, or if its padding fills most of the modulus, as it does around a digest. */
static bool is_raw_rsa(const struct key_call *call)
{
	if (call->row.type == CKM_RSA_PKCS)
		return call->data.size > TLS_DIGEST_SIZE &&
		       !(call->data.data && hash_is_digest_info(call->data));
	return !call->row.facts->hash && call->row.type != CKM_RSA_PKCS_PSS;
}

/* Returns true if the key may also serve a purpose other than signing and verifying. This is
 * assumed for every session copy, because its flags may differ from those of the stored key. */
static bool may_have_other_use(const struct attribute_list *key)
{
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (!(key_use_flags[i].use & (CKF_SIGN | CKF_VERIFY)) &&
		    attribute_is_true(key, key_use_flags[i].type))
			return true;
	return !is_stored(key);
}

/* Returns true if a client that may only sign could use this call to decrypt. Any call other than
 * signing and verifying counts as such. So does raw RSA, and so does the MAC of a block cipher
 * whose key also encrypts. The MAC of one chosen block is that block's encryption, so the client
 * could compute the key stream of CTR and GCM. Verification gives the same away, because a client
 * can guess a short MAC byte by byte. */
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

/* Checks that a client with these `rights` may make `call`. For speed, each condition tests the
 * mechanism before the key, so that an ordinary signature needs no search through the key's
 * attributes. */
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

/* Returns true if `key` is a version of a master key that is extractable or not sensitive. A client
 * with limited rights must see CKA_LOCAL false on such a key. That client sees every key as
 * sensitive and not extractable, and programs of every release trust a version that is local as
 * well. So the client would otherwise trust a key that other clients can read. */
static bool hides_origin(const struct attribute_list *key)
{
	return is_master_version(key) &&
	       (!attribute_is_true(key, CKA_SENSITIVE) || attribute_is_true(key, CKA_EXTRACTABLE));
}

/* Returns true if the usage flag `type`, such as CKA_DECRYPT, must be shown as false, because the
 * client's rights do not allow that use. The flags of a master key's version are never hidden,
 * because programs read the version's state from them. */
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

/* Returns the value that this client sees in place of the flag `type`, or NULL if it sees the
 * stored value. The flags must match the client's rights, because Java tries to read each key that
 * looks readable, and pkcs11-provider tries to copy each key that looks copyable. Both fail if that
 * is refused. */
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
