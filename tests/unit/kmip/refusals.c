/* Requests that the service refuses. Each has a twin that differs in one part, and is accepted. */
#include "common/base/array.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"

#define VALUE_64 VALUE_A VALUE_A VALUE_A VALUE_A
#define BLOCK(format, material, fields) \
	"KEY_BLOCK{KEY_FORMAT=" format " KEY_VALUE{KEY_MATERIAL" material "} " fields "}"
#define SYMMETRIC(attributes, block) \
	"OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{" attributes "} SYMMETRIC_KEY{" block "}"
#define SIZED_KEY(algorithm, bits) \
	"OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=" algorithm \
	" [Cryptographic Length]=" bits " [Cryptographic Usage Mask]=12 " ACTIVE "}"

/* The modulus has 128 bytes, from `first` to `last`. */
#define RSA_NUMBERS(first, last, exponent) \
	"{MODULUS=" first VALUE_64 VALUE_A VALUE_A VALUE_A "aaaaaaaaaaaaaa" last \
	" PUBLIC_EXPONENT=%00%00%00%00%00%00%00" exponent "}"
#define VALID_NUMBERS RSA_NUMBERS("%e1", "a", "%11")
#define RSA_PUBLIC(attributes, numbers) \
	"OBJECT_TYPE=3 TEMPLATE_ATTRIBUTE{" attributes "} PUBLIC_KEY{" BLOCK("11", numbers, "") "}"
#define EC_PRIVATE(attributes, format) \
	"OBJECT_TYPE=4 TEMPLATE_ATTRIBUTE{" attributes \
	"} PRIVATE_KEY{" BLOCK(format, "{RECOMMENDED_CURVE=7 D=" VALUE_A VALUE_B "}", "") "}"
#define EC_PAIR(attributes) "COMMON_TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=26 " attributes "}"
#define ECB " PARAMETERS{BLOCK_CIPHER_MODE=2} DATA=" VALUE_A

/* The payload is refused with `bad` in the place of its *, and then accepted with `good`. */
struct request_twins {
	enum operation_number operation;
	const char *payload, *bad, *good;
	enum reason reason;
	const char *message;
};

