#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/key_state.h"
#include <openssl/err.h>
#include <string.h>

#define NUMBER_SIZE_MAX 2048 /* bytes; RSA-16384 */
#define ZEROS_MAX 4
/* Every form of a point has a part of its x coordinate here: no header is longer, and no coordinate
 * shorter. */
#define SAMPLE_OFFSET 5
#define SAMPLE_SIZE 8

static struct curve_oid find_oid(struct bytes params, struct match_cache *cache)
{
	uint8_t digest[SHA256_SIZE];
	if (*(const uint8_t *)params.data != DER_SEQUENCE || params.size > CURVE_PARAMS_SIZE_MAX)
		return curve_find_oid(params);
	sha256(&params, 1, digest);
	for (size_t i = 0; i < MATCH_CURVES_MAX; i++)
		if (memcmp(cache->curves[i].digest, digest, sizeof digest) == 0)
			return cache->curves[i].oid;
	size_t place = cache->next++ % MATCH_CURVES_MAX;
	memcpy(cache->curves[place].digest, digest, sizeof digest);
	cache->curves[place].oid = curve_find_oid(params);
	return cache->curves[place].oid;
}

static bool match_curves(struct bytes a, struct bytes b, struct match_cache *cache)
{
	struct curve_oid first = find_oid(a, cache), second = find_oid(b, cache);
	return first.size && bytes_equal((struct bytes){ first.der, first.size },
	                                 (struct bytes){ second.der, second.size });
}

/* On a curve that OpenSSL does not know, only the OCTET STRING may differ. */
static bool add_canonical_point(struct bytes params, struct bytes point, struct buf *out)
{
	return curve_point_der(params, point, out) == CKR_OK ||
	       curve_any_point_der(point, out) == CKR_OK;
}

static bool match_points(struct bytes params, struct bytes a, struct bytes b)
{
	if (a.size < SAMPLE_OFFSET + SAMPLE_SIZE ||
	    !memmem(b.data, b.size, (const uint8_t *)a.data + SAMPLE_OFFSET, SAMPLE_SIZE))
		return false;
	struct buf first, second;
	buf_init(&first, ATTRIBUTE_SIZE_MAX);
	buf_init(&second, ATTRIBUTE_SIZE_MAX);
	ERR_set_mark();
	bool is_same = add_canonical_point(params, a, &first) &&
	               add_canonical_point(params, b, &second) &&
	               bytes_equal((struct bytes){ first.data, first.size },
	                           (struct bytes){ second.data, second.size });
	ERR_pop_to_mark();
	buf_finish(&first);
	buf_finish(&second);
	return is_same;
}

static bool match_attribute(const struct attribute_list *object, const Craton__Attribute *wanted,
                            struct match_cache *cache)
{
	CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)wanted->type;
	const Craton__Attribute *stored = attribute_get_or_implied(object, type);
	struct bytes has = attribute_bytes(stored), wants = attribute_bytes(wanted);
	if (!stored || bytes_equal(has, wants))
		return stored != NULL;
	if (!has.size || !wants.size)
		return false;
	if (type == CKA_EC_PARAMS)
		return match_curves(has, wants, cache);
	if (type == CKA_EC_POINT)
		return match_points(attribute_list_bytes(object, CKA_EC_PARAMS), has, wants);
	return attribute_is_number(object, type) &&
	       bytes_equal(bytes_skip_zeros(has), bytes_skip_zeros(wants));
}

bool attribute_matches(const struct attribute_list *object, const Craton__Attribute *wanted)
{
	struct match_cache cache = { .next = 0 };
	return match_attribute(object, wanted, &cache);
}

bool attributes_match(const struct attribute_list *object, const struct attribute_list *wanted,
                      struct match_cache *cache)
{
	for (size_t i = 0; i < wanted->count; i++)
		if (!match_attribute(object, wanted->items[i], cache))
			return false;
	return true;
}

/* ---- the forms of a value */

static void visit_number_forms(struct bytes value, form_visitor *visit, void *context)
{
	uint8_t padded[ZEROS_MAX + NUMBER_SIZE_MAX] = { 0 };
	struct bytes number = bytes_skip_zeros(value);
	if (!number.size || number.size > NUMBER_SIZE_MAX)
		return;
	memcpy(padded + ZEROS_MAX, number.data, number.size);
	for (size_t zeros = 0; zeros <= ZEROS_MAX; zeros++)
		visit(context, (struct bytes){ padded + ZEROS_MAX - zeros, number.size + zeros });
}

/* A template need not name the key type, so each CKA_VALUE may be a number. */
void attribute_visit_forms(const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE type,
                           form_visitor *visit, void *context)
{
	struct bytes value = attribute_list_bytes(wanted, type);
	visit(context, value);
	if (type == CKA_EC_POINT)
		curve_visit_point_forms(attribute_list_bytes(wanted, CKA_EC_PARAMS), value, visit,
		                        context);
	else if (type == CKA_VALUE || attribute_is_number(wanted, type))
		visit_number_forms(value, visit, context);
}
