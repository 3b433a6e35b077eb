/* `craton key import --type`: the forms of the file, and the versions of a master key. */
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "tools/cli/key/import/import.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"

#define FILE_OF(text) { (text), sizeof(text) - 1 }
#define KEY_128 "fbefff0102030405060708090a0b0c0a"
#define RAW_128 "\xfb\xef\xff\1\2\3\4\5\6\7\10\11\12\13\14\n"
#define FIRST "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"
#define SECOND "ff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"
#define ESCROWED "--label master --id 636b0000000730313233343536373839"

/* `expected` is the reading and the value in hex digits, or a part of the refusal. */
static void check_reading(const char *type, const char *format, struct bytes content,
                          const char *expected)
{
	struct key_kind kind;
	struct complaint complaint = { "" };
	struct secret *value = NULL;
	CHECK_EQUAL(key_kind_find(type, &kind, NULL), ERR_OK);
	if (import_parse_secret("f", content, &kind, &format, &value, &complaint) == ERR_OK) {
		snprintf(complaint.text, sizeof complaint.text, "%s %s", format,
		         hex_format(value->data, value->size).text);
		CU_ASSERT_STRING_EQUAL(complaint.text, expected);
	} else {
		CU_ASSERT_STRING_EQUAL(strstr(complaint.text, expected) ? expected : complaint.text,
		                       expected);
	}
	secret_destroy(value);
}

static void key_is_read_however_it_was_saved(void)
{
	static const struct {
		const char *type;
		struct bytes content;
		const char *expected;
	} files[] = {
		{ "aes-128", FILE_OF(KEY_128), "hex " KEY_128 },
		{ "aes-128", FILE_OF(BOM_UTF8 " 0XFBEFFF0102030405\r\n060708090A0B0C0A \r\n\r\n"),
		  "hex " KEY_128 },
		{ "aes-128", FILE_OF("fb:ef:ff:01 02 03 04, 0x05, 0x06,0708090a0b0c0a\n"),
		  "hex " KEY_128 },
		{ "aes-128", FILE_OF("++//AQIDBAUGBwgJCgsMCg==\n"), "base64 " KEY_128 },
		{ "aes-128", FILE_OF("--__AQIDBAUGBwgJCgsMCg"), "base64 " KEY_128 },
		{ "aes-128", FILE_OF(RAW_128), "raw " KEY_128 },
		{ "aes-128", FILE_OF(RAW_128 "\n"), "raw " KEY_128 },
		{ "aes-128", FILE_OF(RAW_128 "\r\n"), "raw " KEY_128 },
		{ "hmac-sha256", FILE_OF(RAW_128), "raw " KEY_128 },
		{ "hmac-sha256",
		  FILE_OF("\xff\xfe"
		          "4\0a\0\r\0\n\0"),
		  "hex 4a" },
		{ "hmac-sha256",
		  FILE_OF("\xfe\xff\0"
		          "4\0a"),
		  "hex 4a" },
		{ "hmac-sha256",
		  FILE_OF("\xff\xfe"
		          "4\1a\0"),
		  "raw fffe34016100" },
		{ "hmac-sha256", FILE_OF("SmVmZQ==\n"), "base64 4a656665" },
		{ "hmac-sha256", FILE_OF("Jefe!"), "raw 4a65666521" },
	};
	for (size_t i = 0; i < COUNT(files); i++)
		check_reading(files[i].type, NULL, files[i].content, files[i].expected);
}

static void file_with_two_readings_needs_its_format(void)
{
	check_reading("aes-256", NULL, (struct bytes)FILE_OF(KEY_128), "has 16 bytes, read as hex");
	check_reading("aes-192", NULL, (struct bytes)FILE_OF(KEY_128), "has 16 bytes, read as hex");
	check_reading("aes-128", NULL, (struct bytes)FILE_OF(RAW_128 "x"),
	              "has 17 bytes, read as raw");
	check_reading("aes-128", "raw", (struct bytes)FILE_OF("0123456789abcdef"),
	              "raw 30313233343536373839616263646566");
	check_reading("hmac-sha256", NULL, (struct bytes)FILE_OF("Jefe\n"), "give --format");
	check_reading("hmac-sha256", NULL, (struct bytes)FILE_OF("Jefe!\r\n"), "give --format");
	check_reading("hmac-sha256", NULL, (struct bytes)FILE_OF("\n"), "give --format");
	check_reading("hmac-sha256", NULL, (struct bytes)FILE_OF("-----BEGIN PRIVATE KEY-----\n"),
	              "give --format");
	check_reading("hmac-sha256", "raw", (struct bytes)FILE_OF("Jefe\n"), "raw 4a6566650a");
	check_reading("hmac-sha256", "hex", (struct bytes)FILE_OF("4a6\n"),
	              "has 0 bytes, read as hex");
}