#define CHECK_TWINS(operation, payload, bad, good, reason, message) \
	check_twins((struct request_twins){ OPERATION_##operation, payload, bad, good, \
	                                    REASON_##reason, message })

static const char *send_twin(const struct request_twins *twins, const char *part)
{
	const char *place = strchr(twins->payload, '*');
	struct buf payload = { .size_max = SIZE_MAX };
	buf_add(&payload, twins->payload, (size_t)(place - twins->payload));
	buf_add_format(&payload, "%s%s", part, place + 1);

	const char *reply = client_send(twins->operation, (const char *)payload.data);
	buf_finish(&payload);
	return reply;
}

static void forbid_mutation(void)
{
	CU_FAIL("a request that must be refused has caused a mutation");
}

static void check_twins(struct request_twins twins)
{
	fake.before_change = forbid_mutation;
	CU_ASSERT_STRING_EQUAL(send_twin(&twins, twins.bad), client_format_failure(twins.reason));
	client_check_has(client.message, twins.message);

	fake.before_change = NULL;
	CU_ASSERT_STRING_NOT_EQUAL(send_twin(&twins, twins.good), "closed");
	CU_ASSERT_STRING_EQUAL(client.message, "");
}

static void weak_rsa_key_is_refused(void)
{
	const char *invalid = "not a valid, unencrypted key";
	client_start();

	CHECK_TWINS(REGISTER, RSA_PUBLIC("", RSA_NUMBERS("*", "a", "%11")), "%7f", "%80",
	            INVALID_FIELD, invalid);
	CHECK_TWINS(REGISTER, RSA_PUBLIC("", RSA_NUMBERS("%e1", "*", "%11")), "%02", "%03",
	            INVALID_FIELD, invalid);
}

static void unusable_rsa_exponent_is_refused(void)
{
	const char *key = RSA_PUBLIC("", RSA_NUMBERS("%e1", "a", "*"));
	const char *invalid = "not a valid, unencrypted key";
	client_start();

	CHECK_TWINS(REGISTER, key, "%01", "%03", INVALID_FIELD, invalid);
	CHECK_TWINS(REGISTER, key, "%10", "%11", INVALID_FIELD, invalid);
	CHECK_TWINS(REGISTER, key, "%01aaaaaaaa", "%00aaaaaaaa", INVALID_FIELD, invalid);
}

static void symmetric_key_needs_a_fitting_length(void)
{
	client_start();
	CHECK_TWINS(CREATE, SIZED_KEY("3", "*"), "0", "128", INVALID_FIELD, "a key needs");
	CHECK_TWINS(CREATE, SIZED_KEY("2", "*"), "56", "168", INVALID_FIELD, "does not fit");
	CHECK_TWINS(CREATE, SIZED_KEY("9", "*"), "-256", "256", INVALID_FIELD, "does not fit");
	CHECK_TWINS(CREATE, SIZED_KEY("9", "*"), "255", "256", INVALID_FIELD, "does not fit");
	CHECK_TWINS(CREATE, SIZED_KEY("9", "*"), "8200", "8192", INVALID_FIELD, "does not fit");
	CHECK_TWINS(REGISTER, SYMMETRIC("", BLOCK("1", "=" VALUE_A, "ALGORITHM=2 LENGTH=*")), "168",
	            "112", INVALID_FIELD, "does not fit");
}

static void public_key_cannot_be_closed(void)
{
	client_start();
	CHECK_TWINS(REGISTER, RSA_PUBLIC("[Sensitive]=*", VALID_NUMBERS), "1", "0", INVALID_FIELD,
	            "never Sensitive");
	CHECK_TWINS(REGISTER, RSA_PUBLIC("[Extractable]=*", VALID_NUMBERS), "0", "1", INVALID_FIELD,
	            "never Sensitive");
}

static void incomplete_object_is_refused(void)
{
	client_start();
	client.minor = 4;

	CHECK_TWINS(REGISTER, "OBJECT_TYPE=2 *", "", KEY_BLOCK(VALUE_A), INVALID_FIELD,
	            "no complete object");
	CHECK_TWINS(REGISTER, "OBJECT_TYPE=2 *", "SYMMETRIC_KEY{}", KEY_BLOCK(VALUE_A),
	            INVALID_FIELD, "no Key Block");
	CHECK_TWINS(REGISTER, GIVEN_KEY("", "*"), "", VALUE_A, INVALID_FIELD, "1 to 65536 bytes");
	CHECK_TWINS(REGISTER, RSA_PUBLIC("", "*"), "=", VALID_NUMBERS, INVALID_FIELD,
	            "not a valid");
	CHECK_TWINS(REGISTER, "OBJECT_TYPE=8 OPAQUE_OBJECT{* OPAQUE_DATA_VALUE=a}", "",
	            "OPAQUE_DATA_TYPE=7", INVALID_FIELD, "Opaque Data Type");
	CHECK_TWINS(IMPORT, "UNIQUE_IDENTIFIER=a OBJECT_TYPE=1 CERTIFICATE{* CERTIFICATE_VALUE=a}",
	            "", "CERTIFICATE_TYPE=2", INVALID_FIELD, "Certificate Type is missing");
	CHECK_TWINS(CREATE,
	            "OBJECT_TYPE=* TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=3 [Cryptographic "
	            "Length]=128}",
	            "7", "2", INVALID_FIELD, "only symmetric keys");
}

static void format_must_fit_the_object(void)
{
	client_start();
	client.minor = 4;

	CHECK_TWINS(REGISTER,
	            "OBJECT_TYPE=7 SECRET_DATA{SECRET_DATA_TYPE=1 " BLOCK("*", "=pw", "") "}", "3",
	            "2", KEY_FORMAT_NOT_SUPPORTED, "Raw or Opaque");
	CHECK_TWINS(GET, ID(1) " KEY_FORMAT=*", "3", "1", KEY_FORMAT_NOT_SUPPORTED,
	            "Raw or Opaque");
	CHECK_TWINS(REGISTER, SYMMETRIC("", BLOCK("*", "=" VALUE_A, "ALGORITHM=3 LENGTH=128")), "3",
	            "1", KEY_FORMAT_NOT_SUPPORTED, "or transparent");
	CHECK_TWINS(REGISTER, EC_PRIVATE("", "*"), "7", "20", KEY_FORMAT_NOT_SUPPORTED,
	            "does not fit the key");

	CHECK_TWINS(IMPORT,
	            "UNIQUE_IDENTIFIER=a OBJECT_TYPE=1 CERTIFICATE{CERTIFICATE_TYPE=2 "
	            "CERTIFICATE_VALUE=*}",
	            "", "a", INVALID_FIELD, "1 to 65536 bytes");
	CHECK_TWINS(GET, "UNIQUE_IDENTIFIER=a KEY_FORMAT=*", "3", "5", KEY_FORMAT_NOT_SUPPORTED,
	            "as it was registered");
}

static void attributes_must_fit_the_pair(void)
{
	client_start();
	CHECK_TWINS(CREATE_KEY_PAIR, EC_PAIR("[Cryptographic Length]=*"), "160", "256",
	            INVALID_FIELD, "needs the Recommended Curve");
	CHECK_TWINS(CREATE_KEY_PAIR, EC_PAIR("[Cryptographic Length]=256 *"), "[Object Type]=4", "",
	            INVALID_FIELD, "no common Object Type");
	CHECK_TWINS(CREATE_KEY_PAIR,
	            EC_PAIR("[Cryptographic Length]=256 [Link]{LINK_TYPE=* "
	                    "LINKED_OBJECT_IDENTIFIER=x}"),
	            "258", "257", INVALID_FIELD, "only the server links");
	CHECK_TWINS(REGISTER, EC_PRIVATE("[Cryptographic Domain Parameters]{QLENGTH=*}", "20"),
	            "384", "256", INVALID_FIELD, "do not fit the key");
	CHECK_TWINS(REGISTER, RSA_PUBLIC("*", VALID_NUMBERS),
	            "[Cryptographic Domain Parameters]{QLENGTH=1024}", "", INVALID_FIELD,
	            "do not fit the key");
}

static void key_serves_only_its_own_algorithm(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);
	CHECK_REPLY(CREATE, SIZED_KEY("9", "128"), "OBJECT_TYPE=2 " ID(2));
	CHECK_REPLY(REGISTER,
	            SYMMETRIC(ACTIVE " [Cryptographic Usage Mask]=12",
	                      BLOCK("1", "=" VALUE_64, "ALGORITHM=3 LENGTH=512")),
	            ID(3));
	CHECK_REPLY(REGISTER, EC_PRIVATE(ACTIVE " [Cryptographic Usage Mask]=9", "20"), ID(4));

	CHECK_TWINS(ENCRYPT, ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=2 ALGORITHM=*} DATA=" VALUE_A,
	            "2", "3", INVALID_FIELD, "another algorithm");
	CHECK_TWINS(ENCRYPT, "*" ECB, ID(2), ID(1), INVALID_FIELD, "another algorithm");
	CHECK_TWINS(ENCRYPT, "*" ECB, ID(3), ID(1), ILLEGAL_OPERATION, "can only be fetched");
	CHECK_TWINS(DECRYPT, "*" ECB, ID(4), ID(1), ILLEGAL_OPERATION, "only signs or verifies");
}

