/* The options that name the other token of `craton key import` or `craton key export`. */
#pragma once
#include "common/cryptoki/uri/uri.h"
#include "tools/cli/key/module/module_settings.h"

struct other_side {
	/* The beginning of the options' names: "--from" or "--to". */
	const char *prefix;

	bool is_target;

	/* The options' values, or NULL. A command without `module` has no other token. */
	const char *module, *token, *config, *pin_file, *init_arguments;
};

struct other_side other_side_read(const struct options *options);

/*
 * Turns the side's token, a label or a URI, into `out`. Without one, `out` matches every token.
 * Returns ERR_CONFIG if the URI is invalid, or has an attribute that would have no effect.
 */
enum err other_side_parse_token(const struct other_side *side, struct uri *out,
                                struct complaint *complaint);

/*
 * Sets settings->other if the other token is a slot of Craton. A module is initialised once in a
 * process, so the library must start with both slots.
 *
 * The slot is one that the side's `config` sees. Without that option, it is one that the command's
 * settings see, or a client that they list. Returns ERR_CONFIG unless there is exactly one.
 */
enum err other_side_add_slot(const struct options *options, struct module_settings *settings,
                             struct complaint *complaint);

/* Returns ERR_CONFIG, with the complaint that the other token is the command's own slot. */
enum err other_side_refuse_same(const struct other_side *side, struct complaint *complaint);
