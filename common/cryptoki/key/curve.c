#include "common/cryptoki/key/curve.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/der.h"
#include <openssl/asn1.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/objects.h>
#include <string.h>

#define PARAMS_SIZE_MAX CURVE_PARAMS_SIZE_MAX
#define NAMED_CURVES_MAX 128 /* OpenSSL 3 has 82 */
#define POINT_SIZE_MAX 1024
#define NAME_SIZE_MAX 64
#define SHORT_VALUE_SIZE_MAX (3 + UINT8_MAX) /* a point is shorter than 256 bytes on any curve */
#define P256 { "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10 }
#define P384 { "\x06\x05\x2b\x81\x04\x00\x22", 7 }
#define P521 { "\x06\x05\x2b\x81\x04\x00\x23", 7 }

/* Edwards' and Montgomery's curves, whose values are strings of one length: the identifiers of RFC
 * 8410, which tokens know, those of GnuPG, which older tools use, and the names of PKCS#11 3.0,
 * 2.3.5 and 2.3.7. */
static const struct modern {
	const char *name, *algorithm;
	struct bytes oid, other_oid;
	size_t size;
	/* X25519 and X448 keys are of Edwards' type on tokens that follow the drafts */
	CK_KEY_TYPE type, type_also;
} moderns[] = {
	{ "edwards25519",
	  "ED25519",
	  { "\x06\x03\x2b\x65\x70", 5 },
	  { "\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01", 11 },
	  32,
	  CKK_EC_EDWARDS,
	  CKK_EC_EDWARDS },
	{ "edwards448",
	  "ED448",
	  { "\x06\x03\x2b\x65\x71", 5 },
	  { NULL, 0 },
	  57,
	  CKK_EC_EDWARDS,
	  CKK_EC_EDWARDS },
	{ "curve25519",
	  "X25519",
	  { "\x06\x03\x2b\x65\x6e", 5 },
	  { "\x06\x0a\x2b\x06\x01\x04\x01\x97\x55\x01\x05\x01", 12 },
	  32,
	  CKK_EC_MONTGOMERY,
	  CKK_EC_EDWARDS },
	{ "curve448",
	  "X448",
	  { "\x06\x03\x2b\x65\x6f", 5 },
	  { NULL, 0 },
	  56,
	  CKK_EC_MONTGOMERY,
	  CKK_EC_EDWARDS },
};

/* Of one value that takes up all of the bytes. */
struct der {
	int tag;
	struct bytes content;
};

/* Only the universal class, and lengths of at most two bytes. */
static bool read_next_der(struct cursor *cursor, struct der *out)
{
	const uint8_t *header = cursor->data;
	if (cursor->size < 2 || header[0] & 0xc0 || header[1] == 0x80 || header[1] > 0x82)
		return false;
	struct cursor contents = der_take(cursor, header[0]);
	*out = (struct der){ header[0] & 0x1f, { contents.data, contents.size } };
	return !contents.failed;
}

static bool read_der(struct bytes bytes, struct der *out)
{
	struct cursor cursor = cursor_over(bytes.data, bytes.size);
	return read_next_der(&cursor, out) && !cursor.size && bytes.size <= PARAMS_SIZE_MAX;
}

static const struct modern *find_modern(struct bytes params)
{
	struct der der;
	if (!read_der(params, &der))
		return NULL;
	for (size_t i = 0; i < sizeof moderns / sizeof *moderns; i++) {
		const struct modern *modern = &moderns[i];
		bool named = der.tag == V_ASN1_PRINTABLESTRING &&
		             bytes_equal(der.content,
		                         (struct bytes){ modern->name, strlen(modern->name) });
		if (named || bytes_equal(params, modern->oid) ||
		    bytes_equal(params, modern->other_oid))
			return modern;
	}
	return NULL;
}

/* The names that applications use most, of NIST, SEC 2 and X9.62. */
static const struct common {
	const char *name;
	struct bytes oid;
} commons[] = {
	{ "P-256", P256 },      { "secp256r1", P256 },
	{ "prime256v1", P256 }, { "P-384", P384 },
	{ "secp384r1", P384 },  { "P-521", P521 },
	{ "secp521r1", P521 },  { "secp256k1", { "\x06\x05\x2b\x81\x04\x00\x0a", 7 } },
};

struct bytes curve_named(struct bytes params)
{
	const struct modern *modern = find_modern(params);
	struct der der;
	if (modern)
		return modern->oid;
	for (size_t i = 0; read_der(params, &der) && der.tag == V_ASN1_PRINTABLESTRING &&
	                   i < sizeof commons / sizeof *commons;
	     i++)
		if (bytes_equal(der.content,
		                (struct bytes){ commons[i].name, strlen(commons[i].name) }))
			return commons[i].oid;
	return (struct bytes){ NULL, 0 };
}

