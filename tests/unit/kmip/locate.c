/* Filters and pages. */
#include "tests/unit/kmip/client.h"
#include "tools/kmip/service/memory.h"

static void create_objects(void)
{
	client_start();
	CREATE_KEY(NAME("a") " [Object Group]=one [x-n]:2=1 [Cryptographic Usage Mask]=4 "
	                     "[Activation Date]=10",
	           1);
	CREATE_KEY(NAME("b") " [Object Group]=one [Object Group]=two [x-n]=1 [Activation Date]=20 "
	                     "[Usage Limits]{USAGE_LIMITS_TOTAL=77 USAGE_LIMITS_UNIT=1}",
	           2);
	CHECK_REPLY(REGISTER, GIVEN_SECRET(NAME("c") " [Object Group]=two", "pw"), ID(3));
}

static void every_filter_must_match(void)
{
	create_objects();
	CHECK_REPLY(LOCATE, "", ID(1) " " ID(2) " " ID(3));
	CHECK_REPLY(LOCATE, "[Object Group]=two", ID(2) " " ID(3));
	CHECK_REPLY(LOCATE, "[Object Group]=two [Object Group]=one", ID(2));
	CHECK_REPLY(LOCATE, "[Object Type]=7", ID(3));
	CHECK_REPLY(LOCATE, "[Object Type]=1", "");
	CHECK_REPLY(LOCATE, "[Object Type]=7 " NAME("a"), "");
	CHECK_REPLY(LOCATE, NAME("a") NAME("b"), "");
	CHECK_REPLY(LOCATE, "[Name]{NAME_VALUE=b}", ID(2));
	CHECK_REPLY(LOCATE, "[Unique Identifier]=#2", ID(2));
	CHECK_REPLY(LOCATE, "[x-n]:2=1", ID(1));
	CHECK_REPLY(LOCATE, "[State]=1", ID(3));
	CHECK_REPLY(LOCATE, "[Cryptographic Usage Mask]=4", ID(1) " " ID(2));
	CHECK_REPLY(LOCATE, "[Cryptographic Usage Mask]=12", ID(2));
	CHECK_REPLY(LOCATE, "[Activation Date]=10", ID(1));
	CHECK_REPLY(LOCATE, "[Activation Date]=11 [Activation Date]=20", ID(2));
	CHECK_REPLY(LOCATE, "[Usage Limits]{USAGE_LIMITS_COUNT=10}", ID(2));
	CHECK_REPLY(LOCATE, "[Usage Limits]{USAGE_LIMITS_COUNT=78}", "");
	CHECK_REPLY(LOCATE, "STORAGE_STATUS_MASK=1 " NAME("a"), ID(1));
	CHECK_REPLY(LOCATE, "STORAGE_STATUS_MASK=2", "");
	CHECK_EQUAL(fake.value_reads, 0);
}

static void unknown_filter_is_refused(void)
{
	create_objects();
	CHECK_FAILURE(LOCATE, "[CryptographicLength]=128", INVALID_FIELD);
	CHECK_FAILURE(LOCATE, "OBJECT_GROUP_MEMBER=1", FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(LOCATE, "OFFSET_ITEMS=-1", INVALID_FIELD);
}

#define FOUR(text) text " " text " " text " " text
#define SIXTEEN(text) FOUR(FOUR(text))

static void filters_and_their_fields_are_limited(void)
{
	create_objects();
	CHECK_REPLY(LOCATE, FOUR(SIXTEEN("[x-n]=1")), ID(2));
	CHECK_FAILURE(LOCATE, FOUR(SIXTEEN("[x-n]=1")) " [x-n]=1", INVALID_FIELD);
	CHECK_REPLY(LOCATE, "[x-n]{" SIXTEEN("DATA=a") "}", "");
	CHECK_FAILURE(LOCATE, "[x-n]{" SIXTEEN("DATA=a") " DATA=a}", INVALID_FIELD);
}

static void pages_come_from_one_search_and_end(void)
{
	create_objects();
	client.minor = 0;
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=2", ID(1) " " ID(2));
	attribute_list_finish(&fake.objects[1]);
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=2 OFFSET_ITEMS=2", ID(3));
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=2 OFFSET_ITEMS=3", "");
	client.minor = 3;
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1 OFFSET_ITEMS=0", "LOCATED_ITEMS=2 " ID(2));
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1 OFFSET_ITEMS=1 [Object Type]=7", "LOCATED_ITEMS=1");
}

static void list_that_lost_its_memory_skips_no_object(void)
{
	for (size_t destroyed = 1; destroyed <= 2; destroyed++) {
		create_objects();
		CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=2", ID(1) " " ID(2));
		memory_release_all(client_session_at(0));
		attribute_list_finish(&fake.objects[destroyed]);

		const char *rest = destroyed == 1 ? ID(3) : ID(1) " " ID(3);
		CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=2 OFFSET_ITEMS=2", rest);
	}
}

TESTS_WITH("locate", NULL, client_stop, SAY(every_filter_must_match),
           SAY(unknown_filter_is_refused), SAY(filters_and_their_fields_are_limited),
           SAY(pages_come_from_one_search_and_end), SAY(list_that_lost_its_memory_skips_no_object))
