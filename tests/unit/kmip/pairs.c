/* Key pairs, signatures and RSA ciphers over the fake slot. tests/system/kmip/part_pairs.py
 * compares their results with another library. */
#include "tests/unit/kmip/client.h"
#include "common/base/array.h"
#include "common/cryptoki/key/kmip_head.h"
#include <stdarg.h>

#define RSA "[Cryptographic Algorithm]=4 [Cryptographic Length]=1024 "
#define EC "[Cryptographic Algorithm]=26 [Cryptographic Length]=256 "
#define COMMON(attributes) "COMMON_TEMPLATE_ATTRIBUTE{" attributes "}"
#define PRIVATE(attributes) " PRIVATE_KEY_TEMPLATE_ATTRIBUTE{" attributes "}"
#define PUBLIC(attributes) " PUBLIC_KEY_TEMPLATE_ATTRIBUTE{" attributes "}"
#define WITH(parameters) "PARAMETERS{" parameters "} DATA=a"
#define SHA256 "HASHING_ALGORITHM=6 "
#define PSS SHA256 "PADDING_METHOD=10 "
#define OAEP SHA256 "PADDING_METHOD=2 "
#define OAEP_SHA1 "HASHING_ALGORITHM=4 PADDING_METHOD=2 "
#define SCALAR VALUE_A VALUE_B

/* An ECPrivateKey on P-256 without its public point, which OpenSSL would add. */
#define BARE_EC_KEY "01%02%01%01%04_" SCALAR "%a0%0a%06%08*%86H%ce=%03%01%07"

#define GIVEN_PRIVATE(attributes, format, material) \
	"OBJECT_TYPE=4 TEMPLATE_ATTRIBUTE{" attributes \
	"} PRIVATE_KEY{KEY_BLOCK{KEY_FORMAT=" #format " KEY_VALUE{KEY_MATERIAL" material "}}}"

