/* How often a request looks its mechanism up: ld's --wrap counts each look-up in the tables. A real
 * token, consensus of one. */
#include "backend/survey/capabilities.h"
#include "tests/unit/node/asks.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

static unsigned look_ups;

struct mechanism_row __real_mechanism_find(uint64_t type);
struct mechanism_row __wrap_mechanism_find(uint64_t type);
struct mechanism_row __wrap_mechanism_find(uint64_t type)
{
	look_ups++;
	return __real_mechanism_find(type);
}

const struct mechanism_facts *__real_mechanism_facts(CK_MECHANISM_TYPE type);
const struct mechanism_facts *__wrap_mechanism_facts(CK_MECHANISM_TYPE type);
const struct mechanism_facts *__wrap_mechanism_facts(CK_MECHANISM_TYPE type)
{
	look_ups++;
	return __real_mechanism_facts(type);
}

bool __real_capabilities_take_bytes(const struct capabilities *capabilities,
                                    CK_MECHANISM_TYPE type);
bool __wrap_capabilities_take_bytes(const struct capabilities *capabilities,
                                    CK_MECHANISM_TYPE type);
bool __wrap_capabilities_take_bytes(const struct capabilities *capabilities, CK_MECHANISM_TYPE type)
{
	look_ups++;
	return __real_capabilities_take_bytes(capabilities, type);
}

static void signature_looks_its_mechanism_up_once(void)
{
	Craton__Fault fault;
	begin();
	struct id id = generate_token_key("signs");
	CU_ASSERT_EQUAL_FATAL(mac_rv(&id, NULL, &fault), CKR_OK); /* loads the key */
	look_ups = 0;
	CU_ASSERT_EQUAL_FATAL(mac_rv(&id, NULL, &fault), CKR_OK);
	if (look_ups != 1)
		printf("\n\tlook_ups=%u", look_ups);
	CU_ASSERT_EQUAL(look_ups, 1);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: mechanism", NULL, tear_down, SAY(signature_looks_its_mechanism_up_once))
