/* From an application's template to a new object's attributes. */
#include "node/rules/rules_private.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/mechanism/copying.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/key/parameter_set.h"
#include <string.h>

static const struct origin created = { .must = N1, .must_not = N2, .takes_kmip_record = true, .generated_by = CK_UNAVAILABLE_INFORMATION };

static bool may_be_unlisted(const struct origin *origin, const struct family *family, CK_ATTRIBUTE_TYPE type)
{
	if (type == CKA_CRATON_ROTATE_AFTER)
		return true; /* rules_check_period decides. */

	bool is_kmip = type == CKA_CRATON_KMIP || type == CKA_CRATON_KMIP_ID;
	return is_kmip ? origin->takes_kmip_record : family->open && type != CKA_CRATON_COPY_SOURCE;
}

/* Every attribute of the template (and of the template of the key it comes from): does such an object have it, and may it be said? */
static CK_RV check_said(const struct asker *asker, const struct origin *origin, const struct family *family,
                        const struct attribute_list *wanted)
{
	for (size_t i = 0; i < wanted->count; i++) {
		const struct attribute_rule *rule = family_rule(family, wanted->items[i]->type);
		if (!rule && !may_be_unlisted(origin, family, wanted->items[i]->type))
			return CKR_ATTRIBUTE_TYPE_INVALID;
		if (!rule)
			continue;
		if (rule->notes & origin->must_not)
			return CKR_ATTRIBUTE_READ_ONLY;
		if ((rule->notes & N10) && rules_is_true(wanted->items[i]) && asker->role != CRATON__ROLE__ROLE_SO)
			return CKR_ATTRIBUTE_READ_ONLY;
	}
	return CKR_OK;
}

/* A key's or certificate's parts say nothing if they are empty. */
static bool may_be_empty(const struct attribute_rule *rule)
{
	return (rule->notes & OR_EMPTY) || attribute_shape(rule->type) != SHAPE_BYTES;
}

/* C_UnwrapKey: "The CKA_EXTRACTABLE attribute is by default set to CK_TRUE." */
static CK_RV set_preset(const struct origin *origin, const struct attribute_rule *rule, struct attribute_list *out)
{
	if (origin->unwraps && rule->type == CKA_EXTRACTABLE)
		return attribute_list_rv(attribute_list_set_bool(out, CKA_EXTRACTABLE, true));
	switch (rule->preset) {
	case PRESET_EMPTY:
		return attribute_list_rv(attribute_list_set(out, rule->type, "", 0));
	case PRESET_FALSE:
	case PRESET_TRUE:
		return attribute_list_rv(attribute_list_set_bool(out, rule->type, rule->preset == PRESET_TRUE));
	case PRESET_NUMBER:
		return attribute_list_rv(attribute_list_set_ulong(out, rule->type, rule->number));
	case PRESET_IMPLIED:
		return attribute_is_true(out, rule->type) ? attribute_list_rv(attribute_list_set_bool(out, rule->type, true)) : CKR_OK;
	case PRESET_NOTHING:
		break;
	}
	return CKR_OK;
}

/* What has to be said is; what was left unsaid gets its preset. */
static CK_RV complete(const struct origin *origin, const struct family *family, struct attribute_list *out)
{
	CK_RV rv = CKR_OK;
	for (size_t c = 0; c < CHAPTERS_MAX && family->chapters[c]; c++)
		for (size_t i = 0; rv == CKR_OK && i < family->chapters[c]->count; i++) {
			const struct attribute_rule *rule = &family->chapters[c]->rules[i];
			const Craton__Attribute *said = attribute_list_get(out, rule->type);
			if (!said)
				rv = rule->notes & origin->must ? CKR_TEMPLATE_INCOMPLETE : set_preset(origin, rule, out);
			else if ((rule->notes & origin->must) && !said->value.len && !may_be_empty(rule))
				rv = CKR_ATTRIBUTE_VALUE_INVALID;
		}
	return rv;
}

/* Is the object's privacy, said or preset, and its place within this asker's reach? */
static CK_RV check_access(const struct asker *asker, const struct family *family, const struct attribute_list *wanted)
{
	bool is_private = attribute_list_bool(wanted, CKA_PRIVATE, family_rule(family, CKA_PRIVATE)->preset == PRESET_TRUE);
	if (asker->read_only && attribute_list_bool(wanted, CKA_TOKEN, false))
		return CKR_SESSION_READ_ONLY;
	if (asker->lacks_login && attribute_list_bool(wanted, CKA_TOKEN, false))
		return CKR_USER_NOT_LOGGED_IN;
	return is_private && asker->role != CRATON__ROLE__ROLE_USER ? CKR_USER_NOT_LOGGED_IN : CKR_OK;
}

