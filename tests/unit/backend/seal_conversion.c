/* Converting seals between domains of one SoftHSM token. The domains are adopted from keys whose
 * values the test has chosen. So it can open each seal in software, write the seals of other
 * makers' tokens, and make the token damage a key. */
#include "backend/domain/domain_list.h"
#include "backend/key/check/opening.h"
#include "backend/key/convert/seal_conversion.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/cryptoki/key/key_state.h"
#include "common/messages/bytes.h"
#include "tests/unit/backend/house.h"
#include "tools/commands/replace/other_tokens.h"
#include <openssl/evp.h>
#include <openssl/x509.h>

#define BUFFER_MAX 16384
#define OAEP_SIZE 512

/* The domain BARE has no RSA pair, and the same open key as OLD. */
enum test_domain { OLD, NEW, BARE, DOMAIN_COUNT };

static struct softhsm softhsm;
static struct token *token;
static struct domain *domains[DOMAIN_COUNT];
static struct secret *closed_keys[DOMAIN_COUNT], *open_keys[DOMAIN_COUNT];
static struct complaint complaint;
static uint8_t pattern[1024];

static const struct kind closed_secret = { CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY };
static const struct kind open_secret = { CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY };

/* ---- A watched token with faults */

static CK_FUNCTION_LIST real;

static struct token_watch {
	/* The token damages keys that it wraps or unwraps under these keys. */
	const struct secret *bad_wrapping, *bad_unwrapping;
	size_t damaged_byte;

	/* The number of MACs up to and including a wrong one, or 0 if none is wrong. */
	unsigned macs_until_damage;

	struct bytes oaep_result;
	unsigned wraps, value_reads, readable_keys;
} watch;

static void damage_wrapped(const struct secret *key, uint8_t *wrapped, size_t size)
{
	struct secret *value = NULL;
	if (!key || rfc5649_unwrap(key, (struct bytes){ wrapped, size }, &value) != CKR_OK)
		return;

	struct buf again;
	buf_init(&again, BUFFER_MAX);
	value->data[watch.damaged_byte] ^= 0x10;
	CHECK_EQUAL(rfc5649_wrap(key, (struct bytes){ value->data, value->size }, &again), CKR_OK);
	memcpy(wrapped, again.data, size);

	buf_finish(&again);
	secret_destroy(value);
}

static CK_RV watch_wrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                        CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_BYTE *out,
                        CK_ULONG *size)
{
	watch.wraps++;
	CK_RV rv = real.C_WrapKey(session, mechanism, wrapping, key, out, size);
	if (rv == CKR_OK && out)
		damage_wrapped(watch.bad_wrapping, out, *size);
	return rv;
}

static CK_RV watch_unwrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                          CK_OBJECT_HANDLE unwrapping, CK_BYTE *wrapped, CK_ULONG size,
                          CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == CKA_SENSITIVE && !*(CK_BBOOL *)list[i].pValue)
			watch.readable_keys++;

	/* Every result is the same wrong key, so a comparison of two results does not notice. */
	if (watch.oaep_result.size && mechanism->mechanism == CKM_RSA_PKCS_OAEP) {
		struct physical other = { .count = 0 };
		physical_secret(&other, CKK_GENERIC_SECRET, true);
		physical_bytes(&other, CKA_VALUE, watch.oaep_result.data, watch.oaep_result.size);
		return real.C_CreateObject(session, other.list, other.count, out);
	}

	uint8_t copy[BUFFER_MAX];
	memcpy(copy, wrapped, size);
	damage_wrapped(watch.bad_unwrapping, copy, size);
	return real.C_UnwrapKey(session, mechanism, unwrapping, copy, size, list, count, out);
}

static CK_RV watch_sign(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                        CK_ULONG *out_size)
{
	CK_RV rv = real.C_Sign(session, data, size, out, out_size);
	if (rv == CKR_OK && out && watch.macs_until_damage && --watch.macs_until_damage == 0)
		out[0] ^= 1;
	return rv;
}

