/* Sets up the nodes of new tokens, the witness and the spare token. */
#include "common/base/child.h"
#include "common/base/crypto/join_code.h"
#include "common/base/state/state_folder.h"
#include "common/cryptoki/uri/uri.h"
#include "node/daemon/node_id.h"
#include "node/enrol/applicant.h"
#include "tools/setup/standalone/standalone_private.h"
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOPBACK "127.0.0.1"

/* The pause before `member add` is repeated while it waits for approval. */
#define VOTES_POLL_MS 2000

/* ---- The options of `init` and `join` */

static struct path format_port(const struct standalone *server, const struct standalone_node *node,
                               int64_t first)
{
	return path_format("%lld", (long long)first + (node - server->nodes));
}

static void add_variables(struct subcommand *command, const char *option, const struct setup *probe)
{
	for (size_t i = 0; i < probe->variable_count; i++) {
		const struct node_variable *variable = &probe->variables[i];
		subcommand_add_option(command, option,
		                      path_format("%s=%s", variable->name, variable->value).text);
	}
}

static void add_own_token(struct subcommand *command, const struct given_token *token)
{
	const struct setup *probe = &token->probe;

	subcommand_add_option(command, "--module", probe->module.text);
	subcommand_add_option(command, "--token", probe->uri);
	add_variables(command, "--environment", probe);
	subcommand_add_list(command, "--set", &token->options.settings);
	subcommand_add_secret(command, "--pin-file", probe->pin);
	subcommand_add_secret(command, "--so-pin-file", token->so_pin.held);
	if (probe->level == DOMAIN_USER)
		subcommand_add_option(command, "--level", "user");
}

static void add_second_token(struct subcommand *command, const struct given_token *token)
{
	const struct setup *probe = &token->probe;

	subcommand_add_option(command, "--resident-module", probe->module.text);
	subcommand_add_option(command, "--resident-token", probe->uri);
	add_variables(command, "--resident-environment", probe);
	subcommand_add_secret(command, "--resident-pin-file", probe->pin);
	if (!probe->pin)
		subcommand_add(command, "--resident-no-pin");
}

static void add_token(const struct standalone *server, struct subcommand *command,
                      const struct given_token *token)
{
	const struct setup_options *options = &token->options;

	if (options->is_softhsm || !server->record.has_new_keys)
		subcommand_add(command, "--softhsm");

	if (options->is_softhsm) {
		subcommand_add_option(command, "--module", options->module);
		subcommand_add_option(command, "--token", options->token);
		subcommand_add_list(command, "--set", &options->settings);
	} else if (server->record.has_new_keys) {
		add_own_token(command, token);
	} else {
		add_second_token(command, token);
	}

	subcommand_add_option(command, "--init-arguments", options->init_arguments);
	subcommand_add_option(command, "--resident-check-interval",
	                      options->resident_check_interval);
	subcommand_add_list(command, "--allow", &options->allow);
	subcommand_add_list(command, "--allow-usb", &options->allow_usb);
}

/* A lost node gets no further options, so that `join` keeps its settings and PINs. */
static void prepare_node(const struct standalone *server, const struct standalone_node *node,
                         struct subcommand *command, const char *title)
{
	const struct standalone_record *record = &server->record;
	struct path http_port = path_format("off");
	if (record->http_port)
		http_port = format_port(server, node, record->http_port);

	subcommand_init(command, title);
	subcommand_add(command, "--open-socket");
	subcommand_add_option(command, "--name", node->setup.name);
	subcommand_add_option(command, "--dir", server->is_system ? NULL : server->folder.text);
	if (node->is_lost)
		return;

	subcommand_add_option(command, "--address", LOOPBACK);
	subcommand_add_option(command, "--listen", LOOPBACK);
	subcommand_add_option(command, "--port", format_port(server, node, record->port).text);
	subcommand_add_option(command, "--client-port",
	                      format_port(server, node, record->client_port).text);
	subcommand_add_option(command, "--http-port", http_port.text);

	if (node->given)
		add_token(server, command, node->given);
	else
		subcommand_add(command, "--witness");
}

static enum err complete_node(struct standalone *server, struct standalone_node *node)
{
	enum err err = standalone_read_node(server, node);
	if (err != ERR_OK)
		return err;

	if (!node->is_lost)
		snprintf(node->mark, sizeof node->mark, "%s", node->given ? node->given->mark : "");

	node->is_complete = true;
	node->is_lost = false;
	server->is_changed = server->has_new_node = true;
	return standalone_save(server);
}

