#include "node/config/so_pin_guard.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "node/node.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define ALLOW_ADVICE "root on its host runs `cratond token allow-so-pin`"

/* Returns true if the marker file exists that keeps the node from passing SO PINs to its token.
 * Also returns true if the folder cannot be read, because the file may then exist. */
bool so_pin_guard_is_set(const char *state_folder)
{
	struct stat status;
	return lstat(path_join(state_folder, SO_PIN_GUARD_FILE).text, &status) == 0 ||
	       errno != ENOENT;
}

enum err so_pin_guard_allow(const char *state_folder, struct complaint *complaint)
{
	struct path path = path_join(state_folder, SO_PIN_GUARD_FILE);
	if (file_unlink(path.text) != ERR_OK)
		return complain(complaint, ERR_IO, "%s cannot be removed: %s", path.text,
		                strerror(errno));
	return ERR_OK;
}

bool so_pin_guard_holds_back(const struct node *node)
{
	return so_pin_guard_is_set(node->config->state_folder) &&
	       !atomic_load(&node->is_trying_so_pin);
}

static enum err create_file(const struct node_config *config, struct complaint *complaint)
{
	if (so_pin_guard_is_set(config->state_folder))
		return complain(complaint, ERR_REFUSED,
		                "the PIN was not tried: an earlier one was not accepted, and more "
		                "could erase a token with resident keys. This node passes on no "
		                "PIN until " ALLOW_ADVICE);

	struct path path = path_join(config->state_folder, SO_PIN_GUARD_FILE);
	if (file_write(path.text, "", 0, 0600) != ERR_OK)
		return complain(complaint, ERR_REFUSED,
		                "the PIN was not tried, because this node could not remember a "
		                "wrong one: %s cannot be written: %s",
		                path.text, strerror(errno));
	return ERR_OK;
}

enum err so_pin_guard_begin(struct node *node, struct complaint *complaint)
{
	if (atomic_exchange(&node->is_trying_so_pin, true))
		return complain(complaint, ERR_BUSY,
		                "this node's token is checking another PIN; try again");

	enum err err = create_file(node->config, complaint);
	if (err != ERR_OK)
		atomic_store(&node->is_trying_so_pin, false);
	return err;
}

void so_pin_guard_end(struct node *node, bool may_be_wrong, struct complaint *complaint)
{
	struct complaint why = *complaint;
	bool is_allowed = false;
	if (may_be_wrong)
		complaint_set(
			complaint,
			"%.300s. This node offers resident keys, so it passes on no further PIN "
			"until " ALLOW_ADVICE,
			why.text);
	else
		is_allowed = so_pin_guard_allow(node->config->state_folder, &why) == ERR_OK;

	if (!is_allowed)
		log_warn("node",
		         "holding back SO PINs reason=\"%s\" do=\"find out who sent the PIN, then "
		         "run `cratond token allow-so-pin`\"",
		         why.text);
	atomic_store(&node->is_trying_so_pin, false);
}
