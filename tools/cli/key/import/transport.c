#include "common/base/array.h"
#include "tools/cli/key/import/source_token.h"

#define RSA_BITS 3072
#define TRANSPORT_KEY_SIZE 32
#define WRAPPED_SIZE_MAX (1 << 17) /* bytes; a slot's secret keys have up to 64 KiB */

struct transport {
	const struct key_session *token, *slot;
	CK_OBJECT_HANDLE public_key, secret_key; /* in the token */
	CK_OBJECT_HANDLE private_key;            /* in the slot */
};

static CK_RV wrap_key(const struct key_session *token, CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, struct buf *out)
{
	CK_ULONG size = WRAPPED_SIZE_MAX;
	buf_finish(out);
	buf_init(out, size);
	uint8_t *bytes = buf_extend(out, size);
	CK_RV rv = bytes ? token->p11->C_WrapKey(token->handle, mechanism, wrapping_key, key, bytes,
	                                         &size)
	                 : CKR_HOST_MEMORY;
	out->size = rv == CKR_OK ? size : 0;
	return rv;
}

static CK_RV generate_pair(struct transport *transport, CK_ATTRIBUTE *numbers, size_t count)
{
	const struct key_session *slot = transport->slot;
	CK_OBJECT_HANDLE public_key = 0;
	CK_ATTRIBUTE public_template[] = { KEY_ATTRIBUTE_NUMBER(CKA_MODULUS_BITS, RSA_BITS) };
	CK_ATTRIBUTE private_template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, false),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN, false),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN_RECOVER, false),
	};
	CK_RV rv = slot->p11->C_GenerateKeyPair(
		slot->handle, &(CK_MECHANISM){ CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 },
		KEY_TEMPLATE(public_template), KEY_TEMPLATE(private_template), &public_key,
		&transport->private_key);
	return rv == CKR_OK
	               ? slot->p11->C_GetAttributeValue(slot->handle, public_key, numbers, count)
	               : rv;
}

static enum err create_keys(struct transport *transport, struct complaint *complaint)
{
	const struct key_session *token = transport->token;
	uint8_t modulus[RSA_BITS / 8], exponent[8];
	CK_ATTRIBUTE public_template[] = {
		KEY_ATTRIBUTE(CKA_MODULUS, modulus),
		KEY_ATTRIBUTE(CKA_PUBLIC_EXPONENT, exponent),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_RSA),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
	};
	CK_ATTRIBUTE secret_template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_VALUE_LEN, TRANSPORT_KEY_SIZE),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, true),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false),
	};
	CK_RV rv = generate_pair(transport, public_template, 2);
	if (rv != CKR_OK)
		return key_explain(rv, complaint,
		                   "the slot cannot generate an RSA key for the transport");
	rv = token->p11->C_CreateObject(token->handle, KEY_TEMPLATE(public_template),
	                                &transport->public_key);
	if (rv != CKR_OK)
		return source_token_explain(rv, "takes no RSA public key for wrapping", complaint);
	rv = token->p11->C_GenerateKey(token->handle, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 },
	                               KEY_TEMPLATE(secret_template), &transport->secret_key);
	return source_token_explain(rv, "cannot generate an AES key for the transport", complaint);
}

static CK_RV unwrap_transport_key(const struct transport *transport, CK_MECHANISM *oaep,
                                  struct wrapped_key *wrapped)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, false),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, false),
	};
	return transport->slot->p11->C_UnwrapKey(
		transport->slot->handle, oaep, transport->private_key, wrapped->bytes.data,
		wrapped->bytes.size, KEY_TEMPLATE(template), &wrapped->transport_key);
}

/* SoftHSM has OAEP only with SHA-1, and a token in FIPS mode may have it only with SHA-2. */
static enum err move_transport_key(const struct transport *transport, struct wrapped_key *wrapped,
                                   struct complaint *complaint)
{
	CK_RSA_PKCS_OAEP_PARAMS hashes[] = {
		{ CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL, 0 },
		{ CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL, 0 }
	};
	CK_RV token_rv = CKR_OK, slot_rv = CKR_OK;
	for (size_t i = 0; i < COUNT(hashes); i++) {
		CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, &hashes[i], sizeof hashes[i] };
		token_rv = wrap_key(transport->token, &oaep, transport->public_key,
		                    transport->secret_key, &wrapped->bytes);
		if (token_rv == CKR_OK &&
		    (slot_rv = unwrap_transport_key(transport, &oaep, wrapped)) == CKR_OK)
			return ERR_OK;
	}
	if (slot_rv != CKR_OK)
		return key_explain(
			slot_rv, complaint,
			"the slot cannot unwrap the transport key with the token's RSA-OAEP");
	return source_token_explain(token_rv, "cannot wrap a key with RSA-OAEP", complaint);
}

/* RFC 5649 has one number in PKCS#11 3.0, another in older tokens, and their own in Luna and
 * CloudHSM (docs/tokens.md). */
static enum err move_key(const struct transport *transport, CK_OBJECT_HANDLE key,
                         struct import *import, CK_OBJECT_HANDLE *trial,
                         struct complaint *complaint)
{
	static const CK_MECHANISM_TYPE mechanisms[] = { CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD,
		                                        0x80000171, 0x8000216f };
	CK_RV rv = CKR_MECHANISM_INVALID;
	for (size_t i = 0; rv == CKR_MECHANISM_INVALID && i < COUNT(mechanisms); i++)
		rv = wrap_key(transport->token, &(CK_MECHANISM){ mechanisms[i], NULL, 0 },
		              transport->secret_key, key, &import->wrapped.bytes);
	if (rv != CKR_OK)
		return source_token_explain(
			rv, "cannot wrap the key with AES key wrap with padding", complaint);
	rv = CKR_MECHANISM_INVALID;
	for (size_t i = 0; rv == CKR_MECHANISM_INVALID && i < COUNT(mechanisms); i++) {
		import->wrapped.mechanism = mechanisms[i];
		rv = import_try_key(import, transport->slot, trial);
	}
	return import_explain_key(import, rv, complaint);
}

enum err transport_wrap_key(const struct key_session *token, CK_OBJECT_HANDLE key,
                            const struct key_session *slot, struct import *import,
                            CK_OBJECT_HANDLE *trial, struct complaint *complaint)
{
	struct transport transport = { .token = token, .slot = slot };
	enum err err = create_keys(&transport, complaint);
	if (err == ERR_OK)
		err = move_transport_key(&transport, &import->wrapped, complaint);
	return err == ERR_OK ? move_key(&transport, key, import, trial, complaint) : err;
}
