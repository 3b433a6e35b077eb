#include "tools/setup/standalone/token_options.h"
#include "common/base/array.h"
#include <string.h>

struct token_position {
	size_t index, count;
};

static enum err select_value(const struct option_list *list, const char *option,
                             struct token_position position, const char **out,
                             struct complaint *complaint)
{
	*out = NULL;
	if (list->count == 1)
		*out = list->values[0];
	else if (list->count == position.count)
		*out = list->values[position.index];
	else if (list->count)
		return complain(complaint, ERR_CONFIG,
		                "%s is given %zu times, for %zu token%s; give it once for all "
		                "tokens, or once for each",
		                option, list->count, position.count,
		                position.count == 1 ? "" : "s");
	return ERR_OK;
}

static bool has_same_name(const char *pair, const char *other)
{
	size_t size = strcspn(pair, "=");
	return size == strcspn(other, "=") && strncmp(pair, other, size) == 0;
}

bool token_options_have_name(const struct option_list *pairs, const char *pair)
{
	for (size_t i = 0; i < pairs->count; i++)
		if (has_same_name(pairs->values[i], pair))
			return true;
	return false;
}

/* An empty value leaves the name out for that token. */
static enum err select_pairs(const struct option_list *pairs, const char *option,
                             struct token_position position, struct option_list *out,
                             struct complaint *complaint)
{
	struct option_list seen = { .count = 0 };
	out->count = 0;

	for (size_t i = 0; i < pairs->count; i++) {
		const char *first = pairs->values[i];
		if (token_options_have_name(&seen, first))
			continue;
		seen.values[seen.count++] = first;

		struct option_list namesakes = { .count = 0 };
		for (size_t j = i; j < pairs->count; j++)
			if (has_same_name(first, pairs->values[j]))
				namesakes.values[namesakes.count++] = pairs->values[j];

		const char *pair = NULL;
		int name_size = (int)strcspn(first, "=");
		struct path title = path_format("%s %.*s", option, name_size, first);
		if (select_value(&namesakes, title.text, position, &pair, complaint) != ERR_OK)
			return ERR_CONFIG;
		if (pair && strcmp(pair + name_size, "=") != 0)
			out->values[out->count++] = pair;
	}
	return ERR_OK;
}

enum err token_options_select(const struct standalone_options *options,
                              const struct setup_options *common, size_t index, size_t count,
                              struct setup_options *out, const char **so_pin_file,
                              struct complaint *complaint)
{
	const struct token_position position = { index, count };
	const struct {
		const struct option_list *list;
		const char *option, **out;
	} rows[] = {
		{ &options->modules, "--module", &out->module },
		{ &options->pin_files, "--pin-file", &out->pin_file },
		{ &options->so_pin_files, "--so-pin-file", so_pin_file },
		{ &options->init_arguments, "--init-arguments", &out->init_arguments },
	};

	*out = *common;
	out->token = NULL;
	for (size_t i = 0; i < COUNT(rows); i++)
		if (select_value(rows[i].list, rows[i].option, position, rows[i].out, complaint) !=
		    ERR_OK)
			return ERR_CONFIG;

	if (out->init_arguments && !*out->init_arguments)
		out->init_arguments = NULL;

	enum err err = select_pairs(&common->environment, "--environment", position,
	                            &out->environment, complaint);
	if (err != ERR_OK)
		return err;
	return select_pairs(&common->settings, "--set", position, &out->settings, complaint);
}
