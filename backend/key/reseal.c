/* Gives a sealed key new attributes, as after C_CopyObject or C_SetAttributeValue. */
#include "backend/key/check/new_seal.h"
#include "backend/key/check/opening.h"
#include "backend/key/seal_private.h"
#include "backend/key/wrap.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/key_state.h"
#include "common/messages/bytes.h"

static CK_RV prove_seal(struct domain *domain, CK_SESSION_HANDLE session,
                        const Craton__Object *object, CK_OBJECT_HANDLE original)
{
	struct new_seal seal = { .sealed = { domain, session, object }, .original = original };
	CK_RV rv = new_seal_prove(&seal);
	token_key_destroy(domain_token(domain), &seal.copy);
	return rv;
}

/* Checks that the seal of `before` can be opened, if `after` is a copy of it that will be stored as
 * a token object. The copy gets its key from that seal. The seal may never have been checked, if
 * `before` is a session object or comes from an earlier release. */
static CK_RV prove_source(struct domain *domain, CK_SESSION_HANDLE session,
                          const Craton__Object *before, const Craton__Object *after)
{
	bool is_copy = !bytes_equal(bytes_of_field(before->id), bytes_of_field(after->id));
	if (!is_copy || !object_is_stored(after) || object_is_resident(before))
		return CKR_OK;
	if (object_class(before) != CKO_DATA)
		return prove_seal(domain, session, before, 0);

	struct secret *value = NULL;
	CK_RV rv = unseal_data(domain, session, before->sealed, &value);
	secret_destroy(value);
	return rv;
}

/* Unseals the old seal a second time, and checks that the result equals `key`. The new seal was
 * made from `key`, so it would keep any error of the first unsealing for ever. */
static CK_RV confirm_closed(const struct sealed_key *after, const Craton__Object *before,
                            CK_OBJECT_HANDLE key)
{
	struct plan_token token = seal_token(after->domain);
	struct physical physical = { .count = 0 };
	CK_OBJECT_HANDLE again = 0;
	CK_RV rv = plan_closed_key(&physical, &token, after->object);
	if (rv == CKR_OK)
		rv = seal_open(after->domain, after->session, before, &physical, &again);
	if (rv != CKR_OK)
		return rv;

	struct key_print first, second;
	rv = key_print_compute(after, key, &first);
	if (rv == CKR_OK)
		rv = key_print_compute(after, again, &second);
	if (rv == CKR_OK && key_prints_differ(&first, &second))
		rv = CKR_WRONG_RESULT;

	CK_RV destroyed = token_functions(domain_token(after->domain))
	                          ->C_DestroyObject(after->session, again);
	return rv == CKR_OK ? destroyed : rv;
}

/* Seals a key again that has become sensitive and non-extractable. It is unsealed from its old
 * seal, and wrapped under the domain key DOMAIN_CLOSED. */
static CK_RV close_key(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *before, Craton__Object *after, CK_OBJECT_HANDLE *key)
{
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	CK_RV rv = plan_closed_key(&physical, &token, after);
	if (rv == CKR_OK)
		rv = seal_open(domain, session, before, &physical, key);
	if (rv == CKR_OK)
		rv = seal_known_key(domain, session, *key, after);
	if (rv != CKR_OK || !seal_is_checked(domain, after))
		return rv;

	rv = confirm_closed(&(struct sealed_key){ domain, session, after }, before, *key);
	return rv == CKR_OK ? prove_seal(domain, session, after, *key) : rv;
}

/* Returns true if the key can be sealed again under DOMAIN_CLOSED, the domain key for
 * non-extractable keys. That is impossible for a private key whose bare value the node has sealed
 * (SEAL_VALUE), because tokens do not wrap such keys. Such a key keeps its seal, whatever its
 * attributes become. */
static bool can_be_closed(const Craton__Object *before)
{
	return before->sealed->kind == SEAL_OPEN ||
	       (before->sealed->kind == SEAL_VALUE && object_class(before) == CKO_SECRET_KEY);
}

static bool has_new_use(const Craton__Object *before, const Craton__Object *after)
{
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++) {
		CK_ATTRIBUTE_TYPE type = key_use_flags[i].type;
		if (object_flag(after, type, false) && !object_flag(before, type, false))
			return true;
	}
	return false;
}

static CK_RV try_loading(struct domain *domain, CK_SESSION_HANDLE session,
                         const Craton__Object *object)
{
	CK_OBJECT_HANDLE key;
	CK_RV rv = unseal_checked(domain, session, object, &key);
	if (rv != CKR_OK)
		return rv;
	return token_functions(domain_token(domain))->C_DestroyObject(session, key);
}

/* Checks that the token still loads a key that gets a further use. A strict token refuses some
 * combinations, such as CKA_WRAP with CKA_DECRYPT, and the key would lose its old uses too. Taking
 * a use away needs no check, so it also works for a key that this token cannot load. Adding one to
 * such a key gives CKR_FUNCTION_NOT_SUPPORTED, which leaves the change to other members. */
static CK_RV check_new_uses(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *before, const Craton__Object *after)
{
	if (object_is_resident(before) || !has_new_use(before, after))
		return CKR_OK;

	CK_RV rv = try_loading(domain, session, after);
	if (!answer_is_refusal(rv))
		return rv;

	rv = try_loading(domain, session, before);
	if (rv == CKR_OK)
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return answer_is_refusal(rv) ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

static CK_RV keep_seal(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *before, Craton__Object *after)
{
	CK_RV rv = seal_set_copy(domain, session, before->sealed, after);
	return rv == CKR_OK ? check_new_uses(domain, session, before, after) : rv;
}

CK_RV reseal_key(struct domain *domain, const Craton__Object *before, Craton__Object *after)
{
	struct token *token = domain_token(domain);
	enum seal_kind kind = seal_kind_for(after);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	rv = seal_check_on(domain, session, before);
	if (rv == CKR_OK && before->sealed->kind == SEAL_CLOSED && kind == SEAL_OPEN)
		rv = CKR_ATTRIBUTE_READ_ONLY; /* a non-extractable key must stay so */
	if (rv == CKR_OK)
		rv = prove_source(domain, session, before, after);

	if (rv == CKR_OK && kind == SEAL_CLOSED && can_be_closed(before))
		rv = close_key(domain, session, before, after, &key);
	else if (rv == CKR_OK)
		rv = keep_seal(domain, session, before, after);

	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}
