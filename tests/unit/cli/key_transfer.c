/* The transport and the proof, between two tokens of SoftHSM with the habits of other makers. */
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/token/library.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include "tools/cli/key/transfer/key_proof.h"
#include <stdlib.h>

#define P256 "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"
#define ED25519 "\x06\x03\x2b\x65\x70"
#define X25519 "\x06\x03\x2b\x65\x6e"
#define TEMPLATE_SIZE_MAX 24

static struct softhsm softhsm;
static struct key_session source, target;
static struct transport transport;

/* A key with one use, and optionally one mechanism. */
struct sample_key {
	CK_KEY_TYPE type;
	CK_ATTRIBUTE_TYPE use;
	CK_ULONG size;
	const char *curve;
	CK_MECHANISM_TYPE mechanism;
	bool is_readable, needs_pin, stays_extractable;
};

static const struct sample_key aes_key = { CKK_AES, CKA_ENCRYPT, .size = 32 };
static const struct sample_key ec_key = { CKK_EC, CKA_SIGN, .curve = P256 };

/* ---- Tokens */

static void log_in(struct key_session *session, const char *label)
{
	CK_SLOT_ID slots[8];
	CK_ULONG count = COUNT(slots);
	CHECK_EQUAL(session->p11->C_GetSlotList(CK_TRUE, slots, &count), CKR_OK);
	for (size_t i = 0; i < count && strcmp(session->slot_label, label) != 0; i++) {
		struct token_entry token;
		token_read_entry(session->p11, slots[i], &token);
		key_session_set_token(session, &token);
	}

	session->pin = softhsm.pin;
	CHECK_EQUAL(session->p11->C_OpenSession(session->slot, CKF_SERIAL_SESSION | CKF_RW_SESSION,
	                                        NULL, NULL, &session->handle),
	            CKR_OK);
	CHECK_EQUAL(session->p11->C_Login(session->handle, CKU_USER, session->pin->data,
	                                  session->pin->size),
	            CKR_OK);
}

static void open_tokens(const char *habits)
{
	struct token_library library;
	softhsm_start(&softhsm, (const char *[]){ "a", "b" }, 2);
	setenv("CRATON_STANDIN", habits, 1);
	if (token_library_load(getenv("STANDIN_TOKEN"), NULL, &library, NULL) != ERR_OK)
		abort();
	CHECK_EQUAL(library.p11->C_Initialize(NULL), CKR_OK);

	source = target = (struct key_session){ .p11 = library.p11, .is_other = true };
	log_in(&source, "a");
	log_in(&target, "b");
}

/* The transport destroys its RSA key at once, so the key is examined when it is generated. */
static CK_RV generate_checked_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                   CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                                   CK_ATTRIBUTE *template, CK_ULONG count,
                                   CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *key)
{
	struct attribute_list attributes = { 0 };
	CHECK_EQUAL(attributes_from_template(template, count, &attributes), CKR_OK);
	CU_ASSERT_FALSE(attribute_list_bool(&attributes, CKA_DECRYPT, true));
	CU_ASSERT_FALSE(attribute_list_bool(&attributes, CKA_SIGN, true));
	CU_ASSERT_FALSE(attribute_list_bool(&attributes, CKA_EXTRACTABLE, true));
	attribute_list_finish(&attributes);

	return source.p11->C_GenerateKeyPair(session, mechanism, public_template, public_count,
	                                     template, count, public_key, key);
}

static void open_transport(const char *habits)
{
	struct complaint complaint = { "" };
	open_tokens(habits);

	static CK_FUNCTION_LIST checked;
	checked = *target.p11;
	checked.C_GenerateKeyPair = generate_checked_pair;
	target.p11 = &checked;

	enum err err = transport_open(&source, &target, &transport, &complaint);
	if (err != ERR_OK)
		fprintf(stderr, "%s: %s\n", habits, complaint.text);
	CHECK_EQUAL(err, ERR_OK);
}

static void close_tokens(void)
{
	source.p11->C_Finalize(NULL);
	softhsm_stop(&softhsm);
}

/* ---- Keys */

static CK_ATTRIBUTE make_flag(CK_ATTRIBUTE_TYPE type, bool value)
{
	static CK_BBOOL values[] = { CK_FALSE, CK_TRUE };
	return (CK_ATTRIBUTE){ type, &values[value], 1 };
}

