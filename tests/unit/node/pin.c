/* The stored verifier of a PIN, and the lengths of new PINs. */
#include "node/login/pin.h"
#include "tests/unit/node/pin_asks.h"

static const struct pin_about about = { .serial = "0123456789abcdef", .role = USER };

static struct pin_record make_record(const void *pin, size_t size)
{
	Craton__PinVerifier verifier;
	struct pin_record record = { .is_set = true };
	CU_ASSERT_EQUAL_FATAL(pin_verifier_make(house.node->domain, &about, pin, size, &verifier),
	                      CKR_OK);
	memcpy(record.salt, verifier.salt.data, sizeof record.salt);
	memcpy(record.mac, verifier.mac.data, sizeof record.mac);
	pin_verifier_finish(&verifier);
	return record;
}

/* Flips a bit of each of these bytes in turn. They belong to the record or the PIN. */
static void check_each_byte_counts(uint8_t *bytes, size_t size, const struct pin_record *record,
                                   const uint8_t pin[PIN_SIZE_MAX])
{
	for (size_t i = 0; i < size; i++) {
		bytes[i] ^= 1;
		CU_ASSERT_EQUAL(pin_check(house.node->domain, &about, record, pin, PIN_SIZE_MAX),
		                CKR_PIN_INCORRECT);
		bytes[i] ^= 1;
	}
}

static void every_byte_of_pin_salt_and_mac_counts(void)
{
	uint8_t pin[PIN_SIZE_MAX] = "a PIN with zero bytes";
	struct pin_record record = make_record(pin, sizeof pin);
	check_each_byte_counts(pin, sizeof pin, &record, pin);
	check_each_byte_counts(record.salt, sizeof record.salt, &record, pin);
	check_each_byte_counts(record.mac, sizeof record.mac, &record, pin);
	CU_ASSERT_EQUAL(pin_check(house.node->domain, &about, &record, pin, sizeof pin - 1),
	                CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(pin_check(house.node->domain, &about, &record, pin, 0), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(pin_check(house.node->domain, &about, &record, pin, sizeof pin), CKR_OK);
}

static void verifier_is_bound_to_its_slot_and_role(void)
{
	struct pin_record record = make_record("1234", 4);
	CU_ASSERT_EQUAL(pin_check(house.node->domain,
	                          &(struct pin_about){ .serial = "0123456789abcdee", .role = USER },
	                          &record, "1234", 4),
	                CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(pin_check(house.node->domain,
	                          &(struct pin_about){ .serial = about.serial, .role = SO },
	                          &record, "1234", 4),
	                CKR_PIN_INCORRECT);
}

static void equal_pins_have_different_verifiers(void)
{
	struct pin_record first = make_record("1234", 4), second = make_record("1234", 4);
	CU_ASSERT_NOT_EQUAL(memcmp(first.mac, second.mac, sizeof first.mac), 0);
}

static CK_RV create_slot(const char *so_pin, const char *user_pin)
{
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.label = "short PINs";
	body.so_pin = bytes(so_pin);
	body.user_pin = bytes(user_pin);
	request.body_case = CRATON__REQUEST__BODY_SLOT_CREATE;
	request.slot_create = &body;
	return talk_rv(&talk, &request, NULL);
}

static void short_pin_is_refused_for_a_new_slot_and_from_the_so(void)
{
	begin();
	CU_ASSERT_EQUAL(create_slot("", USER_PIN), CKR_PIN_LEN_RANGE);
	CU_ASSERT_EQUAL(create_slot("123", USER_PIN), CKR_PIN_LEN_RANGE);
	CU_ASSERT_EQUAL(create_slot(SO_PIN, "123"), CKR_PIN_LEN_RANGE);
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("123"), CKR_PIN_LEN_RANGE);
}

static void start_node(void)
{
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: pin", start_node, stop_node, SAY(every_byte_of_pin_salt_and_mac_counts),
           SAY(verifier_is_bound_to_its_slot_and_role), SAY(equal_pins_have_different_verifiers),
           SAY(short_pin_is_refused_for_a_new_slot_and_from_the_so))
