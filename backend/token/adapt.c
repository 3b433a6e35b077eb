#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ADDED_MAX 4

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
_Atomic uint64_t adapt_count;

/* ---- templates */

static const CK_ATTRIBUTE *find_attribute(const struct adapted *template_, CK_ATTRIBUTE_TYPE type)
{
	for (CK_ULONG i = 0; i < template_->count; i++)
		if (template_->list[i].type == type)
			return &template_->list[i];
	return NULL;
}

bool adapted_has_flag(const struct adapted *template_, CK_ATTRIBUTE_TYPE type, bool value)
{
	const CK_ATTRIBUTE *flag = find_attribute(template_, type);
	return flag && flag->ulValueLen == sizeof(CK_BBOOL) &&
	       !*(const CK_BBOOL *)flag->pValue == !value;
}

CK_ULONG adapted_get_number(const struct adapted *template_, CK_ATTRIBUTE_TYPE type,
                            CK_ULONG otherwise)
{
	const CK_ATTRIBUTE *number = find_attribute(template_, type);
	if (number && number->ulValueLen == sizeof otherwise)
		memcpy(&otherwise, number->pValue, sizeof otherwise);
	return otherwise;
}

void adapted_remove(struct adapted *template_, CK_ATTRIBUTE_TYPE type)
{
	CK_ULONG kept = 0;
	for (CK_ULONG i = 0; i < template_->count; i++)
		if (template_->list[i].type != type)
			template_->list[kept++] = template_->list[i];
	template_->count = kept;
}

/* Sets a boolean attribute. If the template has it already, it keeps its position, because some
 * tokens apply a template's attributes in order. */
static void set_flag(struct adapted *template_, CK_ATTRIBUTE_TYPE type, bool value)
{
	const CK_ATTRIBUTE *old = find_attribute(template_, type);
	size_t place;
	if (old)
		place = (size_t)(old - template_->list);
	else
		place = template_->count++;

	template_->list[place] = (CK_ATTRIBUTE){ type, value ? &yes : &no, sizeof yes };
}

/* Copies the template `list` to `out`, and adapts it to the token's peculiarities (`traits`). If
 * the token accepts only one value for a flag, that value is set even where `list` lacks the flag,
 * because the token's default may be the other value. */
void adapt_template(struct adapted *out, const struct traits *traits, CK_OBJECT_CLASS class,
                    const CK_ATTRIBUTE *list, CK_ULONG count)
{
	assert(count <= ADAPTED_MAX - ADDED_MAX);
	adapt_count++;

	for (out->count = 0; out->count < count; out->count++)
		out->list[out->count] = list[out->count];

	class = adapted_get_number(out, CKA_CLASS, class);
	bool is_key = class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY;
	if (is_key && !find_attribute(out, CKA_PRIVATE))
		set_flag(out, CKA_PRIVATE, true);
	if (is_key &&
	    (class == CKO_SECRET_KEY ? traits->hides_secrets : traits->hides_private_keys))
		set_flag(out, CKA_SENSITIVE, true);
	if (class == CKO_PUBLIC_KEY && traits->public_keys != PUBLIC_KEYS_EITHER)
		set_flag(out, CKA_PRIVATE, traits->public_keys == PUBLIC_KEYS_PRIVATE);

	if (traits->refuses_recovery) {
		adapted_remove(out, CKA_SIGN_RECOVER);
		adapted_remove(out, CKA_VERIFY_RECOVER);
	}
}

/* ---- calls */

/* Inverts CKA_PRIVATE in a public key's template that the token has refused with `rv`, and returns
 * true if the caller should retry. Either value is safe, because a public key has nothing to hide.
 * The retry is needed because the tests at the token's opening (`traits`) can miss which value it
 * demands. Some tokens demand a value only when they generate a pair, which is too slow to test.
 * Others refuse the test key altogether. */
static bool flip_private(struct adapted *public_half, const struct traits *traits, CK_RV rv)
{
	bool is_refused = rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_TEMPLATE_INCONSISTENT ||
	                  rv == CKR_ATTRIBUTE_READ_ONLY;
	if (!is_refused || traits->public_keys != PUBLIC_KEYS_EITHER ||
	    !find_attribute(public_half, CKA_PRIVATE))
		return false;

	set_flag(public_half, CKA_PRIVATE, adapted_has_flag(public_half, CKA_PRIVATE, false));
	return true;
}

