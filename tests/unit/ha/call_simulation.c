/* call_simulation [--seeds COUNT] [--seed FIRST [--trace]] [--mistake NAME | --finds-mistakes]
 *
 * Runs COUNT seeds from FIRST on. Ends 0 if no violation was found; with --finds-mistakes, if one
 * was found for each mistake. */
#include "tests/unit/ha/call_simulation.h"
#include "tests/unit/ha/requests.h"
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define CALL_NUMBER_FIRST 1000 /* a reply that the library makes up has the number 0 */
#define FIRST_US (1000 * SECOND_US)
#define PROBED_US (5 * SECOND_US) /* within which lost members are probed */
#define MISTAKE_SEEDS 20000

struct simulation simulation;
struct simulated_call current;

static uint64_t seed;

void violation(const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	printf("violation: ");
	vprintf(format, arguments);
	printf(" (t=%lld ms)\nto see it again: --seed %llu --trace",
	       (long long)simulation.now_us / 1000, (unsigned long long)seed);
	printf(mistake < 0 ? "\n" : " --mistake %s\n", mistake < 0 ? "" : mistake_names[mistake]);
	va_end(arguments);
	fflush(stdout);
	_exit(1);
}

void trace(const char *format, ...)
{
	va_list arguments;
	if (!simulation.is_traced)
		return;
	va_start(arguments, format);
	printf("%12.3f ", (double)simulation.now_us / 1000);
	vprintf(format, arguments);
	printf("\n");
	va_end(arguments);
}

/* ---- what must be true */

void call_note_sent(const Craton__Request *request)
{
	struct id id = { { 0 } };
	if (request->request_id.len)
		id_from_bytes(&id, request->request_id.data, request->request_id.len);
	if (!current.sent++)
		current.id = id;
	if (request_is_mutation(current.kind) && (id_is_zero(&id) || !id_equal(&id, &current.id)))
		violation("TWO IDS: a mutation may be done twice");
	if (current.kind == REQUEST_ONCE && current.may_be_done)
		violation("SENT TWICE: what may be done only once");
	current.may_be_done = true;
}

void call_note_reply(const Craton__Reply *reply)
{
	if (fault_rule(reply->fault)->is_before_token)
		current.may_be_done = false;
}

static void check_answer(enum err err, const Craton__Reply *reply)
{
	if ((err == ERR_OK) != (reply != NULL))
		violation("NO ANSWER, OR TWO: err=%s", err_name(err));
	bool is_ambiguous = reply && current.kind == REQUEST_ONCE && current.may_be_done &&
	                    reply->rv == CKR_DEVICE_ERROR;
	if (reply && reply->members != current.number && !is_ambiguous)
		violation("NOT ITS ANSWER: call %u got that of %llu", current.number,
		          (unsigned long long)reply->members);
	if (reply && reply->body_case == CRATON__REPLY__BODY_HOLDERS)
		violation("REDIRECT as the result of a call");
}

static void check_attempts(void)
{
	if (cluster_lent())
		violation("LEFT BEHIND: %u connections", cluster_lent());
	for (unsigned i = 0; i < simulation.count; i++)
		if (simulation.nodes[i].member.outstanding ||
		    simulation.nodes[i].member.outstanding_since_us ||
		    simulation.nodes[i].member.resident.outstanding ||
		    simulation.nodes[i].member.resident.outstanding_since_us)
			violation("LEFT BEHIND: %u requests at %s",
			          simulation.nodes[i].member.outstanding,
			          simulation.nodes[i].member.name);
}

/* Only a member at work is waited for beyond the time for the command; when it fails, that time
 * begins again, once for each member. */
static void check_time(int64_t took_us)
{
	int64_t command_us = simulation.group->settings.command_ms * 1000, most_us = command_us;
	if (current.work_us >= HEARTBEAT_FIRST_MS * 1000)
		most_us += current.work_us +
		           simulation.count * (command_us + HEARTBEAT_MISSED_MS * 1000);
	most_us = earlier(most_us, command_us * COMMANDS_MAX) + 2000;
	if (took_us > most_us)
		violation("TOO LONG: %lld ms, not %lld", (long long)took_us / 1000,
		          (long long)most_us / 1000);
}

/* All the time, and for long enough to be known as such: what is done only once trusts a connection
 * for a second; when all were lost, calls fail until a probe has found one, and without a thread
 * the calls are the probes, once in a while; members that were given up ([recovery] retries) aren't
 * probed for each call. */