#define CHECK_HAS(operation, id, fields, expected) \
	client_check_has(send_about(OPERATION_##operation, id, "%s", fields), expected)
#define CHECK_REFUSED(operation, id, fields, reason) \
	CU_ASSERT_STRING_EQUAL(send_about(OPERATION_##operation, id, "%s", fields), \
	                       client_format_failure(REASON_##reason))

struct reply_text {
	char text[8192];
};

static char private_id[ID_TEXT_SIZE], public_id[ID_TEXT_SIZE];

__attribute__((format(printf, 3, 4))) static const char *send_about(enum operation_number operation,
                                                                    const char *id,
                                                                    const char *format, ...)
{
	char payload[sizeof(struct reply_text)] = "";
	if (id)
		snprintf(payload, sizeof payload, "UNIQUE_IDENTIFIER=%s ", id);

	va_list arguments;
	va_start(arguments, format);
	vsnprintf(payload + strlen(payload), sizeof payload - strlen(payload), format, arguments);
	va_end(arguments);

	return client_send(operation, payload);
}

/* Returns the end of `reply`, from the text `start` on. */
static struct reply_text copy_from(const char *reply, const char *start)
{
	struct reply_text copy = { "" };
	const char *found = strstr(reply, start);

	client_check_has(reply, start);
	if (found)
		snprintf(copy.text, sizeof copy.text, "%s", found);

	return copy;
}

static void create_pair(const char *templates)
{
	int count = sscanf(client_send(OPERATION_CREATE_KEY_PAIR, templates),
	                   "PRIVATE_KEY_UNIQUE_IDENTIFIER=%32s PUBLIC_KEY_UNIQUE_IDENTIFIER=%32s",
	                   private_id, public_id);

	CU_ASSERT_EQUAL_FATAL(count, 2);
}

static struct reply_text get_block(const char *id, int format)
{
	return copy_from(send_about(OPERATION_GET, id, "KEY_FORMAT=%d", format), "{KEY_BLOCK");
}

static const char *register_block(bool is_private, const char *block)
{
	return send_about(OPERATION_REGISTER, NULL, "OBJECT_TYPE=%s%s",
	                  is_private ? "4 PRIVATE_KEY" : "3 PUBLIC_KEY", block);
}

static void halves_inherit_common_attributes_and_are_linked(void)
{
	client_start();
	create_pair(COMMON(RSA NAME("pair") " [Contact Information]=both [x-a]=1")
	                    PUBLIC("[Contact Information]=own [x-a]=2"));

	CHECK_HAS(GET_ATTRIBUTES, private_id, "ATTRIBUTE_NAME=Link", public_id);
	CHECK_HAS(GET_ATTRIBUTES, public_id, "ATTRIBUTE_NAME=Link", private_id);
	CHECK_HAS(GET_ATTRIBUTES, private_id, "", "[Contact Information]=both");
	CHECK_HAS(GET_ATTRIBUTES, public_id, "", "[Contact Information]=own");
	CHECK_HAS(GET_ATTRIBUTES, public_id, "ATTRIBUTE_NAME=x-a", "[x-a]=2 [x-a/1]=1");
	CHECK_HAS(GET_ATTRIBUTES, private_id, "", "[Cryptographic Usage Mask]=9");
	CHECK_HAS(GET_ATTRIBUTES, public_id, "", "[Digest]");
	CHECK_HAS(LOCATE, NULL, NAME("pair") " [Object Type]=3", public_id);
	CHECK_HAS(LOCATE, NULL, NAME("pair") " [Object Type]=4", private_id);
}

static void pair_is_created_once_or_not_at_all(void)
{
	client_start();
	fake.lost_replies = 1;
	create_pair(COMMON(EC) PRIVATE(NAME("taken")));
	CHECK_HAS(GET_ATTRIBUTES, private_id, "ATTRIBUTE_NAME=Link", public_id);

	CHECK_FAILURE(CREATE_KEY_PAIR, COMMON(EC) PRIVATE(NAME("taken")), INVALID_FIELD);
	CHECK_FAILURE(CREATE_KEY_PAIR, COMMON(RSA) PUBLIC("[Cryptographic Length]=2048"),
	              INVALID_FIELD);
	CHECK_FAILURE(CREATE_KEY_PAIR,
	              COMMON("[Cryptographic Algorithm]=4 [Cryptographic Length]=16384"),
	              INVALID_FIELD);
	CHECK_FAILURE(CREATE_KEY_PAIR,
	              COMMON(EC "[Cryptographic Domain Parameters]{RECOMMENDED_CURVE=10}"),
	              INVALID_FIELD);
	CHECK_FAILURE(CREATE_KEY_PAIR, COMMON("[Cryptographic Algorithm]=5"),
	              FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(CREATE_KEY_PAIR, COMMON(EC "NAME{NAME_VALUE=template}"), ITEM_NOT_FOUND);
	CU_ASSERT_EQUAL(fake.count, 2);
}

#define LIMITED_CREATION(size) \
	"REQUEST_HEADER{VERSION{VERSION_MAJOR=1 VERSION_MINOR=4} MAXIMUM_RESPONSE_SIZE=" #size \
	" BATCH_COUNT=1} BATCH_ITEM{OPERATION=2 REQUEST_PAYLOAD{" COMMON(EC) "}}"

static void pair_is_not_created_if_its_reply_is_too_large(void)
{
	client_start();
	client_check_has(client_send_message(LIMITED_CREATION(215)), "RESULT_REASON=2 ");
	CU_ASSERT_EQUAL(fake.count, 0);

	client_check_has(client_send_message(LIMITED_CREATION(216)), "RESULT_STATUS=0 ");
}

/* Each byte of `formats` is a Key Format Type. The first is the default one. */
static void check_formats(const char *id, const char *formats)
{
	for (const char *format = formats; *format; format++) {
		struct reply_text block = get_block(id, *format);
		struct reply_text copy = copy_from(register_block(id == private_id, block.text),
		                                   "#");

		CHECK_HAS(GET, copy.text, "", block.text);
		CHECK_HAS(GET, id, "", get_block(copy.text, *formats).text);
	}
}

static void every_format_is_registered_and_returned(void)
{
	client_start();
	create_pair(COMMON(RSA));
	check_formats(private_id, "\x03\x01\x04\x0a");
	check_formats(public_id, "\x03\x01\x05\x0b");

	create_pair(COMMON(EC));
	check_formats(private_id, "\x04\x06\x0e\x14");
	check_formats(public_id, "\x05\x0f\x15");

	fake.value_reads = 0;
	CHECK_REFUSED(GET, private_id, "KEY_FORMAT=3", KEY_FORMAT_NOT_SUPPORTED);
	CU_ASSERT_EQUAL(fake.value_reads, 0);
	CHECK_HAS(GET, private_id, "", "KEY_FORMAT=4");
	CU_ASSERT_EQUAL(fake.value_reads, 1);
	CHECK_REFUSED(GET, public_id, "KEY_COMPRESSION_TYPE=2", KEY_COMPRESSION_NOT_SUPPORTED);
}

static void registered_bytes_return_but_stay_out_of_the_record(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_PRIVATE(NAME("a"), 6, "=" BARE_EC_KEY), ID(1));
	CHECK_REPLY(REGISTER, GIVEN_PRIVATE(NAME("a"), 6, "=" BARE_EC_KEY), ID(1));
	CHECK_HAS(GET_ATTRIBUTES, "#1", "", "[Digest]");
	CU_ASSERT_EQUAL(fake.value_reads, 0);
	CHECK_HAS(GET, "#1", "", "KEY_MATERIAL=" BARE_EC_KEY "}");

	struct bytes record = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP);
	CU_ASSERT_PTR_NULL(memmem(record.data, record.size, VALUE_B, strlen(VALUE_B)));
}

static void invalid_material_is_refused(void)
{
	client_start();
	CHECK_FAILURE(REGISTER, GIVEN_PRIVATE("", 6, "=" BARE_EC_KEY "x"), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_PRIVATE(RSA, 6, "=" BARE_EC_KEY), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_PRIVATE("", 20, "=" BARE_EC_KEY), KEY_FORMAT_NOT_SUPPORTED);
	CHECK_FAILURE(REGISTER, GIVEN_PRIVATE("", 20, "{RECOMMENDED_CURVE=4 D=" SCALAR "}"),
	              INVALID_FIELD);
	CHECK_FAILURE(REGISTER,
	              GIVEN_PRIVATE("", 20, "{RECOMMENDED_CURVE=7 D=" SCALAR " Q_STRING=a}"),
	              INVALID_FIELD);

	const char *refusal = "failed 7";
	create_pair(COMMON(EC));
	client_check_has(register_block(false, get_block(private_id, KEY_FORMAT_RAW).text),
	                 refusal);
	create_pair(COMMON(RSA));
	client_check_has(register_block(false, get_block(private_id, KEY_FORMAT_RAW).text),
	                 refusal);
	client_check_has(register_block(true, get_block(public_id, KEY_FORMAT_RAW).text), refusal);

	/* The public exponent becomes 65539. */
	struct reply_text block = get_block(private_id, KEY_FORMAT_TRANSPARENT_RSA_PRIVATE);
	strstr(block.text, "1 P=")[0] = '3';
	client_check_has(register_block(true, block.text), refusal);
}

static void check_closed(void)
{
	CHECK_REFUSED(GET, private_id, "", PERMISSION_DENIED);
	CHECK_REFUSED(GET, private_id, "KEY_FORMAT=4", PERMISSION_DENIED);
	CHECK_HAS(GET, public_id, "", "KEY_MATERIAL");
	CHECK_HAS(SIGN, private_id, WITH(SHA256), "SIGNATURE_DATA");
}

static void closed_private_key_signs_but_is_not_returned(void)
{
	static const char *const closed[] = {
		COMMON(RSA ACTIVE " [Sensitive]=1"),
		COMMON(EC ACTIVE) PRIVATE("[Extractable]=0"),
	};
	client_start();
	for (size_t i = 0; i < COUNT(closed); i++) {
		create_pair(closed[i]);
		check_closed();
	}

	create_pair(COMMON(RSA ACTIVE));
	fake_settings.closes_keys = true;
	check_closed();

	create_pair(COMMON(EC ACTIVE));
	CHECK_REPLY(REGISTER, GIVEN_PRIVATE("", 6, "=" BARE_EC_KEY), ID(9));
	fake_settings.closes_keys = false;
	check_closed();
	CHECK_REFUSED(GET, "#9", "KEY_FORMAT=20", PERMISSION_DENIED);
}

static void check_signature(const char *signed_fields, const char *verified_fields, bool is_valid)
{
	const char *reply = send_about(OPERATION_SIGN, private_id, "%s", signed_fields);
	struct reply_text signature = copy_from(reply, "SIGNATURE_DATA");

	reply = send_about(OPERATION_SIGNATURE_VERIFY, public_id, "%s %s", verified_fields,
	                   signature.text);
	client_check_has(reply, is_valid ? "VALIDITY_INDICATOR=1" : "VALIDITY_INDICATOR=2");
}

static void signature_is_valid_only_with_its_data_and_parameters(void)
{
	client_start();
	create_pair(COMMON(RSA ACTIVE " [Cryptographic Parameters]{" PSS "}"));
	check_signature("DATA=a", WITH(PSS "SALT_LENGTH=32"), true);
	check_signature("DATA=a", "DATA=b", false);
	check_signature("DATA=a", WITH(SHA256), false);
	check_signature("DATA=a", WITH(PSS "MASK_GENERATOR_HASHING_ALGORITHM=4"), false);
	check_signature(WITH(PSS "SALT_LENGTH=0"), "DATA=a", true);
	check_signature(WITH(PSS "SALT_LENGTH=0"), WITH(PSS "SALT_LENGTH=1"), false);
	check_signature(WITH("DIGITAL_SIGNATURE_ALGORITHM=5"), WITH(SHA256 "PADDING_METHOD=8"),
	                true);
	check_signature(WITH(SHA256 "SALT_LENGTH=8"), WITH(PSS "SALT_LENGTH=8"), true);
	check_signature(WITH(SHA256 "PADDING_METHOD=8 SALT_LENGTH=8"), WITH(SHA256), true);
	check_signature(WITH(PSS "BLOCK_CIPHER_MODE=1 TAG_LENGTH=16"), "DATA=a", true);
	check_signature("DIGESTED_DATA=" SCALAR, "DIGESTED_DATA=" SCALAR, true);
	check_signature("DIGESTED_DATA=" SCALAR, "DATA=" SCALAR, false);

	create_pair(COMMON(EC ACTIVE));
	check_signature(WITH("DIGITAL_SIGNATURE_ALGORITHM=14"), WITH("ALGORITHM=6"), true);
	check_signature(WITH(PSS), WITH(SHA256), true);
	CHECK_REFUSED(SIGN, private_id, WITH("DIGITAL_SIGNATURE_ALGORITHM=5"), INVALID_FIELD);
	CHECK_HAS(SIGNATURE_VERIFY, public_id, WITH(SHA256) " SIGNATURE_DATA=x",
	          "VALIDITY_INDICATOR=2");
}

static void unfitting_parameters_are_refused(void)
{
	client_start();
	create_pair(COMMON(RSA ACTIVE));
	CHECK_REFUSED(SIGN, private_id, "DATA=a", MISSING_DATA);
	CHECK_REFUSED(SIGN, private_id, WITH(PSS "DIGITAL_SIGNATURE_ALGORITHM=5"), INVALID_FIELD);
	CHECK_REFUSED(SIGN, private_id, WITH("DIGITAL_SIGNATURE_ALGORITHM=14"), INVALID_FIELD);
	CHECK_REFUSED(SIGN, private_id, WITH(SHA256 "ALGORITHM=6"), INVALID_FIELD);
	CHECK_REFUSED(SIGN, private_id, WITH(PSS "SALT_LENGTH=95"), INVALID_FIELD);
	CHECK_REFUSED(SIGN, private_id, WITH("HASHING_ALGORITHM=3"), FEATURE_NOT_SUPPORTED);
	CHECK_REFUSED(SIGN, private_id, WITH(PSS) " DIGESTED_DATA=" SCALAR, INVALID_FIELD);
	CHECK_REFUSED(SIGN, private_id, "PARAMETERS{" PSS "} DIGESTED_DATA=a" SCALAR,
	              INVALID_FIELD);
	CHECK_REFUSED(SIGN, public_id, WITH(PSS), ILLEGAL_OPERATION);

	CHECK_REFUSED(DECRYPT, private_id, WITH("PADDING_METHOD=1"), FEATURE_NOT_SUPPORTED);
	CHECK_REFUSED(ENCRYPT, public_id, WITH(OAEP) " ADDITIONAL_DATA=a", INVALID_FIELD);
	CHECK_REFUSED(ENCRYPT, public_id, WITH(OAEP) SCALAR SCALAR, CRYPTOGRAPHIC_FAILURE);
	CHECK_REFUSED(DECRYPT, private_id, WITH(OAEP), CRYPTOGRAPHIC_FAILURE);
	client_check_has(client.message, "the length of the RSA key");
}

static void state_mask_and_limits_restrict_both_halves(void)
{
	client_start();
	create_pair(COMMON(RSA ACTIVE " [Deactivation Date]=-99"));
	CHECK_REFUSED(SIGN, private_id, WITH(PSS), PERMISSION_DENIED);
	CHECK_REFUSED(ENCRYPT, public_id, WITH(OAEP), PERMISSION_DENIED);
	CHECK_HAS(SIGNATURE_VERIFY, public_id,
	          WITH(PSS) " SIGNATURE_DATA=", "VALIDITY_INDICATOR=2");

	create_pair(COMMON(RSA) PRIVATE(ACTIVE " [Cryptographic Usage Mask]=8"));
	CHECK_REFUSED(SIGN, private_id, WITH(PSS), PERMISSION_DENIED);
	CHECK_REFUSED(SIGNATURE_VERIFY, public_id, WITH(PSS) " SIGNATURE_DATA=", PERMISSION_DENIED);

	create_pair(COMMON(RSA ACTIVE " [Usage Limits]{USAGE_LIMITS_TOTAL=1 USAGE_LIMITS_UNIT=1}"));
	fake.lost_replies = 1;
	CHECK_HAS(SIGN, private_id, WITH(PSS), "SIGNATURE_DATA");
	CHECK_REFUSED(SIGN, private_id, WITH(PSS), PERMISSION_DENIED);
	CHECK_HAS(ENCRYPT, public_id, WITH(OAEP), "DATA");
	CHECK_REFUSED(ENCRYPT, public_id, WITH(OAEP), PERMISSION_DENIED);
}

static const char *encrypt_and_decrypt(const char *first, const char *second)
{
	const char *reply = send_about(OPERATION_ENCRYPT, public_id, "PARAMETERS{%s} DATA=secret",
	                               first);
	struct reply_text data = copy_from(reply, "DATA=");

	return send_about(OPERATION_DECRYPT, private_id, "PARAMETERS{%s} %s", second, data.text);
}

static void rsa_decrypts_only_with_the_same_padding(void)
{
	client_start();
	create_pair(COMMON(RSA ACTIVE));

	client_check_has(encrypt_and_decrypt("PADDING_METHOD=8", "PADDING_METHOD=8"),
	                 " DATA=secret");
	client_check_has(encrypt_and_decrypt(SHA256 "MASK_GENERATOR=1", OAEP), " DATA=secret");
	client_check_has(encrypt_and_decrypt(OAEP "P_SOURCE=a", OAEP "P_SOURCE=a"), " DATA=secret");
	client_check_has(encrypt_and_decrypt(OAEP "P_SOURCE=a", OAEP "P_SOURCE=b"), "failed 10");
	client_check_has(encrypt_and_decrypt(OAEP, OAEP "MASK_GENERATOR_HASHING_ALGORITHM=4"),
	                 "failed 10");

	/* The token itself decrypts with SHA-1, but would ignore the label. */
	client_check_has(encrypt_and_decrypt(OAEP_SHA1, OAEP_SHA1), " DATA=secret");
	client_check_has(encrypt_and_decrypt(OAEP_SHA1, OAEP_SHA1 "P_SOURCE=a"), "failed 10");
}

TESTS_WITH("pairs", NULL, client_stop, SAY(halves_inherit_common_attributes_and_are_linked),
           SAY(pair_is_created_once_or_not_at_all),
           SAY(pair_is_not_created_if_its_reply_is_too_large),
           SAY(every_format_is_registered_and_returned),
           SAY(registered_bytes_return_but_stay_out_of_the_record),
           SAY(invalid_material_is_refused), SAY(closed_private_key_signs_but_is_not_returned),
           SAY(signature_is_valid_only_with_its_data_and_parameters),
           SAY(unfitting_parameters_are_refused), SAY(state_mask_and_limits_restrict_both_halves),
           SAY(rsa_decrypts_only_with_the_same_padding))
