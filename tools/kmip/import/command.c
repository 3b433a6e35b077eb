/* The options of `craton-kmip import`, the loop over the objects, and the report. */
#include "tools/kmip/import/command.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/progress.h"
#include "common/base/text/json_result.h"
#include "common/base/text/quantity.h"
#include "tools/kmip/command_session.h"
#include "tools/kmip/import/copy.h"
#include "tools/kmip/import/inventory.h"
#include "tools/kmip/import/revival.h"
#include "tools/kmip/import/source.h"
#include <inttypes.h>
#include <string.h>

#define SOURCE_PORT 5696
#define DEFAULT_TIMEOUT "30s"
#define PASSWORD_SIZE_MAX 4096

struct kmip_import {
	const struct options *options;
	struct complaint *complaint;

	struct kmip_source source;
	char address[ADDRESS_TEXT_SIZE];
	struct secret *password;
	struct kmip_remote remote;

	struct command_session command;
	struct service_client client;
	struct kmip_inventory inventory;
	struct kmip_revivals revivals;

	/* The value of --count. */
	uint64_t expected_count;

	/* The number of objects that have been handled, in all and by outcome. */
	size_t handled, counts[COPY_OUTCOME_COUNT];

	struct progress progress;
	struct progress_lines progress_lines;
};

static const char *const outcome_names[COPY_OUTCOME_COUNT] = {
	[COPY_CREATED] = "created",     [COPY_PRESENT] = "present",
	[COPY_DESTROYED] = "destroyed", [COPY_INCOMPLETE] = "incomplete",
	[COPY_CONFLICT] = "conflict",   [COPY_FAILED] = "failed",
	[COPY_SKIPPED] = "skipped",
};

/* ---- options */

static const char *find_missing_option(const struct options *options)
{
	const struct kmip_import_options *own = &options->import;

	if (!own->from)
		return "--from must name the other server";
	if (!options->certificate || !own->key)
		return "--certificate and --key must name a client of the other server";
	if (!own->authority && !options->fingerprint)
		return "the other server must be verified, with --authority or --fingerprint";
	if (own->password_file && !own->username)
		return "--password-file needs --username";
	if (own->server_name && !*own->server_name)
		return "--server-name needs a name";
	if (own->count && options->operand)
		return "--count applies to all objects, and cannot be given with identifiers";

	return NULL;
}

/* Returns the text for the first invalid value, or NULL. */
static const char *parse_values(struct kmip_import *import)
{
	const struct kmip_import_options *own = &import->options->import;
	struct kmip_source *source = &import->source;

	if (address_parse_given(&source->address, own->from, SOURCE_PORT, NULL) != ERR_OK ||
	    source->address.is_unix)
		return "--from takes HOST or HOST:PORT";

	const char *fingerprint = import->options->fingerprint;
	if (fingerprint && (fingerprint_parse(fingerprint, &source->fingerprint, NULL) != ERR_OK ||
	                    source->fingerprint.count != FINGERPRINT_DIGITS_MAX))
		return "--fingerprint takes the SHA-256 of a certificate, as 64 hex digits";

	if (own->count && !quantity_parse(QUANTITY_COUNT, own->count, &import->expected_count))
		return "--count takes a number";

	uint64_t timeout_ms = 0;
	if (!quantity_parse(QUANTITY_DURATION, own->timeout ? own->timeout : DEFAULT_TIMEOUT,
	                    &timeout_ms) ||
	    !timeout_ms)
		return "--timeout takes a duration, such as 30s or 5m";
	source->timeout_ms = (int64_t)timeout_ms;

	return NULL;
}

static enum err read_options(struct kmip_import *import)
{
	const char *mistake = find_missing_option(import->options);
	if (!mistake)
		mistake = parse_values(import);
	if (mistake)
		return complain(import->complaint, ERR_USAGE,
		                "import: %s; see `craton-kmip import --help`", mistake);

	const struct kmip_import_options *own = &import->options->import;
	struct kmip_source *source = &import->source;
	source->certificate_file = import->options->certificate;
	source->key_file = own->key;
	source->passphrase_file = own->passphrase_file;
	source->authority_file = own->authority;
	source->name = own->server_name ? own->server_name : source->address.host;
	source->allows_old_tls = own->old_tls;
	address_text(&source->address, import->address);

	if (!own->password_file)
		return ERR_OK;

	return secret_text_load(own->password_file, NULL, NULL, 1, PASSWORD_SIZE_MAX,
	                        &import->password, import->complaint);
}

/* A closed key can never be read again, so the operator must confirm that setting. */
static enum err confirm_closedness(struct kmip_import *import, const struct kmip_settings *settings)
{
	const struct options *options = import->options;
	const char *setting = settings->closes_keys ? "closed" : "readable";

	if (options->keys && strcmp(options->keys, setting) != 0)
		return complain(import->complaint, ERR_USAGE,
		                "--keys only confirms the setting, and %s has `keys = %s`",
		                options->conf, setting);

