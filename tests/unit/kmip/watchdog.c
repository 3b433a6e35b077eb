/* A request waits only for a cause that can end without an administrator. */
#include "common/base/write/draft.h"
#include "tests/unit/kmip/client.h"
#include "tools/kmip/service/service_private.h"
#include <limits.h>
#include <poll.h>
#include <unistd.h>

#define HOUR_MS 3600000

static const struct service_diagnosis down = { .state = SERVICE_CLUSTER_IS_DOWN };
static const struct service_diagnosis serving = { SERVICE_CLUSTER_SERVES, .patience_ms = 5000 };
static const struct service_diagnosis refusing = { .state = SERVICE_CLUSTER_REFUSES };

static bool judge_failures(struct operation_progress *progress,
                           const struct service_diagnosis *diagnosis, int64_t now_ms)
{
	progress->failure_count += WATCHDOG_FAILURES_MAX;
	return watchdog_judge(progress, diagnosis, now_ms);
}

static void failures_count_only_while_the_cluster_serves(void)
{
	struct operation_progress progress = { .advanced_ms = 1, .rv = CKR_DEVICE_ERROR };
	CU_ASSERT_FALSE(judge_failures(&progress, &serving, 10));
	CU_ASSERT_FALSE(judge_failures(&progress, &down, 20));
	CU_ASSERT_FALSE(judge_failures(&progress, &down, HOUR_MS));
	CU_ASSERT_FALSE(judge_failures(&progress, &serving, HOUR_MS));
	CU_ASSERT_FALSE(judge_failures(&progress, &serving, HOUR_MS + 4999));
	CU_ASSERT(judge_failures(&progress, &serving, HOUR_MS + 5000));
}

static void slow_call_ends_only_at_a_refusal(void)
{
	struct operation_progress progress = { .advanced_ms = 1 };
	CU_ASSERT_FALSE(watchdog_judge(&progress, &serving, 2000));
	CU_ASSERT_FALSE(watchdog_judge(&progress, &serving, HOUR_MS));
	CU_ASSERT(watchdog_judge(&progress, &refusing, HOUR_MS));
}

static void timeout_after_an_outage_is_repeated(void)
{
	struct operation_progress progress = { .advanced_ms = 1, .rv = CKR_DEVICE_ERROR };
	CU_ASSERT_FALSE(judge_failures(&progress, &down, 10));
	CU_ASSERT_FALSE(judge_failures(&progress, &serving, 20));

	progress.failure_count++;
	CU_ASSERT_FALSE(watchdog_judge(&progress, &serving, HOUR_MS));
}

static void refusal_spares_idle_and_newer_requests(void)
{
	struct operation_progress idle = { .advanced_ms = 0 };
	struct operation_progress newer = { .advanced_ms = 2001, .rv = CKR_DEVICE_ERROR };
	CU_ASSERT_FALSE(watchdog_judge(&idle, &refusing, 2000));
	CU_ASSERT_FALSE(watchdog_judge(&newer, &refusing, 2000));
}

static void wrong_pin_ends_a_request_only_with_a_majority(void)
{
	client_start();
	fake.is_logged_in = false;
	fake.lacks_majority = true;
	setenv("CRATON_PIN", "wrong-pin", 1);
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(client.waits, CLIENT_WAITS_MAX);

	fake.lacks_majority = false;
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(client.waits, 0);
}

static char pin_file[32];

static void write_pin(const char *pin)
{
	CHECK_EQUAL(file_write(pin_file, pin, strlen(pin), 0600), ERR_OK);
}

static void correct_pin(void)
{
	write_pin(FAKE_PIN);
}

static void ignore_hang_up(void *context, const char *cause)
{
	(void)context;
	(void)cause;
}

/* Only the session of client_send is a connection. The other one is an operator's command. */
static void start_with_outdated_pin_file(void)
{
	client_start();
	CREATE_KEY("", 1);
	service_session_set_connection(client_session_at(0), 1, ignore_hang_up);

	strcpy(pin_file, "/tmp/craton-kmip-pin-XXXXXX");
	close(mkstemp(pin_file));
	write_pin("outdated-pin");
	fake_settings.pin_file = pin_file;
	fake.is_logged_in = false;
	fake.logins = 0;
}

static void request_waits_for_a_new_pin_file(void)
{
	start_with_outdated_pin_file();
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(client.waits, CLIENT_WAITS_MAX);
	CHECK_EQUAL(fake.logins, 1);

	unlink(pin_file);
	client.on_wait = correct_pin;
	CHECK_REPLY(LOCATE, "", ID(1));
	CHECK_EQUAL(fake.logins, 2);
	unlink(pin_file);
}

static void wait_for_a_pin_file_ends_and_begins_again_with_a_new_refusal(void)
{
	start_with_outdated_pin_file();
	CHECK_REPLY(LOCATE, "", "closed");

	struct service *service = client_session_at(0)->service;
	service->pin_file_deadline -= HOUR_MS;
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(client.waits, 0);
	CHECK_EQUAL(fake.logins, 1);

	/* The session now stands for a new connection. */
	atomic_store(&client_session_at(0)->watched.is_abandoned, false);
	fake.pin_generation++;
	client.on_wait = correct_pin;
	CHECK_REPLY(LOCATE, "", ID(1));
	unlink(pin_file);
}

static void command_does_not_wait_for_a_pin_file(void)
{
	start_with_outdated_pin_file();
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_LOCATE, ""), "closed");
	CHECK_EQUAL(client.waits, 0);
	unlink(pin_file);
}

static struct service_diagnosis report_serving(void)
{
	return (struct service_diagnosis){ .state = SERVICE_CLUSTER_SERVES };
}

static bool wait_without_end(void *context, int ms)
{
	(void)context;
	poll(NULL, 0, ms > 0);
	return true;
}

static void unreadable_object_ends_a_list_without_a_reply(void)
{
	client_start();
	CREATE_KEY("", 1);
	fake.failed_reads = UINT_MAX;

	struct service_settings settings = fake_settings;
	struct service *service = NULL;
	settings.diagnose = report_serving;
	CU_ASSERT_EQUAL_FATAL(service_create(&settings, &service, NULL), ERR_OK);

	struct service_peer peer = { wait_without_end, NULL };
	struct batch_item call = { .session = service_session_create(service, peer),
		                   .placeholder = &(struct kmip_id){ "" },
		                   .reply = &(struct buf){ .size = 0 } };
	CHECK_EQUAL(operation_run(&call, OPERATION_LOCATE), REASON_RETRY);
	CU_ASSERT_PTR_NOT_NULL(service_session_get_refusal(call.session));

	service_session_destroy(call.session);
	service_destroy(service);
}

TESTS_WITH("watchdog", NULL, client_stop, SAY(failures_count_only_while_the_cluster_serves),
           SAY(slow_call_ends_only_at_a_refusal), SAY(timeout_after_an_outage_is_repeated),
           SAY(refusal_spares_idle_and_newer_requests),
           SAY(wrong_pin_ends_a_request_only_with_a_majority),
           SAY(request_waits_for_a_new_pin_file),
           SAY(wait_for_a_pin_file_ends_and_begins_again_with_a_new_refusal),
           SAY(command_does_not_wait_for_a_pin_file),
           SAY(unreadable_object_ends_a_list_without_a_reply))
