/* Each limit is tried with the last value that it admits and the first that it refuses. */
#include "pkcs11/operation/message.h"
#include "tests/unit/pkcs11/module.h"

#define SECRET_SIZE_MIN 16 /* bytes, in the list of mechanisms */
#define SECRET_SIZE_MAX 32
#define SHA256_INFO_SIZE 19 /* DigestInfo without the hash */

static CK_SESSION_HANDLE session;
static _Atomic uint64_t bytes_max, bytes_used, objects_max, objects_used;

static void extend_mechanisms(struct fake_call *call, Craton__MechanismListReply *body)
{
	static const CK_ULONG added[][2] = {
		{ CKM_RSA_PKCS_PSS, CKF_SIGN },
		{ CKM_RSA_PKCS_OAEP, CKF_DECRYPT },
		{ CKM_SHA256_HMAC_GENERAL, CKF_SIGN },
		{ CKM_AES_CCM, CKF_ENCRYPT },
	};
	Craton__MechanismInfo **list =
		fake_alloc(call, (body->n_list + COUNT(added)) * sizeof(Craton__MechanismInfo *));

	for (size_t i = 0; i < body->n_list; i++) {
		list[i] = body->list[i];
		if (list[i]->type == CKM_SHA256_HMAC) {
			list[i]->key_size_min = SECRET_SIZE_MIN;
			list[i]->key_size_max = SECRET_SIZE_MAX;
		}
	}

	for (size_t i = 0; i < COUNT(added); i++) {
		Craton__MechanismInfo *info = list[body->n_list++] = fake_alloc(call, sizeof *info);
		craton__mechanism_info__init(info);
		info->type = added[i][0];
		info->flags = added[i][1];
	}
	body->list = list;
}

static void add_limits(void *toy, struct fake_call *call, const Craton__Request *request,
                       Craton__Reply *reply)
{
	(void)toy;
	if (reply->body_case == CRATON__REPLY__BODY_MECHANISM_LIST)
		extend_mechanisms(call, reply->mechanism_list);

	if (reply->body_case == CRATON__REPLY__BODY_CRYPT &&
	    request->crypt->mechanism->type == CKM_AES_CCM) {
		static const uint8_t zeros[32];
		size_t size = request->crypt->data.len + request->crypt->mechanism->ccm->mac_size;
		reply->crypt->data = fake_bytes(call, zeros, size);
	}

	if (reply->body_case == CRATON__REPLY__BODY_SLOT_INFO) {
		reply->slot_info->bytes_max = bytes_max;
		reply->slot_info->bytes = bytes_used;
		reply->slot_info->objects_max = objects_max;
		reply->slot_info->objects = objects_used;
	}
}

static void start(void)
{
	session = module_start();
	module.amend_reply = add_limits;
}

/* ---- quotas */

static void expect_memory(CK_ULONG total, CK_ULONG left)
{
	CK_TOKEN_INFO info;
	EXPECT(C_GetTokenInfo(SLOT, &info), CKR_OK);
	CHECK_EQUAL(info.ulTotalPublicMemory, total);
	CHECK_EQUAL(info.ulTotalPrivateMemory, total);
	CHECK_EQUAL(info.ulFreePublicMemory, left);
	CHECK_EQUAL(info.ulFreePrivateMemory, left);
}

static void token_info_shows_the_quota_as_memory(void)
{
	start();
	bytes_max = bytes_used = objects_max = objects_used = 0;
	expect_memory(CK_UNAVAILABLE_INFORMATION, CK_UNAVAILABLE_INFORMATION);

	bytes_max = UINT64_MAX;
	expect_memory(CK_UNAVAILABLE_INFORMATION - 1, CK_UNAVAILABLE_INFORMATION - 1);

	bytes_max = 1000;
	bytes_used = 1001; /* the quota was lowered */
	expect_memory(1000, 0);
	bytes_used = 999;
	expect_memory(1000, 1);

	objects_max = 5;
	objects_used = 4;
	expect_memory(1000, 1);
	objects_used = 5;
	expect_memory(1000, 0);
	module_stop();
}

/* ---- keys and parameters at C_*Init */

static CK_OBJECT_HANDLE make_secret_of(CK_ULONG size)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE length = { CKA_VALUE_LEN, &size, sizeof size };
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	EXPECT(C_GenerateKey(session, &mechanism, &length, 1, &key), CKR_OK);
	return key;
}

static CK_OBJECT_HANDLE make_rsa_of(CK_ULONG modulus_size)
{
	static CK_BYTE modulus[256] = { 0x80 };
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_KEY_TYPE type = CKK_RSA;
	CK_BBOOL yes = CK_TRUE;
	CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
		                  { CKA_KEY_TYPE, &type, sizeof type },
		                  { CKA_MODULUS, modulus, modulus_size },
		                  { CKA_SIGN, &yes, sizeof yes },
		                  { CKA_DECRYPT, &yes, sizeof yes } };

	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	EXPECT(C_CreateObject(session, wanted, COUNT(wanted), &key), CKR_OK);
	return key;
}