/* Programs write 0 for a part of an RSA key that they lack. The node computes these three in any case. */
static void remove_zero_parts(struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE derived[] = { CKA_EXPONENT_1, CKA_EXPONENT_2, CKA_COEFFICIENT };
	for (size_t i = 0; i < sizeof derived / sizeof *derived; i++) {
		const Craton__Attribute *part = attribute_list_get(key, derived[i]);
		uint8_t bits = 0;
		for (size_t at = 0; part && at < part->value.len; at++)
			bits |= part->value.data[at];
		if (part && !bits)
			attribute_list_remove(key, derived[i]);
	}
}

/* A key without a seed reads as having an empty one, so a program that copies its attributes passes that back. */
static void remove_empty_seed(struct attribute_list *key)
{
	const Craton__Attribute *seed = attribute_list_get(key, CKA_SEED);
	if (seed && !seed->value.len && attribute_list_get(key, CKA_VALUE))
		attribute_list_remove(key, CKA_SEED);
}

static CK_RV check_first_record(const struct attribute_list *object)
{
	struct kmip_head head;
	if (!attribute_list_get(object, CKA_CRATON_KMIP))
		return CKR_OK;
	return kmip_head_of_object(object, &head) && head.revision == 1 ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
}

static CK_RV check_kmip_id(const struct attribute_list *object)
{
	const Craton__Attribute *id = attribute_list_get(object, CKA_CRATON_KMIP_ID);
	if (!id)
		return CKR_OK;

	if (!id->value.len || id->value.len > KMIP_ID_SIZE_MAX || memchr(id->value.data, 0, id->value.len))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return kmip_id_of_object(object).size ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
}

/* For a key of a vendor's type, the attribute's number has no meaning to the node. */
CK_RV rules_check_period(const struct family *family, const struct attribute_list *said, const struct attribute_list *object)
{
	if (family->open || !attribute_list_get(said, CKA_CRATON_ROTATE_AFTER))
		return CKR_OK;

	if (attribute_list_ulong(object, CKA_KEY_TYPE, KEY_TYPE_NONE) != CKK_AES)
		return CKR_ATTRIBUTE_TYPE_INVALID;
	if (!key_period_is_stored(object))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return key_is_master(object) ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
}

/* `out` has the wanted attributes and the class and kind by now. */
static CK_RV make(const struct asker *asker, const struct origin *origin, const struct id *id, struct attribute_list *out)
{
	const struct family *family = family_of_object(out);
	if (!family)
		return CKR_ATTRIBUTE_VALUE_INVALID; /* no such class or certificate type here */
	CK_RV rv = check_access(asker, family, out);
	if (rv == CKR_OK && rules_has_secret(out) && !key_type_find(attribute_list_ulong(out, CKA_KEY_TYPE, KEY_TYPE_NONE)))
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK)
		rv = check_said(asker, origin, family, out);
	if (rv == CKR_OK)
		rv = complete(origin, family, out);
	if (rv == CKR_OK)
		rv = check_first_record(out);
	if (rv == CKR_OK)
		rv = check_kmip_id(out);
	if (rv == CKR_OK)
		rv = rules_check_period(family, out, out);
	if (rv == CKR_OK && family->class == CKO_PRIVATE_KEY && family->kind == KEY_LAYOUT_RSA)
		remove_zero_parts(out);
	if (rv == CKR_OK && family->class == CKO_PRIVATE_KEY && family->kind == KEY_LAYOUT_PARAMETER_SET)
		remove_empty_seed(out);
	if (rv == CKR_OK)
		rv = attributes_set_forms(out, out);
	if (rv == CKR_OK)
		rv = rules_set_computed(origin, family, id, out);
	return rv == CKR_OK ? rules_check_whole(family, out) : rv;
}

static CK_RV made(CK_RV rv, struct attribute_list *out)
{
	if (rv != CKR_OK)
		attribute_list_finish(out);
	return rv;
}