	if (settings->closes_keys && !options->keys)
		return complain(import->complaint, ERR_REFUSED,
		                "%s has `keys = closed`, so no client could ever fetch the "
		                "imported keys; set `keys = readable`, or add `--keys closed` if "
		                "the clients never call Get",
		                options->conf);

	return ERR_OK;
}

/* ---- the list */

static enum err list_objects(struct kmip_import *import)
{
	struct kmip_inventory *inventory = &import->inventory;
	if (!import->options->operand)
		return kmip_inventory_take(inventory, &import->remote);

	for (char *const *id = import->options->operands; *id; id++)
		if (!kmip_inventory_add(inventory->ids, (struct bytes){ *id, strlen(*id) }))
			return complain(&import->remote.failure, ERR_NO_MEMORY, "out of memory");
	inventory->is_complete = true;

	return ERR_OK;
}

static enum err open_source(struct kmip_import *import)
{
	import->remote = (struct kmip_remote){ kmip_source_exchange, &import->source,
		                               .username = import->options->import.username,
		                               .password = import->password };

	enum err err = remote_negotiate(&import->remote);
	if (err == ERR_OK)
		err = list_objects(import);
	if (err != ERR_OK)
		return complain(import->complaint, err, "%s: %s", import->address,
		                import->remote.failure.text);

	size_t count = json_object_size(import->inventory.ids);
	if (import->options->import.count)
		import->inventory.is_complete = count == import->expected_count;

	return ERR_OK;
}

/* ---- the report */

static void print_line(struct kmip_import *import, const char *word, const struct kmip_copy *copy,
                       const char *text)
{
	progress_end(&import->progress);

	printf("%-10s  %s", word, copy->id);
	if (*copy->name.text)
		printf(" \"%s\"", copy->name.text);
	printf("%s%s\n", *text ? ": " : "", text);
	fflush(stdout);
}

static void print_copy(struct kmip_import *import, const struct kmip_copy *copy)
{
	if (*copy->reason.text)
		print_line(import, outcome_names[copy->outcome], copy, copy->reason.text);
	else if (copy->outcome == COPY_CREATED && import->options->import.dry_run)
		print_line(import, "to create", copy, "");

	const char *word = copy->outcome == COPY_INCOMPLETE ? "incomplete" : "adapted";
	for (size_t i = 0; i < json_array_size(copy->notes); i++)
		print_line(import, word, copy, json_string_value(json_array_get(copy->notes, i)));
}

static json_t *make_text_or_null(const char *text)
{
	return *text ? json_from_text(text) : json_null();
}

static void put_copy(const struct kmip_copy *copy, bool was_destroyed)
{
	json_t *entry = json_append(json_result_list("objects"), json_object());
	json_put_text(entry, "unique_id", copy->id);
	json_put(entry, "name", make_text_or_null(copy->name.text));
	json_put_text(entry, "outcome", outcome_names[copy->outcome]);
	json_put(entry, "reason", make_text_or_null(copy->reason.text));
	json_put(entry, "notes", json_incref(copy->notes));
	json_put_bool(entry, "was_destroyed", was_destroyed);
}

static void show_progress(struct kmip_import *import)
{
	char text[80];
	snprintf(text, sizeof text, "fetched %zu of %zu objects", import->handled,
	         json_object_size(import->inventory.ids));

	if (import->progress.is_terminal)
		progress_show(&import->progress, "%s", text);
	else if (progress_take_line(&import->progress_lines, text))
		fprintf(stderr, "%s\n", text);
}

static void print_summary(const struct kmip_import *import)
{
	bool is_dry_run = import->options->import.dry_run;

	printf("objects of %s", import->address);
	if (*import->client.group)
		printf(" for the group \"%s\"", import->client.group);

	printf(": %zu %s", import->counts[COPY_CREATED], is_dry_run ? "to create" : "created");
	for (size_t i = COPY_PRESENT; i < COPY_OUTCOME_COUNT; i++)
		if (import->counts[i])
			printf(", %zu %s%s", import->counts[i], i == COPY_CONFLICT ? "in " : "",
			       outcome_names[i]);
	printf("\n");

	if (import->command.library.closes_keys)
		printf("The keys are closed: clients can use them here, but never fetch them.\n");
	fflush(stdout);
}

static void put_summary(const struct kmip_import *import, bool is_complete)
{
	json_t *result = json_result();
	json_result_list("objects");

	json_put_text(result, "from", import->address);
	json_put(result, "kmip_version", json_sprintf("1.%d", import->remote.minor));
	json_put(result, "group", make_text_or_null(import->client.group));
	json_put_bool(result, "dry_run", import->options->import.dry_run);
	json_put_bool(result, "closed", import->command.library.closes_keys);
	json_put_bool(result, "complete", is_complete);

	json_put_unsigned(result, "listed", json_object_size(import->inventory.ids));
	for (size_t i = 0; i < COPY_OUTCOME_COUNT; i++)
		json_put_unsigned(result, outcome_names[i], import->counts[i]);
}

