/* Requests about the period of a master key, with a real token. */
#include "common/cryptoki/key/key_period.h"
#include "node/admin/admin_private.h"
#include "tests/unit/node/key_asks.h"

int64_t __real_clock_wall_ms(void);
int64_t __wrap_clock_wall_ms(void);

static _Thread_local int64_t ahead_ms;

int64_t __wrap_clock_wall_ms(void)
{
	return __real_clock_wall_ms() + ahead_ms;
}

/* Generates a pending version. It gets no period if `period_s` is 0. */
static Craton__Reply *generate_version(uint8_t number, uint64_t period_s, bool is_private)
{
	const uint8_t id[16] = { 'c', 'k', 0, 0, 0, number };
	uint8_t period[KEY_PERIOD_SIZE];
	key_period_encode(period_s, period);

	struct template wanted = { .count = 0 };
	template_number(&wanted, CKA_VALUE_LEN, 32);
	template_bytes(&wanted, CKA_LABEL, "master", 6);
	template_bytes(&wanted, CKA_ID, id, sizeof id);
	template_bool(&wanted, CKA_TOKEN, true);
	template_bool(&wanted, CKA_PRIVATE, is_private);

	static const CK_ATTRIBUTE_TYPE uses[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_SIGN, CKA_WRAP };
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
		template_bool(&wanted, uses[i], false);
	if (period_s)
		template_bytes(&wanted, CKA_CRATON_ROTATE_AFTER, period, sizeof period);
	return generate_by(CKM_AES_KEY_GEN, &wanted);
}

static CK_RV set_value(struct key *key, CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	struct template changes = { .count = 0 };
	Craton__Reply *reply;
	template_bytes(&changes, type, value, size);
	change(&key->ref, &changes, &reply);
	return rv_of(reply);
}

static CK_RV set_period(struct key *key, uint64_t period_s)
{
	uint8_t period[KEY_PERIOD_SIZE];
	key_period_encode(period_s, period);
	return set_value(key, CKA_CRATON_ROTATE_AFTER, period, sizeof period);
}

static struct key add_version(uint8_t number, uint64_t period_s)
{
	struct key key = { .reply = generate_version(number, period_s, true) };
	CU_ASSERT_EQUAL_FATAL(key.reply->rv, CKR_OK);
	key.ref = made_in(key.reply);
	CHECK_EQUAL(set_value(&key, CKA_ENCRYPT, "\1", 1), CKR_OK);
	return key;
}

/* Returns the period at the start of either attribute, or 0 if the key lacks the attribute. */
static uint64_t read_period(Craton__ObjectRef ref, CK_ATTRIBUTE_TYPE type)
{
	uint8_t value[64];
	size_t size;
	if (value_of(&ref, type, value, &size) != CKR_OK)
		return 0;

	struct cursor in = cursor_over(value, size);
	return cursor_u64(&in);
}

static void status_names_due_keys_only_to_an_administrator(void)
{
	begin();
	reply_free(add_version(1, 60).reply);

	ahead_ms = 3600000;
	for (size_t names_keys = 0; names_keys <= 1; names_keys++) {
		Craton__Status status = CRATON__STATUS__INIT;
		CU_ASSERT_FATAL(periods_describe(house.node, names_keys, &status));
		CHECK_EQUAL(status.periods->due, 1);
		CHECK_EQUAL(status.periods->n_examples, names_keys);
		craton__key_periods__free_unpacked(status.periods, NULL);
	}
	ahead_ms = 0;
}

static void new_version_gets_the_period_of_its_predecessor(void)
{
	begin();
	struct key first = add_version(1, 60);
	CHECK_EQUAL(read_period(first.ref, CKA_CRATON_SCHEDULE), 60);

	struct key second = add_version(2, KEY_PERIOD_S_MAX);
	CHECK_EQUAL(read_period(second.ref, CKA_CRATON_ROTATE_AFTER), 60);
	CHECK_EQUAL(read_period(second.ref, CKA_CRATON_SCHEDULE), 60);
	CHECK_EQUAL(read_period(first.ref, CKA_CRATON_SCHEDULE), 0);

	CHECK_EQUAL(set_period(&second, 0), CKR_OK);
	struct key third = add_version(3, 0);
	CHECK_EQUAL(read_period(third.ref, CKA_CRATON_SCHEDULE), 0);

	reply_free(first.reply);
	reply_free(second.reply);
	reply_free(third.reply);
}

static void only_a_master_key_takes_a_valid_period(void)
{
	begin();
	CHECK_EQUAL(rv_of(generate_version(1, 60, false)), CKR_TEMPLATE_INCONSISTENT);

	struct key key = add_version(1, 60);
	CHECK_EQUAL(set_period(&key, KEY_PERIOD_S_MAX + 1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(set_value(&key, CKA_CRATON_ROTATE_AFTER, "1", 1), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(set_value(&key, CKA_CRATON_SCHEDULE, "1", 1), CKR_ATTRIBUTE_TYPE_INVALID);

	struct key session = { .reply = copy(&key.ref, FLAGS({ CKA_TOKEN, false })) };
	session.ref = made_in(session.reply);
	CHECK_EQUAL(read_period(session.ref, CKA_CRATON_ROTATE_AFTER), 0);
	CHECK_EQUAL(set_period(&session, 60), CKR_TEMPLATE_INCONSISTENT);

	struct template hmac = token_key("hmac");
	template_bytes(&hmac, CKA_CRATON_ROTATE_AFTER, "\0\0\0\0\0\0\0\1", KEY_PERIOD_SIZE);
	CHECK_EQUAL(rv_of(generate(&hmac)), CKR_ATTRIBUTE_TYPE_INVALID);

	reply_free(key.reply);
	reply_free(session.reply);
}

TESTS("node: periods", SAY(status_names_due_keys_only_to_an_administrator),
      SAY(new_version_gets_the_period_of_its_predecessor),
      SAY(only_a_master_key_takes_a_valid_period))