static CK_RV watch_read(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *list,
                        CK_ULONG count)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == CKA_VALUE || list[i].type == CKA_PRIVATE_EXPONENT)
			watch.value_reads++;
	return real.C_GetAttributeValue(session, object, list, count);
}

static CK_ULONG count_objects(void)
{
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE found[256];
	CK_ULONG count = 0;

	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(real.C_FindObjectsInit(session, NULL, 0), CKR_OK);
	CHECK_EQUAL(real.C_FindObjects(session, found, COUNT(found), &count), CKR_OK);
	token_return(token, session, real.C_FindObjectsFinal(session));
	return count;
}

/* ---- The domains */

static struct secret *store_domain_key(enum test_domain which, const char *name, size_t offset)
{
	static const char *const numbers[] = { "", "2-", "3-" };
	bool is_mac = strcmp(name, "mac") == 0;
	char label[64];
	snprintf(label, sizeof label, "craton-adopted-%s%s", numbers[which], name);

	struct physical key = { .count = 0 };
	physical_secret(&key, is_mac ? CKK_GENERIC_SECRET : CKK_AES, true);
	physical_set_flag(&key, CKA_TOKEN, true);
	physical_flag(&key, is_mac ? CKA_SIGN : CKA_WRAP, true);
	physical_flag(&key, is_mac ? CKA_VERIFY : CKA_UNWRAP, true);
	physical_bytes(&key, CKA_LABEL, label, strlen(label));
	physical_bytes(&key, CKA_VALUE, pattern + offset, RFC5649_KEY_SIZE);

	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE handle;
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(token_functions(token)->C_CreateObject(session, key.list, key.count, &handle),
	            CKR_OK);
	token_return(token, session, CKR_OK);
	return secret_create(pattern + offset, RFC5649_KEY_SIZE);
}

static void expect_result(enum err err, enum err expected)
{
	if (err != expected)
		fprintf(stderr, "complaint: %s\n", complaint.text);
	CU_ASSERT_EQUAL_FATAL(err, expected);
}

static void open_domains(void)
{
	random_bytes(pattern, sizeof pattern);
	softhsm_start(&softhsm, (const char *const[]){ "a" }, 1);
	struct token_config config = softhsm_config(&softhsm, 0);

	for (enum test_domain which = OLD; which < DOMAIN_COUNT; which++) {
		expect_result(token_open(&config, &token, &complaint), ERR_OK);
		closed_keys[which] = store_domain_key(which, "closed", 10 + which);
		open_keys[which] = store_domain_key(which, "open", which == NEW ? 21 : 20);
		secret_destroy(store_domain_key(which, "mac", 30 + which));
		token_close(token);

		if (which != BARE)
			expect_result(domain_add_pair(&config, NULL, &complaint), ERR_OK);
	}

	expect_result(token_open(&config, &token, &complaint), ERR_OK);
	for (unsigned i = 0; i < DOMAIN_COUNT; i++) {
		expect_result(domain_open_number(token, i + 1, &domains[i], &complaint), ERR_OK);
	}

	CK_FUNCTION_LIST *p11 = token_functions(token);
	real = *p11;
	p11->C_Sign = watch_sign;
	p11->C_WrapKey = watch_wrap;
	p11->C_UnwrapKey = watch_unwrap;
	p11->C_GetAttributeValue = watch_read;
}

static void close_domains(void)
{
	for (size_t i = 0; i < DOMAIN_COUNT; i++) {
		domain_close(domains[i]);
		secret_destroy(closed_keys[i]);
		secret_destroy(open_keys[i]);
	}
	token_close(token);
	softhsm_stop(&softhsm);
}

/* ---- Objects */

/* Imports the first `size` bytes of the pattern. */
static Craton__Object *import_value(Craton__Object *object, size_t size)
{
	struct attribute_list secret = { 0 };
	CHECK_EQUAL(attribute_list_set(&secret, CKA_VALUE, pattern, size), ERR_OK);

	CHECK_EQUAL(seal_import(domains[OLD], &secret, object), CKR_OK);

	attribute_list_finish(&secret);
	return object;
}

