/* The checks of `craton key` that protect keys and wrapped files, on a slot in memory.
 * tests/fault/power/commands.c has the durability of their files. */
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "tools/cli/key/module/session.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include <fcntl.h>
#include <limits.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define VERSION_ID(number) "ck\0\0\0" number "0123456789"
#define ID_AT (sizeof "craton-wrapped-1") /* in a wrapped file */
#define IV_AT (ID_AT + 32 + 1)
#define DATA_AT (IV_AT + 24 + 1)

/* Object 1 is the key "master", and "wrapped" has SECRET under it. */
static void begin_with_file(void)
{
	begin_case();
	runner_check("key create master", 0, "created");
	runner_check("key wrap master <plain >wrapped", 0, "");
}

static const char *format_id(CK_OBJECT_HANDLE key, char text[33])
{
	return hex_write(text, fake_slot_get(key, CKA_ID)->value, 16);
}

static void check_wrapped_by(const char *path, CK_OBJECT_HANDLE key)
{
	char named[33], expected[33];
	snprintf(named, sizeof named, "%.32s", runner_read(path) + ID_AT);
	CU_ASSERT_STRING_EQUAL(named, format_id(key, expected));
}

static void check_refused_output(const char *words, const char *expected)
{
	char line[128];
	snprintf(line, sizeof line, "%s >output", words);
	runner_check(line, 1, expected);
	CU_ASSERT_STRING_EQUAL(runner_read("output"), "");
}

/* ---- the login */

static void pin_goes_only_to_our_library_and_the_named_slot(void)
{
	begin_with_file();
	fake_slot->logins[FAKE_SLOT] = 0;
	runner_check("key wrap pkcs11:serial=other;object=master <plain", 1, "names another slot");
	runner_write("pin", "1234");
	CHECK_EQUAL(chmod("pin", 0644), 0);
	runner_check("key wrap master --pin-file pin <plain", 1, "others may read it");
	fake_slot->manufacturer = "Other";
	runner_check("key wrap master <plain", 1, "another maker's module");
	CHECK_EQUAL(fake_slot->logins[FAKE_SLOT], 0);
}

static void wrong_pin_is_tried_once_and_ends_the_command(void)
{
	begin_case();
	setenv("CRATON_PIN", "4321", 1);
	runner_check("key create master", 1, "the PIN is wrong");
	CHECK_EQUAL(fake_slot->logins[FAKE_SLOT], 1);
	CHECK_EQUAL(fake_slot->count, 0);
}

static void commands_that_set_pins_wipe_them(void)
{
	begin_case();
	setenv("CRATON_SO_PIN", "5678", 1);
	setenv("CRATON_NEW_PIN", "9012", 1);
	CHECK_EQUAL(runner_run("slot create --label second"), 1);
	CHECK_EQUAL(runner_run("slot pin 1"), 1);
}

/* ---- create and rotate */

static void check_master(CK_OBJECT_HANDLE key)
{
	check_protected(key);
	CHECK_FLAGS(key, CK_TRUE, CKA_ENCRYPT, CKA_DECRYPT);
	CHECK_FLAGS(key, CK_FALSE, CKA_COPYABLE, CKA_WRAP, CKA_UNWRAP, CKA_DERIVE, CKA_SIGN,
	            CKA_VERIFY, FAKE_WRAPS_ONLY(CKA_EXTRACTABLE));
}

