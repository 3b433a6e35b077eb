/* RFC 5649 for an application's secret that the token would wrap with zeros behind it, so that it
 * would come back longer. The node computes the wrapping, and the token encrypts the blocks. The
 * secret is open; the wrapping key stays in the token. */
#include "backend/domain/domain_private.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include <string.h>

#define EXACT_SIZE_MAX 4096 /* bytes; the token is called three times for each */

struct exact_wrap {
	struct domain *domain;
	const struct module *module;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE cipher_key; /* the wrapping key once more, with CKA_ENCRYPT */
	struct secret *padded;       /* the secret as the token has wrapped it */
	size_t size;                 /* without the zeros */
};

static CK_RV read_padded(struct exact_wrap *wrap, const struct loaded_key *key)
{
	struct secret *value = NULL;
	CK_RV rv = key->object->sealed->kind == SEAL_VALUE
	                   ? unseal_bare(wrap->domain, wrap->session, key->object->sealed, &value)
	                   : transfer_read_value(wrap->module, wrap->session, key->handle,
	                                         CKA_VALUE, &value);
	if (rv == CKR_OK && value->size < wrap->size)
		rv = CKR_KEY_SIZE_RANGE;
	if (rv == CKR_OK && !(wrap->padded = secret_create(NULL, rfc5649_pad_size(wrap->size))))
		rv = CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		memcpy(wrap->padded->data, value->data, wrap->size);
	secret_destroy(value);
	return rv;
}

static CK_RV wrap_first_bytes(const struct exact_wrap *wrap, size_t size, struct buf *out)
{
	buf_reset(out);
	return rfc5649_wrap_by_ecb(wrap->module->p11, wrap->session, wrap->cipher_key,
	                           (struct bytes){ wrap->padded->data, size }, out);
}

/* The token's result shows whether the mechanism is RFC 5649, whatever its number. */
static CK_RV replace_if_padded(const struct exact_wrap *wrap, uint8_t *wrapped, size_t size)
{
	struct buf ours;
	buf_init(&ours, size);
	CK_RV rv = wrap_first_bytes(wrap, wrap->padded->size, &ours);
	bool is_padded = rv == CKR_OK && secret_equal(ours.data, ours.size, wrapped, size);
	if (is_padded)
		rv = wrap_first_bytes(wrap, wrap->size, &ours);
	if (is_padded && rv == CKR_OK)
		memcpy(wrapped, ours.data, size);
	buf_finish(&ours);
	return rv;
}

static bool may_be_padded(const struct exact_wrap *wrap, const CK_MECHANISM *mechanism,
                          const struct loaded_key *wrapping, size_t wrapped_size)
{
	return !wrap->module->traits.keeps_length && wrap->size % 8 != 0 &&
	       wrap->size <= EXACT_SIZE_MAX && wrapped_size == rfc5649_pad_size(wrap->size) + 8 &&
	       object_key_type(wrapping->object) == CKK_AES &&
	       mechanism->mechanism != CKM_AES_KEY_WRAP && mechanism->ulParameterLen == 0;
}

CK_RV wrap_make_exact(struct domain *domain, CK_SESSION_HANDLE session,
                      const CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
                      const struct loaded_key *key, uint8_t *wrapped, size_t size)
{
	struct exact_wrap wrap = {
		.domain = domain,
		.module = token_module(domain_token(domain)),
		.session = session,
		.size = object_number(key->object, CKA_VALUE_LEN, 0),
	};
	if (!may_be_padded(&wrap, mechanism, wrapping, size) ||
	    key->object->sealed->kind == SEAL_CLOSED)
		return CKR_OK;

	/* A resident key has no copy that may encrypt, so its own attributes must allow that. */
	CK_OBJECT_HANDLE copy = 0;
	CK_RV rv = CKR_OK;
	if (!wrapping->resident)
		rv = unseal_for_encryption(domain, session, wrapping->object, &copy);
	wrap.cipher_key = wrapping->resident ? wrapping->handle : copy;

	if (rv == CKR_OK)
		rv = read_padded(&wrap, key);
	if (rv == CKR_OK)
		rv = replace_if_padded(&wrap, wrapped, size);
	secret_destroy(wrap.padded);
	CK_RV destroyed = copy ? wrap.module->p11->C_DestroyObject(session, copy) : CKR_OK;
	return answer_classify(rv) == ANSWER_CALL ? destroyed : rv;
}
