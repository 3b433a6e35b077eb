/* `cratond domain retire` waits for reports that the peers have measured after it began. The node
 * and the clock are fakes. */
#include "tests/check.h"
#include "tools/commands/removal/host_states.h"
#include "tools/commands/removal/removal.h"
#include "tools/commands/replace/old_states.h"
#include <unistd.h>

#define NEVER INT64_MAX

/* The times at which the only peer's reports reach the node. The command begins at time 0, and the
 * reports with the bytes 'a' and 'b' were measured before that. */
static struct arrivals {
	int64_t a_ms, b_ms, new_ms;
} arrivals;

/* The cluster's record of another member, or NULL. */
static Craton__Member *other_member;

static bool has_closed_folder, has_peer = true;
static int64_t now_ms, request_ms;
static int64_t node_stops_ms = NEVER, peer_is_lost_ms = NEVER;

__typeof__(usleep) __wrap_usleep;
int __wrap_usleep(useconds_t us)
{
	now_ms += us / 1000;
	return 0;
}

__typeof__(deadline_in) __wrap_deadline_in;
deadline_ms __wrap_deadline_in(int64_t ms)
{
	return now_ms + ms;
}

__typeof__(deadline_passed) __wrap_deadline_passed;
bool __wrap_deadline_passed(deadline_ms deadline)
{
	return now_ms >= deadline;
}

/* Returns 0 if no report has arrived yet. */
static uint8_t find_last_report(void)
{
	if (now_ms >= arrivals.new_ms)
		return 'n';
	if (now_ms >= arrivals.b_ms)
		return 'b';
	return now_ms >= arrivals.a_ms ? 'a' : 0;
}

__typeof__(local_call_run) __wrap_local_call_run;
enum err __wrap_local_call_run(struct local_call *local, const Craton__Request *request,
                               Craton__Reply **out)
{
	(void)local;
	(void)request;
	if (now_ms >= node_stops_ms)
		return ERR_CLOSED;

	uint8_t report = find_last_report();
	Craton__PeerStatus peer = CRATON__PEER_STATUS__INIT;
	peer.connected = now_ms < peer_is_lost_ms;
	peer.vitals = (ProtobufCBinaryData){ report ? 1 : 0, &report };

	Craton__Status status = CRATON__STATUS__INIT;
	status.in_contact = true;
	status.peers = (Craton__PeerStatus *[]){ &peer };
	status.n_peers = has_peer ? 1 : 0;
	status.members = &other_member;
	status.n_members = other_member ? 1 : 0;

	uint8_t domain[DOMAIN_ID_SIZE] = { 2 };
	status.domain = (ProtobufCBinaryData){ sizeof domain, domain };

	Craton__Reply reply = CRATON__REPLY__INIT;
	reply.body_case = CRATON__REPLY__BODY_STATUS;
	reply.status = &status;

	uint8_t packed[512];
	*out = reply_unpack(packed, craton__reply__pack(&reply, packed));
	now_ms += request_ms;
	return ERR_OK;
}

/* This host has no old states. */
__typeof__(old_states_warn) __wrap_old_states_warn;
size_t __wrap_old_states_warn(const struct node_config *config, struct buf *lines)
{
	(void)config, (void)lines;
	return 0;
}

__typeof__(host_visit_states) __wrap_host_visit_states;
void __wrap_host_visit_states(const struct node_config *own, const struct host_visitor *visitor)
{
	(void)own;
	if (has_closed_folder)
		visitor->visit_unreadable(visitor->context, "web/cratond.conf");
}

/* Returns the report that the command goes on with, or 0 if it knows that it has no new one. */
static uint8_t await_report(struct arrivals times)
{
	static struct live_cluster live;
	const struct node_config config = { .name = "a", .listens_unix = true };
	const struct id cluster = { 0 };
	arrivals = times;
	now_ms = 0;

	live_cluster_open(&config, &cluster, &live);
	uint8_t report = 0;
	bool is_current = live_cluster_await_reports(&config, &cluster, &live);
	CU_ASSERT_PTR_NOT_NULL_FATAL(live.status);
	if (is_current) {
		const ProtobufCBinaryData *vitals = &live.status->peers[0]->vitals;
		report = vitals->len ? vitals->data[0] : '?';
	}
	live_cluster_close(&live);
	return report;
}

static void report_on_its_way_does_not_count_as_new(void)
{
	CHECK_EQUAL(await_report((struct arrivals){ -1500, 500, 2500 }), 'n');
}

static void first_report_of_a_new_peer_is_awaited(void)
{
	CHECK_EQUAL(await_report((struct arrivals){ NEVER, 500, 2500 }), 'n');
	CHECK_EQUAL(await_report((struct arrivals){ NEVER, NEVER, 2500 }), 'n');
}

