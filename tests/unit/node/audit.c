/* Results in the log that tests/system/audit/log can't bring about with the programs. A real token,
 * consensus of one. */
#include "common/base/log/log_history.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/asks.h"
#include <string.h>

static size_t count_lines(const char *start, const char *part)
{
	static struct log_event events[LOG_HISTORY_MAX];
	size_t count = log_history_read(events, LOG_HISTORY_MAX), found = 0;
	for (size_t i = 0; i < count; i++)
		found += strncmp(events[i].text, start, strlen(start)) == 0 &&
		         strstr(events[i].text, part);
	return found;
}

static void unconfirmed_destruction_is_logged_as_unknown(void)
{
	Craton__Fault fault;
	begin();
	struct id id = generate_token_key("doomed");
	fake_settles(false);
	destroy(&id, &fault);
	fake_settles(true);
	CU_ASSERT_EQUAL(count_lines("destroy object", "label=\"doomed\""), 1);
	CU_ASSERT_EQUAL(count_lines("destroy object", "result=unknown"), 1);
}

static void remove_slot_as(const char *name)
{
	Craton__SlotRemove body = CRATON__SLOT_REMOVE__INIT;
	REQUEST(SLOT_REMOVE, slot_remove, body);
	talk.client = (struct client){ .identity.kind = IDENTITY_CLIENT };
	snprintf(talk.client.identity.name, sizeof talk.client.identity.name, "%s", name);
	reply_free(talk_ask(&talk, &request));
}

static void refusals_are_limited_for_each_client(void)
{
	begin();
	for (int i = 0; i < 50; i++)
		remove_slot_as("noisy");
	remove_slot_as("quiet");
	CU_ASSERT_EQUAL(
		count_lines("remove slot", "result=refused reason=\"noisy may not administer"), 20);
	CU_ASSERT_EQUAL(
		count_lines("remove slot", "result=refused reason=\"quiet may not administer"), 1);
	stepped_clock_advance(1000);
	remove_slot_as("noisy");
	CU_ASSERT_EQUAL(count_lines("remove slot", "suppressed=30"), 1);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node/audit", log_history_start, tear_down,
           SAY(unconfirmed_destruction_is_logged_as_unknown),
           SAY(refusals_are_limited_for_each_client))
