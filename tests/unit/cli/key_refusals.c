/* `craton key` refuses wrong options and unsuitable keys, and stops when the slot refuses a step.
 */
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/cryptoki/key/resident_key.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include "tools/cli/key/kind.h"
#include <openssl/evp.h>

#define EXPORT "key export open --for recipient --output file"

/* The command must fail with `message`, and leave all stored objects as they are. */
static void check_refusal(const char *words, const char *message)
{
	static struct fake_slot before;
	size_t stored = fake_slot_count_stored();
	before = *fake_slot;

	runner_check(words, 1, message);
	CHECK_EQUAL(fake_slot_count_stored(), stored);
	for (size_t i = 1; i <= before.count; i++)
		CHECK_EQUAL(memcmp(before.objects[i].attributes, fake_slot->objects[i].attributes,
		                   sizeof before.objects[i].attributes),
		            0);
	CU_ASSERT_STRING_EQUAL(runner_list("file*"), "");
}

static void begin_with_master(void)
{
	begin_case();
	runner_check("key create master", 0, "created");
}

/* ---- Options */

static void wrong_options_are_refused_before_the_login(void)
{
	static const struct {
		const char *words;
		int status;
		const char *message;
	} cases[] = {
		{ "export k", 2, "give either --for" },
		{ "export k --for recipient --to-module m", 2, "give either --for" },
		{ "export k --for recipient --to-token t", 2, "need --to-module" },
		{ "export k --for recipient --to-pin-file p", 2, "need --to-module" },
		{ "export k --for recipient --to-config c", 2, "need --to-module" },
		{ "export k --to-module m --output o", 2, "need --for" },
		{ "export k --to-module m --oaep-hash sha1", 2, "need --for" },
		{ "export k --to-module m --oaep-on-host", 2, "need --for" },
		{ "export k --for recipient --oaep-hash md5", 2, "--oaep-hash md5: give" },
		{ "import", 2, "missing argument" },
		{ "import k --format hex", 2, "takes --type" },
		{ "import k --type aes --from-module m", 2, "takes --type" },
		{ "import k --dry-run", 2, "need --from-module" },
		{ "import --all", 2, "need --from-module" },
		{ "import k --all --from-module m", 2, "--all keeps each object" },
		{ "import --all --from-module m --id 01", 2, "--all keeps each object" },
		{ "import k --extractable --not-extractable", 2, "give either --extractable" },
		{ "import k --id 0x", 2, "pairs of hex digits" },
		{ "import k --id 123", 2, "pairs of hex digits" },
		{ "import k --id :", 2, "pairs of hex digits" },
		{ "import k --type aes-256", 1, "No such file" },
		{ "create k --type rot13", 1, "rot13" },
		{ "rotate", 2, "needs LABEL" },
		{ "rotate k --strict", 2, "--strict needs --due" },
		{ "rotate --due --escrow none", 2, "--due keeps" },
		{ "rotate --due --mechanisms aes-gcm", 2, "--due keeps" },
		{ "rotate --due --rotate-after 1d", 2, "--due keeps" },
		{ "rotate --due --folder f", 2, "add --escrow" },
		{ "rotate --due --require some", 2, "give all or majority" },
		{ "set k", 2, "nothing to set" },
		{ "destroy pkcs11:objekt=k --yes", 1, "objekt" },
	};

	begin_case();
	for (size_t i = 0; i < COUNT(cases); i++)
		runner_check(path_format("key %s", cases[i].words).text, cases[i].status,
		             cases[i].message);
	CHECK_EQUAL(fake_slot->logins[FAKE_SLOT], 0);

	runner_check("key rotate --due --strict --require majority", 0, "");
}

static void list_of_mechanisms_has_a_limit(void)
{
	struct path words = { "key create master --mechanisms aes-gcm" };
	for (size_t i = 1; i < KEY_MECHANISMS_MAX; i++)
		words = path_format("%s,aes-gcm", words.text);

	begin_case();
	check_refusal(path_format("%s,aes-gcm", words.text).text, "takes at most");
	runner_check(words.text, 0, "created");
}

/* ---- Export */

static void resident_or_public_key_is_not_exported(void)
{
	static const uint8_t identity[RESIDENT_IDENTITY_SIZE];
	begin_case();
	CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, "held", "an id of its own");
	fake_slot_set(key, CKA_CRATON_RESIDENT, identity, sizeof identity);
	check_refusal("key export held --for recipient --output file", "is resident");

	runner_check("key create half --type rsa-2048", 0, "created");
	fake_slot->objects[fake_slot->count].is_destroyed = true;
	check_refusal("key export half --for recipient --output file",
	              "is no private or secret key");

	runner_check("key create open --extractable", 0, "created");
	runner_check(EXPORT, 0, "exported");
}