/* ---- The first node */

static enum err create_authority(struct standalone *server)
{
	struct authority_files files;
	struct authority authority = { .key = NULL };

	enum err err = authority_locate(server->authority.text, &files, &server->complaint);
	if (err == ERR_OK)
		err = authority_create_lasting(&files, &authority, &server->complaint);
	authority_close(&authority);
	return err;
}

static enum err restore_backup(struct standalone *server, struct standalone_node *node)
{
	enum err err = standalone_read_node(server, node);
	if (err == ERR_OK && !state_folder_is_claimed(node->setup.config.state_folder)) {
		struct subcommand restore;
		fprintf(stderr, "Restoring %s.\n", server->restored_file.text);
		standalone_init_local(node, &restore, "cratond restore --yes");
		subcommand_add(&restore, server->restored_file.text);
		if (!server->options->is_yes)
			subcommand_add(&restore, "--unattended");
		err = subcommand_run(&restore, &server->complaint);
		subcommand_release(&restore);

		const struct complaint why = server->complaint;
		if (err != ERR_OK)
			return complain(&server->complaint, err,
			                "%s. If that file is damaged, move it away and repeat this "
			                "command, which then takes the one before",
			                why.text);
	}

	if (err == ERR_OK)
		err = standalone_read_node(server, node);
	return err == ERR_OK ? standalone_start_node(server, node) : err;
}

static enum err found_cluster(struct standalone *server, struct standalone_node *node)
{
	struct subcommand init;
	bool is_restored = server->record.is_restored;

	prepare_node(server, node, &init, "cratond init");
	subcommand_add_option(&init, "--authority", server->authority.text);
	if (server->is_system)
		subcommand_add_option(&init, "--admin", "root");
	if (is_restored)
		subcommand_add(&init, "--settings-only");
	if (node->given)
		subcommand_add_option(&init, "--accept-level",
		                      setup_name_accepted_level(&node->given->probe));

	enum err err = create_authority(server);
	if (err == ERR_OK)
		err = subcommand_run(&init, &server->complaint);
	subcommand_release(&init);

	if (err == ERR_OK && is_restored)
		return restore_backup(server, node);
	if (err == ERR_OK)
		err = standalone_read_node(server, node);

	/* `init` does not start a node that it has set up before. */
	if (err == ERR_OK && !setup_is_running(&node->setup))
		err = standalone_start_node(server, node);
	return err;
}

/* ---- The sponsor */

static enum err has_trusted_level(struct standalone *server, const struct standalone_node *node,
                                  bool *out)
{
	struct subcommand status;
	standalone_init_admin(server, &status, "craton status");
	enum err err = subcommand_query(&status, "members", &server->complaint);

	const json_t *tokens = json_object_get(status.result, "tokens");
	*out = true;
	for (size_t i = 0; i < json_array_size(tokens); i++) {
		const json_t *token = json_array_get(tokens, i);
		const char *level = subcommand_get_text(token, "protection_level");
		if (strcmp(subcommand_get_text(token, "node"), node->setup.name) == 0)
			*out = strcmp(level, "user") != 0 && strcmp(level, "adopted") != 0;
	}

	subcommand_release(&status);
	return err;
}

/* A node whose SO PIN was read already stays the sponsor, so that one SO PIN is enough, and the PIN
 * of --from-so-pin-file reaches no other token. Otherwise a token on the command line is preferred,
 * because a script may have named the file with its SO PIN. */
static struct standalone_node *choose_sponsor(struct standalone *server,
                                              const struct standalone_node *excluded)
{
	struct standalone_node *chosen = NULL;

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++) {
		struct standalone_node *node = &server->nodes[i];
		if (node == excluded || !standalone_is_serving(node))
			continue;
		if (node->so_pin.held)
			return node;
		if (!chosen || (node->given && !chosen->given))
			chosen = node;
	}
	return chosen;
}

/* Passes on the error about the sponsor's SO PIN. That text advises --so-pin-file, which is only
 * for the tokens on the command line. For any other sponsor it is changed to --from-so-pin-file. */
static enum err refuse_so_pin(struct standalone *server, const struct standalone_node *node)
{
	const char *text = node->setup.complaint.text;
	const char *option = strstr(text, "--so-pin-file");

	if (!option || node->setup.so_pin != &node->so_pin)
		return complain(&server->complaint, ERR_CONFIG, "%s", text);
	return complain(&server->complaint, ERR_CONFIG, "%.*s--from-%s", (int)(option - text), text,
	                option + 2);
}