static Craton__Object *import_secret(struct kind kind, size_t size)
{
	return import_value(object_new(kind), size);
}

/* Seals exactly `value`, as a token does that keeps lengths. A part for RSA-OAEP is random, like
 * one that another pair has made. */
static void seal_in_software(enum test_domain which, struct seal_way way, struct bytes value,
                             Craton__Object *object)
{
	const struct secret *key = way.kind == SEAL_CLOSED ? closed_keys[which] : open_keys[which];
	struct buf wrapped;
	buf_init(&wrapped, BUFFER_MAX);
	if (way.format != SEAL_OAEP)
		CHECK_EQUAL(rfc5649_wrap(key, value, &wrapped), CKR_OK);
	if (way.format != SEAL_KEY_WRAP)
		buf_add(&wrapped, pattern, OAEP_SIZE);

	CK_SESSION_HANDLE session;
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(seal_set_wrapped(domains[which], session, way, bytes_of_buf(&wrapped), object),
	            CKR_OK);
	token_return(token, session, CKR_OK);
	buf_finish(&wrapped);
}

static Craton__Object *make_foreign_secret(enum test_domain which, struct kind kind, size_t size)
{
	Craton__Object *object = import_secret(kind, size);
	const struct seal_way way = { seal_kind_for(object), SEAL_KEY_WRAP };
	seal_in_software(which, way, (struct bytes){ pattern, size }, object);
	return object;
}

/* Makes an EC key in OpenSSL's encoding, which has the public point, unlike SoftHSM's. */
static Craton__Object *make_foreign_ec_key(bool is_padded)
{
	uint8_t der[256] = { 0 }, info[128];
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	PKCS8_PRIV_KEY_INFO *pkcs8 = EVP_PKEY2PKCS8(key);
	size_t size = (size_t)i2d_PKCS8_PRIV_KEY_INFO(pkcs8, &(uint8_t *){ der });
	size_t info_size = (size_t)i2d_PUBKEY(key, &(uint8_t *){ info });
	PKCS8_PRIV_KEY_INFO_free(pkcs8);
	EVP_PKEY_free(key);

	Craton__Object *object = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC, CLOSED_KEY });
	object_set_bool(object, CKA_SIGN, false);
	object_set_bytes(object, CKA_EC_PARAMS, curve_p256.data, curve_p256.size);
	object_set_bytes(object, CKA_PUBLIC_KEY_INFO, info, info_size);
	seal_in_software(OLD, (struct seal_way){ SEAL_CLOSED, SEAL_KEY_WRAP },
	                 (struct bytes){ der, is_padded ? rfc5649_pad_size(size) : size }, object);
	return object;
}

static struct secret *open_in_software(enum test_domain which, const Craton__Sealed *sealed)
{
	struct bytes wrapped = bytes_of_field(sealed->wrapped);
	if (sealed->format == SEAL_KEY_WRAP_AND_OAEP)
		wrapped.size -= OAEP_SIZE;

	struct secret *const *keys = sealed->kind == SEAL_CLOSED ? closed_keys : open_keys;
	struct secret *value = NULL;
	CU_ASSERT_EQUAL_FATAL(rfc5649_unwrap(keys[which], wrapped, &value), CKR_OK);
	return value;
}

/* ---- Expectations. Those that check an outcome free the object. */

static enum err check_object(enum test_domain from, const Craton__Object *object)
{
	enum seal_change change;
	return seal_conversion_check(domains[from], object, &change, &complaint);
}

static void convert_object(enum test_domain from, Craton__Object *object)
{
	CK_ULONG objects = count_objects();
	watch = (struct token_watch){ 0 };

	expect_result(check_object(from, object), ERR_OK);
	expect_result(seal_convert(domains[from], domains[NEW], object, &complaint), ERR_OK);

	CHECK_EQUAL(seal_check(domains[NEW], object), CKR_OK);
	CHECK_EQUAL(seal_check(domains[from], object), CKR_ENCRYPTED_DATA_INVALID);
	CHECK_EQUAL(count_objects(), objects);
}

