/* While the version gate is closed, other nodes could not keep a KMIP name unique. */
#include "tests/support/kmip_record.h"
#include "tests/unit/node/key_asks.h"

static void record_is_an_unknown_attribute(void)
{
	fake_keep_gate_closed();
	house_keep_gate_closed();
	begin();
	struct template wanted = token_key("first");
	template_bytes(&wanted, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));
	CHECK_EQUAL(rv_of(generate(&wanted)), CKR_ATTRIBUTE_TYPE_INVALID);
	house_close(&house);
}

TESTS("node: kmip_closed", SAY(record_is_an_unknown_attribute))
