/* craton key create and rotate: they perform the steps of keys/version.h. */
#include "base/text/json_output.h"
#include "base/text/shell_word.h"
#include "cli/key/escrow.h"
#include "cli/key/kind.h"
#include "cli/key/require.h"
#include "cli/key/version_search.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct creation {
	const struct options *options;
	struct key_session session;
	const char *label;
	struct key_kind kind;        /* for a rotation, known after the first search */
	struct version_run run;
	struct escrow escrow;        /* with ESCROW_WANTED */
	struct key_id own_id;        /* identifies the version that this run has made last; size 0: none */
	bool are_members_checked, has_switched_on;
};

/* ---- steps */

static enum err make_escrowed(struct creation *creation, struct complaint *complaint)
{
	const struct key_session *session = &creation->session;
	CK_OBJECT_HANDLE key;
	CK_RV rv = key_kind_generate(session, &creation->kind, creation->label, &creation->own_id, &key);
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "an extractable %s key, which escrow needs, cannot be generated", creation->kind.name);
	enum err err = escrow_write_file(&creation->escrow, session, key, creation->label, &creation->own_id, complaint);
	if (err == ERR_OK)
		err = key_explain(key_kind_store(session, key), complaint, "the key cannot be stored");
	session->p11->C_DestroyObject(session->handle, key);
	return err;
}

static enum err make_version(struct creation *creation, uint32_t number, struct complaint *complaint)
{
	creation->own_id = version_id_create(number);
	if (creation->run.escrow == ESCROW_WANTED)
		return make_escrowed(creation, complaint);
	CK_RV rv = key_kind_generate(&creation->session, &creation->kind, creation->label, &creation->own_id, NULL);
	if (key_kind_is_post_quantum(&creation->kind) && (rv == CKR_MECHANISM_INVALID || rv == CKR_PARAMETER_SET_NOT_SUPPORTED))
		return complain(complaint, ERR_REFUSED, "the %s key cannot be generated: too few members have this algorithm (a cluster of several nodes needs two); "
		                KEY_POST_QUANTUM_REMEDY, creation->kind.name);
	if (rv != CKR_OK && creation->kind.type == CKK_EC_EDWARDS)
		return key_explain(rv, complaint, "the %s key cannot be generated (SoftHSM needs node_generated in cratond.conf)", creation->kind.name);
	return key_explain(rv, complaint, "the %s key cannot be generated", creation->kind.name);
}

/* The public half goes first: without its private half, no later run would know that it is unused. */
static CK_RV destroy_version(const struct key_session *session, const struct key_version *version)
{
	CK_RV rv = version->public_handle ? session->p11->C_DestroyObject(session->handle, version->public_handle) : CKR_OK;
	return rv == CKR_OK ? session->p11->C_DestroyObject(session->handle, version->handle) : rv;
}

static enum err change_version(const struct creation *creation, struct version_step step, struct complaint *complaint)
{
	const struct key_session *session = &creation->session;
	CK_RV rv = step.action == VERSION_DESTROY     ? destroy_version(session, step.version)
	           : step.action == VERSION_SWITCH_ON ? key_kind_switch_on(session, step.version)
	                                              : key_kind_switch_off(session, step.version);
	if (rv == CKR_OBJECT_HANDLE_INVALID) /* another run was faster */
		return ERR_OK;
	return key_explain(rv, complaint, "the work on version %" PRIu32 " of \"%s\" is unfinished, and the same command completes it", step.version->number,
	                   creation->label);
}

static struct admin *choose_identity(struct creation *creation)
{
	struct module_settings *settings = &creation->session.settings;
	return settings->administrator.config.file ? &settings->administrator : &settings->client;
}

static enum err check_members(struct creation *creation, struct complaint *complaint)
{
	if (!creation->options->require || creation->are_members_checked)
		return ERR_OK;
	creation->are_members_checked = true;
	return require_all_members(choose_identity(creation), creation->kind.example, complaint);
}

