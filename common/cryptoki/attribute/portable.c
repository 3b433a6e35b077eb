#include "common/cryptoki/attribute/portable.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"

/* The kinds of objects that have an attribute. */
enum {
	DATA = 1 << 0,
	X_509 = 1 << 1,
	WTLS = 1 << 2,
	ATTRIBUTE_CERTIFICATE = 1 << 3,
	PUBLIC = 1 << 4,
	PRIVATE = 1 << 5,
	SECRET = 1 << 6,
	PARAMETERS = 1 << 7,
	UNKNOWN = 1 << 8,

	CERTIFICATES = X_509 | WTLS | ATTRIBUTE_CERTIFICATE,
	KEYS = PUBLIC | PRIVATE | SECRET,
	STORED = DATA | CERTIFICATES | KEYS | PARAMETERS,
};

/* The condition under which a template has an attribute. */
enum portable_need {
	ALWAYS,
	NEVER,
	IF_TRUE,
	IF_FALSE,
	IF_FILLED,
	IF_NOT_ZERO,
	IF_NOT_SHA_1,
	IF_KEM
};

struct portable_rule {
	CK_ATTRIBUTE_TYPE type;
	const char *name;
	unsigned kinds;
	enum portable_need need;
};

#define RULE(type, kinds, need) { type, #type, kinds, need }

/* The parts of keys and of domain parameters are in the table of key types. */
static const struct portable_rule rules[] = {
	RULE(CKA_CLASS, STORED | UNKNOWN, ALWAYS),
	RULE(CKA_LABEL, STORED | UNKNOWN, IF_FILLED),
	RULE(CKA_ID, X_509 | KEYS, IF_FILLED),
	RULE(CKA_PRIVATE, STORED, ALWAYS),
	RULE(CKA_MODIFIABLE, STORED, IF_FALSE),
	RULE(CKA_COPYABLE, STORED, IF_FALSE),
	RULE(CKA_DESTROYABLE, STORED, IF_FALSE),
	RULE(CKA_START_DATE, CERTIFICATES | KEYS, IF_FILLED),
	RULE(CKA_END_DATE, CERTIFICATES | KEYS, IF_FILLED),

	RULE(CKA_APPLICATION, DATA, IF_FILLED),
	RULE(CKA_OBJECT_ID, DATA, IF_FILLED),
	RULE(CKA_VALUE, DATA | CERTIFICATES, ALWAYS),

	RULE(CKA_CERTIFICATE_TYPE, CERTIFICATES, ALWAYS),
	RULE(CKA_CERTIFICATE_CATEGORY, CERTIFICATES, IF_NOT_ZERO),
	RULE(CKA_PUBLIC_KEY_INFO, CERTIFICATES, IF_FILLED),
	RULE(CKA_SUBJECT, X_509 | WTLS, ALWAYS),
	RULE(CKA_ISSUER, X_509 | WTLS, IF_FILLED),
	RULE(CKA_SERIAL_NUMBER, X_509 | ATTRIBUTE_CERTIFICATE, IF_FILLED),
	RULE(CKA_URL, X_509 | WTLS, IF_FILLED),
	RULE(CKA_HASH_OF_SUBJECT_PUBLIC_KEY, X_509 | WTLS, IF_FILLED),
	RULE(CKA_HASH_OF_ISSUER_PUBLIC_KEY, X_509 | WTLS, IF_FILLED),
	RULE(CKA_NAME_HASH_ALGORITHM, X_509 | WTLS, IF_NOT_SHA_1),
	RULE(CKA_JAVA_MIDP_SECURITY_DOMAIN, X_509, IF_NOT_ZERO),
	RULE(CKA_OWNER, ATTRIBUTE_CERTIFICATE, ALWAYS),
	RULE(CKA_AC_ISSUER, ATTRIBUTE_CERTIFICATE, IF_FILLED),
	RULE(CKA_ATTR_TYPES, ATTRIBUTE_CERTIFICATE, IF_FILLED),

	RULE(CKA_KEY_TYPE, KEYS | PARAMETERS, ALWAYS),
	RULE(CKA_SUBJECT, PUBLIC | PRIVATE, IF_FILLED),
	RULE(CKA_ALLOWED_MECHANISMS, KEYS, IF_FILLED),
	RULE(CKA_DERIVE, KEYS, ALWAYS),
	RULE(CKA_ENCRYPT, PUBLIC | SECRET, ALWAYS),
	RULE(CKA_VERIFY, PUBLIC | SECRET, ALWAYS),
	RULE(CKA_WRAP, PUBLIC | SECRET, ALWAYS),
	RULE(CKA_VERIFY_RECOVER, PUBLIC, ALWAYS),
	RULE(CKA_ENCAPSULATE, PUBLIC, IF_KEM),
	RULE(CKA_DECRYPT, PRIVATE | SECRET, ALWAYS),
	RULE(CKA_SIGN, PRIVATE | SECRET, ALWAYS),
	RULE(CKA_UNWRAP, PRIVATE | SECRET, ALWAYS),
	RULE(CKA_SIGN_RECOVER, PRIVATE, ALWAYS),
	RULE(CKA_DECAPSULATE, PRIVATE, IF_KEM),
	RULE(CKA_WRAP_TEMPLATE, PUBLIC | SECRET, IF_FILLED),
	RULE(CKA_UNWRAP_TEMPLATE, PRIVATE | SECRET, IF_FILLED),
	RULE(CKA_DERIVE_TEMPLATE, PRIVATE | SECRET, IF_FILLED),
	RULE(CKA_ENCAPSULATE_TEMPLATE, PUBLIC, IF_KEM),
	RULE(CKA_DECAPSULATE_TEMPLATE, PRIVATE, IF_KEM),
	RULE(CKA_SENSITIVE, PRIVATE | SECRET, ALWAYS),
	RULE(CKA_EXTRACTABLE, PRIVATE | SECRET, ALWAYS),
	RULE(CKA_WRAP_WITH_TRUSTED, PRIVATE | SECRET, IF_TRUE),
	RULE(CKA_ALWAYS_AUTHENTICATE, PRIVATE, IF_TRUE),

	RULE(CKA_PUBLIC_KEY_INFO, PUBLIC | PRIVATE, NEVER),
	RULE(CKA_TRUSTED, CERTIFICATES | PUBLIC | SECRET, NEVER),
	RULE(CKA_LOCAL, KEYS | PARAMETERS, NEVER),
	RULE(CKA_ALWAYS_SENSITIVE, PRIVATE | SECRET, NEVER),
	RULE(CKA_NEVER_EXTRACTABLE, PRIVATE | SECRET, NEVER),
};