static void unsupported_cipher_parameters_are_refused(void)
{
	const char *request = ID(1) " PARAMETERS{*} DATA=" VALUE_A, *cbc = "BLOCK_CIPHER_MODE=1";
	client_start();
	CHECK_REPLY(CREATE, SIZED_KEY("2", "168"), "OBJECT_TYPE=2 " ID(1));

	CHECK_TWINS(ENCRYPT, request, "", cbc, MISSING_DATA, "Block Cipher Mode");
	CHECK_TWINS(ENCRYPT, request, "BLOCK_CIPHER_MODE=6", cbc, FEATURE_NOT_SUPPORTED,
	            "CBC and ECB");
	CHECK_TWINS(ENCRYPT, request, "BLOCK_CIPHER_MODE=9", cbc, FEATURE_NOT_SUPPORTED,
	            "GCM for AES");
	CHECK_TWINS(ENCRYPT, request, "BLOCK_CIPHER_MODE=1 PADDING_METHOD=5", cbc,
	            FEATURE_NOT_SUPPORTED, "only by PKCS5");
	CHECK_TWINS(ENCRYPT, ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=2} *", "", "DATA=" VALUE_A,
	            MISSING_DATA, "no Data");
}

static void unsupported_rsa_parameters_are_refused(void)
{
	const char *pss = ID(
		1) " PARAMETERS{HASHING_ALGORITHM=6 PADDING_METHOD=10 *} DATA=a SIGNATURE_DATA=a";
	client_start();
	CHECK_REPLY(REGISTER, RSA_PUBLIC(ACTIVE, VALID_NUMBERS), ID(1));

	CHECK_TWINS(SIGNATURE_VERIFY, pss, "DIGITAL_SIGNATURE_ALGORITHM=2",
	            "DIGITAL_SIGNATURE_ALGORITHM=8", FEATURE_NOT_SUPPORTED, "SHA-1 or SHA-2");
	CHECK_TWINS(SIGNATURE_VERIFY, pss, "MASK_GENERATOR=2", "MASK_GENERATOR=1",
	            FEATURE_NOT_SUPPORTED, "MGF1");
	CHECK_TWINS(SIGNATURE_VERIFY, pss, "TRAILER_FIELD=2", "TRAILER_FIELD=1",
	            FEATURE_NOT_SUPPORTED, "Trailer Field");
	CHECK_TWINS(SIGNATURE_VERIFY, ID(1) " PARAMETERS{HASHING_ALGORITHM=6} DATA=a *", "",
	            "SIGNATURE_DATA=a", MISSING_DATA, "no Signature Data");
	CHECK_TWINS(ENCRYPT, ID(1) " PARAMETERS{*} DATA=a", "", "PADDING_METHOD=2", MISSING_DATA,
	            "Padding Method");
}