/* The class, and the key's or certificate's type if the class has one, stand in the template. */
static CK_RV check_kind_said(const struct attribute_list *wanted)
{
	CK_ATTRIBUTE_TYPE type;
	if (!attribute_list_get(wanted, CKA_CLASS))
		return CKR_TEMPLATE_INCOMPLETE;
	if (family_kind_type(attribute_list_ulong(wanted, CKA_CLASS, 0), &type) && !attribute_list_get(wanted, type))
		return CKR_TEMPLATE_INCOMPLETE;
	return CKR_OK;
}

/* Class or key type: as the mechanism or function has it; a template may repeat it. */
static CK_RV imply(struct attribute_list *out, CK_ATTRIBUTE_TYPE type, uint64_t value)
{
	if (attribute_list_get(out, type))
		return attribute_list_ulong(out, type, 0) == value ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
	return attribute_list_rv(attribute_list_set_ulong(out, type, value));
}

static bool lacks_seed_and_value(const struct attribute_list *object)
{
	return rules_has_secret(object) && parameter_set_of(object) && !attribute_list_get(object, CKA_SEED) && !attribute_list_get(object, CKA_VALUE);
}

CK_RV rules_create(const struct asker *asker, const struct attribute_list *wanted,
                   const struct id *id, struct attribute_list *out)
{
	memset(out, 0, sizeof *out);
	CK_RV rv = check_kind_said(wanted);
	if (rv == CKR_OK)
		rv = rules_add_all(out, wanted);
	if (rv == CKR_OK)
		rv = make(asker, &created, id, out);
	if (rv == CKR_OK && lacks_seed_and_value(out))
		rv = CKR_TEMPLATE_INCOMPLETE;
	return made(rv, out);
}

/* Domain parameters, and of which kind. */
static const struct {
	CK_MECHANISM_TYPE mechanism;
	CK_KEY_TYPE kind;
} parameter_mechanisms[] = {
	{ CKM_DSA_PARAMETER_GEN, CKK_DSA },
	{ CKM_DSA_PROBABLISTIC_PARAMETER_GEN, CKK_DSA },
	{ CKM_DSA_SHAWE_TAYLOR_PARAMETER_GEN, CKK_DSA },
	{ CKM_DH_PKCS_PARAMETER_GEN, CKK_DH },
	{ CKM_X9_42_DH_PARAMETER_GEN, CKK_X9_42_DH },
};

static CK_KEY_TYPE kind_of_parameters(CK_MECHANISM_TYPE mechanism)
{
	for (size_t i = 0; i < sizeof parameter_mechanisms / sizeof *parameter_mechanisms; i++)
		if (parameter_mechanisms[i].mechanism == mechanism)
			return parameter_mechanisms[i].kind;
	return KEY_TYPE_NONE;
}

bool rules_makes_parameters(CK_MECHANISM_TYPE mechanism)
{
	return kind_of_parameters(mechanism) != KEY_TYPE_NONE;
}

/* Class and key type of what a mechanism generates; a mechanism that we know nothing of leaves the key type to
 * the template. */
static CK_RV imply_generated(struct attribute_list *out, CK_OBJECT_CLASS class, CK_MECHANISM_TYPE mechanism,
                             CK_FLAGS use)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism);
	if (facts && !(facts->uses & use))
		return CKR_MECHANISM_INVALID;
	CK_RV rv = imply(out, CKA_CLASS, class);
	if (rv == CKR_OK && class == CKO_DOMAIN_PARAMETERS)
		rv = imply(out, CKA_KEY_TYPE, kind_of_parameters(mechanism));
	else if (rv == CKR_OK && facts)
		rv = imply(out, CKA_KEY_TYPE, facts->key_type);
	else if (rv == CKR_OK && !attribute_list_get(out, CKA_KEY_TYPE))
		rv = CKR_TEMPLATE_INCOMPLETE;
	return rv;
}

static CK_RV generate(const struct asker *asker, CK_MECHANISM_TYPE mechanism, CK_FLAGS use, CK_OBJECT_CLASS class,
                      const struct attribute_list *wanted, const struct id *id, struct attribute_list *out)
{
	/* A private key gets its parameters from the public one, so none are asked for. */
	struct origin origin = { .must = class == CKO_PRIVATE_KEY ? 0 : N3, .must_not = N4, .takes_kmip_record = true, .generated_by = mechanism };
	memset(out, 0, sizeof *out);
	CK_RV rv = rules_add_all(out, wanted);
	if (rv == CKR_OK)
		rv = imply_generated(out, class, mechanism, use);
	if (rv == CKR_OK)
		rv = make(asker, &origin, id, out);
	return made(rv, out);
}

