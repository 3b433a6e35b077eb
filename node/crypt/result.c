#include "node/crypt/result.h"
#include "backend/token/answer.h"
#include "node/crypt/resident_use.h"

/* Returns true if the client may have chosen numbers of this asymmetric key that do not fit
 * together, so that a wrong result need not be the token's fault. That applies to an imported key,
 * and also to a generated DSA key, whose group comes from the client. */
static bool may_be_inconsistent(const struct attribute_list *key)
{
	if (attribute_list_ulong(key, CKA_CLASS, CKO_SECRET_KEY) == CKO_SECRET_KEY)
		return false;
	return !attribute_list_bool(key, CKA_LOCAL, false) || attribute_list_get(key, CKA_PRIME);
}

CK_RV result_admit(struct context *context, const struct key_call *call, struct loaded_key *key,
                   const struct token_result *result)
{
	struct node *node = context->node;
	CK_RV rv = result_check(node->token, result, node->config->checks_results);
	if (rv == CKR_WRONG_RESULT && key->resident)
		return resident_reject_result(context, key);

	if (rv == CKR_WRONG_RESULT)
		context->failure.has_imported_key = may_be_inconsistent(&call->key);
	return key_call_judge(context, call, &(struct call_keys){ &key, 1, result->mechanism }, rv);
}
