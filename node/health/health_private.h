/* The state and functions that the two threads of node/health/ share. The watch thread (health.c)
 * detects token calls that hang. The care thread (health_care.c) opens the token, checks its
 * health, and reopens it after a failure. */
#pragma once
#include "backend/selftest/self_test.h"
#include "backend/token/recovery.h"
#include "common/base/crypto/digest.h"
#include "common/base/terminal/progress.h"
#include "node/health/health.h"
#include "node/health/test_schedule.h"
#include <pthread.h>

/* The state of the two threads that look after a node's token. */
struct health {
	struct node *node;

	/* The watch thread detects hanging token calls. The care thread opens, checks and reopens
	 * the token. */
	pthread_t watch_thread, care_thread;

	/* `is_watched` is true while `watch_thread` is started and not yet joined. `is_cared_for`
	 * says the same of `care_thread`. */
	bool is_watched, is_cared_for;

	/* The time at which the present hang was detected, and the earliest time for the next
	 * attempt to hand leadership over. Only the watch thread uses them. */
	int64_t hangs_since_ms, next_transfer_ms;

	/* The state that decides when the token is checked and how it is reopened. Only the care
	 * thread uses it. */
	struct token_recovery recovery;

	/* True once the token's survey has succeeded, so that its capabilities are known. */
	_Atomic bool is_probed;

	/* The identity (a digest) of the token that was surveyed last. Only the care thread writes
	 * it, and it is constant once `is_probed` is set. */
	uint8_t probed[SHA256_SIZE];

	/* The identity (a digest) of the token that was opened last. Only the care thread uses
	 * it. */
	uint8_t identity[SHA256_SIZE];

	/* The time at which a token that supports no kind of key is surveyed again. Only the care
	 * thread uses it. */
	deadline_ms next_probe_ms;

	/* The state that limits the survey's progress lines in the log. Only the care thread uses
	 * it. */
	struct progress_lines survey_lines;

	/* The id of the cluster that was recorded in the token when the node started, or zero. It
	 * is constant after the first attempt to open the token. */
	struct id recorded_cluster;

	/* The token generation (which changes with each reopening) in which the cluster's id was
	 * last written to the token. Only the care thread uses it. */
	uint64_t recorded_generation;

	/* The era that was last written to the token, and the token generation of that time. Only
	 * the care thread writes them. */
	_Atomic uint64_t recorded_era, era_generation;

	/* The highest era of this cluster that the token has shown above the node's own, or 0. */
	_Atomic uint64_t later_era;

	/* The times by clock_boot_ms at which the watch thread last ran, and at which the node came
	 * up or last resumed after a pause of its process. */
	_Atomic int64_t running_ms, resumed_ms;

	/* The approximate count of objects created in the token (adapt_count) after the module was
	 * last reinitialised to free leaked memory. Only the care thread uses it. */
	uint64_t reclaimed_count;

	/* The number of attempts to pause the token for a reinitialisation since the last
	 * successful one. Only the care thread uses it. */
	int64_t reclaim_attempts;

	/* The self-test, or NULL before its first round; the times of its rounds; and whether one
	 * is under way. Only the care thread uses them. */
	struct self_test *self_test;
	struct test_schedule schedule;
	bool is_testing;

	/* The set of algorithms in which the token fails its self-test. */
	_Atomic uint64_t failing;

	struct repeats repeats;

	/* True if a result has failed a check since the last whole self-test began. */
	_Atomic bool is_self_test_wanted;

	/* True from health_ask_for_reload until the module has been reinitialised. */
	_Atomic bool is_reload_wanted;

	/* The lock that guards all fields below. */
	pthread_mutex_t lock;

	/* The condition that is broadcast when a flag below or the token's state changes. */
	pthread_cond_t changed;

	/* Flags by which the threads signal each other:
	 *   is_told      Another thread has asked for a health check.
	 *   is_tried     The first attempt to open the token has ended.
	 *   may_go_on    The node is open, so the care thread may continue after that attempt.
	 *   is_stopping  Both threads must end.
	 *   has_ended    The care thread has ended. */
	bool is_told, is_tried, may_go_on, is_stopping, has_ended;

	/* `is_asked_for` is true while another process wants to use the token (health_lend).
	 * `is_lent` is true once the node has closed the token for that process. */
	bool is_asked_for, is_lent;

	/* The result of the first attempt to open the token. */
	enum err first;

	/* The error text of the first attempt to open the token. */
	struct complaint first_why;
};

/* Runs the care thread, which opens, checks and reopens the token. `context` is the struct
 * health. */
