/* The node's cratond.conf. Once it exists it decides, so that an operator may edit it between two
 * runs. */
#include "common/base/config/config_edit.h"
#include "common/base/write/draft.h"
#include "node/config/offer_uri.h"
#include "node/daemon/node_id.h"
#include "tools/setup/setup_private.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FIRST_LINE "# Written by cratond init or join. You may edit it; see cratond.conf(5).\n"
#define SPARE_FIRST_LINE \
	"# A spare token, written by craton spare create. This file has no secret; see " \
	"cratond.conf(5).\n"
#define SETTINGS_SIZE_MAX (1 << 20)

/* ---- variables */

enum err setup_add_variable(struct setup *setup, const char *name, size_t name_size,
                            const char *value)
{
	if (setup->variable_count == VARIABLES_MAX)
		return complain(&setup->complaint, ERR_CONFIG,
		                "a module gets at most %d variables; leave some out",
		                VARIABLES_MAX);
	struct node_variable *variable = &setup->variables[setup->variable_count++];
	variable->name = strndup(name, name_size);
	variable->value = strdup(value);
	return variable->name && variable->value
	               ? ERR_OK
	               : complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
}

const char *setup_find_variable(const struct setup *setup, const char *name)
{
	for (size_t i = 0; i < setup->variable_count; i++)
		if (strcmp(setup->variables[i].name, name) == 0)
			return setup->variables[i].value;
	return NULL;
}

void setup_clear_variables(struct setup *setup)
{
	for (size_t i = 0; i < setup->variable_count; i++) {
		free(setup->variables[i].name);
		free(setup->variables[i].value);
	}
	setup->variable_count = 0;
}

enum err setup_copy_variables(struct setup *setup, const struct node_variable *variables,
                              size_t count)
{
	enum err err = ERR_OK;
	setup_clear_variables(setup);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = setup_add_variable(setup, variables[i].name, strlen(variables[i].name),
		                         variables[i].value);
	return err;
}

/* ---- writing */

static void print_address(struct buf *out, const char *key, struct address address, uint16_t port)
{
	char text[ADDRESS_TEXT_SIZE];
	address.port = port;
	address_text(&address, text);
	buf_add_format(out, "%s = %s\n", key, text);
}

struct path setup_quote(const char *value)
{
	const char *quote = !strpbrk(value, " \t#;") ? ""
	                    : !strchr(value, '"')    ? "\""
	                    : !strchr(value, '\'')   ? "'"
	                                             : "";
	return path_format("%s%s%s", quote, value, quote);
}

static void print_listeners(struct buf *out, const struct setup *setup)
{
	buf_add_format(out, "\n[listen]\nunix = %s\n",
	               setup->is_system ? setup->socket.text : "socket");
	if (setup->options->has_open_socket || setup->config.admits_all_users)
		buf_add_format(out, "unix_mode = 0666\nusers = *\n");
	print_address(out, "tls", setup->addresses.tls_listen, setup->addresses.tls_listen.port);
	if (*setup->addresses.peer.host)
		print_address(out, "advertise", setup->addresses.peer,
		              setup->addresses.tls_listen.port);
	if (setup->options->http_port)
		buf_add_format(out, "\n[http]\nlisten = %s\n", setup->options->http_port);
}

static void print_variables(struct buf *out, const char *kind,
                            const struct node_variable *variables, size_t count)
{
	for (size_t i = 0; i < count; i++)
		buf_add_format(out, "\n[%s %s]\nvalue = %s\n", kind, variables[i].name,
		               variables[i].value);
}

static void print_token(struct buf *out, const struct setup *setup)
{
	buf_add_format(out, "\n[token]\nmodule = %s\nuri = %s\n",
	               setup_quote(setup->module.text).text, setup_quote(setup->uri).text);
	setup_print_token_settings(out, setup);
	if (!setup->has_systemd && !setup->is_spare)
		buf_add_format(out, "pin_file = token.pin\n");
	print_variables(out, "environment", setup->variables, setup->variable_count);
}

