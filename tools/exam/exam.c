#include "tools/exam/exam.h"
#include "common/base/array.h"
#include "tools/admin/claims.h"
#include "tools/admin/request.h"
#include "common/status/vitals.h"
#include "common/cryptoki/cryptoki.h"
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS_MAX 5000 /* for each step, however patient craton.conf is */
#define ELECTION_MS 3000    /* a node that is connected to a majority has a leader by then */
#define PAUSE_MS 200
#define ROUND_TRIPS 5
#define READ_LOG \
	"See the log of %s on its host; an administrator also sees the reason in `craton status`."

static int64_t limit_timeout(int64_t ms)
{
	return ms < TIMEOUT_MS_MAX ? ms : TIMEOUT_MS_MAX;
}

static void close_channel(struct member_exam *exam)
{
	channel_close(exam->channel);
	exam->channel = NULL;
}

/* ---- the greeting */

static bool check_release(struct member_exam *exam, const Craton__Reply *reply)
{
	struct complaint why;
	if (claim_check_release(reply, &why) == ERR_OK)
		return true;

	exam->reach.is_refused = true;
	finding_set(&exam->reach.problem, FINDING_ERROR, "the node at %s cannot be examined: %s",
	            exam->member.address_text, why.text);
	finding_advise(&exam->reach.problem, "Upgrade %s as upgrade.md describes.",
	               exam->member.name);
	return false;
}

static bool check_greeting(struct member_exam *exam, const Craton__Reply *reply)
{
	struct doctor_finding *problem = &exam->reach.problem;
	const char *name = exam->member.name;
	enum err err = call_judge_hello(reply);
	if (err == ERR_OK)
		return strcmp(reply->hello->node, name) == 0 ||
		       reach_fail_misnamed(&exam->reach, reply->hello->node);

	exam->reach.is_refused = err == ERR_REFUSED || err == ERR_MALFORMED;
	exam->is_revoked = reply->revocation != CRATON__REVOCATION__NOT_REVOKED;
	finding_set(problem, FINDING_ERROR, "the node at %s refuses this client: %s",
	            exam->member.address_text, reply->complaint);
	if (err == ERR_BUSY)
		finding_advise(problem,
		               "Raise [limits] connections in its cratond.conf, then restart %s.",
		               name);
	else if (exam->is_revoked)
		finding_advise(problem, "Install a certificate with a new key, which an "
		                        "administrator makes with `craton client add NAME`.");
	else if (err == ERR_REFUSED && exam->member.address.is_unix)
		finding_advise(
			problem,
			"Add this user to [listen] users in its cratond.conf, then restart %s.",
			name);
	else
		finding_advise(problem, "See the log of %s on its host.", name);
	return false;
}

/* The node read its clock between the two times. */
static int64_t compare_clock(int64_t node_ms, int64_t before_ms, int64_t after_ms)
{
	if (node_ms < before_ms)
		return (node_ms > 0 ? node_ms : 0) - before_ms;
	return node_ms > after_ms ? node_ms - after_ms : 0;
}

static bool exchange_greetings(struct member_exam *exam)
{
	Craton__Reply *reply = NULL;
	exam->channel = reach_connect(&exam->reach);
	if (!exam->channel)
		return false;
	int64_t before_ms = clock_wall_ms();
	enum err err = call_hello_for_health(exam->channel, "craton doctor",
	                                     deadline_in(exam->reach.timeout_ms), &reply);
	if (err != ERR_OK)
		return reach_fail_silent(&exam->reach, err);
	if (!check_greeting(exam, reply) || !check_release(exam, reply)) {
		reply_free(reply);
		return false;
	}
	reply_free(exam->greeting);
	exam->greeting = reply;
	exam->health = reply->hello->health;
	exam->clock_ahead_ms = compare_clock(exam->health->wall_ms, before_ms, clock_wall_ms());
	return true;
}

static bool is_contact_changing(const Craton__NodeHealth *health)
{
	return (health->in_contact != 0) != (health->voters_connected > health->voters / 2);
}

/* Waits for an election to end, or for the lease of a lost majority to run out. */
static bool greet_after_election(struct member_exam *exam)
{
	deadline_ms deadline = deadline_in(ELECTION_MS);
	while (exchange_greetings(exam)) {
		if (!is_contact_changing(exam->health) || deadline_passed(deadline))
			return true;
		close_channel(exam);
		poll(NULL, 0, PAUSE_MS);
	}
	return false;
}

/* ---- requests */

static void fail_serving(struct member_exam *exam, const char *reason)
{
	struct doctor_finding *problem = &exam->reach.problem;
	if (problem->level == FINDING_ERROR)
		return;
	finding_set(problem, FINDING_ERROR, "the node at %s does not serve: %s",
	            exam->member.address_text, reason);
	finding_advise(problem, READ_LOG, exam->member.name);
}

