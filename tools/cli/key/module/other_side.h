/* The options that name the other token of `craton key import` or `craton key export`. */
#pragma once
#include "tools/cli/key/module/module_settings.h"

struct other_side {
	/* The beginning of the options' names: "--from" or "--to". */
	const char *prefix;

	bool is_target;

	/* The options' values, or NULL. A command without `module` has no other token. */
	const char *module, *token, *config, *pin_file;
};

struct other_side other_side_read(const struct options *options);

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