/* `pin_file` is NULL for a token without a PIN. */
static void print_second_head(struct buf *out, const char *module, const char *uri,
                              const char *pin_file)
{
	buf_add_format(out, "module = %s\nuri = %s\n", setup_quote(module).text,
	               setup_quote(uri).text);
	if (pin_file)
		buf_add_format(out, "pin_file = %s\n", setup_quote(pin_file).text);
}

static void print_kept_second(struct buf *out, const struct node_second_token *token)
{
	print_second_head(out, token->module, token->uri, token->pin_file);
	if (token->entry_point)
		buf_add_format(out, "entry_point = %s\n", token->entry_point);
	if (token->init_arguments)
		buf_add_format(out, "init_arguments = %s\n", token->init_arguments);
	if (token->device)
		buf_add_format(out, "device = %s\n", setup_quote(token->device).text);
	buf_add_format(out, "sessions = %lld\nanswer_limit = %lldms\n", (long long)token->sessions,
	               (long long)token->answer_limit_ms);
	print_variables(out, "resident-environment", token->variables, token->variable_count);
}

static void print_new_second(struct buf *out, const struct setup *second)
{
	print_second_head(out, second->module.text, second->uri,
	                  second->pin ? RESIDENT_PIN_FILE : NULL);
	print_variables(out, "resident-environment", second->variables, second->variable_count);
}

static void print_resident_head(struct buf *out, const struct setup *setup)
{
	const char *interval = setup->options->resident_check_interval;
	struct path old;
	if (!interval && setup->config.file &&
	    config_find(setup->file.text, "resident", "check_interval", old.text, sizeof old.text))
		interval = old.text;

	if (interval || setup->second || setup_keeps_second(setup))
		buf_add_format(out, "\n[resident]\n");
	if (interval)
		buf_add_format(out, "check_interval = %s\n", interval);
}

/* New settings keep the offers of the old ones, and their check_interval and second token unless
 * the options name others. */
static void print_resident(struct buf *out, const struct setup *setup)
{
	const struct node_config *config = &setup->config;

	print_resident_head(out, setup);
	if (setup_keeps_second(setup))
		print_kept_second(out, &config->resident);
	else if (setup->second)
		print_new_second(out, setup->second);

	for (size_t i = 0; i < config->offer_count; i++) {
		const struct node_offer *offer = &config->offers[i];
		buf_add_format(out, OFFER_SECTION_FORMAT, offer->name, offer->uri, offer->slot);
	}
}

/* Under systemd the secrets are root's, and the unit hands them over as credentials. */
static void print_settings(struct buf *out, const struct setup *setup)
{
	const char *name = setup->name;
	buf_add_format(out, FIRST_LINE "[node]\nname = %s\nstate = %s\n", name,
	               setup->is_system ? setup->state.text : "state");
	buf_add_format(out, "%s\n[raft]\n", setup->is_witness ? "witness = yes\n" : "");
	print_address(out, "listen", setup->addresses.raft_listen,
	              setup->addresses.raft_listen.port);
	if (!setup->has_systemd)
		buf_add_format(out, "secret_file = cluster.secret\n");
	print_listeners(out, setup);
	buf_add_format(out,
	               "\n[tls]\nauthority = authority.pem\ncertificate = node-%s.pem\nkey = "
	               "node-%s.key\n",
	               name, name);
	if (!setup->is_witness) {
		print_token(out, setup);
		print_resident(out, setup);
	}
	if (!setup->is_init || setup->options->is_settings_only)
		return;
	buf_add_format(out, "\n[founder %s]\nid = 1\n", name);
	print_address(out, "address", setup->addresses.peer, setup->addresses.peer.port);
}

static void print_spare_settings(struct buf *out, const struct setup *setup)
{
	buf_add_format(out, SPARE_FIRST_LINE "[node]\nname = %s\n", setup->name);
	print_token(out, setup);
}