static size_t describe_key(const struct sample_key *key, bool is_extractable, CK_ATTRIBUTE *out)
{
	static const CK_OBJECT_CLASS classes[] = { CKO_SECRET_KEY, CKO_PRIVATE_KEY };
	const struct key_type *type = key_type_find(key->type);
	bool is_pair = key_type_is_pair(type);
	size_t count = 0;

	out[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_CLASS, classes[is_pair]);
	out[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_KEY_TYPE, key->type);
	out[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_LABEL, "key");
	out[count++] = make_flag(CKA_SENSITIVE, !key->is_readable);
	out[count++] = make_flag(CKA_EXTRACTABLE, is_extractable);
	if (key->needs_pin)
		out[count++] = make_flag(CKA_ALWAYS_AUTHENTICATE, true);
	if (key->mechanism)
		out[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_ALLOWED_MECHANISMS, key->mechanism);

	CK_FLAGS uses = CKF_SIGN | CKF_DECRYPT | CKF_UNWRAP | CKF_DERIVE;
	if (!is_pair)
		uses |= CKF_ENCRYPT | CKF_WRAP;
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (key_use_flags[i].use & uses & type->uses)
			out[count++] = make_flag(key_use_flags[i].type,
			                         key_use_flags[i].type == key->use);
	return count;
}

static CK_OBJECT_HANDLE generate_key(const struct sample_key *key)
{
	const struct key_type *type = key_type_find(key->type);
	CK_MECHANISM mechanism = { type->generation, NULL, 0 };
	CK_ATTRIBUTE template[TEMPLATE_SIZE_MAX];
	CK_OBJECT_HANDLE handle = 0, public_key = 0;
	size_t count = describe_key(key, true, template);

	if (!key_type_is_pair(type)) {
		if (key->size)
			template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_VALUE_LEN, key->size);
		CHECK_EQUAL(source.p11->C_GenerateKey(source.handle, &mechanism, template, count,
		                                      &handle),
		            CKR_OK);
		return handle;
	}

	CK_ATTRIBUTE public_template[] = { KEY_ATTRIBUTE(CKA_MODULUS_BITS, key->size),
		                           KEY_ATTRIBUTE_TEXT(CKA_LABEL, "key") };
	if (key->curve)
		public_template[0] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_EC_PARAMS, key->curve);
	CHECK_EQUAL(source.p11->C_GenerateKeyPair(source.handle, &mechanism,
	                                          KEY_TEMPLATE(public_template), template, count,
	                                          &public_key, &handle),
	            CKR_OK);

	/* SoftHSM shows the point of an EC key only in its public object. */
	if (key->type != CKK_EC || key->use != CKA_SIGN)
		source.p11->C_DestroyObject(source.handle, public_key);
	return handle;
}

static CK_OBJECT_HANDLE move_key(const struct sample_key *key, CK_OBJECT_HANDLE original)
{
	CK_ATTRIBUTE template[TEMPLATE_SIZE_MAX];
	CK_OBJECT_HANDLE copy = 0;
	struct packed_key packed;
	size_t count = describe_key(key, key->stays_extractable, template);

	CHECK_EQUAL(transport_pack_key(&transport, original, &packed), CKR_OK);
	CHECK_EQUAL(packed.value != NULL, key->is_readable);
	CHECK_EQUAL(transport_unpack_key(&transport, &packed, template, count, &copy), CKR_OK);
	packed_key_finish(&packed);
	return copy;
}

static enum key_proof compare_keys(CK_OBJECT_HANDLE original, CK_OBJECT_HANDLE copy)
{
	enum key_proof proof = KEY_UNPROVED;
	CHECK_EQUAL(key_proof_compare(&transport, original, copy, &proof), CKR_OK);
	return proof;
}

static void check_proof(const struct sample_key *key)
{
	fprintf(stderr, "type 0x%lx, use 0x%lx, mechanism 0x%lx\n", key->type, key->use,
	        key->mechanism);
	CK_OBJECT_HANDLE original = generate_key(key), other = generate_key(key);
	CK_OBJECT_HANDLE copy = move_key(key, original);
	CHECK_EQUAL(compare_keys(original, copy), KEY_PROVED_SAME);
	CHECK_EQUAL(compare_keys(other, copy), KEY_PROVED_DIFFERENT);
}

static bool read_flag(const struct key_session *session, CK_OBJECT_HANDLE key,
                      CK_ATTRIBUTE_TYPE type)
{
	CK_BBOOL value = CK_FALSE;
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(type, value);
	CHECK_EQUAL(session->p11->C_GetAttributeValue(session->handle, key, &attribute, 1), CKR_OK);
	return value;
}

static size_t count_objects(const struct key_session *session)
{
	struct key_handles found;
	CHECK_EQUAL(key_slot_find(KEY_SLOT(session), NULL, 0, &found), CKR_OK);
	free(found.list);
	return found.count;
}

/* ---- Tests */

