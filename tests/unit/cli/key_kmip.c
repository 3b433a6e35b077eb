/* `craton key` beside KMIP objects, on a slot in memory. */
#include "tools/keys/slot.h"
#include "tests/check.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/cli/key_case.h"

#define KMIP_ID \
	"ck\0\0\0\7" \
	"0123456789" /* a random id may look like a version's */
#define KMIP_ID_TEXT "636b0000000730313233343536373839"

static CK_OBJECT_HANDLE add_kmip_key(const char *label, struct test_record record)
{
	CK_OBJECT_HANDLE key = add_key(FAKE_SLOT, label, KMIP_ID);
	fake_slot_set(key, CKA_CRATON_KMIP, &record, sizeof record);
	return key;
}

static CK_OBJECT_HANDLE add_secret_data(const char *label)
{
	CK_OBJECT_HANDLE data = add_kmip_key(label, record_of(KMIP_ACTIVE, 1));
	fake_slot_set(data, CKA_CLASS, &(CK_OBJECT_CLASS){ CKO_DATA }, sizeof(CK_OBJECT_CLASS));
	return data;
}

static void state_is_that_of_the_present_time(void)
{
	static const struct {
		enum kmip_state stored;
		int64_t activation_s, deactivation_s;
		const char *word, *fields;
	} cases[] = {
		{ KMIP_PRE_ACTIVE, KMIP_NO_DATE, KMIP_NO_DATE, " kmip:pre-active ",
		  "\"version\":0,\"state\":\"active\",\"kmip_state\":\"pre-active\"" },
		{ KMIP_PRE_ACTIVE, 1, KMIP_NO_DATE, " kmip:active ",
		  "\"state\":\"active\",\"kmip_state\":\"active\"" },
		{ KMIP_ACTIVE, 1, 2, " kmip:deactivated ",
		  "\"state\":\"retired\",\"kmip_state\":\"deactivated\"" },
		{ KMIP_COMPROMISED, 1, 2, " kmip:compromised ",
		  "\"state\":\"retired\",\"kmip_state\":\"compromised\"" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		begin_case();
		add_kmip_key("db", record_with_dates(cases[i].stored, 1, cases[i].activation_s,
		                                     cases[i].deactivation_s));
		runner_check("key list", 0, cases[i].word);
		runner_check("key list --json", 0, cases[i].fields);
	}
}

static void secret_data_is_listed_shown_and_destroyed(void)
{
	begin_case();
	CK_OBJECT_HANDLE data = add_secret_data("seed");
	runner_check("key list", 0, "secret-data");
	runner_check("key show seed", 0, "kmip:active");
	runner_check("key show seed --public", 1, "is secret data");
	runner_check("key destroy seed --yes", 0, "is destroyed");
	CU_ASSERT(fake_slot->objects[data].is_destroyed);
}

static void kmip_key_is_no_master_key(void)
{
	static const char *const commands[] = {
		"key rotate db",       "key convert db",
		"key wrap db <plain",  "key retire db",
		"key create db",       "key create db --escrow recipient",
		"key rewrap db plain", "key wrap pkcs11:object=db <plain"
	};
	begin_case();
	struct fake_object before =
		fake_slot->objects[add_kmip_key("db", record_of(KMIP_ACTIVE, 1))];
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		runner_check(commands[i], 1, "a KMIP key");
	CHECK_EQUAL(fake_slot->count, 1);
	CHECK_EQUAL(memcmp(before.attributes, fake_slot->objects[1].attributes,
	                   sizeof before.attributes),
	            0);
}

static void master_key_ignores_its_kmip_namesake(void)
{
	begin_case();
	runner_check("key create master", 0, "");
	struct fake_object before =
		fake_slot->objects[add_kmip_key("master", record_of(KMIP_ACTIVE, 1))];
	runner_check("key wrap master <plain >wrapped", 0, "");
	runner_check("key rotate " KMIP_ID_TEXT, 1, "a KMIP key");
	runner_check("key rotate master --yes", 0, "version 2");
	runner_check("key convert master", 0, "leads to one key");
	runner_check("key rewrap master wrapped", 0, "rewrapped");
	runner_check("key unwrap master <wrapped", 0, SECRET);
	runner_check("key destroy master --version all --yes", 0, "is destroyed");
	CHECK_EQUAL(fake_slot_count_stored(), 1);
	CU_ASSERT_FALSE(fake_slot->objects[2].is_destroyed);
	CHECK_EQUAL(memcmp(before.attributes, fake_slot->objects[2].attributes,
	                   sizeof before.attributes),
	            0);
}

static void secret_data_is_not_the_record_of_the_last_version(void)
{
	begin_case();
	runner_check("key create master", 0, "");
	CK_OBJECT_HANDLE data = add_secret_data("master (last version)");
	runner_check("key destroy master --yes", 0, "is destroyed");
	CU_ASSERT_FALSE(fake_slot->objects[data].is_destroyed);
}

static CK_OBJECT_HANDLE add_owned(CK_OBJECT_CLASS class, uint32_t type, const char *group,
                                  const char *id)
{
	CK_OBJECT_HANDLE object = add_key(FAKE_SLOT, "db", KMIP_ID);
	fake_slot_set(object, CKA_CLASS, &class, sizeof class);
	fake_slot_set(object, CKA_KEY_TYPE, &(CK_KEY_TYPE){ CKK_RSA }, sizeof(CK_KEY_TYPE));
	fake_slot_set(object, CKA_CRATON_KMIP_ID, id, strlen(id));

	struct buf record;
	buf_init(&record, KMIP_RECORD_SIZE_MAX);
	record_build(&record, 2, group, type);
	fake_slot_set(object, CKA_CRATON_KMIP, record.data, record.size);
	buf_finish(&record);
	return object;
}

static void data_objects_show_their_type_group_and_identifier(void)
{
	begin_case();
	add_owned(CKO_DATA, KMIP_DATA_CERTIFICATE, "sales", "first");
	add_owned(CKO_DATA, KMIP_DATA_OPAQUE, "\033stock", "second");

	runner_check("key list", 0, " certificate ");
	runner_check("key list", 0, "  GROUP\n");
	runner_check("key list --json", 0, "\"kmip_id\":\"first\",\"kmip_group\":\"sales\"");
	runner_check("key show first", 0, "group:      sales");
	runner_check("key show first --public", 1, "is a KMIP certificate");
	runner_check("key show second", 0, "group:      \\x1bstock");
	runner_check("key destroy second --yes", 0, "KMIP opaque object, group \\x1bstock");
}

static void public_key_of_another_group_is_no_part_of_a_pair(void)
{
	begin_case();
	add_owned(CKO_PRIVATE_KEY, 4, "sales", "private");
	add_owned(CKO_PUBLIC_KEY, 3, "sales", "public");
	runner_check("key show db", 0, "kmip id:  public");

	CK_OBJECT_HANDLE other = add_owned(CKO_PUBLIC_KEY, 3, "stock", "other");
	runner_check("key destroy db --yes", 1, "is the name of 2 keys");
	runner_check("key destroy private --yes", 0, "with its public key");
	CHECK_EQUAL(fake_slot_count_stored(), 1);
	CU_ASSERT_FALSE(fake_slot->objects[other].is_destroyed);
}

static void key_that_a_kmip_client_has_just_changed_is_not_destroyed(void)
{
	begin_case();
	CK_OBJECT_HANDLE key = add_owned(CKO_SECRET_KEY, 2, "sales", "first");
	fake_slot_set(key, CKA_KEY_TYPE, &(CK_KEY_TYPE){ CKK_AES }, sizeof(CK_KEY_TYPE));

	fake_slot->kmip_revision = 2;
	runner_check("key destroy db --yes", 1, "a KMIP client has just changed the key");
	CHECK_EQUAL(fake_slot_count_stored(), 1);

	fake_slot->kmip_revision = 1;
	runner_check("key destroy db --yes", 0, "is destroyed");
}

TESTS_WITH("cli: key_kmip", NULL, end_case, SAY(state_is_that_of_the_present_time),
           SAY(secret_data_is_listed_shown_and_destroyed), SAY(kmip_key_is_no_master_key),
           SAY(master_key_ignores_its_kmip_namesake),
           SAY(secret_data_is_not_the_record_of_the_last_version),
           SAY(data_objects_show_their_type_group_and_identifier),
           SAY(public_key_of_another_group_is_no_part_of_a_pair),
           SAY(key_that_a_kmip_client_has_just_changed_is_not_destroyed))