static enum err read_so_pin(struct standalone *server, struct standalone_node *node,
                            const struct secret **out)
{
	struct setup *setup = &node->setup;
	const struct given_token *given = node->given;
	if (given && (given->so_pin.held || (given->so_pin.file && !node->so_pin.file)))
		setup->so_pin = &node->given->so_pin;

	/* These variables lead to the SO PIN of the tokens on the command line. It must not reach
	 * another HSM, because a wrong SO PIN may erase an HSM. */
	if (!given) {
		unsetenv(SO_PIN_VARIABLE);
		unsetenv("CREDENTIALS_DIRECTORY");
	}

	if (!setup->so_pin->held && !setup->so_pin->file && !setup_has_terminal() &&
	    !getenv(SO_PIN_VARIABLE))
		return complain(&server->complaint, ERR_CONFIG,
		                "the SO PIN of token %s is needed, because that token's node "
		                "admits the new member; give --from-so-pin-file FILE",
		                standalone_name_hsm(server, node).text);

	if (!setup->so_pin->held && setup_check_so_pin(setup) != ERR_OK)
		return refuse_so_pin(server, node);

	*out = setup->so_pin->held;
	return ERR_OK;
}

enum err standalone_find_sponsor(struct standalone *server, const struct standalone_node *excluded,
                                 struct standalone_sponsor *out)
{
	struct standalone_node *node = choose_sponsor(server, excluded);
	if (!node) {
		complaint_set(&server->complaint,
		              "no node has both a working token and contact with a majority; see "
		              "`craton status%s`",
		              standalone_format_conf(server).text);
		return ERR_CLOSED;
	}

	*out = (struct standalone_sponsor){ .node = node };
	if (node->setup.is_softhsm) {
		out->pin_file = setup_file(&node->setup, "token.so-pin");
		return ERR_OK;
	}

	bool is_trusted = true;
	enum err err = has_trusted_level(server, node, &is_trusted);
	if (err != ERR_OK || is_trusted)
		return err == ERR_OK ? read_so_pin(server, node, &out->so_pin) : err;

	out->pin_file = setup_file(&node->setup, "token.pin");
	out->is_user_pin = true;
	return ERR_OK;
}

void standalone_add_sponsor(struct subcommand *command, const struct standalone_sponsor *sponsor,
                            const char *prefix)
{
	struct path option = path_format("%s%spin-file", prefix, sponsor->is_user_pin ? "" : "so-");

	if (sponsor->so_pin)
		subcommand_add_secret(command, option.text, sponsor->so_pin);
	else
		subcommand_add_option(command, option.text, sponsor->pin_file.text);
}

/* ---- Further nodes */

/* Returns the line that `join` has printed, or NULL if it has ended without one. */
static struct secret *read_code(const struct subcommand *join)
{
	struct secret *code = secret_create(NULL, JOIN_CODE_TEXT_SIZE + 1);
	struct pollfd pipe_end = { .fd = join->output, .events = POLLIN };
	ssize_t size = 0;

	if (code && poll(&pipe_end, 1, 0) > 0)
		size = read(join->output, code->data, code->size);
	if (size <= 0) {
		secret_destroy(code);
		return NULL;
	}

	code->size = (size_t)size;
	return code;
}

/* Another `join` would have another transport key, and so need new votes. That is why this function
 * waits for the votes, while `join` keeps running. */
static enum err admit_node(struct standalone *server, struct subcommand *add,
                           struct subcommand *join)
{
	struct complaint shown = { "" };

	for (;; poll(NULL, 0, VOTES_POLL_MS)) {
		enum err err = subcommand_start(add, &server->complaint);
		if (err != ERR_OK)
			return err;

		subcommand_await(add, join);
		if (!child_has_ended(add->pid, NULL))
			return ERR_OK;

		err = subcommand_finish(add, &server->complaint);
		const char *act = strstr(server->complaint.text, "act ");
		const char *end = strstr(server->complaint.text, ", then repeat");
		if (err == ERR_OK || !act || !end || !strstr(act, "waits for approval"))
			return err;

		if (strcmp(shown.text, act) == 0)
			continue;

		complaint_set(&shown, "%s", act);
		standalone_explain_votes(server);
		fprintf(stderr,
		        "The %.*s. This command waits for that; a repeated one would need new "
		        "votes. Applications can use the slot already.\n",
		        (int)(end - act), act);
	}
}

