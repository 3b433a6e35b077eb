/* The standard's codes for wrong inputs. */
#include "node/rules/input.h"
#include "tests/check.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include <string.h>

#define MODULUS_SIZE 128

static Craton__Mechanism wire;
static uint8_t data[256];

static struct key_call make_call(CK_FLAGS use, CK_MECHANISM_TYPE type, size_t size)
{
	craton__mechanism__init(&wire);
	wire.type = type;
	memset(data, 1, sizeof data);
	return (struct key_call){
		.use = use, .row = mechanism_find(type), .wire = &wire, .data = { data, size }
	};
}

static void lengths_that_no_cipher_gives_are_out_of_range(void)
{
	static const struct {
		CK_FLAGS use;
		CK_MECHANISM_TYPE type;
		size_t size;
		CK_RV rv;
	} rows[] = {
		{ CKF_ENCRYPT, CKM_AES_ECB, 17, CKR_DATA_LEN_RANGE },
		{ CKF_DECRYPT, CKM_AES_CBC, 8, CKR_ENCRYPTED_DATA_LEN_RANGE },
		{ CKF_DECRYPT, CKM_DES3_CBC, 8, CKR_OK },
		{ CKF_DECRYPT, CKM_AES_CBC, 0, CKR_OK },
		{ CKF_ENCRYPT, CKM_AES_CBC_PAD, 0, CKR_OK },
		{ CKF_DECRYPT, CKM_AES_CBC_PAD, 0, CKR_ENCRYPTED_DATA_LEN_RANGE },
		{ CKF_UNWRAP, CKM_AES_CBC_PAD, 24, CKR_WRAPPED_KEY_LEN_RANGE },
		{ CKF_UNWRAP, CKM_AES_KEY_WRAP, 16, CKR_WRAPPED_KEY_LEN_RANGE },
		{ CKF_UNWRAP, CKM_AES_KEY_WRAP, 24, CKR_OK },
		{ CKF_UNWRAP, CKM_AES_KEY_WRAP_KWP, 16, CKR_OK },
		{ CKF_UNWRAP, CKM_AES_KEY_WRAP_KWP, 25, CKR_WRAPPED_KEY_LEN_RANGE },
		{ CKF_DECRYPT, CKM_SEED_CBC, 33, CKR_ENCRYPTED_DATA_LEN_RANGE },
		{ CKF_UNWRAP, CKM_CAMELLIA_CBC_PAD, 24, CKR_WRAPPED_KEY_LEN_RANGE },
		{ CKF_DECRYPT, CKM_VENDOR_DEFINED, 1, CKR_OK },
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct key_call call = make_call(rows[i].use, rows[i].type, rows[i].size);
		CHECK_EQUAL(input_check(&call), rows[i].rv);
		call.is_unfinished = true;
		CHECK_EQUAL(input_check(&call), CKR_OK);
	}
}

static CK_RV check_shared_secret(const char *curve, uint64_t wanted_size)
{
	Craton__EcdhParameter ecdh = CRATON__ECDH_PARAMETER__INIT;
	struct key_call call = make_call(CKF_DERIVE, CKM_ECDH1_DERIVE, 0);
	ecdh.kdf = CKD_NULL;
	wire.parameter_case = CRATON__MECHANISM__PARAMETER_ECDH;
	wire.ecdh = &ecdh;
	CHECK_EQUAL(attribute_list_set(&call.key, CKA_EC_PARAMS, curve, strlen(curve)), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&call.other, CKA_VALUE_LEN, wanted_size), ERR_OK);
	CK_RV rv = input_check(&call);
	wire.ecdh = NULL;
	attribute_list_finish(&call.key);
	attribute_list_finish(&call.other);
	return rv;
}