static void new_keys_are_protected_and_have_only_their_own_uses(void)
{
	begin_case();
	runner_check("key create master", 0, "");
	check_master(1);
	CHECK_EQUAL(fake_slot_flag(1, CKA_NEVER_EXTRACTABLE), CK_TRUE);
	CU_ASSERT_PTR_NOT_NULL(fake_slot_get(1, CKA_START_DATE));
	CHECK_EQUAL(
		memcmp(fake_slot_get(1, CKA_VALUE_LEN)->value, &(CK_ULONG){ 32 }, sizeof(CK_ULONG)),
		0);
	runner_check("key create mac --type hmac-sha256", 0, "");
	check_protected(2);
	CHECK_FLAGS(2, CK_FALSE, CKA_ENCRYPT, CKA_DECRYPT, CKA_DERIVE);
	runner_check("key create signer --type rsa-2048", 0, "");
	check_protected(4);
	CHECK_FLAGS(3, CK_FALSE, CKA_WRAP, CKA_VERIFY_RECOVER);
	CHECK_FLAGS(4, CK_FALSE, CKA_UNWRAP, CKA_DERIVE, CKA_SIGN_RECOVER);
	CU_ASSERT_NOT_EQUAL(
		memcmp(fake_slot_get(1, CKA_ID)->value, fake_slot_get(2, CKA_ID)->value, 16), 0);
}

static void new_key_has_no_use_before_it_has_won_its_number(void)
{
	begin_case();
	fake_slot->changes_until_failure = 2;
	runner_check("key create master", 1, "unfinished");
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT, CKA_DECRYPT, CKA_SIGN, CKA_VERIFY);
	fake_slot->changes_until_failure = 2;
	runner_check("key create signer --type rsa-2048", 1, "unfinished");
	CHECK_FLAGS(3, CK_FALSE, CKA_SIGN, CKA_DECRYPT);
	check_refused_output("key wrap master <plain", "retired or unfinished");
}

/* A client needs no PIN to generate an AES key with CKA_PRIVATE false, under any label and id. */
static void plant_public_object(const char *label, const char *id)
{
	static const CK_ATTRIBUTE_TYPE proofs[] = { CKA_LOCAL, CKA_SENSITIVE, CKA_ALWAYS_SENSITIVE,
		                                    CKA_NEVER_EXTRACTABLE };
	CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, label, id);
	set_flag(key, CKA_PRIVATE, CK_FALSE);
	for (size_t i = 0; i < COUNT(proofs); i++)
		set_flag(key, proofs[i], CK_TRUE);
}

static void creation_takes_no_label_that_is_in_use(void)
{
	begin_with_file();
	runner_check("key create master", 1, "already has a key");
	plant_public_object("public", VERSION_ID("\1"));
	CHECK_FLAGS(2, CK_TRUE, CKA_ENCRYPT);
	set_flag(2, CKA_ENCRYPT, CK_FALSE);
	set_flag(2, CKA_DECRYPT, CK_FALSE);
	runner_check("key create public", 1, "already has a key");
	/* a public object is not completed as if it were a pending version */
	CHECK_FLAGS(2, CK_FALSE, CKA_ENCRYPT);
	runner_check("key create a\tb", 1, "control character");
	CHECK_EQUAL(fake_slot->count, 2);
}

static void no_key_is_made_while_a_required_member_is_not_ready(void)
{
	begin_case();
	runner_check("key create master --require all", 1, "has not finished joining");
	CHECK_EQUAL(fake_slot->count, 0);
}

static void rotation_leaves_the_old_version_only_its_decryption(void)
{
	begin_with_file();
	set_flag(1, CKA_WRAP, CK_TRUE);
	set_flag(1, CKA_SIGN, CK_TRUE);
	runner_check("key rotate master --yes", 0, "version 2");
	check_master(2);
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT, CKA_WRAP, CKA_SIGN);
	runner_check("key unwrap <wrapped", 0, SECRET);
	runner_check("key wrap master <plain >wrapped", 0, "");
	check_wrapped_by("wrapped", 2);
}

static void interrupted_rotation_leaves_a_version_that_wraps(void)
{
	for (unsigned changes = 1; changes <= 3; changes++) {
		begin_with_file();
		fake_slot->changes_until_failure = changes;
		CHECK_EQUAL(runner_run("key rotate master --yes"), 1);
		fake_slot->changes_until_failure = 0;
		runner_check("key wrap master <plain >wrapped", 0, "");
		check_wrapped_by("wrapped", changes == 3 ? 2 : 1);
	}
}