static void expect_same_bytes(enum test_domain from, Craton__Object *object,
                              enum seal_format format)
{
	uint32_t kind = object->sealed->kind;
	struct secret *before = open_in_software(from, object->sealed);
	convert_object(from, object);
	struct secret *after = open_in_software(NEW, object->sealed);

	CU_ASSERT(secret_equal(before->data, before->size, after->data, after->size));
	CHECK_EQUAL(object->sealed->kind, kind);
	CHECK_EQUAL(object->sealed->format, format);
	CHECK_EQUAL(watch.value_reads + watch.readable_keys, 0);

	secret_destroy(before);
	secret_destroy(after);
	object_free(object);
}

/* Expects that the secret key is the first `size` bytes of the pattern after its conversion. */
static void expect_exact_secret(Craton__Object *object, size_t size, struct seal_way way)
{
	convert_object(OLD, object);
	CHECK_EQUAL(object->sealed->kind, way.kind);
	CHECK_EQUAL(object->sealed->format, way.format);
	CHECK_EQUAL(watch.value_reads + watch.readable_keys > 0, way.kind != SEAL_CLOSED);

	uint8_t expected[SHA256_SIZE], digest[SHA256_SIZE];
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(unseal_key(domains[NEW], session, object, &key), CKR_OK);
	CHECK_EQUAL(real.C_DigestInit(session, &(CK_MECHANISM){ CKM_SHA256, NULL, 0 }), CKR_OK);
	CHECK_EQUAL(real.C_DigestKey(session, key), CKR_OK);
	CHECK_EQUAL(real.C_DigestFinal(session, digest, &(CK_ULONG){ sizeof digest }), CKR_OK);
	token_return(token, session, real.C_DestroyObject(session, key));

	sha256(&(struct bytes){ pattern, size }, 1, expected);
	CHECK_EQUAL(memcmp(digest, expected, sizeof digest), 0);
	object_free(object);
}

static void expect_value(Craton__Object *object, size_t size)
{
	uint32_t format = object->sealed->format;
	convert_object(OLD, object);
	CHECK_EQUAL(object->sealed->format, format);

	CK_SESSION_HANDLE session;
	struct secret *value = NULL;
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CU_ASSERT_EQUAL_FATAL(unseal_data(domains[NEW], session, object->sealed, &value), CKR_OK);
	token_return(token, session, CKR_OK);

	CU_ASSERT(secret_equal(value->data, value->size, pattern, size));
	secret_destroy(value);
	object_free(object);
}

/* Also ends the token's fault. */
static void expect_refusal(enum test_domain from, enum test_domain to, Craton__Object *object,
                           const char *reason)
{
	CK_ULONG objects = count_objects();
	enum err err = seal_convert(domains[from], domains[to], object, &complaint);
	watch = (struct token_watch){ 0 };

	expect_result(err, ERR_REFUSED);
	if (!strstr(complaint.text, reason))
		CU_ASSERT_STRING_EQUAL(complaint.text, reason);
	CHECK_EQUAL(seal_check(domains[from], object), CKR_OK);
	CHECK_EQUAL(count_objects(), objects);
	object_free(object);
}

/* ---- Cases */

static const enum seal_format *forced_format;

typeof(plan_seal) __real_plan_seal, __wrap_plan_seal;

CK_RV __wrap_plan_seal(const struct plan_token *abilities, const Craton__Object *object,
                       struct seal_way *way)
{
	CK_RV rv = __real_plan_seal(abilities, object, way);
	if (forced_format)
		way->format = *forced_format;
	return rv;
}

/* Imports a closed secret in a format that only earlier releases chose for its size. */
static Craton__Object *import_as_released(size_t size, enum seal_format format)
{
	forced_format = &format;
	Craton__Object *object = import_secret(closed_secret, size);
	forced_format = nullptr;
	return object;
}