static bool was_good(const struct simulated_node *node)
{
	bool was_lost = current.lost & node->member.bit;
	int64_t since_us = current.began_us - (current.was_all_lost           ? PROBED_US
	                                       : current.kind == REQUEST_ONCE ? TRUSTED_US
	                                                                      : 0);
	if (node->belonging != MEMBER || node->joined_us > since_us)
		return false;
	if (current.request.hint && !node->is_holder)
		return false;
	bool is_judged_late = current.was_all_lost || current.kind == REQUEST_ONCE;
	if ((was_lost && simulation.group->settings.recovery_retries >= 0) ||
	    (is_judged_late && simulation.disturbed_at_us > since_us) ||
	    (current.was_all_lost && current.last_ended_us > since_us))
		return false;
	if (current.met_hung && node->duty != CRATON__DUTY__DUTY_ACTIVE)
		return false; /* standby members serve when no active one is at work */
	return node->condition == GOOD && node->since_us <= since_us;
}

/* What is done only once may have gone to another. */
static bool was_one_good(void)
{
	unsigned good = 0;
	for (unsigned i = 0; i < simulation.count; i++)
		good += was_good(&simulation.nodes[i]);
	if (request_is_mutation(current.kind) && simulation.majority_since_us > current.began_us)
		return false;
	return current.kind == REQUEST_ONCE ? good == simulation.count : good > 0;
}

static void check_use_of_good_member(int64_t took_us, const Craton__Reply *reply)
{
	int64_t most_us = current.work_us + (5 + 3 * simulation.count) * SECOND_US;
	if (!was_one_good())
		return;
	if (!reply || reply->fault != CRATON__FAULT__FAULT_NONE || reply->rv != CKR_OK)
		violation("FAILED although a member was good all the time");
	if (took_us > most_us)
		violation("SLOW although a member was good all the time: %lld ms",
		          (long long)took_us / 1000);
}

/* If all nodes work but none holds the key, a call ends when [recovery] wait is over. */
static void check_end_without_holder(int64_t took_us, enum err err)
{
	if (!current.request.hint || !simulation.is_calm || simulation.firewall_us != NEVER_US)
		return;
	for (unsigned i = 0; i < simulation.count; i++)
		if (simulation.nodes[i].is_holder)
			return;

	int64_t wait_us = simulation.group->settings.recovery_wait_ms * 1000;
	if (err == ERR_OK && current.kind != REQUEST_ONCE)
		violation("A REPLY although no node holds the key");
	if (took_us > wait_us + (1 + simulation.count) * SECOND_US)
		violation("SLOW although no node holds the key: %lld ms",
		          (long long)took_us / 1000);
}

/* ---- the calls */

static struct request choose_request(void)
{
	static struct request (*const kinds[])(void) = { a_read, a_short_mutation, a_long_mutation,
		                                         a_stateful_signature };
	struct request request = kinds[roll(4)]();
	if (chance(350))
		request.hint = &simulation.hint;
	return request;
}

static void call_once(void)
{
	static const char *const names[] = { "read", "short mutation", "long mutation",
		                             "once-only request" };
	Craton__Reply *reply = NULL;
	unsigned number = current.number + 1;
	current = (struct simulated_call){ .request = choose_request(),
		                           .number = number,
		                           .began_us = simulation.now_us,
		                           .clock_began_us = client_us(),
		                           .disturbed_us = simulation.disturbed_us,
		                           .was_all_lost = simulation.group->is_all_lost,
		                           .last_ended_us = current.ended_us };
	current.kind = request_kind(&current.request.message);
	for (unsigned i = 0; i < simulation.count; i++)
		current.lost |= simulation.nodes[i].member.is_lost ? simulation.nodes[i].member.bit
		                                                   : 0;
	if (current.request.hint && simulation.hint.outage_since_ms)
		current.was_all_lost = true;
	trace("call %u begins: %s%s", number, names[current.kind],
	      current.request.hint ? " with the resident key" : "");
	enum err err = group_call(simulation.group, &current.request, &reply);
	int64_t took_us = client_us() - current.clock_began_us;
	current.ended_us = simulation.now_us;
	trace("call %u ends after %.3f ms: %s", number, (double)took_us / 1000,
	      reply ? fault_rule(reply->fault)->name : err_name(err));
	check_answer(err, reply);
	check_attempts();
	took_us -= simulation.disturbed_us - current.disturbed_us;
	check_time(took_us);
	check_use_of_good_member(took_us, reply);
	check_end_without_holder(took_us, err);
	reply_free(reply);
}

