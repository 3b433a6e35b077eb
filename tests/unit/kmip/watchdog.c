/* A request waits only for a cause that can end without an administrator. */
#include "tests/unit/kmip/client.h"
#include "tools/kmip/service/service_private.h"
#include <limits.h>
#include <poll.h>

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
           SAY(unreadable_object_ends_a_list_without_a_reply))
