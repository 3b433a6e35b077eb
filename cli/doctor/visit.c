#include "cli/doctor/visit.h"
#include "base/id.h"
#include "wire/cryptoki.h"
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS_MAX 5000 /* for each step, however patient craton.conf is */
#define ELECTION_MS 3000    /* a node that is connected to a majority has a leader by then */
#define PAUSE_MS 200
#define ROUND_TRIPS 5
#define READ_LOG "On its host run `journalctl -u cratond@%s`; an administrator also sees the reason in `craton status`."

static int64_t limit_timeout(int64_t ms)
{
	return ms < TIMEOUT_MS_MAX ? ms : TIMEOUT_MS_MAX;
}

static void close_channel(struct member_visit *visit)
{
	channel_close(visit->channel);
	visit->channel = NULL;
}

/* ---- the greeting */

static bool check_greeting(struct member_visit *visit, const Craton__Reply *reply)
{
	struct finding *problem = &visit->reach.problem;
	const char *name = visit->member.name;
	enum err err = call_judge_hello(reply);
	if (err == ERR_OK)
		return strcmp(reply->hello->node, name) == 0 || reach_fail_misnamed(&visit->reach, reply->hello->node);
	finding_set(problem, FINDING_ERROR, "the node at %s refuses this client: %s", visit->member.address_text, reply->complaint);
	if (err == ERR_BUSY)
		finding_advise(problem, "Raise [limits] connections in its cratond.conf, then run `systemctl restart cratond@%s`.", name);
	else if (reply->revocation != CRATON__REVOCATION__NOT_REVOKED)
		finding_advise(problem, "Install a certificate with a new key, which an administrator makes with `craton client add NAME`.");
	else if (err == ERR_REFUSED && visit->member.address.is_unix)
		finding_advise(problem, "Add this user to [listen] users in its cratond.conf, then run `systemctl restart cratond@%s`.", name);
	else
		finding_advise(problem, "On its host run `journalctl -u cratond@%s`.", name);
	return false;
}

/* The node read its clock between the two times. */
static int64_t compare_clock(int64_t node_ms, int64_t before_ms, int64_t after_ms)
{
	if (node_ms < before_ms)
		return (node_ms > 0 ? node_ms : 0) - before_ms;
	return node_ms > after_ms ? node_ms - after_ms : 0;
}

static bool exchange_greetings(struct member_visit *visit)
{
	Craton__Reply *reply = NULL;
	visit->channel = reach_connect(&visit->reach);
	if (!visit->channel)
		return false;
	int64_t before_ms = clock_wall_ms();
	enum err err = call_hello_for_health(visit->channel, "craton doctor", deadline_in(visit->reach.timeout_ms), &reply);
	if (err != ERR_OK)
		return reach_fail_silent(&visit->reach, err);
	if (!check_greeting(visit, reply)) {
		reply_free(reply);
		return false;
	}
	reply_free(visit->greeting);
	visit->greeting = reply;
	visit->health = reply->hello->health;
	if (visit->health)
		visit->clock_ahead_ms = compare_clock(visit->health->wall_ms, before_ms, clock_wall_ms());
	return true;
}

static bool is_contact_changing(const Craton__NodeHealth *health)
{
	return health && (health->in_contact != 0) != (health->voters_connected > health->voters / 2);
}

/* Waits for an election to end, or for the lease of a lost majority to run out. */
static bool greet_after_election(struct member_visit *visit)
{
	deadline_ms deadline = deadline_in(ELECTION_MS);
	while (exchange_greetings(visit)) {
		if (!is_contact_changing(visit->health) || deadline_passed(deadline))
			return true;
		close_channel(visit);
		poll(NULL, 0, PAUSE_MS);
	}
	return false;
}

/* ---- requests */

static void fail_serving(struct member_visit *visit, const char *reason)
{
	struct finding *problem = &visit->reach.problem;
	if (problem->level == FINDING_ERROR)
		return;
	finding_set(problem, FINDING_ERROR, "the node at %s does not serve: %s", visit->member.address_text, reason);
	finding_advise(problem, READ_LOG, visit->member.name);
}

/* NULL if there is no reply, or it is a fault. */
static Craton__Reply *send_request(struct member_visit *visit, Craton__Request *request)
{
	int64_t timeout_ms = limit_timeout(visit->config->command_ms);
	Craton__Reply *reply = NULL;
	if (!visit->channel)
		return NULL;
	request->timeout_ms = (uint32_t)timeout_ms;
	enum err err = call(visit->channel, request, timeout_ms, deadline_in(timeout_ms), &reply);
	if (err != ERR_OK) {
		fail_serving(visit, err == ERR_TIMEOUT ? "a request timed out; its token or disk may hang" : "it closed the connection during a request");
		close_channel(visit);
		return NULL;
	}
	if (reply->fault == CRATON__FAULT__FAULT_NONE)
		return reply;
	fail_serving(visit, reply->complaint);
	reply_free(reply);
	return NULL;
}

