/* `craton key import` of pairs and from another token, on a slot in memory. */
#include "common/base/path.h"
#include "common/pki/authority.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include "tools/cli/key/module/session.h"
#include <limits.h>
#include <openssl/x509.h>
#include <sys/stat.h>

/* a.key, with the certificates a.pem and, from a day earlier, earlier.pem; and other.key with
 * other.pem. */
static void write_key_files(void)
{
	struct authority_files files;
	struct authority authority = { .key = NULL };
	pki_certificates *chain = NULL;
	const struct identity identity = { IDENTITY_CLIENT, "a" };
	CU_ASSERT_TRUE_FATAL(authority_locate("ca", &files, NULL) == ERR_OK &&
	                     authority_create(&files, NULL, &authority, NULL) == ERR_OK);
	CHECK_EQUAL(authority_issue_files(&authority, &identity, 0, "a.pem", "a.key", NULL),
	            ERR_OK);
	CHECK_EQUAL(authority_issue_files(&authority, &identity, 0, "other.pem", "other.key", NULL),
	            ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read("a.pem", &chain, NULL), ERR_OK);
	X509 *earlier = sk_X509_value(chain, 0);
	CU_ASSERT_TRUE(X509_gmtime_adj(X509_getm_notBefore(earlier), -86400) &&
	               X509_sign(earlier, authority.key, EVP_sha256()));
	CHECK_EQUAL(pki_certificates_save(chain, "earlier.pem", NULL), ERR_OK);
	pki_certificates_free(chain);
	authority_close(&authority);
}

static void imported_key_is_extractable_only_on_request(void)
{
	begin_case();
	write_key_files();
	runner_check("key import a.key", 0, "created");
	check_protected(fake_slot->count);
	CHECK_EQUAL(fake_slot_count_stored(), 2);
	runner_check("key import other.key --extractable", 0, "created");
	CHECK_FLAGS(fake_slot->count, CK_TRUE, CKA_EXTRACTABLE, CKA_SENSITIVE, CKA_PRIVATE);
	runner_check("key import other.key", 1, "it is extractable");
	runner_check("key import a.key --extractable", 1, "it is not extractable");
	runner_check("key import other.key --extractable", 0, "present");

	set_flag(fake_slot->count, CKA_SENSITIVE, CK_FALSE);
	runner_check("key import other.key --extractable", 1, "it is not sensitive");
}

