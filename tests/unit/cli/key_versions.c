/* Master keys against the rest, on a slot in memory: backups, a member that is out of date, other
 * programs, and planted keys. */
#include "tools/cli/key/module/session.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define VERSION_ID(number) "ck\0\0\0" number "0123456789"

/* Object 1 is the key "master", "wrapped" has SECRET under it, and a backup has both. */
static void begin_with_backup(void)
{
	begin_case();
	runner_check("key create master", 0, "in no backup");
	runner_check("key wrap master <plain >wrapped", 0, "");
	fake_slot_back_up();
}

static void begin_with_key_of_release_3(void)
{
	begin_with_backup();
	set_flag(1, CKA_WRAP_WITH_TRUSTED, CK_FALSE);
}

static void rotate_and_rewrap(int count)
{
	for (int i = 0; i < count; i++) {
		runner_check("key rotate master --yes", 0, "in no backup");
		runner_check("key rewrap master wrapped", 0, "wrapped: rewrapped");
	}
}

static unsigned long read_version(const char *path)
{
	char digits[9];
	snprintf(digits, sizeof digits, "%.8s",
	         runner_read(path) + strlen("craton-wrapped-1 636b"));
	return strtoul(digits, NULL, 16);
}

static void check_label(CK_OBJECT_HANDLE key, const char *expected)
{
	CU_ASSERT_STRING_EQUAL((const char *)fake_slot_get(key, CKA_LABEL)->value, expected);
}

/* ---- backups */

static void last_backup_opens_the_earlier_envelope_after_several_rotations(void)
{
	begin_with_backup();
	CHECK_EQUAL(chmod("wrapped", 0440), 0);
	rotate_and_rewrap(1);
	fake_slot->objects[1].is_destroyed = true;
	rotate_and_rewrap(2);
	CHECK_EQUAL(read_version("wrapped"), 4);
	CHECK_EQUAL(runner_read_mode("wrapped.earlier"), 0440);
	runner_check("key rewrap master wrapped wrapped.earlier", 0, "wrapped.earlier: skipped");
	for (CK_OBJECT_HANDLE key = 1; key <= 4; key++)
		fake_slot->objects[key].is_destroyed = key > 1;
	runner_check("key unwrap master <wrapped", 1, "wrapped.earlier");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "restored"));
	runner_check("key unwrap master <wrapped.earlier", 0, SECRET);
}

static void earlier_envelope_stays_until_its_version_is_destroyed(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "");
	fake_slot_back_up();
	fake_slot_back_up();
	runner_check("key rewrap master wrapped", 0, "wrapped: rewrapped");
	runner_check("key rewrap master wrapped", 0, "wrapped: current");
	CHECK_EQUAL(read_version("wrapped.earlier"), 1);

	rotate_and_rewrap(1);
	fake_slot_back_up();
	fake_slot_back_up();
	runner_check("key rewrap master wrapped", 0, "wrapped: current");
	CHECK_EQUAL(read_version("wrapped.earlier"), 1);

	fake_slot->objects[1].is_destroyed = true;
	runner_check("key rewrap master wrapped", 0, "wrapped: current");
	CU_ASSERT_STRING_EQUAL(runner_list("wrapped*"), "wrapped");
}

static void envelope_of_a_destroyed_version_stays_until_a_second_backup(void)
{
	begin_with_backup();
	rotate_and_rewrap(1);
	fake_slot->objects[1].is_destroyed = true;
	fake_slot_back_up();
	runner_check("key rewrap master wrapped", 0, "wrapped: current");
	CHECK_EQUAL(read_version("wrapped.earlier"), 1);

	fake_slot_back_up();
	rotate_and_rewrap(1);
	CHECK_EQUAL(read_version("wrapped.earlier"), 2);
}

static void other_file_under_the_name_of_the_earlier_envelope_is_not_lost(void)
{
	begin_with_backup();
	runner_write("wrapped.earlier", "notes");
	runner_check("key rotate master --yes", 0, "");
	runner_check("key rewrap master wrapped", 1, "move that file away");
	CHECK_EQUAL(read_version("wrapped"), 1);
	CU_ASSERT_STRING_EQUAL(runner_read("wrapped.earlier"), "notes");

	runner_check("key wrap master <recipient >wrapped.earlier", 0, "");
	CHECK_EQUAL(runner_run("key rewrap master wrapped"), 1);
	CHECK_EQUAL(read_version("wrapped.earlier"), 2);
}

static void envelope_of_a_list_that_has_grown_is_replaced(void)
{
	begin_with_backup();
	rotate_and_rewrap(1);
	runner_write("plain", SECRET ", and another one");
	runner_check("key wrap master <plain >wrapped", 0, "");
	fake_slot_back_up();

	rotate_and_rewrap(1);
	CHECK_EQUAL(read_version("wrapped.earlier"), 2);
}

