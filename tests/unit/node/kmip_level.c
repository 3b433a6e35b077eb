/* At the level of release 0.4.0, other nodes could not apply an extended KMIP record. */
#include "tests/support/kmip_record.h"
#include "tests/unit/node/key_asks.h"

static atomic_uint level_max = UINT32_MAX;

uint32_t __real_directory_level(struct directory *directory);
uint32_t __wrap_directory_level(struct directory *directory);

uint32_t __wrap_directory_level(struct directory *directory)
{
	uint32_t level = __real_directory_level(directory);

	return level < level_max ? level : level_max;
}

static void extended_record_needs_its_own_level(void)
{
	begin();
	struct template basic = token_key("basic");
	struct template extended = token_key("extended");
	template_bytes(&basic, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));
	template_bytes(&extended, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_ACTIVE, 1));

	level_max = KMIP_LEVEL;
	CHECK_EQUAL(rv_of(generate(&basic)), CKR_OK);
	CHECK_EQUAL(rv_of(generate(&extended)), CKR_ATTRIBUTE_TYPE_INVALID);

	level_max = KMIP_EXTENDED_LEVEL;
	CHECK_EQUAL(rv_of(generate(&extended)), CKR_OK);
	house_close(&house);
}

TESTS("node: kmip_level", SAY(extended_record_needs_its_own_level))