static enum err perform_step(struct creation *creation, struct version_step step, struct complaint *complaint)
{
	enum err err = step.action == VERSION_DESTROY ? ERR_OK : check_members(creation, complaint);
	if (err != ERR_OK)
		return err;
	creation->has_switched_on |= step.action == VERSION_SWITCH_ON;
	return step.action == VERSION_MAKE ? make_version(creation, step.goal, complaint) : change_version(creation, step, complaint);
}

/* ---- the result */

static void print_json(const struct creation *creation, const struct key_version *version, const char *uri, const struct escrow_file *file)
{
	json_t *document = json_object();
	json_put_unsigned(document, "slot", creation->session.slot);
	json_put_text(document, "label", creation->label);
	json_put_text(document, "type", creation->kind.name);
	json_put_unsigned(document, "version", version->number);
	json_put_text(document, "id", key_id_format(&version->id).text);
	json_put_text(document, "uri", uri);
	json_put(document, "escrow", file ? json_from_text(file->path) : json_null());
	json_print(document);
}

static void print_text(const struct creation *creation, const struct key_version *version, const char *uri, const struct escrow_file *file)
{
	if (creation->run.is_rotation)
		printf("\"%s\" has the new version %" PRIu32 ", id %s\nEarlier versions go on decrypting. `craton key rewrap %s FILE...` moves files to the new one.\n",
		       creation->label, version->number, key_id_format(&version->id).text, shell_word_quote(creation->label).text);
	else
		printf("created the %s key \"%s\" in slot %lu, id %s\n%s\n", creation->kind.name, creation->label, creation->session.slot,
		       key_id_format(&version->id).text, uri);
	if (file)
		printf("Keep the escrow file outside the cluster. With the private key, this prints the key's bytes:\n"
		       "    openssl pkeyutl -decrypt -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:%s -inkey PRIVATE.pem -in %s\n",
		       file->hash, shell_word_quote(file->path).text);
}

/* A master key's URI has no id, and so stays valid after a rotation. */
static enum err print_result(struct creation *creation, const struct key_version *version, struct complaint *complaint)
{
	struct escrow_file file;
	bool has_file = creation->run.escrow == ESCROW_WANTED && escrow_find_file(&creation->escrow, creation->label, &version->id, &file);
	char *uri = key_name_format_uri(creation->session.slot_label, creation->label, strlen(creation->label), version->id.bytes,
	                                version->type == CKK_AES ? 0 : version->id.size, key_kind_is_pair(&creation->kind) ? CKO_PRIVATE_KEY : CKO_SECRET_KEY);
	if (!uri)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	(creation->options->json ? print_json : print_text)(creation, version, uri, has_file ? &file : NULL);
	free(uri);
	if (key_kind_is_post_quantum(&creation->kind) && !creation->are_members_checked)
		require_warn_of_members(choose_identity(creation), creation->kind.example);
	return ERR_OK;
}

static enum err report_end(struct creation *creation, struct version_step step, struct complaint *complaint)
{
	switch (step.action) {
	case VERSION_DONE:
		return print_result(creation, step.version, complaint);
	case VERSION_LABEL_TAKEN:
		if (creation->has_switched_on)
			return complain(complaint, ERR_REFUSED, "slot %lu already has a key \"%s\": another command had begun it, and it is complete now; see `craton key show %s`",
			                creation->session.slot, creation->label, shell_word_quote(creation->label).text);
		return complain(complaint, ERR_REFUSED, "slot %lu already has a key \"%s\"; choose another label, or see `craton key %s %s`", creation->session.slot,
		                creation->label, step.version && step.version->type == CKK_AES ? "rotate" : "show", shell_word_quote(creation->label).text);
	case VERSION_NEEDS_ESCROW:
		return complain(complaint, ERR_REFUSED, "\"%s\" is in escrow, and the new version would not be; add --escrow PUBLIC.pem, or end the escrow with --escrow none",
		                creation->label);
	case VERSION_EXHAUSTED:
		return complain(complaint, ERR_REFUSED, "\"%s\" has the highest version that there can be; create a key with another label", creation->label);
	default:
		return version_explain_missing(&creation->session, creation->label, complaint);
	}
}