static void empty_secret_is_wrapped_only_by_force(void)
{
	begin_with_backup();
	CHECK_EQUAL(runner_run("key wrap master </dev/null >empty"), 1);
	CU_ASSERT_STRING_EQUAL(runner_read("empty"), "");
	CHECK_EQUAL(runner_run("key wrap master --force </dev/null >empty"), 0);
}

/* ---- a member that is out of date */

static void only_unwrapping_works_without_a_current_view(void)
{
	static const char *const refused[] = { "key create master", "key rotate master --yes",
		                               "key convert master", "key wrap master <plain",
		                               "key rewrap master wrapped" };
	begin_with_backup();
	fake_slot->is_stale = true;
	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		runner_check(refused[i], 1, "may be out of date");
	CHECK_EQUAL(fake_slot->count, 1);
	runner_check("key unwrap master <wrapped", 0, SECRET);
	runner_check("key wrap master --force <plain >forced", 0, "may be out of date");
	fake_slot->objects[1].is_destroyed = true;
	runner_check("key unwrap master <wrapped", 1, "may be out of date");
	runner_check("key unwrap pkcs11:id=%01 <wrapped", 1, "may be out of date");
}

static void outdated_library_is_refused_before_the_login(void)
{
	begin_with_backup();
	unsigned logins = fake_slot->logins[FAKE_SLOT];
	fake_slot->lacks_interface = true;
	runner_check("key rotate master --yes", 1, "too old");

	fake_slot->lacks_interface = false;
	fake_slot->has_earlier_interface = true;
	runner_check("key rotate master --yes", 1, "too old");
	CHECK_EQUAL(fake_slot->logins[FAKE_SLOT], logins);
}

/* ---- one label, one key */

static void new_key_leaves_its_label_to_the_newest_version(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key rotate master --yes", 0, "version 3");
	check_label(1, "master (version 1)");
	check_label(2, "master (version 2)");
	check_label(3, "master");
	runner_check("key unwrap master <wrapped", 0, SECRET);
	fake_slot->objects[3].is_destroyed = true;
	runner_check("key create master", 1, "already has a key");
	runner_check("key wrap master <plain", 1, "no version of \"master\" encrypts");
	runner_check("key rotate master --yes", 0, "version 4");
	fake_slot->objects[4].is_destroyed = true;
	runner_check("key rotate master --yes", 0, "version 5");
}

static void existing_key_keeps_its_labels_until_it_is_converted(void)
{
	begin_with_key_of_release_3();
	runner_check("key rotate master --yes", 0, "craton key convert");
	check_label(1, "master");
	runner_check("key convert master", 0, "now leads to one key");
	check_label(1, "master (version 1)");
	CHECK_FLAGS(2, CK_TRUE, CKA_ENCRYPT);
	fake_slot->objects[1].is_destroyed = true;
	runner_check("key rotate master --yes", 0, "version 3");
	check_label(2, "master (version 2)");
}

static void conversion_tells_versions_of_one_number_apart(void)
{
	begin_case();
	add_key(FAKE_SLOT, "master", "another program.");
	runner_check("key wrap master <plain >wrapped", 0, "");
	runner_check("key convert master", 1, "craton key rotate");
	runner_check("key rotate master --yes", 0, "version 1");
	add_key(FAKE_SLOT, "master", VERSION_ID("\1"));
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key convert master", 0, "one key");
	check_label(1, "master (version 0)");
	check_label(2, "master (version 1)");
	check_label(3, "master (version 1, id 636b0000000130313233343536373839)");
	runner_check("key unwrap master <wrapped", 0, SECRET);
}

static void pair_gets_the_hash_of_its_public_value_as_its_id(void)
{
	for (unsigned changes = 2; changes <= 4; changes++) {
		uint8_t hash[20];
		begin_case();
		fake_slot->changes_until_failure = changes;
		CHECK_EQUAL(runner_run("key create signer --type rsa-2048"), changes < 4);
		fake_slot->changes_until_failure = 0;
		runner_check("key create signer --type rsa-2048", 1, "already has a key");
		const struct fake_attribute *modulus = fake_slot_get(1, CKA_MODULUS);
		CU_ASSERT_TRUE(EVP_Q_digest(NULL, "SHA1", NULL, modulus->value, modulus->size, hash,
		                            NULL));
		for (CK_OBJECT_HANDLE key = 1; key <= 2; key++)
			CU_ASSERT_TRUE(
				fake_slot_get(key, CKA_ID)->size == sizeof hash &&
				memcmp(fake_slot_get(key, CKA_ID)->value, hash, sizeof hash) == 0);
		CHECK_FLAGS(2, CK_TRUE, CKA_SIGN);
	}
}

/* ---- planted keys */

/* Each of these attributes, with its other value, takes away the proof of a pending version's
 * origin. */
