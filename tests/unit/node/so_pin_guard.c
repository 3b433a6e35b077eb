/* A node passes one wrong SO PIN to its token. This program is also the worker that
 * logs in, and there the PIN says how the token misbehaves. */
#include "node/config/so_pin_guard.h"
#include "backend/token/module.h"
#include "backend/worker/worker.h"
#include "common/base/file.h"
#include "node/enrol/sponsor.h"
#include "tests/unit/node/asks.h"
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define WRONG_PIN "wrong-pin"
#define CRASHING_PIN "crashing-pin"
#define VENDOR_CODE_PIN "vendor-code-pin"
#define BUSY_PIN "busy-pin"

/* The worker is another process, so a variable of its environment fills the disk. */
#define FULL_DISK_VARIABLE "CRATON_TEST_FULL_DISK"

static unsigned workers;
static void (*before_worker)(void);
static struct complaint refusal;

__attribute__((constructor)) static void become_worker(int argc, char **argv)
{
	if (sponsor_is_worker(argc, argv))
		_exit(sponsor_worker_main());
}

static bool is_pin(const struct secret *pin, const char *text)
{
	return pin && secret_equal(pin->data, pin->size, text, strlen(text));
}

typeof(module_login) __wrap_module_login, __real_module_login;
enum err __wrap_module_login(const struct module *module, CK_SESSION_HANDLE session,
                             CK_USER_TYPE user, const struct secret *pin,
                             struct complaint *complaint)
{
	if (is_pin(pin, CRASHING_PIN))
		_exit(1);
	if (is_pin(pin, VENDOR_CODE_PIN))
		return module_complain(module, complaint, "login", CKR_VENDOR_DEFINED);
	if (is_pin(pin, BUSY_PIN))
		return ERR_BUSY;
	return __real_module_login(module, session, user, pin, complaint);
}

typeof(file_write) __wrap_file_write, __real_file_write;
enum err __wrap_file_write(const char *path, const void *data, size_t size, unsigned mode)
{
	if (!strstr(path, SO_PIN_RECORD_FILE) || !getenv(FULL_DISK_VARIABLE))
		return __real_file_write(path, data, size, mode);

	errno = ENOSPC;
	return ERR_IO;
}

typeof(worker_run) __wrap_worker_run, __real_worker_run;
enum err __wrap_worker_run(const struct worker_job *job, struct worker_end *end,
                           struct complaint *complaint)
{
	void (*hook)(void) = before_worker;
	before_worker = NULL;
	if (hook)
		hook();

	workers++;
	return __real_worker_run(job, end, complaint);
}

static enum err send_request(const struct enrol_request *request, const char *pin)
{
	struct sponsor_terms terms = { { pin, strlen(pin) }, "", deadline_in(PATIENCE_MS) };
	struct buf answer;
	buf_init(&answer, ENROL_TEXT_SIZE_MAX);
	enum err err = sponsor_answer_by_worker(house.node, request, &terms, &answer, &refusal);
	buf_finish(&answer);
	return err;
}

static enum err send_pin(const char *pin)
{
	return send_request(NULL, pin);
}

static void begin_allowed(void)
{
	begin();
	CHECK_EQUAL(so_pin_guard_allow(house.config.state_folder, NULL), ERR_OK);
	unsetenv(FULL_DISK_VARIABLE);
	workers = 0;
}

static void check_held_back(void)
{
	unsigned before = workers;
	CU_ASSERT_TRUE(so_pin_guard_holds_back(house.node));
	CHECK_EQUAL(send_pin(SOFTHSM_SO_PIN), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal.text, "allow-so-pin"));
	CHECK_EQUAL(workers, before);
}

static void wrong_pin_is_the_last_until_root_allows_more(void)
{
	begin_allowed();
	CHECK_EQUAL(send_pin(SOFTHSM_SO_PIN), ERR_OK);
	CHECK_EQUAL(send_pin(WRONG_PIN), ERR_REFUSED);
	CHECK_EQUAL(workers, 2);
	check_held_back();

	house_stop(&house);
	house_start(&house, false);
	check_held_back();

	CHECK_EQUAL(so_pin_guard_allow(house.config.state_folder, NULL), ERR_OK);
	CHECK_EQUAL(send_pin(SOFTHSM_SO_PIN), ERR_OK);
}

static void wrong_pin_of_a_command_counts_for_the_node(void)
{
	begin_allowed();
	struct secret *pin = secret_create(WRONG_PIN, strlen(WRONG_PIN));
	so_pin_record_update(
		so_pin_record_locate(house.config.state_folder, nullptr, nullptr, 0).text, pin,
		PIN_OUTCOME_REFUSED);
	secret_destroy(pin);
	check_held_back();
}

static void crash_or_unknown_code_counts_as_a_wrong_pin(void)
{
	static const char *const pins[] = { CRASHING_PIN, VENDOR_CODE_PIN };
	for (size_t i = 0; i < sizeof pins / sizeof *pins; i++) {
		begin_allowed();
		CHECK_EQUAL(send_pin(pins[i]), ERR_REFUSED);
		CHECK_EQUAL(workers, 1);
		check_held_back();
	}
}

static void busy_token_or_bad_request_does_not_count_as_a_wrong_pin(void)
{
	static struct enrol_request request = { .level = DOMAIN_TRUSTED };
	begin_allowed();
	enrol_request_set_key(&request, &(struct bytes){ "no key", 6 });
	CHECK_EQUAL(send_request(&request, SOFTHSM_SO_PIN), ERR_CONFIG);
	CHECK_EQUAL(send_pin(BUSY_PIN), ERR_BUSY);
	CU_ASSERT_FALSE(so_pin_guard_holds_back(house.node));
}

static void send_second_pin(void)
{
	CU_ASSERT_FALSE(so_pin_guard_holds_back(house.node));
	CHECK_EQUAL(send_pin(WRONG_PIN), ERR_BUSY);
}

static void only_one_pin_is_tried_at_a_time(void)
{
	begin_allowed();
	before_worker = send_second_pin;
	CHECK_EQUAL(send_pin(WRONG_PIN), ERR_REFUSED);
	CHECK_EQUAL(workers, 1);
}

static void no_pin_is_tried_on_a_full_disk(void)
{
	begin_allowed();
	setenv(FULL_DISK_VARIABLE, "yes", true);
	CHECK_EQUAL(send_pin(SOFTHSM_SO_PIN), ERR_REFUSED);

	unsetenv(FULL_DISK_VARIABLE);
	CHECK_EQUAL(send_pin(SOFTHSM_SO_PIN), ERR_OK);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: so_pin_guard", NULL, close_house,
           SAY(wrong_pin_is_the_last_until_root_allows_more),
           SAY(wrong_pin_of_a_command_counts_for_the_node),
           SAY(crash_or_unknown_code_counts_as_a_wrong_pin),
           SAY(busy_token_or_bad_request_does_not_count_as_a_wrong_pin),
           SAY(only_one_pin_is_tried_at_a_time), SAY(no_pin_is_tried_on_a_full_disk))