/* ---- the run */

/* An own version that is gone has lost against another run's, so its escrow file opens nothing. */
static void annotate_versions(struct creation *creation, struct key_versions *versions)
{
	bool wants_escrow = creation->run.escrow == ESCROW_WANTED, has_own = false;
	const struct key_version *highest = NULL;
	for (size_t i = 0; i < versions->count; i++) {
		struct key_version *version = &versions->list[i];
		version->is_own = creation->own_id.size && key_id_equal(&version->id, &creation->own_id);
		version->has_escrow_file = wants_escrow && escrow_find_file(&creation->escrow, creation->label, &version->id, &(struct escrow_file){ .hash = NULL });
		has_own |= version->is_own;
		highest = !highest || version->number > highest->number ? version : highest;
	}
	if (wants_escrow && creation->own_id.size && !has_own)
		escrow_remove_file(&creation->escrow, creation->label, &creation->own_id);
	if (creation->run.is_rotation && highest)
		creation->kind = key_kind_continue(highest);
}

static enum err run_steps(struct creation *creation, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (bool has_ended = false; err == ERR_OK && !has_ended;) {
		struct key_versions versions;
		err = version_search(&creation->session, creation->label, creation->run.is_rotation ? VERSIONS_OF_MASTER : VERSIONS_OF_ANY_TYPE, &versions, complaint);
		if (err == ERR_OK && creation->run.is_rotation)
			err = version_check_origin(&versions, creation->label, complaint);
		if (err == ERR_OK) {
			annotate_versions(creation, &versions);
			struct version_step step = version_next(&creation->run, &versions);
			creation->run.goal = step.goal;
			has_ended = step.action >= VERSION_DONE;
			err = has_ended ? report_end(creation, step, complaint) : perform_step(creation, step, complaint);
		}
		free(versions.list);
	}
	return err;
}

static enum err read_options(struct creation *creation, struct complaint *complaint)
{
	const struct options *options = creation->options;
	creation->run.escrow = !options->escrow ? ESCROW_UNSAID : strcmp(options->escrow, "none") == 0 ? ESCROW_DROPPED : ESCROW_WANTED;
	if (key_kind_find(options->type ? options->type : KEY_KIND_DEFAULT, &creation->kind, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (options->require && strcmp(options->require, "all") != 0)
		return complain(complaint, ERR_CONFIG, "--require %s: the only value is all", options->require);
	if (creation->run.escrow != ESCROW_WANTED)
		return options->folder ? complain(complaint, ERR_CONFIG, "--folder is the place of the escrow file; add --escrow PUBLIC.pem") : ERR_OK;
	if (key_kind_is_pair(&creation->kind))
		return complain(complaint, ERR_CONFIG, "--escrow is for AES and HMAC keys; to keep a copy of a pair, make it with OpenSSL and use `craton key import`");
	return escrow_open(options->escrow, options->folder, &creation->escrow, complaint);
}

static int finish_command(struct creation *creation, enum err err, struct complaint *complaint)
{
	if (err == ERR_OK)
		err = run_steps(creation, complaint);
	key_session_close(&creation->session);
	return err == ERR_OK ? COMMAND_OK : command_failed(complaint);
}

COMMAND(key_create_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct creation creation = { .options = options, .label = options->operand };
	enum err err = key_label_check(creation.label, &complaint);
	if (err == ERR_OK)
		err = read_options(&creation, &complaint);
	if (err == ERR_OK)
		err = key_session_open(options, options->slot, &creation.session, &complaint);
	return finish_command(&creation, err, &complaint);
}

COMMAND(key_rotate_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct name_part label;
	struct creation creation = { .options = options, .label = label.data, .run.is_rotation = true };
	enum err err = read_options(&creation, &complaint);
	if (err == ERR_OK)
		err = version_open_named(options, options->operand, &creation.session, &label, &complaint);
	return finish_command(&creation, err, &complaint);
}