static void key_is_no_longer_than_the_shared_secret(void)
{
	static const char x25519[] = "\x06\x03\x2b\x65\x6e", x448[] = "\x06\x03\x2b\x65\x6f";
	CHECK_EQUAL(check_shared_secret(x25519, 32), CKR_OK);
	CHECK_EQUAL(check_shared_secret(x25519, 33), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(check_shared_secret(x448, 56), CKR_OK);
	CHECK_EQUAL(check_shared_secret(x448, 57), CKR_TEMPLATE_INCONSISTENT);
}

static CK_RV check_encrypted_data(CK_MECHANISM_TYPE type, size_t size, uint64_t wanted_size)
{
	Craton__EncryptDataParameter chained = CRATON__ENCRYPT_DATA_PARAMETER__INIT;
	struct key_call call = make_call(CKF_DERIVE, type, 0);
	chained.data = (ProtobufCBinaryData){ size, data };
	wire.parameter_case = call.row.form->kind == FORM_STRING
	                              ? CRATON__MECHANISM__PARAMETER_RAW
	                              : CRATON__MECHANISM__PARAMETER_ENCRYPT_DATA;
	if (call.row.form->kind == FORM_STRING)
		wire.raw = chained.data;
	else
		wire.encrypt_data = &chained;
	CHECK_EQUAL(attribute_list_set_ulong(&call.other, CKA_VALUE_LEN, wanted_size), ERR_OK);
	CK_RV rv = input_check(&call);
	wire.raw = (ProtobufCBinaryData){ 0, NULL };
	attribute_list_finish(&call.other);
	return rv;
}

static void encrypted_data_has_whole_blocks_and_fills_the_key(void)
{
	static const struct {
		CK_MECHANISM_TYPE type;
		size_t block_size;
	} rows[] = {
		{ CKM_AES_ECB_ENCRYPT_DATA, 16 },      { CKM_AES_CBC_ENCRYPT_DATA, 16 },
		{ CKM_DES3_ECB_ENCRYPT_DATA, 8 },      { CKM_DES_CBC_ENCRYPT_DATA, 8 },
		{ CKM_CAMELLIA_ECB_ENCRYPT_DATA, 16 }, { CKM_SEED_CBC_ENCRYPT_DATA, 16 },
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		size_t block_size = rows[i].block_size;
		CHECK_EQUAL(check_encrypted_data(rows[i].type, block_size, block_size), CKR_OK);
		CHECK_EQUAL(check_encrypted_data(rows[i].type, block_size, block_size + 1),
		            CKR_DATA_LEN_RANGE);
		CHECK_EQUAL(check_encrypted_data(rows[i].type, 0, 1), CKR_DATA_LEN_RANGE);
		CHECK_EQUAL(check_encrypted_data(rows[i].type, block_size / 2, block_size),
		            CKR_MECHANISM_PARAM_INVALID);
	}
}

static CK_RV check_counter(uint64_t bits, uint8_t last_byte, size_t size)
{
	uint8_t block[16];
	Craton__CtrParameter ctr = CRATON__CTR_PARAMETER__INIT;
	struct key_call call = make_call(CKF_ENCRYPT, CKM_AES_CTR, size);
	memset(block, 0xff, sizeof block);
	block[0] = 0;
	block[15] = last_byte;
	ctr.counter_bits = bits;
	ctr.block = (ProtobufCBinaryData){ sizeof block, block };
	wire.parameter_case = CRATON__MECHANISM__PARAMETER_CTR;
	wire.ctr = &ctr;
	return input_check(&call);
}

static void counter_must_not_wrap_around(void)
{
	CHECK_EQUAL(check_counter(8, 0xff, 16), CKR_OK);
	CHECK_EQUAL(check_counter(8, 0xff, 17), CKR_DATA_LEN_RANGE);
	CHECK_EQUAL(check_counter(120, 0xfd, 48), CKR_OK);
	CHECK_EQUAL(check_counter(120, 0xfd, 49), CKR_DATA_LEN_RANGE);
	CHECK_EQUAL(check_counter(121, 0xfd, 49), CKR_OK);
}

static CK_RV check_rsa(CK_FLAGS use, CK_MECHANISM_TYPE type, size_t size, uint8_t first_byte)
{
	uint8_t modulus[MODULUS_SIZE] = { 0xc0 };
	struct key_call call = make_call(use, type, size);
	CHECK_EQUAL(attribute_list_set(&call.key, CKA_MODULUS, modulus, sizeof modulus), ERR_OK);
	data[0] = first_byte;
	call.signature = call.data;
	CK_RV rv = input_check(&call);
	attribute_list_finish(&call.key);
	return rv;
}

static void rsa_input_must_fit_the_modulus(void)
{
	CHECK_EQUAL(check_rsa(CKF_VERIFY, CKM_RSA_PKCS, MODULUS_SIZE, 0xbf), CKR_OK);
	CHECK_EQUAL(check_rsa(CKF_VERIFY, CKM_RSA_PKCS, MODULUS_SIZE, 0xc0), CKR_SIGNATURE_INVALID);
	CHECK_EQUAL(check_rsa(CKF_VERIFY_RECOVER, CKM_RSA_PKCS, MODULUS_SIZE - 1, 1),
	            CKR_SIGNATURE_LEN_RANGE);
	CHECK_EQUAL(check_rsa(CKF_DECRYPT, CKM_RSA_PKCS, MODULUS_SIZE, 0xff),
	            CKR_ENCRYPTED_DATA_INVALID);
	CHECK_EQUAL(check_rsa(CKF_DECRYPT, CKM_RSA_PKCS, MODULUS_SIZE + 1, 0),
	            CKR_ENCRYPTED_DATA_LEN_RANGE);
	CHECK_EQUAL(check_rsa(CKF_UNWRAP, CKM_RSA_PKCS, MODULUS_SIZE - 1, 0),
	            CKR_WRAPPED_KEY_INVALID);
	CHECK_EQUAL(check_rsa(CKF_ENCRYPT, CKM_RSA_PKCS, MODULUS_SIZE - 11, 0xff), CKR_OK);
	CHECK_EQUAL(check_rsa(CKF_ENCRYPT, CKM_RSA_PKCS, MODULUS_SIZE - 10, 0), CKR_DATA_LEN_RANGE);
	CHECK_EQUAL(check_rsa(CKF_SIGN, CKM_RSA_X_509, MODULUS_SIZE, 0xff), CKR_DATA_INVALID);
	CHECK_EQUAL(check_rsa(CKF_SIGN, CKM_SHA256_RSA_PKCS, 200, 0xff), CKR_OK);
}

/* Otherwise the code would tell a valid padding around a wrong key from an invalid padding. */
static void failures_of_unwrapping_have_one_code(void)
{
	static const CK_RV codes[] = { CKR_ENCRYPTED_DATA_INVALID, CKR_KEY_SIZE_RANGE,
		                       CKR_DATA_LEN_RANGE, CKR_WRAPPED_KEY_LEN_RANGE,
		                       CKR_ARGUMENTS_BAD };
	struct key_call call = make_call(CKF_UNWRAP, CKM_RSA_PKCS, MODULUS_SIZE);
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		CHECK_EQUAL(input_fold_code(&call, codes[i]), CKR_WRAPPED_KEY_INVALID);
	CHECK_EQUAL(input_fold_code(&call, CKR_DEVICE_ERROR), CKR_DEVICE_ERROR);
}

static void cipher_without_redundancy_has_no_verdict(void)
{
	struct key_call call = make_call(CKF_DECRYPT, CKM_AES_CBC, 16);
	CHECK_EQUAL(input_get_verdict(&call), CKR_OK);
	call = make_call(CKF_DECRYPT, CKM_AES_CBC_PAD, 16);
	CHECK_EQUAL(input_get_verdict(&call), CKR_ENCRYPTED_DATA_INVALID);
	call.is_unfinished = true;
	CHECK_EQUAL(input_get_verdict(&call), CKR_OK);
}

static void inputs_that_tokens_cannot_undo_are_named(void)
{
	Craton__GcmParameter gcm = CRATON__GCM_PARAMETER__INIT;
	struct key_call call = make_call(CKF_SIGN, CKM_DES3_MAC, 0);
	CHECK_EQUAL(input_check_undefined(&call), CKR_DATA_LEN_RANGE);
	call.is_unfinished = true;
	CHECK_EQUAL(input_check_undefined(&call), CKR_OK);
	call = make_call(CKF_SIGN, CKM_AES_CMAC, 0);
	CHECK_EQUAL(input_check_undefined(&call), CKR_OK);
	call = make_call(CKF_ENCRYPT, CKM_AES_KEY_WRAP_KWP, 0);
	CHECK_EQUAL(input_check_undefined(&call), CKR_DATA_LEN_RANGE);
	call = make_call(CKF_SIGN_RECOVER, CKM_RSA_PKCS, 0);
	CHECK_EQUAL(input_check_undefined(&call), CKR_DATA_LEN_RANGE);
	call = make_call(CKF_ENCRYPT, CKM_AES_GCM, 16);
	wire.parameter_case = CRATON__MECHANISM__PARAMETER_GCM;
	wire.gcm = &gcm;
	CHECK_EQUAL(input_check_undefined(&call), CKR_MECHANISM_PARAM_INVALID);
	gcm.tag_bits = 96;
	CHECK_EQUAL(input_check_undefined(&call), CKR_OK);
}

static void parameter_set_fixes_the_lengths(void)
{
	Craton__SignContextParameter parameter = CRATON__SIGN_CONTEXT_PARAMETER__INIT;
	struct key_call call = make_call(CKF_VERIFY, CKM_ML_DSA, 0);
	CHECK_EQUAL(attribute_list_set_ulong(&call.key, CKA_KEY_TYPE, CKK_ML_DSA), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&call.key, CKA_PARAMETER_SET, CKP_ML_DSA_65), ERR_OK);
	for (call.signature.size = 3308; call.signature.size <= 3310; call.signature.size++)
		CHECK_EQUAL(input_check(&call),
		            call.signature.size == 3309 ? CKR_OK : CKR_SIGNATURE_LEN_RANGE);
	call.use = CKF_SIGN;
	call.row = mechanism_find(wire.type = CKM_HASH_ML_DSA);
	parameter.hash = CKM_SHA256;
	wire.parameter_case = CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT;
	wire.sign_context = &parameter;
	for (call.data.size = 31; call.data.size <= 33; call.data.size++)
		CHECK_EQUAL(input_check(&call), call.data.size == 32 ? CKR_OK : CKR_DATA_LEN_RANGE);
	attribute_list_finish(&call.key);
}

TESTS("node input", SAY(parameter_set_fixes_the_lengths),
      SAY(encrypted_data_has_whole_blocks_and_fills_the_key),
      SAY(lengths_that_no_cipher_gives_are_out_of_range),
      SAY(key_is_no_longer_than_the_shared_secret), SAY(counter_must_not_wrap_around),
      SAY(rsa_input_must_fit_the_modulus), SAY(failures_of_unwrapping_have_one_code),
      SAY(cipher_without_redundancy_has_no_verdict), SAY(inputs_that_tokens_cannot_undo_are_named))