/* `member replace` also revokes the predecessor's certificate, and needs one approval, not two. */
static void prepare_admission(const struct standalone *server, const struct standalone_node *node,
                              const struct standalone_sponsor *sponsor, bool has_predecessor,
                              struct subcommand *add)
{
	struct path port = format_port(server, node, server->record.port);
	if (node->is_lost)
		port = path_format("%u", (unsigned)node->setup.config.raft_listen.port);

	standalone_init_admin(
		server, add, has_predecessor ? "craton member replace --yes" : "craton member add");
	subcommand_add(add, node->setup.name);
	subcommand_add_option(add, "--address", path_format(LOOPBACK ":%s", port.text).text);
	subcommand_add_option(add, "--through", sponsor->node->setup.name);
	standalone_add_sponsor(add, sponsor, "--");

	/* The owner has accepted this level when the token was tested. */
	if (node->is_lost)
		subcommand_add_option(add, "--accept-level", "user");
	else if (node->given)
		subcommand_add_option(add, "--accept-level",
		                      setup_name_accepted_level(&node->given->probe));
}

/* Returns true if an interrupted run has enrolled the node. Its `join` then prints no join code. */
static bool is_enrolled(const struct standalone_node *node)
{
	const struct setup *setup = &node->setup;
	return setup_is_member(setup) && !node_id_is_removed(&setup->config) &&
	       (state_folder_is_claimed(setup->config.state_folder) ||
	        !host_files_are_missing(&setup->config));
}

static enum err join_cluster(struct standalone *server, struct standalone_node *node)
{
	struct standalone_sponsor sponsor;
	struct subcommand join, add;
	struct secret *code = NULL;
	bool has_predecessor = false;

	enum err err = standalone_find_sponsor(server, node, &sponsor);
	if (err == ERR_OK)
		err = standalone_find_predecessor(server, sponsor.node, node, &has_predecessor);
	if (err != ERR_OK)
		return err;

	prepare_node(server, node, &join, "cratond join");
	prepare_admission(server, node, &sponsor, has_predecessor, &add);
	join.has_pipe = !is_enrolled(node);

	err = subcommand_start(&join, &server->complaint);
	if (err == ERR_OK && join.has_pipe) {
		subcommand_await(&join, NULL);
		code = read_code(&join);
	}
	if (code)
		subcommand_skip_messages(&join);

	subcommand_add_secret(&add, "--code-file", code);
	if (err == ERR_OK && (code || !join.has_pipe))
		err = admit_node(server, &add, &join);
	if (err == ERR_OK && (err = subcommand_finish(&join, &server->complaint)) != ERR_OK)
		subcommand_explain(&join);

	subcommand_release(&add);
	subcommand_release(&join);
	secret_destroy(code);
	return err;
}

static enum err add_node(struct standalone *server, struct standalone_node *node)
{
	if (node->given)
		fprintf(stderr, "Setting up node %s for token %s.\n", node->setup.name,
		        uri_redact(node->given->options.token).text);
	else
		fprintf(stderr, "Setting up node %s, a witness.\n", node->setup.name);

	enum err err = standalone_count_tokens(server) ? join_cluster(server, node)
	                                               : found_cluster(server, node);
	return err == ERR_OK ? complete_node(server, node) : err;
}

/* ---- Lost nodes */

/* The section [founder] is removed first, because `join` would take such a node for a cluster that
 * was founded by mistake. */
static enum err rejoin_node(struct standalone *server, struct standalone_node *node)
{
	fprintf(stderr, "Setting up node %s again.\n", node->setup.name);
	if (setup_remove_founder(&node->setup) != ERR_OK)
		return complain(&server->complaint, ERR_IO, "%s", node->setup.complaint.text);

	enum err err = join_cluster(server, node);
	return err == ERR_OK ? complete_node(server, node) : err;
}

/* A node whose HSM is dead must not hold up the others. The trial reports it. */
static void rejoin_lost_nodes(struct standalone *server)
{
	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++) {
		struct standalone_node *node = &server->nodes[i];
		if (node->is_lost && rejoin_node(server, node) != ERR_OK)
			fprintf(stderr, "cratond: warning: node %s has not joined: %s\n",
			        node->setup.name, server->complaint.text);
	}
}

/* ---- The spare token */

static enum err unregister_spare(struct standalone *server, const char *mark,
                                 struct complaint *complaint)
{
	struct subcommand remove;
	standalone_init_admin(server, &remove, "craton spare remove");
	subcommand_add(&remove, standalone_name_spare(mark).text);
	remove.is_quiet = true;