/* A rotation destroys a pending version that has lost its number. Each of these marks shows that a
 * key was in use. */
static void rotation_destroys_only_a_version_that_never_had_a_use(void)
{
	static const CK_ATTRIBUTE_TYPE marks[] = { CKA_START_DATE, CKA_END_DATE,
		                                   CKA_DECRYPT,    CKA_SIGN,
		                                   CKA_ID,         CKA_CLASS /* none */ };
	for (size_t i = 0; i < COUNT(marks); i++) {
		begin_with_file();
		CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, "master",
		                               marks[i] == CKA_ID ? "another program."
		                                                  : VERSION_ID("\1"));
		set_flag(key, CKA_LOCAL, CK_TRUE);
		set_flag(key, CKA_SENSITIVE, CK_TRUE);
		set_flag(key, CKA_ENCRYPT, CK_FALSE);
		set_flag(key, CKA_DECRYPT, marks[i] == CKA_DECRYPT);
		set_flag(key, CKA_SIGN, marks[i] == CKA_SIGN);
		if (marks[i] == CKA_START_DATE || marks[i] == CKA_END_DATE)
			fake_slot_set(key, marks[i], "20260101", 8);
		runner_check("key rotate master --yes", 0, "version 2");
		CHECK_EQUAL(fake_slot->objects[key].is_destroyed, marks[i] == CKA_CLASS);
	}
}

static void version_that_was_stripped_of_its_uses_is_not_switched_on_again(void)
{
	begin_with_file();
	set_flag(1, CKA_ENCRYPT, CK_FALSE);
	set_flag(1, CKA_DECRYPT, CK_FALSE);
	runner_check("key show master", 0, "");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "pending"));
	runner_check("key rotate master --yes", 0, "version 2");
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT, CKA_DECRYPT);
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

static void keys_of_other_programs_are_not_taken_for_versions(void)
{
	begin_case();
	add_key(FAKE_SLOT, "shared", "first program...");
	add_key(FAKE_SLOT, "shared", "second program..");
	check_refused_output("key wrap shared <plain", "2 keys from other programs");
	runner_check("key rotate shared", 1, "2 keys from other programs");
	CHECK_EQUAL(fake_slot->count, 2);
}

static void public_object_is_no_version_and_hides_none(void)
{
	char id[33], words[96];
	begin_with_file();
	plant_public_object("master", VERSION_ID("\x63"));
	plant_public_object("other", (const char *)fake_slot_get(1, CKA_ID)->value);
	snprintf(words, sizeof words, "key wrap %s <plain >wrapped", format_id(1, id));
	runner_check(words, 0, "");
	check_wrapped_by("wrapped", 1);
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key retire master", 0, "2 versions");
	CHECK_FLAGS(2, CK_TRUE, CKA_ENCRYPT);
}

static void id_of_two_master_keys_names_neither(void)
{
	begin_case();
	add_key(FAKE_SLOT, "first", VERSION_ID("\1"));
	add_key(FAKE_SLOT, "second", VERSION_ID("\1"));
	check_refused_output("key wrap 636b0000000130313233343536373839 <plain", "fits the keys");
}

/* ---- escrow */

static void escrowed_key_is_protected_and_its_file_private(void)
{
	begin_case();
	runner_check("key create master --escrow recipient --folder escrow", 0,
	             "Keep the escrow file");
	CHECK_EQUAL(fake_slot_count_stored(), 1);
	CHECK_FLAGS(1, CK_TRUE, CKA_PRIVATE, CKA_SENSITIVE); /* the extractable original */
	CHECK_FLAGS(1, CK_FALSE, CKA_TOKEN, CKA_ENCRYPT, CKA_DECRYPT);
	check_master(4); /* after the recipient's key for each encryption */
	CHECK_EQUAL(runner_read_mode("escrow"), 0700);
	CHECK_EQUAL(runner_read_mode(runner_list("escrow/*.escrow")), 0600);
	CHECK_EQUAL(runner_read_mode(runner_list("escrow/*.escrow.spare")), 0600);
	CHECK_EQUAL(memcmp(runner_read(runner_list("escrow/*.escrow")),
	                   fake_slot_get(4, CKA_VALUE)->value, FAKE_KEY_SIZE),
	            0);
	runner_check("key rotate master --yes", 1, "is in escrow");
	CHECK_EQUAL(fake_slot_count_stored(), 1);
}

