/* The value of a private data object. Tokens limit a secret key to a few hundred bytes, and some show none, so the node encrypts the value itself, under a key
 * for this value alone: the domain's HMAC of a random salt. Like the open domain key, that takes a token and its user PIN, and it opens no closed key. */
#include "backend/domain/domain_private.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include <openssl/rand.h>

#define SALT_SIZE 32
#define ENCRYPTED_SIZE_MAX (ATTRIBUTE_SIZE_MAX + 2 * SALT_SIZE)
#define SURE_SIZE_MAX 56 /* bytes that every token unwraps, with the length before them */

static CK_RV derive_data_key(struct domain *domain, CK_SESSION_HANDLE session, const uint8_t *salt, struct secret **out)
{
	*out = secret_create(NULL, RFC5649_KEY_SIZE);
	return *out ? domain_mac_on(domain, session, "data key", &(struct bytes){ salt, SALT_SIZE }, 1, (*out)->data) : CKR_HOST_MEMORY;
}

static CK_RV encrypt_data(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value, struct buf *out)
{
	struct secret *key = NULL, *framed = value_frame(value);
	uint8_t *salt = buf_extend(out, SALT_SIZE);
	CK_RV rv = framed && salt ? CKR_OK : CKR_HOST_MEMORY;
	if (rv == CKR_OK && RAND_bytes_ex(digest_context(), salt, SALT_SIZE, 0) != 1)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK)
		rv = derive_data_key(domain, session, salt, &key);
	if (rv == CKR_OK)
		rv = rfc5649_wrap(key, (struct bytes){ framed->data, framed->size }, out);
	secret_destroy(key);
	secret_destroy(framed);
	return rv;
}

static enum seal_kind choose_kind(const Craton__Object *object)
{
	return object_class(object) == CKO_DATA ? SEAL_OPEN : SEAL_VALUE;
}

static CK_RV seal_encrypted(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value, Craton__Object *object)
{
	struct buf encrypted;
	buf_init(&encrypted, ENCRYPTED_SIZE_MAX);
	CK_RV rv = encrypt_data(domain, session, value, &encrypted);
	if (rv == CKR_OK)
		rv = seal_set_wrapped(domain, session, (struct seal_way){ choose_kind(object), SEAL_ENCRYPTED }, (struct bytes){ encrypted.data, encrypted.size }, object);
	buf_finish(&encrypted);
	return rv;
}

/* Some tokens wrap longer secrets than they unwrap (NSS: 256 bytes). */
static CK_RV seal_as_secret(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value, Craton__Object *object)
{
	struct secret *again = NULL;
	CK_RV rv = seal_value(domain, session, choose_kind(object), value, object);
	if (rv == CKR_OK && value->size > SURE_SIZE_MAX)
		rv = unseal_bare(domain, session, object->sealed, &again);
	secret_destroy(again);
	return rv;
}

CK_RV seal_data(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value, Craton__Object *object)
{
	struct plan_token token = seal_token(domain);
	return plan_data_format(&token) == SEAL_ENCRYPTED ? seal_encrypted(domain, session, value, object) : seal_as_secret(domain, session, value, object);
}

CK_RV unseal_data(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed, struct secret **out)
{
	if (sealed->format != SEAL_ENCRYPTED)
		return unseal_bare(domain, session, sealed, out);
	struct cursor wrapped = cursor_over(sealed->wrapped.data, sealed->wrapped.len);
	const uint8_t *salt = cursor_bytes(&wrapped, SALT_SIZE);
	struct secret *key = NULL, *framed = NULL;
	CK_RV rv = salt ? derive_data_key(domain, session, salt, &key) : CKR_ENCRYPTED_DATA_INVALID;
	if (rv == CKR_OK)
		rv = rfc5649_unwrap(key, (struct bytes){ wrapped.data, wrapped.size }, &framed);
	if (rv == CKR_OK)
		rv = value_unframe(framed, out);
	secret_destroy(key);
	secret_destroy(framed);
	return rv;
}
