/* Keeps the judgement: a snapshot of the members' token tests, with the decisions about which
 * member serves which calls (agreement_private.h). It is cached until a setting changes. */
#include "backend/token/module.h"
#include "node/agreement/agreement_private.h"
#include "node/agreement/judge.h"
#include "node/agreement/obedience.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GENERATIONS (CKF_GENERATE | CKF_GENERATE_KEY_PAIR)

/* ---- The judgement */

bool agreement_is_surveyed(struct agreement *agreement)
{
	if (node_token_state(agreement->node) == NODE_SERVING)
		atomic_store(&agreement->is_surveyed, true);
	return atomic_load(&agreement->is_surveyed);
}

enum err agreement_take_own(const struct node *node, struct member_answers *out)
{
	*out = (struct member_answers){ .id = (uint64_t)node->config->id };
	snprintf(out->name, sizeof out->name, "%s", node->config->name);
	return member_answers_init(out, &node->capabilities.answers,
	                           token_traits(node->token).key_wrap);
}

static void free_judgement(struct judgement *judgement)
{
	if (!judgement)
		return;
	rulings_finish(&judgement->rulings);
	agreement_view_free(judgement->view);
	free(judgement);
}

/* Reads the members' token test results from the directory, and computes from them which member may
 * serve which calls (the rulings). This node's own results are taken from memory, because the
 * published ones may be those of an earlier token. */
static enum err fill_judgement(const struct node *node, struct judgement *judgement)
{
	struct member_answers own;
	enum err err = agreement_view_read(node->directory, &judgement->view);
	if (err == ERR_OK && judgement->has_self) {
		err = agreement_take_own(node, &own);
		if (err == ERR_OK)
			judgement->self = agreement_view_set(judgement->view, &own);
	}

	if (err == ERR_OK)
		err = rulings_judge(judgement->view, &judgement->rulings);
	judgement->is_direct = err == ERR_OK && judgement->has_self &&
	                       rulings_are_direct(&judgement->rulings, judgement->view,
	                                          judgement->self);
	return err;
}

static void return_judgement(struct agreement *agreement, struct judgement *judgement)
{
	pthread_mutex_lock(&agreement->lock);
	bool is_last = false;
	if (judgement) {
		judgement->users--;
		is_last = judgement->users == 0;
	}
	pthread_mutex_unlock(&agreement->lock);

	if (is_last)
		free_judgement(judgement);
}

/* Caches `judgement`, the decisions about which member serves which calls. It is not cached if a
 * cluster setting has changed since agreement->changes had the value `changes`, or if it lacks the
 * test results of this node's token. It then serves only the request for which it was made. */
static void keep_judgement(struct agreement *agreement, struct judgement *judgement,
                           uint64_t changes)
{
	struct judgement *before = NULL;
	pthread_mutex_lock(&agreement->lock);
	if (agreement->changes == changes && judgement->has_self) {
		before = agreement->judgement;
		judgement->users++;
		agreement->judgement = judgement;
		agreement->is_current = true;
		atomic_store(&agreement->is_direct, judgement->is_direct);
	}
	pthread_mutex_unlock(&agreement->lock);

	return_judgement(agreement, before);
}

/* Recomputes *judgement, the decisions about which member serves which calls, if the members' test
 * results or the cluster's recorded results have changed. The caller's reference moves to the new
 * judgement. A digest of these records shows whether they have changed, because this function runs
 * after every change of any setting. */
static enum err renew_judgement(struct agreement *agreement, struct judgement **judgement)
{
	struct judgement made = { .has_self = agreement_is_surveyed(agreement), .users = 1 };
	enum err err = agreement_view_digest(agreement->node->directory, made.digest);
	if (err != ERR_OK)
		return err;
	if (*judgement && memcmp((*judgement)->digest, made.digest, sizeof made.digest) == 0)
		return ERR_OK;

	struct judgement *renewed = malloc(sizeof *renewed);
	if (!renewed)
		return ERR_NO_MEMORY;
	*renewed = made;
	err = fill_judgement(agreement->node, renewed);
	if (err != ERR_OK) {
		free_judgement(renewed);
		return err;
	}

	return_judgement(agreement, *judgement);
	*judgement = renewed;
	return ERR_OK;
}

/* Takes a reference to the cached decisions about which member serves which calls, and recomputes
 * them if a setting has changed. If the directory cannot be read, the previous decisions are used,
 * so that loaded keys stay usable. */
static enum err borrow_judgement(struct agreement *agreement, struct judgement **out)
{
	pthread_mutex_lock(&agreement->lock);
	uint64_t changes = agreement->changes;
	bool is_current = agreement->is_current;
	*out = agreement->judgement;
	if (*out)
		(*out)->users++;
	pthread_mutex_unlock(&agreement->lock);
	if (is_current && *out)
		return ERR_OK;

	enum err err = renew_judgement(agreement, out);
	if (err == ERR_OK && *out)
		keep_judgement(agreement, *out, changes);
	return *out ? ERR_OK : err;
}

/* Calls borrow_judgement for a client's request. A request is accepted only while the token serves,
 * so the token's tests (the survey) must be complete. The flag is set here, because
 * agreement_is_surveyed would not set it if the token has failed in the meantime. */
