/* A member's result has a length that the request does not allow. The call fails, and writes
 * nothing beyond the application's buffer. */
#include "pkcs11/operation/parts.h"
#include "pkcs11/session/login.h"
#include "tests/unit/pkcs11/module.h"

#define SHORT_SIZE 32
#define LONG_SIZE (PIECE_SIZE_MAX + 32) /* too long for one request */
#define TAG_SIZE 16
#define GUARD 0xee

static CK_BYTE iv[16], tag[TAG_SIZE], in[LONG_SIZE], out[LONG_SIZE + 64];
static CK_GCM_PARAMS gcm_parameter = { iv, 12, 96, NULL, 0, 8 * TAG_SIZE };
static CK_GCM_MESSAGE_PARAMS message_parameter = { iv, 12, 0, CKG_NO_GENERATE, tag, 8 * TAG_SIZE };
static CK_MECHANISM gcm = { CKM_AES_GCM, &gcm_parameter, sizeof gcm_parameter };
static CK_MECHANISM cbc = { CKM_AES_CBC, iv, sizeof iv };
static CK_MECHANISM cbc_pad = { CKM_AES_CBC_PAD, iv, sizeof iv };

static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE key;

/* The bytes that the member adds to each result, or takes away. */
static atomic_int excess;
static atomic_ulong only_mechanism; /* if not 0, other results stay as they are */
static atomic_ulong full_size;      /* if not 0, it replaces the size of the toy's result */

static ProtobufCBinaryData *find_result(const Craton__Request *request, Craton__Reply *reply)
{
	if (reply->body_case == CRATON__REPLY__BODY_RANDOM)
		return &reply->random->data;
	if (reply->body_case == CRATON__REPLY__BODY_LOGIN)
		return &reply->login->ticket;
	if (reply->body_case != CRATON__REPLY__BODY_CRYPT)
		return NULL;
	if (request->body_case == CRATON__REQUEST__BODY_WRAP_KEY)
		return &reply->crypt->data;

	const Craton__Crypt *crypt = request->crypt;
	if (crypt->stage == CRATON__CRYPT_STAGE__LAST)
		return &reply->crypt->data;
	if (crypt->stage != CRATON__CRYPT_STAGE__WHOLE)
		return NULL;
	return !only_mechanism || crypt->mechanism->type == only_mechanism ? &reply->crypt->data
	                                                                   : NULL;
}

static void resize_result(void *toy, struct fake_call *call, const Craton__Request *request,
                          Craton__Reply *reply)
{
	(void)toy;
	ProtobufCBinaryData *result = find_result(request, reply);
	if (!result)
		return;

	size_t size = (size_t)((long)(full_size ? full_size : result->len) + excess);
	uint8_t *data = memset(fake_alloc(call, size + 1), 0, size + 1);
	if (result->len)
		memcpy(data, result->data, size < result->len ? size : result->len);
	*result = (ProtobufCBinaryData){ size, data };
}

static void start(void)
{
	session = module_start();
	key = make_aes(session, true, "key");
	excess = 0;
	only_mechanism = full_size = 0;
	module.amend_reply = resize_result;
}

/* Makes the call with an output buffer of exactly `size` bytes. */
static CK_RV call_with_excess(CK_RV (*function)(CK_ULONG size), CK_ULONG size, int bytes)
{
	excess = bytes;
	out[size] = GUARD;
	CK_RV rv = function(size);
	CHECK_EQUAL(out[size], GUARD);
	return rv;
}

static void expect_longer_refused(CK_RV (*function)(CK_ULONG size), CK_ULONG size)
{
	EXPECT(call_with_excess(function, size, 1), CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(function, size, 0), CKR_OK);
}

static void expect_other_lengths_refused(CK_RV (*function)(CK_ULONG size), CK_ULONG size)
{
	EXPECT(call_with_excess(function, size, -1), CKR_DEVICE_ERROR);
	expect_longer_refused(function, size);
}

static CK_RV generate_random(CK_ULONG size)
{
	return C_GenerateRandom(session, out, size);
}

static void random_bytes_of_another_length_are_refused(void)
{
	start();
	expect_other_lengths_refused(generate_random, SHORT_SIZE);
	module_stop();
}

/* ---- ciphers */

static CK_RV encrypt_cbc_in_parts(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &cbc, key), CKR_OK);
	CK_RV rv = C_EncryptUpdate(session, in, size, out, &size);
	return rv == CKR_OK ? C_EncryptFinal(session, out + size, &(CK_ULONG){ 0 }) : rv;
}

static CK_RV encrypt_cbc_pad(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &cbc_pad, key), CKR_OK);
	return C_Encrypt(session, in, size - 1, out, &size);
}

