/* The thread that calls the token on the node's own behalf: opens it, asks how it is, starts it afresh. */
#include "backend/domain/domain_list.h"
#include "backend/token/answer.h"
#include "backend/token/records.h"
#include "backend/token/identity.h"
#include "common/base/log/log.h"
#include "common/base/thread_name.h"
#include "node/health/health.h"
#include "node/health/health_private.h"
#include "node/last_run.h"
#include "node/node_secrets.h"
#include "node/pin/pin_watch.h"
#include "node/proof/proof.h"
#include "node/restart.h"
#include <stdlib.h>
#include <string.h>

#define LEAVING_MS 100         /* for calls that are in it, before one looks again */

enum node_state health_state_of(enum err err)
{
	switch (err) {
	case ERR_OK:
		return NODE_SERVING;
	case ERR_NOT_FOUND: /* there is a token, but not ours any more: another, or one without our keys */
	case ERR_REFUSED:
	case ERR_CONFIG:
		return NODE_NEEDS_ENROLMENT;
	default:
		return NODE_TOKEN_OUT;
	}
}

/* Is it the token that was tried, and as it was? Another of our domain would do as well, and so would new firmware, but what it can do is
 * not known. A node that is told to stop does not begin again. */
static void greet_stranger(struct health *health)
{
	CK_TOKEN_INFO now = token_info(health->node->token);
	if (memcmp(health->probed, health->identity, sizeof health->probed) == 0 || node_state(health->node) == NODE_STOPPING)
		return;
	log_warn("node", "restarting because token changed serial=\"%.*s\" firmware=%u.%u",
	         (int)sizeof now.serialNumber, (const char *)now.serialNumber, now.firmwareVersion.major, now.firmwareVersion.minor);
	restart_process();
}

/* The token's PIN may have been changed since the last login. One that could not be read at the start is read again: what is wrong with it can be mended
 * while the node runs. */
static enum err find_pin(struct node *node, struct complaint *why)
{
	struct secret *pin = NULL;
	if (node->token_pin)
		pin = pin_watch_copy_new_pin(node->pin_watch, node->token_pin);
	else if (node_load_token_pin(node->config, &pin, why) != ERR_OK)
		return ERR_IO;
	enum err err = pin ? token_set_pin(node->token, pin) : ERR_OK;
	if (pin && err == ERR_OK) {
		secret_destroy(node->token_pin);
		node->token_pin = pin;
	} else {
		secret_destroy(pin);
	}
	return err;
}

/* Before anything is promised in this run, if the token is there at its start. It serves as well without a count. Where the token comes back
 * later and knows of more runs than the folder, it keeps its count: so the next start notices. */
static void count_run(struct node *node)
{
	struct run_count count;
	struct complaint why = { "" };
	bool is_read = run_count_read(node->token, &count, &why) == ERR_OK;
	enum err err = last_run_begin(node->last_run, is_read ? &count : NULL, &why);
	struct run_count ours = last_run_count(node->last_run);
	if (err == ERR_OK && is_read && (count.runs < ours.runs || !id_equal(&count.folder, &ours.folder)))
		err = run_count_write(node->token, &ours, &why);
	if (err != ERR_OK || !is_read)
		log_warn("node", "run counter not updated reason=\"%s\"", why.text);
}

static void log_exposure(struct node *node)
{
	struct exposure exposure = domain_exposure(node->domain);
	if (*exposure.by_pair.text)
		log_warn("node", "token exposes keys reason=\"%s\" do=\"stop the node, and run: cratond -c FILE domain renew\"", exposure.by_pair.text);
	if (*exposure.by_other.text)
		log_warn("node", "token exposes keys reason=\"%s\" do=\"see Exposed keys in protection.md\"", exposure.by_other.text);
}

/* A token that may have several domains counts as open before one is chosen. take_in chooses it, once the directory can be read. */
static enum err find_domain(struct node *node, struct complaint *why)
{
	enum err err = domain_find(node->domain, why);
	if (err == ERR_OK)
		log_exposure(node);
	return err == ERR_NOT_YET ? ERR_OK : err;
}