static void rotation_adopts_only_a_pending_version_of_proven_origin(void)
{
	static const CK_ATTRIBUTE_TYPE doubts[] = { CKA_LOCAL, CKA_NEVER_EXTRACTABLE,
		                                    CKA_ALWAYS_SENSITIVE, CKA_DERIVE,
		                                    CKA_CLASS /* none */ };
	for (const CK_ATTRIBUTE_TYPE *doubt = doubts;
	     doubt < doubts + sizeof doubts / sizeof *doubts; doubt++) {
		begin_with_backup();
		fake_slot->changes_until_failure = 2;
		runner_check("key rotate master --yes", 1, "unfinished");
		fake_slot->changes_until_failure = 0;
		if (*doubt != CKA_CLASS)
			set_flag(2, *doubt, !fake_slot_flag(2, *doubt));
		runner_check("key rotate master --yes", 0,
		             *doubt == CKA_CLASS ? "version 2" : "cannot be proven");
		runner_check("key wrap master <plain >wrapped", 0, "");
		CHECK_EQUAL(read_version("wrapped"), *doubt == CKA_CLASS ? 2 : 3);
		CHECK_FLAGS(2, *doubt == CKA_CLASS, CKA_ENCRYPT, CKA_DECRYPT);
	}
}

static void imported_key_with_a_higher_id_never_wraps(void)
{
	begin_with_backup();
	set_flag(add_key(FAKE_SLOT, "master",
	                 "ck\xff\xff\xff\xff"
	                 "0123456789"),
	         CKA_MODIFIABLE, CK_FALSE);
	add_key(FAKE_SLOT, "master", (const char *)fake_slot_get(1, CKA_ID)->value);
	runner_check("key rewrap master wrapped", 0, "current");
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key rewrap master wrapped", 0, "rewrapped");
	CHECK_EQUAL(read_version("wrapped"), 2);
	fake_slot->objects[4].is_destroyed = true;
	runner_check("key wrap master <plain", 1, "no version of \"master\" encrypts");
}

static void later_versions_inherit_the_mechanisms(void)
{
	begin_case();
	runner_check("key create master --mechanisms aes-gmc", 1, "is no mechanism");
	runner_check("key create master --mechanisms ecdsa", 1, "is no use of a key");
	runner_check("key create master --mechanisms CKM_AES_CBC_PAD,aes-gcm", 0, "created");
	runner_check("key rotate master --yes --mechanisms aes-gcm", 0, "version 2");
	runner_check("key rotate master --mechanisms aes-ecb", 1, "limited to fewer");
	runner_check("key rotate master --escrow recipient", 0, "version 3");
	const struct fake_attribute *allowed = fake_slot_get(fake_slot->count,
	                                                     CKA_ALLOWED_MECHANISMS);
	CU_ASSERT_TRUE(allowed->size == sizeof(CK_ULONG) &&
	               memcmp(allowed->value, &(CK_ULONG){ CKM_AES_GCM }, allowed->size) == 0);
}

static void version_that_is_renamed_while_it_is_read_is_still_found(void)
{
	begin_with_backup();
	fake_slot->next_label = "master (version 1)";
	runner_check("key retire master", 0, "Key master (id");
	CU_ASSERT_PTR_NULL(fake_slot->next_label);
}

/* The module fails in the end, so that a command that would repeat for ever does not hang. */
static CK_RV read_oversized_label(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                                  CK_ATTRIBUTE *template, CK_ULONG count)
{
	static unsigned calls;
	if (++calls > 1000)
		return CKR_DEVICE_ERROR;

	CK_RV rv = fake_slot_defaults.C_GetAttributeValue(session, object, template, count);
	for (CK_ULONG i = 0; i < count; i++)
		if (template[i].type == CKA_LABEL && !template[i].pValue)
			template[i].ulValueLen = ATTRIBUTE_SIZE_MAX + 1;
	return rv;
}

static void oversized_attribute_is_not_read_for_ever(void)
{
	begin_with_backup();
	fake_slot_functions.C_GetAttributeValue = read_oversized_label;
	runner_check("key retire master", 1, "cannot be read: PKCS#11 code 0x150");
}

static void marked_key_is_not_rotated(void)
{
	begin_with_backup();
	runner_check("key set master --rotation refuse", 0, "never");
	runner_check("key rotate master --yes", 1, "marked as never to be rotated");
	CHECK_EQUAL(fake_slot->count, 1);

	runner_check("key set master --rotation sometimes", 2, "allow or refuse");
	runner_check("key set master --rotation refuse --rotate-after 1d", 2, "no period");
	runner_check("key set master --rotation allow", 0, "");
	runner_check("key rotate master --yes", 0, "OpenBao");
}