static void fail_with_code(struct member_visit *visit, uint64_t rv)
{
	char reason[64];
	snprintf(reason, sizeof reason, "a request ended with PKCS#11 code 0x%" PRIx64, rv);
	fail_serving(visit, reason);
}

static Craton__Reply *fetch_body(struct member_visit *visit, Craton__Request *request, Craton__Reply__BodyCase wanted)
{
	Craton__Reply *reply = send_request(visit, request);
	if (!reply || (reply->rv == CKR_OK && reply->body_case == wanted))
		return reply;
	if (reply->rv != CKR_SLOT_ID_INVALID) /* not the member's problem */
		fail_with_code(visit, reply->rv);
	reply_free(reply);
	return NULL;
}

static void fetch_slots(struct member_visit *visit)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &body;
	visit->slots = fetch_body(visit, &request, CRATON__REPLY__BODY_SLOT_LIST);
}

static void fetch_members(struct member_visit *visit)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_LIST;
	request.member_list = &body;
	visit->members = fetch_body(visit, &request, CRATON__REPLY__BODY_MEMBER_LIST);
}

static void fetch_slot(struct member_visit *visit)
{
	const struct client_config *config = visit->config;
	const Craton__SlotListReply *list = visit->slots->slot_list;
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.slot_info = &body;
	for (size_t i = 0; i < list->n_list; i++) {
		if (config->slot_label ? strcmp(list->list[i]->label, config->slot_label) != 0 : list->list[i]->slot != config->slot)
			continue;
		request.slot = list->list[i]->slot;
		visit->slots_matching++;
	}
	if (visit->slots_matching == 1)
		visit->slot = fetch_body(visit, &request, CRATON__REPLY__BODY_SLOT_INFO);
}

/* Random bytes are the one request that reaches the token without a key or a login. */
static bool request_random(struct member_visit *visit)
{
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.size = 16;
	request.slot = visit->slot->slot_info->slot;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;
	Craton__Reply *reply = send_request(visit, &request);
	bool ok = reply && (reply->rv == CKR_OK || reply->rv == CKR_RANDOM_NO_RNG || reply->rv == CKR_FUNCTION_NOT_SUPPORTED);
	if (reply && !ok)
		fail_with_code(visit, reply->rv);
	reply_free(reply);
	return ok;
}

static int compare_times(const void *a, const void *b)
{
	return (*(const int64_t *)a > *(const int64_t *)b) - (*(const int64_t *)a < *(const int64_t *)b);
}

static void measure_round_trip(struct member_visit *visit)
{
	int64_t times_us[ROUND_TRIPS];
	deadline_ms enough = deadline_in(1000);
	size_t count = 0;
	do {
		int64_t began_us = clock_us();
		if (!request_random(visit))
			return;
		times_us[count++] = clock_us() - began_us + 1;
	} while (count < ROUND_TRIPS && !deadline_passed(enough));
	qsort(times_us, count, sizeof *times_us, compare_times);
	visit->round_trip_us = times_us[count / 2];
}

void visit_run(struct member_visit *visit)
{
	visit->reach.member = &visit->member;
	visit->reach.timeout_ms = limit_timeout(visit->config->connect_ms);
	if (!reach_inspect(&visit->reach) || !greet_after_election(visit))
		return;
	if (visit->health && strcmp(visit->health->state, "serving") != 0)
		fail_serving(visit, visit->health->state);
	if (visit->health) /* 0.1.0 does not know the request */
		fetch_members(visit);
	fetch_slots(visit);
	if (visit->slots)
		fetch_slot(visit);
	if (visit->slot)
		measure_round_trip(visit);
}

bool visit_login(struct member_visit *visit, const struct secret *pin, uint64_t *rv)
{
	struct id request_id = id_random();
	Craton__Login body = CRATON__LOGIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.role = CRATON__ROLE__ROLE_USER;
	body.pin = (ProtobufCBinaryData){ pin->size, pin->data };
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	request.slot = visit->slot->slot_info->slot;
	request.body_case = CRATON__REQUEST__BODY_LOGIN;
	request.login = &body;
	Craton__Reply *reply = send_request(visit, &request);
	if (!reply)
		return false;
	*rv = reply->rv;
	reply_free(reply);
	return true;
}

void visit_finish(struct member_visit *visit)
{
	close_channel(visit);
	reply_free(visit->greeting);
	reply_free(visit->members);
	reply_free(visit->slots);
	reply_free(visit->slot);
}

bool visit_is_member(const struct member_visit *visit)
{
	return visit->greeting && !visit->is_foreign && !visit->is_left_behind;
}

const char *visit_version(const struct member_visit *visit)
{
	return visit->health ? visit->health->version : "0.1.0";
}