static CK_RV wrap_only_session_keys(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                    CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key,
                                    CK_BYTE *out, CK_ULONG *size)
{
	if (fake_slot_flag(key, CKA_TOKEN) == CK_TRUE)
		return CKR_KEY_NOT_WRAPPABLE;
	return fake_slot_defaults.C_WrapKey(session, mechanism, wrapping_key, key, out, size);
}

/* Only the sample, which is a session key, is really wrapped by RFC 5649. */
static CK_RV damage_stored_keys(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE *out,
                                CK_ULONG *size)
{
	if (fake_slot_flag(key, CKA_TOKEN) == CK_TRUE)
		return fake_slot_defaults.C_WrapKey(session, mechanism, wrapping_key, key, out,
		                                    size);

	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	int wrapped_size = 0;
	CHECK_EQUAL(EVP_EncryptInit_ex2(context, EVP_aes_256_wrap_pad(),
	                                fake_slot_get(wrapping_key, CKA_VALUE)->value, NULL, NULL),
	            1);
	CHECK_EQUAL(EVP_EncryptUpdate(context, out, &wrapped_size,
	                              fake_slot_get(key, CKA_VALUE)->value, FAKE_KEY_SIZE),
	            1);
	EVP_CIPHER_CTX_free(context);

	*size = (CK_ULONG)wrapped_size;
	return CKR_OK;
}

static void export_writes_no_file_without_a_well_wrapped_key(void)
{
	begin_case();
	CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, "open", "an id of its own");
	set_flag(key, CKA_EXTRACTABLE, CK_TRUE);

	fake_slot->changes_until_failure = 1;
	check_refusal(EXPORT, "cannot generate an AES key for the export");
	fake_slot->changes_until_failure = 0;

	fake_slot->shortens_wrapped_keys = true;
	check_refusal(EXPORT " --oaep-on-host", "cannot wrap by RFC 5649");
	fake_slot->shortens_wrapped_keys = false;

	/* The sample has the right size, but this host cannot open it. */
	check_refusal(EXPORT " --oaep-on-host", "CKR_WRAPPED_KEY_INVALID");

	fake_slot_functions.C_WrapKey = wrap_only_session_keys;
	check_refusal(EXPORT, "cannot wrap a key of this type");
	fake_slot_functions = fake_slot_defaults;

	/* The host unwraps a private key, and this slot's result fails the integrity check. */
	fake_slot_set(key, CKA_CLASS, &(CK_OBJECT_CLASS){ CKO_PRIVATE_KEY },
	              sizeof(CK_OBJECT_CLASS));
	fake_slot_functions.C_WrapKey = damage_stored_keys;
	check_refusal(EXPORT " --oaep-on-host", "the key cannot be wrapped");
	fake_slot_functions = fake_slot_defaults;
	runner_check(EXPORT, 0, "exported");
}

/* ---- Creation */

static void escrow_file_is_removed_only_if_its_key_is_certainly_not_stored(void)
{
	const char *words = "key create master --escrow recipient --rotate-after 1d";
	begin_case();
	fake_slot->storing_refusal = CKR_TOKEN_WRITE_PROTECTED;
	check_refusal(words, "refuses software keys");
	fake_slot->storing_refusal = CKR_ATTRIBUTE_TYPE_INVALID;
	check_refusal(words, "the key cannot be stored");
	CU_ASSERT_STRING_EQUAL(runner_list("*.escrow"), "");

	/* The cluster may have stored a key whose reply was lost. */
	fake_slot->storing_refusal = CKR_DEVICE_ERROR;
	check_refusal(words, "the key cannot be stored");
	CU_ASSERT_STRING_NOT_EQUAL(runner_list("*.escrow"), "");

	fake_slot->storing_refusal = CKR_OK;
	runner_check(words, 0, "created");
}

static void refused_generation_is_explained(void)
{
	begin_case();
	fake_slot->changes_until_failure = 1;
	check_refusal("key create master --escrow recipient", "which escrow needs");
	check_refusal("key create master --type ed25519", "node_generated");

	fake_slot->changes_until_failure = 0;
	runner_check("key create master --rotate-after 1d", 0, "created");
}

static void unfinished_key_that_was_once_readable_is_not_completed(void)
{
	begin_case();
	fake_slot->changes_until_failure = 2;
	runner_check("key create master", 1, "unfinished");
	fake_slot->changes_until_failure = 0;

	set_flag(1, CKA_ALWAYS_SENSITIVE, CK_FALSE);
	check_refusal("key create master", "of unproven origin");

	set_flag(1, CKA_ALWAYS_SENSITIVE, CK_TRUE);
	runner_run("key create master");
	CHECK_FLAGS(1, CK_TRUE, CKA_ENCRYPT);
}