static void begin_with_keys(void)
{
	begin_case();
	runner_write("first", FIRST);
	runner_write("second", SECOND);
}

static void imported_aes_key_is_a_first_version(void)
{
	begin_with_keys();
	runner_check("key import first", 1, "--type");
	runner_check("key import - --type aes-256 <first", 1, "--label");
	runner_check("key import - --type aes-256 --label master <first", 0,
	             "32 bytes, read as hex");
	CK_OBJECT_HANDLE key = fake_slot->count;
	check_protected(key);
	CHECK_FLAGS(key, CK_TRUE, CKA_ENCRYPT, CKA_DECRYPT, CKA_WRAP_WITH_TRUSTED);
	CHECK_FLAGS(key, CK_FALSE, CKA_COPYABLE, CKA_WRAP, CKA_UNWRAP, CKA_DERIVE, CKA_SIGN,
	            CKA_VERIFY, FAKE_WRAPS_ONLY(CKA_EXTRACTABLE));
	CU_ASSERT_PTR_NOT_NULL(fake_slot_get(key, CKA_START_DATE));
	runner_check("key wrap master <plain", 0, "craton-wrapped-1 636b00000001");
	runner_check("key import first --type aes-256 --label master", 0, "present");
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key import first --type aes-256 --label master", 0,
	             "the key \"master\" is in slot 1, id 636b00000001");
	runner_check("key import second --type aes-256 --label master", 1, "has the label");
	runner_check("key destroy master --version 2 --yes", 0, "");
	runner_check("key import second --type aes-256 --label master", 1, "has the label");
	runner_check("key import second --type aes-256 --label master --id 02", 1, "has the label");
}

static void hmac_key_only_signs_and_verifies(void)
{
	begin_with_keys();
	runner_check("key import first --type hmac-sha512", 0, "created");
	check_protected(fake_slot->count);
	CHECK_FLAGS(fake_slot->count, CK_TRUE, CKA_SIGN, CKA_VERIFY);
	CHECK_FLAGS(fake_slot->count, CK_FALSE, CKA_ENCRYPT, CKA_DECRYPT, CKA_DERIVE);
	runner_check("key import first --type hmac-sha512", 0, "present");
	runner_check("key import second --type hmac-sha512 --label first", 1, "has the label");
	runner_check("key import second --type rsa-2048", 1, "needs no --type");
	CHECK_EQUAL(fake_slot_count_stored(), 1);
}

static void key_that_is_not_private_never_passes_for_the_imported_one(void)
{
	begin_with_keys();
	runner_check("key import first --type hmac-sha256", 0, "created");
	set_flag(fake_slot->count, CKA_PRIVATE, CK_FALSE);
	runner_check("key import first --type hmac-sha256", 1, "has the label");
}

static void outdated_view_does_not_report_the_key_as_present(void)
{
	begin_with_keys();
	runner_check("key import first --type aes-256", 0, "created");
	fake_slot->is_stale = true;
	runner_check("key import first --type aes-256", 1, "majority");
}

static void version_from_escrow_unwraps_and_never_wraps(void)
{
	begin_with_keys();
	runner_check("key import first --type aes-256 " ESCROWED, 0, "created");
	runner_check("key import first --type aes-256 " ESCROWED, 0, "present");
	CK_OBJECT_HANDLE key = 2; /* behind its trial */
	CHECK_FLAGS(key, CK_FALSE, CKA_ENCRYPT);
	set_flag(key, CKA_ENCRYPT, CK_TRUE);
	runner_check("key wrap master <plain >wrapped", 0, "");
	fake_slot->objects[key].is_destroyed = true;
	runner_check("key create master", 0, "");
	CHECK_EQUAL(runner_run("key unwrap master <wrapped"), 1);
	runner_check("key import first --type aes-256 " ESCROWED, 0, "created");
	CU_ASSERT_STRING_EQUAL((const char *)fake_slot_get(fake_slot->count, CKA_LABEL)->value,
	                       "master (version 7, id 636b0000000730313233343536373839)");
	runner_check("key import first --type aes-256 " ESCROWED, 0, "present");
	runner_check("key import second --type aes-256 " ESCROWED, 1, "has the label");
	runner_check("key unwrap master <wrapped", 0, SECRET);
	runner_check("key wrap master <plain", 0, "craton-wrapped-1 636b00000001");
}

TESTS_WITH("cli: import secret", NULL, end_case, SAY(key_is_read_however_it_was_saved),
           SAY(file_with_two_readings_needs_its_format), SAY(imported_aes_key_is_a_first_version),
           SAY(hmac_key_only_signs_and_verifies),
           SAY(key_that_is_not_private_never_passes_for_the_imported_one),
           SAY(outdated_view_does_not_report_the_key_as_present),
           SAY(version_from_escrow_unwraps_and_never_wraps))
