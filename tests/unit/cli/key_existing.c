/* `craton key create --if-missing` beside a key with the label, on a slot in memory. */
#include "common/base/array.h"
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"

static int run_with_options(const char *words, const char *options)
{
	return runner_run(path_format("%s%s%s", words, *options ? " " : "", options).text);
}

static int create_again(const char *options)
{
	size_t count = fake_slot->count;
	int status = run_with_options("key create k --if-missing", options);
	CHECK_EQUAL(fake_slot->count, count);
	return status;
}

static void existing_key_is_kept_only_if_it_has_what_the_options_ask_for(void)
{
	static const struct {
		const char *first, *again;
		int status;
	} cases[] = {
		{ "", "", 0 },
		{ "", "--type aes-128", 1 },
		{ "", "--type hmac-sha256", 1 },
		{ "--type hmac-sha256", "--type hmac-sha256", 0 },
		{ "--type hmac-sha256", "--type hmac-sha512", 1 },
		{ "--type rsa-2048", "--type rsa-4096", 1 },
		{ "--extractable", "--extractable", 0 },
		{ "--extractable", "", 1 },
		{ "", "--extractable", 1 },
		{ "--mechanisms aes-gcm", "", 0 },
		{ "--mechanisms aes-gcm,aes-ecb", "--mechanisms aes-ecb,aes-gcm", 0 },
		{ "--mechanisms aes-gcm", "--mechanisms aes-gcm,aes-ecb", 1 },
		{ "", "--mechanisms aes-gcm", 1 },
		{ "--escrow recipient", "--escrow recipient --folder elsewhere", 0 },
		{ "--escrow recipient", "--escrow other", 1 },
		{ "--escrow recipient", "--escrow none", 1 },
		{ "", "--escrow recipient", 1 },
		{ "--rotate-after 1d", "--rotate-after 24h", 0 },
		{ "--rotate-after 1d", "--rotate-after 2d", 1 },
		{ "--rotation refuse", "--rotation refuse", 0 },
		{ "--rotation refuse", "--rotate-after 1d", 1 },
		{ "", "--rotation refuse", 1 },
	};

	for (int i = 0; i < (int)COUNT(cases); i++) {
		begin_case();
		runner_write_recipient("other", 2);
		CHECK_EQUAL(run_with_options("key create k", cases[i].first), 0);
		CHECK_EQUAL(10 * i + create_again(cases[i].again), 10 * i + cases[i].status);
	}
}

static void rotated_key_is_kept_and_a_retired_one_is_not(void)
{
	begin_case();
	runner_check("key create k", 0, "");
	runner_check("key rotate k --yes", 0, "");
	CHECK_EQUAL(create_again(""), 0);

	runner_check("key retire k", 0, "");
	CHECK_EQUAL(create_again(""), 1);
}

static void key_with_a_twin_label_is_not_kept(void)
{
	begin_case();
	runner_check("key create k", 0, "");
	CK_OBJECT_HANDLE twin = add_key(FAKE_SLOT, "k", "another program.");
	CHECK_EQUAL(create_again(""), 1);

	set_flag(twin, CKA_PRIVATE, CK_FALSE);
	CHECK_EQUAL(create_again(""), 1);
}

TESTS_WITH("cli: existing key", nullptr, end_case,
           SAY(existing_key_is_kept_only_if_it_has_what_the_options_ask_for),
           SAY(rotated_key_is_kept_and_a_retired_one_is_not),
           SAY(key_with_a_twin_label_is_not_kept))
