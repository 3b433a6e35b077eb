/* Digests (PKCS#11 2.40, 5.10): computed in this process, in the module's own OpenSSL library
 * context. Members hold no state of the operation. */
#include "pkcs11/operation/operations.h"
#include "pkcs11/session/objects.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

/* A new digest context. NULL if memory is short or OpenSSL lacks the algorithm. */
static EVP_MD_CTX *digest_begin(const struct hash_facts *facts)
{
	const EVP_MD *algorithm = digest_algorithm(facts->name);
	EVP_MD_CTX *context = algorithm ? EVP_MD_CTX_new() : NULL;
	if (!context)
		return NULL;

	if (EVP_DigestInit_ex(context, algorithm, NULL) != 1) {
		EVP_MD_CTX_free(context);
		return NULL;
	}
	return context;
}

CK_RV digest_end(struct digest *digest, CK_RV rv)
{
	EVP_MD_CTX_free(digest->context);
	digest->context = NULL;
	return rv;
}

/* No digest has a parameter, and PowerDNS leaves both fields uninitialised. */
CK_RV digest_init(struct digest *digest, const CK_MECHANISM *mechanism)
{
	if (!mechanism && digest->context)
		return digest_end(digest, CKR_OK);
	if (!mechanism)
		return CKR_ARGUMENTS_BAD;
	if (digest->context)
		return CKR_OPERATION_ACTIVE;

	const struct hash_facts *facts = hash_facts(mechanism->mechanism);
	if (!facts || !digest_algorithm(facts->name))
		return CKR_MECHANISM_INVALID;

	digest->facts = facts;
	digest->has_parts = false;
	digest->context = digest_begin(facts);
	return digest->context ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV digest_add(struct digest *digest, struct bytes part)
{
	if (!digest->context)
		return CKR_OPERATION_NOT_INITIALIZED;
	if (check_bytes(part.data, part.size) != CKR_OK)
		return digest_end(digest, CKR_ARGUMENTS_BAD);

	digest->has_parts = true;
	if (EVP_DigestUpdate(digest->context, part.data, part.size) != 1)
		return digest_end(digest, CKR_HOST_MEMORY);
	return CKR_OK;
}

CK_RV digest_final(struct digest *digest, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	CK_RV rv;
	unsigned made = 0;
	if (!digest->context)
		return CKR_OPERATION_NOT_INITIALIZED;
	if (!size)
		return digest_end(digest, CKR_ARGUMENTS_BAD);
	if (report_length(digest->facts->size, out, size, &rv))
		return rv;

	rv = EVP_DigestFinal_ex(digest->context, out, &made) == 1 ? CKR_OK : CKR_HOST_MEMORY;
	*size = made;
	return digest_end(digest, rv);
}

CK_RV digest_once(struct digest *digest, struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	CK_RV rv;
	if (!digest->context)
		return CKR_OPERATION_NOT_INITIALIZED;
	if (digest->has_parts)
		return digest_end(digest, CKR_OPERATION_NOT_INITIALIZED);
	if (!size || check_bytes(data.data, data.size) != CKR_OK)
		return digest_end(digest, CKR_ARGUMENTS_BAD);
	if (report_length(digest->facts->size, out, size, &rv))
		return rv;

	rv = digest_add(digest, data);
	if (rv != CKR_OK)
		return rv;
	return digest_final(digest, out, size);
}

/* "CKR_KEY_INDIGESTIBLE: the value of the specified key cannot be digested for some reason": here,
 * because the value may not be read. */
static CK_RV digest_value(struct session *session, struct digest *digest, struct object *key)
{
	Craton__Reply *reply;
	const ProtobufCBinaryData *value;
	if (key->brief->class != CKO_SECRET_KEY)
		return CKR_KEY_HANDLE_INVALID;

	CK_RV rv = session_read_value(session, key, CKA_VALUE, &reply, &value);
	if (rv == CKR_OK && !value)
		rv = CKR_KEY_INDIGESTIBLE;
	if (rv == CKR_OK)
		rv = digest_add(digest, (struct bytes){ value->data, value->len });

	if (value)
		secret_wipe(value->data, value->len);
	reply_free(reply);
	return rv;
}

CK_RV digest_key(struct session *session, CK_OBJECT_HANDLE handle)
{
	struct digest *digest = &session->operations->digest;
	if (!digest->context)
		return CKR_OPERATION_NOT_INITIALIZED;

	struct object *key = session_object(session, handle);
	CK_RV rv = key ? digest_value(session, digest, key) : CKR_KEY_HANDLE_INVALID;
	object_release(key);
	return rv;
}

CK_RV prehash_add(struct prehash *prehash, const struct mechanism_facts *facts, struct bytes part)
{
	if (!prehash->context)
		prehash->context = digest_begin(hash_facts(facts->hash));
	if (!prehash->context)
		return CKR_HOST_MEMORY;

	if (EVP_DigestUpdate(prehash->context, part.data, part.size) != 1)
		return CKR_HOST_MEMORY;
	return CKR_OK;
}

CK_RV prehash_finish(struct prehash *prehash, const struct mechanism_facts *facts,
                     uint8_t out[PREHASH_SIZE_MAX], size_t *size)
{
	const struct hash_facts *hash = hash_facts(facts->hash);
	size_t info_size = facts->info ? hash->info_size : 0;
	unsigned digest_size = 0;

	CK_RV rv = prehash_add(prehash, facts, (struct bytes){ "", 0 });
	assert(info_size + hash->size <= PREHASH_SIZE_MAX);
	if (rv != CKR_OK)
		return rv;

	memcpy(out, hash->info, info_size);
	if (EVP_DigestFinal_ex(prehash->context, out + info_size, &digest_size) != 1)
		return CKR_HOST_MEMORY;
	*size = info_size + digest_size;
	return CKR_OK;
}

void prehash_drop(struct prehash *prehash)
{
	EVP_MD_CTX_free(prehash->context);
	prehash->context = NULL;
}
