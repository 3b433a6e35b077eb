/* Gives a node another HSM, or a new state. With another HSM, the node keeps its state and its
 * membership, so that works for a server's only node too. A new state comes from the other nodes.
 */
#include "common/base/clock.h"
#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "common/base/pin/pin_input.h"
#include "common/base/write/draft.h"
#include "tools/setup/former_state.h"
#include "tools/setup/standalone/standalone_private.h"
#include <string.h>

#define SETTINGS_SIZE_MAX (1 << 20)

/* The names by which cratond.conf and the node's folder describe the HSM. */
struct hsm_names {
	const char *section, *variable_section, *pin_file;
};

static const struct hsm_names own_names = { "token", "environment", "token.pin" };
static const struct hsm_names second_names = { "resident", "resident-environment",
	                                       RESIDENT_PIN_FILE };

static const struct hsm_names *get_names(const struct standalone *server)
{
	return server->record.has_new_keys ? &own_names : &second_names;
}

/* ---- A new state */

/* Without a majority of the others, this node's state may be the best one that is left. */
static enum err check_majority(struct standalone *server, const struct standalone_node *node)
{
	size_t voters = 0, others = 0;

	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++) {
		const struct standalone_node *other = &server->nodes[i];
		voters += other->is_complete;
		others += other != node && other->is_complete && !other->is_lost &&
		          setup_is_running(&other->setup);
	}
	if (2 * others > voters)
		return ERR_OK;

	return complain(&server->complaint, ERR_CONFIG,
	                "node %s cannot get a new state, because the other nodes that run are no "
	                "majority; its state was not changed. See \"When something dies\" in "
	                "standalone.md",
	                node->setup.name);
}

/* The sponsor's PIN is asked for first, so that a refusal leaves the state in its place. */
static enum err set_state_aside(struct standalone *server, struct standalone_node *node)
{
	struct standalone_sponsor sponsor;

	enum err err = check_majority(server, node);
	if (err == ERR_OK)
		err = standalone_find_sponsor(server, node, &sponsor);
	if (err == ERR_OK)
		err = standalone_stop_node(server, node);
	if (err == ERR_OK)
		err = former_state_set_aside(&node->setup.config, &server->complaint);
	if (err != ERR_OK)
		return err;

	node->is_lost = server->is_changed = true;
	return standalone_read_node(server, node);
}

/* ---- The checks */

static enum err check_without_token(struct standalone *server, const struct standalone_node *node,
                                    enum node_health health)
{
	if (health == HEALTH_BROKEN)
		return ERR_OK;

	if (health == HEALTH_SOUND && !node->setup.is_witness &&
	    !standalone_is_working(server, node))
		return complain(&server->complaint, ERR_CONFIG,
		                "node %s runs, but its token %s does not work, and nothing was "
		                "changed; name that HSM or a new one with --token",
		                node->setup.name, standalone_name_hsm(server, node).text);

	server->needs_new_state = server->options->is_force;
	return ERR_OK;
}

static bool has_other_working_node(const struct standalone *server,
                                   const struct standalone_node *node)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		if (&server->nodes[i] != node && standalone_is_working(server, &server->nodes[i]))
			return true;
	return false;
}

/* A node stays logged in when its HSM's PIN changes, and would fail only at its next login. So the
 * node's own HSM counts as new if the given PIN is not the stored one. */
static enum err compare_pin(struct standalone *server, struct given_token *token)
{
	struct path label = standalone_name_hsm(server, token->node);
	struct path question = path_format("User PIN of token %s", label.text);
	struct path file = setup_file(&token->node->setup, get_names(server)->pin_file);
	const struct pin_input stored_input = { .file = file.text, .form = PIN_FORM_EXACT };
	const struct pin_input given_input = {
		.file = token->options.pin_file,
		.variable = "CRATON_TOKEN_PIN",
		.question = setup_has_terminal() ? question.text : NULL,
		.form = PIN_FORM_EXACT,
	};
	struct secret *stored = NULL;

	token->is_new = false;
	if (token->options.resident_lacks_pin)
		return ERR_OK;

	enum err err = pin_input_read(&given_input, &token->probe.pin, &server->complaint);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	const struct secret *given = token->probe.pin;
	token->is_new = pin_input_read(&stored_input, &stored, &(struct complaint){ "" }) !=
	                        ERR_OK ||
	                !secret_equal(given->data, given->size, stored->data, stored->size);
	secret_destroy(stored);
	return ERR_OK;
}

enum err standalone_check_replacement(struct standalone *server)
{
	struct given_token *token = &server->tokens[0];
	const struct standalone_node *node = server->replaced;
	if (!node)
		return ERR_OK;

	enum node_health health = node->is_lost ? HEALTH_BROKEN
	                                        : standalone_await_health(server, node);
	if (health == HEALTH_UNKNOWN && !server->options->is_force)
		return complain(
			&server->complaint, ERR_CONFIG,
			"node %s runs, but does not answer or has no contact with a "
			"majority, and nothing was changed; see `craton status%s`. To go on "
			"all the same, add --force",
			node->setup.name, standalone_format_conf(server).text);