static void piece_of_another_length_is_refused(void)
{
	start();
	expect_other_lengths_refused(encrypt_cbc_in_parts, SHORT_SIZE);

	only_mechanism = CKM_AES_CBC_PAD; /* the last piece */
	expect_other_lengths_refused(encrypt_cbc_pad, LONG_SIZE);
	module_stop();
}

static CK_RV encrypt_gcm(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &gcm, key), CKR_OK);
	return C_Encrypt(session, in, size - TAG_SIZE, out, &size);
}

static CK_RV encrypt_gcm_in_parts(CK_ULONG size)
{
	CK_ULONG first = size;
	EXPECT(C_EncryptInit(session, &gcm, key), CKR_OK);
	EXPECT(C_EncryptUpdate(session, in, size - TAG_SIZE, out, &first), CKR_OK);
	return C_EncryptFinal(session, out + first, &(CK_ULONG){ size - first });
}

static void multipart_result_of_another_length_is_refused(void)
{
	start();
	expect_other_lengths_refused(encrypt_gcm, LONG_SIZE);
	expect_other_lengths_refused(encrypt_gcm_in_parts, SHORT_SIZE + TAG_SIZE);
	module_stop();
}

static CK_RV encrypt_cbc(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &cbc, key), CKR_OK);
	return C_Encrypt(session, in, size, out, &size);
}

static CK_RV encrypt_only_padding(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &cbc_pad, key), CKR_OK);
	return C_EncryptFinal(session, out, &size);
}

static CK_RV sign_hmac(CK_ULONG size)
{
	EXPECT(C_SignInit(session, &(CK_MECHANISM){ CKM_SHA256_HMAC, NULL, 0 }, key), CKR_OK);
	return C_Sign(session, in, SHORT_SIZE, out, &size);
}

static void expect_shorter_refused(CK_RV (*function)(CK_ULONG size), CK_ULONG size)
{
	EXPECT(call_with_excess(function, size, -1), CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(function, size, 0), CKR_OK);
}

static void truncated_ciphertext_or_mac_is_refused(void)
{
	start();
	expect_shorter_refused(encrypt_cbc, SHORT_SIZE);
	expect_shorter_refused(encrypt_cbc_pad, SHORT_SIZE);
	expect_shorter_refused(encrypt_only_padding, sizeof iv);
	expect_shorter_refused(encrypt_gcm, SHORT_SIZE + TAG_SIZE);

	CK_MECHANISM generation = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	EXPECT(C_GenerateKey(session, &generation, NULL, 0, &key), CKR_OK);
	expect_shorter_refused(sign_hmac, 32);
	module_stop();
}

/* ---- a token that ignores the tag length */

#define SHORT_TAG_SIZE 12

static CK_GCM_PARAMS short_tag_parameter = { iv, 12, 96, NULL, 0, 8 * SHORT_TAG_SIZE };
static CK_MECHANISM short_tag_gcm = { CKM_AES_GCM, &short_tag_parameter,
	                              sizeof short_tag_parameter };
static CK_BYTE sealed[LONG_SIZE + SHORT_TAG_SIZE];

static CK_RV encrypt_with_short_tag(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &short_tag_gcm, key), CKR_OK);
	return C_Encrypt(session, in, size - SHORT_TAG_SIZE, sealed, &size);
}

static CK_RV decrypt_with_short_tag(CK_ULONG size)
{
	EXPECT(C_DecryptInit(session, &short_tag_gcm, key), CKR_OK);
	return C_Decrypt(session, sealed, size + SHORT_TAG_SIZE, out, &size);
}

static CK_RV decrypt_with_short_tag_in_parts(CK_ULONG size)
{
	CK_ULONG first = size;
	EXPECT(C_DecryptInit(session, &short_tag_gcm, key), CKR_OK);
	EXPECT(C_DecryptUpdate(session, sealed, size + SHORT_TAG_SIZE, out, &first), CKR_OK);
	return C_DecryptFinal(session, out + first, &(CK_ULONG){ size - first });
}

static void expect_only_full_tag_allowed(CK_RV (*decrypt)(CK_ULONG size), CK_ULONG size)
{
	const int missing = SHORT_TAG_SIZE - TAG_SIZE;
	EXPECT(call_with_excess(encrypt_with_short_tag, size + SHORT_TAG_SIZE, missing),
	       CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(encrypt_with_short_tag, size + SHORT_TAG_SIZE, 0), CKR_OK);

	EXPECT(call_with_excess(decrypt, size, missing), CKR_OK);
	EXPECT(call_with_excess(decrypt, size, missing + 1), CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(decrypt, size, missing - 1), CKR_DEVICE_ERROR);
}