static CK_RV try_signing(CK_MECHANISM mechanism, CK_OBJECT_HANDLE key)
{
	CK_RV rv = C_SignInit(session, &mechanism, key);
	EXPECT(C_SessionCancel(session, CKF_SIGN), CKR_OK);
	return rv;
}

static CK_RV try_pss(CK_OBJECT_HANDLE key, CK_RSA_PKCS_MGF_TYPE mask, CK_ULONG salt_size)
{
	CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA256, mask, salt_size };
	return try_signing((CK_MECHANISM){ CKM_RSA_PKCS_PSS, &pss, sizeof pss }, key);
}

static CK_RV try_oaep(CK_OBJECT_HANDLE key, CK_MECHANISM_TYPE hash, CK_RSA_PKCS_MGF_TYPE mask,
                      const char *label)
{
	CK_RSA_PKCS_OAEP_PARAMS oaep = { hash, mask, CKZ_DATA_SPECIFIED, BYTES(label),
		                         label ? strlen(label) : 0 };
	CK_RV rv = C_DecryptInit(session, &(CK_MECHANISM){ CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep },
	                         key);
	EXPECT(C_SessionCancel(session, CKF_DECRYPT), CKR_OK);
	return rv;
}

static void token_is_consulted_only_about_a_key_size_outside_its_range(void)
{
	start();
	CK_MECHANISM hmac = { CKM_SHA256_HMAC, NULL, 0 };
	module.toy.trial_rv = CKR_KEY_SIZE_RANGE;
	EXPECT(try_signing(hmac, make_secret_of(SECRET_SIZE_MIN - 1)), CKR_KEY_SIZE_RANGE);
	EXPECT(try_signing(hmac, make_secret_of(SECRET_SIZE_MIN)), CKR_OK);
	EXPECT(try_signing(hmac, make_secret_of(SECRET_SIZE_MAX)), CKR_OK);
	EXPECT(try_signing(hmac, make_secret_of(SECRET_SIZE_MAX + 1)), CKR_KEY_SIZE_RANGE);
	module_stop();
}

/* RFC 8017: 9.2, 9.1.1 and 7.1.1. */
static void modulus_must_hold_the_hash_and_the_padding(void)
{
	start();
	CK_MECHANISM pkcs1 = { CKM_SHA256_RSA_PKCS, NULL, 0 };
	CK_ULONG least = SHA256_INFO_SIZE + SHA256_SIZE + 11;
	EXPECT(try_signing(pkcs1, make_rsa_of(least)), CKR_OK);
	EXPECT(try_signing(pkcs1, make_rsa_of(least - 1)), CKR_KEY_SIZE_RANGE);

	least = SHA256_SIZE + 2;
	EXPECT(try_pss(make_rsa_of(least), CKG_MGF1_SHA256, 0), CKR_OK);
	EXPECT(try_pss(make_rsa_of(least - 1), CKG_MGF1_SHA256, 0), CKR_KEY_SIZE_RANGE);
	EXPECT(try_pss(make_rsa_of(least + 20), CKG_MGF1_SHA256, 20), CKR_OK);
	EXPECT(try_pss(make_rsa_of(least + 20), CKG_MGF1_SHA256, 21), CKR_MECHANISM_PARAM_INVALID);

	least = 2 * SHA256_SIZE + 2;
	EXPECT(try_oaep(make_rsa_of(least), CKM_SHA256, CKG_MGF1_SHA256, NULL), CKR_OK);
	EXPECT(try_oaep(make_rsa_of(least - 1), CKM_SHA256, CKG_MGF1_SHA256, NULL),
	       CKR_KEY_SIZE_RANGE);
	module_stop();
}

static void acceptance_of_one_rsa_parameter_does_not_cover_another(void)
{
	start();
	CK_OBJECT_HANDLE key = make_rsa_of(256);
	EXPECT(try_pss(key, CKG_MGF1_SHA1, 20), CKR_OK);
	EXPECT(try_oaep(key, CKM_SHA256, CKG_MGF1_SHA256, NULL), CKR_OK);

	const CK_RV refusal = CKR_MECHANISM_PARAM_INVALID;
	module.toy.trial_rv = refusal;
	EXPECT(try_pss(key, CKG_MGF1_SHA256, 32), CKR_OK); /* every token takes it */
	EXPECT(try_pss(key, CKG_MGF1_SHA1, 20), CKR_OK);
	EXPECT(try_pss(key, CKG_MGF1_SHA1, 21), refusal);
	EXPECT(try_pss(key, CKG_MGF1_SHA512, 20), refusal);

	EXPECT(try_oaep(key, CKM_SHA_1, CKG_MGF1_SHA1, NULL), CKR_OK); /* every token takes it */
	EXPECT(try_oaep(key, CKM_SHA256, CKG_MGF1_SHA256, NULL), CKR_OK);
	EXPECT(try_oaep(key, CKM_SHA256, CKG_MGF1_SHA256, "label"), refusal);
	EXPECT(try_oaep(key, CKM_SHA256, CKG_MGF1_SHA1, NULL), refusal);
	EXPECT(try_oaep(key, CKM_SHA_1, CKG_MGF1_SHA256, NULL), refusal);
	EXPECT(try_oaep(key, CKM_SHA_1, CKG_MGF1_SHA1, "label"), refusal);
	module_stop();
}