/* The caller finishes `text`, also after an error. */
static enum err format_settings(struct setup *setup, struct buf *text)
{
	buf_init(text, SETTINGS_SIZE_MAX);
	(setup->is_spare ? print_spare_settings : print_settings)(text, setup);
	return text->failed ? complain(&setup->complaint, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

static bool is_same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

/* The first value that `parsed` does not have as it was meant, or NULL. Without `parsed`, the first
 * that is not one line. */
static const char *find_changed_value(const struct setup *setup, const struct node_config *parsed)
{
	const char *meant[3 + VARIABLES_MAX] = { setup->module.text, setup->uri,
		                                 setup->options->init_arguments };
	const char *read[3 + VARIABLES_MAX] = { parsed ? parsed->module : NULL,
		                                parsed ? parsed->uri : NULL,
		                                parsed ? parsed->init_arguments : NULL };
	for (size_t i = 0; i < setup->variable_count; i++) {
		meant[3 + i] = setup->variables[i].value;
		read[3 + i] = parsed && i < parsed->variable_count ? parsed->variables[i].value
		                                                   : NULL;
	}
	for (size_t i = 0; !setup->is_witness && i < 3 + setup->variable_count; i++)
		if (meant[i] && (parsed ? !is_same_text(meant[i], read[i])
		                        : !*meant[i] || strpbrk(meant[i], "\r\n")))
			return meant[i];
	return NULL;
}

/* Applies find_changed_value to both tokens. */
static const char *find_changed_setting(const struct setup *setup, const struct node_config *parsed)
{
	const char *changed = find_changed_value(setup, parsed);
	if (changed || !setup->second)
		return changed;
	if (!parsed)
		return find_changed_value(setup->second, NULL);

	const struct node_config second = { .module = parsed->resident.module,
		                            .uri = parsed->resident.uri,
		                            .variables = parsed->resident.variables,
		                            .variable_count = parsed->resident.variable_count };
	return find_changed_value(setup->second, &second);
}

enum err setup_refuse_value(struct setup *setup, const char *value)
{
	return complain(&setup->complaint, ERR_CONFIG,
	                "\"%.300s\" cannot be written into cratond.conf; a value must be one line "
	                "that is not empty, without "
	                "blanks at its ends or before a semicolon",
	                value);
}

/* The file does not exist yet, so no message names it. */
static enum err parse_settings(struct setup *setup, const struct buf *text, struct node_config *out)
{
	if (setup->is_spare)
		return node_config_parse_token((const char *)text->data, text->size, out,
		                               &setup->complaint);
	return node_config_parse("the new settings", (const char *)text->data, text->size, out,
	                         &setup->complaint);
}

enum err setup_check_settings(struct setup *setup)
{
	struct node_config parsed;
	struct buf text;
	const char *changed = find_changed_setting(setup, NULL);
	enum err err = format_settings(setup, &text);
	if (err == ERR_OK && !changed && (err = parse_settings(setup, &text, &parsed)) == ERR_OK) {
		changed = find_changed_setting(setup, &parsed);
		node_config_release(&parsed);
	}
	buf_finish(&text);
	return changed ? setup_refuse_value(setup, changed) : err;
}

enum err setup_write_settings(struct setup *setup)
{
	struct buf text;
	enum err err = format_settings(setup, &text);
	if (err == ERR_OK)
		err = file_keep_old(setup->file.text, &setup->complaint);
	if (err == ERR_OK)
		err = setup_write(setup, setup->file, text.data, text.size, 0644, false);
	buf_finish(&text);
	if (err == ERR_OK)
		err = setup_read_settings(setup);
	return err == ERR_OK ? setup_adopt_settings(setup) : err;
}

/* ---- reading */

enum err setup_read_settings(struct setup *setup)
{
	struct node_config config;
	enum err err = (setup->is_spare ? node_config_load_token : node_config_load)(
		setup->file.text, &config, &setup->complaint);
	if (err != ERR_OK)
		return err;
	if (setup->config.file)
		node_config_release(&setup->config);
	setup->config = config;
	if (strcmp(config.name, setup->name) == 0)
		return setup->is_spare ? ERR_OK : node_id_find(&setup->config, &setup->complaint);
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s belongs to the node %s; nothing was changed. Choose another --name",
	                setup->file.text, config.name);
}

static bool has_own_softhsm(const struct setup *setup)
{
	const struct node_config *config = &setup->config;
	for (size_t i = 0; i < config->variable_count; i++)
		if (strcmp(config->variables[i].value, setup_file(setup, "softhsm2.conf").text) ==
		    0)
			return true;
	return false;
}

enum err setup_adopt_settings(struct setup *setup)
{
	const struct node_config *config = &setup->config;
	setup->is_witness = config->is_witness;
	if (setup->is_witness)
		return ERR_OK;
	setup->module = path_format("%s", config->module);
	snprintf(setup->uri, sizeof setup->uri, "%s", config->uri);
	setup->is_adopted = true;
	setup->is_softhsm = has_own_softhsm(setup);
	return setup_copy_variables(setup, config->variables, config->variable_count);
}

static bool has_variable(const struct node_variable *variables, size_t count, const char *pair)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(path_format("%s=%s", variables[i].name, variables[i].value).text,
		           pair) == 0)
			return true;
	return false;
}

