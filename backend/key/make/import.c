/* Seals the keys and private data objects that an application imports. */
#include "backend/domain/domain_private.h"
#include "backend/key/check/repetition.h"
#include "backend/key/format/expansion.h"
#include "backend/key/held.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "backend/key/make/made_key.h"
#include "backend/key/make/post_quantum.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"

static void import_parts(const struct plan_token *token, struct physical *physical,
                         const struct attribute_list *secret, const Craton__Object *object)
{
	static const CK_ATTRIBUTE_TYPE shared[] = {
		CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_PRIME, CKA_SUBPRIME, CKA_BASE,
	};
	plan_new_key(physical, token, object);
	for (size_t i = 0; i < sizeof shared / sizeof *shared; i++)
		physical_from(physical, object, shared[i]);
	plan_parameter_set(physical, object);

	for (size_t i = 0; i < secret->count; i++)
		physical_bytes(physical, secret->items[i]->type, secret->items[i]->value.data,
		               secret->items[i]->value.len);
}

/* Computes the public point of an imported EC or Edwards private key, and stores it in the object
 * as CKA_PUBLIC_KEY_INFO. The node verifies signatures with it, and some tokens need it whenever an
 * EC key is unsealed (plan_opened_key). */
static CK_RV set_point(const struct attribute_list *secret, Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const Craton__Attribute *value = attribute_list_get(secret, CKA_VALUE);
	CK_KEY_TYPE type = object_key_type(object);
	if (object_class(object) != CKO_PRIVATE_KEY || (type != CKK_EC && type != CKK_EC_EDWARDS) ||
	    !value)
		return CKR_OK;

	CK_RV rv = key_info_set_private(&list, attribute_bytes(value));
	object_take_list(object, &list);
	return rv;
}

/* Sets CKA_VALUE_LEN of an imported secret key from the size of its value. The length cannot always
 * be read from the token. Some tokens accept a key only by C_UnwrapKey, and may not report the
 * length of an unwrapped key. */
static CK_RV set_length(const struct attribute_list *secret, Craton__Object *object)
{
	const Craton__Attribute *value = attribute_list_get(secret, CKA_VALUE);
	bool has_length = object_class(object) == CKO_SECRET_KEY &&
	                  !has_fixed_length(object_key_type(object));
	if (!has_length || !value || !value->value.len || object_get(object, CKA_VALUE_LEN))
		return CKR_OK;
	return object_set_number(object, CKA_VALUE_LEN, value->value.len);
}

/* The limit for the number of secret attributes in a template. An RSA private key has eight
 * numbers. */
#define SECRET_PARTS_MAX 10

static CK_RV import_key(struct domain *domain, const struct attribute_list *secret,
                        enum key_keeping keeping, Craton__Object *object)
{
	struct token *token = domain_token(domain);
	struct made_key key;
	struct physical physical = { .count = 0 };
	struct plan_token plan = seal_token(domain);
	CK_RV rv = set_length(secret, object);
	if (rv != CKR_OK)
		return rv;

	made_key_begin(&key, domain, object, keeping);
	import_parts(&plan, &physical, secret, object);
	rv = token_borrow(token, &key.session);
	if (rv != CKR_OK)
		return rv;

	rv = transfer_create_key(token_module(token), key.session, physical.list, physical.count,
	                         &key.handle);
	if (rv == CKR_OK)
		rv = made_key_learn(&key);
	if (rv == CKR_OK)
		rv = set_point(secret, object);
	if (rv == CKR_OK && key.needs_proof)
		rv = check_value_compare_import(domain, key.session, key.handle, object,
		                                attribute_list_bytes(secret, CKA_VALUE));
	return made_key_end(&key, rv);
}

static CK_RV import_data(struct domain *domain, const struct attribute_list *secret,
                         Craton__Object *object)
{
	struct bytes bytes = attribute_list_bytes(secret, CKA_VALUE);
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = seal_data(domain, session, &bytes, object);
	token_return(domain_token(domain), session, rv);
	return rv;
}

static CK_RV import_rsa(struct domain *domain, const struct attribute_list *secret,
                        Craton__Object *object)
{
	struct attribute_list all;
	CK_RV rv = rsa_parts_complete(object, secret, &all);
	if (rv == CKR_OK)
		rv = import_key(domain, &all, KEEP_NOTHING, object);
	attribute_list_finish(&all);
	return rv;
}

static CK_RV check_post_quantum(struct domain *domain, const struct attribute_list *secret,
                                Craton__Object *object)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	rv = post_quantum_check_import(token_module(token), session, secret, object);
	token_return(token, session, rv);
	return rv;
}

static CK_RV import_any_key(struct domain *domain, const void *input, enum key_keeping keeping,
                            Craton__Object *object)
{
	const struct attribute_list *secret = input;
	CK_RV rv = post_quantum_is_private_key(object) ? check_post_quantum(domain, secret, object)
	                                               : CKR_OK;
	if (rv != CKR_OK)
		return rv;

	if (held_kind(object) & domain_held_made(domain)) {
		rv = set_point(secret, object);
		return rv == CKR_OK ? held_import(domain, secret, object) : rv;
	}

	bool is_rsa = object_class(object) == CKO_PRIVATE_KEY && object_key_type(object) == CKK_RSA;
	return is_rsa ? import_rsa(domain, secret, object)
	              : import_key(domain, secret, keeping, object);
}

static bool has_right_check_value(const void *input, const Craton__Object *object)
{
	return check_value_fits(object, attribute_list_bytes(input, CKA_VALUE));
}

static CK_RV import_object(struct domain *domain, const struct attribute_list *secret,
                           enum key_keeping keeping, Craton__Object *object)
{
	if (secret->count > SECRET_PARTS_MAX)
		return CKR_TEMPLATE_INCONSISTENT;
	if (object_class(object) == CKO_DATA)
		return import_data(domain, secret, object);

	const struct key_recipe recipe = { .make = import_any_key,
		                           .is_evident = has_right_check_value,
		                           .input = secret,
		                           .keeping = keeping };
	return repetition_make_key(domain, &recipe, object);
}

CK_RV seal_import(struct domain *domain, const struct attribute_list *secret,
                  Craton__Object *object)
{
	return import_object(domain, secret, KEEP_NOTHING, object);
}

CK_RV seal_import_for_use(struct domain *domain, const struct attribute_list *secret,
                          Craton__Object *object)
{
	const Craton__Attribute *value = attribute_list_get(secret, CKA_VALUE);
	bool is_kept = object_class(object) == CKO_SECRET_KEY && secret->count == 1 && value &&
	               value->value.len % 8 == 0;
	return import_object(domain, secret, is_kept ? KEEP_COPY : KEEP_NOTHING, object);
}