static void no_key_is_stored_without_a_whole_escrow_file(void)
{
	begin_case();
	fake_slot->shortens_wrapped_keys = true;
	runner_check("key create master --escrow recipient", 1, "no key was made");
	runner_check("key create signer --type rsa-2048 --escrow recipient", 1,
	             "--escrow is for AES");
	runner_write("private", "-----BEGIN PRIVATE KEY-----\n");
	runner_check("key create master --escrow private", 1, "belongs offline");
	CHECK_EQUAL(fake_slot_count_stored(), 0);
}

/* The interrupted run has stored version 2, whose file is then of no use to the second run. */
static void rotation_ends_with_a_whole_file_for_its_own_recipient(void)
{
	for (int is_cut_off = 0; is_cut_off < 2; is_cut_off++) {
		begin_with_file();
		fake_slot->changes_until_failure = 8;
		runner_check("key rotate master --yes --escrow recipient", 1, "unfinished");
		fake_slot->changes_until_failure = 0;
		if (is_cut_off)
			CHECK_EQUAL(truncate(runner_list("*.escrow"), 100), 0);
		else
			runner_write_recipient("recipient", 2);
		runner_check("key rotate master --yes --escrow recipient", 0, "version 3");
		CU_ASSERT_STRING_NOT_EQUAL(runner_list("master-636b00000003*.escrow"), "");
	}
}

static void rotation_with_escrow_goes_beyond_a_version_that_was_begun_without(void)
{
	begin_with_file();
	fake_slot->changes_until_failure = 2;
	runner_check("key rotate master --yes", 1, "unfinished");
	fake_slot->changes_until_failure = 0;
	runner_check("key rotate master --yes --escrow recipient", 0, "version 3");
	CU_ASSERT_STRING_NOT_EQUAL(runner_list("master-636b00000003*.escrow"), "");
}

/* ---- wrap and unwrap */

static void each_byte_of_the_iv_is_random(void)
{
	char first[RUNNER_TEXT_SIZE];
	bool has_varied[12] = { false };
	begin_with_file();
	snprintf(first, sizeof first, "%s", runner_read("wrapped"));
	for (int round = 0; round < 8; round++) {
		runner_check("key wrap master <plain", 0, "craton-wrapped-1 ");
		for (size_t i = 0; i < COUNT(has_varied); i++)
			has_varied[i] |= memcmp(first + IV_AT + 2 * i,
			                        runner_printed + IV_AT + 2 * i, 2) != 0;
	}
	for (size_t i = 0; i < COUNT(has_varied); i++)
		CU_ASSERT_TRUE(has_varied[i]);
}

static void iv_of_zeros_is_used_only_if_the_token_replaces_it(void)
{
	begin_with_file();
	fake_slot->iv = FAKE_IV_OWN;
	runner_check("key wrap master <plain", 0, " 5a5a5a5a5a5a5a5a5a5a5a5a ");
	fake_slot->iv = FAKE_IV_ZEROS;
	check_refused_output("key wrap master <plain", "cannot encrypt");
}

/* As docs/disk-format.md has it: the first two fields are the additional data, and the tag has 16
 * bytes. */
