/* The node's second token, which only holds resident keys. It is chosen, logged in to and let into
 * the sandbox by the same steps as the node's own token, on a `struct setup` of its own. */
#include "common/base/terminal/prompt.h"
#include "tools/setup/setup_private.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Choosing the token */

bool setup_names_second(const struct setup_options *options)
{
	return options->resident_module || options->resident_token || options->resident_pin_file ||
	       options->resident_lacks_pin || options->resident_environment.count;
}

/* The settings' parser judges the interval later. This check only keeps a line end out of it. */
enum err setup_check_resident_options(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const char *interval = options->resident_check_interval;

	if (options->resident_lacks_pin && options->resident_pin_file)
		return complain(&setup->complaint, ERR_CONFIG,
		                "give either --resident-no-pin or --resident-pin-file");
	if (interval &&
	    (!isdigit((unsigned char)*interval) || interval[strspn(interval, "0123456789hms")]))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"--resident-check-interval takes a time such as 20s, 5m or 1h, or 0");
	return ERR_OK;
}

/* The result borrows the lock and the authority from `setup`. */
static struct setup *create_second(const struct setup *setup)
{
	const struct setup_options *options = setup->options;
	struct setup *second = malloc(sizeof *second);
	if (!second)
		return NULL;

	*second = (struct setup){
		.options = &second->derived_options,
		.derived_options = { .module = options->resident_module,
		                     .token = options->resident_token,
		                     .pin_file = options->resident_pin_file,
		                     .environment = options->resident_environment,
		                     .allow_usb = options->allow_usb },
		.is_second = true,
		.is_system = setup->is_system,
		.has_systemd = setup->has_systemd,
		.uid = setup->uid,
		.gid = setup->gid,
		.folder = setup->folder,
		.lock = setup->lock,
		.authority = setup->authority,
	};
	return second;
}

void setup_release_second(struct setup *setup)
{
	if (!setup->second)
		return;

	setup_clear_variables(setup->second);
	secret_destroy(setup->second->pin);
	free(setup->second);
	setup->second = NULL;
}

/* The texts in second->given are borrowed, and only used until the token has been tried. */
static enum err adopt_second(struct setup *second, const struct node_second_token *token)
{
	second->module = path_format("%s", token->module);
	snprintf(second->uri, sizeof second->uri, "%s", token->uri);
	second->given.entry_point = token->entry_point;
	second->given.init_arguments = token->init_arguments;
	return setup_copy_variables(second, token->variables, token->variable_count);
}

static void explain_protection(const struct setup *setup, const struct setup *second)
{
	fprintf(stderr, "The keys of token %s stay in it, and are only used there.\n",
	        setup_describe_token(second).text);
	if (!second->report.description.is_hardware)
		fprintf(stderr, "That token does not call itself hardware.\n");

	if (!second->pin)
		fprintf(stderr, "It has no PIN, so each program that can reach it can use them.\n");

	if (!setup_uses_softhsm(setup)) {
		if (second->pin)
			fprintf(stderr, "Its PIN is stored on this host's disk. ");
		fprintf(stderr,
		        "All other keys and the logins are protected by the node's own token.\n");
		return;
	}
	fprintf(stderr,
	        "All else is in software: logins, session keys, and keys that are created in a "
	        "slot "
	        "or imported.\nA copy of this host's disk gives those keys, and the token's PIN. "
	        "With any admitted client's certificate it\ncan also use the token's keys through "
	        "the cluster, but never read them.\n");
}

static enum err choose_second(struct setup *setup, struct setup *second)
{
	enum err err = setup_keeps_second(setup) ? adopt_second(second, &setup->config.resident)
	                                         : setup_choose_token(second);
	if (err == ERR_OK)
		err = setup_check_authority_token(second);
	if (err == ERR_OK && setup->options->resident_lacks_pin)
		err = setup_try_without_pin(second);
	else if (err == ERR_OK)
		err = setup_check_second_pin(second);
	if (err == ERR_OK)
		err = setup_try_second(second);

	if (err == ERR_OK)
		explain_protection(setup, second);
	else
		setup->complaint = second->complaint;
	return err;
}

