/* Create, Register, Locate, Revoke and AddAttribute obey or refuse each value of their fields. */
#include "tests/unit/kmip/client.h"

#define OCCURRENCE " ATTRIBUTE_NAME=Compromise_Occurrence_Date"

static void create_key(void)
{
	client_start();
	CREATE_KEY("[Object Group]=one [Object Group]=two [Activation Date]=20", 1);
}

static void locate_obeys_an_attribute_index(void)
{
	create_key();
	CHECK_REPLY(LOCATE, "[Object Group/1]=two", ID(1));
	CHECK_REPLY(LOCATE, "[Object Group/1]=one", "");
}

static void locate_refuses_a_third_date_and_obeys_the_storage(void)
{
	create_key();
	CHECK_FAILURE(LOCATE, "[Activation Date]=1 [Activation Date]=2 [Activation Date]=30",
	              INVALID_FIELD);
	CHECK_REPLY(LOCATE, "STORAGE_STATUS_MASK=4", "");
	CHECK_REPLY(LOCATE, "STORAGE_STATUS_MASK=3", ID(1));
}

static void added_attribute_gets_the_next_index(void)
{
	create_key();
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [Object Group/5]=three",
	            ID(1) " [Object Group/2]=three");
}

static void unknown_revocation_code_deactivates(void)
{
	create_key();
	CHECK_REPLY(REVOKE, ID(1) " REVOCATION_REASON{REVOCATION_REASON_CODE=8}", ID(1));
	CHECK_REPLY(LOCATE, "[State]=3", ID(1));
}

static void usage_count_of_0_starts_at_the_total(void)
{
	client_start();
	CREATE_KEY("[Usage Limits]{USAGE_LIMITS_TOTAL=9 USAGE_LIMITS_COUNT=0 USAGE_LIMITS_UNIT=1}",
	           1);
	CHECK_REPLY(LOCATE, "[Usage Limits]{USAGE_LIMITS_COUNT=9}", ID(1));
}

#define PGP_CERTIFICATE(type) \
	"OBJECT_TYPE=1 TEMPLATE_ATTRIBUTE{[Certificate Type]=" #type "} " \
	"CERTIFICATE{CERTIFICATE_TYPE=2 CERTIFICATE_VALUE=a}"

/* The second request passes the check of its attributes, and fails only because of PGP. */
static void certificate_type_may_be_repeated(void)
{
	client_start();
	CHECK_FAILURE(REGISTER, PGP_CERTIFICATE(1), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, PGP_CERTIFICATE(2), FEATURE_NOT_SUPPORTED);
}

static void earliest_occurrence_of_a_compromise_is_kept(void)
{
	create_key();
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE " COMPROMISE_OCCURRENCE_DATE=50", ID(1));
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE " COMPROMISE_OCCURRENCE_DATE=60", ID(1));
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) OCCURRENCE, ID(1) " [Compromise Occurrence Date]=50");

	CHECK_REPLY(REVOKE, ID(1) COMPROMISE " COMPROMISE_OCCURRENCE_DATE=40", ID(1));
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) OCCURRENCE, ID(1) " [Compromise Occurrence Date]=40");
}

TESTS_WITH("field_values", NULL, client_stop, SAY(locate_obeys_an_attribute_index),
           SAY(locate_refuses_a_third_date_and_obeys_the_storage),
           SAY(added_attribute_gets_the_next_index), SAY(unknown_revocation_code_deactivates),
           SAY(usage_count_of_0_starts_at_the_total), SAY(certificate_type_may_be_repeated),
           SAY(earliest_occurrence_of_a_compromise_is_kept))