static void openssl_authenticates_the_header_and_the_data(void)
{
	uint8_t iv[12], data[64], plain[64] = "";
	int size = (int)strlen(SECRET), done = 0;
	begin_with_file();
	const char *text = runner_read("wrapped");
	CU_ASSERT_TRUE(hex_parse(iv, sizeof iv, text + IV_AT));
	CU_ASSERT_EQUAL_FATAL(strlen(text), DATA_AT + 52 + 1);
	CHECK_EQUAL(EVP_DecodeBlock(data, (const uint8_t *)text + DATA_AT, 52), size + 16);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	CU_ASSERT_TRUE(EVP_DecryptInit(context, EVP_aes_256_gcm(),
	                               fake_slot_get(1, CKA_VALUE)->value, iv) &&
	               EVP_DecryptUpdate(context, NULL, &done, (const uint8_t *)text, IV_AT - 1) &&
	               EVP_DecryptUpdate(context, plain, &done, data, size) &&
	               EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, 16, data + size) &&
	               EVP_DecryptFinal(context, plain + size, &done));
	EVP_CIPHER_CTX_free(context);
	CU_ASSERT_STRING_EQUAL(plain, SECRET);
}

static void changed_character_anywhere_gives_no_output(void)
{
	char text[RUNNER_TEXT_SIZE];
	begin_with_file();
	snprintf(text, sizeof text, "%s", runner_read("wrapped"));
	for (char *at = text; *at; at++) {
		char original = *at;
		*at = original == '0' ? '1' : '0';
		runner_write("changed", text);
		check_refused_output("key unwrap <changed", "standard input: ");
		*at = original;
	}
}

static void result_that_does_not_unwrap_is_discarded(void)
{
	begin_with_file();
	fake_slot->garbles_plaintext = true;
	check_refused_output("key wrap master <plain", "gives other bytes");
	fake_slot->garbles_plaintext = false;
	set_flag(1, CKA_DECRYPT, CK_FALSE);
	check_refused_output("key wrap master <plain", "does not unwrap");
}

/* Otherwise a client without the PIN could make a file of its own choice pass for authentic. */
static void unwrap_takes_only_a_private_key_of_the_given_label(void)
{
	begin_with_file();
	runner_check("key create other", 0, "");
	check_refused_output("key unwrap other <wrapped", "belongs to the key \"master\"");
	runner_check("key rewrap other wrapped", 1, "belongs to the key \"master\"");
	set_flag(1, CKA_PRIVATE, CK_FALSE);
	check_refused_output("key unwrap <wrapped", "has no master key with its id");
	check_refused_output("key unwrap master <wrapped", "has no master key with its id");
}

static void write_slot_secret(const char *path, CK_OBJECT_HANDLE key, const char *checked_text)
{
	uint8_t hash[SHA256_SIZE], iv[16] = { 1 }, data[80], base64[112];
	char plain[80], line[256], id[33];
	int size = 0, last = 0;
	sha256(&(struct bytes){ checked_text, strlen(checked_text) }, 1, hash);
	snprintf(plain, sizeof plain, "%.64shunter2", hex_format(hash, sizeof hash).text);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	CU_ASSERT_TRUE(EVP_EncryptInit(context, EVP_aes_256_cbc(),
	                               fake_slot_get(key, CKA_VALUE)->value, iv) &&
	               EVP_EncryptUpdate(context, data, &size, (const uint8_t *)plain,
	                                 (int)strlen(plain)) &&
	               EVP_EncryptFinal(context, data + size, &last));
	EVP_CIPHER_CTX_free(context);
	EVP_EncodeBlock(base64, data, size + last);
	snprintf(line, sizeof line, "%s %.32s %s\n", format_id(key, id),
	         hex_format(iv, sizeof iv).text, base64);
	runner_write(path, line);
}

static void file_of_slot_secret_needs_its_checksum_and_its_own_key(void)
{
	begin_with_file();
	CK_OBJECT_HANDLE own = add_key(
		FAKE_SLOT, "database-master-636b0000000130313233343536373839", VERSION_ID("\1"));
	write_slot_secret("legacy", own, "hunter2");
	runner_check("key unwrap master <legacy", 0, "hunter2\n");
	write_slot_secret("legacy", own, "hunter3");
	check_refused_output("key unwrap <legacy", "it was changed");
	write_slot_secret("legacy", add_key(FAKE_SLOT, "database-master-01", VERSION_ID("\2")),
	                  "hunter2");
	check_refused_output("key unwrap master <legacy", "belongs to the key");
	runner_check("key wrap database-master-636b0000000130313233343536373839 <plain >wrapped", 0,
	             "");
	check_refused_output("key unwrap master <wrapped", "belongs to the key");
	write_slot_secret("legacy", 1, "hunter2");
	/* to AES-GCM, although its key is the newest */
	runner_check("key rewrap master legacy", 0, "rewrapped");
}

