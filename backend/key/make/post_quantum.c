#include "backend/key/make/post_quantum.h"
#include "backend/key/format/expansion.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/plan.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/key_types.h"
#include <string.h>

/* The mechanisms that derive a public key from a private key. The mechanism `type` is tried only on
 * a token that lists the mechanism `listed`. */
static const struct public_derivation {
	CK_MECHANISM_TYPE type, listed;
} public_derivations[] = {
	{ 0x403aUL, 0x403aUL }, /* CKM_PUB_KEY_FROM_PRIV_KEY */
	/* NSS supports CKM_NSS_PUB_FROM_PRIV but does not list it. So it is tried on any token that
	 * lists another NSS mechanism, CKM_NSS_AES_KEY_WRAP. */
	{ 0xce534378UL, 0xce534351UL },
};

/* A private key in the token, and its public key once that is known. */
struct key_inquiry {
	const struct module *module;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
	const struct parameter_set *set;
	bool has_public;
	uint8_t public_value[PARAMETER_SET_PUBLIC_SIZE_MAX];
};

bool post_quantum_is_private_key(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	return object_class(object) == CKO_PRIVATE_KEY &&
	       key_type_of(&list)->layout == KEY_LAYOUT_PARAMETER_SET;
}

/* ---- Reading the secret values */

/* Reads the secret attribute `type` of the key into `*out`, which is empty if the key lacks it.
 * Tokens report a missing attribute either as an empty value or with CKR_ATTRIBUTE_TYPE_INVALID. */
