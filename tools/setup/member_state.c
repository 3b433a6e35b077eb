/* A repeated set-up must not call a member finished if its state is damaged, or does not have what
 * the options ask for. */
#include "common/base/child.h"
#include "common/base/state/state_folder.h"
#include "node/config/service_user.h"
#include "node/node_secrets.h"
#include "raft/refounding.h"
#include "store/cluster/cluster_setting.h"
#include "store/read/peek.h"
#include "tools/setup/setup_private.h"
#include <stdio.h>
#include <sysexits.h>

/* Runs in a child as the node's user, because opening the log may create files beside it. Any
 * failure other than damage is left to the node's start. */
static int check_log(void *context)
{
	struct node_config *config = context;
	struct so_pin_source no_pin = { .fd = -1 };
	struct complaint why = { "" };
	struct state_folder *folder = nullptr;
	struct secret *secret = nullptr;
	struct state_ids ids = { 0 };
	uint64_t term;

	enum err err = service_user_become(config, &no_pin, &why);
	if (err == ERR_OK)
		err = state_folder_lock(config->state_folder, &folder, &why);
	if (err == ERR_OK)
		err = state_folder_ids(config->state_folder, config->name, &ids, &why);
	if (err == ERR_OK && ids.owner)
		err = node_load_cluster_secret(config, &secret, &why);
	if (err == ERR_OK && ids.owner)
		err = consensus_read_term(config->state_folder, ids.owner, secret, 0, &term, &why);

	secret_destroy(secret);
	state_folder_unlock(folder);
	if (err != ERR_DAMAGED)
		return EX_OK;

	complaint_drop_folder_advice(&why);
	fprintf(stderr, "cratond: %s\n", why.text);
	return EX_DATAERR;
}

static bool is_damaged(struct setup *setup)
{
	if (!setup_is_running(setup))
		return child_run(&(struct child){ .run = check_log, .context = &setup->config }) ==
		       EX_DATAERR;

	struct complaint damage = setup_query_damage(setup);
	if (*damage.text)
		fprintf(stderr, "cratond: %s\n", damage.text);
	return *damage.text;
}

enum err setup_check_member_state(struct setup *setup)
{
	if (!setup_is_member(setup) || !is_damaged(setup))
		return ERR_OK;

	return complain(
		&setup->complaint, ERR_DAMAGED,
		"the state of %s is damaged; nothing was changed. If that lasts and the "
		"other nodes are a majority, stop it, run `cratond join --name %s --again`, "
		"which moves the state aside, and then `craton member replace %s`. "
		"Otherwise see recovery.md",
		setup->name, setup->name, setup->name);
}

/* ---- --keep-destroyed */

/* Runs in a child as the node's user, like check_log. */
static int compare_period(void *context)
{
	struct setup *setup = context;
	const struct cluster_setting *setting = &cluster_settings[SETTING_KEEP_DESTROYED];
	struct so_pin_source no_pin = { .fd = -1 };
	uint64_t wanted_ms;
	if (!cluster_setting_parse(setting, setup->options->keep_destroyed, &wanted_ms) ||
	    service_user_become(&setup->config, &no_pin, &setup->complaint) != ERR_OK)
		return EX_CONFIG;

	struct buf text;
	buf_init(&text, QUANTITY_TEXT_SIZE);
	enum err err = directory_peek_setting(setup->config.state_folder, setting->name, &text);
	uint64_t period_ms = err == ERR_OK ? cluster_setting_decode(setting, text.data, text.size)
	                                   : setting->preset;
	buf_finish(&text);

	bool is_known = err == ERR_OK || err == ERR_NOT_FOUND;
	return is_known && period_ms == wanted_ms ? EX_OK : EX_CONFIG;
}

enum err setup_compare_grace(struct setup *setup)
{
	const char *period = setup->options->keep_destroyed;
	if (!period ||
	    child_run(&(struct child){ .run = compare_period, .context = setup }) == EX_OK)
		return ERR_OK;

	return complain(
		&setup->complaint, ERR_CONFIG,
		"%s is set up already, and its state does not show that period; nothing was "
		"changed. Leave out --keep-destroyed, or run `craton cluster set "
		"keep-destroyed %s`",
		setup->name, period);
}