static struct judgement *borrow_for_request(struct agreement *agreement, enum err *err)
{
	struct judgement *judgement;
	if (!atomic_load(&agreement->is_surveyed))
		atomic_store(&agreement->is_surveyed, true);

	*err = borrow_judgement(agreement, &judgement);
	return judgement;
}

void agreement_wake(struct agreement *agreement)
{
	if (!agreement)
		return;

	pthread_mutex_lock(&agreement->lock);
	agreement->changes++;
	agreement->is_current = false;
	atomic_store(&agreement->is_direct, false);
	pthread_mutex_unlock(&agreement->lock);

	routine_wake(agreement->routine);
}

/* ---- Requests */

bool agreement_is_direct(const struct agreement *agreement)
{
	return atomic_load(&agreement->is_direct);
}

atomic_uint *agreement_get_option_results(struct agreement *agreement)
{
	return &agreement->option_results;
}

enum err agreement_route(struct agreement *agreement, const struct route_call *call,
                         struct route *out)
{
	enum err err;
	struct judgement *judgement = borrow_for_request(agreement, &err);
	if (judgement)
		*out = route_find(&judgement->rulings, judgement->view, judgement->self, call);
	return_judgement(agreement, judgement);
	return err;
}

enum err agreement_are_holders_unable(struct agreement *agreement, const struct route_call *call,
                                      bool *out)
{
	enum err err;
	struct judgement *judgement = borrow_for_request(agreement, &err);
	*out = judgement && obedience_are_holders_unable(judgement->view, call);
	return_judgement(agreement, judgement);
	return err;
}

bool agreement_translates(struct agreement *agreement, CK_MECHANISM_TYPE mechanism, CK_FLAGS use)
{
	enum err err;
	struct judgement *judgement = NULL;
	if (way_is_translated(mechanism))
		judgement = borrow_for_request(agreement, &err);

	bool translates = judgement &&
	                  (rulings_find_uses(&judgement->rulings, mechanism).translated & use);
	return_judgement(agreement, judgement);
	return translates;
}

/* Adds to `list` each of the three standard mechanisms for padded AES key wrap that it lacks, with
 * no flags set, and sorts the list. A token may serve any of them through one of the others. `list`
 * must have room for them. Returns the new count. */
static size_t add_translated(Craton__MechanismInfo *list, size_t count)
{
	size_t total = count;
	for (CK_MECHANISM_TYPE type = CKM_AES_KEY_WRAP_PAD; way_is_translated(type); type++) {
		Craton__MechanismInfo info = CRATON__MECHANISM_INFO__INIT;
		info.type = type;
		info.key_size_min = 16;
		info.key_size_max = 32;
		if (!bsearch(&info, list, count, sizeof *list, capabilities_compare_types))
			list[total++] = info;
	}

	qsort(list, total, sizeof *list, capabilities_compare_types);
	return total;
}

Craton__MechanismInfo *agreement_list_served(struct agreement *agreement,
                                             Craton__MechanismInfo *offered, size_t *count)
{
	enum err err;
	struct judgement *judgement = NULL;
	if (offered)
		judgement = borrow_for_request(agreement, &err);

	Craton__MechanismInfo *list = NULL;
	if (judgement)
		list = reallocarray(offered, *count + WAY_COUNT, sizeof *list);
	size_t total = 0;
	if (list)
		total = add_translated(list, *count);

	*count = 0;
	for (size_t i = 0; i < total; i++) {
		struct ruled_uses uses = rulings_find_uses(&judgement->rulings, list[i].type);
		list[i].flags = (list[i].flags | uses.translated) & ~uses.unserved;
		if (list[i].flags & (uses.unserved ? QUESTION_USES | GENERATIONS : UINT64_MAX))
			list[(*count)++] = list[i];
	}

	if (!list)
		free(offered);
	return_judgement(agreement, judgement);
	return list;
}

enum err agreement_describe(struct agreement *agreement, Craton__Status *status)
{
	struct judgement *judgement;
	enum err err = borrow_judgement(agreement, &judgement);
	if (judgement)
		err = report_cluster(&judgement->rulings, judgement->view, status);
	return_judgement(agreement, judgement);
	return err;
}

/* ---- Starting and stopping */

struct agreement *agreement_create(struct node *node)
{
	struct agreement *agreement = calloc(1, sizeof *agreement);
	if (!agreement)
		return NULL;

	agreement->node = node;
	pthread_mutex_init(&agreement->lock, NULL);
	agreement->routine = routine_create("agreement", agreement_take_turn, agreement);
	if (agreement->routine)
		return agreement;

	agreement_destroy(agreement);
	return NULL;
}

bool agreement_start(struct agreement *agreement)
{
	return routine_start(agreement->routine);
}

void agreement_stop(struct agreement *agreement)
{
	if (agreement)
		routine_stop(agreement->routine);
}

void agreement_destroy(struct agreement *agreement)
{
	if (!agreement)
		return;

	routine_destroy(agreement->routine);
	free_judgement(agreement->judgement);
	pthread_mutex_destroy(&agreement->lock);
	free(agreement);
}
