/* The chain that `craton key import` leaves in a slot in memory, as Java builds it. */
#include "common/base/array.h"
#include "tools/keys/slot.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include <openssl/pem.h>

#define DAY 86400L
#define WRITE_FILE(path, ...) \
	write_file(path, (const enum certificate[]){ __VA_ARGS__, CERTIFICATES })

enum key { ROOT_KEY, SECOND_ROOT_KEY, OLD_KEY, NEW_KEY, WEB_KEY, MAIL_KEY, KEYS };
enum certificate {
	ROOT,
	SECOND_ROOT,
	OLD,
	RENEWED,
	REKEYED,
	EXPIRED,
	CROSSED,
	FORGED_ISSUER,
	WEB,
	WEB_RENEWED,
	WEB_REKEYED,
	WEB_CROSS,
	WEB_FUTURE,
	FORGED,
	MAIL,
	CERTIFICATES
};

static const struct {
	const char *name, *subject, *issuer;
	enum key key, signer;
	long first_day, last_day;
} plans[CERTIFICATES] = {
	[ROOT] = { "root", "root", "root", ROOT_KEY, ROOT_KEY, -90, 900 },
	[SECOND_ROOT] = { "second-root", "second", "second", SECOND_ROOT_KEY, SECOND_ROOT_KEY, -90,
	                  900 },
	[OLD] = { "old", "issuer", "root", OLD_KEY, ROOT_KEY, -50, 9 },
	[RENEWED] = { "renewed", "issuer", "root", OLD_KEY, ROOT_KEY, -5, 500 },
	[REKEYED] = { "rekeyed", "issuer", "root", NEW_KEY, ROOT_KEY, -5, 500 },
	[EXPIRED] = { "expired", "issuer", "root", OLD_KEY, ROOT_KEY, -80, -40 },
	[CROSSED] = { "crossed", "issuer", "second", OLD_KEY, SECOND_ROOT_KEY, -5, 500 },
	[FORGED_ISSUER] = { "forged-issuer", "issuer", "root", OLD_KEY, MAIL_KEY, -5, 800 },
	[WEB] = { "web", "web", "issuer", WEB_KEY, OLD_KEY, -40, 9 },
	[WEB_RENEWED] = { "web-renewed", "web", "issuer", WEB_KEY, OLD_KEY, -4, 90 },
	[WEB_REKEYED] = { "web-rekeyed", "web", "issuer", WEB_KEY, NEW_KEY, -4, 90 },
	[WEB_CROSS] = { "web-cross", "web", "second", WEB_KEY, SECOND_ROOT_KEY, -2, 90 },
	[WEB_FUTURE] = { "web-future", "web", "issuer", WEB_KEY, OLD_KEY, 2, 90 },
	[FORGED] = { "forged", "web", "issuer", WEB_KEY, MAIL_KEY, -1, 90 },
	[MAIL] = { "mail", "mail", "issuer", MAIL_KEY, OLD_KEY, -40, 9 },
};
static EVP_PKEY *keys[KEYS];
static X509 *certificates[CERTIFICATES];

static bool set_name(int (*set)(X509 *, const X509_NAME *), X509 *certificate,
                     const char *common_name)
{
	X509_NAME *name = X509_NAME_new();
	bool is_set = name &&
	              X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
	                                         (const uint8_t *)common_name, -1, -1, 0) &&
	              set(certificate, name);
	X509_NAME_free(name);
	return is_set;
}

static void set_up(void)
{
	for (size_t i = 0; i < KEYS; i++)
		keys[i] = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	for (size_t i = 0; i < CERTIFICATES; i++) {
		X509 *made = certificates[i] = X509_new();
		CU_ASSERT_TRUE_FATAL(
			set_name(X509_set_subject_name, made, plans[i].subject) &&
			set_name(X509_set_issuer_name, made, plans[i].issuer) &&
			ASN1_INTEGER_set(X509_get_serialNumber(made), (long)i + 1) &&
			X509_gmtime_adj(X509_getm_notBefore(made), plans[i].first_day * DAY) &&
			X509_gmtime_adj(X509_getm_notAfter(made), plans[i].last_day * DAY) &&
			X509_set_pubkey(made, keys[plans[i].key]) &&
			X509_sign(made, keys[plans[i].signer], EVP_sha256()));
	}
}

static void tear_down(void)
{
	end_case();
	for (size_t i = 0; i < KEYS; i++)
		EVP_PKEY_free(keys[i]);
	for (size_t i = 0; i < CERTIFICATES; i++)
		X509_free(certificates[i]);
}