CK_RV rules_generate(const struct asker *asker, CK_MECHANISM_TYPE mechanism,
                     const struct attribute_list *wanted, const struct id *id, struct attribute_list *out)
{
	CK_OBJECT_CLASS class = rules_makes_parameters(mechanism) ? CKO_DOMAIN_PARAMETERS : CKO_SECRET_KEY;
	return generate(asker, mechanism, CKF_GENERATE, class, wanted, id, out);
}

/* What both halves have and only the public one is told. */
static CK_RV share_parameters(struct attribute_list *public_, struct attribute_list *private_)
{
	const struct key_type *key_type = key_type_of(public_);
	const struct family *family = family_of_object(private_);
	enum err err = ERR_OK;
	const Craton__Attribute *set = attribute_list_get(private_, CKA_PARAMETER_SET);
	if (set && family->kind == KEY_LAYOUT_PARAMETER_SET && !attribute_matches(public_, set))
		return CKR_TEMPLATE_INCONSISTENT;
	if (attribute_list_ulong(public_, CKA_KEY_TYPE, KEY_TYPE_NONE) == CKK_RSA
	    && !attribute_list_get(public_, CKA_PUBLIC_EXPONENT))
		err = attribute_list_set(public_, CKA_PUBLIC_EXPONENT, "\x01\x00\x01", 3);
	for (size_t i = 0; err == ERR_OK && i < public_->count; i++) {
		const Craton__Attribute *attribute = public_->items[i];
		if (key_type_find_part(key_type, CKO_PRIVATE_KEY, attribute->type) && family_rule(family, attribute->type))
			err = attribute_list_set(private_, attribute->type, attribute->value.data, attribute->value.len);
	}
	return attribute_list_rv(err);
}

CK_RV rules_generate_pair(const struct asker *asker, CK_MECHANISM_TYPE mechanism,
                          const struct attribute_list *public_wanted, const struct id *public_id,
                          const struct attribute_list *private_wanted, const struct id *private_id,
                          struct attribute_list *public_out, struct attribute_list *private_out)
{
	memset(private_out, 0, sizeof *private_out);
	CK_RV rv = generate(asker, mechanism, CKF_GENERATE_KEY_PAIR, CKO_PUBLIC_KEY, public_wanted, public_id, public_out);
	if (rv == CKR_OK)
		rv = generate(asker, mechanism, CKF_GENERATE_KEY_PAIR, CKO_PRIVATE_KEY, private_wanted, private_id, private_out);
	if (rv == CKR_OK && kmip_head_of_object(public_out, NULL) != kmip_head_of_object(private_out, NULL))
		rv = CKR_TEMPLATE_INCONSISTENT;
	if (rv == CKR_OK)
		rv = share_parameters(public_out, private_out);
	made(rv, public_out);
	return made(rv, private_out);
}

/* Adds the attributes of a key's template, such as CKA_UNWRAP_TEMPLATE, to `out`. CKR_TEMPLATE_INCONSISTENT if `out` has another value. */
static CK_RV obey_template(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type, struct attribute_list *out)
{
	Craton__Attributes *template_;
	CK_RV rv = rules_template(key, type, &template_);
	for (size_t i = 0; rv == CKR_OK && template_ && i < template_->n_list; i++) {
		const Craton__Attribute *says = template_->list[i], *has = attribute_list_get(out, says->type);
		if (has && !bytes_equal(attribute_bytes(has), attribute_bytes(says)))
			rv = CKR_TEMPLATE_INCONSISTENT;
		else if (!has)
			rv = attribute_list_rv(attribute_list_set(out, says->type, says->value.data, says->value.len));
	}
	craton__attributes__free_unpacked(template_, NULL);
	return rv;
}

bool rules_template_stores(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	Craton__Attributes *template_;
	bool stores = false;
	if (rules_template(key, type, &template_) != CKR_OK || !template_)
		return false; /* without memory the key's creation fails in rules_unwrap or rules_derive */
	for (size_t i = 0; i < template_->n_list; i++)
		stores |= template_->list[i]->type == CKA_TOKEN && rules_is_true(template_->list[i]);
	craton__attributes__free_unpacked(template_, NULL);
	return stores;
}

bool rules_template_has(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type, CK_ATTRIBUTE_TYPE attribute)
{
	Craton__Attributes *template_ = NULL;
	bool has = rules_template(key, type, &template_) != CKR_OK;
	for (size_t i = 0; template_ && i < template_->n_list; i++)
		has |= template_->list[i]->type == attribute;
	craton__attributes__free_unpacked(template_, NULL);
	return has;
}

