#include "node/config/so_pin_guard.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "node/node.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define ALLOW_ADVICE "root on its host runs `cratond -c FILE token allow-so-pin`"

/* Returns true if the marker file exists that keeps the node from passing SO PINs to its token.
 * Also returns true if the folder cannot be read, because the file may then exist. */
bool so_pin_guard_is_set(const char *state_folder)
{
	struct stat status;
	return lstat(path_join(state_folder, SO_PIN_RECORD_FILE).text, &status) == 0 ||
	       errno != ENOENT;
}

enum err so_pin_guard_allow(const char *state_folder, struct complaint *complaint)
{
	struct path path = path_join(state_folder, SO_PIN_RECORD_FILE);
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

static enum err refuse_if_set(const char *state_folder, struct complaint *complaint)
{
	if (!so_pin_guard_is_set(state_folder))
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "the PIN was not tried: an earlier one was not accepted, and more could "
	                "erase the token. This node passes on no PIN until " ALLOW_ADVICE);
}

enum err so_pin_guard_set(const char *state_folder, struct complaint *complaint)
{
	enum err err = refuse_if_set(state_folder, complaint);
	if (err != ERR_OK)
		return err;

	struct path path = path_join(state_folder, SO_PIN_RECORD_FILE);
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

	enum err err = refuse_if_set(node->config->state_folder, complaint);
	if (err != ERR_OK)
		atomic_store(&node->is_trying_so_pin, false);
	return err;
}

bool so_pin_guard_end(struct node *node, struct complaint *complaint)
{
	bool holds_back = so_pin_guard_is_set(node->config->state_folder);
	atomic_store(&node->is_trying_so_pin, false);
	if (!holds_back)
		return false;

	const struct complaint why = *complaint;
	log_warn("node",
	         "holding back SO PINs reason=\"%s\" do=\"find out who sent the PIN, then run "
	         "`cratond token allow-so-pin`\"",
	         why.text);
	complaint_set(complaint, "%.300s. This node passes on no further PIN until " ALLOW_ADVICE,
	              why.text);
	return true;
}