_Static_assert(COUNT(rules) + KEY_PARTS_MAX <= PORTABLE_TYPES_MAX, "the list of types fits");

static CK_OBJECT_CLASS get_class(const struct attribute_list *object)
{
	return attribute_list_ulong(object, CKA_CLASS, CKO_VENDOR_DEFINED);
}

bool portable_has_class(CK_OBJECT_CLASS class)
{
	return class <= CKO_SECRET_KEY || class == CKO_DOMAIN_PARAMETERS;
}

bool portable_is_wrapped(const struct attribute_list *object)
{
	return get_class(object) == CKO_PRIVATE_KEY || get_class(object) == CKO_SECRET_KEY;
}

static unsigned find_kind(const struct attribute_list *object)
{
	uint64_t certificate_type = attribute_list_ulong(object, CKA_CERTIFICATE_TYPE, CKC_X_509);

	switch (get_class(object)) {
	case CKO_DATA:
		return DATA;
	case CKO_CERTIFICATE:
		if (certificate_type == CKC_X_509_ATTR_CERT)
			return ATTRIBUTE_CERTIFICATE;
		return certificate_type == CKC_WTLS ? WTLS : X_509;
	case CKO_PUBLIC_KEY:
		return PUBLIC;
	case CKO_PRIVATE_KEY:
		return PRIVATE;
	case CKO_SECRET_KEY:
		return SECRET;
	case CKO_DOMAIN_PARAMETERS:
		return PARAMETERS;
	default:
		return UNKNOWN;
	}
}

