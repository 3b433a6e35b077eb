#include "backend/token/unwrap.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/key_types.h"

#define AES_LENGTH_MAX 32
#define AES_LENGTH_MIN 16

/* The most bytes that a symmetric wrapping mechanism adds to a secret. */
#define OVERHEAD_MAX 32

/* The most values of CKA_VALUE_LEN that are tried for a secret of unknown length. RSA-4096 wraps
 * every secret into 512 bytes, so the secret may have any length up to that. */
#define GUESSES_MAX 512

bool unwrap_adapt_template(struct adapted *out, const struct traits *traits,
                           const CK_ATTRIBUTE *list, CK_ULONG count)
{
	adapt_template(out, traits, CKO_SECRET_KEY, list, count);

	if (!traits->unwraps_named_open && adapted_has_flag(out, CKA_EXTRACTABLE, true))
		adapted_remove(out, CKA_EXTRACTABLE);
	if (!traits->unwraps_named_open && adapted_has_flag(out, CKA_SENSITIVE, false))
		adapted_remove(out, CKA_SENSITIVE);

	return adapted_has_flag(out, CKA_SENSITIVE, true) && !traits->unwraps_sensitive;
}

struct unwrapping {
	const struct module *module;
	CK_SESSION_HANDLE session;
	const struct unwrap_source *from;
	struct adapted template_; /* without CKA_VALUE_LEN */
	CK_OBJECT_HANDLE key;
};

/* Calls C_UnwrapKey with `length` as CKA_VALUE_LEN, or without that attribute if `length` is 0. */
static CK_RV call_unwrap(struct unwrapping *it, CK_ULONG length)
{
	struct adapted template_ = it->template_;

	/* C_UnwrapKey only reads the wrapped key, but its parameter is not const. */
	CK_BYTE *wrapped = (CK_BYTE *)(uintptr_t)it->from->wrapped.data;

	if (length)
		template_.list[template_.count++] = (CK_ATTRIBUTE){ CKA_VALUE_LEN, &length,
			                                            sizeof length };

	CK_RV rv = it->module->p11->C_UnwrapKey(it->session, it->from->mechanism, it->from->key,
	                                        wrapped, it->from->wrapped.size, template_.list,
	                                        template_.count, &it->key);
	token_note_step();
	return rv;
}

static bool is_template_refused(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_READ_ONLY || rv == CKR_TEMPLATE_INCONSISTENT ||
	       rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_ATTRIBUTE_VALUE_INVALID;
}

/* Unwraps with CKA_VALUE_LEN, and again without it if the token refuses the template. The tests at
 * the token's opening cannot tell which form is right, because that may depend on the mechanism and
 * the key type. */
static CK_RV unwrap_with_length(struct unwrapping *it, CK_ULONG length)
{
	CK_RV rv = call_unwrap(it, length);
	if (!is_template_refused(rv))
		return rv;

	CK_RV without = call_unwrap(it, 0);
	if (it->module->traits.unwrap_needs_length && answer_is_refusal(without))
		return rv;
	return without;
}

/* Unwraps a secret of unknown length on a token that needs CKA_VALUE_LEN, by trying lengths. The
 * longest comes first, because a token may truncate a secret to the length that it is given.
 *
 * The first OVERHEAD_MAX lengths, which cover all symmetric mechanisms, are tried after any
 * refusal. Only RSA can have a still shorter secret, so the search then goes on only while the
 * token's code points to a wrong length. If no length works, the function returns the last code
 * that points to another cause, or else the code of the first attempt. */
