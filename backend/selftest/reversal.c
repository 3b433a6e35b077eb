#include "backend/selftest/reversal.h"
#include "backend/key/check/pair_test.h"
#include "backend/key/seal_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/selftest/result_check.h"
#include "backend/token/answer.h"
#include "backend/token/unwrap.h"

/* A token may want its output buffer to be this many bytes larger than the input. */
#define OUTPUT_MARGIN 4096

/* A session, and the key that reverses the operation on it. */
struct reversal {
	struct sealed_key sealed;
	CK_OBJECT_HANDLE key;

	/* The keys that are destroyed at the end. */
	CK_OBJECT_HANDLE copy, unwrapped;
};

static CK_RV begin_reversal(struct reversal *reversal, struct domain *domain,
                            const struct loaded_key *key, CK_ATTRIBUTE_TYPE use)
{
	*reversal = (struct reversal){ .sealed = { domain, 0, key->object }, .key = key->handle };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(domain_token(domain),
	                            &(struct token_need){ .generation = key->generation },
	                            &session);
	if (rv != CKR_OK)
		return rv;

	reversal->sealed.session = session;
	if (key->resident || object_flag(key->object, use, false))
		return CKR_OK;

	rv = pair_test_open_copy(&reversal->sealed, use, &reversal->copy);
	reversal->key = reversal->copy;
	return rv;
}

static void end_reversal(const struct reversal *reversal, CK_RV rv)
{
	const CK_OBJECT_HANDLE made[] = { reversal->copy, reversal->unwrapped };
	seal_session_return(reversal->sealed.domain, reversal->sealed.session, rv, made, 2);
}

/* ---- Ciphertexts */

static CK_RV decrypt_in_own_token(struct domain *domain, CK_MECHANISM *mechanism,
                                  const struct loaded_key *key, struct bytes ciphertext,
                                  struct buf *out)
{
	struct reversal reversal;
	CK_RV rv = begin_reversal(&reversal, domain, key, CKA_DECRYPT);
	if (rv == CKR_OK)
		rv = operate_on(token_functions(domain_token(domain)), reversal.sealed.session,
		                CRATON__CRYPT_KIND__DECRYPT, mechanism, reversal.key, &ciphertext,
		                NULL, out);
	else if (answer_is_refusal(rv))
		rv = CKR_KEY_FUNCTION_NOT_PERMITTED;

	end_reversal(&reversal, rv);
	return rv;
}

CK_RV reversal_check_ciphertext(struct domain *domain, CK_MECHANISM *mechanism,
                                const struct loaded_key *key, struct bytes plaintext,
                                struct bytes ciphertext)
{
	struct buf found;
	buf_init(&found, ciphertext.size + OUTPUT_MARGIN);

	CK_RV rv;
	if (key->is_in_second_token)
		rv = operate(domain_token(domain), CRATON__CRYPT_KIND__DECRYPT, mechanism, key,
		             ciphertext.data, ciphertext.size, NULL, 0, &found);
	else
		rv = decrypt_in_own_token(domain, mechanism, key, ciphertext, &found);

	if (rv == CKR_OK && !secret_equal(found.data, found.size, plaintext.data, plaintext.size))
		rv = CKR_WRONG_RESULT;
	buf_finish(&found);

	/* Some tokens cannot decrypt to an empty plaintext, so only a wrong tag counts there. */
	bool is_wrong_tag = rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_AEAD_DECRYPT_FAILED;
	if (result_check_is_rejection(rv) && (plaintext.size || is_wrong_tag))
		return CKR_WRONG_RESULT;
	return answer_ignore_refusal(rv);
}

/* ---- Wrapped keys */

static CK_RV unwrap_and_compare(struct reversal *reversal, CK_MECHANISM *mechanism,
                                const struct loaded_key *key, struct bytes wrapped)
{
	const struct sealed_key target = { reversal->sealed.domain, reversal->sealed.session,
		                           key->object };
	const struct unwrap_source from = { mechanism, reversal->key, wrapped,
		                            object_number(key->object, CKA_VALUE_LEN, 0) };
	struct plan_token plan = seal_token(target.domain);
	struct physical physical = { .count = 0 };
	CK_RV rv = plan_opened_key(&physical, &plan, key->object);
	if (rv != CKR_OK)
		return rv;

	rv = unwrap_key_as(token_module(domain_token(target.domain)), target.session, &from,
	                   physical.list, physical.count, &reversal->unwrapped);
	if (rv != CKR_OK)
		return result_check_is_rejection(rv) ? CKR_WRONG_RESULT : rv;

	struct key_print original, found;
	rv = key_print_compute(&target, key->handle, &original);
	if (rv == CKR_OK)
		rv = key_print_compute(&target, reversal->unwrapped, &found);
	return rv == CKR_OK && key_prints_differ(&original, &found) ? CKR_WRONG_RESULT : rv;
}

CK_RV reversal_check_wrapped(struct domain *domain, CK_MECHANISM *mechanism,
                             const struct loaded_key *wrapping, const struct loaded_key *key,
                             struct bytes wrapped)
{
	struct reversal reversal;
	CK_RV rv = begin_reversal(&reversal, domain, wrapping, CKA_UNWRAP);
	if (rv == CKR_OK)
		rv = unwrap_and_compare(&reversal, mechanism, key, wrapped);

	end_reversal(&reversal, rv);
	return answer_ignore_refusal(rv);
}
