#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/routine.h"
#include "common/base/wait.h"
#include "node/propose.h"
#include "node/resident/residents_private.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The time between two turns of the thread, each of which looks for changed settings and a reopened
 * token. The shorter time applies while work is left. */
#define TURN_INTERVAL_MS 2000
#define TURN_RETRY_MS 250

/* The time that one turn of the thread may spend on testing keys, before it publishes which keys
 * the node holds. */
#define PROVING_MS 2000

void residents_set_trouble(struct residents *residents, struct complaint *field,
                           const struct complaint *trouble)
{
	pthread_mutex_lock(&residents->lock);
	*field = *trouble;
	pthread_mutex_unlock(&residents->lock);
}

/* ---- The offers */

/* Reads the offers again if the settings file has changed. If the file cannot be read, the earlier
 * offers stay in force, so that a typing error in it stops no application. */
static void follow_offers(struct residents *residents, bool is_fresh)
{
	const char *path = residents->node->config->file;
	struct file_stamp stamp = file_stamp_take(path);
	bool has_changed = !file_stamp_equal(&stamp, &residents->settings_stamp);
	if (!path || !(has_changed || is_fresh || residents->settings_trouble.text[0]))
		return;
	residents->settings_stamp = stamp;

	struct key_offers offers;
	struct complaint trouble = { "" };
	enum err err = offers_read(path, &offers, &trouble);
	residents_set_trouble(residents, &residents->settings_trouble, &trouble);
	if (err != ERR_OK) {
		if (has_changed && residents->has_offers)
			log_warn("resident", "offers not read reason=\"%s\"", trouble.text);
		return;
	}

	key_catalog_drop_withdrawn(residents->catalog, &offers);
	pthread_mutex_lock(&residents->lock);
	offers_finish(&residents->offers);
	residents->offers = offers;
	pthread_mutex_unlock(&residents->lock);

	residents->has_offers = offers.count > 0;
	residents->are_offers_compared &= !has_changed;
	residents->is_search_due = residents->is_binding_due = true;
}

/* ---- The holdings */

/* Publishes the node's holdings in the directory. `is_publishing` makes residents_stop wait for
 * that, because consensus is shut down once residents_stop has returned. */
static enum err publish_holdings(struct residents *residents, const struct buf *holdings,
                                 size_t held_count)
{
	struct node *node = residents->node;
	pthread_mutex_lock(&residents->lock);
	bool may_publish = !residents->is_stopping;
	residents->is_publishing = may_publish;
	pthread_mutex_unlock(&residents->lock);
	if (!may_publish)
		return ERR_CLOSED;

	bool has_changed = false;
	enum err err = node_publish_record(node, SETTING_HOLDINGS, (uint64_t)node->config->id,
	                                   holdings, &has_changed);

	if (err == ERR_OK && has_changed)
		log_info("resident", "holdings published held=%zu offered=%zu", held_count,
		         residents->catalog->count);

	pthread_mutex_lock(&residents->lock);
	residents->is_publishing = false;
	pthread_cond_broadcast(&residents->changed);
	pthread_mutex_unlock(&residents->lock);
	return err;
}

/* If that is due, matches the directory's resident keys with the keys in the token, and publishes
 * which ones the node holds. Returns false if work is left. */
static bool follow_directory(struct residents *residents, deadline_ms deadline)
{
	if (residents->node->is_below_floor || !atomic_exchange(&residents->is_binding_due, false))
		return true;

	struct buf held, holdings;
	buf_init(&held, (size_t)RESIDENT_KEYS_MAX * ID_SIZE);
	buf_init(&holdings, SETTING_SIZE_MAX);

	enum err err = binding_update(residents, deadline, &held);
	bool is_published = false;
	if ((err == ERR_OK || err == ERR_BUSY) && report_pack_holdings(residents, &held, &holdings))
		is_published = publish_holdings(residents, &holdings, held.size / ID_SIZE) ==
		               ERR_OK;

	buf_finish(&holdings);
	buf_finish(&held);
	if (err == ERR_OK && is_published)
		return true;

	residents->is_binding_due = true;
	return false;
}

/* ---- Turns */

static bool begin_turn(struct residents *residents, deadline_ms deadline)
{
	pthread_mutex_lock(&residents->lock);
	while (residents->is_in_turn && !residents->is_stopping &&
	       wait_until(&residents->changed, &residents->lock, deadline))
		;

	bool may_begin = !residents->is_in_turn && !residents->is_stopping;
	if (may_begin)
		residents->is_in_turn = true;
	pthread_mutex_unlock(&residents->lock);
	return may_begin;
}

static void end_turn(struct residents *residents)
{
	pthread_mutex_lock(&residents->lock);
	residents->is_in_turn = false;
	pthread_cond_broadcast(&residents->changed);
	pthread_mutex_unlock(&residents->lock);
}