static void usage_limits_are_unambiguous_and_count_objects(void)
{
	client_start();
	CHECK_TWINS(CREATE,
	            NEW_KEY(ACTIVE " [Usage Limits]{USAGE_LIMITS_TOTAL=1 USAGE_LIMITS_UNIT=*}"),
	            "3", "2", INVALID_FIELD, "a total and a unit");
	CHECK_TWINS(CREATE,
	            NEW_KEY(ACTIVE " [Usage Limits]{USAGE_LIMITS_TOTAL=9 * USAGE_LIMITS_UNIT=2}"),
	            "USAGE_LIMITS_TOTAL=1", "", INVALID_FIELD, "one total");
	CHECK_TWINS(CHECK, ID(1) " USAGE_LIMITS_COUNT=*", "-1", "1", INVALID_FIELD, "negative");

	CHECK_REPLY(ENCRYPT, ID(1) ECB, ID(1) " DATA=" VALUE_B);
	CHECK_TWINS(ENCRYPT, "*" ECB, ID(1), ID(2), PERMISSION_DENIED, "Limits are reached");
}

static void date_that_has_passed_cannot_be_moved(void)
{
	client_start();
	CREATE_KEY(ACTIVE " [Process Start Date]=-90 [Protect Stop Date]=-80", 1);
	CREATE_KEY(ACTIVE " [Process Start Date]=+8000 [Protect Stop Date]=+9000", 2);

	CHECK_TWINS(MODIFY_ATTRIBUTE, "* [Protect Stop Date]=+9900", ID(1), ID(2),
	            PERMISSION_DENIED, "cannot change");
	CHECK_TWINS(MODIFY_ATTRIBUTE, "* [Process Start Date]=+8800", ID(1), ID(2),
	            PERMISSION_DENIED, "cannot change");
}

