#include "node/reconcile/founding.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include "node/health/health.h"
#include "node/propose.h"
#include "store/cluster/cluster_setting.h"
#include "store/level.h"
#include <stdio.h>
#include <string.h>

#define PROPOSAL_MS 1000 /* how long one request to the cluster may hold up the reconciler */

/* Returns the request id for proposing the setting `name`. It is the same on every node, so if
 * several founders propose the setting, only the first proposal takes effect. */
static struct id founding_request(const char *name)
{
	uint8_t digest[SHA256_SIZE];
	struct id id;
	sha256((struct bytes[]){ { "founding", 8 }, { name, strlen(name) } }, 2, digest);
	memcpy(id.bytes, digest, ID_SIZE);
	return id;
}

static enum err propose_setting(struct node *node, const char *name, const void *value, size_t size)
{
	struct setting_event setting;
	struct id request = founding_request(name);
	setting_event_init(&setting, name, value, size);
	return node_propose(node, &request, &setting.event, deadline_in(PROPOSAL_MS));
}

/* Returns the next step in founding the cluster. The format level is recorded before the cluster's
 * id. Release 0.1.0 records no level, so a cluster with an id and no level is taken to have been
 * founded by that release. The grace period also precedes the id, so an older cluster gets none. */
enum founding_step founding_next(const struct founding_view *view)
{
	if (!view->has_cluster && !view->has_level)
		return FOUNDING_PROPOSES_LEVEL;
	if (!view->has_cluster)
		return view->has_grace ? FOUNDING_PROPOSES_CLUSTER : FOUNDING_PROPOSES_GRACE;
	if (!view->has_domain)
		return view->knows_domain ? FOUNDING_PROPOSES_DOMAIN : FOUNDING_WAITS_FOR_TOKEN;
	return FOUNDING_IS_DONE;
}

static enum founding_step find_step(struct node *node)
{
	const char *grace = cluster_settings[SETTING_KEEP_DESTROYED].name;
	struct founding_view view = {
		.has_grace = directory_find_setting(node->directory, grace) == ERR_OK,
		.has_level = directory_find_setting(node->directory, SETTING_FOUNDED) == ERR_OK,
		.has_cluster = directory_find_setting(node->directory, SETTING_CLUSTER) == ERR_OK,
		.has_domain = directory_find_setting(node->directory, SETTING_DOMAIN) == ERR_OK,
		.knows_domain = node->domain && domain_is_known(node->domain),
	};
	return founding_next(&view);
}

static enum err take_step(struct node *node, enum founding_step step)
{
	struct id cluster = id_random();
	char level[16];
	snprintf(level, sizeof level, "%u", LEVEL_KNOWN);

	if (step == FOUNDING_PROPOSES_LEVEL)
		return propose_setting(node, SETTING_FOUNDED, level, strlen(level));
	if (step == FOUNDING_PROPOSES_GRACE)
		return propose_setting(node, cluster_settings[SETTING_KEEP_DESTROYED].name,
		                       KEEP_DESTROYED_DEFAULT, strlen(KEEP_DESTROYED_DEFAULT));
	if (step == FOUNDING_PROPOSES_CLUSTER)
		return propose_setting(node, SETTING_CLUSTER, cluster.bytes, sizeof cluster.bytes);
	return propose_setting(node, SETTING_DOMAIN, domain_id(node->domain), DOMAIN_ID_SIZE);
}

/* Proposes those of a new cluster's first settings that are missing. Each is proposed at most once
 * per call. Returns true if all exist. The node catches up first, so that it does not propose what
 * was agreed long ago. */
static bool reach_agreement(struct node *node)
{
	uint64_t index;
	if (find_step(node) == FOUNDING_IS_DONE)
		return true;

	enum err err = consensus_barrier(node->consensus, deadline_in(PROPOSAL_MS), &index);
	for (enum founding_step step = FOUNDING_PROPOSES_LEVEL;
	     err == ERR_OK && step <= FOUNDING_PROPOSES_DOMAIN; step++)
		if (find_step(node) == step)
			err = take_step(node, step);
	return find_step(node) == FOUNDING_IS_DONE;
}

bool founding_take_turn(struct node *node)
{
	struct consensus_status status;
	struct id cluster;
	char text[ID_TEXT_SIZE];
	if (!reach_agreement(node))
		return false;

	consensus_status(node->consensus, &status);
	founders_compare(node->config, &status);
	if (node_learn_domain(node) && directory_cluster_id(node->directory, &cluster)) {
		if (node->health)
			/* The next health check writes the cluster's id to the token. */
			health_tell(node->health);
		id_text(&cluster, text);
		log_info("node", "cluster identified cluster=%s", text);
	}
	return true;
}
