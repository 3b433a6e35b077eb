/* The token records the id of the cluster in which it serves (backend/token/records.h). The node
 * reads that record at its start, and writes it once it knows the cluster's id. */
#include "backend/domain/domain_list.h"
#include "common/cryptoki/uri/uri.h"
#include "backend/token/records.h"
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "node/health/health_private.h"
#include <string.h>

#define DOMAIN_POLL_MS 50

static void warn_of_record(const struct complaint *why)
{
	log_warn("node", "cluster not recorded in token reason=\"%s\"", why->text);
}

enum err health_refuse_founding(const struct health *health, struct complaint *complaint)
{
	const struct node_config *config = health->node->config;
	char cluster[ID_TEXT_SIZE];
	cluster_record_text(&health->recorded_cluster, cluster);
	return complain(
		complaint, ERR_REFUSED,
		"%s holds no cluster, but this node's token has served in one (id %s), so "
		"[founder] does not found another. If the folder is not mounted, mount it. If it "
		"is lost and other nodes run, " ADVICE_REPLACE_NODE
		". If no majority is left, use `cratond recover` on a surviving node, or `cratond "
		"-c FILE restore BACKUP`. For a new, empty cluster run: cratond -c %s found",
		config->state_folder, cluster, shell_word_quote(config->file).text);
}

/* Reads from the token the id of the cluster in which it has served. Returns ERR_REFUSED if there
 * is one, and the node is about to found a cluster alone with an empty state folder. The real state
 * folder may only be unmounted. The check comes before the node writes to the folder or counts this
 * start. */
enum err health_read_record(struct health *health, struct complaint *why)
{
	struct node *node = health->node;
	bool is_fresh = node->folder->step == STATE_FOLDER_EMPTY,
	     founds_alone = !node->config->has_joined && node->config->founder_count == 1;

	if (cluster_record_open(node->token, is_fresh, &health->recorded_cluster, why) != ERR_OK)
		warn_of_record(why);

	/* The token may come from a restore that was given up, which must not stop this cluster. */
	if (is_fresh && era_record_disown(node->token, why) != ERR_OK)
		log_warn("node", "era not recorded in token reason=\"%s\"", why->text);
	*why = (struct complaint){ "" };

	return is_fresh && founds_alone && health_has_recorded_cluster(health)
	               ? health_refuse_founding(health, why)
	               : ERR_OK;
}

bool health_has_recorded_cluster(const struct health *health)
{
	return !id_is_zero(&health->recorded_cluster);
}

/* Writes the cluster's id to the token, once after each opening of the token. It is repeated
 * because a reopened token may be a different device. */
void health_write_record(struct health *health)
{
	struct node *node = health->node;
	struct complaint why = { "" };
	struct id cluster;
	uint64_t generation = token_generation(node->token);
	if (health->recorded_generation == generation ||
	    !directory_cluster_id(node->directory, &cluster))
		return;

	health->recorded_generation = generation;
	if (cluster_record_write(node->token, &cluster, &why) != ERR_OK)
		warn_of_record(&why);
}

/* ---- The cluster's domain, and the token's */

/* Returns true if the node should wait for other members to send it the replicated state (the
 * directory). That applies to a node that has joined, and to a founder that has lost its state
 * folder. The founder stops waiting once it knows the cluster's id. The directory may not name the
 * cluster's wrapping keys (its domain) yet, and the founder may have to propose them itself. */
static bool expects_directory(const struct health *health)
{
	struct id cluster;
	if (health->node->config->has_joined)
		return true;
	return health_has_recorded_cluster(health) &&
	       !directory_cluster_id(health->node->directory, &cluster);
}

enum err health_prefer_domain(struct health *health, struct complaint *why)
{
	struct node *node = health->node;
	while (directory_find_setting(node->directory, SETTING_DOMAIN) == ERR_NOT_FOUND &&
	       expects_directory(health))
		if (!health_rest(health, NULL, DOMAIN_POLL_MS))
			return complain(why, ERR_CLOSED, "the node is stopping");

	struct buf agreed;
	buf_init(&agreed, DOMAIN_ID_SIZE);
	enum err err = directory_setting(node->directory, SETTING_DOMAIN, &agreed);
	bool is_read = err == ERR_OK || err == ERR_NOT_FOUND;
	if (is_read)
		domain_prefer(node->domain, agreed.size == DOMAIN_ID_SIZE ? agreed.data : NULL);
	buf_finish(&agreed);

	if (!is_read)
		return complain(why, err, "the cluster's domain cannot be read from the directory");
	return ERR_OK;
}

enum err node_check_domain(struct node *node, struct complaint *complaint)
{
	struct buf agreed;
	buf_init(&agreed, 1024);
	enum err err = directory_setting(node->directory, SETTING_DOMAIN, &agreed);
	if (err == ERR_NOT_FOUND)
		err = ERR_OK; /* the cluster has not recorded a domain yet */
	else if (err == ERR_OK &&
	         (agreed.size != DOMAIN_ID_SIZE ||
	          memcmp(agreed.data, domain_id(node->domain), DOMAIN_ID_SIZE) != 0))
		err = complain(
			complaint, ERR_CONFIG,
			"%s: this token belongs to another domain than the cluster, whose domain "
			"is %s. Stop the node, and enrol the token: cratond -c FILE domain enroll "
			"--new-domain. With --from, name the cluster's domain by --domain",
			uri_redact(node->config->uri).text,
			hex_format(agreed.data, agreed.size < 8 ? agreed.size : 8).text);

	buf_finish(&agreed);
	return err;
}

bool node_learn_domain(struct node *node)
{
	struct complaint why = { "" };
	if (!node->domain || !domain_is_known(node->domain))
		return true;

	/* A damaged directory says nothing about the token, so the token stays in its state. The
	 * check is repeated when the directory has been repaired. */
	enum err err = node_check_domain(node, &why);
	if (err == ERR_OK || err == ERR_DAMAGED)
		return err == ERR_OK;

	node_set_token(node, NODE_NEEDS_ENROLMENT, why.text);
	if (node->health)
		health_tell(node->health);
	return false;
}