/* Seals data as the releases up to 0.2.0 did. */
static Craton__Object *wrap_data(size_t size)
{
	Craton__Object *object = object_new((struct kind){ .class = CKO_DATA });
	CK_SESSION_HANDLE session;
	CU_ASSERT_EQUAL_FATAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(seal_value(domains[OLD], session, SEAL_OPEN, &(struct bytes){ pattern, size },
	                       object),
	            CKR_OK);
	token_return(token, session, CKR_OK);
	return object;
}

static void keys_keep_their_bytes_and_are_not_read(void)
{
	struct pair rsa, ec;
	CHECK_EQUAL(pair_rsa(domains[OLD], 1024, &rsa), CKR_OK);
	CHECK_EQUAL(pair_ec(domains[OLD], curve_p521, &ec), CKR_OK);

	Craton__Object *useless = object_new((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY });
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		object_set_bool(useless, key_use_flags[i].type, false);

	Craton__Object *keys[] = {
		object_copy(rsa.private),
		object_copy(ec.private),
		import_value(useless, 32),
		import_secret((struct kind){ CKO_SECRET_KEY, CKK_AES, false, false }, 16),
		import_secret(open_secret, 20),
		import_secret(closed_secret, 1000),
		import_as_released(20, SEAL_KEY_WRAP),
		make_foreign_ec_key(true),
		NULL,
	};
	for (size_t i = 0; keys[i]; i++)
		expect_same_bytes(OLD, keys[i], SEAL_KEY_WRAP);

	expect_result(seal_convert(domains[OLD], domains[NEW], ec.public, &complaint), ERR_OK);
	CU_ASSERT_PTR_NULL(ec.public->sealed);
	pair_free(&rsa);
	pair_free(&ec);
}

static void odd_lengths_stay_exact(void)
{
	const struct seal_way both = { SEAL_CLOSED, SEAL_KEY_WRAP_AND_OAEP };
	const struct seal_way oaep = { SEAL_CLOSED, SEAL_OAEP };
	const struct seal_way value = { SEAL_VALUE, SEAL_KEY_WRAP };

	expect_same_bytes(OLD, import_secret(closed_secret, 20), SEAL_KEY_WRAP_AND_OAEP);
	expect_exact_secret(import_secret(closed_secret, 1), 1, both);
	expect_exact_secret(import_secret(closed_secret, 470), 470, oaep);
	expect_exact_secret(import_as_released(20, SEAL_OAEP), 20, oaep);

	expect_exact_secret(make_foreign_secret(OLD, closed_secret, 20), 20, both);
	expect_exact_secret(make_foreign_secret(OLD, closed_secret, 100), 100, oaep);
	expect_exact_secret(make_foreign_secret(OLD, open_secret, 100), 100, value);

	Craton__Object *unchecked = object_new(closed_secret);
	object_set_bytes(unchecked, CKA_CHECK_VALUE, "", 0);
	expect_exact_secret(import_value(unchecked, 100), 100, oaep);
}

static void length_that_cannot_be_kept_is_refused(void)
{
	expect_refusal(OLD, BARE, import_secret(closed_secret, 20), "new domain has none");
	expect_refusal(OLD, BARE, make_foreign_secret(OLD, closed_secret, 20), "append zeros");
	expect_refusal(OLD, BARE, make_foreign_secret(OLD, closed_secret, 100), "append zeros");
	expect_refusal(OLD, NEW, make_foreign_secret(OLD, open_secret, 250), "append zeros");

	/* An application can set CKA_DERIVE later. */
	Craton__Object *key = import_secret(closed_secret, 20);
	object_set_bool(key, CKA_DERIVE, false);
	seal_in_software(OLD, (struct seal_way){ SEAL_CLOSED, SEAL_KEY_WRAP },
	                 (struct bytes){ pattern, 20 }, key);
	expect_refusal(OLD, BARE, key, "append zeros");
}

static enum err check_beside_member(enum test_domain from, const Craton__Object *key, bool has_pair)
{
	Craton__TokenRecord record = { .has_pair = has_pair };
	struct proof_view view = { 2, .members = { { .id = 1 }, { .id = 2, .record = &record } } };
	return other_tokens_check_object(&view, 1, domains[from], key, NULL);
}