static void invalid_change_is_refused(void)
{
	client_start();
	client.minor = 4;
	CREATE_KEY(ACTIVE " [Protect Stop Date]=0x7fffffffffff0000", 1);

	CHECK_TWINS(ADD_ATTRIBUTE, ID(1) " [*]=a", "Colour", "x-Colour", INVALID_FIELD, "unknown");
	CHECK_TWINS(IMPORT, "UNIQUE_IDENTIFIER=a OBJECT_TYPE=2 [*]=a " KEY_BLOCK(VALUE_A), "Colour",
	            "x-Colour", INVALID_FIELD, "unknown");
	CHECK_TWINS(REKEY, ID(1) " OFFSET=*", "70000", "10", INVALID_FIELD, "out of range");
	CHECK_TWINS(REVOKE, ID(1) "*", "", COMPROMISE, INVALID_FIELD, "Revocation Reason");
}

/* The result is valid until the next call. */
static const char *repeat_text(const char *text, size_t count)
{
	static char repeated[KMIP_RECORD_SIZE_MAX + 1];
	char *end = repeated;
	for (size_t i = 0; i < count; i++)
		end = stpcpy(end, text);

	return repeated;
}

static void oversized_request_is_refused(void)
{
	client_start();
	CHECK_TWINS(CREATE, NEW_KEY("[x-a]=*"), repeat_text("a", 30 << 10), "a", INVALID_FIELD,
	            "30 KiB");
	CHECK_TWINS(CREATE, NEW_KEY("[x-a]=*"), repeat_text("a", KMIP_RECORD_SIZE_MAX), "a",
	            INVALID_FIELD, "30 KiB");
	CHECK_TWINS(GET_ATTRIBUTES, ID(1) "*", repeat_text(STATE, 65), STATE, INVALID_FIELD,
	            "at most 64");
	CHECK_TWINS(REVOKE,
	            ID(1) " REVOCATION_REASON{REVOCATION_REASON_CODE=2 REVOCATION_MESSAGE=*}",
	            repeat_text("a", 1024), "a", INVALID_FIELD, "1024 bytes");
}

static const char *send_with_limit(enum operation_number operation, const char *payload, int size)
{
	char fields[512];
	snprintf(fields, sizeof fields,
	         "REQUEST_HEADER{VERSION{VERSION_MAJOR=1 VERSION_MINOR=4} MAXIMUM_RESPONSE_SIZE=%d "
	         "BATCH_COUNT=1} BATCH_ITEM{OPERATION=%d REQUEST_PAYLOAD{%s}}",
	         size, operation, payload);

	return client_send_message(fields);
}

/* The first limit admits a reply with an identifier of the usual length. */
static void check_reply_limit(enum operation_number operation, const char *payload)
{
	fake.before_change = forbid_mutation;
	client_check_has(send_with_limit(operation, payload, 207), "RESULT_REASON=2 ");

	fake.before_change = NULL;
	client_check_has(send_with_limit(operation, payload, 208), "RESULT_STATUS=0 ");
}

#define LONG_ID "UNIQUE_IDENTIFIER=" VALUE_64

static void nothing_is_imported_if_the_reply_is_too_large(void)
{
	client_start();
	check_reply_limit(OPERATION_IMPORT, LONG_ID " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A));
}

static void nothing_is_destroyed_if_the_reply_is_too_large(void)
{
	client_start();
	client.minor = 4;
	CHECK_REPLY(IMPORT, LONG_ID " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A), LONG_ID);
	check_reply_limit(OPERATION_DESTROY, LONG_ID);
}

#define LONG_HMAC_KEY(end) \
	SYMMETRIC(NAME("mac") " [Sensitive]=1", \
	          BLOCK("1", "=" VALUE_64 end, "ALGORITHM=9 LENGTH=520"))

/* HMAC replaces a key of more than one block with its hash, so that hash is the key. */
static void hash_of_a_long_closed_key_is_not_stored(void)
{
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ VALUE_64 "a", 65 }, 1, hash);
	client_start();

	CHECK_REPLY(REGISTER, LONG_HMAC_KEY("a"), ID(1));
	CHECK_REPLY(REGISTER, LONG_HMAC_KEY("a"), ID(1));
	CHECK_FAILURE(REGISTER, LONG_HMAC_KEY("b"), INVALID_FIELD);
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=Digest", ID(1));

	struct bytes record = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP);
	CU_ASSERT_PTR_NULL(memmem(record.data, record.size, hash, sizeof hash));
}