static enum err judge_import(const struct kmip_import *import)
{
	size_t count = json_object_size(import->inventory.ids);
	if (import->handled < count)
		return complain(import->complaint, ERR_CLOSED,
		                "the import has stopped at object %zu of %zu; remove the cause, "
		                "and repeat the command",
		                import->handled, count);

	if (!import->inventory.is_complete && import->options->import.count)
		return complain(import->complaint, ERR_REFUSED,
		                "%s lists %zu objects, but --count is %" PRIu64
		                "; give the identifiers of missing ones as arguments",
		                import->address, count, import->expected_count);

	if (!import->inventory.is_complete)
		return complain(import->complaint, ERR_REFUSED,
		                "%s lists %zu objects, but may have more: its list cannot be read "
		                "to the end, or was changing. Count them on that server, and give "
		                "the number with --count, or their identifiers as arguments",
		                import->address, count);

	if (!count && !import->options->import.count)
		return complain(
			import->complaint, ERR_NOT_FOUND,
			"%s lists no object for this client; most servers show a client only "
			"its own, so check --certificate, or confirm it with --count 0",
			import->address);

	size_t troubled = 0;
	for (size_t i = COPY_INCOMPLETE; i < COPY_OUTCOME_COUNT; i++)
		troubled += import->counts[i];
	if (troubled)
		return complain(import->complaint, ERR_REFUSED,
		                "%zu of the %zu objects are missing or different in the slot; see "
		                "the lines above, and keep the other server",
		                troubled, count);

	return ERR_OK;
}

/* ---- the copies */

static void renew_deadline(void *command)
{
	command_session_renew(command);
}

/* Returns false if no further object can be copied. */
static bool handle_object(struct kmip_import *import, struct kmip_copier *copier, const char *id,
                          bool is_valid)
{
	struct kmip_copy copy = { id, json_array(), .outcome = COPY_FAILED };
	bool can_continue = true;
	bool was_destroyed = json_object_get(import->revivals.ids, id);

	if (was_destroyed && import->revivals.are_skipped) {
		copy.outcome = COPY_SKIPPED;
		complaint_set(&copy.reason, "it was destroyed in the slot");
	} else if (is_valid) {
		can_continue = kmip_copy_object(copier, &copy);
	} else {
		complaint_set(&copy.reason, "an identifier has 1 to 255 bytes here, and no NUL");
	}

	import->handled++;
	import->counts[copy.outcome]++;
	print_copy(import, &copy);
	if (json_result_is_wanted())
		put_copy(&copy, was_destroyed);

	json_decref(copy.notes);
	show_progress(import);

	return can_continue;
}

static void handle_objects(struct kmip_import *import, struct kmip_copier *copier)
{
	json_t *ids = import->inventory.ids;
	copier->planned_names = json_object();
	progress_begin(&import->progress);

	for (void *each = json_object_iter(ids); each; each = json_object_iter_next(ids, each))
		if (!handle_object(import, copier, json_object_iter_key(each),
		                   json_is_true(json_object_iter_value(each))))
			break;

	progress_end(&import->progress);
	json_decref(copier->planned_names);
}

static enum err copy_objects(struct kmip_import *import)
{
	struct kmip_copier copier = {
		.source = &import->remote,
		.session = import->command.session,
		.before_request = renew_deadline,
		.context = &import->command,
		.is_dry_run = import->options->import.dry_run,
	};
	service_session_set_client(copier.session, &import->client);

	enum err err = kmip_revivals_find(&copier, import->options, import->inventory.ids,
	                                  &import->revivals, import->complaint);
	if (err != ERR_OK)
		return err;

	handle_objects(import, &copier);
	err = judge_import(import);
	print_summary(import);
	put_summary(import, err == ERR_OK);

	/* A script needs the report most when something is missing. */
	if (err != ERR_OK)
		json_result_print();

	return err;
}

static enum err run_import(struct kmip_import *import, struct kmip_settings *settings)
{
	enum err err = read_options(import);
	if (err == ERR_OK)
		err = kmip_settings_load(import->options->conf, settings, import->complaint);
	if (err == ERR_OK)
		err = confirm_closedness(import, settings);
	if (err == ERR_OK)
		err = command_session_choose_group(import->options, settings, &import->client,
		                                   import->complaint);
	if (err == ERR_OK)
		err = kmip_source_prepare(&import->source, import->complaint);
	if (err != ERR_OK)
		return err;

	err = command_session_open(settings, &import->command, import->complaint);
	if (err == ERR_OK)
		err = open_source(import);
	if (err == ERR_OK)
		err = copy_objects(import);
	command_session_close(&import->command);

	return err;
}

enum err kmip_import_run(const struct options *options, struct kmip_settings *settings,
                         struct complaint *complaint)
{
	struct kmip_import import = { options, complaint, .inventory.ids = json_object(),
		                      .revivals.ids = json_object() };
	enum err err = run_import(&import, settings);

	json_decref(import.inventory.ids);
	json_decref(import.revivals.ids);
	remote_finish(&import.remote);
	kmip_source_finish(&import.source);
	secret_destroy(import.password);

	return err;
}