static void key_of_another_pair_needs_its_padded_part(void)
{
	static const enum test_domain sources[] = { OLD, BARE };
	const struct seal_way both = { SEAL_CLOSED, SEAL_KEY_WRAP_AND_OAEP };
	uint8_t bytes[24] = { 0 };
	const struct bytes padded = { memcpy(bytes, pattern, 20), sizeof bytes };

	for (size_t i = 0; i < COUNT(sources); i++) {
		Craton__Object *key = import_secret(closed_secret, 20);
		seal_in_software(sources[i], (struct seal_way){ SEAL_CLOSED, SEAL_OAEP }, padded,
		                 key);
		expect_refusal(sources[i], NEW, object_copy(key), "RSA pair");

		seal_in_software(sources[i], both, padded, key);
		expect_refusal(sources[i], NEW, object_copy(key), "RSA pair");

		object_set_bool(key, CKA_DERIVE, false);
		seal_in_software(sources[i], both, padded, key);
		CHECK_EQUAL(check_beside_member(sources[i], key, true), ERR_REFUSED);
		CHECK_EQUAL(check_beside_member(sources[i], key, false), ERR_OK);
		expect_same_bytes(sources[i], key, SEAL_KEY_WRAP);
	}
}

static void data_objects_keep_their_value_and_format(void)
{
	static const size_t sizes[] = { 0, 5, sizeof pattern };
	const struct kind data = { .class = CKO_DATA };
	for (size_t i = 0; i < COUNT(sizes); i++) {
		expect_value(wrap_data(sizes[i]), sizes[i]);
		expect_value(import_secret(data, sizes[i]), sizes[i]);
	}

	const uint8_t framed[] = { 0, 0, 0, 0, 0, 0, 0, 1, pattern[0] };
	Craton__Object *foreign = object_new(data);
	seal_in_software(OLD, (struct seal_way){ SEAL_OPEN, SEAL_KEY_WRAP },
	                 (struct bytes){ framed, sizeof framed }, foreign);
	expect_value(foreign, 1);
}

static void node_generated_key_enters_the_host_only_if_allowed(void)
{
	const struct bytes seed = { pattern, 32 };
	Craton__Object *edwards =
		object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC_EDWARDS, CLOSED_KEY });
	Craton__Object *lattice =
		object_new((struct kind){ CKO_PRIVATE_KEY, CKK_ML_DSA, CLOSED_KEY });
	object_set_number(lattice, CKA_PARAMETER_SET, CKP_ML_DSA_65);

	CK_SESSION_HANDLE session;
	CHECK_EQUAL(token_borrow(token, &session), CKR_OK);
	CHECK_EQUAL(seal_value(domains[OLD], session, SEAL_VALUE, &seed, edwards), CKR_OK);
	CHECK_EQUAL(seal_data(domains[OLD], session, &seed, lattice), CKR_OK);
	token_return(token, session, CKR_OK);

	CHECK_EQUAL(seal_conversion_route(edwards), SEAL_ROUTE_TOKEN);
	expect_same_bytes(OLD, edwards, SEAL_KEY_WRAP);

	CHECK_EQUAL(seal_conversion_route(lattice), SEAL_ROUTE_HOST_KEY);
	domain_set_held(domains[OLD], HELD_ML_KEM, 0);
	expect_refusal(OLD, NEW, object_copy(lattice), "node_generated");
	domain_set_held(domains[OLD], HELD_ML_DSA, 0);
	expect_value(lattice, seed.size);
}