/* Is it one of these curves, whose keys are of CKK_EC? Building the group to find out costs as much
 * as a signature. */
static bool is_common(struct bytes params)
{
	struct bytes named = curve_named(params);
	for (size_t i = 0; i < sizeof commons / sizeof *commons; i++)
		if (bytes_equal(named.size ? named : params, commons[i].oid))
			return true;
	return false;
}

static int nid_of_name(struct bytes name)
{
	char text[NAME_SIZE_MAX] = { 0 };
	if (!name.size || name.size >= sizeof text)
		return NID_undef;
	memcpy(text, name.data, name.size);
	if (strcmp(text, "secp192r1") == 0)
		return NID_X9_62_prime192v1;
	int nid = EC_curve_nist2nid(text);
	return nid == NID_undef ? OBJ_sn2nid(text) : nid;
}

/* NULL if OpenSSL does not know the curve, or there is no memory. */
static EC_GROUP *group_of(struct bytes params)
{
	struct der der;
	struct bytes named = curve_named(params);
	params = named.size ? named : params;
	if (!read_der(params, &der))
		return NULL;
	const unsigned char *at = params.data;
	if (der.tag == V_ASN1_PRINTABLESTRING)
		return EC_GROUP_new_by_curve_name(nid_of_name(der.content));
	return d2i_ECPKParameters(NULL, &at, (long)params.size);
}

static CK_RV add(struct buf *out, const void *data, size_t size)
{
	buf_add(out, data, size);
	return out->failed ? CKR_HOST_MEMORY : CKR_OK;
}

static CK_RV add_oid(int nid, struct buf *out)
{
	unsigned char *der = NULL;
	int size = i2d_ASN1_OBJECT(OBJ_nid2obj(nid), &der);
	CK_RV rv = size > 0 ? add(out, der, (size_t)size) : CKR_HOST_MEMORY;
	OPENSSL_free(der);
	return rv;
}

CK_RV curve_params(struct bytes params, struct buf *out)
{
	struct bytes named = curve_named(params);
	struct der der;
	if (named.size)
		return add(out, named.data, named.size);
	if (!read_der(params, &der) ||
	    (der.tag != V_ASN1_OBJECT && der.tag != V_ASN1_PRINTABLESTRING &&
	     der.tag != V_ASN1_SEQUENCE))
		return CKR_DOMAIN_PARAMS_INVALID;
	if (der.tag == V_ASN1_OBJECT)
		return add(out, params.data, params.size);
	EC_GROUP *group = group_of(params);
	int nid = group ? EC_GROUP_get_curve_name(group) : NID_undef;
	EC_GROUP_free(group);
	if (!group && der.tag == V_ASN1_SEQUENCE)
		return CKR_DOMAIN_PARAMS_INVALID;
	return nid == NID_undef ? add(out, params.data, params.size) : add_oid(nid, out);
}

struct curve_oid curve_find_oid(struct bytes params)
{
	struct curve_oid oid = { .size = 0 };
	struct buf form;
	buf_init(&form, PARAMS_SIZE_MAX);
	ERR_set_mark();
	if (curve_params(params, &form) == CKR_OK && form.data[0] == V_ASN1_OBJECT &&
	    form.size <= sizeof oid.der) {
		memcpy(oid.der, form.data, form.size);
		oid.size = form.size;
	}
	ERR_pop_to_mark();
	buf_finish(&form);
	return oid;
}

bool curve_is_standard_form(struct bytes params)
{
	struct der der;
	return read_der(params, &der) &&
	       (der.tag == V_ASN1_SEQUENCE ||
	        (der.tag == V_ASN1_PRINTABLESTRING && find_modern(params)));
}

/* SEC 1, C.2: SEQUENCE { version, fieldID, curve, base, order, … }. */
size_t curve_explicit_order_size(struct bytes params)
{
	struct der der;
	if (!read_der(params, &der) || der.tag != V_ASN1_SEQUENCE)
		return 0;
	struct cursor fields = cursor_over(der.content.data, der.content.size);
	for (int i = 0; i < 5; i++)
		if (!read_next_der(&fields, &der))
			return 0;
	if (der.tag != V_ASN1_INTEGER || !der.content.size)
		return 0;
	return der.content.size - (*(const uint8_t *)der.content.data == 0 ? 1 : 0);
}

const char *curve_algorithm(struct bytes params)
{
	const struct modern *modern = find_modern(params);
	return modern ? modern->algorithm : NULL;
}

