/* A node writes records into its token at each start, so the token itself is the best evidence.
 * The other checks cover a node that has not started with its token yet, and a node's second token,
 * which gets no records. */
#include "backend/token/module.h"
#include "common/cryptoki/uri/uri.h"
#include "backend/token/records.h"
#include "tools/commands/extract/extract_private.h"
#include "tools/commands/removal/host_states.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static bool is_same_setting(const char *first, const char *second)
{
	struct stat one, other;
	if (!first || !second)
		return first == second;
	if (stat(first, &one) == 0 && stat(second, &other) == 0)
		return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
	return strcmp(first, second) == 0;
}

/* The settings that select one of a node's tokens. */
struct token_selector {
	const char *module, *init_arguments, *uri;
	const struct node_variable *variables;
	size_t variable_count;
};

/* The node's variables are compared with the environment, which has those of the spare. */
static bool selects_token(const struct extraction *task, const struct token_selector *node)
{
	if (!is_same_setting(node->module, task->config->module) ||
	    !is_same_setting(node->init_arguments, task->config->init_arguments))
		return false;
	for (size_t i = 0; i < node->variable_count; i++)
		if (!is_same_setting(node->variables[i].value, getenv(node->variables[i].name)))
			return false;

	CK_TOKEN_INFO info = token_info(task->token);
	CK_SLOT_ID slot = token_slot(task->token);
	struct uri uri;
	return node->uri && uri_parse(node->uri, URI_SYNTAX_SETTING, &uri, NULL) == ERR_OK &&
	       !uri_compare(&uri, &(struct uri_target){ .slot_id = &slot, .token = &info });
}

static bool names_token(const struct extraction *task, const struct node_config *node)
{
	const struct node_second_token *resident = &node->resident;
	const struct token_selector first = { node->module, node->init_arguments, node->uri,
		                              node->variables, node->variable_count };
	const struct token_selector second = { resident->module, resident->init_arguments,
		                               resident->uri, resident->variables,
		                               resident->variable_count };

	return !node->is_witness && (selects_token(task, &first) || selects_token(task, &second));
}

static enum err check_settings(void *context, const char *file)
{
	struct extraction *task = context;
	struct node_config node;
	struct complaint ignored;
	if (node_config_reread(file, &node, &ignored) != ERR_OK)
		return ERR_OK;

	enum err err = ERR_OK;
	if (names_token(task, &node))
		err = complain(
			&task->complaint, ERR_REFUSED,
			"\"%s\" is a node's token: %s gives it to node %s; " EXTRACT_ADVICE_SPARE,
			task->token_label.text, file, node.name);
	node_config_release(&node);
	return err;
}

enum err extract_check_token(struct extraction *task, CK_SESSION_HANDLE session)
{
	bool has_served;
	CK_RV rv = token_records_find_service(task->token, session, &has_served);
	if (rv != CKR_OK)
		return module_complain(token_module(task->token), &task->complaint,
		                       "its objects can't be listed", rv);

	if (has_served)
		return complain(&task->complaint, ERR_REFUSED,
		                "\"%s\" is a node's token: a node has started with "
		                "it; " EXTRACT_ADVICE_SPARE
		                ". If that node is gone for good, you can enrol this token again; "
		                "see \"Clearing a token\" in tokens.md",
		                task->token_label.text);
	return host_visit_settings(task->config, check_settings, task);
}

enum err extract_check_members(struct extraction *task)
{
	const Craton__BackupHead *head = backup_reader_head(task->slot.reader);
	if (extract_find_spare(task))
		return ERR_OK;

	for (size_t i = 0; i < head->n_members; i++)
		if (removal_has_token(head->members[i]) &&
		    strcmp(head->members[i]->name, task->config->name) == 0)
			return complain(&task->complaint, ERR_REFUSED,
			                "\"%s\" seems to be a node's token: the backup lists %s as "
			                "a node, and not as a spare; " EXTRACT_ADVICE_SPARE,
			                task->token_label.text, task->config->name);
	return ERR_OK;
}