static void old_ciphertext_with_a_full_tag_opens(void)
{
	start();
	expect_only_full_tag_allowed(decrypt_with_short_tag, SHORT_SIZE);
	expect_only_full_tag_allowed(decrypt_with_short_tag, LONG_SIZE);
	expect_only_full_tag_allowed(decrypt_with_short_tag_in_parts, SHORT_SIZE);
	module_stop();
}

/* ---- numbers */

static CK_RV sign_ecdsa(CK_ULONG size)
{
	EXPECT(C_SignInit(session, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 }, key), CKR_OK);
	return C_Sign(session, in, SHORT_SIZE, out, &size);
}

static CK_RV encrypt_rsa(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &(CK_MECHANISM){ CKM_RSA_PKCS, NULL, 0 }, key), CKR_OK);
	return C_Encrypt(session, in, SHORT_SIZE, out, &size);
}

static CK_RV encrypt_raw_rsa(CK_ULONG size)
{
	EXPECT(C_EncryptInit(session, &(CK_MECHANISM){ CKM_RSA_X_509, NULL, 0 }, key), CKR_OK);
	return C_Encrypt(session, in, SHORT_SIZE, out, &size);
}

static void number_may_be_only_a_little_short(void)
{
	CK_OBJECT_HANDLE other_half;
	start();
	make_ec(session, true, &other_half, &key);
	full_size = 64;
	EXPECT(call_with_excess(sign_ecdsa, 64, -1), CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(sign_ecdsa, 64, -16), CKR_OK);
	EXPECT(call_with_excess(sign_ecdsa, 64, -18), CKR_DEVICE_ERROR);

	make_rsa(session, &key, &other_half);
	full_size = 256;
	EXPECT(call_with_excess(encrypt_rsa, 256, -16), CKR_OK);
	EXPECT(call_with_excess(encrypt_rsa, 256, -17), CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(encrypt_raw_rsa, 256, -17), CKR_OK);
	module_stop();
}

/* ---- messages */

static CK_RV encrypt_message(CK_ULONG size)
{
	return C_EncryptMessage(session, &message_parameter, sizeof message_parameter, NULL, 0, in,
	                        size, out, &size);
}

static CK_RV decrypt_message(CK_ULONG size)
{
	return C_DecryptMessage(session, &message_parameter, sizeof message_parameter, NULL, 0,
	                        out + 2 * size, size, out, &size);
}

static void message_of_another_length_is_refused(void)
{
	start();
	CK_MECHANISM mechanism = { CKM_AES_GCM, NULL, 0 };
	EXPECT(C_MessageEncryptInit(session, &mechanism, key), CKR_OK);
	expect_other_lengths_refused(encrypt_message, SHORT_SIZE);

	memcpy(&out[2UL * SHORT_SIZE], out, SHORT_SIZE);
	EXPECT(C_MessageDecryptInit(session, &mechanism, key), CKR_OK);
	expect_other_lengths_refused(decrypt_message, SHORT_SIZE);
	module_stop();
}

/* ---- results whose length only the member knows */

static CK_RV wrap_with_tag(CK_ULONG size)
{
	CK_MECHANISM mechanism = { CKM_AES_GCM, &message_parameter, sizeof message_parameter };
	return C_WrapKeyAuthenticated(session, &mechanism, key, key, NULL, 0, out, &size);
}

static void wrapped_key_must_contain_its_tag(void)
{
	start();
	EXPECT(call_with_excess(wrap_with_tag, 0, TAG_SIZE - 1 - TOY_WRAPPED_SIZE),
	       CKR_DEVICE_ERROR);
	EXPECT(call_with_excess(wrap_with_tag, 0, TAG_SIZE - TOY_WRAPPED_SIZE), CKR_OK);
	module_stop();
}

static CK_RV log_in_with_ticket_of(int size)
{
	const int toy_ticket_size = 2;
	excess = size - toy_ticket_size;
	return login(session, CKU_USER, TOY_PIN);
}

static void empty_or_oversized_ticket_is_refused(void)
{
	start();
	EXPECT(C_Logout(session), CKR_OK);
	EXPECT(log_in_with_ticket_of(0), CKR_DEVICE_ERROR);
	EXPECT(log_in_with_ticket_of(TICKET_SIZE_MAX + 1), CKR_DEVICE_ERROR);
	EXPECT(log_in_with_ticket_of(TICKET_SIZE_MAX), CKR_OK);
	module_stop();
}

TESTS("pkcs11 wrong_length", SAY(old_ciphertext_with_a_full_tag_opens),
      SAY(random_bytes_of_another_length_are_refused), SAY(piece_of_another_length_is_refused),
      SAY(multipart_result_of_another_length_is_refused),
      SAY(truncated_ciphertext_or_mac_is_refused), SAY(number_may_be_only_a_little_short),
      SAY(message_of_another_length_is_refused), SAY(wrapped_key_must_contain_its_tag),
      SAY(empty_or_oversized_ticket_is_refused))