/* Runs one turn: reads changed offers, searches the token, and publishes which keys the node holds.
 * Returns false if work is left. While the node's own token is out of service, only the offers are
 * read. No key can be identified then, because that token must first verify the MAC of the key's
 * record. The published list of held keys may stay as it is, because the cluster's status shows
 * anyway that such a member serves no key. */
bool residents_update(struct residents *residents, bool is_fresh, deadline_ms deadline)
{
	if (!begin_turn(residents, deadline))
		return false;
	follow_offers(residents, is_fresh);

	bool is_done = false;
	if (node_token_state(residents->node) == NODE_SERVING) {
		is_done = token_search_follow(residents, is_fresh);
		if (!follow_directory(residents, deadline))
			is_done = false;
	} else {
		residents->failing_since_ms = 0;
	}

	end_turn(residents);
	return is_done;
}

static int64_t take_turn(void *context)
{
	struct residents *residents = context;
	bool is_done = residents_update(residents, false, deadline_in(PROVING_MS));
	return is_done ? TURN_INTERVAL_MS : TURN_RETRY_MS;
}

void residents_wake(struct residents *residents)
{
	residents->is_binding_due = true;
	routine_wake(residents->routine);
}

void residents_ask_for_search(struct residents *residents)
{
	residents->is_search_due = true;
	routine_wake(residents->routine);
}

struct key_catalog *residents_borrow_catalog(struct residents *residents)
{
	pthread_mutex_lock(&residents->lock);
	struct key_catalog *catalog = residents->catalog;
	catalog->references++;
	pthread_mutex_unlock(&residents->lock);
	return catalog;
}

/* ---- Start and stop */

static void note_token_change(void *context)
{
	residents_ask_for_search(context);
}

static struct second_token *create_second_token(struct residents *residents)
{
	const struct node_config *node_config = residents->node->config;
	const struct node_second_token *settings = &node_config->resident;
	struct path refusal_file = path_format("%s/" SECOND_TOKEN_REFUSAL_FILE,
	                                       node_config->state_folder);

	char *environment[VARIABLES_MAX + 1] = { NULL };
	size_t count = 0;
	while (count < settings->variable_count &&
	       asprintf(&environment[count], "%s=%s", settings->variables[count].name,
	                settings->variables[count].value) >= 0)
		count++;

	const struct second_token_config config = {
		.token = { .module = settings->module,
		           .entry_point = settings->entry_point,
		           .uri = settings->uri,
		           .init_arguments = settings->init_arguments,
		           .sessions_max = (size_t)settings->sessions },
		.pin_file = settings->pin_file,
		.environment = (const char *const *)environment,
		.answer_limit_ms = settings->answer_limit_ms,
		.refusal_file = refusal_file.text,
		.changed = note_token_change,
		.context = residents,
	};
	struct second_token *token = NULL;
	if (count == settings->variable_count)
		token = second_token_create(&config);

	for (size_t i = 0; i < count; i++)
		free(environment[i]);
	return token;
}

static bool create_source(struct residents *residents)
{
	if (!residents->node->config->resident.module) {
		own_source_init(&residents->own, residents->node->token);
		residents->source = &residents->own.source;
		return true;
	}

	residents->second = create_second_token(residents);
	if (residents->second)
		residents->source = second_token_source(residents->second);
	return residents->second != NULL;
}

struct residents *residents_create(struct node *node)
{
	struct residents *residents = calloc(1, sizeof *residents);
	if (!residents)
		return NULL;

	residents->node = node;
	residents->has_offers = node->config->offer_count > 0;
	residents->is_binding_due = true;
	residents->check_at = deadline_in(node->config->resident.check_interval_ms);
	pthread_mutex_init(&residents->lock, NULL);
	pthread_cond_init(&residents->changed, NULL);
	TAILQ_INIT(&residents->call_tests.waiters);

	residents->catalog = key_catalog_create();
	residents->routine = routine_create("residents", take_turn, residents);
	if (residents->catalog && residents->routine && create_source(residents))
		return residents;

	residents_destroy(residents);
	return NULL;
}

bool residents_start(struct residents *residents)
{
	return routine_start(residents->routine);
}

void residents_stop(struct residents *residents)
{
	if (!residents)
		return;

	pthread_mutex_lock(&residents->lock);
	residents->is_stopping = true;
	pthread_cond_broadcast(&residents->changed);
	while (residents->is_publishing)
		pthread_cond_wait(&residents->changed, &residents->lock);
	pthread_mutex_unlock(&residents->lock);

	second_token_stop(residents->second);
}

void residents_destroy(struct residents *residents)
{
	if (!residents)
		return;

	routine_stop(residents->routine);
	second_token_destroy(residents->second);
	routine_destroy(residents->routine);

	vanished_keys_finish(&residents->vanished);
	key_catalog_release(residents->catalog);
	offers_finish(&residents->offers);
	pthread_cond_destroy(&residents->changed);
	pthread_mutex_destroy(&residents->lock);
	free(residents);
}