static CK_RV fail_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *out, CK_ULONG count_max,
                         CK_ULONG *count)
{
	fake_slot_defaults.C_FindObjects(session, out, count_max, count);
	return CKR_DEVICE_ERROR;
}

static void failed_search_is_not_taken_for_a_missing_key(void)
{
	begin_with_master();
	runner_check("key wrap master <plain >wrapped", 0, "");

	fake_slot_functions.C_FindObjects = fail_search;
	check_refusal("key unwrap <wrapped", "its key cannot be looked up");
	check_refusal("key set pkcs11:object=master --rotate-after 1d", "CKR_DEVICE_ERROR");
	check_refusal("key create master", "CKR_DEVICE_ERROR");

	fake_slot_functions = fake_slot_defaults;
	runner_check("key unwrap <wrapped", 0, SECRET);
}

/* ---- Periods */

static void period_that_is_not_stored_is_an_error(void)
{
	const char *words = "key set master --rotate-after 1d";
	begin_with_master();
	set_flag(1, CKA_MODIFIABLE, CK_FALSE);
	check_refusal(words, "is not modifiable");
	set_flag(1, CKA_MODIFIABLE, CK_TRUE);

	fake_slot->changes_until_failure = 1;
	check_refusal(words, "cannot be set");

	fake_slot->changes_until_failure = 0;
	runner_check(words, 0, "");
}

static void timer_that_could_never_rotate_fails_at_once(void)
{
	begin_with_master();
	case_slot_info.own_rights = RIGHTS_SIGN;
	check_refusal("key rotate --due", "only the rights `sign`");
	case_slot_info.own_rights = RIGHTS_USE;
	check_refusal("key rotate --due", "only the rights `use`");
	case_slot_info.own_rights = RIGHTS_ALL;
	runner_check("key rotate --due", 0, "");
}

/* ---- Other commands for master keys */

static void conversion_that_leaves_a_shared_label_is_an_error(void)
{
	begin_with_master();
	check_refusal("key convert other", "has no key \"other\"");
	fake_slot->changes_until_failure = 2;
	runner_check("key rotate master --yes", 1, "unfinished");
	fake_slot->changes_until_failure = 0;
	check_refusal("key convert master", "2 keys still have the label");

	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key convert master", 0, "leads to one key");
}

static void key_without_an_id_or_a_label_wraps_nothing(void)
{
	begin_case();
	CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, "", "0123456789abcdef");
	check_refusal("key wrap pkcs11:id=0123456789abcdef <plain", "has no label that is a text");

	fake_slot_set(key, CKA_LABEL, "k", 1);
	runner_check("key wrap pkcs11:id=0123456789abcdef <plain", 0, "craton-wrapped-1");

	fake_slot_set(key, CKA_ID, "", 0);
	check_refusal("key wrap k <plain", "has no CKA_ID");
}

static void missing_use_is_told_from_missing_rights(void)
{
	begin_with_master();
	runner_check("key wrap master <plain >wrapped", 0, "");
	set_flag(1, CKA_ENCRYPT, CK_FALSE);
	set_flag(1, CKA_DECRYPT, CK_FALSE);
	check_refusal("key unwrap <wrapped", "may not decrypt");

	case_slot_info.own_rights = RIGHTS_SIGN;
	check_refusal("key wrap master <plain", "only the rights `sign`");
}

/* ---- Objects that any client can store */

static void public_key_without_its_private_key_is_shown_with_a_warning(void)
{
	const char *warning = "any client of the slot may have chosen this key";
	begin_case();
	runner_check("key create pair --type rsa-2048", 0, "created");
	runner_check("key show pair --public", 0, "BEGIN PUBLIC KEY");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, warning));

	fake_slot_set(1, CKA_LABEL, "planted", strlen("planted"));
	runner_check("key show planted --public", 0, warning);
	fake_slot->objects[2].is_destroyed = true;
	runner_check("key show planted --public", 0, warning);
}

TESTS_WITH("cli: key refusals", NULL, end_case, SAY(wrong_options_are_refused_before_the_login),
           SAY(list_of_mechanisms_has_a_limit), SAY(resident_or_public_key_is_not_exported),
           SAY(export_writes_no_file_without_a_well_wrapped_key),
           SAY(escrow_file_is_removed_only_if_its_key_is_certainly_not_stored),
           SAY(refused_generation_is_explained),
           SAY(unfinished_key_that_was_once_readable_is_not_completed),
           SAY(failed_search_is_not_taken_for_a_missing_key),
           SAY(period_that_is_not_stored_is_an_error),
           SAY(timer_that_could_never_rotate_fails_at_once),
           SAY(conversion_that_leaves_a_shared_label_is_an_error),
           SAY(key_without_an_id_or_a_label_wraps_nothing),
           SAY(missing_use_is_told_from_missing_rights),
           SAY(public_key_without_its_private_key_is_shown_with_a_warning))