/* NULL if there is no reply, or it is a fault. */
static Craton__Reply *send_request(struct member_exam *exam, Craton__Request *request)
{
	int64_t timeout_ms = limit_timeout(exam->config->command_ms);
	Craton__Reply *reply = NULL;
	if (!exam->channel)
		return NULL;
	request->timeout_ms = (uint32_t)timeout_ms;
	enum err err = call(exam->channel, request, timeout_ms, deadline_in(timeout_ms), &reply);
	if (err != ERR_OK) {
		fail_serving(exam, err == ERR_TIMEOUT
		                           ? "a request timed out; its token or disk may hang"
		                           : "it closed the connection during a request");
		close_channel(exam);
		return NULL;
	}
	if (reply->fault == CRATON__FAULT__FAULT_NONE)
		return reply;

	/* The refusal of a starting node says what it waits for, and so replaces its state. */
	if (reply->fault == CRATON__FAULT__FAULT_NOT_SERVING &&
	    node_state_parse(exam->health->state) == NODE_STARTING)
		exam->reach.problem.level = FINDING_OK;
	fail_serving(exam, reply->complaint);
	reply_free(reply);
	return NULL;
}

static void fail_with_code(struct member_exam *exam, uint64_t rv)
{
	char reason[64];
	snprintf(reason, sizeof reason, "a request ended with PKCS#11 code 0x%" PRIx64, rv);
	fail_serving(exam, reason);
}

static Craton__Reply *fetch_body(struct member_exam *exam, Craton__Request *request)
{
	Craton__Reply *reply = send_request(exam, request);
	if (!reply || (reply->rv == CKR_OK && request_matches_reply(request, reply)))
		return reply;
	if (reply->rv != CKR_SLOT_ID_INVALID) /* not the member's problem */
		fail_with_code(exam, reply->rv);
	reply_free(reply);
	return NULL;
}

static void fetch_slot(struct member_exam *exam)
{
	const struct client_config *config = exam->config;
	const Craton__SlotListReply *list = exam->slots->slot_list;
	Craton__Request *request = REQUEST_FOR(slot_info, NULL);
	for (size_t i = 0; i < list->n_list; i++) {
		if (config->slot_label ? strcmp(list->list[i]->label, config->slot_label) != 0
		                       : list->list[i]->slot != config->slot)
			continue;
		request->slot = list->list[i]->slot;
		exam->slots_matching++;
	}
	if (exam->slots_matching == 1)
		exam->slot = fetch_body(exam, request);
}

/* Random bytes are the one request that reaches the token without a key or a login. */
static bool request_random(struct member_exam *exam)
{
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Request *request = REQUEST_FOR(random, &body);
	body.size = 16;
	request->slot = exam->slot->slot_info->slot;
	Craton__Reply *reply = send_request(exam, request);
	bool ok = reply && (reply->rv == CKR_OK || reply->rv == CKR_RANDOM_NO_RNG ||
	                    reply->rv == CKR_FUNCTION_NOT_SUPPORTED);
	if (reply && !ok)
		fail_with_code(exam, reply->rv);
	reply_free(reply);
	return ok;
}

static void measure_round_trip(struct member_exam *exam)
{
	uint64_t times_us[ROUND_TRIPS];
	deadline_ms enough = deadline_in(1000);
	size_t count = 0;
	do {
		int64_t began_us = clock_us();
		if (!request_random(exam))
			return;
		times_us[count++] = (uint64_t)(clock_us() - began_us + 1);
	} while (count < ROUND_TRIPS && !deadline_passed(enough));
	qsort(times_us, count, sizeof *times_us, array_compare_keys);
	exam->round_trip_us = (int64_t)times_us[count / 2];
}

void *exam_run(void *item)
{
	struct member_exam *exam = item;
	exam->reach.member = &exam->member;
	exam->reach.timeout_ms = limit_timeout(exam->config->connect_ms);
	if (!reach_inspect(&exam->reach) || !greet_after_election(exam))
		return NULL;

	if (node_state_parse(exam->health->state) != NODE_SERVING)
		fail_serving(exam, exam->health->state);
	if (exam->health->is_witness)
		return NULL;

	exam->members = fetch_body(exam, REQUEST_FOR_MEMBERS);
	exam->slots = fetch_body(exam, REQUEST_FOR(slot_list, NULL));
	if (exam->slots)
		fetch_slot(exam);
	if (exam->slot)
		measure_round_trip(exam);
	return NULL;
}

bool exam_login(struct member_exam *exam, const struct secret *pin, uint64_t *rv)
{
	struct id request_id = id_random();
	Craton__Login body = CRATON__LOGIN__INIT;
	Craton__Request *request = REQUEST_FOR(login, &body);
	body.role = CRATON__ROLE__ROLE_USER;
	body.pin = (ProtobufCBinaryData){ pin->size, pin->data };
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	request->slot = exam->slot->slot_info->slot;
	Craton__Reply *reply = send_request(exam, request);
	if (!reply)
		return false;
	*rv = reply->rv;
	reply_free(reply);
	return true;
}

void exam_finish(struct member_exam *exam)
{
	close_channel(exam);
	reply_free(exam->greeting);
	reply_free(exam->members);
	reply_free(exam->slots);
	reply_free(exam->slot);
}

bool exam_is_member(const struct member_exam *exam)
{
	return exam->greeting && !exam->is_foreign && !exam->is_left_behind;
}
