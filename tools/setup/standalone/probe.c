/* Finds the new tokens, asks for their PINs, and tests them. This comes before any change, so that
 * a mistake with the last token leaves nothing behind in the first. */
#include "common/base/pin/pin_input.h"
#include "common/base/text/format.h"
#include "common/cryptoki/uri/uri.h"
#include "common/status/marks.h"
#include "tools/setup/standalone/standalone_private.h"
#include "tools/setup/standalone/token_options.h"
#include <stdlib.h>
#include <string.h>

/* ---- The module */

/* Returns the node whose module a token without --module gets, or NULL. */
static const struct standalone_node *find_model(const struct standalone *server,
                                                const struct given_token *token)
{
	if (token->node && standalone_get_hsm(server, token->node).module)
		return token->node;

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_complete &&
		    standalone_get_hsm(server, &server->nodes[i]).module)
			return &server->nodes[i];
	return NULL;
}

static void inherit_module(const struct standalone *server, struct given_token *token)
{
	struct setup_options *options = &token->options;
	struct path *pairs = token->inherited_pairs;
	const struct standalone_node *model = find_model(server, token);
	if (options->is_softhsm || !model)
		return;

	/* A replacement keeps the node's variables as long as it keeps the module. */
	const struct hsm_settings hsm = standalone_get_hsm(server, model);
	if (options->module && (!server->replaced ||
	                        strcmp(module_list_resolve(options->module).text, hsm.module) != 0))
		return;

	options->module = hsm.module;

	for (size_t i = 0; i < hsm.variable_count; i++) {
		struct option_list *given = &options->environment;
		pairs[i] = path_format("%s=%s", hsm.variables[i].name, hsm.variables[i].value);
		if (given->count < OPTION_LIST_MAX &&
		    !token_options_have_name(&server->common->environment, pairs[i].text))
			given->values[given->count++] = pairs[i].text;
	}
}

/* ---- Two names for one token */

static void read_marks(struct given_token *token)
{
	struct token_list list;
	struct setup *probe = &token->probe;
	const CK_TOKEN_INFO *info = NULL;
	struct uri uri;

	if (uri_parse(probe->uri, URI_SYNTAX_SETTING, &uri, NULL) != ERR_OK ||
	    setup_list_tokens(probe, &list) != ERR_OK)
		return;

	for (size_t i = 0; i < list.count; i++) {
		if (uri_compare(&uri, &(struct uri_target){ .token = &list.entries[i].info }))
			continue;
		if (info)
			return;
		info = &list.entries[i].info;
	}
	if (!info)
		return;

	const struct bytes parts[] = { { info->label, sizeof info->label },
		                       { info->model, sizeof info->model },
		                       { info->serialNumber, sizeof info->serialNumber } };
	uint8_t hash[SHA256_SIZE];
	sha256(parts, sizeof parts / sizeof *parts, hash);
	snprintf(token->mark, sizeof token->mark, "%.32s", hex_format(hash, sizeof hash).text);
	token->record_mark = mark_token_info(info);
}

static struct hsm_settings describe_probe(const struct setup *probe)
{
	return (struct hsm_settings){ probe->module.text, probe->uri, probe->variables,
		                      probe->variable_count };
}

/* Equal marks do not prove that two tokens are one device: all TPMs have the same serial number. So
 * the module and its variables must be equal too; if only the marks are, `craton checkup` warns.
 * With new keys, equal marks are enough, because two names for one token would leave no second copy
 * of the domain keys. */
static bool is_same_token(const struct standalone *server, const struct given_token *token,
                          const char *mark, struct hsm_settings other)
{
	if (!*mark || strcmp(mark, token->mark) != 0)
		return false;
	if (server->record.has_new_keys)
		return true;

	if (!other.module || strcmp(other.module, token->probe.module.text) != 0 ||
	    other.variable_count != token->probe.variable_count)
		return false;

	for (size_t i = 0; i < other.variable_count; i++) {
		const char *value = setup_find_variable(&token->probe, other.variables[i].name);
		if (!value || strcmp(value, other.variables[i].value) != 0)
			return false;
	}
	return true;
}

static enum err check_distinct(struct standalone *server, struct given_token *token)
{
	bool is_repeated = false;