static void forged_object_gets_no_new_mac(void)
{
	Craton__ResidentRecord record = CRATON__RESIDENT_RECORD__INIT;
	record.identity = (ProtobufCBinaryData){ RESIDENT_IDENTITY_SIZE, pattern };
	Craton__Object *objects[] = { object_new(closed_secret), import_secret(closed_secret, 32),
		                      NULL };
	CHECK_EQUAL(seal_resident(domains[OLD], &record, objects[0]), CKR_OK);

	for (size_t i = 0; objects[i]; i++) {
		object_set_bool(objects[i], CKA_EXTRACTABLE, true);
		CHECK_EQUAL(check_object(OLD, objects[i]), ERR_DAMAGED);
		CHECK_EQUAL(seal_convert(domains[OLD], domains[NEW], objects[i], NULL),
		            ERR_DAMAGED);

		object_set_bool(objects[i], CKA_EXTRACTABLE, false);
		convert_object(OLD, objects[i]);
		object_free(objects[i]);
	}
}

static void proof_fails_if_the_token_damages_a_key(void)
{
	const struct token_watch faults[] = {
		{ .bad_wrapping = closed_keys[NEW] },
		{ .bad_unwrapping = closed_keys[NEW] },
		{ .bad_unwrapping = closed_keys[OLD] },
	};

	for (size_t i = 0; i < COUNT(faults); i++) {
		Craton__Object *keys[] = {
			import_secret(closed_secret, 48),
			import_secret(closed_secret, 47),
			make_foreign_secret(OLD, closed_secret, 47),
			make_foreign_ec_key(false),
			NULL,
		};
		for (size_t j = 0; keys[j]; j++) {
			/* Each encoding of the EC key has its private value at this byte. */
			watch = faults[i];
			watch.damaged_byte = 45;
			expect_refusal(OLD, NEW, keys[j], "the proof has failed");
		}
	}
}

static void proof_fails_if_the_token_damages_a_value_or_its_length(void)
{
	for (size_t byte = 0; byte <= 8; byte += 8) {
		Craton__Object *key = make_foreign_secret(OLD, open_secret, 100);
		watch = (struct token_watch){ open_keys[NEW], .damaged_byte = byte };
		expect_refusal(OLD, NEW, key, "the proof has failed");
	}
}

static void seal_that_is_shorter_than_its_key_is_refused(void)
{
	Craton__Object *key = import_secret(closed_secret, 1000);
	seal_in_software(OLD, (struct seal_way){ SEAL_CLOSED, SEAL_KEY_WRAP_AND_OAEP },
	                 (struct bytes){ pattern, 24 }, key);
	expect_refusal(OLD, NEW, key, "too short for its length");
}

static void check_finds_damage_that_a_round_trip_undoes(void)
{
	Craton__Object *key = import_secret(closed_secret, 48);
	watch.bad_unwrapping = closed_keys[OLD];
	watch.bad_wrapping = closed_keys[NEW];
	CHECK_EQUAL(check_object(OLD, key), ERR_REFUSED);

	watch = (struct token_watch){ 0 };
	object_free(key);
}

/* The token's calls take most of a replacement's time. */
static void key_is_wrapped_only_three_times(void)
{
	struct pair ec;
	CHECK_EQUAL(pair_ec(domains[OLD], curve_p256, &ec), CKR_OK);
	convert_object(OLD, ec.private);
	CHECK_EQUAL(watch.wraps, 3);
	pair_free(&ec);
}

static void proof_fails_if_rsa_oaep_gives_a_wrong_key(void)
{
	static const size_t sizes[] = { 20, 100 };
	for (size_t i = 0; i < COUNT(sizes); i++) {
		Craton__Object *key = import_secret(closed_secret, sizes[i]);
		watch.oaep_result = (struct bytes){ pattern + 1, 100 };
		expect_refusal(OLD, NEW, key, "the proof has failed");
	}

	/* SoftHSM wraps a key with appended zeros like the exact one. Only the digests differ. */
	static uint8_t padded[24];
	Craton__Object *odd = make_foreign_secret(OLD, closed_secret, 20);
	watch.oaep_result = (struct bytes){ memcpy(padded, pattern, 20), sizeof padded };
	expect_refusal(OLD, NEW, odd, "the proof has failed");
}

