/* Comparing attributes by their meaning: a number, a curve or a point is the same in each of its
 * forms (common/cryptoki/attribute_form.h). Both sides may have any form, because CKA_EC_PARAMS is
 * stored as it was given, and release 0.1.0 stored all attributes so. */
#pragma once
#include "common/cryptoki/attributes.h"
#include "common/cryptoki/curve.h"

#define MATCH_CURVES_MAX 4

/* The explicit parameters that one search has met last: identifying a curve costs as much as a
 * signature. All zeros at first. */
struct match_cache {
	struct {
		uint8_t digest[SHA256_SIZE];
		struct curve_oid oid;
	} curves[MATCH_CURVES_MAX];
	size_t next;
};

/* Whether the object has this attribute with this value. Leaves nothing in OpenSSL's error
 * queue. */
bool attribute_matches(const struct attribute_list *object, const Craton__Attribute *wanted);
/* The same for each attribute of a template. */
bool attributes_match(const struct attribute_list *object, const struct attribute_list *wanted,
                      struct match_cache *cache);

/* For an index of exact values: calls `visit` with each form in which an object may store the
 * template's value of `type`, and perhaps with further bytes. A number has at most four leading
 * zeros, unless the template has more. */
void attribute_visit_forms(const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE type,
                           form_visitor *visit, void *context);