static CK_RV read_part(const struct key_inquiry *it, CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	CK_RV rv = transfer_read_value(it->module, it->session, it->key, type, out);
	if (rv != CKR_ATTRIBUTE_TYPE_INVALID)
		return rv;

	*out = secret_create(NULL, 0);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV read_private_value(const struct key_inquiry *it, struct secret **out)
{
	struct secret *seed = NULL;
	CK_RV rv = read_part(it, CKA_VALUE, out);
	if (rv != CKR_OK || (*out)->size || !it->set)
		return rv;

	/* The key has no CKA_VALUE, so compute it from the seed. */
	secret_destroy(*out);
	*out = NULL;
	rv = read_part(it, CKA_SEED, &seed);
	if (rv == CKR_OK && seed->size != it->set->seed_size)
		rv = CKR_FUNCTION_NOT_SUPPORTED;
	if (rv == CKR_OK)
		rv = expansion_compute_private(it->set, view_secret(seed), out);

	secret_destroy(seed);
	return rv;
}

CK_RV post_quantum_read_value(const struct module *module, CK_SESSION_HANDLE session,
                              CK_OBJECT_HANDLE key, const Craton__Object *object,
                              CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	struct attribute_list list = object_list(object);
	const struct key_inquiry it = {
		.module = module, .session = session, .key = key, .set = parameter_set_of(&list)
	};

	if (type == CKA_VALUE)
		return read_private_value(&it, out);
	return read_part(&it, type, out);
}

/* ---- Finding the public key */

static CK_RV read_key_info(struct key_inquiry *it)
{
	uint8_t info[DER_KEY_INFO_SIZE_MAX];
	CK_ATTRIBUTE attribute = { CKA_PUBLIC_KEY_INFO, info, sizeof info };
	CK_RV rv = it->module->p11->C_GetAttributeValue(it->session, it->key, &attribute, 1);
	if (rv != CKR_OK || attribute.ulValueLen > sizeof info)
		return answer_ignore_refusal(rv);

	struct bytes value =
		key_info_find_public_value(it->set, (struct bytes){ info, attribute.ulValueLen });
	it->has_public = value.size > 0;
	if (it->has_public)
		memcpy(it->public_value, value.data, value.size);
	return CKR_OK;
}

static CK_RV derive_public_key(struct key_inquiry *it, const struct public_derivation *derivation)
{
	CK_FUNCTION_LIST *p11 = it->module->p11;
	CK_MECHANISM_INFO info;
	CK_OBJECT_CLASS class = CKO_PUBLIC_KEY;
	CK_OBJECT_HANDLE public_key;

	CK_RV rv = p11->C_GetMechanismInfo(it->module->slot, derivation->listed, &info);
	if (rv != CKR_OK)
		return answer_ignore_refusal(rv);

	rv = p11->C_DeriveKey(it->session, &(CK_MECHANISM){ derivation->type, NULL, 0 }, it->key,
	                      &(CK_ATTRIBUTE){ CKA_CLASS, &class, sizeof class }, 1, &public_key);
	if (rv != CKR_OK)
		/* NSS returns CKR_DEVICE_ERROR for an ML-DSA key without a seed. That is only a
		 * refusal, and no failure of the token. */
		return rv == CKR_DEVICE_ERROR ? CKR_OK : answer_ignore_refusal(rv);

	CK_ATTRIBUTE value = { CKA_VALUE, it->public_value, sizeof it->public_value };
	rv = p11->C_GetAttributeValue(it->session, public_key, &value, 1);
	it->has_public = rv == CKR_OK && value.ulValueLen == it->set->public_size;

	return p11->C_DestroyObject(it->session, public_key);
}

static CK_RV ask_public_value(struct key_inquiry *it)
{
	CK_RV rv = read_key_info(it);
	for (size_t i = 0; rv == CKR_OK && !it->has_public && i < COUNT(public_derivations); i++)
		rv = derive_public_key(it, &public_derivations[i]);
	return rv;
}

static CK_RV compute_public_value(struct key_inquiry *it, struct bytes private_value)
{
	CK_RV rv = expansion_compute_public(it->set, private_value, it->public_value);
	it->has_public = rv == CKR_OK;
	return rv == CKR_FUNCTION_NOT_SUPPORTED ? CKR_OK : rv;
}

static CK_RV set_key_info(const struct key_inquiry *it, Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	CK_RV rv = key_info_set_public_value(
		&list, it->set,
		(struct bytes){ it->public_value, it->has_public ? it->set->public_size : 0 });
	object_take_list(object, &list);
	return rv;
}

/* ---- Importing */

/* Creates a temporary, readable session key from one `part` of the imported key, its seed or its
 * value. That exposes nothing, because the node has this part in its memory already. */
static CK_RV create_twin(struct key_inquiry *it, const Craton__Object *object,
                         const Craton__Attribute *part)
{
	struct physical physical = { .count = 0 };
	plan_identity(&physical, &(struct plan_token){ .traits = it->module->traits }, object);
	plan_parameter_set(&physical, object);
	physical_guard(&physical, false, true);
	physical_bytes(&physical, (CK_ATTRIBUTE_TYPE)part->type, part->value.data, part->value.len);

	return transfer_create_key(it->module, it->session, physical.list, physical.count,
	                           &it->key);
}

/* Has the token compute the public key from `part`, on a temporary key. Unless `expanded` is NULL,
 * the expanded private value is read too. `*expanded` stays NULL if the token does not give it. */
static CK_RV ask_twin(struct key_inquiry *it, const Craton__Object *object,
                      const Craton__Attribute *part, struct secret **expanded)
{
	CK_RV rv = create_twin(it, object, part);
	if (rv != CKR_OK)
		return answer_ignore_refusal(rv);

	rv = ask_public_value(it);
	if (rv == CKR_OK && expanded)
		rv = answer_ignore_refusal(read_private_value(it, expanded));

	CK_RV destroyed = it->module->p11->C_DestroyObject(it->session, it->key);
	return rv == CKR_OK ? destroyed : rv;
}

/* Expands the imported `seed` to the full private value, and finds the public key. If the
 * application has given a `value` too, returns CKR_ATTRIBUTE_VALUE_INVALID unless it equals the
 * expanded seed. Some tokens accept a seed and a value of different keys, and the other members'
 * tokens would then refuse the key. */
static CK_RV inspect_seed(struct key_inquiry *it, const Craton__Object *object,
                          const Craton__Attribute *seed, const Craton__Attribute *value)
{
	struct secret *expanded = NULL;
	CK_RV rv = expansion_compute_private(it->set, attribute_bytes(seed), &expanded);
	if (rv == CKR_FUNCTION_NOT_SUPPORTED)
		rv = ask_twin(it, object, seed, &expanded);

	if (rv == CKR_OK && expanded && value &&
	    !secret_equal(expanded->data, expanded->size, value->value.data, value->value.len))
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK && expanded && !it->has_public)
		rv = compute_public_value(it, view_secret(expanded));

	secret_destroy(expanded);
	return rv;
}