/* "C_UnwrapKey unwraps (i.e. decrypts) a wrapped key, creating a new private key or secret key object." */
CK_RV rules_unwrap(const struct asker *asker, const struct attribute_list *key,
                   const struct attribute_list *wanted, const struct id *id, struct attribute_list *out)
{
	struct origin origin = { .must = N5, .must_not = N6, .unwraps = true, .generated_by = CK_UNAVAILABLE_INFORMATION };
	memset(out, 0, sizeof *out);
	CK_RV rv = rules_add_all(out, wanted);
	if (rv == CKR_OK)
		rv = obey_template(key, CKA_UNWRAP_TEMPLATE, out);
	if (rv == CKR_OK)
		rv = check_kind_said(out);
	if (rv == CKR_OK && !rules_has_secret(out))
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK)
		rv = make(asker, &origin, id, out);
	return made(rv, out);
}

/* "If either of the two original keys has its CKA_SENSITIVE attribute set to CK_TRUE, so does the derived key … Similarly, if either …
 * has its CKA_EXTRACTABLE attribute set to CK_FALSE, so does the derived key." Of concatenations, XOR and extraction; the standard's other
 * mechanisms let the template choose, and a vendor's may be of the one kind or the other. */
bool rules_may_copy_base(CK_MECHANISM_TYPE mechanism)
{
	return mechanism_copies_key(mechanism) || mechanism >= CKM_VENDOR_DEFINED;
}

static CK_RV imply_bool(struct attribute_list *out, CK_ATTRIBUTE_TYPE type, bool value)
{
	if (attribute_list_get(out, type))
		return attribute_list_bool(out, type, !value) == value ? CKR_OK : CKR_TEMPLATE_INCONSISTENT;
	return attribute_list_rv(attribute_list_set_bool(out, type, value));
}

static CK_RV inherit(CK_MECHANISM_TYPE mechanism, const struct attribute_list *key, struct attribute_list *out)
{
	CK_RV rv = obey_template(key, CKA_DERIVE_TEMPLATE, out);
	if (rv != CKR_OK || !rules_may_copy_base(mechanism))
		return rv;
	if (attribute_list_bool(key, CKA_SENSITIVE, true))
		rv = imply_bool(out, CKA_SENSITIVE, true);
	if (rv == CKR_OK && !attribute_list_bool(key, CKA_EXTRACTABLE, false))
		rv = imply_bool(out, CKA_EXTRACTABLE, false);
	return rv;
}

CK_RV rules_derive(const struct asker *asker, CK_MECHANISM_TYPE mechanism, const struct attribute_list *keys, size_t count,
                   const struct attribute_list *wanted, const struct id *id, struct attribute_list *out)
{
	struct origin origin = { .must_not = N4, .generated_by = CK_UNAVAILABLE_INFORMATION,
	                         .bases = keys, .base_count = count };
	memset(out, 0, sizeof *out);
	CK_RV rv = rules_add_all(out, wanted);
	for (size_t i = 0; rv == CKR_OK && i < count; i++)
		rv = inherit(mechanism, &keys[i], out);
	if (rv == CKR_OK)
		rv = imply(out, CKA_CLASS, CKO_SECRET_KEY);
	if (rv == CKR_OK && !attribute_list_get(out, CKA_KEY_TYPE))
		rv = imply(out, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	if (rv == CKR_OK && key_type_is_pair(key_type_of(out)))
		rv = CKR_TEMPLATE_INCONSISTENT;
	if (rv == CKR_OK)
		rv = make(asker, &origin, id, out);
	return made(rv, out);
}

/* ---- shared secrets */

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
		rv = obey_template(key, rules_get_kem_template(use), out);
	if (rv == CKR_OK && !attribute_list_get(out, CKA_CLASS))
		rv = attribute_list_rv(attribute_list_set_ulong(out, CKA_CLASS, CKO_SECRET_KEY));
	if (rv == CKR_OK && !attribute_list_get(out, CKA_KEY_TYPE))
		rv = attribute_list_rv(attribute_list_set_ulong(out, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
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
	attribute_list_finish(&merged);
	return rv != CKR_OK || takes_whole_secret(out) ? rv : made(CKR_TEMPLATE_INCONSISTENT, out);
}
