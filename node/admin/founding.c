#include "node/admin/founding.h"
#include "base/digest.h"
#include "base/log/log.h"
#include "node/admin/founders.h"
#include "node/admin/gate.h"
#include "node/admin/settings.h"
#include "node/health/cluster_domain.h"
#include "node/health/health.h"
#include "node/node.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATIENCE_MS 1000 /* how long one request to the cluster may hold up the end of the routine */
#define REST_MS 100      /* before the request is sent again */
#define NEVER_MS INT64_MAX

static bool is_agreed(struct node *node, const char *name)
{
	struct buf value;
	buf_init(&value, 1024);
	enum err err = directory_setting(node->directory, name, &value);
	buf_finish(&value);
	return err == ERR_OK;
}

/* The same on every node, so that of several proposals the first counts and the others come to nothing. */
static struct id founding_request(const char *name)
{
	uint8_t digest[SHA256_SIZE];
	struct id id;
	sha256((struct bytes[]){ { "founding", 8 }, { name, strlen(name) } }, 2, digest);
	memcpy(id.bytes, digest, ID_SIZE);
	return id;
}

static void propose(struct node *node, const char *name, const void *value, size_t size)
{
	struct setting_event setting;
	struct id request = founding_request(name);
	uint8_t packed[256];
	uint64_t index;

	setting_event_init(&setting, name, value, size);
	size_t packed_size = craton__event__get_packed_size(&setting.event);
	if (packed_size > sizeof packed)
		abort();
	craton__event__pack(&setting.event, packed);
	consensus_propose(node->consensus, &request, packed, packed_size, deadline_in(PATIENCE_MS), &index);
}

/* One try; true when there is nothing left to agree on. A barrier first, so that a node that is behind sees what
 * was agreed long ago. */
static bool agree(struct node *node)
{
	uint64_t index;
	struct id cluster = id_random();
	char level[16];
	snprintf(level, sizeof level, "%u", LEVEL_KNOWN);
	if (is_agreed(node, SETTING_CLUSTER) && is_agreed(node, SETTING_DOMAIN))
		return true;
	if (consensus_barrier(node->consensus, deadline_in(PATIENCE_MS), &index) != ERR_OK)
		return false;
	bool is_founded = is_agreed(node, SETTING_CLUSTER);
	if (!is_founded && !is_agreed(node, SETTING_FOUNDED))
		propose(node, SETTING_FOUNDED, level, strlen(level));
	if (!is_founded && is_agreed(node, SETTING_FOUNDED)) /* in this order: a cluster without that setting is an old one */
		propose(node, SETTING_CLUSTER, cluster.bytes, sizeof cluster.bytes);
	if (!is_agreed(node, SETTING_DOMAIN) && domain_is_known(node->domain))
		propose(node, SETTING_DOMAIN, domain_id(node->domain), DOMAIN_ID_SIZE);
	return is_agreed(node, SETTING_CLUSTER) && is_agreed(node, SETTING_DOMAIN);
}

static int64_t take_turn(void *context)
{
	struct node *node = context;
	struct consensus_status status;
	struct id cluster;
	char text[ID_TEXT_SIZE];
	if (!agree(node))
		return REST_MS;
	consensus_status(node->consensus, &status);
	founders_compare(node->config, &status);
	if (node_learn_domain(node) && founding_cluster_id(node, &cluster)) {
		health_tell(node->health); /* its next check records the cluster in the token */
		id_text(&cluster, text);
		log_info("node", "cluster identified cluster=%s", text);
	}
	return NEVER_MS;
}

struct routine *founding_create(struct node *node)
{
	return routine_create(take_turn, node);
}

bool founding_cluster_id(struct node *node, struct id *out)
{
	struct buf value;
	buf_init(&value, 1024);
	bool known = directory_setting(node->directory, SETTING_CLUSTER, &value) == ERR_OK &&
	             id_from_bytes(out, value.data, value.size);
	buf_finish(&value);
	return known;
}
