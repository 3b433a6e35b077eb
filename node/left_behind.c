#include "node/left_behind.h"
#include "common/base/terminal/advice.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "store/transfer/refounding.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_NAME "later-era" /* holds the era as a decimal number */
#define TEXT_SIZE 24

enum err left_behind_read(const char *folder, uint64_t *era, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, TEXT_SIZE);
	enum err err = file_read(path_format("%s/" FILE_NAME, folder).text, &text);
	buf_add_u8(&text, 0);

	*era = err == ERR_OK && !text.failed ? strtoull((const char *)text.data, NULL, 10) : 0;
	buf_finish(&text);
	return err == ERR_IO ? complain(complaint, err, "%s/" FILE_NAME " can't be read", folder)
	                     : ERR_OK;
}

enum err left_behind_open(struct node *node, struct complaint *complaint)
{
	uint64_t era;
	enum err err = left_behind_read(node->config->state_folder, &era, complaint);
	atomic_store(&node->later_era, era);
	return err;
}

void left_behind_note(struct node *node, uint64_t era)
{
	char text[TEXT_SIZE];
	struct path path = path_format("%s/" FILE_NAME, node->config->state_folder);
	int size = snprintf(text, sizeof text, "%" PRIu64 "\n", era);
	if (file_write(path.text, text, (size_t)size, 0600) != ERR_OK)
		log_warn("node", "later era not saved folder=%s", node->config->state_folder);

	atomic_store(&node->later_era, era);
	node_expel(node);
}

enum err left_behind_check(struct node *node, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	if (atomic_load(&node->later_era) <= directory_era(node->directory))
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "node %s (id %lld) was left behind when the cluster was restored or "
	                "recovered: the cluster goes on "
	                "without it, and the state in %s is outdated. " ADVICE_JOIN_AGAIN
	                ". If the domain keys were replaced, keep that state, and give `join` the "
	                "options --again --new-domain",
	                config->name, (long long)config->id, config->state_folder, config->name,
	                config->state_folder, config->name);
}

bool left_behind_is_known_to(struct node *node, uint64_t era)
{
	static const char reason[] = "left behind";
	if (era <= directory_era(node->directory))
		return false;

	pthread_mutex_lock(&node->state_lock);
	bool is_due = reminder_is_due(&node->left_behind, reason);
	pthread_mutex_unlock(&node->state_lock);

	if (is_due)
		log_error("node",
		          "client knows a later era era=%" PRIu64 " own=%" PRIu64
		          " do=\"if the cluster was restored or recovered without this "
		          "node, stop it and add its host as a new node; if not, remove the nodes "
		          "of a copy of the cluster from craton.conf\"",
		          era, directory_era(node->directory));
	return true;
}
