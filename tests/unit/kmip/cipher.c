/* Encrypt and Decrypt around the fake slot's cipher. Real ciphers are tested on a cluster, in
 * tests/system/kmip. */
#include "tests/unit/kmip/client.h"

#define ECB " PARAMETERS{BLOCK_CIPHER_MODE=2} DATA="
#define CBC " PARAMETERS{BLOCK_CIPHER_MODE=1 PADDING_METHOD=3} DATA="
#define GCM " PARAMETERS{BLOCK_CIPHER_MODE=9 TAG_LENGTH=12} IV=123456789012 DATA="
#define TAG "TTTTTTTTTTTT"

static void padding_is_added_and_checked(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);
	CHECK_REPLY(ENCRYPT, ID(1) CBC "aaaaaaaaaaaaaa IV=" VALUE_A,
	            ID(1) " DATA=bbbbbbbbbbbbbb%03%03");
	CHECK_REPLY(DECRYPT, ID(1) CBC "bbbbbbbbbbbbbb%03%03 IV=" VALUE_A,
	            ID(1) " DATA=aaaaaaaaaaaaaa");
	CHECK_FAILURE(DECRYPT, ID(1) CBC "bbbbbbbbbbbbbbb%03 IV=" VALUE_A, CRYPTOGRAPHIC_FAILURE);
	CHECK_FAILURE(DECRYPT, ID(1) CBC VALUE_B " IV=" VALUE_A, CRYPTOGRAPHIC_FAILURE);
	CHECK_FAILURE(DECRYPT, ID(1) CBC " IV=" VALUE_A, CRYPTOGRAPHIC_FAILURE);
	CHECK_FAILURE(ENCRYPT, ID(1) ECB "short", CRYPTOGRAPHIC_FAILURE);
}

static void encrypt_makes_a_new_iv_each_time(void)
{
	char first[256];
	client_start();
	CREATE_KEY(ACTIVE " [Cryptographic Parameters]{BLOCK_CIPHER_MODE=1}", 1);
	snprintf(first, sizeof first, "%s", client_send(OPERATION_ENCRYPT, ID(1) " DATA=" VALUE_A));
	CU_ASSERT_PTR_NOT_NULL(strstr(first, " DATA=" VALUE_B " IV="));
	CU_ASSERT_STRING_NOT_EQUAL(client_send(OPERATION_ENCRYPT, ID(1) " DATA=" VALUE_A), first);
	CHECK_FAILURE(DECRYPT, ID(1) " DATA=" VALUE_B, INVALID_MESSAGE);
	CHECK_FAILURE(ENCRYPT, ID(1) " IV=short DATA=" VALUE_A, INVALID_FIELD);
	CHECK_FAILURE(ENCRYPT, ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=9 IV_LENGTH=32} DATA=a",
	              INVALID_FIELD);
	CHECK_FAILURE(ENCRYPT, ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=9 IV_LENGTH=-8} DATA=a",
	              INVALID_FIELD);
}

static void default_parameters_are_those_with_the_lowest_index(void)
{
	client_start();
	CREATE_KEY(ACTIVE " [Cryptographic Parameters]{BLOCK_CIPHER_MODE=9} [Cryptographic "
	                  "Parameters]{BLOCK_CIPHER_MODE=2}",
	           1);
	client_send(OPERATION_MODIFY_ATTRIBUTE,
	            ID(1) " [Cryptographic Parameters]{BLOCK_CIPHER_MODE=9 TAG_LENGTH=12}");
	CHECK_REPLY(ENCRYPT, ID(1) " IV=123456789012 DATA=a", ID(1) " DATA=b" TAG);
}