static void reverted_version_wraps_and_later_ones_still_unwrap(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key wrap master <plain >later", 0, "");

	runner_check("key revert master", 2, "--version N");
	runner_check("key revert master --version 7", 1, "no such version");
	runner_check("key revert master --version 1", 0, "now leads to version 1");
	runner_check("key revert master --version 1", 0, "already leads to version 1");
	CHECK_FLAGS(1, CK_TRUE, CKA_ENCRYPT, CKA_DECRYPT);
	CHECK_EQUAL(fake_slot_get(1, CKA_LABEL)->size, strlen("master"));

	runner_check("key wrap master <plain >again", 0, "");
	CHECK_EQUAL(read_version("again"), 1);
	runner_check("key unwrap master <later", 0, SECRET);
	runner_check("key rotate master --yes", 1, "marked as never to be rotated");
}

static void only_a_first_rotation_names_the_version_to_revert_to(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "key revert master --version 1 --slot ");
	runner_check("key rotate master", 0, "version 3");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "key revert"));
}

static void destruction_of_a_reverted_version_names_its_mark(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key revert master --version 1", 0, "now leads to version 1");
	runner_check("key destroy master --version 1 --yes", 0, "marked as never to be rotated");
}

static void fixed_namesake_stops_a_revert_before_any_change(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "version 2");
	set_flag(2, CKA_MODIFIABLE, CK_FALSE);

	runner_check("key revert master --version 1", 1, "nothing was changed");
	CHECK_FLAGS(1, CK_FALSE, CKA_ENCRYPT);
}

static void decline_first_rotation(void)
{
	runner_check("key rotate master </dev/tty", 1, "first rotation");
	CHECK_EQUAL(fake_slot->count, 1);
}

static void first_rotation_asks_on_a_terminal(void)
{
	begin_with_backup();
	CU_ASSERT_TRUE(runner_call_on_terminal(decline_first_rotation, "no"));
}

static void check_consent_is_needed(void)
{
	size_t count = fake_slot->count;
	CHECK_EQUAL(runner_run("key rotate master </dev/null"), 1);
	CHECK_EQUAL(runner_run("key rotate master --rotate-after never </dev/null"), 1);
	CHECK_EQUAL(fake_slot->count, count);
}

static void first_rotation_needs_an_option_or_a_period_without_a_terminal(void)
{
	begin_with_backup();
	check_consent_is_needed();
	runner_check("key rotate master --rotate-after 1d </dev/null", 0, "version 2");

	begin_with_backup();
	runner_check("key set master --rotate-after 1d", 0, "");
	runner_check("key rotate master </dev/null", 0, "version 2");

	begin_case();
	add_key(FAKE_SLOT, "master", "another program.");
	check_consent_is_needed();
	runner_check("key rotate master --yes </dev/null", 0, "version 1");
	runner_check("key rotate master </dev/null", 0, "version 2");
}

static void rotation_after_a_revert_needs_consent_again(void)
{
	begin_with_backup();
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key rotate master </dev/null", 0, "version 3");
	runner_check("key revert master --version 2", 0, "");
	runner_check("key set master --rotation allow", 0, "");
	check_consent_is_needed();
}

TESTS_WITH("cli key versions", NULL, end_case,
           SAY(last_backup_opens_the_earlier_envelope_after_several_rotations),
           SAY(earlier_envelope_stays_until_its_version_is_destroyed),
           SAY(envelope_of_a_destroyed_version_stays_until_a_second_backup),
           SAY(envelope_of_a_list_that_has_grown_is_replaced),
           SAY(empty_secret_is_wrapped_only_by_force),
           SAY(first_rotation_needs_an_option_or_a_period_without_a_terminal),
           SAY(rotation_after_a_revert_needs_consent_again),
           SAY(other_file_under_the_name_of_the_earlier_envelope_is_not_lost),
           SAY(only_unwrapping_works_without_a_current_view),
           SAY(outdated_library_is_refused_before_the_login),
           SAY(new_key_leaves_its_label_to_the_newest_version),
           SAY(existing_key_keeps_its_labels_until_it_is_converted),
           SAY(conversion_tells_versions_of_one_number_apart),
           SAY(pair_gets_the_hash_of_its_public_value_as_its_id),
           SAY(rotation_adopts_only_a_pending_version_of_proven_origin),
           SAY(imported_key_with_a_higher_id_never_wraps),
           SAY(later_versions_inherit_the_mechanisms), SAY(marked_key_is_not_rotated),
           SAY(only_a_first_rotation_names_the_version_to_revert_to),
           SAY(destruction_of_a_reverted_version_names_its_mark),
           SAY(fixed_namesake_stops_a_revert_before_any_change),
           SAY(reverted_version_wraps_and_later_ones_still_unwrap),
           SAY(first_rotation_asks_on_a_terminal),
           SAY(version_that_is_renamed_while_it_is_read_is_still_found),
           SAY(oversized_attribute_is_not_read_for_ever))
