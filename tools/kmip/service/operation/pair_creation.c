/* CreateKeyPair (KMIP 1.4, 4.2). The service chooses both identifiers in advance, so that one
 * mutation creates both halves with their links. */
#include "common/base/array.h"
#include "tools/kmip/service/object/managed_type.h"
#include "tools/kmip/service/object/pair_object.h"
#include <string.h>

/* A larger RSA key can occupy a token for longer than a client waits. */
#define GENERATED_BITS_MAX 4096

/* The size in bytes of the two identifiers in the reply. */
#define PAIR_REPLY_SIZE 80

struct pair_draft {
	struct kmip_draft private_key, public_key;

	/* The attributes of the public key that determine the pair's size. */
	CK_ATTRIBUTE extra[2];
	CK_ULONG bits;
};

/* ---- templates */

/* A half's own attribute replaces a common one, unless an object can have several of its kind. The
 * Name is replaced too, because an object has only one here. Only the private key can be closed. */
static bool is_inherited(struct attribute common, const struct buf *own, bool is_public)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(common.name);
	enum attribute_kind kind = attribute_get_kind(rule);
	if (is_public && (kind == ATTRIBUTE_SENSITIVE || kind == ATTRIBUTE_EXTRACTABLE))
		return false;
	if (!rule || ((rule->flags & RULE_MULTIPLE) && kind != ATTRIBUTE_NAME))
		return true;

	return !attribute_find(own, common.name, ATTRIBUTE_ANY_INDEX).item.type;
}

static enum reason take_templates(struct batch_item *call, const struct buf *common, uint32_t tag,
                                  struct kmip_draft *draft)
{
	struct buf *list = &draft->object->attributes;
	enum reason reason = creation_take_template(call, ttlv_find(call->payload, tag), list);

	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(common))
		if (!reason && is_inherited(each, list, draft->type->is_public))
			reason = creation_take_attribute(call, each, list);

	return reason;
}

static enum reason take_all_templates(struct batch_item *call, struct pair_draft *pair)
{
	struct ttlv template = ttlv_find(call->payload, TAG_COMMON_TEMPLATE_ATTRIBUTE);
	struct buf common;
	buf_init(&common, OBJECT_ATTRIBUTES_SIZE_MAX);

	enum reason reason = creation_take_template(call, template, &common);
	if (!reason && attribute_get_value(&common, ATTRIBUTE_OBJECT_TYPE).type)
		reason = call_fail(call, REASON_INVALID_FIELD,
		                   "the two keys have no common Object Type");
	if (!reason)
		reason = take_templates(call, &common, TAG_PRIVATE_KEY_TEMPLATE_ATTRIBUTE,
		                        &pair->private_key);
	if (!reason)
		reason = take_templates(call, &common, TAG_PUBLIC_KEY_TEMPLATE_ATTRIBUTE,
		                        &pair->public_key);

	buf_finish(&common);
	return reason;
}

/* ---- the plan */

/* Returns the attribute `kind` of either half. pair_describe_draft refuses a contradiction. */
static struct ttlv find_shared(const struct pair_draft *pair, enum attribute_kind kind)
{
	struct ttlv value = attribute_get_value(&pair->private_key.object->attributes, kind);
	if (value.type)
		return value;

	return attribute_get_value(&pair->public_key.object->attributes, kind);
}

static enum reason plan_rsa(struct batch_item *call, struct pair_draft *pair)
{
	static const uint8_t exponent[] = { 1, 0, 1 };
	int64_t bits = ttlv_get_number(find_shared(pair, ATTRIBUTE_LENGTH), 0);
	if (bits < PAIR_RSA_BITS_MIN || bits > GENERATED_BITS_MAX || bits % 256)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a generated RSA key needs a Cryptographic Length of 1024 to "
		                 "4096, in steps of 256");

	pair->bits = (CK_ULONG)bits;
	pair->extra[0] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_MODULUS_BITS, pair->bits);
	pair->extra[1] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_PUBLIC_EXPONENT, exponent);
	pair->public_key.plan.extra_count = 2;
	pair->private_key.plan.generation = CKM_RSA_PKCS_KEY_PAIR_GEN;
	return REASON_NONE;
}