static void wait_for_a_silent_peer_fails(void)
{
	CHECK_EQUAL(await_report((struct arrivals){ -1500, NEVER, NEVER }), 0);
	CHECK_EQUAL(await_report((struct arrivals){ NEVER, NEVER, NEVER }), 0);
}

static void last_status_stays_if_the_node_stops(void)
{
	for (node_stops_ms = 500; node_stops_ms <= 1500; node_stops_ms += 1000)
		CHECK_EQUAL(await_report((struct arrivals){ -1500, 500, 2500 }), 0);
	node_stops_ms = NEVER;
}

static void peer_lost_during_the_wait_still_owes_its_report(void)
{
	peer_is_lost_ms = 5000;
	CHECK_EQUAL(await_report((struct arrivals){ -1500, NEVER, NEVER }), 0);
	peer_is_lost_ms = NEVER;
}

static void slow_request_does_not_use_up_the_wait(void)
{
	request_ms = 6000;
	CHECK_EQUAL(await_report((struct arrivals){ -1500, 6500, 8500 }), 'n');
	request_ms = 0;
}

/* Returns the objection to retiring the cluster's former domain. --force must override it. */
static struct complaint review_retirement(struct arrivals times, bool is_named)
{
	static struct removal_review review;
	static const struct domain_list retired = { .entries = { { .has_id = true, .id = { 1 } } },
		                                    .count = 1 };
	const struct node_config config = { .name = "a", .listens_unix = true };
	struct former_domain former = { .id = { 1 } };
	const struct domain_history history = { .present = { 2 }, .formers = { &former, 1 } };
	arrivals = times;
	now_ms = 0;

	const struct removal removal = {
		.config = &config, .history = &history, .retired = &retired, .is_named = is_named
	};
	removal_review(&removal, &review);
	CU_ASSERT_FALSE(review.is_final);
	struct complaint objection = review.objection;
	removal_finish_review(&review);
	return objection;
}

static void retirement_is_refused_while_a_connected_peer_is_silent(void)
{
	struct complaint objection = review_retirement((struct arrivals){ -1500, NEVER, NEVER },
	                                               true);
	CU_ASSERT_PTR_NOT_NULL(strstr(objection.text, "not every node has reported"));
}

static void check_domain_must_be_named(struct arrivals times)
{
	CU_ASSERT_STRING_NOT_EQUAL(review_retirement(times, false).text, "");
	CU_ASSERT_STRING_EQUAL(review_retirement(times, true).text, "");
}

/* The fake report has no count of old states. */
static void domain_must_be_named_if_a_report_lacks_the_count(void)
{
	check_domain_must_be_named((struct arrivals){ -1500, 500, 2500 });
}

static void domain_must_be_named_while_a_peer_is_stopped(void)
{
	peer_is_lost_ms = 0;
	check_domain_must_be_named((struct arrivals){ -1500, NEVER, NEVER });
	peer_is_lost_ms = NEVER;
}

static void domain_must_be_named_while_the_node_is_stopped(void)
{
	node_stops_ms = 0;
	check_domain_must_be_named((struct arrivals){ NEVER, NEVER, NEVER });
	node_stops_ms = NEVER;
}

static void closed_folder_of_a_client_does_not_stop_the_retirement(void)
{
	has_closed_folder = true;
	has_peer = false;
	struct complaint objection = review_retirement((struct arrivals){ 0, 0, 0 }, false);
	CU_ASSERT_STRING_EQUAL(objection.text, "");
	has_closed_folder = false;
	has_peer = true;
}

static void retirement_waits_until_a_second_token_has_the_new_domain(void)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	const struct arrivals times = { 0, 0, 0 };
	other_member = &member;
	has_peer = false;

	member.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	CU_ASSERT_STRING_NOT_EQUAL(review_retirement(times, false).text, "");
	CU_ASSERT_STRING_NOT_EQUAL(review_retirement(times, true).text, "");

	member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	CU_ASSERT_STRING_EQUAL(review_retirement(times, false).text, "");

	other_member = nullptr;
	has_peer = true;
}

TESTS("commands: late reports", SAY(report_on_its_way_does_not_count_as_new),
      SAY(first_report_of_a_new_peer_is_awaited), SAY(wait_for_a_silent_peer_fails),
      SAY(last_status_stays_if_the_node_stops),
      SAY(peer_lost_during_the_wait_still_owes_its_report),
      SAY(slow_request_does_not_use_up_the_wait),
      SAY(retirement_is_refused_while_a_connected_peer_is_silent),
      SAY(domain_must_be_named_if_a_report_lacks_the_count),
      SAY(domain_must_be_named_while_a_peer_is_stopped),
      SAY(domain_must_be_named_while_the_node_is_stopped),
      SAY(closed_folder_of_a_client_does_not_stop_the_retirement),
      SAY(retirement_waits_until_a_second_token_has_the_new_domain))