/* A token that an earlier run has set up is not tried again, so that a node can join while its
 * second token is broken. A missing PIN file shows that the earlier run was interrupted. A token
 * without a PIN has no such sign, and is tried whenever the command names it. */
static bool needs_trial(const struct setup *setup)
{
	if (!setup_keeps_second(setup))
		return setup_names_second(setup->options);

	const char *pin_file = setup->config.resident.pin_file;
	if (!pin_file)
		return setup->options->resident_lacks_pin;
	return setup->options->resident_pin_file || path_is_absent(pin_file);
}

enum err setup_check_second(struct setup *setup)
{
	if (!needs_trial(setup))
		return ERR_OK;

	setup->second = create_second(setup);
	if (!setup->second)
		return complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");

	/* The PIN of a token that has turned out to be unfit was verified already. */
	if (setup->is_unfit) {
		setup->second->pin = setup->pin;
		setup->pin = NULL;
	}
	return choose_second(setup, setup->second);
}

/* ---- A token that cannot be a member */

static void print_resident_options(const struct setup *setup)
{
	fprintf(stderr, "    --softhsm --resident-module %s --resident-token %s",
	        shell_word_quote(setup->module.text).text,
	        shell_word_quote(setup_describe_token(setup).text).text);
	if (setup->options->pin_file)
		fprintf(stderr, " --resident-pin-file %s",
		        shell_word_quote(setup->options->pin_file).text);

	for (size_t i = 0; i < setup->variable_count; i++) {
		const struct node_variable *variable = &setup->variables[i];
		struct path pair = path_format("%s=%s", variable->name, variable->value);
		fprintf(stderr, " --resident-environment %s", shell_word_quote(pair.text).text);
	}
	fprintf(stderr, "\n");
}

/* Replaces the options by those that print_resident_options shows. */
static void turn_into_second(struct setup *setup)
{
	struct setup_options *options = &setup->derived_options;

	setup->unfit_module = setup->module;
	setup->unfit_uri = path_format("%s", setup->uri);

	*options = *setup->options;
	options->resident_module = setup->unfit_module.text;
	options->resident_token = setup->unfit_uri.text;
	options->resident_environment = options->environment;
	options->module = options->token = NULL;
	options->environment.count = 0;
	options->is_softhsm = true;

	setup->options = options;
	memset(&setup->report, 0, sizeof setup->report);
	secret_destroy(setup->so_pin->held);
	setup->so_pin->held = NULL;
}

bool setup_propose_second(struct setup *setup)
{
	const struct setup_options *options = setup->options;
	if (!setup->is_unfit || setup->second || setup->config.resident.module)
		return false;

	fprintf(stderr,
	        "cratond: %s\n\nThe keys that are in this token can still be served, as resident "
	        "keys "
	        "(see resident.md). They stay in the token,\nand SoftHSM does the rest in "
	        "software. For that, replace the token's options by:\n",
	        setup->complaint.text);
	print_resident_options(setup);

	/* This token's settings and its SO PIN must not become SoftHSM's. */
	bool may_ask = setup_is_attended(setup) && !options->init_arguments &&
	               !options->settings.count && !setup->so_pin->file && !getenv(SO_PIN_VARIABLE);
	if (may_ask && prompt_yes("Set the node up in that way now? (yes/no)", NULL) == ERR_OK) {
		turn_into_second(setup);
		return true;
	}

	complaint_set(&setup->complaint, "token %s cannot be a member, and no node was set up",
	              setup_describe_token(setup).text);
	return false;
}

/* ---- The PIN's file */

enum err setup_retire_second_pin(struct setup *setup)
{
	if (!setup->second || setup_keeps_second(setup))
		return ERR_OK;
	return setup_rename(setup, setup_file(setup, RESIDENT_PIN_FILE),
	                    setup_file(setup, RESIDENT_PIN_FILE ".old"));
}

/* The node reads this file before each login, so it cannot be a credential of the service. */
enum err setup_write_second_pin(struct setup *setup)
{
	if (!setup->second || !setup->second->pin)
		return ERR_OK;

	const struct secret *pin = setup->second->pin;
	struct path file = path_format("%s", setup->config.resident.pin_file);
	return setup_write(setup, file, pin->data, pin->size, 0600, true);
}