	for (const struct given_token *other = server->tokens; other < token; other++)
		is_repeated |= is_same_token(server, token, other->mark,
		                             describe_probe(&other->probe));

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		const struct standalone_node *node = &server->nodes[i];
		if (node->is_complete && node != token->node)
			is_repeated |= is_same_token(server, token, node->mark,
			                             standalone_get_hsm(server, node));
	}

	if (!is_repeated)
		return ERR_OK;
	return complain(
		&token->probe.complaint, ERR_CONFIG,
		"--token %s names the same token as another one, by its label and serial "
		"number, so one failure would stop both. Name each HSM by its own label, or "
		"by 'pkcs11:serial=NUMBER'",
		uri_redact(token->options.token).text);
}

/* ---- The PINs and the tests */

/* A node of an earlier run may have put domain keys into its token already. `init` and `join` know
 * how to continue from there. */
static bool is_begun(const struct standalone *server, const struct given_token *token)
{
	if (server->options->replace || !token->node)
		return false;

	const struct hsm_settings hsm = standalone_get_hsm(server, token->node);
	return hsm.module && strcmp(hsm.module, token->probe.module.text) == 0 &&
	       strcmp(hsm.uri, token->probe.uri) == 0;
}

static enum err check_user_pin(struct given_token *token)
{
	const struct pin_input input = { .variable = "CRATON_TOKEN_PIN" };
	struct setup *probe = &token->probe;

	if (token->options.resident_lacks_pin)
		return setup_try_without_pin(probe);
	if (!probe->pin && !token->options.pin_file && !probe->is_spare && getenv(input.variable) &&
	    pin_input_read(&input, &probe->pin, &probe->complaint) != ERR_OK)
		return ERR_CONFIG;

	enum err err = setup_check_second_pin(probe);

	/* The advice for a token without a PIN does not fit after a wrong PIN. */
	char *advice = strstr(probe->complaint.text, "; a token without a PIN");
	if (advice && (!probe->is_second || !strstr(probe->complaint.text, "is needed")))
		*advice = '\0';
	return err;
}

static enum err resume_token(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	enum err err = check_user_pin(token);
	bool is_restoring = server->record.is_restored && token == server->tokens &&
	                    !standalone_count_tokens(server);
	bool has_source = token->so_pin.file || getenv(SO_PIN_VARIABLE) || setup_has_terminal();
	if (err != ERR_OK || probe->level != DOMAIN_TRUSTED || is_restoring || !has_source)
		return err;

	err = setup_check_so_pin(probe);
	return err == ERR_REFUSED ? ERR_OK : err;
}

static enum err check_domain(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	struct path label = setup_describe_token(probe);
	if (standalone_count_tokens(server))
		return ERR_OK;

	if (server->record.is_restored && token == server->tokens && !probe->has_domain)
		return complain(&probe->complaint, ERR_CONFIG,
		                "token %s has no domain keys, so it opens no backup; the first "
		                "--token must name an HSM or the spare token of the lost server",
		                label.text);
	if (!server->record.is_restored && probe->has_domain)
		return complain(
			&probe->complaint, ERR_CONFIG,
			"token %s has the domain keys of another installation, and nothing "
			"was changed. To bring a lost server back from its backups, add "
			"--restore. To use the token for a new one, see \"Clearing a token\" "
			"in tokens.md",
			label.text);
	return ERR_OK;
}

/* No domain keys can be stored beside an earlier domain's RSA pair. If the token is the replaced
 * node's own HSM, the pair is this server's. It can be removed, because the enrolment brings it
 * back. Any other pair may still be needed, so its token is refused. */
static enum err check_stray_pair(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	const struct standalone_node *node = server->replaced;

	enum err err = setup_expect_no_domain(probe);
	if (err != ERR_BUSY)
		return err;

	token->has_stray_pair = node && *token->mark && strcmp(token->mark, node->mark) == 0;
	if (token->has_stray_pair)
		return ERR_OK;
	return complain(&probe->complaint, ERR_CONFIG,
	                "token %s still holds the RSA pair of an earlier domain, and nothing was "
	                "changed. Take another token, or see \"Clearing a token\" in tokens.md",
	                setup_describe_token(probe).text);
}

static enum err test_own_token(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	enum err err = check_user_pin(token);

	if (err == ERR_OK)
		err = setup_find_wrap_mechanism(probe);
	if (err == ERR_OK)
		err = setup_inspect_token(probe);
	if (err == ERR_OK)
		err = check_domain(server, token);
	if (err == ERR_OK && !probe->has_domain)
		err = check_stray_pair(server, token);
	if (err == ERR_OK)
		err = setup_choose_level(probe);
	return err == ERR_OK && !probe->has_domain ? setup_check_disclosure(probe) : err;
}