	enum err err = subcommand_run(&remove, complaint);
	subcommand_release(&remove);
	return err;
}

/* `spare create` runs as root. A token that keeps its objects in files may hide root's from the
 * nodes' user, for whom it would then open no backup, and be enrolled a second time. */
static enum err check_spare_for_nodes(struct standalone *server, struct given_token *token)
{
	struct setup *probe = &token->probe;
	if (probe->uid == geteuid() || (setup_inspect_token(probe) == ERR_OK && probe->has_domain))
		return ERR_OK;

	return complain(&server->complaint, ERR_CONFIG,
	                "the user craton cannot use the domain keys that root has stored in the "
	                "spare token %s. Make that user the owner of the token's files, and repeat "
	                "this command",
	                setup_describe_token(probe).text);
}

static enum err add_spare(struct standalone *server, struct given_token *token)
{
	struct standalone_sponsor sponsor;
	struct subcommand create;

	enum err err = standalone_find_sponsor(server, NULL, &sponsor);
	if (err != ERR_OK)
		return err;

	/* A restored cluster may still list this spare, whose settings were lost with the old
	 * server. `spare create` refuses a listed name, so the entry is removed first. If there is
	 * none, the removal fails, which is ignored. */
	if (server->record.is_restored && token->probe.has_domain && !*server->record.spare.text)
		(void)unregister_spare(server, token->mark, &(struct complaint){ "" });

	fprintf(stderr, "Setting up the spare token %s.\n", uri_redact(token->options.token).text);
	standalone_explain_votes(server);
	standalone_init_admin(server, &create, "craton spare create");
	subcommand_add(&create, standalone_name_spare(token->mark).text);
	subcommand_add_option(&create, "--dir", server->authority.text);
	subcommand_add_option(&create, "--through", sponsor.node->setup.name);
	add_own_token(&create, token);
	standalone_add_sponsor(&create, &sponsor, "--from-");
	subcommand_add_option(&create, "--accept-level", setup_name_accepted_level(&token->probe));

	err = subcommand_run(&create, &server->complaint);
	subcommand_release(&create);
	if (err == ERR_OK)
		err = check_spare_for_nodes(server, token);
	if (err != ERR_OK)
		return err;

	setup_format_uri(token->options.token, server->record.spare.text);
	memcpy(server->record.spare_mark, token->mark, sizeof token->mark);
	return standalone_save(server);
}

/* A spare token that has become a node's HSM would otherwise count twice. */
static enum err unregister_used_spare(struct standalone *server)
{
	struct standalone_record *record = &server->record;
	bool is_used = false;

	for (size_t i = 0; *record->spare.text && i < STANDALONE_TOKENS_MAX; i++) {
		const struct standalone_node *node = &server->nodes[i];
		is_used |= node->is_complete && *node->mark &&
		           strcmp(node->mark, record->spare_mark) == 0;
	}
	if (!is_used)
		return ERR_OK;

	enum err err = unregister_spare(server, record->spare_mark, &server->complaint);
	if (err != ERR_OK)
		return err;

	record->spare = (struct path){ "" };
	return standalone_save(server);
}

/* ---- All members */

enum err standalone_add_founder(struct standalone *server)
{
	if (standalone_count_tokens(server))
		return ERR_OK;
	return add_node(server, server->tokens[0].node);
}

static bool is_pending(const struct given_token *token)
{
	return token->is_new && !(token->node && token->node->is_complete);
}

static bool lacks_witness(struct standalone *server)
{
	return standalone_count_tokens(server) % 2 == 0 &&
	       !standalone_get_witness(server)->is_complete;
}

bool standalone_lacks_members(struct standalone *server)
{
	for (size_t i = 0; i < server->token_count; i++)
		if (is_pending(&server->tokens[i]))
			return true;

	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_lost)
			return true;
	return lacks_witness(server);
}

enum err standalone_add_members(struct standalone *server)
{
	enum err err = ERR_OK;

	rejoin_lost_nodes(server);
	for (size_t i = 0; err == ERR_OK && i < server->token_count; i++) {
		struct given_token *token = &server->tokens[i];
		if (!is_pending(token))
			continue;
		err = token->node ? add_node(server, token->node) : add_spare(server, token);
	}

	if (err == ERR_OK && lacks_witness(server))
		err = add_node(server, standalone_get_witness(server));
	return err == ERR_OK ? unregister_used_spare(server) : err;
}
