/* Comparison of attributes by their meaning instead of their bytes. A big integer, a curve or a
 * point has several encodings (common/cryptoki/attribute/attribute_form.h), and all encodings of
 * one value match. Both the template and the stored object may use any encoding, because
 * CKA_EC_PARAMS is stored as the application gave it, and release 0.1.0 stored all attributes that
 * way. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/curve.h"

#define MATCH_CURVES_MAX 4

/* A cache for one search that maps explicit curve parameters, by their SHA-256 digest, to the
 * curve's object identifier. It saves time, because identifying a curve costs as much as a
 * signature. The caller initialises it with zeros. */
struct match_cache {
	struct {
		uint8_t digest[SHA256_SIZE];
		struct curve_oid oid;
	} curves[MATCH_CURVES_MAX];

	/* The number of curves cached so far, which selects the entry to replace next. */
	size_t next;
};

/* Returns true if `object` has the attribute `wanted` with the same value, in any encoding. The
 * function leaves nothing in OpenSSL's error queue. */
bool attribute_matches(const struct attribute_list *object, const Craton__Attribute *wanted);

/* Returns true if `object` has every attribute of the template `wanted` with the same value, in any
 * encoding. The caller passes the same `cache` for all objects of one search. */
bool attributes_match(const struct attribute_list *object, const struct attribute_list *wanted,
                      struct match_cache *cache);

/* Calls `visit` with each encoding in which an object may store the value that the template
 * `wanted` has for `type`. This lets a search use an index of exact byte strings. `visit` may also
 * get byte strings that are no encoding of the value. A big integer is visited as the template has
 * it, and with zero to four leading zeros. */
void attribute_visit_forms(const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE type,
                           form_visitor *visit, void *context);
