/* Seeing, reading, using and destroying; what is secret. */
#include "node/rules/rules.h"
#include "common/base/array.h"
#include "node/rules/rules_private.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include <string.h>

bool rules_is_true(const Craton__Attribute *attribute)
{
	return attribute && attribute->value.len && attribute->value.data[0];
}

CK_RV rules_add_all(struct attribute_list *to, const struct attribute_list *from)
{
	return attribute_list_rv(attribute_list_set_all(to, from));
}

CK_RV rules_template(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type, Craton__Attributes **out)
{
	const Craton__Attribute *attribute = attribute_list_get(object, type);
	*out = NULL;
	if (!attribute || !attribute->value.len)
		return CKR_OK;
	*out = craton__attributes__unpack(NULL, attribute->value.len, attribute->value.data);
	return *out ? CKR_OK : CKR_HOST_MEMORY; /* it parsed when it was taken */
}

CK_RV rules_may_write(const struct asker *asker, const struct attribute_list *object)
{
	if (asker->read_only && attribute_list_bool(object, CKA_TOKEN, false))
		return CKR_SESSION_READ_ONLY;
	if (asker->lacks_login && attribute_list_bool(object, CKA_TOKEN, false))
		return CKR_USER_NOT_LOGGED_IN;
	return rules_visible(asker, object) ? CKR_OK : CKR_USER_NOT_LOGGED_IN;
}

bool rules_visible(const struct asker *asker, const struct attribute_list *object)
{
	return asker->role == CRATON__ROLE__ROLE_USER || !attribute_list_bool(object, CKA_PRIVATE, false);
}

CK_RV rules_destroy(const struct asker *asker, const struct attribute_list *object)
{
	CK_RV rv = rules_may_write(asker, object);
	if (rv == CKR_OK && !attribute_list_bool(object, CKA_DESTROYABLE, true))
		rv = CKR_ACTION_PROHIBITED;
	return rv;
}

bool rules_has_secret(const struct attribute_list *object)
{
	CK_OBJECT_CLASS class = attribute_list_ulong(object, CKA_CLASS, CK_UNAVAILABLE_INFORMATION);
	return class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

static bool is_private_data(const struct attribute_list *object)
{
	return attribute_list_ulong(object, CKA_CLASS, CK_UNAVAILABLE_INFORMATION) == CKO_DATA
	       && attribute_list_bool(object, CKA_PRIVATE, false);
}

/* Is the value of this type kept sealed, not among the attributes? */
static bool is_secret_part(const struct attribute_list *object, const struct attribute_rule *rule)
{
	return (rule->notes & N7) || (rule->type == CKA_VALUE && is_private_data(object));
}

/* Private data without a byte has nothing to seal: its empty value stays among the attributes. */
bool rules_is_sealed(const struct attribute_list *attributes)
{
	return rules_has_secret(attributes)
	       || (is_private_data(attributes) && !attribute_list_get(attributes, CKA_VALUE));
}

static CK_RV move(struct attribute_list *from, size_t place, struct attribute_list *to)
{
	Craton__Attribute *attribute = from->items[place];
	enum err err = attribute_list_set(to, attribute->type, attribute->value.data, attribute->value.len);
	if (err != ERR_OK)
		return attribute_list_rv(err);
	attribute_list_remove(from, attribute->type); /* wipes it */
	return CKR_OK;
}

CK_RV rules_take_secret(struct attribute_list *attributes, struct attribute_list *secret)
{
	const struct family *family = family_of_object(attributes);
	CK_RV rv = CKR_OK;
	memset(secret, 0, sizeof *secret);
	for (size_t i = attributes->count; rv == CKR_OK && family && i-- > 0;) {
		const struct attribute_rule *rule = family_rule(family, attributes->items[i]->type);
		if (rule && is_secret_part(attributes, rule)
		    && ((rule->notes & N7) || attributes->items[i]->value.len))
			rv = move(attributes, i, secret);
	}
	if (rv != CKR_OK)
		attribute_list_finish(secret);
	return rv;
}

static bool is_revealed(const struct attribute_list *object)
{
	return !rules_has_secret(object)
	       || (!attribute_list_bool(object, CKA_SENSITIVE, true) && attribute_list_bool(object, CKA_EXTRACTABLE, false));
}

/* An attribute without a value: empty, where a value of that shape may be; else as good as not there. */
static CK_RV read_absent(CK_ATTRIBUTE_TYPE type, const Craton__Attribute **out)
{
	static const Craton__Attribute empty = CRATON__ATTRIBUTE__INIT;
	enum attribute_shape shape = attribute_shape(type);
	if (shape == SHAPE_BOOL || shape == SHAPE_ULONG)
		return CKR_ATTRIBUTE_TYPE_INVALID;
	*out = &empty;
	return CKR_OK;
}

/* Earlier releases stored keys with a parameter set as opaque ones. */
static bool has_unlisted_attributes(const struct family *family)
{
	return family->open || (family->class != CKO_CERTIFICATE && family->kind == KEY_LAYOUT_PARAMETER_SET);
}

CK_RV rules_read(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type, const Craton__Attribute **out)
{
	const struct family *family = family_of_object(object);
	const struct attribute_rule *rule = family ? family_rule(family, type) : NULL;
	*out = attribute_get_or_implied(object, type);
	if (type == CKA_CRATON_KMIP && kmip_head_of_object(object, NULL))
		return CKR_OK;
	if (*out && (type == CKA_CRATON_ROTATE_AFTER || type == CKA_CRATON_HAS_PERIOD))
		return CKR_OK;
	if (type == CKA_CRATON_KMIP_ID && kmip_id_of_object(object).size)
		return CKR_OK;
	if (!rule)
		return *out && (!family || has_unlisted_attributes(family)) ? CKR_OK : CKR_ATTRIBUTE_TYPE_INVALID;
	if (is_secret_part(object, rule) && !is_revealed(object)) {
		*out = NULL;
		return CKR_ATTRIBUTE_SENSITIVE;
	}
	if (*out || is_secret_part(object, rule))
		return CKR_OK;
	return read_absent(type, out);
}

static bool is_for(const struct attribute_list *key, CK_FLAGS use)
{
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (key_use_flags[i].use == use)
			return attribute_is_true(key, key_use_flags[i].type);
	return false;
}

/* Is this what `facts` makes of data before it has it signed? */
static bool is_digest_for(const struct mechanism_facts *facts, struct bytes data)
{
	const struct hash_facts *hash = hash_facts(facts->hash);
	size_t info_size = hash && facts->info ? hash->info_size : 0;
	return hash && data.size == info_size + hash->size && memcmp(data.data, hash->info, info_size) == 0;
}

/* A key that may only hash and sign is shown a digest: applications' data is hashed where it is. */
static bool is_allowed_split(const struct attribute_list *key, CK_MECHANISM_TYPE raw, struct bytes data)
{
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	for (size_t i = 0; data.size && i < count; i++)
		if (all[i].is_split && all[i].raw == raw && key_allows_mechanism(key, all[i].type) && is_digest_for(&all[i], data))
			return true;
	return false;
}

/* In the order in which SoftHSM asks, so that where two things are wrong the same one is named. */
CK_RV rules_use_data(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use,
                     struct mechanism_row mechanism, struct bytes data)
{
	const struct mechanism_facts *facts = mechanism.facts;
	CK_MECHANISM_TYPE type = (CK_MECHANISM_TYPE)mechanism.type;
	if (!rules_visible(asker, key))
		return CKR_USER_NOT_LOGGED_IN;
	if (!rules_has_secret(key) && attribute_list_ulong(key, CKA_CLASS, CKO_DATA) != CKO_PUBLIC_KEY)
		return CKR_KEY_HANDLE_INVALID;
	bool has_right_type = facts_take_key_type(facts, attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE));
	if (!is_for(key, use)) /* CKR_KEY_TYPE_INCONSISTENT "has a higher priority" (5.1.6) */
		return use == CKF_DERIVE && !has_right_type ? CKR_KEY_TYPE_INCONSISTENT : CKR_KEY_FUNCTION_NOT_PERMITTED;
	bool is_allowed_so = key_allows_mechanism(key, type) ||
	                     ((use & (CKF_SIGN | CKF_VERIFY)) && is_allowed_split(key, type, data));
	if (!is_allowed_so || (facts && !(facts->uses & use)))
		return CKR_MECHANISM_INVALID;
	return has_right_type ? CKR_OK : CKR_KEY_TYPE_INCONSISTENT;
}