static void input_and_output_are_never_cut_off_silently(void)
{
	begin_with_file();
	runner_check("key wrap master <plain >/dev/full", 1, "incomplete");
	runner_check("key unwrap <wrapped >/dev/full", 1, "incomplete");
	check_refused_output("key wrap master <.", "standard input: ");
	CHECK_EQUAL(truncate("plain", 20000), 0);
	runner_check("key wrap master <plain >wrapped", 0, "");
	runner_check("key unwrap <wrapped", 0, SECRET);
	CHECK_EQUAL(truncate("plain", (1 << 20) + 1), 0);
	check_refused_output("key wrap master <plain", "too long");
}

/* ---- rewrap */

static void begin_with_old_file(void)
{
	begin_with_file();
	runner_check("key rotate master --yes", 0, "");
}

static void rewrap_keeps_mode_and_link_and_follows_no_planted_draft(void)
{
	begin_with_old_file();
	runner_write("victim", "victim");
	CU_ASSERT_TRUE(chmod("wrapped", 0440) == 0 && symlink("wrapped", "link") == 0 &&
	               symlink("victim", ".craton-rewrap") == 0);
	runner_check("key rewrap master link", 0, "rewrapped");
	check_wrapped_by("wrapped", 2);
	CHECK_EQUAL(runner_read_mode("wrapped"), 0440);
	CU_ASSERT_STRING_EQUAL(runner_read("victim"), "victim");
	runner_check("key unwrap <link", 0, SECRET);
}

static void rewrap_keeps_the_owner(void)
{
	struct stat status;
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");
	begin_with_old_file();
	CHECK_EQUAL(chown("wrapped", 1234, 5678), 0);
	runner_check("key rewrap master wrapped", 0, "rewrapped");
	CHECK_EQUAL(stat("wrapped", &status), 0);
	CHECK_EQUAL(status.st_uid, 1234);
	CHECK_EQUAL(status.st_gid, 5678);
}

static void rewrap_keeps_the_access_list_and_adds_none(void)
{
	/* user::rw-, user:1234:r--, group::---, mask::r--, other::--- */
	static const char list[] = "\2\0\0\0"
				   "\1\0\6\0\377\377\377\377"
				   "\2\0\4\0\322\4\0\0"
				   "\4\0\0\0\377\377\377\377"
				   "\20\0\4\0\377\377\377\377"
				   "\40\0\0\0\377\377\377\377";
	begin_with_old_file();
	runner_write("listed", runner_read("wrapped"));
	if (setxattr("listed", "system.posix_acl_access", list, sizeof list - 1, 0) != 0)
		CHECK_SKIP("the file system of /tmp has no access control lists");
	CHECK_EQUAL(setxattr(".", "system.posix_acl_default", list, sizeof list - 1, 0), 0);
	runner_check("key rewrap master wrapped listed", 0, "listed: rewrapped");
	CHECK_EQUAL(getxattr("listed", "system.posix_acl_access", NULL, 0), sizeof list - 1);
	CHECK_EQUAL(getxattr("wrapped", "system.posix_acl_access", NULL, 0), -1);
}