CK_RV post_quantum_check_import(const struct module *module, CK_SESSION_HANDLE session,
                                const struct attribute_list *secret, Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	struct key_inquiry it = { .module = module,
		                  .session = session,
		                  .set = parameter_set_of(&list) };
	const Craton__Attribute *seed = attribute_list_get(secret, CKA_SEED);
	const Craton__Attribute *value = attribute_list_get(secret, CKA_VALUE);
	if (!it.set || (!seed && !value))
		return CKR_TEMPLATE_INCOMPLETE;

	CK_RV rv = CKR_OK;
	if (seed)
		rv = inspect_seed(&it, object, seed, value);
	if (rv == CKR_OK && value && !it.has_public)
		rv = compute_public_value(&it, attribute_bytes(value));
	if (rv == CKR_OK && !seed && !it.has_public)
		rv = ask_twin(&it, object, value, NULL);
	if (rv != CKR_OK)
		return rv;

	return set_key_info(&it, object);
}

/* ---- Unwrapping */

/* Reads the parameter set of the unwrapped key from the token, and checks it against the
 * application's template. If the token does not report the set, the template must name it. */
static CK_RV learn_parameter_set(struct key_inquiry *it, Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const struct parameter_set *named = parameter_set_of(&list);

	CK_ULONG value = 0;
	CK_RV rv = it->module->p11->C_GetAttributeValue(
		it->session, it->key, &(CK_ATTRIBUTE){ CKA_PARAMETER_SET, &value, sizeof value },
		1);
	if (rv != CKR_OK && answer_is_transient(rv))
		return rv;

	if (rv == CKR_OK)
		it->set = parameter_set_find(object_key_type(object), value);
	else
		it->set = named;
	if (!it->set)
		return rv == CKR_OK ? CKR_PARAMETER_SET_NOT_SUPPORTED : CKR_TEMPLATE_INCOMPLETE;

	if (named)
		return named == it->set ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
	return object_set_number(object, CKA_PARAMETER_SET, value);
}

static CK_RV compute_from_readable(struct key_inquiry *it)
{
	struct secret *value = NULL;
	CK_RV rv = read_private_value(it, &value);
	if (rv == CKR_OK)
		rv = compute_public_value(it, view_secret(value));
	else
		rv = answer_ignore_refusal(rv);

	secret_destroy(value);
	return rv == CKR_ATTRIBUTE_VALUE_INVALID ? CKR_WRAPPED_KEY_INVALID : rv;
}

CK_RV post_quantum_learn_unwrapped(const struct module *module, CK_SESSION_HANDLE session,
                                   CK_OBJECT_HANDLE key, Craton__Object *object)
{
	struct key_inquiry it = { .module = module, .session = session, .key = key };
	bool is_readable = !object_flag(object, CKA_SENSITIVE, true) &&
	                   object_flag(object, CKA_EXTRACTABLE, false);

	CK_RV rv = learn_parameter_set(&it, object);
	if (rv == CKR_OK)
		rv = ask_public_value(&it);
	if (rv == CKR_OK && !it.has_public && is_readable)
		rv = compute_from_readable(&it);
	if (rv != CKR_OK)
		return rv;

	return set_key_info(&it, object);
}