CK_RV rules_use(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use, struct mechanism_row mechanism)
{
	return rules_use_data(asker, key, use, mechanism, (struct bytes){ NULL, 0 });
}

CK_FLAGS rules_use_of(Craton__CryptKind kind)
{
	static const CK_FLAGS uses[] = {
		[CRATON__CRYPT_KIND__SIGN] = CKF_SIGN,
		[CRATON__CRYPT_KIND__VERIFY] = CKF_VERIFY,
		[CRATON__CRYPT_KIND__ENCRYPT] = CKF_ENCRYPT,
		[CRATON__CRYPT_KIND__DECRYPT] = CKF_DECRYPT,
		[CRATON__CRYPT_KIND__SIGN_RECOVER] = CKF_SIGN_RECOVER,
		[CRATON__CRYPT_KIND__VERIFY_RECOVER] = CKF_VERIFY_RECOVER,
	};
	return (size_t)kind < COUNT(uses) ? uses[kind] : 0; /* of a newer library: no use that a key has */
}

/* "If any attribute mismatch occurs on an attempt to wrap a key then the function SHALL return CKR_KEY_HANDLE_INVALID." (C_WrapKey, of
 * CKA_WRAP_TEMPLATE) */
CK_RV rules_wrap(const struct asker *asker, const struct attribute_list *wrapper, const struct attribute_list *target)
{
	Craton__Attributes *template_;
	if (!rules_visible(asker, target))
		return CKR_USER_NOT_LOGGED_IN;
	if (!rules_has_secret(target))
		return CKR_KEY_NOT_WRAPPABLE;
	if (!attribute_list_bool(target, CKA_EXTRACTABLE, false))
		return CKR_KEY_UNEXTRACTABLE;
	if (attribute_list_bool(target, CKA_WRAP_WITH_TRUSTED, false) && !attribute_list_bool(wrapper, CKA_TRUSTED, false))
		return CKR_KEY_NOT_WRAPPABLE;
	CK_RV rv = rules_template(wrapper, CKA_WRAP_TEMPLATE, &template_);
	for (size_t i = 0; rv == CKR_OK && template_ && i < template_->n_list; i++)
		if (!attribute_matches(target, template_->list[i]))
			rv = CKR_KEY_HANDLE_INVALID;
	craton__attributes__free_unpacked(template_, NULL);
	return rv;
}