bool curve_takes_key_type(struct bytes params, CK_KEY_TYPE type)
{
	const struct modern *modern = find_modern(params);
	if (modern)
		return type == modern->type || type == modern->type_also;
	if (is_common(params))
		return type == CKK_EC;
	EC_GROUP *group = group_of(params);
	EC_GROUP_free(group);
	return type == CKK_EC || !group;
}

/* ---- public values */

/* What stands in an OCTET STRING or BIT STRING of `size` bytes; the value itself if it is as long.
 * The lengths never meet: a raw point may begin like an OCTET STRING. */
static struct bytes take_out(struct bytes value, size_t size)
{
	struct der der;
	if (value.size == size)
		return value;
	if (!read_der(value, &der))
		return (struct bytes){ NULL, 0 };
	if (der.tag == V_ASN1_BIT_STRING && der.content.size == size + 1 &&
	    *(const uint8_t *)der.content.data == 0)
		return (struct bytes){ (const uint8_t *)der.content.data + 1, size };
	return der.tag == V_ASN1_OCTET_STRING && der.content.size == size
	               ? der.content
	               : (struct bytes){ NULL, 0 };
}

static CK_RV add_uncompressed(const EC_GROUP *group, struct bytes raw, struct buf *out)
{
	uint8_t bytes[POINT_SIZE_MAX];
	EC_POINT *point = EC_POINT_new(group);
	size_t size = 0;
	if (point && EC_POINT_oct2point(group, point, raw.data, raw.size, NULL) == 1)
		size = EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, bytes,
		                          sizeof bytes, NULL);
	EC_POINT_free(point);
	return size ? add(out, bytes, size) : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV point_on(const EC_GROUP *group, struct bytes point, struct buf *out)
{
	size_t coordinate = ((size_t)EC_GROUP_get_degree(group) + 7) / 8;
	struct bytes raw = take_out(point, 1 + 2 * coordinate);
	if (!raw.size)
		raw = take_out(point, 1 + coordinate);
	return raw.size ? add_uncompressed(group, raw, out) : CKR_ATTRIBUTE_VALUE_INVALID;
}

/* SEC 1, 2.3.3: 2 and 3 compressed, 4 not, 6 and 7 hybrid. */
static bool has_point_form(struct bytes point)
{
	uint8_t form = point.size > 1 ? *(const uint8_t *)point.data : 0;
	return (form >= 2 && form <= 4) || form == 6 || form == 7;
}

static CK_RV point_somewhere(struct bytes point, struct buf *out)
{
	struct der der;
	bool good = read_der(point, &der) && der.tag == V_ASN1_OCTET_STRING &&
	            has_point_form(der.content);
	return good ? add(out, der.content.data, der.content.size) : CKR_ATTRIBUTE_VALUE_INVALID;
}

CK_RV curve_point(struct bytes params, struct bytes point, struct buf *out)
{
	const struct modern *modern = find_modern(params);
	if (modern) {
		struct bytes raw = take_out(point, modern->size);
		return raw.size ? add(out, raw.data, raw.size) : CKR_ATTRIBUTE_VALUE_INVALID;
	}
	EC_GROUP *group = group_of(params);
	CK_RV rv = group ? point_on(group, point, out) : point_somewhere(point, out);
	EC_GROUP_free(group);
	return rv;
}

static CK_RV add_octets(struct bytes raw, struct buf *out)
{
	struct der_writer writer = { (uint8_t[SHORT_VALUE_SIZE_MAX]){ 0 }, SHORT_VALUE_SIZE_MAX,
		                     false };
	der_prepend_value(&writer, DER_OCTETS, raw);
	return writer.has_failed
	               ? CKR_ATTRIBUTE_VALUE_INVALID
	               : add(out, writer.data + writer.at, SHORT_VALUE_SIZE_MAX - writer.at);
}

CK_RV curve_point_der(struct bytes params, struct bytes point, struct buf *out)
{
	struct buf raw;
	buf_init(&raw, PARAMS_SIZE_MAX);
	CK_RV rv = curve_point(params, point, &raw);
	if (rv == CKR_OK)
		rv = add_octets((struct bytes){ raw.data, raw.size }, out);
	buf_finish(&raw);
	return rv;
}

CK_RV curve_any_point_der(struct bytes point, struct buf *out)
{
	struct der der;
	bool is_octets = read_der(point, &der) && der.tag == V_ASN1_OCTET_STRING,
	     is_point = is_octets && has_point_form(der.content);
	for (size_t i = 0; is_octets && i < sizeof moderns / sizeof *moderns; i++)
		is_point |= der.content.size == moderns[i].size;
	return is_point ? add(out, point.data, point.size) : add_octets(point, out);
}

/* ---- the forms of a public value */