/* A file named after a key, such as web.pem, also gets the private key of its first certificate. */
static void write_file(const char *path, const enum certificate *list)
{
	FILE *file = fopen(path, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	if (strstr(path, ".pem"))
		CU_ASSERT_TRUE(PEM_write_PrivateKey(file, keys[plans[*list].key], NULL, NULL, 0,
		                                    NULL, NULL));
	for (; *list != CERTIFICATES; list++)
		CU_ASSERT_TRUE(PEM_write_X509(file, certificates[*list]));
	CHECK_EQUAL(fclose(file), 0);
}

/* As another program would store it. */
static CK_OBJECT_HANDLE add_certificate(enum certificate which, const char *label, const char *id)
{
	unsigned char *value = NULL, *subject = NULL;
	int size = i2d_X509(certificates[which], &value),
	    subject_size = i2d_X509_NAME(X509_get_subject_name(certificates[which]), &subject);
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_CERTIFICATE),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, label),
		KEY_ATTRIBUTE_TEXT(CKA_ID, id),
		{ CKA_VALUE, value, (CK_ULONG)size },
		{ CKA_SUBJECT, subject, (CK_ULONG)subject_size },
	};
	CK_OBJECT_HANDLE object = fake_slot_add(FAKE_SLOT, KEY_TEMPLATE(template));
	OPENSSL_free(value);
	OPENSSL_free(subject);
	return object;
}

/* The slot's certificates with this common name, in creation order. Java takes the first. */
static const char *list_stored(const char *subject)
{
	static char names[256];
	names[0] = '\0';
	for (CK_OBJECT_HANDLE object = 1; object <= fake_slot->count; object++) {
		const struct fake_attribute *value = fake_slot->objects[object].is_destroyed
		                                             ? NULL
		                                             : fake_slot_get(object, CKA_VALUE);
		X509 *stored = value ? d2i_X509(NULL, &(const unsigned char *){ value->value },
		                                (long)value->size)
		                     : NULL;
		for (size_t i = 0; stored && i < CERTIFICATES; i++)
			if (X509_cmp(stored, certificates[i]) == 0 &&
			    strcmp(plans[i].subject, subject) == 0)
				snprintf(names + strlen(names), sizeof names - strlen(names),
				         "%s%s", *names ? " " : "", plans[i].name);
		X509_free(stored);
	}
	return names;
}

/* The key "web" has the id "w". */
static void begin_with_chain(void)
{
	begin_case();
	WRITE_FILE("web.pem", WEB, OLD, ROOT);
	runner_check("key import web.pem --id 77", 0, "created");
}

static void authority_with_the_same_key_comes_first_and_stays_first(void)
{
	begin_with_chain();
	WRITE_FILE("chain", WEB_RENEWED, RENEWED, ROOT);
	runner_check("key import chain", 0,
	             "moved behind the new authority \"CN=issuer\": CN=issuer, issued by CN=root");
	CU_ASSERT_PTR_NOT_NULL(
		strstr(runner_printed, "removed \"web\": CN=web, issued by CN=issuer"));
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "renewed old");
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-renewed");
	runner_check("key import chain --json", 0, "\"changes\":[],\"notes\":[]");
	WRITE_FILE("mail.pem", MAIL, OLD, ROOT);
	runner_check("key import mail.pem", 0, "created");
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "renewed old");
}

static void authority_with_a_new_key_comes_first_after_any_interruption(void)
{
	for (unsigned changes = 1; changes <= 6; changes++) {
		begin_with_chain();
		WRITE_FILE("chain", ROOT, REKEYED, WEB_REKEYED);
		fake_slot->changes_until_failure = changes;
		runner_check("key import chain", changes < 6,
		             changes < 5 ? "will complete"
		                         : "moved behind the new authority \"CN=issuer\"");
		fake_slot->changes_until_failure = 0;
		runner_check("key import chain", 0,
		             changes < 5 ? "CN=issuer has changed its key" : "");
		CU_ASSERT_STRING_EQUAL(list_stored("issuer"),
		                       changes == 4 ? "rekeyed old old" : "rekeyed old");
		CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-rekeyed");
	}
}

static void certificate_alone_finds_its_authority_in_the_slot(void)
{
	begin_with_chain();
	WRITE_FILE("leaf", WEB_REKEYED);
	runner_check("key import leaf", 0, "import the whole chain");
	add_certificate(REKEYED, "issuer", "");
	runner_check("key import leaf --json", 0, "\"changes\":[\"moved behind");
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "rekeyed old");
}

static void certificate_alone_joins_a_public_key_if_there_is_no_private_one(void)
{
	begin_with_chain();
	for (CK_OBJECT_HANDLE object = 1; object <= fake_slot->count; object++)
		fake_slot->objects[object].is_destroyed |= fake_slot_flag(object, CKA_PRIVATE) ==
		                                           CK_TRUE;
	WRITE_FILE("leaf", WEB_RENEWED);
	runner_check("key import leaf", 0, "the key \"web\" is in slot 1, id 77");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "but no private key"));
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-renewed");
}

