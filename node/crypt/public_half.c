#include "node/crypt/public_half.h"
#include "node/agreement/agreement.h"
#include "node/holders.h"

/* The maximum number of private keys with one modulus that a search returns. */
#define PRIVATE_HALVES_MAX 16

enum err public_half_find_private(const struct context *context, struct bytes modulus,
                                  Craton__FindReply *out)
{
	struct attribute_list wanted = { NULL, 0 };
	enum err err = attribute_list_set_ulong(&wanted, CKA_CLASS, CKO_PRIVATE_KEY);
	if (err == ERR_OK)
		err = attribute_list_set(&wanted, CKA_MODULUS, modulus.data, modulus.size);
	if (err == ERR_OK)
		err = directory_find(context->node->directory, context->request->slot, &wanted,
		                     true, PRIVATE_HALVES_MAX, out);

	attribute_list_finish(&wanted);
	return err;
}

/* Sets *out to the id of the slot's private key with this modulus, or to zero unless exactly one
 * key matches. The caller wants to know which members can use the private key. If two keys match,
 * one of them is stored in the cluster in wrapped form, so every member can. */
static enum err find_private_half(const struct context *context, struct bytes modulus,
                                  struct id *out)
{
	Craton__FindReply found;
	*out = (struct id){ 0 };

	enum err err = public_half_find_private(context, modulus, &found);
	if (err != ERR_OK)
		return err;

	if (found.n_list == 1)
		id_from_bytes(out, found.list[0]->id.data, found.list[0]->id.len);
	directory_find_release(&found);
	return ERR_OK;
}

/* Lists the members whose tokens hold the private key with this modulus. The list is empty if one
 * of them has a second token ([resident]). The node has no test results for such a token, so it
 * cannot tell what that member can decrypt. */
static enum err list_holders(const struct context *context, struct bytes modulus,
                             struct member_ids *out)
{
	const struct holder_view *view = holders_borrow(context->node->holders);
	struct id key;
	enum err err = view->count ? find_private_half(context, modulus, &key) : ERR_OK;

	out->count = 0;
	for (size_t i = 0; err == ERR_OK && i < view->count; i++) {
		const struct holder *member = &view->members[i];
		if (!holder_has_key(member, &key))
			continue;
		if (member->holdings->has_second_token) {
			out->count = 0;
			break;
		}
		member_ids_add(out, member->id);
	}

	holders_return(context->node->holders, view);
	return err;
}

/* Checks that at least one of the members in `holders` may be able to decrypt or unwrap (`use`) the
 * ciphertext that `call` will produce. Returns CKR_MECHANISM_PARAM_INVALID if the test results of
 * their tokens show that none can. */
static CK_RV check_opening(struct context *context, const struct key_call *call, CK_FLAGS use,
                           const struct member_ids *holders)
{
	const struct question_call opening = {
		.row = call->row,
		.mechanism = call->wire,
		.use = use,
		.key = &call->key,
		.input_size = QUESTION_SIZE_UNKNOWN,
	};
	struct route_call classified;
	route_classify(&opening, true, &classified);
	classified.holders = holders;

	bool are_unable;
	enum err err = agreement_are_holders_unable(context->node->agreement, &classified,
	                                            &are_unable);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' answers");
	return are_unable ? CKR_MECHANISM_PARAM_INVALID : CKR_OK;
}

CK_RV public_half_check(struct context *context, const struct key_call *call)
{
	struct bytes modulus = bytes_skip_zeros(attribute_list_bytes(&call->key, CKA_MODULUS));
	if (!modulus.size || !(call->use & (CKF_ENCRYPT | CKF_WRAP)))
		return CKR_OK;

	struct member_ids holders;
	enum err err = list_holders(context, modulus, &holders);
	if (err != ERR_OK || !holders.count)
		return context_fail_err(context, err, "looking for the private key");

	/* C_UnwrapKey and C_Decrypt take the same OAEP ciphertexts, so it is enough that a holder
	 * can do one of the two. */
	CK_RV rv = check_opening(context, call, CKF_UNWRAP, &holders);
	if (rv == CKR_MECHANISM_PARAM_INVALID && call->row.type == CKM_RSA_PKCS_OAEP)
		rv = check_opening(context, call, CKF_DECRYPT, &holders);
	return rv;
}
