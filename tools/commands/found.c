#include "backend/token/records.h"
#include "common/base/terminal/prompt.h"
#include "common/base/state/state_folder.h"
#include "tools/commands/commands_private.h"
#include "node/config/service_user.h"
#include "node/node_secrets.h"
#include <stdio.h>
#include <sys/stat.h>

static enum err check_founder(const struct node_config *config, struct complaint *complaint)
{
	if (state_folder_is_claimed(config->state_folder) || config->has_joined)
		return complain(complaint, ERR_CONFIG,
		                "%s holds the state of a node, and a new cluster needs an empty "
		                "folder; move its contents away, or name "
		                "another in [node] state",
		                config->state_folder);
	if (!config->founder_count)
		return complain(complaint, ERR_CONFIG,
		                "%s has no [founder NAME] section; write one for each node of the "
		                "new cluster",
		                config->file);
	return ERR_OK;
}

static enum err clear_record(const struct node_config *config, struct complaint *complaint)
{
	struct secret *pin = NULL;
	struct token *token = NULL;
	enum err err = node_load_token_pin(config, &pin, complaint);
	struct token_config settings = node_config_token(config, pin);
	if (err == ERR_OK)
		err = token_open(&settings, &token, complaint);
	if (err == ERR_OK)
		err = cluster_record_write(token, &(struct id){ { 0 } }, complaint);
	token_close(token);
	secret_destroy(pin);
	return err;
}

static enum err confirm_founding(bool is_yes, struct complaint *complaint)
{
	printf("This command lets the node found a new cluster, which has none of the slots and "
	       "keys of the one in which its token has served.\n"
	       "To keep those, replace the node while the others run, or use `cratond recover` or "
	       "`cratond restore`.\n\n");
	fflush(stdout);
	return is_yes ? ERR_OK : prompt_yes("Found a new, empty cluster? (yes/no)", complaint);
}

int found_run(const struct options *options)
{
	struct node_config *config = options->config;
	struct complaint complaint = { "" };
	struct state_folder *folder = NULL;
	enum err err = service_user_become(config, options->so_pin, &complaint);
	umask(0077);
	if (err == ERR_OK)
		err = state_folder_lock(config->state_folder, &folder, &complaint);
	if (err == ERR_OK)
		err = check_founder(config, &complaint);
	if (err == ERR_OK)
		err = confirm_founding(options->restore.is_yes, &complaint);
	if (err == ERR_OK)
		err = clear_record(config, &complaint);
	state_folder_unlock(folder);
	if (err == ERR_OK)
		printf("%s founds a new cluster at its next start. Start its service.\n",
		       config->name);
	return exit_report(err, &complaint);
}