/* A domain's id is an HMAC, so a token with wrong HMACs seems to have another domain's keys. */
static enum err find_domain_of_sound_token(struct health *health, struct complaint *why)
{
	bool needs_test = !domain_is_known(health->node->domain) || health_was_failing(health);
	if (needs_test && health_test_mac(health, why) != ERR_OK)
		return ERR_TOKEN;

	enum err err = find_domain(health->node, why);
	if (err != ERR_OK && !needs_test && health_test_mac(health, why) != ERR_OK)
		return ERR_TOKEN;
	return err;
}

static enum err choose_domain(struct health *health, struct complaint *why)
{
	if (domain_is_known(health->node->domain))
		return ERR_OK;

	enum err err = health_prefer_domain(health, why);
	return err == ERR_OK ? find_domain(health->node, why) : err;
}

static void recount_domains(struct node *node)
{
	unsigned before = domain_count_others(node->domain);
	domain_recount_others(node->domain);
	if (domain_count_others(node->domain) != before)
		proofs_wake(node->proofs);
}

static enum err open_once(struct health *health, bool reinitialises, struct complaint *why)
{
	struct node *node = health->node;
	*why = (struct complaint){ "" };
	enum err err = find_pin(node, why);
	if (err == ERR_OK)
		err = token_reopen(node->token, reinitialises, why);
	if (err == ERR_OK || token_has_refused_pin(node->token))
		pin_watch_note_login(node->pin_watch, node->token_pin, err == ERR_OK);
	if (err == ERR_OK)
		err = find_domain_of_sound_token(health, why);
	if (err == ERR_OK && !health->is_tried)
		err = health_read_record(health, why);
	if (err == ERR_OK)
		count_run(node);
	return err == ERR_OK ? token_identify(node->token, health->identity, why) : err;
}

enum err health_open_token(struct health *health, bool reinitialises, struct complaint *why)
{
	bool was_open = *token_info(health->node->token).serialNumber;
	enum err err = open_once(health, reinitialises || !was_open, why);
	if (err == ERR_OK && health->is_probed)
		greet_stranger(health);
	return err;
}

/* From an open token to one that serves. */
static enum err take_in(struct health *health, struct complaint *why)
{
	struct node *node = health->node;
	enum err err = choose_domain(health, why);
	if (err == ERR_OK)
		err = node_check_domain(node, why);
	if (err != ERR_OK)
		return err;
	token_admit(node->token);
	health_check_era(health);
	err = health_probe(health, why);
	if (err != ERR_OK)
		return err;
	health_test_disclosure(health);
	health_write_record(health);
	health_start_self_tests(health);
	health_say(health, NODE_SERVING, "");
	node_learn_domain(node); /* in case the cluster agreed on one right now */
	return ERR_OK;
}

/* A call that is in it still is waited for, and watched. */
static bool is_left(struct health *health)
{
	token_shut(health->node->token);
	key_cache_wake(health->node->key_cache);
	return token_is_left(health->node->token, deadline_in(LEAVING_MS));
}

static void note_event(struct health *health, enum recovery_event event)
{
	token_recovery_note(&health->recovery, event, clock_ms());
}

/* Puts the token into service if `err`, the result of opening it, is ERR_OK. Returns true if it serves. */
static bool finish_opening(struct health *health, enum err err, struct complaint *why)
{
	if (err == ERR_OK)
		err = take_in(health, why);

	note_event(health, err == ERR_OK ? RECOVERY_OPENED : RECOVERY_FAILED);
	if (err != ERR_OK)
		health_take_out(health, health_state_of(err), why->text);
	return err == ERR_OK;
}

static void reopen_token(struct health *health, enum recovery_step step)
{
	struct complaint why = { "" };
	enum err err;
	if (step == RECOVERY_NEW_PROCESS)
		err = health_open_or_restart(health, &why);
	else
		err = health_open_token(health, step == RECOVERY_NEW_INITIALIZE, &why);

	/* A module that is not reinitialised may give a misleading reason, so the state waits for the next step's reason. */
	if (err != ERR_OK && step < RECOVERY_NEW_INITIALIZE)
		note_event(health, RECOVERY_FAILED);
	else
		finish_opening(health, err, &why);
}