static bool never(const void *argument)
{
	(void)argument;
	return false;
}

static void pause_between_calls(void)
{
	static const unsigned most_ms[] = { 1, 1, 10, 2000, 20000, 600000 };
	client_wait(client_us() + roll(most_ms[roll(6)] * 1000) + 1, never, NULL);
}

static struct group *create_group(void)
{
	struct member *members[NODES_MAX_SIMULATED];
	struct group_settings settings = {
		.slot = 1,
		.command_ms = 20000,
		.may_hedge = chance(800),
		.hedge_least_ms = 20,
		.hedge_most_ms = 200,
		.recovery_retries = chance(800) ? -1 : (int64_t)roll(4),
		.recovery_interval_ms = 1000,
		.recovery_wait_ms = chance(500) ? 20000 : roll(3000),
	};
	size_t count = 0;
	for (unsigned i = 0; i < simulation.count; i++)
		if (simulation.nodes[i].belonging == MEMBER)
			members[count++] = &simulation.nodes[i].member;
	struct group *group = group_create(&settings, members, count);
	group->chance = roll(UINT32_MAX) | 1;
	group->has_thread = chance(500); /* played by the cluster */
	return group;
}

static void run_seed(bool is_traced)
{
	dice_seed(seed);
	simulation = (struct simulation){ .is_traced = is_traced,
		                          .count = 1 + roll(NODES_MAX_SIMULATED),
		                          .now_us = FIRST_US,
		                          .is_calm = chance(100),
		                          .firewall_us = chance(500) ? NEVER_US : 3 * SECOND_US };
	current = (struct simulated_call){ .number = CALL_NUMBER_FIRST };
	cluster_create();
	members_create();
	simulation.group = create_group();
	simulation.hint.members = roll(1u << NODES_MAX_SIMULATED);
	for (unsigned calls = 1 + roll(8); calls; calls--) {
		call_once();
		pause_between_calls();
	}
	simulation.group->has_thread = false;
	group_destroy(simulation.group);
}

static void run_seeds(uint64_t first, uint64_t count, bool is_traced)
{
	for (seed = first; seed < first + count; seed++)
		run_seed(is_traced);
}

/* ---- mistakes */

static bool finds_mistake(int planted)
{
	int status;
	fflush(stdout);
	pid_t child = fork();
	if (!child) {
		mistake = planted;
		run_seeds(1, MISTAKE_SEEDS, false);
		_exit(0);
	}
	return child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status) &&
	       WEXITSTATUS(status) == 1;
}

static int find_mistakes(void)
{
	int missed = 0;
	for (int i = 0; mistake_names[i]; i++) {
		bool is_found = finds_mistake(i);
		printf("%s: %s\n", mistake_names[i], is_found ? "found" : "NOT FOUND");
		missed += !is_found;
	}
	return missed ? 1 : 0;
}

static int mistake_of_name(const char *name)
{
	int i = 0;
	while (mistake_names[i] && strcmp(mistake_names[i], name) != 0)
		i++;
	return mistake_names[i] ? i : -1;
}

int main(int argc, char **argv)
{
	static const struct option names[] = {
		{ "seeds", required_argument, NULL, 'c' },
		{ "seed", required_argument, NULL, 's' },
		{ "trace", no_argument, NULL, 't' },
		{ "mistake", required_argument, NULL, 'm' },
		{ "finds-mistakes", no_argument, NULL, 'f' },
		{ 0 },
	};
	uint64_t first = 1, count = 1;
	bool is_traced = false, finds_mistakes = false;
	for (int option; (option = getopt_long(argc, argv, "", names, NULL)) != -1;) {
		switch (option) {
		case 'c':
			count = strtoull(optarg, NULL, 10);
			break;
		case 's':
			first = strtoull(optarg, NULL, 10);
			break;
		case 't':
			is_traced = true;
			break;
		case 'm':
			mistake = mistake_of_name(optarg);
			break;
		case 'f':
			finds_mistakes = true;
			break;
		default:
			return 2;
		}
	}
	if (finds_mistakes)
		return find_mistakes();
	run_seeds(first, count, is_traced);
	printf("%llu seeds without a violation\n", (unsigned long long)count);
	return 0;
}