static void key_of_each_type_and_use_is_told_from_another(void)
{
	static const struct sample_key keys[] = {
		{ CKK_AES, CKA_ENCRYPT, .size = 32 },
		{ CKK_AES, CKA_ENCRYPT, .size = 16, .mechanism = CKM_AES_GCM },
		{ CKK_AES, CKA_ENCRYPT, .size = 16, .mechanism = CKM_AES_CTR },
		{ CKK_AES, CKA_ENCRYPT, .size = 16, .mechanism = CKM_AES_CBC_PAD },
		{ CKK_AES, CKA_DECRYPT, .size = 24 },
		{ CKK_AES, CKA_SIGN, .size = 32 },
		{ CKK_AES, CKA_DERIVE, .size = 32 },
		{ CKK_AES, CKA_WRAP, .size = 32 },
		{ CKK_AES, CKA_UNWRAP, .size = 32, .stays_extractable = true },
		{ CKK_DES3, .use = CKA_ENCRYPT },
		{ CKK_GENERIC_SECRET, CKA_SIGN, .size = 20 },
		{ CKK_GENERIC_SECRET, CKA_SIGN, .size = 64, .mechanism = CKM_SHA512_HMAC },
		{ CKK_RSA, CKA_SIGN, .size = 1024 },
		{ CKK_RSA, CKA_SIGN, .size = 1024, .mechanism = CKM_SHA384_RSA_PKCS_PSS },
		{ CKK_RSA, CKA_DECRYPT, .size = 1024, .mechanism = CKM_RSA_PKCS_OAEP },
		{ CKK_RSA, CKA_UNWRAP, .size = 1024 },
		{ CKK_EC, CKA_SIGN, .curve = P256 },
		{ CKK_EC, CKA_SIGN, .curve = P256, .needs_pin = true },
		{ CKK_EC, CKA_DERIVE, .curve = P256 },
		{ CKK_EC_EDWARDS, CKA_SIGN, .curve = ED25519, .is_readable = true },
		{ CKK_EC_EDWARDS, CKA_DERIVE, .curve = X25519, .is_readable = true },
	};

	open_transport("");
	for (size_t i = 0; i < COUNT(keys); i++)
		check_proof(&keys[i]);
	close_tokens();
}

static void closed_key_that_only_unwraps_is_unproved(void)
{
	const struct sample_key key = { CKK_AES, CKA_UNWRAP, .size = 32 };
	open_transport("");
	CK_OBJECT_HANDLE original = generate_key(&key);
	CHECK_EQUAL(compare_keys(original, move_key(&key, original)), KEY_UNPROVED);
	close_tokens();
}

static void transport_leaves_only_a_session_key_that_reveals_nothing(void)
{
	open_transport("");
	CHECK_EQUAL(count_objects(&source), 1);
	CHECK_EQUAL(count_objects(&target), 1);

	CU_ASSERT_TRUE(read_flag(&source, transport.source_key, CKA_SENSITIVE));
	CU_ASSERT_FALSE(read_flag(&source, transport.source_key, CKA_TOKEN));
	CU_ASSERT_FALSE(read_flag(&source, transport.source_key, CKA_DECRYPT));
	CU_ASSERT_FALSE(read_flag(&target, transport.target_key, CKA_EXTRACTABLE));
	CU_ASSERT_FALSE(read_flag(&target, transport.target_key, CKA_TOKEN));
	CU_ASSERT_FALSE(read_flag(&target, transport.target_key, CKA_DECRYPT));
	close_tokens();
}

static void keys_move_between_tokens_of_other_makers(void)
{
	static const char *const habits[] = {
		"luna-export",  "cloudhsm", "strictest", "rfc5649=0x80000171,pkcs7=0x210A",
		"lacks=0x210A",
	};

	for (size_t i = 0; i < COUNT(habits); i++) {
		fprintf(stderr, "%s\n", habits[i]);
		open_transport(habits[i]);
		CU_ASSERT_FALSE(transport.formats[WRAP_RFC5649].is_usable &&
		                transport.formats[WRAP_RFC5649].in_source == CKM_AES_KEY_WRAP_PAD);
		check_proof(&aes_key);
		check_proof(&ec_key);
		close_tokens();
	}
}

static void only_a_readable_key_moves_without_a_transport_key(void)
{
	struct packed_key packed;
	open_tokens("no-oaep-wrap");
	CU_ASSERT_NOT_EQUAL(transport_open(&source, &target, &transport, NULL), ERR_OK);

	check_proof(&(struct sample_key){ CKK_RSA, CKA_SIGN, .size = 1024, .is_readable = true });
	CHECK_EQUAL(transport_pack_key(&transport, generate_key(&aes_key), &packed),
	            CKR_KEY_NOT_WRAPPABLE);
	packed_key_finish(&packed);
	close_tokens();
}

TESTS("moving: transfer", SAY(key_of_each_type_and_use_is_told_from_another),
      SAY(closed_key_that_only_unwraps_is_unproved),
      SAY(transport_leaves_only_a_session_key_that_reveals_nothing),
      SAY(keys_move_between_tokens_of_other_makers),
      SAY(only_a_readable_key_moves_without_a_transport_key))