static enum err find_token(struct standalone *server, struct given_token *token)
{
	const struct setup *host = &server->nodes[0].setup;
	struct setup *probe = &token->probe;

	inherit_module(server, token);
	probe->options = &token->options;
	probe->so_pin = &token->so_pin;
	probe->level = server->options->level;
	probe->is_second = !server->record.has_new_keys;
	probe->is_spare = !token->node;
	probe->is_system = host->is_system;
	probe->has_systemd = host->has_systemd;
	probe->uid = host->uid;
	probe->gid = host->gid;
	probe->folder = token->node ? token->node->setup.folder : server->authority;
	if (token->node)
		memcpy(probe->name, token->node->setup.name, sizeof probe->name);

	enum err err = setup_take_token_settings(probe);
	if (err == ERR_OK)
		err = setup_choose_token(probe);
	if (err == ERR_OK)
		read_marks(token);
	return err;
}

static enum err test_token(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	enum err err = check_distinct(server, token);
	if (err != ERR_OK)
		return err;

	if (probe->is_second) {
		err = check_user_pin(token);
		return err == ERR_OK ? setup_try_second(probe) : err;
	}
	return is_begun(server, token) ? resume_token(server, token)
	                               : test_own_token(server, token);
}

/* The node's user must be able to open a USB device before the module is loaded. */
static enum err allow_usb(struct standalone *server, struct given_token *token)
{
	struct standalone_node *node = token->node;
	if (!node || !token->is_new || !token->options.allow_usb.count)
		return ERR_OK;

	node->options.allow_usb = token->options.allow_usb;
	enum err err = setup_check_usb(&node->setup);
	if (err == ERR_OK)
		err = setup_allow_usb(&node->setup);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

static bool is_spare_registered(const struct standalone *server)
{
	struct subcommand list;
	standalone_init_admin(server, &list, "craton spare list");

	bool is_registered = subcommand_run(&list, &(struct complaint){ "" }) != ERR_OK;
	for (size_t i = 0; i < json_array_size(list.result); i++)
		is_registered |= strcmp(subcommand_get_text(json_array_get(list.result, i), "name"),
		                        standalone_name_spare(server->record.spare_mark).text) == 0;

	subcommand_release(&list);
	return is_registered;
}

/* The spare token of an earlier run is usually locked away. But another token may have its label.
 */
static enum err probe_old_spare(struct standalone *server, struct given_token *token)
{
	enum err err = find_token(server, token);
	token->is_new = !is_spare_registered(server) ||
	                (err == ERR_OK && strcmp(token->mark, server->record.spare_mark) != 0);
	if (token->is_new)
		return err == ERR_OK ? test_token(server, token) : err;

	fprintf(stderr, "An earlier run has set up the spare token %s, which is not checked now.\n",
	        uri_redact(token->options.token).text);
	return ERR_OK;
}

static bool has_namesake(const struct standalone *server, const struct given_token *token)
{
	for (size_t i = 0; i < server->token_count; i++)
		if (&server->tokens[i] != token &&
		    strcmp(server->tokens[i].options.token, token->options.token) == 0)
			return true;
	return false;
}

static enum err probe_token(struct standalone *server, struct given_token *token)
{
	if (!token->is_new)
		return token->node ? ERR_OK : probe_old_spare(server, token);

	/* The prompts for PINs name a token only by its label, which two tokens may share. */
	if (has_namesake(server, token))
		fprintf(stderr, "Token %zu of %zu:\n", (size_t)(token - server->tokens) + 1,
		        server->token_count);

	enum err err = find_token(server, token);
	if (err == ERR_OK)
		return test_token(server, token);

	if (server->token_count > 1)
		fprintf(stderr, "Token %s was not found.%s\n",
		        uri_redact(token->options.token).text,
		        server->record.is_restored ? " A restore needs only one HSM." : "");
	return err;
}

enum err standalone_probe_tokens(struct standalone *server)
{
	for (size_t i = 0; i < server->token_count; i++) {
		struct given_token *token = &server->tokens[i];
		if (token->options.is_softhsm)
			continue;

		enum err err = allow_usb(server, token);
		if (err != ERR_OK)
			return err;

		err = probe_token(server, token);
		if (err != ERR_OK) {
			server->complaint = token->probe.complaint;
			subcommand_rename_options(server->complaint.text);
			return err;
		}
	}
	return ERR_OK;
}
