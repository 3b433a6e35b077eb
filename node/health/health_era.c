/* The token records the latest era in which it has served (backend/token/records.h). A restored
 * cluster writes that record into each of its tokens. A node of the old cluster that uses the same
 * token reads it in its next health check, and ends its cluster's changes
 * (store/cluster/superseded.h). */
#include "backend/token/records.h"
#include "common/base/log/log.h"
#include "node/health/health_private.h"
#include "node/propose.h"
#include "store/cluster/cluster_setting.h"
#include "store/cluster/superseded.h"
#include "store/transfer/refounding.h"
#include <inttypes.h>

constexpr int64_t PROPOSAL_MS = 1000;

/* The time that the nodes of a host get to read their tokens after they have started or resumed. */
constexpr int64_t SETTLE_MS = 3000;

/* ---- The token's record */

/* The record is written once for each era and each opening of the token, which may be a different
 * device. */
static void record_own_era(struct health *health, const struct id *cluster, uint64_t era)
{
	struct token *token = health->node->token;
	struct complaint why = { "" };
	if (health->recorded_era == era && health->era_generation == token_generation(token))
		return;

	health->recorded_era = era;
	health->era_generation = token_generation(token);
	if (era_record_raise(token, cluster, era, &why) != ERR_OK)
		log_warn("node", "era not recorded in token reason=\"%s\"", why.text);
}

/* A failure is ignored, because the next health check reads the record again. */
static void read_later_era(struct health *health, const struct id *cluster, uint64_t own)
{
	uint64_t era;
	enum err err = era_record_read_own(health->node->token, cluster, &era, nullptr);
	if (err != ERR_OK || era <= own || era <= health->later_era)
		return;

	health->later_era = era;
	log_error("node", "token serves a later era era=%" PRIu64 " own=%" PRIu64, era, own);
}

/* ---- The end of changes */

static bool is_end_due(struct health *health)
{
	struct directory *directory = health->node->directory;
	uint64_t recorded;

	if (health->later_era <= directory_era(directory) ||
	    directory_level(directory) < SUPERSEDED_LEVEL)
		return false;
	return directory_read_later_era(directory, &recorded) != ERR_OK ||
	       recorded < health->later_era;
}

static enum err end_changes(struct health *health, deadline_ms deadline)
{
	if (!is_end_due(health))
		return ERR_OK;
	if (!node_is_up(health->node))
		return ERR_NOT_YET;

	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = EVENT_OF(TICK, tick, &tick);
	event.level = SUPERSEDED_LEVEL;
	event.later_era = health->later_era;
	return node_propose(health->node, nullptr, &event, deadline);
}

void health_check_era(struct health *health)
{
	struct directory *directory = health->node->directory;
	struct id cluster;
	if (!directory_cluster_id(directory, &cluster))
		return;

	uint64_t era = directory_era(directory);
	record_own_era(health, &cluster, era);
	read_later_era(health, &cluster, era);

	if (end_changes(health, deadline_in(PROPOSAL_MS)) != ERR_OK)
		health_tell(health);
}

/* ---- Starts and pauses */

void health_watch_era(struct health *health)
{
	struct node *node = health->node;
	int64_t now_ms = clock_boot_ms();
	bool was_paused = now_ms - health->running_ms > HEALTH_CHECK_MS;

	if (was_paused || !node_is_up(node))
		health->resumed_ms = now_ms;
	health->running_ms = now_ms;

	if (node_is_up(node) && node_state(node) == NODE_SERVING &&
	    (was_paused || health->recorded_era != directory_era(node->directory)))
		health_tell(health);
}

/* After a pause, a request may wake before the watch thread has noticed that pause. */
static int64_t measure_settling_ms(const struct health *health)
{
	int64_t now_ms = clock_boot_ms();
	if (now_ms - health->running_ms > HEALTH_CHECK_MS)
		return SETTLE_MS;
	return health->resumed_ms + SETTLE_MS - now_ms;
}

static bool has_one_host(struct directory *directory)
{
	uint64_t layout;
	return directory_cluster_setting(directory, SETTING_LAYOUT, &layout) == ERR_OK &&
	       layout == LAYOUT_STANDALONE;
}

enum err health_await_era(struct health *health, deadline_ms deadline)
{
	if (!health)
		return ERR_OK;

	int64_t wait_ms = measure_settling_ms(health);
	if (wait_ms > 0 && has_one_host(health->node->directory) &&
	    !health_rest(health, nullptr, wait_ms))
		return ERR_CLOSED;

	return end_changes(health, deadline);
}