void *health_care(void *context);

/* Sleeps for `ms` milliseconds, or until *flag is true or the threads are told to stop. `flag`
 * is a flag of `health`, or NULL. Returns false if the threads must stop. */
bool health_rest(struct health *health, const bool *flag, int64_t ms);

/* Sets `flag`, one of the flags of `health`, under the lock, and wakes all waiting threads. */
void health_set_flag(struct health *health, bool *flag, bool value);

/* Opens or reopens the token and finds the domain keys in it (health_care.c). With `reinitialises`
 * the module is reinitialised first. The token then has a new generation, and does not accept calls
 * yet. Returns the errors of token_reopen and domain_find. Restarts the process if the token is not
 * the one that was surveyed. */
enum err health_open_token(struct health *health, bool reinitialises, struct complaint *why);

/* Reinitialises the module and opens the token (health_restart.c). If that fails although a
 * fresh child process reaches the token, it restarts the node. It does not do so after a refused
 * PIN, with [token] restart_after = 0, or while another member's token needs this node's vote. */
enum err health_open_or_restart(struct health *health, struct complaint *why);

/* Finds out what the token can do, from the cache or by a survey (health_probe.c). The token must
 * be open and accept calls. After one success, further calls do nothing. Returns ERR_CLOSED if the
 * node is stopping. Any other error means that the token does not work or supports no kind of key,
 * and `why` explains it. */
enum err health_probe(struct health *health, struct complaint *why);

/* Tests whether the token reveals closed keys, and logs a new result (health_probe.c). It follows
 * health_probe, which finds the mechanisms that crash the module. The result is never cached,
 * because a token's policy can change while its identity stays. */
void health_test_disclosure(struct health *health);

/* Reads from the token the id of the cluster in which it has served (health_record.c). The care
 * thread calls this during its first attempt to open the token. Returns ERR_REFUSED if the node
 * would otherwise found a second cluster with that token. */
enum err health_read_record(struct health *health, struct complaint *why);

/* Makes the directory's domain the preferred one of a token with several (health_record.c). A node
 * that has joined waits here until its directory names a domain. A founder of a new cluster prefers
 * the highest. Returns ERR_CLOSED if the node stops first. */
enum err health_prefer_domain(struct health *health, struct complaint *why);

/* Writes the cluster's id to the token, once after each reopening (health_record.c). A failure is
 * only logged. The care thread calls this while the token accepts calls. */
void health_write_record(struct health *health);

/* Writes the node's era to the token, and ends the cluster's changes if the token shows a later one
 * (health_era.c). The care thread calls this while the token accepts calls. */
void health_check_era(struct health *health);

/* Asks for a health check after a pause of the process, and when a joining node has learned its era
 * (health_era.c). The watch thread calls this in each turn. */
void health_watch_era(struct health *health);

/* Returns true if another process wants to use the token and the node is not stopping
 * (health_lend.c). */
bool health_is_asked_for(struct health *health);

/* Takes the token out of service and closes it, so that another process can use it (health_lend.c).
 * Returns when that process is done or the node stops. Only the care thread calls this. */
void health_lend_until_back(struct health *health);

/* Finalises the module of the paused token and opens the token again (health_care.c). The node
 * keeps its serving state unless that fails. */
void health_reinitialise(struct health *health);

/* Reinitialises the module if it has leaked enough memory (SoftHSM), or after health_ask_for_reload
 * (health_reclaim.c). The care thread calls this after a health check. It may wait for some
 * seconds. */
void health_reload_if_due(struct health *health);

/* Schedules the self-tests before the token first serves (health_self_test.c). If the token was
 * failing when the node last stopped, it runs a whole round now. Later calls do nothing. */
void health_start_self_tests(struct health *health);

/* Returns true if the token failed its last test, even if that was before a restart. */
bool health_was_failing(const struct health *health);

/* Returns ERR_TOKEN if the open, suspended token computes wrong HMACs, and tells the status. */
enum err health_test_mac(struct health *health, struct complaint *why);

/* Returns the time from which health_run_self_test has work. */
deadline_ms health_find_next_self_test(const struct health *health);

/* Runs the self-test for a moment, if a round is due or under way. */
void health_run_self_test(struct health *health);

/* Sets the token's state, with `why` as the explanation for operators, and wakes the threads that
 * wait for a change of state. */
void health_say(struct health *health, enum node_state state, const char *why);

/* Takes the token out of service, and sets its state as health_say does. New token calls are
 * refused, and threads that wait for a session or a key are woken. */
void health_take_out(struct health *health, enum node_state state, const char *why);