static void failed_rewrap_leaves_the_file_and_is_reported(void)
{
	struct rlimit usual;
	begin_with_old_file();
	runner_write("other", "no wrapped file");
	getrlimit(RLIMIT_FSIZE, &usual);
	signal(SIGXFSZ, SIG_IGN);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 50, usual.rlim_max });
	int status = runner_run("key rewrap master wrapped");
	setrlimit(RLIMIT_FSIZE, &usual);
	CHECK_EQUAL(status, 1);
	check_wrapped_by("wrapped", 1);
	CU_ASSERT_STRING_EQUAL(runner_list(".craton*"), "");
	CHECK_EQUAL(link("wrapped", "second"), 0);
	runner_check("key rewrap master other wrapped", 1, "1 of 2 files failed");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "had other hard links"));
	CU_ASSERT_STRING_EQUAL(runner_read("other"), "no wrapped file");
}

static atomic_bool has_ended;

static bool has_waited_or_ended(void)
{
	char printed[256] = "";
	return (pread(STDERR_FILENO, printed, sizeof printed - 1, 0) > 0 &&
	        strstr(printed, "has locked")) ||
	       atomic_load(&has_ended);
}

/* As the MariaDB plugin would: it replaces the file while it holds the lock. */
static void *replace_when_awaited(void *folder)
{
	AWAIT("rewrap to wait for the lock", has_waited_or_ended());
	bool is_replaced = rename("newer", "wrapped") == 0;
	close(*(int *)folder);
	return is_replaced ? folder : NULL;
}

static void rewrap_reads_the_file_only_when_it_has_the_lock(void)
{
	pthread_t holder = 0;
	void *result = NULL;
	begin_with_file();
	runner_write("plain", "newer");
	runner_check("key wrap master <plain >newer", 0, "");
	runner_check("key rotate master --yes", 0, "");
	int folder = open(".", O_RDONLY | O_CLOEXEC);
	CU_ASSERT_TRUE_FATAL(flock(folder, LOCK_SH) == 0 &&
	                     pthread_create(&holder, NULL, replace_when_awaited, &folder) == 0);
	runner_check("key rewrap master wrapped", 0, "has locked the folder");
	atomic_store(&has_ended, true);
	AWAIT_THREAD(holder, &result);
	CU_ASSERT_PTR_NOT_NULL(result);
	check_wrapped_by("wrapped", 2);
	runner_check("key unwrap <wrapped", 0, "newer");
}

/* ---- retire and destroy */

static void retired_key_makes_nothing_new_and_still_decrypts(void)
{
	begin_with_file();
	set_flag(1, CKA_WRAP, CK_TRUE);
	set_flag(1, CKA_SIGN, CK_TRUE);
	runner_check("key retire master", 0, "is retired");
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT, CKA_WRAP, CKA_SIGN);
	CU_ASSERT_PTR_NOT_NULL(fake_slot_get(1, CKA_END_DATE));
	runner_check("key unwrap <wrapped", 0, SECRET);
}

static void interrupted_retirement_makes_no_old_version_the_newest(void)
{
	begin_with_old_file();
	set_flag(1, CKA_ENCRYPT, CK_TRUE);
	fake_slot->changes_until_failure = 2;
	runner_check("key retire master", 1, "cannot be retired");
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT);
}

