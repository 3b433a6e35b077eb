/* The token's side of `craton spare create`: a folder with the settings of a spare token, made as a
 * node's is. No PIN is stored in it. */
#include "backend/token/softhsm_files.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/text/json_result.h"
#include "node/daemon/daemon.h"
#include "tools/setup/setup_private.h"
#include "common/token/choice.h"
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define NAME_SIZE_MAX 56 /* the limit in the cluster's record (node/admin/member/spare.c) */

/* The file beside a spare token's settings that has the path of the administrator's settings. */
#define NOTE_ADMIN "spare.admin"

struct path setup_find_spare_admin(const struct node_config *config)
{
	const struct setup setup = { .folder = path_parent(config->file) };
	return setup_read_note(&setup, NOTE_ADMIN);
}

static enum err check_name(struct setup *setup)
{
	const char *name = setup->options->name;
	if (setup_is_name(name) && strlen(name) <= NAME_SIZE_MAX)
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG,
	                "\"%.100s\" is not a valid name for a spare token; use 1 to %d letters, "
	                "digits, '-', '_' or '.', "
	                "beginning with neither '-' nor '.'",
	                name, NAME_SIZE_MAX);
}

/* Other options replace the settings of an unfinished run, but never those of a token that was
 * enrolled. */
static enum err examine_folder(struct setup *setup)
{
	setup->is_resumed = path_exists(setup_marker(setup, setup->command));
	enum err err = setup->is_resumed ? setup_begin(setup) : ERR_OK;
	if (err == ERR_OK && path_exists(setup->file))
		err = setup_read_settings(setup);
	if (err != ERR_OK)
		return err;
	if (setup->config.state_folder || path_exists(setup_marker(setup, "init")) ||
	    path_exists(setup_marker(setup, "join")))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s belongs to a node; choose another name or --dir",
		                setup->folder.text);
	const char *option = setup->config.file && !setup->is_resumed
	                             ? setup_compare_settings(setup)
	                             : NULL;
	if (option)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is set up already, with another %s; nothing was changed. Edit "
		                "%s, or choose another name",
		                setup->name, option, setup->file.text);
	return ERR_OK;
}

/* The authority refuses to sign with a token that has domain keys. */
static enum err check_authority_token(struct setup *setup)
{
	char text[AUTHORITY_URI_SIZE];
	struct path file = path_format("%s/authority.key", setup->options->authority);
	struct uri uri;
	bool is_same = !setup->is_softhsm && authority_read_uri(file.text, text) &&
	               uri_parse(text, URI_SYNTAX_KEY, &uri, NULL) == ERR_OK &&
	               !(uri_compare(&uri, &(struct uri_target){ .token = &setup->report.token }) &
	                 URI_KEY_SELECTORS);
	return is_same ? complain(&setup->complaint, ERR_CONFIG,
	                          "token %s fits the URI in %s, and the authority's token may not "
	                          "hold domain keys; name another "
	                          "with --token",
	                          setup_describe_token(setup).text, file.text)
	               : ERR_OK;
}

static enum err refuse_name(struct setup *setup)
{
	return complain(&setup->complaint, ERR_CONFIG,
	                "spare token %s exists already, and %s has no settings for that token; "
	                "nothing was changed. For "
	                "another token choose another name, or first run `craton spare remove %s`",
	                setup->name, setup->folder.text, setup->name);
}

static struct path format_serial(const CK_TOKEN_INFO *token)
{
	return path_format("%.*s",
	                   (int)token_text_size(token->serialNumber, sizeof token->serialNumber),
	                   token->serialNumber);
}

/* Returns true if the cluster has `token` on record under this name. `token` is all zero if the
 * command has not got far enough to read it. */
static bool is_recorded_token(const struct setup *setup, const CK_TOKEN_INFO *token)
{
	const char *recorded = setup->options->spare_serial;
	return recorded && (token->flags & CKF_TOKEN_INITIALIZED) &&
	       strcmp(format_serial(token).text, recorded) == 0;
}

/* Returns true if the failure of the examination counts against the recorded token. */
static bool is_fault_of_spare(const struct setup *setup)
{
	/* A worker that crashes or hangs reports no token. But it has used the settings of the
	 * recorded one, and a recovery with those would fail too. */
	if (setup->has_module_failed)
		return setup->options->spare_serial != nullptr;

	/* With --new-domain the failure may be a mistyped SO PIN. */
	return !setup->options->is_new_domain && is_recorded_token(setup, &setup->report.token);
}