static void general_mac_is_at_most_as_long_as_its_hash(void)
{
	start();
	CK_OBJECT_HANDLE key = make_secret_of(SECRET_SIZE_MAX);
	CK_ULONG size = SHA256_SIZE;
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC_GENERAL, &size, sizeof size };
	EXPECT(try_signing(mechanism, key), CKR_OK);
	size++;
	EXPECT(try_signing(mechanism, key), CKR_MECHANISM_PARAM_INVALID);
	module_stop();
}

/* ---- parameters of messages */

static CK_BYTE iv[MESSAGE_IV_SIZE_MAX + 1], tag[17];

static CK_RV read_gcm(CK_ULONG iv_size, CK_ULONG fixed_bits, CK_ULONG tag_bits)
{
	CK_GCM_MESSAGE_PARAMS gcm = { iv, iv_size, fixed_bits, CKG_NO_GENERATE, tag, tag_bits };
	struct message_parameter parsed;
	return message_parameter_read(CKM_AES_GCM, &gcm, sizeof gcm, &parsed);
}

static void iv_and_tag_of_a_message_are_bounded(void)
{
	EXPECT(read_gcm(0, 0, 128), CKR_MECHANISM_PARAM_INVALID);
	EXPECT(read_gcm(1, 8, 128), CKR_OK);
	EXPECT(read_gcm(1, 9, 128), CKR_MECHANISM_PARAM_INVALID);
	EXPECT(read_gcm(1, 8, 136), CKR_MECHANISM_PARAM_INVALID);
	EXPECT(read_gcm(MESSAGE_IV_SIZE_MAX, 0, 128), CKR_OK);
	EXPECT(read_gcm(MESSAGE_IV_SIZE_MAX + 1, 0, 128), CKR_MECHANISM_PARAM_INVALID);
}

static void chacha_nonce_is_measured_in_bits_from_64_on(void)
{
	static const CK_ULONG sizes[][2] = { { 8, 8 }, { 24, 24 }, { 64, 8 }, { 96, 12 } };
	for (size_t i = 0; i < COUNT(sizes); i++) {
		CK_SALSA20_CHACHA20_POLY1305_MSG_PARAMS chacha = { iv, sizes[i][0], tag };
		struct message_parameter parsed;
		EXPECT(message_parameter_read(CKM_CHACHA20_POLY1305, &chacha, sizeof chacha,
		                              &parsed),
		       CKR_OK);
		CHECK_EQUAL(parsed.iv_size, sizes[i][1]);
		CHECK_EQUAL(parsed.tag_size, 16);
	}
}

static void ccm_message_must_have_its_declared_length(void)
{
	start();
	CK_OBJECT_HANDLE key = make_aes(session, true, "key");
	EXPECT(C_MessageEncryptInit(session, &(CK_MECHANISM){ CKM_AES_CCM, NULL, 0 }, key), CKR_OK);

	CK_CCM_MESSAGE_PARAMS ccm = {
		.ulDataLen = 8, .pNonce = iv, .ulNonceLen = 12, .pMAC = tag, .ulMACLen = 16
	};
	CK_BYTE data[9] = { 0 };
	for (CK_ULONG size = 7; size <= sizeof data; size++)
		EXPECT(C_EncryptMessage(session, &ccm, sizeof ccm, NULL, 0, data, size, data,
		                        &(CK_ULONG){ sizeof data }),
		       size == ccm.ulDataLen ? CKR_OK : CKR_MECHANISM_PARAM_INVALID);
	module_stop();
}

TESTS("pkcs11 limits", SAY(token_info_shows_the_quota_as_memory),
      SAY(token_is_consulted_only_about_a_key_size_outside_its_range),
      SAY(modulus_must_hold_the_hash_and_the_padding),
      SAY(acceptance_of_one_rsa_parameter_does_not_cover_another),
      SAY(general_mac_is_at_most_as_long_as_its_hash), SAY(iv_and_tag_of_a_message_are_bounded),
      SAY(chacha_nonce_is_measured_in_bits_from_64_on),
      SAY(ccm_message_must_have_its_declared_length))