/* Release 0.4.0 stored the Digest of a closed key of any length. */
static void stored_digest_of_a_long_closed_key_is_hidden(void)
{
	client_start();
	CHECK_REPLY(REGISTER, LONG_HMAC_KEY("a"), ID(1));
	CHECK_REPLY(REGISTER,
	            SYMMETRIC("[Sensitive]=1", BLOCK("1", "=" VALUE_64, "ALGORITHM=9 LENGTH=512")),
	            ID(2));

	struct bytes stored = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP);
	struct buf record = { .size_max = KMIP_RECORD_SIZE_MAX };
	buf_add(&record, stored.data, stored.size);
	notation_encode("[Digest]{HASHING_ALGORITHM=6 DIGEST_VALUE=" VALUE_B VALUE_B
	                " KEY_FORMAT=1} [x-old]=yes",
	                &record);
	ttlv_end(&record, KMIP_HEAD_SIZE + TTLV_HEAD_SIZE);
	CHECK_EQUAL(attribute_list_set(&fake.objects[1], CKA_CRATON_KMIP, record.data, record.size),
	            ERR_OK);
	buf_finish(&record);

	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=Digest", ID(1));
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=Digest", PERMISSION_DENIED);

	const enum operation_number reads[] = { OPERATION_GET_ATTRIBUTES,
		                                OPERATION_GET_ATTRIBUTE_LIST };
	for (size_t i = 0; i < COUNT(reads); i++) {
		const char *reply = client_send(reads[i], ID(1));
		client_check_has(reply, "x-old");
		CU_ASSERT_PTR_NULL(strstr(reply, "Digest"));
		client_check_has(client_send(reads[i], ID(2)), "Digest");
	}
}

static void damaged_object_is_not_returned(void)
{
	client_start();
	CHECK_REPLY(REGISTER, RSA_PUBLIC("", VALID_NUMBERS), ID(1));
	CHECK_REPLY(REGISTER, RSA_PUBLIC("", VALID_NUMBERS), ID(2));

	CHECK_EQUAL(attribute_list_set(&fake.objects[1], CKA_MODULUS, "a", 1), ERR_OK);
	CHECK_TWINS(GET, "*", ID(1), ID(2), GENERAL_FAILURE, "cannot encode");

	CHECK_EQUAL(attribute_list_set(&fake.objects[1], CKA_CRATON_KMIP, "a", 1), ERR_OK);
	CHECK_FAILURE(GET, ID(1), ITEM_NOT_FOUND);
}

TESTS_WITH("refusals", NULL, client_stop, SAY(weak_rsa_key_is_refused),
           SAY(unusable_rsa_exponent_is_refused), SAY(symmetric_key_needs_a_fitting_length),
           SAY(public_key_cannot_be_closed), SAY(incomplete_object_is_refused),
           SAY(format_must_fit_the_object), SAY(attributes_must_fit_the_pair),
           SAY(key_serves_only_its_own_algorithm), SAY(unsupported_cipher_parameters_are_refused),
           SAY(unsupported_rsa_parameters_are_refused),
           SAY(usage_limits_are_unambiguous_and_count_objects),
           SAY(date_that_has_passed_cannot_be_moved), SAY(invalid_change_is_refused),
           SAY(oversized_request_is_refused), SAY(nothing_is_imported_if_the_reply_is_too_large),
           SAY(nothing_is_destroyed_if_the_reply_is_too_large),
           SAY(hash_of_a_long_closed_key_is_not_stored),
           SAY(stored_digest_of_a_long_closed_key_is_hidden), SAY(damaged_object_is_not_returned))
