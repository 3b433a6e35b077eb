#include "node/rules/rules_kem.h"
#include "node/rules/rules_private.h"
#include "wire/encoding/key_types.h"
#include "wire/encoding/parameter_set.h"

CK_ATTRIBUTE_TYPE rules_get_kem_template(CK_FLAGS use)
{
	return use == CKF_ENCAPSULATE ? CKA_ENCAPSULATE_TEMPLATE : CKA_DECAPSULATE_TEMPLATE;
}

CK_RV rules_use_kem(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use, struct mechanism_row mechanism)
{
	CK_RV rv = rules_use(asker, key, use, mechanism);
	return rv == CKR_OK && attribute_list_bool(key, CKA_ALWAYS_AUTHENTICATE, false) ? CKR_USER_NOT_LOGGED_IN : rv;
}

/* The standard does not say how a shorter key is cut from the secret, and tokens differ. */
static bool takes_whole_secret(const struct attribute_list *key)
{
	return key_type_takes_size(key_type_of(key), ML_KEM_SECRET_SIZE) && attribute_list_ulong(key, CKA_VALUE_LEN, ML_KEM_SECRET_SIZE) == ML_KEM_SECRET_SIZE;
}

static CK_RV merge_templates(const struct attribute_list *key, CK_FLAGS use, const struct attribute_list *wanted, struct attribute_list *out)
{
	CK_RV rv = rules_add_all(out, wanted);
	if (rv == CKR_OK)
		rv = rules_obey_template(key, rules_get_kem_template(use), out);
	if (rv == CKR_OK && !attribute_list_get(out, CKA_CLASS))
		rv = rules_rv(attribute_list_set_ulong(out, CKA_CLASS, CKO_SECRET_KEY));
	if (rv == CKR_OK && !attribute_list_get(out, CKA_KEY_TYPE))
		rv = rules_rv(attribute_list_set_ulong(out, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
	return rv == CKR_OK && attribute_list_ulong(out, CKA_CLASS, CKO_DATA) != CKO_SECRET_KEY ? CKR_TEMPLATE_INCONSISTENT : rv;
}

CK_RV rules_make_shared_secret(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use, const struct attribute_list *wanted,
                               const struct id *id, struct attribute_list *out)
{
	const struct attribute_list no_key = { NULL, 0 };
	struct attribute_list merged = { NULL, 0 };
	*out = (struct attribute_list){ NULL, 0 };
	CK_RV rv = merge_templates(key, use, wanted, &merged);
	if (rv == CKR_OK)
		rv = rules_unwrap(asker, &no_key, &merged, id, out);
	rules_wipe(&merged);
	if (rv != CKR_OK || takes_whole_secret(out))
		return rv;
	rules_wipe(out);
	return CKR_TEMPLATE_INCONSISTENT;
}