/* The wrapped key has the parts of a private or secret key, so its template has almost none. */
static enum portable_need find_need_of_part(const struct attribute_list *object,
                                            CK_ATTRIBUTE_TYPE part)
{
	if (!portable_is_wrapped(object) || part == CKA_PARAMETER_SET)
		return IF_FILLED;
	if (part == CKA_VALUE_LEN && key_type_of(object)->layout == KEY_LAYOUT_SIZED_SECRET)
		return IF_NOT_ZERO;
	return NEVER;
}

static size_t list_rules(const struct attribute_list *object,
                         struct portable_rule out[PORTABLE_TYPES_MAX])
{
	const struct key_type *key_type = key_type_of(object);
	bool is_kem = key_type->uses & CKF_ENCAPSULATE;
	unsigned kind = find_kind(object);
	size_t count = 0;

	for (size_t i = 0; i < COUNT(rules); i++)
		if ((rules[i].kinds & kind) && (rules[i].need != IF_KEM || is_kem))
			out[count++] = rules[i];

	for (size_t i = 0; i < KEY_PARTS_MAX; i++) {
		CK_ATTRIBUTE_TYPE type = key_type->parts[i].type;
		if (key_part_need(&key_type->parts[i], get_class(object)) != PART_ABSENT)
			out[count++] = (struct portable_rule){
				.type = type, .need = find_need_of_part(object, type)
			};
	}
	return count;
}

size_t portable_list_types(const struct attribute_list *object,
                           CK_ATTRIBUTE_TYPE out[PORTABLE_TYPES_MAX])
{
	struct portable_rule own[PORTABLE_TYPES_MAX];
	size_t count = list_rules(object, own);

	for (size_t i = 0; i < count; i++)
		out[i] = own[i].type;
	return count;
}

static bool is_in_template(const struct attribute_list *object, const struct portable_rule *rule)
{
	if (!attribute_list_get(object, rule->type))
		return false;

	switch (rule->need) {
	case ALWAYS:
		return true;
	case IF_TRUE:
		return attribute_list_bool(object, rule->type, false);
	case IF_FALSE:
		return !attribute_list_bool(object, rule->type, true);
	case IF_FILLED:
	case IF_KEM:
		return attribute_list_bytes(object, rule->type).size > 0;
	case IF_NOT_ZERO:
		return attribute_list_ulong(object, rule->type, 0) != 0;
	case IF_NOT_SHA_1:
		return attribute_list_ulong(object, rule->type, 0) != CKM_SHA_1;
	default:
		return false;
	}
}

CK_RV portable_make_template(const struct attribute_list *object, struct attribute_list *out)
{
	struct portable_rule own[PORTABLE_TYPES_MAX];
	size_t count = list_rules(object, own);
	enum err err = ERR_OK;

	*out = (struct attribute_list){ 0 };
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		struct bytes value = attribute_list_bytes(object, own[i].type);
		if (is_in_template(object, &own[i]))
			err = attribute_list_set(out, own[i].type, value.data, value.size);
	}
	return attribute_list_rv(err);
}

void portable_remove_foreign_uses(struct attribute_list *template)
{
	CK_FLAGS uses = key_type_of(template)->uses;

	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (!(uses & key_use_flags[i].use))
			attribute_list_remove(template, key_use_flags[i].type);
}

bool portable_find_difference(const struct attribute_list *original,
                              const struct attribute_list *copy, CK_ATTRIBUTE_TYPE *type)
{
	struct portable_rule own[PORTABLE_TYPES_MAX];
	size_t count = list_rules(original, own);

	for (size_t i = 0; i < count; i++) {
		const Craton__Attribute *attribute = attribute_list_get(original, own[i].type);
		bool is_stated = is_in_template(original, &own[i]);

		/* SoftHSM reports the length 0 for a secret key that it has unwrapped. */
		if (own[i].type == CKA_VALUE_LEN)
			is_stated &= is_in_template(copy, &own[i]);
		else
			is_stated |= is_in_template(copy, &own[i]);

		if (attribute && is_stated && !attribute_matches(copy, attribute)) {
			*type = own[i].type;
			return true;
		}
	}
	return false;
}

const char *portable_name_attribute(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(rules); i++)
		if (rules[i].type == type)
			return rules[i].name;
	return "the key's value";
}