static void version_that_forbids_it_stops_a_command_before_any_change(void)
{
	begin_with_old_file();
	set_flag(2, CKA_MODIFIABLE, CK_FALSE);
	set_flag(2, CKA_DESTROYABLE, CK_FALSE);
	runner_check("key retire master", 1, "CKA_MODIFIABLE is false");
	CU_ASSERT_PTR_NULL(fake_slot_get(1, CKA_END_DATE));
	runner_check("key destroy master --version all --yes", 1, "CKA_DESTROYABLE is false");
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

static void destruction_takes_only_the_version_that_was_named(void)
{
	begin_with_old_file();
	runner_check("key destroy master --yes", 1, "has 2 versions");
	runner_check("key destroy master --version 1 --json", 2, "needs --yes");
	CHECK_EQUAL(fake_slot_count_stored(), 2);
	runner_check("key destroy master --version 1 --yes --force", 0, "is destroyed");
	CU_ASSERT_TRUE(fake_slot->objects[1].is_destroyed && !fake_slot->objects[2].is_destroyed);
}

static void pair_is_destroyed_only_by_its_private_name_and_that_half_last(void)
{
	begin_case();
	runner_check("key create signer --type rsa-2048", 0, "");
	fake_slot_set(1, CKA_LABEL, "junk", 4);
	runner_check("key destroy junk --yes", 1, "this is the name of a public key");
	CHECK_EQUAL(fake_slot_count_stored(), 2);
	fake_slot->changes_until_failure = 2;
	runner_check("key destroy signer --yes", 1, "cannot be destroyed");
	CU_ASSERT_TRUE(fake_slot->objects[1].is_destroyed && !fake_slot->objects[2].is_destroyed);
}

static void part_that_another_key_shares_is_not_destroyed(void)
{
	begin_case();
	runner_check("key create signer --type rsa-2048", 0, "");
	CK_OBJECT_HANDLE copy = fake_slot_add(FAKE_SLOT, NULL, 0);
	fake_slot->objects[copy] = fake_slot->objects[2];
	fake_slot_set(copy, CKA_LABEL, "copy", 4);
	fake_slot_set(copy, CKA_UNIQUE_ID, "0123456789abcdef0123456789abcdef", 32);
	runner_check("key destroy copy --yes", 0, "without the public key");
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

TESTS_WITH("cli: key commands", NULL, end_case,
           SAY(pin_goes_only_to_our_library_and_the_named_slot),
           SAY(wrong_pin_is_tried_once_and_ends_the_command), SAY(commands_that_set_pins_wipe_them),
           SAY(new_keys_are_protected_and_have_only_their_own_uses),
           SAY(new_key_has_no_use_before_it_has_won_its_number),
           SAY(creation_takes_no_label_that_is_in_use),
           SAY(no_key_is_made_while_a_required_member_is_not_ready),
           SAY(rotation_leaves_the_old_version_only_its_decryption),
           SAY(interrupted_rotation_leaves_a_version_that_wraps),
           SAY(rotation_destroys_only_a_version_that_never_had_a_use),
           SAY(version_that_was_stripped_of_its_uses_is_not_switched_on_again),
           SAY(keys_of_other_programs_are_not_taken_for_versions),
           SAY(public_object_is_no_version_and_hides_none),
           SAY(id_of_two_master_keys_names_neither),
           SAY(escrowed_key_is_protected_and_its_file_private),
           SAY(no_key_is_stored_without_a_whole_escrow_file),
           SAY(rotation_ends_with_a_whole_file_for_its_own_recipient),
           SAY(rotation_with_escrow_goes_beyond_a_version_that_was_begun_without),
           SAY(each_byte_of_the_iv_is_random),
           SAY(iv_of_zeros_is_used_only_if_the_token_replaces_it),
           SAY(openssl_authenticates_the_header_and_the_data),
           SAY(changed_character_anywhere_gives_no_output),
           SAY(result_that_does_not_unwrap_is_discarded),
           SAY(unwrap_takes_only_a_private_key_of_the_given_label),
           SAY(file_of_slot_secret_needs_its_checksum_and_its_own_key),
           SAY(input_and_output_are_never_cut_off_silently),
           SAY(rewrap_keeps_mode_and_link_and_follows_no_planted_draft),
           SAY(rewrap_keeps_the_owner), SAY(rewrap_keeps_the_access_list_and_adds_none),
           SAY(failed_rewrap_leaves_the_file_and_is_reported),
           SAY(rewrap_reads_the_file_only_when_it_has_the_lock),
           SAY(retired_key_makes_nothing_new_and_still_decrypts),
           SAY(interrupted_retirement_makes_no_old_version_the_newest),
           SAY(version_that_forbids_it_stops_a_command_before_any_change),
           SAY(destruction_takes_only_the_version_that_was_named),
           SAY(pair_is_destroyed_only_by_its_private_name_and_that_half_last),
           SAY(part_that_another_key_shares_is_not_destroyed))
