/* The text of wrapped files, the labels of versions, and the rule for FILE.earlier. */
#include "tools/keys/master.h"
#include "tests/check.h"
#include <stdlib.h>

#define HEAD "craton-wrapped-1 636b00000002a0a1a2a3a4a5a6a7a8a9 000102030405060708090a0b "
#define LINE HEAD "AAECAwQFBgcICQoLDA0ODxA="
#define SLOT_SECRET_LINE "01 000102030405060708090a0b0c0d0e0f AAECAwQFBgcICQoLDA0ODw=="

/* The line as it is written again, or the refusal. */
static const char *reformat_text(const char *text)
{
	static char result[256];
	struct wrapped_file file;
	const char *refusal = wrapped_file_parse(text, strlen(text), &file);
	char *line = refusal || file.is_slot_secret ? NULL : wrapped_file_format(&file);
	snprintf(result, sizeof result, "%s", refusal ? refusal : line ? line : "slot-secret");
	free(line);
	wrapped_file_finish(&file);
	return result;
}

static void wrapped_file_survives_an_editor(void)
{
	CU_ASSERT_STRING_EQUAL(reformat_text(LINE), LINE "\n");
	CU_ASSERT_STRING_EQUAL(reformat_text("> " HEAD "\r\n> AAECAwQFBg\n> cICQoLDA0ODxA="),
	                       HEAD "AAECAwQFBgcICQoLDA0ODxA=\n");
	CU_ASSERT_STRING_EQUAL(reformat_text("\xef\xbb\xbf\r\n " LINE " \r\n\r\n\t\n"), LINE "\n");
	CU_ASSERT_STRING_EQUAL(reformat_text("\xef\xbb\xbf" SLOT_SECRET_LINE "\r\na remark\n"),
	                       "slot-secret");
}

static void damaged_file_is_refused_with_its_reason(void)
{
	static const char *const cases[][2] = {
		{ " \n", "empty" },
		{ "\xff\xfe"
		  "c",
		  "UTF-16" },
		{ "a password\n", "not written by" },
		{ "craton-wrapped-2 01", "upgrade" },
		{ LINE "\n" LINE, "second line" },
		{ "craton-wrapped-1=C2=A001", "spaces" },
		{ LINE " x", "damaged" },
		{ HEAD, "damaged" },
		{ HEAD "AAECAwQFBgcICQoLDA0O", "damaged" },
		{ HEAD "AAECAwQFBgcICQoLDA0ODxB=", "damaged" },
		{ HEAD "AAE=AwQFBgcICQoLDA0ODxAR", "damaged" },
		{ "01 000102030405060708090a0b0c0d0e0f AAECAwQFBgcICQoLDA0ODxA=", "damaged" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (!strstr(reformat_text(cases[i][0]), cases[i][1]))
			CU_ASSERT_STRING_EQUAL(reformat_text(cases[i][0]), cases[i][1]);
}

static void earlier_envelope_is_kept_until_it_is_destroyed_and_saved_twice(void)
{
	enum {
		UNKNOWN = CK_CRATON_BACKUP_UNKNOWN,
		LACKS = CK_CRATON_BACKUP_LACKS,
		OLDER = CK_CRATON_BACKUP_OLDER,
		HAS = CK_CRATON_BACKUP_HAS
	};
	static const struct {
		struct earlier_facts facts;
		enum earlier_action action;
	} cases[] = {
		{ { LACKS, OLDER, .is_replaced = true }, EARLIER_SAVE },
		{ { UNKNOWN, UNKNOWN, .is_replaced = true }, EARLIER_SAVE },
		{ { LACKS, LACKS, .is_replaced = true, .exists = true }, EARLIER_KEEP },
		{ { LACKS, OLDER, .is_replaced = true, .exists = true, .opens = true },
		  EARLIER_KEEP },
		{ { LACKS, OLDER, .is_replaced = true, .exists = true }, EARLIER_SAVE },
		{ { LACKS, OLDER, LACKS, .is_replaced = true, .exists = true,
		    .is_destroyed = true },
		  EARLIER_SET_ASIDE },
		{ { LACKS, OLDER, OLDER, .is_replaced = true, .exists = true,
		    .is_destroyed = true },
		  EARLIER_SAVE },
		{ { LACKS, LACKS, .exists = true }, EARLIER_KEEP },
		{ { UNKNOWN, UNKNOWN, .exists = true }, EARLIER_KEEP },
		{ { HAS, HAS, .exists = true, .opens = true }, EARLIER_KEEP },
		{ { HAS, HAS, .is_replaced = true }, EARLIER_SAVE },
		{ { HAS, HAS, .exists = true, .is_destroyed = true }, EARLIER_REMOVE },
		{ { LACKS, HAS, .exists = true, .is_destroyed = true }, EARLIER_KEEP },
		/* the backup may have the newest version while it was pending */
		{ { OLDER, HAS, .exists = true, .is_destroyed = true }, EARLIER_KEEP },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_EQUAL(10 * i + master_plan_earlier(&cases[i].facts),
		            10 * i + cases[i].action);
}

static size_t measure_name(const char *label, const struct key_id *id)
{
	return version_label_measure_name(label, strlen(label), id);
}

static void label_loses_only_the_ending_of_its_own_version(void)
{
	struct key_id id = version_id_create(12), other = version_id_create(12),
		      foreign = { { 1 }, 1 };
	CU_ASSERT_STRING_EQUAL(version_label_format("master", 12, NULL).text,
	                       "master (version 12)");
	CHECK_EQUAL(measure_name("master (version 12)", &id), 6);
	CHECK_EQUAL(measure_name("master (version 0)", &foreign), 6);
	CHECK_EQUAL(measure_name(version_label_format("master", 12, &id).text, &id), 6);
	CU_ASSERT(measure_name(version_label_format("master", 12, &other).text, &id) > 6);
	CHECK_EQUAL(measure_name("master (version 2)", &id), 18);
	CHECK_EQUAL(measure_name(" (version 12)", &id), 13);
}

TESTS("keys formats", SAY(wrapped_file_survives_an_editor),
      SAY(damaged_file_is_refused_with_its_reason),
      SAY(earlier_envelope_is_kept_until_it_is_destroyed_and_saved_twice),
      SAY(label_loses_only_the_ending_of_its_own_version))