/* A name that is on record is only for the same token, which has the present domain keys or gets
 * them beside former ones. */
static enum err check_record(struct setup *setup)
{
	if (!is_recorded_token(setup, &setup->report.token))
		return refuse_name(setup);
	if (setup->has_domain)
		return ERR_OK;

	return complain(&setup->complaint, ERR_CONFIG,
	                "spare token %s exists already, but has no domain keys, as after `cratond "
	                "extract`; run `craton spare remove %s`, and enrol another token",
	                setup->name, setup->name);
}

static enum err prepare_token(struct setup *setup)
{
	bool keeps_settings = setup->config.file && !setup_compare_settings(setup),
	     is_recorded = setup->options->spare_serial != NULL;
	if (is_recorded && !keeps_settings)
		return refuse_name(setup);
	enum err err = keeps_settings ? setup_adopt_settings(setup) : setup_choose_token(setup);
	if (err == ERR_OK && !keeps_settings)
		err = setup_check_settings(setup);
	if (err == ERR_OK && (!keeps_settings || setup->is_resumed))
		err = setup_create_softhsm(setup);
	else if (err == ERR_OK)
		err = setup_forbid_copying(setup);
	if (err == ERR_OK)
		err = setup_check_token(setup);
	if (err == ERR_OK)
		err = setup->has_domain ? setup_verify_spare(setup) : check_authority_token(setup);
	if (err == ERR_OK && is_recorded)
		err = check_record(setup);

	setup->is_unfit_spare = err != ERR_OK && is_fault_of_spare(setup);

	/* An interrupted run may have stored the keys without syncing them. */
	if (err == ERR_OK && setup->has_domain)
		err = softhsm_sync_folder(setup_find_softhsm_tokens(setup).text, &setup->complaint);
	if (err == ERR_OK)
		err = setup_begin(setup);
	if (err == ERR_OK && !keeps_settings)
		err = setup_write_settings(setup);
	if (err == ERR_OK)
		err = setup_write_note(setup, NOTE_ADMIN,
		                       path_absolute(setup->options->spare_admin).text);
	return err == ERR_OK ? setup_note_empty_token(setup) : err;
}

static enum err export_token(struct setup *setup)
{
	setup->config.token_pin = secret_copy(setup->pin);
	return setup->config.token_pin &&
	                       node_config_export(setup->variables, setup->variable_count)
	               ? ERR_OK
	               : complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
}

int setup_run_spare(const struct setup_options *options, struct so_pin_source *so_pin,
                    enum domain_level level, const struct setup_spare_steps *steps)
{
	static setup_step *const prepare[] = { check_name,
		                               setup_take_token_settings,
		                               setup_find_host,
		                               examine_folder,
		                               prepare_token,
		                               export_token,
		                               NULL };
	struct setup setup = { .options = options,
		               .so_pin = so_pin,
		               .level = level,
		               .is_spare = true,
		               .command = "create-spare",
		               .lock = -1 };
	enum err err = ERR_OK;
	for (setup_step *const *step = prepare; err == ERR_OK && *step; step++)
		err = (*step)(&setup);
	int status = exit_report(err, &setup.complaint);
	if (setup.is_unfit_spare)
		steps->withdraw_check(steps->context);

	bool is_unchanged = options->spare_serial && !options->is_record_outdated &&
	                    setup.is_enrolled;
	if (status == EX_OK && !is_unchanged)
		status = steps->enrol(steps->context, &setup.config, setup.level,
		                      setup.is_enrolled ? &setup.report.token : NULL);
	if (status == EX_OK)
		status = exit_report(setup_finish(&setup), &setup.complaint);
	if (status == EX_OK && is_unchanged)
		printf("Spare token %s is there already, and holds the domain keys; nothing %swas "
		       "changed.\n",
		       setup.name, setup.has_changed_softhsm ? "else " : "");
	else if (status == EX_OK)
		printf("Spare token %s holds the domain keys. Its settings, for --from of `cratond "
		       "domain enroll`, are in %s.\nIts PINs are stored nowhere: keep "
		       "them, apart from the token and the backups.\n",
		       setup.name, setup.file.text);
	json_put_text(json_result(), "name", setup.name);
	json_put_text(json_result(), "settings_file", setup.file.text);
	json_put_bool(json_result(), "changed", !is_unchanged || setup.has_changed_softhsm);
	if (status == EX_OK)
		status = steps->check(steps->context, &setup.config,
		                      format_serial(&setup.report.token).text);

	setup_release(&setup);
	return status;
}