static void repeated_import_fails_if_the_key_allows_other_mechanisms(void)
{
	begin_case();
	runner_write("free", "000102030405060708090a0b0c0d0e0f");
	runner_check("key import free --type aes-128", 0, "created");
	runner_check("key import free --type aes-128 --mechanisms aes-gcm", 1, "other mechanisms");

	runner_write("limited", "101112131415161718191a1b1c1d1e1f");
	runner_check("key import limited --type aes-128 --mechanisms aes-gcm,aes-cbc", 0,
	             "created");
	runner_check("key import limited --type aes-128 --mechanisms aes-cbc,aes-gcm", 0,
	             "present");
	runner_check("key import limited --type aes-128 --mechanisms aes-gcm", 1,
	             "other mechanisms");
	runner_check("key import limited --type aes-128", 0, "present");
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

static void import_takes_no_foreign_name_and_no_foreign_or_earlier_certificate(void)
{
	begin_case();
	write_key_files();
	runner_check("key import a.key --certificate other.pem", 1, "is for another key");
	runner_check("key import a.key --certificate a.pem --id 01", 0, "created");
	runner_check("key import other.key --label a", 1, "has the label");
	runner_check("key import other.key --id 01", 1, "has the same id");
	runner_check("key import earlier.pem", 1, "has a newer certificate");
	fake_slot->changes_until_failure = 1;
	CHECK_EQUAL(runner_run("key import earlier.pem --force"), 1);
	fake_slot->changes_until_failure = 2;
	CHECK_EQUAL(runner_run("key import earlier.pem --force"), 1);
	CHECK_EQUAL(fake_slot_count_stored(), 4); /* the replaced certificate goes last */
}

static const char *compose_move(const char *options)
{
	static char words[PATH_MAX];
	snprintf(words, sizeof words, "key import moved --from-module %s --from-pin-file pin%s",
	         getenv("CRATON_MODULE"), options);
	runner_write("pin", "1234");
	fake_slot->has_source = true;
	return words;
}

static void moved_key_is_never_readable_on_its_way(void)
{
	enum {
		SOURCE = 1,
		PUBLIC_HALF,
		PRIVATE_HALF,
		SOURCE_PUBLIC,
		SOURCE_TRANSPORT,
		SLOT_TRANSPORT,
		SOURCE_SAMPLE,
		SLOT_SAMPLE,
		TRIAL,
		STORED
	};
	begin_case();
	set_flag(add_key(FAKE_SOURCE, "moved", "an id of its own"), CKA_EXTRACTABLE, CK_TRUE);
	set_flag(SOURCE, CKA_DERIVE, CK_FALSE);
	set_flag(SOURCE, CKA_WRAP, CK_FALSE);
	runner_check(compose_move(""), 0, "created");
	CU_ASSERT_EQUAL_FATAL(fake_slot->count, STORED);
	CHECK_FLAGS(PRIVATE_HALF, CK_TRUE, CKA_SENSITIVE);
	CHECK_FLAGS(PRIVATE_HALF, CK_FALSE, CKA_EXTRACTABLE, CKA_DECRYPT, CKA_SIGN,
	            CKA_SIGN_RECOVER);
	CHECK_FLAGS(SOURCE_TRANSPORT, CK_TRUE, CKA_SENSITIVE, CKA_PRIVATE);
	CHECK_FLAGS(SOURCE_TRANSPORT, CK_FALSE, CKA_DECRYPT);
	CHECK_FLAGS(SLOT_TRANSPORT, CK_TRUE, CKA_SENSITIVE);
	CHECK_FLAGS(SLOT_TRANSPORT, CK_FALSE, CKA_EXTRACTABLE, CKA_DECRYPT, CKA_ENCRYPT);
	check_protected(STORED);
	CHECK_FLAGS(STORED, CK_FALSE, CKA_DERIVE, CKA_WRAP);
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

static void pin_of_the_source_goes_only_to_a_token_that_is_named(void)
{
	begin_case();
	fake_slot->has_two_sources = true;
	runner_check(compose_move(""), 1, "must name exactly one token");
	runner_check(compose_move(" --from-token 3"), 1, "correct --from-token");
	CHECK_EQUAL(fake_slot->logins[FAKE_SOURCE], 0);
}

static void refused_private_key_leaves_no_public_key(void)
{
	begin_case();
	write_key_files();
	fake_slot->storing_refusal = CKR_TOKEN_WRITE_PROTECTED;
	runner_check("key import a.key", 1, "refuses software keys");
	CHECK_EQUAL(fake_slot_count_stored(), 0);

	fake_slot->storing_refusal = CKR_OK;
	runner_check("key import a.key", 0, "created");
}

/* ---- Moves that are refused */

/* Object 1 is the extractable key "moved" in the other token. */
static void begin_with_source(void)
{
	begin_case();
	set_flag(add_key(FAKE_SOURCE, "moved", "an id of its own"), CKA_EXTRACTABLE, CK_TRUE);
	runner_write("pin", "1234");
	fake_slot->has_source = true;
}

static void check_move(const char *words, int status, const char *message)
{
	struct path line = path_format("key import %s --from-module %s --from-pin-file pin", words,
	                               getenv("CRATON_MODULE"));
	fake_slot->logins[FAKE_SLOT] = 0;
	runner_check(line.text, status, message);
}

static void check_refused_move(const char *words, const char *message)
{
	size_t stored = fake_slot_count_stored();
	check_move(words, 1, message);
	CHECK_EQUAL(fake_slot_count_stored(), stored);
}

static void own_slot_does_not_get_the_pin_of_the_source(void)
{
	begin_with_source();

	/* After a login, the module shows the same serial for both tokens. */
	fake_slot->logins[FAKE_SLOT] = 1;
	runner_check(compose_move(""), 1, "this command's own slot");
	CHECK_EQUAL(fake_slot->logins[FAKE_SOURCE], 0);

	check_move("moved", 0, "created");
}

static void move_needs_the_right_pin_from_a_private_file(void)
{
	begin_with_source();
	CHECK_EQUAL(chmod("pin", 0644), 0);
	check_refused_move("moved", "others may read it");
	CHECK_EQUAL(chmod("pin", 0600), 0);

	runner_write("pin", "4321");
	check_refused_move("moved", "give that token's user PIN");
	CHECK_EQUAL(fake_slot->logins[FAKE_SOURCE], 1);

	runner_write("pin", "1234");
	check_refused_move("moved --from-config conf", "--from-config names a craton.conf");
	check_move("moved", 0, "created");
}

static void move_takes_only_one_extractable_key(void)
{
	begin_with_source();
	CK_OBJECT_HANDLE namesake = add_key(FAKE_SOURCE, "moved", "another key's id");
	check_refused_move("moved", "has 2 private or secret keys named");
	fake_slot->objects[namesake].is_destroyed = true;

	set_flag(1, CKA_EXTRACTABLE, CK_FALSE);
	check_refused_move("moved", "is not extractable, so it cannot leave");
	set_flag(1, CKA_EXTRACTABLE, CK_TRUE);
	check_move("moved", 0, "created");
}

static void moved_key_takes_no_label_or_id_of_another_key(void)
{
	begin_with_source();
	add_key(FAKE_SLOT, "taken", "another key's id");
	check_refused_move("moved --label taken", "give another --label or --id");

	add_key(FAKE_SLOT, "third", "an id of its own");
	check_refused_move("moved", "--id");
	check_move("moved --id 01", 0, "created");
}

static void key_that_the_slot_refuses_has_not_moved(void)
{
	begin_with_source();
	fake_slot->storing_refusal = CKR_DEVICE_MEMORY;
	check_refused_move("moved", "the slot cannot store the object");
	fake_slot->storing_refusal = CKR_TEMPLATE_INCONSISTENT;
	check_refused_move("moved", "has not moved");

	fake_slot->storing_refusal = CKR_OK;
	check_move("moved", 0, "created");
}

static void dry_run_predicts_the_refusals_of_the_slot(void)
{
	begin_with_source();
	case_slot_info.own_rights = RIGHTS_USE;
	check_refused_move("moved --dry-run", "rights in the slot allow no change");

	begin_with_source();
	case_slot_info.refuses_software_keys = true;
	check_refused_move("moved --dry-run", "refuses software keys");

	begin_with_source();
	case_slot_info.objects = case_slot_info.objects_max = 5;
	check_refused_move("moved --dry-run", "the slot's quota");
	case_slot_info.objects = 4;
	check_move("moved --dry-run", 0, "");
}

static CK_RV create_with_other_value(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template,
                                     CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_RV rv = fake_slot_defaults.C_CreateObject(session, template, count, out);
	if (rv == CKR_OK)
		fake_slot_set(*out, CKA_VALUE, "other", strlen("other"));
	return rv;
}

static void begin_with_data_object(void)
{
	begin_with_source();
	fake_slot_set(1, CKA_CLASS, &(CK_OBJECT_CLASS){ CKO_DATA }, sizeof(CK_OBJECT_CLASS));
}

static void copy_with_another_value_is_destroyed_or_reported(void)
{
	begin_with_data_object();
	check_move("--all", 0, "");
	CHECK_EQUAL(fake_slot_count_stored(), 2);

	begin_with_data_object();
	fake_slot_functions.C_CreateObject = create_with_other_value;
	check_refused_move("--all", "the copy differs in CKA_VALUE");

	/* The stored copy takes one change, and its destruction fails. */
	fake_slot->changes_until_failure = 2;
	check_move("--all", 1, "do not use the copy");
}

TESTS_WITH("cli: import commands", NULL, end_case, SAY(imported_key_is_extractable_only_on_request),
           SAY(repeated_import_fails_if_the_key_allows_other_mechanisms),
           SAY(import_takes_no_foreign_name_and_no_foreign_or_earlier_certificate),
           SAY(moved_key_is_never_readable_on_its_way),
           SAY(pin_of_the_source_goes_only_to_a_token_that_is_named),
           SAY(refused_private_key_leaves_no_public_key),
           SAY(own_slot_does_not_get_the_pin_of_the_source),
           SAY(move_needs_the_right_pin_from_a_private_file),
           SAY(move_takes_only_one_extractable_key),
           SAY(moved_key_takes_no_label_or_id_of_another_key),
           SAY(key_that_the_slot_refuses_has_not_moved),
           SAY(dry_run_predicts_the_refusals_of_the_slot),
           SAY(copy_with_another_value_is_destroyed_or_reported))