static enum reason plan_ec(struct batch_item *call, struct pair_draft *pair,
                           const struct pair_curve **out)
{
	struct ttlv domain = find_shared(pair, ATTRIBUTE_DOMAIN_PARAMETERS);
	int64_t number = ttlv_find_number(domain, TAG_RECOMMENDED_CURVE, 0);
	int64_t bits = ttlv_get_number(find_shared(pair, ATTRIBUTE_LENGTH),
	                               ttlv_find_number(domain, TAG_QLENGTH, 0));

	const struct pair_curve *curve = pair_curve_find(number, bits);
	if (!curve)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "an EC key needs the Recommended Curve or the Cryptographic "
		                 "Length of one of P-192 to P-521, or secp256k1");

	pair->bits = (CK_ULONG)curve->bits;
	pair->extra[0] = (CK_ATTRIBUTE){ CKA_EC_PARAMS, (void *)curve->params.data,
		                         curve->params.size };
	pair->public_key.plan.extra_count = 1;
	pair->private_key.plan.generation = CKM_EC_KEY_PAIR_GEN;
	*out = curve;
	return REASON_NONE;
}

/* Every attempt of a call derives the same identifier. */
static void choose_identifier(const struct batch_item *call, struct kmip_draft *draft)
{
	uint8_t type = (uint8_t)draft->type->number;
	struct bytes inputs[] = { { call->change.bytes, ID_SIZE }, { &type, 1 } };
	uint8_t digest[SHA256_SIZE];
	sha256(inputs, COUNT(inputs), digest);

	struct id id;
	memcpy(id.bytes, digest, ID_SIZE);
	id_text(&id, draft->plan.id.text);
}

static enum reason complete_half(struct batch_item *call, const struct pair_draft *pair,
                                 const struct pair_curve *curve, struct kmip_draft *draft)
{
	bool is_private = draft == &pair->private_key;
	enum link_type link = LINK_PRIVATE_KEY;
	const char *other = pair->private_key.plan.id.text;
	if (is_private) {
		link = LINK_PUBLIC_KEY;
		other = pair->public_key.plan.id.text;
	}

	struct buf *list = &draft->object->attributes;
	if (attribute_find_link(list, link).item.type)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "only the server links the two keys of a new pair");
	attribute_add_link(list, link, (struct bytes){ other, strlen(other) });

	int64_t format = pair_format_get_default(!curve, is_private);
	enum reason reason = pair_describe_draft(call, draft, curve, (int64_t)pair->bits, format);
	if (reason)
		return reason;

	return creation_plan_generation(call, draft);
}

static enum reason plan_pair(struct batch_item *call, struct pair_draft *pair)
{
	struct ttlv algorithm = find_shared(pair, ATTRIBUTE_ALGORITHM);
	if (!algorithm.type)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a key pair needs a Cryptographic Algorithm");

	CK_KEY_TYPE type = pair_find_key_type(ttlv_get_number(algorithm, 0));
	if (type == CK_UNAVAILABLE_INFORMATION)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has key pairs for RSA, EC and ECDSA");

	choose_identifier(call, &pair->private_key);
	choose_identifier(call, &pair->public_key);
	pair->public_key.plan.extra = pair->extra;

	const struct pair_curve *curve = NULL;
	enum reason reason = type == CKK_RSA ? plan_rsa(call, pair) : plan_ec(call, pair, &curve);
	if (!reason)
		reason = complete_half(call, pair, curve, &pair->private_key);
	if (!reason)
		reason = complete_half(call, pair, curve, &pair->public_key);

	return reason;
}

/* ---- the operation */

static enum reason store_pair(struct batch_item *call, struct pair_draft *pair)
{
	struct kmip_object *private_key = pair->private_key.object;
	struct kmip_object *public_key = pair->public_key.object;
	enum reason reason = object_create_pair(call, private_key, &pair->private_key.plan,
	                                        public_key, &pair->public_key.plan);

	/* A name that is taken gives the same reason as in Create. */
	if (reason == REASON_ILLEGAL_OPERATION)
		return REASON_INVALID_FIELD;
	if (reason)
		return reason;

	*call->placeholder = private_key->id;
	ttlv_add_text(call->reply, TAG_PRIVATE_KEY_UNIQUE_IDENTIFIER, private_key->id.text);
	ttlv_add_text(call->reply, TAG_PUBLIC_KEY_UNIQUE_IDENTIFIER, public_key->id.text);
	return REASON_NONE;
}

enum reason operation_create_key_pair(struct batch_item *call, struct kmip_object *object)
{
	if (call->reply->size + PAIR_REPLY_SIZE > call->reply_size_max)
		return call_fail(call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);

	struct pair_draft pair = { .bits = 0 };
	struct kmip_object public_key;
	object_init(&public_key);

	enum reason reason = creation_begin(call, OBJECT_PRIVATE_KEY, object, &pair.private_key);
	if (!reason)
		reason = creation_begin(call, OBJECT_PUBLIC_KEY, &public_key, &pair.public_key);
	if (!reason)
		reason = take_all_templates(call, &pair);
	if (!reason)
		reason = plan_pair(call, &pair);
	if (!reason)
		reason = store_pair(call, &pair);

	object_finish(&public_key);
	return reason;
}