CK_RV module_create_object(const struct module *module, CK_SESSION_HANDLE session,
                           const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	struct adapted template_;
	adapt_template(&template_, &module->traits, CKO_DATA, list, count);
	CK_RV rv = module->p11->C_CreateObject(session, template_.list, template_.count, out);

	bool is_public = adapted_get_number(&template_, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY;
	if (!is_public || !flip_private(&template_, &module->traits, rv))
		return rv;

	if (module->p11->C_CreateObject(session, template_.list, template_.count, out) == CKR_OK)
		return CKR_OK;
	return rv;
}

CK_RV module_generate_key(const struct module *module, CK_SESSION_HANDLE session,
                          CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count,
                          CK_OBJECT_HANDLE *out)
{
	struct adapted template_;
	adapt_template(&template_, &module->traits, CKO_SECRET_KEY, list, count);

	CK_RV rv = module->p11->C_GenerateKey(session, mechanism, template_.list, template_.count,
	                                      out);
	token_note_step();
	return rv;
}

CK_RV module_generate_pair(const struct module *module, CK_SESSION_HANDLE session,
                           CK_MECHANISM *mechanism, const CK_ATTRIBUTE *public_list,
                           CK_ULONG public_count, const CK_ATTRIBUTE *private_list,
                           CK_ULONG private_count, CK_OBJECT_HANDLE *public_key,
                           CK_OBJECT_HANDLE *private_key)
{
	CK_C_GenerateKeyPair generate = module->p11->C_GenerateKeyPair;
	struct adapted public_half, private_half;
	adapt_template(&public_half, &module->traits, CKO_PUBLIC_KEY, public_list, public_count);
	adapt_template(&private_half, &module->traits, CKO_PRIVATE_KEY, private_list,
	               private_count);
	set_flag(&private_half, CKA_SENSITIVE, true);

	CK_RV rv = generate(session, mechanism, public_half.list, public_half.count,
	                    private_half.list, private_half.count, public_key, private_key);
	token_note_step();
	if (!flip_private(&public_half, &module->traits, rv))
		return rv;

	CK_RV retry_rv = generate(session, mechanism, public_half.list, public_half.count,
	                          private_half.list, private_half.count, public_key, private_key);
	if (retry_rv == CKR_OK)
		return CKR_OK;
	return rv;
}

CK_RV module_derive_key(const struct module *module, CK_SESSION_HANDLE session,
                        CK_MECHANISM *mechanism, CK_OBJECT_HANDLE base, const CK_ATTRIBUTE *list,
                        CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	struct adapted template_;
	adapt_template(&template_, &module->traits, CKO_SECRET_KEY, list, count);

	CK_RV rv = module->p11->C_DeriveKey(session, mechanism, base, template_.list,
	                                    template_.count, out);
	token_note_step();
	return rv;
}

CK_RV module_copy_object(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_CLASS class, CK_OBJECT_HANDLE object, const CK_ATTRIBUTE *list,
                         CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	struct adapted template_;
	bool is_public = class == CKO_PUBLIC_KEY;

	/* Only a public key's flags are adapted. Any other key already has the flags that the token
	 * demands, and its copy inherits them. */
	adapt_template(&template_, &module->traits, is_public ? class : CKO_DATA, list, count);

	CK_RV rv = module->p11->C_CopyObject(session, object, template_.list, template_.count, out);
	if (!is_public || !flip_private(&template_, &module->traits, rv))
		return rv;

	CK_RV retry_rv = module->p11->C_CopyObject(session, object, template_.list, template_.count,
	                                           out);
	if (retry_rv == CKR_OK)
		return CKR_OK;
	return rv;
}

CK_RV module_confirm_attribute(const struct module *module, CK_SESSION_HANDLE session,
                               CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type,
                               struct bytes expected)
{
	if (!expected.size)
		return CKR_OK;

	CK_ATTRIBUTE told = { type, malloc(expected.size), expected.size };
	if (!told.pValue)
		return CKR_HOST_MEMORY;

	CK_RV rv = module->p11->C_GetAttributeValue(session, object, &told, 1);
	if (rv == CKR_OK && told.ulValueLen == expected.size &&
	    memcmp(told.pValue, expected.data, expected.size) != 0)
		rv = CKR_WRONG_RESULT;

	free(told.pValue);
	return answer_ignore_refusal(rv);
}