/* A token that was chosen from the list may have its serial number behind the label. */
static bool has_token(const char *written, const char *token)
{
	char uri[SETUP_URI_SIZE];
	return written && setup_format_uri(token, uri) && strncmp(written, uri, strlen(uri)) == 0 &&
	       strchr(";", written[strlen(uri)]);
}

/* Returns the first option that contradicts [resident], or NULL. */
static const char *compare_second(const struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const struct node_second_token *token = &setup->config.resident;
	const struct option_list *pairs = &options->resident_environment;

	if (options->resident_module &&
	    !is_same_text(module_list_resolve(options->resident_module).text, token->module))
		return "--resident-module";
	if (options->resident_token && !has_token(token->uri, options->resident_token))
		return "--resident-token";
	if (options->resident_pin_file && !token->pin_file)
		return "--resident-pin-file";
	if (options->resident_lacks_pin && (!token->module || token->pin_file))
		return "--resident-no-pin";

	for (size_t i = 0; i < pairs->count; i++)
		if (!has_variable(token->variables, token->variable_count, pairs->values[i]))
			return "--resident-environment";
	return NULL;
}

bool setup_keeps_second(const struct setup *setup)
{
	return setup->config.resident.module && !compare_second(setup);
}

static bool has_check_interval(const struct setup *setup, const char *interval)
{
	struct path written;
	return config_find(setup->file.text, "resident", "check_interval", written.text,
	                   sizeof written.text) &&
	       strcmp(written.text, interval) == 0;
}

const char *setup_compare_own_settings(const struct setup *setup)
{
	const struct setup_options *options = setup->options;
	const struct node_config *config = &setup->config;
	if (config->is_witness ? options->is_softhsm || options->module || options->token
	                       : options->is_witness)
		return "choice of --witness";
	if (options->is_softhsm && !has_own_softhsm(setup))
		return "--softhsm";
	if (options->module &&
	    strcmp(module_list_resolve(options->module).text, config->module) != 0)
		return "--module";
	if (options->token && !has_token(config->uri, options->token))
		return "--token";
	if (options->init_arguments &&
	    !is_same_text(options->init_arguments, config->init_arguments))
		return "--init-arguments";
	for (size_t i = 0; i < options->environment.count; i++)
		if (!has_variable(config->variables, config->variable_count,
		                  options->environment.values[i]))
			return "--environment";
	for (size_t i = 0; i < options->settings.count; i++)
		if (!setup_has_token_setting(setup, options->settings.values[i]))
			return "--set";
	if (options->is_settings_only && config->founder_count)
		return "--settings-only";
	uint16_t page = 0;
	if (options->http_port && (address_parse_port(options->http_port, &page) ? page : 0) !=
	                                  (config->listens_http ? config->http_listen.port : 0))
		return "--http-port";
	return setup->has_other_addresses ? SETUP_ADDRESS_OPTIONS : NULL;
}