static void gcm_tag_has_its_own_field_from_1_4_on(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);
	CHECK_REPLY(ENCRYPT, ID(1) GCM "a", ID(1) " DATA=b" TAG);
	CHECK_REPLY(DECRYPT, ID(1) GCM "b" TAG, ID(1) " DATA=a");
	client.minor = 4;
	CHECK_REPLY(ENCRYPT, ID(1) GCM "a", ID(1) " DATA=b AUTHENTICATION_TAG=" TAG);
	CHECK_REPLY(DECRYPT, ID(1) GCM "b AUTHENTICATION_TAG=" TAG, ID(1) " DATA=a");
	CHECK_FAILURE(DECRYPT, ID(1) GCM "b AUTHENTICATION_TAG=TTTTTTTTTTTx",
	              CRYPTOGRAPHIC_FAILURE);
	CHECK_FAILURE(DECRYPT,
	              ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=9} IV=123456789012 DATA=b "
	                    "AUTHENTICATION_TAG=T",
	              GENERAL_FAILURE);
	CHECK_FAILURE(ENCRYPT, ID(1) CBC "a ADDITIONAL_DATA=b", INVALID_FIELD);
	CHECK_FAILURE(ENCRYPT, ID(1) GCM "a INIT_INDICATOR=1", FEATURE_NOT_SUPPORTED);
}

static void state_mask_and_dates_limit_the_use(void)
{
	client_start();
	CREATE_KEY("[Activation Date]=+9999", 1);
	CREATE_KEY(ACTIVE " [Cryptographic Usage Mask]=8", 2);
	CREATE_KEY(ACTIVE " [Process Start Date]=+9999 [Protect Stop Date]=-100", 3);
	CREATE_KEY(ACTIVE " [Deactivation Date]=-99", 4);
	CHECK_REPLY(REGISTER, GIVEN_SECRET(ACTIVE, VALUE_A), ID(5));
	CHECK_FAILURE(ENCRYPT, ID(1) ECB VALUE_A, PERMISSION_DENIED);
	CHECK_FAILURE(DECRYPT, ID(1) ECB VALUE_B, PERMISSION_DENIED);
	CHECK_FAILURE(ENCRYPT, ID(2) ECB VALUE_A, PERMISSION_DENIED);
	CHECK_REPLY(DECRYPT, ID(2) ECB VALUE_B, ID(2) " DATA=" VALUE_A);
	CHECK_FAILURE(ENCRYPT, ID(3) ECB VALUE_A, PERMISSION_DENIED);
	CHECK_FAILURE(DECRYPT, ID(3) ECB VALUE_B, PERMISSION_DENIED);
	CHECK_FAILURE(ENCRYPT, ID(4) ECB VALUE_A, PERMISSION_DENIED);
	CHECK_REPLY(DECRYPT, ID(4) ECB VALUE_B, ID(4) " DATA=" VALUE_A);
	CHECK_FAILURE(ENCRYPT, ID(5) ECB VALUE_A, ILLEGAL_OPERATION);
}

static void usage_is_charged_once_for_each_request(void)
{
	client_start();
	CREATE_KEY(ACTIVE " [Usage Limits]{USAGE_LIMITS_TOTAL=32 USAGE_LIMITS_UNIT=1}", 1);
	fake.lost_replies = 1;
	CHECK_REPLY(ENCRYPT, ID(1) ECB VALUE_A, ID(1) " DATA=" VALUE_B);
	CHECK_REPLY(ENCRYPT, ID(1) ECB VALUE_A, ID(1) " DATA=" VALUE_B);
	CHECK_FAILURE(ENCRYPT, ID(1) ECB VALUE_A, PERMISSION_DENIED);
	CHECK_REPLY(DECRYPT, ID(1) ECB VALUE_B, ID(1) " DATA=" VALUE_A);
}

#define MODE(parameters) ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=" parameters "} DATA=" VALUE_A
#define NONCE " IV=123456789012"
#define SURPLUS " TAG_LENGTH=12 IV_LENGTH=12 FIXED_FIELD_LENGTH=32 HASHING_ALGORITHM=4 P_SOURCE=a"
#define CONTRARY " RANDOM_IV=1 COUNTER_LENGTH=64 INITIAL_COUNTER_VALUE=5"

