/* Wraps an application's secret key by RFC 5649 without changing its length. This is for tokens
 * that pad the key with zeros first, so that it is longer after unwrapping. The node runs the
 * algorithm, and the token encrypts each block. The node reads the secret key for that, which is
 * allowed because the key is extractable. The wrapping key stays in the token. */
#include "backend/domain/domain_private.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include <string.h>

/* The length in bytes of the longest key that the node wraps itself to avoid the token's padding.
 * Each byte of the key costs three token calls. */
#define EXACT_SIZE_MAX 4096

struct exact_wrap {
	struct domain *domain;
	const struct module *module;
	CK_SESSION_HANDLE session;

	/* A handle of the wrapping key that has CKA_ENCRYPT. */
	CK_OBJECT_HANDLE cipher_key;

	/* The secret key's value with the zeros that the token has appended when wrapping it. */
	struct secret *padded;

	/* The length of the secret key without those zeros. */
	size_t size;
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

/* Replaces the token's result `wrapped` with the wrapping of the key without padding. The node
 * first wraps the padded key itself, and leaves `wrapped` unchanged unless that gives the same
 * bytes. Equal bytes show that the token's mechanism is RFC 5649, whatever its mechanism number. */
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

	/* The wrapping key must encrypt single blocks, so unseal a copy with CKA_ENCRYPT. A
	 * resident key, which never leaves its owner's token, has no seal to make a copy from. It
	 * is used directly, which works only if its own attributes allow encryption. */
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