struct form_visit {
	form_visitor *visit;
	void *context;
};

static void visit_in_der(const struct form_visit *to, uint8_t tag, struct bytes raw)
{
	struct der_writer writer = { (uint8_t[SHORT_VALUE_SIZE_MAX]){ 0 }, SHORT_VALUE_SIZE_MAX,
		                     false };
	der_prepend_value(&writer, tag, raw);
	if (!writer.has_failed)
		to->visit(to->context, der_get_written(&writer, SHORT_VALUE_SIZE_MAX));
}

static void visit_encodings(const struct form_visit *to, struct bytes raw)
{
	to->visit(to->context, raw);
	visit_in_der(to, DER_OCTETS, raw);
	visit_in_der(to, DER_BITS, raw);
}

/* `whole` has both coordinates. Only the curve tells which sign is the point's, so both are
 * visited. */
static void visit_compressions(const struct form_visit *to, struct bytes whole)
{
	static const uint8_t forms[] = { 2, 3, 4, 6, 7 };
	uint8_t point[UINT8_MAX];
	if (whole.size > sizeof point)
		return;
	memcpy(point, whole.data, whole.size);
	for (size_t i = 0; i < sizeof forms; i++) {
		point[0] = forms[i];
		visit_encodings(to, (struct bytes){ point, forms[i] < 4 ? 1 + whole.size / 2
		                                                        : whole.size });
	}
}

/* Takes the group. */
static void visit_expansion(const struct form_visit *to, EC_GROUP *group, struct bytes compressed)
{
	struct buf whole;
	buf_init(&whole, POINT_SIZE_MAX);
	if (group && add_uncompressed(group, compressed, &whole) == CKR_OK)
		visit_compressions(to, (struct bytes){ whole.data, whole.size });
	buf_finish(&whole);
	EC_GROUP_free(group);
}

static void visit_expansions(const struct form_visit *to, struct bytes params,
                             struct bytes compressed)
{
	EC_builtin_curve curves[NAMED_CURVES_MAX];
	size_t count = params.size ? 0 : EC_get_builtin_curves(curves, NAMED_CURVES_MAX);
	ERR_set_mark();
	if (params.size)
		visit_expansion(to, group_of(params), compressed);
	ERR_pop_to_mark();
	for (size_t i = 0; i < count && i < NAMED_CURVES_MAX; i++) {
		ERR_set_mark();
		visit_expansion(to, EC_GROUP_new_by_curve_name(curves[i].nid), compressed);
		ERR_pop_to_mark();
	}
}

static void visit_raw_point(const struct form_visit *to, struct bytes params, struct bytes raw)
{
	visit_encodings(to, raw);
	if (!has_point_form(raw))
		return;
	if (*(const uint8_t *)raw.data < 4)
		visit_expansions(to, params, raw);
	else
		visit_compressions(to, raw);
}

void curve_visit_point_forms(struct bytes params, struct bytes point, form_visitor *visit,
                             void *context)
{
	const struct form_visit to = { visit, context };
	struct der der;
	if (!point.size || point.size > POINT_SIZE_MAX)
		return;
	visit_raw_point(&to, params, point);
	if (!read_der(point, &der) || der.content.size < 2)
		return;
	struct bytes raw = take_out(point,
	                            der.content.size - (der.tag == V_ASN1_BIT_STRING ? 1 : 0));
	if (raw.size)
		visit_raw_point(&to, params, raw);
}

/* ---- private values */

/* A number of 1 to n − 1. */
static CK_RV private_on(const EC_GROUP *group, struct bytes value, struct buf *out)
{
	const BIGNUM *order = EC_GROUP_get0_order(group);
	size_t size = (size_t)BN_num_bytes(order);
	BIGNUM *number = value.size <= PARAMS_SIZE_MAX
	                         ? BN_bin2bn(value.data, (int)value.size, BN_secure_new())
	                         : NULL;
	bool good = number && !BN_is_zero(number) && BN_cmp(number, order) < 0;
	uint8_t *padded = good ? buf_extend(out, size) : NULL;
	if (padded)
		BN_bn2binpad(number, padded, (int)size);
	BN_clear_free(number);
	return !good ? CKR_ATTRIBUTE_VALUE_INVALID : padded ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV curve_private(struct bytes params, struct bytes value, struct buf *out)
{
	const struct modern *modern = find_modern(params);
	if (modern)
		return value.size == modern->size ? add(out, value.data, value.size)
		                                  : CKR_ATTRIBUTE_VALUE_INVALID;
	EC_GROUP *group = group_of(params);
	CK_RV rv = group ? private_on(group, value, out) : add(out, value.data, value.size);
	EC_GROUP_free(group);
	return rv;
}