/* A difference in the addresses is returned only if nothing else differs, because it is the only
 * one that is allowed when a node moves. */
const char *setup_compare_settings(const struct setup *setup)
{
	const char *interval = setup->options->resident_check_interval;
	const char *option = setup_compare_own_settings(setup);
	if (option && strcmp(option, SETUP_ADDRESS_OPTIONS) != 0)
		return option;

	if (compare_second(setup))
		return compare_second(setup);
	if (interval && !has_check_interval(setup, interval))
		return "--resident-check-interval";
	return option;
}

/* The text ends with a NUL. */
static bool read_text(const struct setup *setup, struct buf *text)
{
	buf_init(text, SETTINGS_SIZE_MAX);
	enum err err = file_read(setup->file.text, text);
	buf_add_u8(text, 0);
	return err == ERR_OK && !text->failed;
}

bool setup_owns_settings(const struct setup *setup)
{
	struct buf text;
	bool is_owned = read_text(setup, &text) &&
	                memmem(text.data, text.size, FIRST_LINE, strlen(FIRST_LINE) - 1);
	buf_finish(&text);
	return is_owned;
}

enum err setup_remove_founder(struct setup *setup)
{
	struct buf text;
	enum err err = read_text(setup, &text)
	                       ? ERR_OK
	                       : complain(&setup->complaint, ERR_IO, "%s: cannot be read: %s",
	                                  setup->file.text, strerror(errno));
	char *section = err == ERR_OK ? strstr((char *)text.data, "\n[founder ") : NULL;
	if (section) {
		const char *next = strstr(section + 1, "\n[");
		memmove(section, next ? next : "\n", strlen(next ? next : "\n") + 1);
		err = setup_write(setup, setup->file, text.data, strlen((char *)text.data), 0644,
		                  false);
	}
	buf_finish(&text);
	return err;
}

/* ---- adding a second token */

/* An existing section [resident] has only the check_interval. It is replaced by one that keeps that
 * value. */
static enum err append_second(struct setup *setup, const char *file)
{
	struct buf text;
	buf_init(&text, SETTINGS_SIZE_MAX);
	print_resident_head(&text, setup);
	print_new_second(&text, setup->second);
	buf_add_u8(&text, 0);

	enum err err = config_remove_section(file, "resident", &setup->complaint);
	if (err == ERR_OK && text.failed)
		err = complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = config_append(file, (const char *)text.data, &setup->complaint);
	buf_finish(&text);
	return err;
}

static enum err adopt_copy(struct setup *setup, const char *copy)
{
	struct buf text;
	buf_init(&text, SETTINGS_SIZE_MAX);

	enum err err = file_read(copy, &text);
	if (err == ERR_OK)
		err = setup_write(setup, setup->file, text.data, text.size, 0644, false);
	else
		complaint_set(&setup->complaint, "%s: cannot be read: %s", copy, strerror(errno));
	buf_finish(&text);
	return err;
}

/* The operator may have edited the file, so it is extended and not rewritten. The change is made in
 * a copy, because the node must be able to start at any moment. */
enum err setup_append_second(struct setup *setup)
{
	struct path copy = setup_file(setup, ".cratond.conf.draft");
	struct node_config parsed;
	struct buf text;

	enum err err = ERR_OK;
	if (!read_text(setup, &text))
		err = complain(&setup->complaint, ERR_IO, "%s: cannot be read: %s",
		               setup->file.text, strerror(errno));
	if (err == ERR_OK)
		err = setup_write(setup, copy, text.data, text.size - 1, 0644, false);
	if (err == ERR_OK)
		err = append_second(setup, copy.text);
	if (err == ERR_OK)
		err = node_config_load(copy.text, &parsed, &setup->complaint);
	buf_finish(&text);

	if (err == ERR_OK) {
		node_config_release(&parsed);
		err = adopt_copy(setup, copy.text);
	}
	unlink(copy.text);
	return err;
}