/* The key that encrypts a data object is a MAC too. */
static void data_object_stays_readable_if_any_mac_is_wrong(void)
{
	unsigned call = 0;
	for (bool is_damaged = true; is_damaged;) {
		Craton__Object *data = import_secret((struct kind){ .class = CKO_DATA },
		                                     sizeof pattern);
		CHECK_EQUAL(data->sealed->format, SEAL_ENCRYPTED);

		watch.macs_until_damage = ++call;
		enum err err = seal_convert(domains[OLD], domains[NEW], data, &complaint);
		is_damaged = watch.macs_until_damage == 0;
		watch.macs_until_damage = 0;

		CK_RV rv;
		CU_ASSERT(err == ERR_OK || is_damaged);
		CHECK_EQUAL(opening_verify(domains[err == ERR_OK ? NEW : OLD], data, &rv),
		            SEAL_SOUND);
		object_free(data);
	}
	CU_ASSERT(call > 1);
}

static void new_domain_must_not_share_a_key(void)
{
	expect_result(seal_conversion_check_domains(domains[OLD], domains[NEW], &complaint),
	              ERR_OK);
	CHECK_EQUAL(seal_conversion_check_domains(domains[OLD], domains[OLD], NULL), ERR_REFUSED);
	CHECK_EQUAL(seal_conversion_check_domains(domains[OLD], domains[BARE], NULL), ERR_REFUSED);
}

static void key_is_refused_if_another_member_would_lose_it(void)
{
	Craton__Object *recoded = make_foreign_ec_key(false);
	Craton__Object *kept = make_foreign_ec_key(true);
	Craton__Object *odd = make_foreign_secret(OLD, closed_secret, 20);

	const Craton__KeySample sample = { .object = kept };
	Craton__KeyRefusal refusal = { .sample = kept->sealed->mac, .rv = CKR_WRAPPED_KEY_INVALID };
	Craton__KeyRefusal *refusals[] = { &refusal };
	Craton__TokenRecord record = { .has_pair = true, .refusals = refusals };
	struct proof_view view = { 2, .members = { { .id = 1 }, { .id = 2, .record = &record } } };
	for (size_t i = 0; i < view.count; i++)
		view.members[i].samples[sample_kind(kept)][SAMPLE_CLOSED] = &sample;

	CHECK_EQUAL(other_tokens_check_object(&view, 1, domains[OLD], recoded, NULL), ERR_OK);
	CHECK_EQUAL(other_tokens_check_object(&view, 1, domains[OLD], odd, NULL), ERR_OK);

	record.n_refusals = 1;
	record.has_pair = false;
	CHECK_EQUAL(other_tokens_check_object(&view, 1, domains[OLD], recoded, NULL), ERR_REFUSED);
	CHECK_EQUAL(other_tokens_check_object(&view, 1, domains[OLD], odd, NULL), ERR_REFUSED);
	CHECK_EQUAL(other_tokens_check_object(&view, 1, domains[OLD], kept, NULL), ERR_OK);

	object_free(recoded);
	object_free(kept);
	object_free(odd);
}

TESTS_WITH("seals/conversion", open_domains, close_domains,
           SAY(keys_keep_their_bytes_and_are_not_read), SAY(odd_lengths_stay_exact),
           SAY(length_that_cannot_be_kept_is_refused),
           SAY(key_of_another_pair_needs_its_padded_part),
           SAY(data_objects_keep_their_value_and_format),
           SAY(node_generated_key_enters_the_host_only_if_allowed),
           SAY(forged_object_gets_no_new_mac), SAY(proof_fails_if_the_token_damages_a_key),
           SAY(proof_fails_if_the_token_damages_a_value_or_its_length),
           SAY(seal_that_is_shorter_than_its_key_is_refused),
           SAY(check_finds_damage_that_a_round_trip_undoes), SAY(key_is_wrapped_only_three_times),
           SAY(proof_fails_if_rsa_oaep_gives_a_wrong_key), SAY(new_domain_must_not_share_a_key),
           SAY(key_is_refused_if_another_member_would_lose_it),
           SAY(data_object_stays_readable_if_any_mac_is_wrong))