static CK_RV guess_length(struct unwrapping *it, CK_RV rv)
{
	bool is_aes = adapted_get_number(&it->template_, CKA_KEY_TYPE, CKK_GENERIC_SECRET) ==
	              CKK_AES;
	CK_ULONG length = is_aes ? AES_LENGTH_MAX : it->from->wrapped.size;
	CK_ULONG least = is_aes ? AES_LENGTH_MIN : 1;
	CK_ULONG step = is_aes ? 8 : 1;

	for (unsigned i = 0; i < GUESSES_MAX && length >= least; i++, length -= step) {
		CK_RV answer = call_unwrap(it, length);
		bool blames_length = is_template_refused(answer) || answer == CKR_KEY_SIZE_RANGE ||
		                     answer == CKR_WRAPPED_KEY_LEN_RANGE;
		if (!answer_is_refusal(answer) || (!blames_length && i >= OVERHEAD_MAX))
			return answer;
		if (i == 0 || !blames_length)
			rv = answer;
	}
	return rv;
}

/* Unwraps a secret whose template has no CKA_VALUE_LEN, and supplies the length if the token needs
 * it. If the token refuses that length, it is rounded up to a multiple of eight bytes, because
 * another token may have padded the secret with zeros when it wrapped it. */
static CK_RV unwrap_secret(struct unwrapping *it)
{
	const struct traits *traits = &it->module->traits;
	CK_ULONG length = it->from->length;
	CK_RV rv;
	if (traits->unwrap_needs_length && length)
		rv = unwrap_with_length(it, length);
	else
		rv = call_unwrap(it, 0);

	if (!traits->unwrap_needs_length) {
		if (rv == CKR_TEMPLATE_INCOMPLETE && length)
			return call_unwrap(it, length);
		return rv;
	}

	if (answer_is_refusal(rv) && length % 8)
		return call_unwrap(it, (length + 7) / 8 * 8);
	if (answer_is_refusal(rv) && !length && !traits->extends_secrets)
		return guess_length(it, rv);
	return rv;
}

/* Unwraps a key whose template has no CKA_VALUE_LEN. In the standard, DES keys do not have that
 * attribute. Some tokens refuse it for them, and others need it for every secret, so a DES key is
 * tried without it first. */
static CK_RV unwrap_without_demand(struct unwrapping *it)
{
	const struct key_type *type =
		key_type_find(adapted_get_number(&it->template_, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
	CK_ULONG des_length = 0;
	if (type && !key_type_find_part(type, CKO_SECRET_KEY, CKA_VALUE_LEN))
		des_length = type->sizes[0];

	if (adapted_get_number(&it->template_, CKA_CLASS, CKO_SECRET_KEY) == CKO_SECRET_KEY &&
	    !des_length)
		return unwrap_secret(it);

	CK_RV rv = call_unwrap(it, 0);
	bool may_need_length = des_length && it->module->traits.unwrap_needs_length &&
	                       (rv == CKR_TEMPLATE_INCOMPLETE || is_template_refused(rv));
	if (may_need_length)
		return call_unwrap(it, des_length);
	return rv;
}

/* Makes the unwrapped key sensitive, or destroys it if that fails. */
static CK_RV close_key(const struct unwrapping *it)
{
	CK_BBOOL yes = CK_TRUE;
	CK_ATTRIBUTE sensitive = { CKA_SENSITIVE, &yes, sizeof yes };
	CK_RV rv = it->module->p11->C_SetAttributeValue(it->session, it->key, &sensitive, 1);
	if (rv != CKR_OK)
		it->module->p11->C_DestroyObject(it->session, it->key);
	return rv;
}

CK_RV unwrap_key_as(const struct module *module, CK_SESSION_HANDLE session,
                    const struct unwrap_source *from, const CK_ATTRIBUTE *list, CK_ULONG count,
                    CK_OBJECT_HANDLE *out)
{
	struct unwrapping it = { .module = module, .session = session, .from = from };
	bool closes_afterwards = unwrap_adapt_template(&it.template_, &module->traits, list, count);
	CK_ULONG demanded = adapted_get_number(&it.template_, CKA_VALUE_LEN, 0);
	adapted_remove(&it.template_, CKA_VALUE_LEN);

	CK_RV rv;
	if (demanded)
		rv = unwrap_with_length(&it, demanded);
	else
		rv = unwrap_without_demand(&it);
	if (rv == CKR_OK && closes_afterwards)
		rv = close_key(&it);

	*out = rv == CKR_OK ? it.key : 0;
	return rv;
}
