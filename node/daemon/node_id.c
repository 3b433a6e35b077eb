#include "node/daemon/node_id.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "common/base/state/state_folder.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static int64_t founder_id(const struct node_config *config)
{
	for (size_t i = 0; i < config->founder_count; i++)
		if (strcmp(config->founders[i].name, config->name) == 0)
			return config->founders[i].id;
	return 0;
}

/* Warns that [node] id differs from the id that the cluster has `given` to this node. The settings
 * may have been copied from the node that this one replaces. */
static void warn_of_id(const struct node_config *config, int64_t given)
{
	struct complaint what;
	complaint_set(&what,
	              "%s: has no effect, the cluster gave this node the id %lld: remove the line",
	              node_config_locate(config, "[node] id").text, (long long)given);
	log_warn("settings", "questionable setting reason=\"%s\"", what.text);
}

enum err node_id_find(struct node_config *config, struct complaint *complaint)
{
	struct state_ids ids;
	enum err err = state_folder_ids(config->state_folder, config->name, &ids, complaint);
	if (err != ERR_OK)
		return err;

	int64_t given = (int64_t)ids.given, owner = (int64_t)ids.owner;
	config->has_joined = given != 0;
	if (given && config->id && config->id != given)
		warn_of_id(config, given);
	if (given || !config->id)
		config->id = given ? given : owner ? owner : founder_id(config);
	return ERR_OK;
}

enum err node_id_keep(struct node_config *config, uint64_t id, struct complaint *complaint)
{
	enum err err = state_folder_give_id(config->state_folder, id, config->name, complaint);
	if (err != ERR_OK)
		return err;

	config->id = (int64_t)id;
	config->has_joined = true;
	return ERR_OK;
}

/* Creates or deletes the marker file that says that the cluster has removed this node. With that
 * file, `cratond join` sets the old state folder aside by itself. A failure is not reported,
 * because the operator then only has to add --again to that command. */
void node_id_note_removed(const struct node_config *config, bool is_removed)
{
	struct path path = path_format("%s/" STATE_FOLDER_REMOVED, config->state_folder);
	int fd = is_removed ? open(path.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
	if (fd >= 0)
		close(fd);
	if (!is_removed)
		unlink(path.text);
}

bool node_id_is_removed(const struct node_config *config)
{
	return path_exists(path_format("%s/" STATE_FOLDER_REMOVED, config->state_folder));
}

enum err node_id_require(const struct node_config *config, struct complaint *complaint)
{
	if (config->id)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s: this node belongs to no cluster yet. To join one: cratond -c %s join. "
	                "To found one, write a "
	                "[founder NAME] section for each node. If `cratond init` or `cratond join` "
	                "was interrupted, run it again",
	                config->file, shell_word_quote(config->file).text);
}