static void contradictory_random_iv_gets_the_iv_that_was_used(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);

	CHECK_REPLY(ENCRYPT, MODE("1 RANDOM_IV=1") " IV=" VALUE_A,
	            ID(1) " DATA=" VALUE_B " IV=" VALUE_A);
	CHECK_REPLY(ENCRYPT, MODE("1 RANDOM_IV=0") " IV=" VALUE_A, ID(1) " DATA=" VALUE_B);
	CU_ASSERT_PTR_NOT_NULL(strstr(client_send(OPERATION_ENCRYPT, MODE("1 RANDOM_IV=0")),
	                              " DATA=" VALUE_B " IV="));
}

static void parameter_that_cannot_be_obeyed_is_refused(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);

	CHECK_FAILURE(ENCRYPT, MODE("1") " ADDITIONAL_DATA=a", INVALID_FIELD);
	CHECK_FAILURE(DECRYPT, MODE("2") " AUTHENTICATION_TAG=" TAG, INVALID_FIELD);

	CHECK_FAILURE(ENCRYPT, MODE("9 IV_LENGTH=100"), INVALID_FIELD);
	CHECK_FAILURE(ENCRYPT, MODE("9 COUNTER_LENGTH=64"), FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(ENCRYPT, MODE("9 INITIAL_COUNTER_VALUE=5"), FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(ENCRYPT, MODE("9 FIXED_FIELD_LENGTH=32"), FEATURE_NOT_SUPPORTED);
}

static void harmless_parameter_is_accepted(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);

	CHECK_REPLY(ENCRYPT, MODE("1" SURPLUS) " IV=" VALUE_A, ID(1) " DATA=" VALUE_B);
	CHECK_REPLY(ENCRYPT, MODE("2" SURPLUS CONTRARY) NONCE, ID(1) " DATA=" VALUE_B);
	CHECK_REPLY(ENCRYPT, MODE("9 PADDING_METHOD=3 COUNTER_LENGTH=32" SURPLUS) NONCE,
	            ID(1) " DATA=" VALUE_B TAG);

	CREATE_KEY(ACTIVE " [Cryptographic Parameters]{BLOCK_CIPHER_MODE=1 RANDOM_IV=0" SURPLUS "}",
	           2);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(client_send(OPERATION_ENCRYPT, ID(2) " DATA=" VALUE_A), " IV="));
}

#define OLD_MODE(mode) ID(1) " PARAMETERS{BLOCK_CIPHER_MODE=" mode SURPLUS CONTRARY "} IV=" VALUE_A

static void decrypt_accepts_the_parameters_that_0_4_0_accepted(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);

	CHECK_REPLY(DECRYPT, OLD_MODE("1") " DATA=" VALUE_B, ID(1) " DATA=" VALUE_A);
	CHECK_REPLY(DECRYPT, OLD_MODE("2") " DATA=" VALUE_B, ID(1) " DATA=" VALUE_A);
	CHECK_REPLY(DECRYPT, OLD_MODE("9 PADDING_METHOD=3") " DATA=b" TAG, ID(1) " DATA=a");
}

TESTS_WITH("cipher", NULL, client_stop, SAY(contradictory_random_iv_gets_the_iv_that_was_used),
           SAY(parameter_that_cannot_be_obeyed_is_refused), SAY(harmless_parameter_is_accepted),
           SAY(decrypt_accepts_the_parameters_that_0_4_0_accepted),
           SAY(padding_is_added_and_checked), SAY(encrypt_makes_a_new_iv_each_time),
           SAY(gcm_tag_has_its_own_field_from_1_4_on),
           SAY(default_parameters_are_those_with_the_lowest_index),
           SAY(state_mask_and_dates_limit_the_use), SAY(usage_is_charged_once_for_each_request))
