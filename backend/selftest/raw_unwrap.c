#include "backend/selftest/raw_unwrap.h"
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "backend/survey/question/question_keys.h"
#include "backend/token/answer.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/messages/bytes.h"
#include <string.h>

static CK_RV unwrap_once(struct domain *domain, const struct loaded_key *key, struct bytes wrapped,
                         Craton__Object *object)
{
	CK_MECHANISM mechanism = { CKM_RSA_X_509, NULL, 0 };
	if (!object)
		return CKR_HOST_MEMORY;
	return unwrap_key(domain, &mechanism, key, wrapped.data, wrapped.size, object);
}

/* Encrypts a random secret in software, lets the token unwrap it with `key`, and compares the
 * value. This finds a fault that gives the same wrong result each time, which repeating the call
 * would miss. A token that refuses this test passes. */
static CK_RV unwrap_known_secret(struct domain *domain, struct key_cache *cache,
                                 const struct loaded_key *key)
{
	struct attribute_list attributes = object_list(key->object);
	size_t size = key_modulus_size(&attributes);
	uint8_t block[BLOB_SIZE_MAX] = { 0 };
	if (size <= ID_SIZE || size > sizeof block)
		return CKR_OK;

	struct id secret = id_random();
	memcpy(block + size - ID_SIZE, secret.bytes, ID_SIZE);
	if (!rsa_block_raise(rsa_numbers_of(&attributes), (struct bytes){ block, size }, block))
		return CKR_OK;

	Craton__Object *object = question_create_template(CKK_AES, ID_SIZE);
	struct buf value;
	buf_init(&value, BLOB_SIZE_MAX);
	CK_RV rv = unwrap_once(domain, key, (struct bytes){ block, size }, object);
	if (rv == CKR_OK)
		rv = unseal_value(domain, object, CKA_VALUE, &value);

	/* The secret is at the end of the RSA block. Some tokens take the key from the beginning of
	 * the block instead, which is all zeros, so that value is accepted too. */
	struct bytes number = bytes_skip_zeros(bytes_of_buf(&value));
	if (rv == CKR_OK && number.size &&
	    !bytes_equal(number, bytes_skip_zeros((struct bytes){ secret.bytes, ID_SIZE })))
		rv = CKR_WRONG_RESULT;

	buf_finish(&value);
	question_keys_unload(cache, object);
	craton__object__free_unpacked(object, NULL);
	return answer_ignore_refusal(rv);
}

/* Returns true if the seals show that two unwrapped keys differ. Only seals made by AES key wrap
 * can be compared, because the other formats are randomised. For those it returns false. That is
 * safe, because they hold only non-extractable keys, so no client can read a wrong value. */
static bool do_seals_differ(const Craton__Sealed *a, const Craton__Sealed *b)
{
	return a->format == SEAL_KEY_WRAP &&
	       !bytes_equal(bytes_of_field(a->wrapped), bytes_of_field(b->wrapped));
}

CK_RV raw_unwrap_key(struct domain *domain, struct key_cache *cache, const struct loaded_key *key,
                     struct bytes wrapped, Craton__Object *object)
{
	Craton__Object *first = object_copy(object);
	CK_RV rv = unwrap_once(domain, key, wrapped, first);
	question_keys_unload(cache, first);

	if (rv == CKR_OK)
		rv = unwrap_known_secret(domain, cache, key);
	if (rv == CKR_OK)
		rv = unwrap_once(domain, key, wrapped, object);
	if (rv == CKR_OK && do_seals_differ(first->sealed, object->sealed))
		rv = CKR_WRONG_RESULT;

	craton__object__free_unpacked(first, NULL);
	return rv;
}
