#include "tools/cli/key/module/other_side.h"
#include "tools/cli/key/module/slot_search.h"
#include "tools/loader/loader.h"
#include <stdlib.h>
#include <string.h>

struct other_side other_side_read(const struct options *options)
{
	if (options->to_module)
		return (struct other_side){
			.prefix = "--to",
			.is_target = true,
			.module = options->to_module,
			.token = options->to_token,
			.config = options->to_config,
			.pin_file = options->to_pin_file,
		};

	return (struct other_side){
		.prefix = "--from",
		.module = options->from_module,
		.token = options->from_token,
		.config = options->from_config,
		.pin_file = options->from_pin_file,
	};
}

enum err other_side_refuse_same(const struct other_side *side, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "the other token is this command's own slot; name another slot with "
	                "%s-token, or another client's craton.conf with %s-config",
	                side->prefix, side->prefix);
}

/* An administrator's file has been replaced by an application's, which may list clients too. */
static enum err search_own_settings(const struct options *options,
                                    const struct module_settings *settings,
                                    struct slot_search *search, struct complaint *complaint)
{
	char path[PATH_MAX];
	const char *file = admin_conf_find(options->conf, path);
	struct admin first;

	enum err err = module_settings_open_client(file, &first, complaint);
	if (err == ERR_OK)
		err = slot_search_add_file(search, file, complaint);
	if (err == ERR_OK)
		err = slot_search_add_listed(search, &first.config, complaint);
	if (err == ERR_OK && settings->administrator.config.file)
		err = slot_search_add_listed(search, &settings->client.config, complaint);

	admin_close(&first);
	return err;
}

static enum err judge_search(const struct other_side *side, const struct slot_search *search,
                             struct complaint *complaint)
{
	if (*search->id && !search->is_ambiguous)
		return ERR_OK;
	if (!*search->id && search->has_met_excluded)
		return other_side_refuse_same(side, complaint);

	return complain(complaint, ERR_CONFIG,
	                "%s-token must name exactly one other slot, and the settings see: %s; give "
	                "its label, or its client's craton.conf with %s-config",
	                side->prefix, *search->labels ? search->labels : "none", side->prefix);
}

static bool has_common_address(const struct client_config *first,
                               const struct client_config *second)
{
	for (size_t i = 0; i < first->member_count; i++)
		for (size_t j = 0; j < second->member_count; j++)
			if (strcmp(first->members[i].address_text,
			           second->members[j].address_text) == 0)
				return true;
	return false;
}

static enum err add_settings(const struct other_side *side, const char *file, const char *slot_name,
                             struct module_settings *settings, struct complaint *complaint)
{
	settings->other = calloc(1, sizeof *settings->other);
	if (!settings->other)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct options options = { .conf = file, .from_module = side->module };
	enum err err = module_settings_find(&options, slot_name, settings->other, complaint);
	if (err != ERR_OK)
		return complain(complaint, err, "the other slot cannot be reached with %s: %s",
		                file, complaint->text);

	/* A cluster that was restored from a backup has the same serials, but other members. */
	if (strcmp(settings->other->serial, settings->serial) == 0 &&
	    has_common_address(&settings->client.config, &settings->other->client.config))
		return other_side_refuse_same(side, complaint);
	return ERR_OK;
}

static bool is_own_library(const struct options *options, const CK_FUNCTION_LIST *functions)
{
	char path[PATH_MAX];
	CK_FUNCTION_LIST *own = NULL;
	return key_module_open(key_module_find(options->module, path), &own, NULL, NULL) ==
	               ERR_OK &&
	       own == functions;
}

/* A second file of the library can also start by itself, with the application's settings. It does
 * so if the search has no clear result. */
static enum err add_searched_slot(const struct options *options, bool is_second_file,
                                  struct module_settings *settings, struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	struct slot_search search = { .label = side.token, .excluded_serial = settings->serial };

	enum err err = search_own_settings(options, settings, &search, complaint);
	if (err == ERR_OK && is_second_file)
		(void)slot_search_add_file(&search, NULL, complaint);
	if (err == ERR_OK)
		err = judge_search(&side, &search, complaint);
	if (err != ERR_OK)
		return is_second_file ? ERR_OK : err;

	return add_settings(&side, search.file, search.id, settings, complaint);
}

enum err other_side_add_slot(const struct options *options, struct module_settings *settings,
                             struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	if (!side.module)
		return ERR_OK;

	CK_FUNCTION_LIST *functions = NULL;
	const struct craton_functions *craton = NULL;
	enum err err = key_module_open(side.module, &functions, &craton, complaint);
	if (err != ERR_OK)
		return err;

	/* The library has had a vendor interface since release 0.4.0. */
	bool is_craton = craton || strstr(side.module, LIBRARY_NAME);
	if (side.config && !is_craton)
		return complain(complaint, ERR_CONFIG,
		                "%s-config names a craton.conf, but %s is not " LIBRARY_NAME
		                "; leave the option out, and give that module its settings as its "
		                "application does",
		                side.prefix, side.module);
	if (side.config)
		return add_settings(&side, side.config, side.token, settings, complaint);
	if (is_craton)
		return add_searched_slot(options, !is_own_library(options, functions), settings,
		                         complaint);
	return ERR_OK;
}