void health_reinitialise(struct health *health)
{
	int64_t begun_ms = clock_ms();
	while (!is_left(health))
		if (node_state(health->node) != NODE_SERVING)
			return;
	struct complaint why = { "" };
	if (token_stop(health->node->token) == ERR_OK && finish_opening(health, health_open_token(health, true, &why), &why))
		log_info("node", "token module reinitialised paused_ms=%lld", (long long)(clock_ms() - begun_ms));
}

/* Each check opens a new session, so the first step of the recovery is another check. */
static void check(struct health *health)
{
	struct node *node = health->node;
	CK_RV rv = domain_probe(node->domain);
	if (rv == CKR_OK) {
		health_check_era(health);
		health_write_record(health);
		recount_domains(node);
		token_trim_pool(node->token);
		health_run_self_test(health);
		note_event(health, RECOVERY_PASSED);
		health_reload_if_due(health);
		return;
	}

	note_event(health, RECOVERY_FAILED);
	if (!token_is_shut(node->token) && token_recovery_plan(&health->recovery).step > RECOVERY_NEW_SESSION)
		health_take_out(health, NODE_TOKEN_OUT, answer_describe(rv).text);
}

/* Waits until the next check is due. A slice of the self-test follows each check. Returns false if the thread must stop. */
static bool await_check(struct health *health)
{
	deadline_ms self_test_at = health_find_next_self_test(health);
	deadline_ms check_at = token_recovery_plan(&health->recovery).at_ms;
	if (!health_rest(health, &health->is_told, (self_test_at < check_at ? self_test_at : check_at) - clock_ms()))
		return false;

	note_event(health, RECOVERY_SUSPECTED);
	bool go_on = health_rest(health, NULL, token_recovery_plan(&health->recovery).at_ms - clock_ms());
	health_set_flag(health, &health->is_told, false);
	return go_on;
}

/* Takes the next step with a token that is out of service, or waits for it. Returns false if the thread must stop. */
static bool recover_token(struct health *health)
{
	if (!health->recovery.needs_step) /* the token has hung, was lent, or belongs to another domain */
		note_event(health, RECOVERY_FAILED);

	struct recovery_plan plan = token_recovery_plan(&health->recovery);
	if (!deadline_passed(plan.at_ms))
		return health_rest(health, NULL, plan.at_ms - clock_ms());

	reopen_token(health, plan.step);
	return health_rest(health, NULL, 0);
}

static void care(struct health *health)
{
	bool go_on = health_rest(health, NULL, 0);
	while (go_on) {
		enum node_state state = node_token_state(health->node);
		if (state != NODE_TOKEN_HANGS && health_is_asked_for(health)) {
			health_lend_until_back(health);
			go_on = health_rest(health, NULL, 0);
		} else if (state == NODE_SERVING) {
			go_on = await_check(health);
			if (go_on && node_token_state(health->node) == NODE_SERVING)
				check(health);
		} else if (state == NODE_TOKEN_HANGS) { /* the watch says when not any more */
			go_on = health_rest(health, NULL, LEAVING_MS);
		} else if (!is_left(health)) {
			go_on = health_rest(health, NULL, 0);
		} else {
			go_on = recover_token(health);
		}
	}
}

/* The first attempt, of which the node's opener hears before anybody else. */
static bool try_first(struct health *health)
{
	struct complaint why = { "" };
	enum err err = health_open_token(health, true, &why);
	pthread_mutex_lock(&health->lock);
	health->first = err;
	health->first_why = why;
	health->is_tried = true;
	pthread_cond_broadcast(&health->changed);
	while (!health->may_go_on && !health->is_stopping)
		pthread_cond_wait(&health->changed, &health->lock);
	bool go_on = !health->is_stopping;
	pthread_mutex_unlock(&health->lock);
	return go_on;
}

void *health_care(void *context)
{
	thread_set_name("health-care");
	struct health *health = context;
	health->recovery = (struct token_recovery){ .first_step = RECOVERY_NEW_SESSION, .interval_ms = HEALTH_CHECK_MS };
	if (try_first(health)) {
		if (health->first == ERR_OK)
			finish_opening(health, ERR_OK, &(struct complaint){ "" });
		care(health);
	}
	self_test_destroy(health->self_test);
	health->self_test = NULL;
	health_set_flag(health, &health->has_ended, true);
	return NULL;
}