static void cross_certificates_stay(void)
{
	begin_with_chain();
	add_certificate(WEB_CROSS, "cross", "w");
	WRITE_FILE("chain", WEB_RENEWED, CROSSED, SECOND_ROOT);
	runner_check("key import chain", 0, "stays: \"cross\": CN=web, issued by CN=second");
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-cross web-renewed");
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "crossed old");
	WRITE_FILE("cross", WEB_CROSS);
	runner_check("key import cross", 0, "certificate  present");
	runner_check("key import cross --label other", 1, "fits no key");
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-cross web-renewed");
}

static void valid_certificates_of_a_file_come_first(void)
{
	begin_case();
	WRITE_FILE("web.pem", WEB, WEB_FUTURE, WEB_RENEWED, EXPIRED, OLD, RENEWED, CROSSED,
	           SECOND_ROOT, ROOT);
	runner_check("key import web.pem", 0, "were left out: 3");
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web-renewed");
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "renewed old crossed");
}

static void valid_certificate_gives_way_to_a_future_one_only_by_force(void)
{
	begin_with_chain();
	WRITE_FILE("leaf", WEB_FUTURE);
	runner_check("key import leaf", 1, "the slot has a valid one");
	CU_ASSERT_PTR_NOT_NULL(
		strstr(runner_printed,
	               "in the slot is \"web\": CN=web, issued by CN=issuer, valid from "));
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "web");
	runner_check("key import leaf --force", 0, "CN=web has expired, or is not valid yet");
	runner_check("key import web.pem", 0, "replaced");
}

static void planted_certificates_decide_nothing_and_are_reported(void)
{
	begin_case();
	CK_OBJECT_HANDLE forged = add_certificate(FORGED, "web", "");
	set_flag(forged, CKA_DESTROYABLE, CK_FALSE);
	add_certificate(WEB, "chain", "other id");
	add_certificate(MAIL, "web", "");
	set_flag(add_certificate(REKEYED, "planted", ""), CKA_DESTROYABLE, CK_FALSE);
	WRITE_FILE("chain", WEB_RENEWED, OLD, ROOT);
	runner_check("key import chain", 1, "fits no key");
	WRITE_FILE("web.pem", WEB, OLD, ROOT);
	runner_check("key import web.pem", 0, "it takes \"planted\"");
	/* the key's certificate, before its two authorities */
	const struct fake_attribute *id = fake_slot_get(fake_slot->count - 2, CKA_ID);
	fake_slot_set(forged, CKA_ID, id->value, id->size);
	runner_check("key import chain", 0, "the key \"web\" is in slot 1");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "with the key's id, which stays"));
	CU_ASSERT_STRING_EQUAL(list_stored("web"), "forged web web-renewed");
}

static void forged_renewal_of_an_authority_does_not_stay_first(void)
{
	begin_case();
	add_certificate(FORGED_ISSUER, "planted", "");
	WRITE_FILE("web.pem", WEB, OLD, ROOT);
	runner_check("key import web.pem", 0, "moved behind the new authority \"planted\"");
	CU_ASSERT_STRING_EQUAL(list_stored("issuer"), "old forged-issuer");
}

static void another_key_beside_the_certificate_is_named(void)
{
	begin_with_chain();
	runner_check("key import web.pem --certificate web.pem --json", 0, "\"notes\":[]");
	FILE *file = fopen("bundle", "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT_TRUE(PEM_write_PrivateKey(file, keys[MAIL_KEY], NULL, NULL, 0, NULL, NULL) &&
	               PEM_write_X509(file, certificates[WEB]));
	CHECK_EQUAL(fclose(file), 0);
	runner_check("key import web.pem --certificate bundle", 0,
	             "bundle: left out: a private key");
}

TESTS_WITH("cli: import renewal", set_up, tear_down,
           SAY(authority_with_the_same_key_comes_first_and_stays_first),
           SAY(authority_with_a_new_key_comes_first_after_any_interruption),
           SAY(certificate_alone_finds_its_authority_in_the_slot), SAY(cross_certificates_stay),
           SAY(valid_certificates_of_a_file_come_first),
           SAY(valid_certificate_gives_way_to_a_future_one_only_by_force),
           SAY(planted_certificates_decide_nothing_and_are_reported),
           SAY(certificate_alone_joins_a_public_key_if_there_is_no_private_one),
           SAY(forged_renewal_of_an_authority_does_not_stay_first),
           SAY(another_key_beside_the_certificate_is_named))
