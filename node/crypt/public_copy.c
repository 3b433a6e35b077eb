#include "node/crypt/public_copy.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/openssl_key.h"
#include "node/crypt/crypt.h"
#include "node/crypt/key_call.h"
#include "node/crypt/option_check.h"
#include "node/crypt/public_half.h"
#include "node/holders.h"
#include "node/resident/differences.h"
#include <openssl/err.h>
#include <openssl/evp.h>

static bool has_second_token(struct node *node)
{
	const struct holder_view *view = holders_borrow(node->holders);
	bool is_found = false;
	for (size_t i = 0; i < view->count; i++)
		is_found |= view->members[i].holdings->has_second_token;

	holders_return(node->holders, view);
	return is_found;
}

bool public_copy_may_serve(const struct context *context, const struct key_call *call, CK_RV rv)
{
	bool is_refused = rv == CKR_MECHANISM_PARAM_INVALID || rv == CKR_MECHANISM_INVALID ||
	                  rv == CKR_FUNCTION_NOT_SUPPORTED;
	if (!is_refused || context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return false;

	return attribute_list_ulong(&call->key, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY &&
	       differences_list_software_uses(call->row) & call->use &&
	       has_second_token(context->node);
}

/* ---- The operations */

static CK_RV encrypt_oaep(const struct key_call *call, const CK_MECHANISM *mechanism, EVP_PKEY *key,
                          struct buf *out)
{
	uint8_t ciphertext[RSA_BLOCK_SIZE_MAX];
	size_t size = sizeof ciphertext;
	if (!rsa_padding_encrypt(key, mechanism, call->data, ciphertext, &size))
		return CKR_MECHANISM_PARAM_INVALID;

	buf_add(out, ciphertext, size);
	return CKR_OK;
}

static bool is_pss_sound(const struct key_call *call)
{
	const Craton__PssParameter *pss = call->wire->pss;
	const struct hash_facts *hash = hash_facts((CK_MECHANISM_TYPE)pss->hash);
	if (!hash || !hash_facts(mgf_get_hash(pss->mgf)))
		return false;
	if (call->row.facts->hash && call->row.facts->hash != hash->type)
		return false;

	/* The digest, the salt and two more bytes must fit into the modulus (RFC 8017, 9.1.1). */
	size_t modulus_size = key_modulus_size(&call->key);
	return pss->salt_size <= modulus_size && pss->salt_size + hash->size + 2 <= modulus_size;
}

static CK_RV verify_pss(const struct key_call *call, const CK_MECHANISM *mechanism, EVP_PKEY *key)
{
	uint8_t space[SIGNATURE_DIGEST_SIZE_MAX];
	struct bytes digest;
	if (call->signature.size != key_modulus_size(&call->key))
		return CKR_SIGNATURE_LEN_RANGE;
	if (!signature_hash_data(call->row.type, call->data, space, &digest))
		return CKR_MECHANISM_PARAM_INVALID;

	enum signature_verdict verdict = signature_verify_digest(key, 0, mechanism->pParameter,
	                                                         digest, call->signature);
	if (verdict == SIGNATURE_UNCHECKED)
		return CKR_MECHANISM_PARAM_INVALID;
	return verdict == SIGNATURE_RIGHT ? CKR_OK : CKR_SIGNATURE_INVALID;
}

static CK_RV recover_data(const struct key_call *call, struct buf *out)
{
	uint8_t block[RSA_BLOCK_SIZE_MAX];
	struct bytes data;
	enum signature_verdict verdict = rsa_block_recover(
		rsa_numbers_of(&call->key), call->row.type, call->data, block, &data);
	if (verdict == SIGNATURE_UNCHECKED)
		return CKR_KEY_SIZE_RANGE;
	if (verdict != SIGNATURE_RIGHT)
		return CKR_SIGNATURE_INVALID;

	buf_add(out, data.data, data.size);
	return CKR_OK;
}

static CK_RV perform_call(const struct key_call *call, const CK_MECHANISM *mechanism,
                          struct buf *out)
{
	if (call->use == CKF_VERIFY_RECOVER)
		return recover_data(call, out);

	EVP_PKEY *key = openssl_key_from_parts(&call->key);
	CK_RV rv;
	if (!key || key_modulus_size(&call->key) > RSA_BLOCK_SIZE_MAX)
		rv = CKR_KEY_SIZE_RANGE;
	else if (call->use == CKF_ENCRYPT)
		rv = encrypt_oaep(call, mechanism, key, out);
	else
		rv = verify_pss(call, mechanism, key);

	/* OpenSSL's error queue is cleared, because the thread's TLS connection reads it too. */
	EVP_PKEY_free(key);
	ERR_clear_error();
	return rv;
}

/* ---- The private key */

/* Sets *out to the id of the resident private key that has the modulus of `public_key`, or to zero
 * if there is none. */
static enum err find_resident_half(const struct context *context,
                                   const struct attribute_list *public_key, struct id *out)
{
	struct bytes modulus = bytes_skip_zeros(attribute_list_bytes(public_key, CKA_MODULUS));
	Craton__FindReply found;
	*out = (struct id){ 0 };

	enum err err = public_half_find_private(context, modulus, &found);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; i < found.n_list; i++)
		if (found.list[i]->holders)
			id_from_bytes(out, found.list[i]->id.data, found.list[i]->id.len);
	directory_find_release(&found);
	return ERR_OK;
}

/* Checks that the resident private key can decrypt with the call's parameter. If this node does not
 * hold that key, the reply sends the library to the key's holders. */
static CK_RV check_opening(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism, struct id *private_id, CK_RV refusal)
{
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	struct loaded_key *key = NULL;
	ref.id = (ProtobufCBinaryData){ ID_SIZE, private_id->bytes };

	/* key_borrow records that this client has used the key. Undo that record: the key is used
	 * only for the node's own test decryption, which the audit trail counts separately. */
	size_t noted = context->client->usage.count;
	CK_RV rv = key_borrow(context, &ref, &key);
	context->client->usage.count = noted;

	if (rv == CKR_OK) {
		struct key_call opening = key_call_make(context, CKF_DECRYPT, call->wire, key,
		                                        NULL);
		opening.is_unfinished = true;

		bool may_decrypt = attribute_list_bool(&opening.key, CKA_DECRYPT, false) &&
		                   key_allows_mechanism(&opening.key, call->row.type);
		rv = may_decrypt ? option_check_opening(context, &opening, mechanism) : refusal;
		key_cache_return(context->node->key_cache, key);
	}

	context->resident_key = NULL;
	return rv;
}

static bool has_its_parameter(const struct key_call *call)
{
	if (call->use == CKF_ENCRYPT)
		return call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_OAEP;
	if (call->use == CKF_VERIFY)
		return call->wire->parameter_case == CRATON__MECHANISM__PARAMETER_PSS &&
		       is_pss_sound(call);
	return true;
}

CK_RV public_copy_serve(struct context *context, const struct key_call *call,
                        CK_MECHANISM *mechanism, CK_RV refusal, struct buf *out)
{
	struct id private_id;
	enum err err = find_resident_half(context, &call->key, &private_id);
	if (err != ERR_OK)
		return context_fail_err(context, err, "looking for the private key");

	/* The node computes OAEP and PSS in software only if the matching private key is resident.
	 * But it computes C_VerifyRecover for every public key. The reason is that this fallback
	 * alone can make the slot advertise CKF_VERIFY_RECOVER, and that flag applies to all
	 * keys. */
	bool is_served = !id_is_zero(&private_id) || call->use == CKF_VERIFY_RECOVER;
	if (!is_served || !has_its_parameter(call))
		return refusal;

	context->failure.is_refused = false;
	CK_RV rv = input_check(call);
	if (rv == CKR_OK && call->use == CKF_ENCRYPT)
		rv = check_opening(context, call, mechanism, &private_id, refusal);
	if (rv != CKR_OK || call->is_unfinished)
		return rv;
	return perform_call(call, mechanism, out);
}
