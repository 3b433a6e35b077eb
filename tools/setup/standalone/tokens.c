/* The tokens that the command line names, and the node that each of them has or gets. */
#include "common/cryptoki/uri/uri.h"
#include "tools/setup/standalone/standalone_private.h"
#include "tools/setup/standalone/token_options.h"
#include <string.h>

/* The number of tokens that --softhsm creates if --token names none. */
#define SOFTHSM_TOKENS 2

/* ---- The command line */

static enum err read_token(struct standalone *server, size_t index)
{
	const struct standalone_options *options = server->options;
	struct given_token *token = &server->tokens[index];

	token->so_pin.fd = -1;
	enum err err = token_options_select(options, server->common, index, server->token_count,
	                                    &token->options, &token->so_pin.file,
	                                    &server->complaint);
	if (err != ERR_OK)
		return err;

	snprintf(token->label, sizeof token->label, "craton-%c", (int)('a' + index));
	if (options->spare && index + 1 == server->token_count)
		token->options.token = options->spare;
	else if (options->tokens.count)
		token->options.token = options->tokens.values[index];
	else
		token->options.token = token->label;

	token->options.is_softhsm |= server->record.is_softhsm && !token->options.module;
	return ERR_OK;
}

static enum err read_tokens(struct standalone *server)
{
	const struct standalone_options *options = server->options;
	size_t count = options->tokens.count;

	if (!count && server->common->is_softhsm && !server->record.slot)
		count = SOFTHSM_TOKENS;
	if (!count && !standalone_count_tokens(server))
		return complain(&server->complaint, ERR_CONFIG,
		                "no token is named; give --module FILE, and --token LABEL for each "
		                "HSM. To try it without an HSM, give --softhsm");
	if (count > STANDALONE_TOKENS_MAX)
		return complain(&server->complaint, ERR_CONFIG,
		                "a standalone server has at most %d tokens", STANDALONE_TOKENS_MAX);
	if (options->replace && (count > 1 || options->spare))
		return complain(&server->complaint, ERR_CONFIG,
		                "--replace takes at most one --token, which names the new HSM, and "
		                "no --spare");
	if (options->spare && (server->common->is_softhsm || server->record.is_softhsm))
		return complain(&server->complaint, ERR_CONFIG,
		                "--softhsm creates no spare token; use `craton spare create%s`",
		                standalone_format_conf(server).text);

	enum err err = ERR_OK;
	server->token_count = count + (options->spare != NULL);
	for (size_t i = 0; err == ERR_OK && i < server->token_count; i++)
		err = read_token(server, i);
	return err;
}

/* ---- Tokens that have a node */

static bool has_variable(const struct hsm_settings *hsm, const char *pair)
{
	for (size_t i = 0; i < hsm->variable_count; i++) {
		const struct node_variable *variable = &hsm->variables[i];
		if (strcmp(path_format("%s=%s", variable->name, variable->value).text, pair) == 0)
			return true;
	}
	return false;
}

bool standalone_is_hsm_of(const struct standalone *server, const struct given_token *token,
                          const struct standalone_node *node)
{
	const struct setup_options *options = &token->options;
	const struct hsm_settings hsm = standalone_get_hsm(server, node);
	char uri[SETUP_URI_SIZE];

	if (!hsm.module || !setup_format_uri(options->token, uri))
		return false;
	if (options->module && strcmp(module_list_resolve(options->module).text, hsm.module) != 0)
		return false;

	for (size_t i = 0; i < options->environment.count; i++)
		if (!has_variable(&hsm, options->environment.values[i]))
			return false;

	/* A token that was chosen from a list has its serial number behind the label. */
	return strncmp(hsm.uri, uri, strlen(uri)) == 0 && strchr(";", hsm.uri[strlen(uri)]);
}

static enum err find_node(struct standalone *server, struct given_token *token)
{
	const struct standalone_node *taken = NULL;

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		struct standalone_node *node = &server->nodes[i];
		if (!standalone_is_hsm_of(server, token, node))
			continue;
		if (node->given) {
			taken = node->is_complete ? node : taken;
			continue;
		}

		token->node = node;
		token->is_new = !node->is_complete;
		node->given = token;
		return ERR_OK;
	}

	if (!taken || token->options.module)
		return ERR_OK;
	return complain(&server->complaint, ERR_CONFIG,
	                "--token %s is given twice; name each HSM once",
	                uri_redact(token->options.token).text);
}

/* ---- Tokens that need a node */

static enum err choose_node(struct standalone *server, struct given_token *token)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		struct standalone_node *node = &server->nodes[i];
		if (node->is_complete || node->given)
			continue;

		token->node = node;
		node->given = token;
		return ERR_OK;
	}
	return complain(&server->complaint, ERR_CONFIG,
	                "a standalone server has at most %d tokens; --replace NODE puts a new one "
	                "in the place of a dead one",
	                STANDALONE_TOKENS_MAX);
}

static enum err assign_replacement(struct standalone *server)
{
	struct given_token *token = &server->tokens[0];
	const char *name = server->options->replace;

	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_complete && strcmp(server->nodes[i].setup.name, name) == 0)
			server->replaced = &server->nodes[i];

	if (!server->replaced)
		return complain(&server->complaint, ERR_CONFIG,
		                "--replace %.64s: this server has no such node; `%s` lists each "
		                "token with its node",
		                name, standalone_format_command(server).text);
	if (!server->token_count)
		return ERR_OK;
	if (server->replaced->setup.is_witness)
		return complain(&server->complaint, ERR_CONFIG,
		                "node %s is the witness, which has no token; leave out --token",
		                name);

	token->node = server->replaced;
	token->is_new = true;
	server->replaced->given = token;
	return ERR_OK;
}

static bool is_recorded_spare(const struct standalone *server, const struct given_token *token)
{
	char uri[SETUP_URI_SIZE];
	return setup_format_uri(token->options.token, uri) &&
	       strcmp(uri, server->record.spare.text) == 0;
}

/* Refuses --new-keys with a single token, because its loss would make all new keys and their
 * backups useless. A restore is exempt, because the keys exist already. */
static enum err check_redundancy(struct standalone *server)
{
	const struct standalone_record *record = &server->record;
	size_t count = standalone_count_tokens(server) + (*record->spare.text != '\0');

	for (size_t i = 0; i < server->token_count; i++)
		count += server->tokens[i].is_new;

	if (count > 1 || !record->has_new_keys || record->slot || record->is_restored)
		return ERR_OK;
	return complain(&server->complaint, ERR_CONFIG,
	                "--new-keys needs two tokens, because only they can decrypt the keys and "
	                "their backups. Add a second --token, or --spare LABEL for one that is "
	                "locked away afterwards");
}

enum err standalone_assign_tokens(struct standalone *server)
{
	enum err err = read_tokens(server);
	if (err != ERR_OK)
		return err;
	if (server->options->replace)
		return assign_replacement(server);

	size_t count = server->token_count - (server->options->spare != NULL);
	for (size_t i = 0; i < server->token_count; i++)
		server->tokens[i].is_new = i < count ||
		                           !is_recorded_spare(server, &server->tokens[i]);

	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = find_node(server, &server->tokens[i]);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		if (!server->tokens[i].node)
			err = choose_node(server, &server->tokens[i]);
	return err == ERR_OK ? check_redundancy(server) : err;
}
