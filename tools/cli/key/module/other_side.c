#include "tools/cli/key/module/other_side.h"
#include "common/token/library.h"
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
			.init_arguments = options->to_init_arguments,
		};

	return (struct other_side){
		.prefix = "--from",
		.module = options->from_module,
		.token = options->from_token,
		.config = options->from_config,
		.pin_file = options->from_pin_file,
		.init_arguments = options->from_init_arguments,
	};
}

enum err other_side_parse_token(const struct other_side *side, struct uri *out,
                                struct complaint *complaint)
{
	*out = (struct uri){ .present = 0 };
	if (!side->token)
		return ERR_OK;
	if (!uri_has_scheme(side->token)) {
		struct uri_value *label = &out->values[URI_TOKEN];
		label->is_set = true;
		label->size = strnlen(side->token, URI_VALUE_SIZE_MAX);
		memcpy(label->data, side->token, label->size);
		out->present = URI_BIT(URI_TOKEN);
		return ERR_OK;
	}

	unsigned unused = URI_OF_OBJECT;
	if (side->pin_file)
		unused |= URI_BIT(URI_PIN_SOURCE);
	if (side->init_arguments)
		unused |= URI_BIT(URI_INIT_ARGUMENTS);

	struct complaint why;
	if (uri_parse(side->token, URI_SYNTAX_KEY, out, &why) != ERR_OK ||
	    uri_check_skipped(out, 0, unused, &why) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s-token: %s", side->prefix, why.text);
	return ERR_OK;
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
		err = slot_search_add_clients(search, &first.config, complaint);
	if (err == ERR_OK && settings->administrator.config.file)
		err = slot_search_add_clients(search, &settings->client.config, complaint);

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
	                "its label or URI, or its client's craton.conf with %s-config",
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
	struct token_library own;
	enum err err = token_library_load(key_module_find(options->module, path), NULL, &own, NULL);
	return err == ERR_OK && own.p11 == functions;
}

/* A second file of the library can also start by itself, with the application's settings. It does
 * so if the search has no clear result. */
static enum err add_searched_slot(const struct options *options, const struct uri *uri,
                                  bool is_second_file, struct module_settings *settings,
                                  struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	struct slot_search search = { .uri = uri, .excluded_serial = settings->serial };

	enum err err = search_own_settings(options, settings, &search, complaint);
	if (err == ERR_OK && is_second_file)
		(void)slot_search_add_file(&search, NULL, complaint);
	if (err == ERR_OK)
		err = judge_search(&side, &search, complaint);
	if (err != ERR_OK)
		return is_second_file ? ERR_OK : err;

	return add_settings(&side, search.file, search.id, settings, complaint);
}

static enum err add_configured_slot(const struct other_side *side, const struct uri *uri,
                                    struct module_settings *settings, struct complaint *complaint)
{
	if (!side->token || !uri_has_scheme(side->token))
		return add_settings(side, side->config, side->token, settings, complaint);

	struct slot_search search = { .uri = uri };
	enum err err = slot_search_add_file(&search, side->config, complaint);
	if (err == ERR_OK)
		err = judge_search(side, &search, complaint);
	if (err != ERR_OK)
		return err;
	return add_settings(side, side->config, search.id, settings, complaint);
}

enum err other_side_add_slot(const struct options *options, struct module_settings *settings,
                             struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	if (!side.module)
		return ERR_OK;

	struct uri uri;
	struct token_library library;
	enum err err = other_side_parse_token(&side, &uri, complaint);
	if (err == ERR_OK)
		err = token_library_load(side.module, uri.values[URI_ENTRY_POINT].data, &library,
		                         complaint);
	if (err != ERR_OK)
		return err;

	bool is_craton = key_slot_find_interface(library.file) != NULL;
	if (is_craton && (side.init_arguments || (uri.present & URI_OF_LOADING)))
		return complain(complaint, ERR_CONFIG,
		                LIBRARY_NAME " takes no init arguments and no entry point; name "
		                             "its settings with %s-config",
		                side.prefix);
	if (side.config && !is_craton)
		return complain(complaint, ERR_CONFIG,
		                "%s-config names a craton.conf, but %s is not " LIBRARY_NAME
		                "; leave the option out, and give that module its settings as its "
		                "application does",
		                side.prefix, side.module);
	if (side.config)
		return add_configured_slot(&side, &uri, settings, complaint);
	if (is_craton)
		return add_searched_slot(options, &uri, !is_own_library(options, library.p11),
		                         settings, complaint);
	return ERR_OK;
}