	server->needs_new_state = health == HEALTH_BROKEN && !node->is_lost;
	if (!server->token_count)
		return check_without_token(server, node, health);
	if (token->options.is_softhsm)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--replace creates no SoftHSM token; name the new one with --module "
			"and --token");
	if (!standalone_is_working(server, token->node))
		return ERR_OK;
	if (standalone_is_hsm_of(server, token, token->node))
		return compare_pin(server, token);

	struct path label = standalone_name_hsm(server, token->node);
	if (!has_other_working_node(server, token->node))
		return complain(
			&server->complaint, ERR_CONFIG,
			"token %s of node %s is the only one that works, and nothing was changed. "
			"Name a dead token's node, or leave out --replace to add the new token",
			label.text, token->node->setup.name);
	if (!server->options->is_force)
		return complain(&server->complaint, ERR_CONFIG,
		                "token %s of node %s works, and nothing was changed. To take it "
		                "out of service all the same, add --force",
		                label.text, token->node->setup.name);
	return ERR_OK;
}

/* Refuses a token with the domain keys of another cluster. The node would refuse it too, but only
 * after its settings have been changed to that token. */
static enum err check_domain(struct standalone *server, struct given_token *token)
{
	struct subcommand status;
	standalone_init_admin(server, &status, "craton status");
	enum err err = subcommand_query(&status, "members", &server->complaint);

	token->options.spare_domain = subcommand_get_text(status.result, "domain");
	if (err == ERR_OK && *token->options.spare_domain &&
	    setup_verify_spare(&token->probe) != ERR_OK)
		err = complain(
			&server->complaint, ERR_CONFIG,
			"token %s has domain keys, but not those of this server; nothing was "
			"changed. Take another token, or see \"Clearing a token\" in tokens.md",
			setup_describe_token(&token->probe).text);

	token->options.spare_domain = NULL;
	subcommand_release(&status);
	return err;
}

/* ---- The node's files */

static void format_sections(const struct standalone *server, const struct given_token *token,
                            struct buf *out)
{
	const struct hsm_names *names = get_names(server);
	const struct setup *probe = &token->probe, *node = &token->node->setup;
	const char *interval = token->options.resident_check_interval;
	struct path old_interval;

	if (!interval && config_find(node->file.text, "resident", "check_interval",
	                             old_interval.text, sizeof old_interval.text))
		interval = old_interval.text;

	buf_add_format(out, "\n[%s]\nmodule = %s\nuri = %s\n", names->section,
	               setup_quote(probe->module.text).text, setup_quote(probe->uri).text);
	if (probe->is_second ? probe->pin != NULL : node->config.pin_file != NULL)
		buf_add_format(out, "pin_file = %s\n", names->pin_file);

	if (!probe->is_second)
		setup_print_token_settings(out, probe);
	else if (interval)
		buf_add_format(out, "check_interval = %s\n", interval);

	for (size_t i = 0; i < probe->variable_count; i++)
		buf_add_format(out, "\n[%s %s]\nvalue = %s\n", names->variable_section,
		               probe->variables[i].name, probe->variables[i].value);
	buf_add_u8(out, 0);
}

static enum err edit_settings(struct standalone *server, const struct given_token *token,
                              const char *file)
{
	const struct hsm_names *names = get_names(server);
	const struct hsm_settings old = standalone_get_hsm(server, token->node);
	enum err err = config_remove_section(file, names->section, &server->complaint);

	for (size_t i = 0; err == ERR_OK && i < old.variable_count; i++) {
		struct path section = path_format("%s %s", names->variable_section,
		                                  old.variables[i].name);
		err = config_remove_section(file, section.text, &server->complaint);
	}

	struct buf text;
	buf_init(&text, SETTINGS_SIZE_MAX);
	format_sections(server, token, &text);
	if (err == ERR_OK && text.failed)
		err = complain(&server->complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = config_append(file, (const char *)text.data, &server->complaint);

	buf_finish(&text);
	return err;
}

/* Writes the new settings to `draft`. All other sections stay as the owner has left them. */
static enum err draft_settings(struct standalone *server, const struct given_token *token,
                               struct path draft)
{
	const char *file = token->node->setup.file.text;
	struct node_config parsed;
	struct buf text;

	buf_init(&text, SETTINGS_SIZE_MAX);
	enum err err = file_read(file, &text) == ERR_OK
	                       ? standalone_write(server, draft, &text, NULL)
	                       : complain(&server->complaint, ERR_IO, "%s: cannot be read", file);
	buf_finish(&text);

	if (err == ERR_OK)
		err = edit_settings(server, token, draft.text);
	if (err == ERR_OK)
		err = node_config_load(draft.text, &parsed, &server->complaint);
	if (err == ERR_OK)
		node_config_release(&parsed);
	return err;
}

/* The node has no PIN file while its settings change, so no kill can leave one token's PIN beside
 * the other's settings. The old PIN is kept, because the old HSM may be repaired. */
static enum err switch_files(const struct standalone *server, struct given_token *token,
                             struct path draft)
{
	struct setup *probe = &token->probe;
	const struct setup *node = &token->node->setup;
	struct path pin_file = setup_file(node, get_names(server)->pin_file), aside;
	struct path old_file = path_format("%s.old-%lld", node->file.text,
	                                   (long long)clock_wall_ms());
	bool is_read_by_node = probe->is_second || node->config.pin_file;

	enum err err = setup_open_sandbox(probe);
	if (err == ERR_OK && !probe->is_second)
		err = setup_note_empty_token(probe);
	if (err == ERR_OK)
		err = setup_set_aside(probe, pin_file, &aside);
	if (err == ERR_OK && file_link(node->file.text, old_file.text) != ERR_OK)
		err = file_report(old_file.text, &probe->complaint);
	if (err == ERR_OK)
		err = setup_rename(probe, draft, node->file);
	if (err == ERR_OK && probe->pin)
		err = setup_write(probe, pin_file, probe->pin->data, probe->pin->size, 0600,
		                  is_read_by_node);
	return err;
}

/* ---- The domain keys */

static enum err enrol_token(struct standalone *server, struct given_token *token,
                            const struct standalone_sponsor *sponsor)
{
	struct subcommand enrol;

	/* Remove the leftover RSA pair. setup_inspect_token removes incomplete keys from a token
	 * that switch_files has noted as empty. */
	if (token->has_stray_pair && setup_inspect_token(&token->probe) != ERR_OK)
		return complain(&server->complaint, ERR_TOKEN, "%s", token->probe.complaint.text);

	standalone_init_local(token->node, &enrol, "cratond domain enroll");
	subcommand_add_option(&enrol, "--from", sponsor->node->setup.file.text);
	subcommand_add_secret(&enrol, "--so-pin-file", token->so_pin.held);
	standalone_add_sponsor(&enrol, sponsor, "--from-");

	subcommand_add_option(&enrol, "--accept-level", setup_name_accepted_level(&token->probe));
	if (token->probe.level == DOMAIN_USER)
		subcommand_add_option(&enrol, "--level", "user");

	enum err err = subcommand_run(&enrol, &server->complaint);
	subcommand_release(&enrol);
	return err;
}

/* ---- The replacement */

static enum err switch_token(struct standalone *server, struct given_token *token)
{
	struct standalone_node *node = token->node;
	struct path draft = setup_file(&node->setup, ".cratond.conf.draft");

	enum err err = draft_settings(server, token, draft);
	if (err == ERR_OK)
		err = standalone_stop_node(server, node);
	if (err != ERR_OK)
		return err;

	err = switch_files(server, token, draft);
	if (err != ERR_OK)
		return complain(&server->complaint, err, "%s", token->probe.complaint.text);

	snprintf(node->mark, sizeof node->mark, "%s", token->mark);
	err = standalone_save(server);

	/* The token's options may point into the settings that this replaces. */
	token->options.module = NULL;
	return err == ERR_OK ? standalone_read_node(server, node) : err;
}

/* After a success the node is stopped. */
static enum err replace_hsm(struct standalone *server, struct given_token *token)
{
	struct standalone_sponsor sponsor;
	struct standalone_node *node = token->node;
	bool needs_keys = server->record.has_new_keys && !token->probe.has_domain;
	enum err err = ERR_OK;

	if (needs_keys)
		err = standalone_find_sponsor(server, node, &sponsor);
	else if (server->record.has_new_keys)
		err = check_domain(server, token);
	if (err != ERR_OK)
		return err;

	fprintf(stderr, "Giving node %s the token %s.\n", node->setup.name,
	        setup_describe_token(&token->probe).text);
	err = switch_token(server, token);
	if (err != ERR_OK)
		return err;

	/* The others need the node's vote, even if its token has got no keys. */
	err = needs_keys ? enrol_token(server, token, &sponsor) : ERR_OK;
	if (err != ERR_OK && !node->is_lost)
		/* `err` is the error to report. */
		(void)setup_launch_node(&node->setup, &(pid_t){ 0 });
	if (err != ERR_OK)
		return err;

	/* A marker that stays names the old token, and so matches none in use. */
	(void)file_unlink(setup_marker(&node->setup, "domain").text);
	if (needs_keys)
		fprintf(stderr,
		        "The old token keeps the domain keys. Before it leaves your hands, see "
		        "\"Clearing a token\" in tokens.md.\n");
	return ERR_OK;
}

enum err standalone_replace_token(struct standalone *server)
{
	struct standalone_node *node = server->replaced;
	if (!node)
		return ERR_OK;

	bool has_new_hsm = node->given && node->given->is_new;
	enum err err = has_new_hsm ? replace_hsm(server, node->given) : ERR_OK;
	if (err != ERR_OK || node->is_lost)
		return err;

	/* The former HSM or its PIN may have been all that kept the node from starting. */
	if (has_new_hsm && (server->record.has_new_keys || !server->needs_new_state)) {
		err = standalone_start_node(server, node);
		if (err != ERR_CONFIG)
			return err;
	}
	return server->needs_new_state ? set_state_aside(server, node) : err;
}
