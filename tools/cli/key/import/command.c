/* craton key import: from a file, or with --from-module from another token. */
#include "tools/cli/key/import/from_token.h"
#include "common/pki/key_name.h"
#include "tools/cli/print.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

struct import_command {
	const struct options *options;
	struct import import;
	struct key_file file, extra; /* FILE and --certificate */
	struct token_import token;
	struct key_session session;
	char label[KEY_LABEL_SIZE_MAX + 1];
	struct key_id id; /* its size is that of --id */
};

/* ---- the name */

static enum err parse_name(struct import_command *command, struct complaint *complaint)
{
	const struct options *options = command->options;
	struct placement_request *name = &command->import.name;
	name->is_label_given = options->label != NULL;
	name->is_id_given = options->id != NULL;
	name->label = (struct bytes){ options->label, options->label ? strlen(options->label) : 0 };
	const char *digits = options->id && strncasecmp(options->id, "0x", 2) == 0 ? options->id + 2
	                                                                           : options->id;
	if (digits && (!*digits ||
	               !OPENSSL_hexstr2buf_ex(command->id.bytes, sizeof command->id.bytes,
	                                      &command->id.size, digits, ':') ||
	               !command->id.size))
		return complain(complaint, ERR_CONFIG,
		                "--id %s: give 1 to %d bytes as pairs of hex digits, such as 01",
		                options->id, KEY_ID_SIZE_MAX);
	name->id = (struct bytes){ command->id.bytes, command->id.size };
	return options->label ? key_label_check(options->label, complaint) : ERR_OK;
}

/* The key's name in a PKCS #12 file, or else the file's name without its extension. */
static enum err choose_label(struct import_command *command, struct complaint *complaint)
{
	const struct key_file *file = &command->file;
	const char *slash = strrchr(file->path, '/'), *base = slash ? slash + 1 : file->path,
		   *dot = strrchr(base, '.');
	bool is_pipe = strcmp(file->path, "-") == 0 ||
	               strncmp(file->path, "/dev/fd/", strlen("/dev/fd/")) == 0 ||
	               strcmp(file->path, "/dev/stdin") == 0;
	if (*file->alias)
		snprintf(command->label, sizeof command->label, "%s", file->alias);
	else if (is_pipe && command->import.name.has_key)
		return complain(complaint, ERR_CONFIG,
		                "a key from a pipe has no name; give one with --label");
	else
		snprintf(command->label, sizeof command->label, "%.*s",
		         (int)(dot && dot > base ? (size_t)(dot - base) : strlen(base)), base);
	command->import.name.label = (struct bytes){ command->label, strlen(command->label) };
	if (key_label_check(command->label, NULL) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: \"%s\" cannot be a label; give one with --label", file->path,
		                command->label);
	return ERR_OK;
}

static void choose_id(struct import_command *command)
{
	struct import *import = &command->import;
	if (import->name.is_id_given || !import->public_key.count)
		return;
	key_parts_choose_id(&import->public_key, command->id.bytes);
	import->name.id = (struct bytes){ command->id.bytes, KEY_DEFAULT_ID_SIZE };
}

/* ---- the sources */

static enum err report_misfit(const struct key_file *file, struct complaint *complaint)
{
	X509 *leaf = chain_find_leaf(file);
	return complain(complaint, ERR_CONFIG,
	                "%s: the certificate of %s is for another key; give the key's own "
	                "certificate, or none",
	                file->path,
	                import_format_subject(leaf ? leaf : file->certificates[0]).text);
}

static enum err select_chain(struct import_command *command, const struct key_file *file,
                             struct complaint *complaint)
{
	struct import *import = &command->import;
	chain_select(&import->public_key, file, &command->extra, &import->chain);
	if (!command->extra.path)
		return ERR_OK;
	if (!command->extra.certificate_count)
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no certificate; --certificate names the file with the "
		                "key's certificate",
		                command->extra.path);
	return chain_fits_file(&import->chain, &command->extra)
	               ? ERR_OK
	               : report_misfit(&command->extra, complaint);
}

/* The steps that need the public key. */
static enum err complete_file(struct import_command *command, struct complaint *complaint)
{
	struct import *import = &command->import;
	import->mark = key_parts_mark(&import->public_key);
	enum err err = select_chain(command, &command->file, complaint);
	if (err == ERR_OK && command->file.certificate_count && !import->chain.count)
		err = report_misfit(&command->file, complaint);
	if (err == ERR_OK && !import->name.is_label_given)
		err = choose_label(command, complaint);
	choose_id(command);
	return err;
}

static enum err prepare_key(struct import_command *command, struct complaint *complaint)
{
	struct import *import = &command->import;
	struct key_file *file = &command->file;
	import->name.has_key = true;
	if (!file->key)
		return key_parts_describe_value(&file->value, &import->key, &import->secrets,
		                                complaint);
	enum err err = key_parts_describe_private(file->key, file->path, &import->key,
	                                          &import->secrets, complaint);
	if (err == ERR_OK)
		err = key_parts_describe_public(file->key, file->path, &import->public_key,
		                                complaint);
	return err == ERR_OK ? complete_file(command, complaint) : err;
}

static enum err prepare_certificate(struct import_command *command, struct complaint *complaint)
{
	const struct key_file *file = &command->file;
	X509 *leaf = chain_find_leaf(file);
	if (key_file_has_key(&command->extra))
		return complain(complaint, ERR_CONFIG,
		                "%s: holds no private key, but %s does; exchange the two files",
		                file->path, command->extra.path);
	if (!leaf)
		return complain(complaint, ERR_CONFIG,
		                "%s: holds certificates of several keys, and no private key; keep "
		                "one key's chain in it",
		                file->path);
	enum err err = key_parts_describe_certificate(leaf, file->path, &command->import.public_key,
	                                              complaint);
	return err == ERR_OK ? complete_file(command, complaint) : err;
}

/* The slot computes a secret key's check value, and the public key where this host's OpenSSL lacks
 * the algorithm. */
static enum err fetch_public_part(struct import_command *command, struct complaint *complaint)
{
	struct import *import = &command->import;
	struct attribute_list trial = { 0 };
	CK_OBJECT_HANDLE key = 0;
	enum err err = import_explain_key(import, import_try_key(import, &command->session, &key),
	                                  complaint);
	if (err == ERR_OK)
		err = key_explain(neighbours_read_object(&command->session, key, &trial), complaint,
		                  "%s: the imported key cannot be read", import->source);
	import->mark = neighbours_mark_key(&trial);
	if (err == ERR_OK && command->file.value.set &&
	    key_parts_describe_object(&trial, import->source, &import->public_key, NULL) != ERR_OK)
		err = complain(complaint, ERR_REFUSED,
		               "%s: neither the slot nor this host's OpenSSL can compute the "
		               "public key of this %s key; run the command on "
		               "a host with OpenSSL 3.5 or later, such as Debian 13",
		               import->source, command->file.value.set->name);
	attribute_list_finish(&trial);
	return err == ERR_OK && command->file.value.set ? complete_file(command, complaint) : err;
}

/* Its default id is that of a first version, as with `craton key create`. */
static enum err prepare_secret(struct import_command *command, struct complaint *complaint)
{
	struct import *import = &command->import;
	import->name.has_key = true;
	if (!import->name.is_id_given)
		import->name.id = (struct bytes){
			memcpy(command->id.bytes, version_id_create(1).bytes, VERSION_ID_SIZE),
			VERSION_ID_SIZE
		};
	enum err err = import->name.is_label_given ? ERR_OK : choose_label(command, complaint);
	return err == ERR_OK ? import_read_secret(import, command->options, complaint) : err;
}

/* ---- the result */

static void print_json(const struct import_command *command, const char *label)
{
	const struct import *import = &command->import;
	json_t *result = json_object();
	char *uri = uri_format(command->session.slot_label, import->label.data, import->label.size,
	                       import->id.data, import->id.size, KEY_CLASS_ANY);
	json_put_unsigned(result, "slot", command->session.slot);
	json_put_text(result, "label", label);
	json_put(result, "id", json_from_bytes(import->id.data, import->id.size));
	json_put(result, "uri", uri ? json_from_text(uri) : NULL);
	json_t *objects = json_put(result, "objects", json_array());
	for (const struct import_step *step = import->steps;
	     step < import->steps + import->step_count; step++) {
		json_t *object = json_append(objects, json_object());
		json_put_text(object, "object", step->object);
		json_put_text(object, "outcome", step->outcome);
		if (step->certificate)
			json_put_text(object, "subject",
			              import_format_subject(step->certificate).text);
	}
	if (command->token.move.key)
		json_put(result, "remarks", move_report_list_remarks(command->token.move.key));
	json_put(result, "changes", json_incref(import->changes));
	json_put(result, "notes", json_incref(import->notes));
	json_print(result);
	free(uri);
}

static void print_text(const struct import_command *command, const char *label)
{
	const struct import *import = &command->import;
	printf("the key \"%s\" is in slot %lu%s", label, command->session.slot,
	       import->id.size ? ", id " : "");
	for (size_t i = 0; i < import->id.size; i++)
		printf("%02x", ((const uint8_t *)import->id.data)[i]);
	printf("\n");
	for (const struct import_step *step = import->steps;
	     step < import->steps + import->step_count; step++) {
		if (step->certificate)
			printf("  %-11s  %-8s  %s\n", step->object, step->outcome,
			       import_format_subject(step->certificate).text);
		else
			printf("  %-11s  %s\n", step->object, step->outcome);
	}
	import_print_sentences(stdout, "", import->changes);
}

static void note_left_out(struct import *import, const struct key_file *file)
{
	for (size_t i = 0; i < file->other_count && i < KEY_FILE_OTHERS_MAX; i++)
		import_say(import->notes, "%s: left out: %s", file->path, file->others[i]);
	if (file->other_count > KEY_FILE_OTHERS_MAX)
		import_say(import->notes, "%s: left out: %zu more parts", file->path,
		           file->other_count - KEY_FILE_OTHERS_MAX);
}

static void print_result(struct import_command *command)
{
	struct import *import = &command->import;
	char label[KEY_NAME_SIZE_MAX + 1];
	struct key_id id = { .size = import->id.size == VERSION_ID_SIZE ? VERSION_ID_SIZE : 0 };
	if (id.size)
		memcpy(id.bytes, import->id.data, id.size);
	const char *text = import->label.size ? import->label.data : "";
	snprintf(label, sizeof label, "%.*s",
	         (int)version_label_measure_name(text, import->label.size, &id), text);
	if (key_file_has_key(&command->extra) &&
	    !(command->extra.key && command->file.key &&
	      EVP_PKEY_eq(command->extra.key, command->file.key) == 1))
		key_file_note(&command->extra, "a private key");
	note_left_out(import, &command->file);
	note_left_out(import, &command->extra);
	if (import->chain.left_out && (!command->options->from_module || command->extra.path))
		import_say(import->notes,
		           "certificates that are not in the key's chain were left out: %zu",
		           import->chain.left_out);
	(command->options->json ? print_json : print_text)(command, label);
}

/* ---- the command */

static enum err prepare_files(struct import_command *command, struct complaint *complaint)
{
	const struct options *options = command->options;
	enum err err = options->from_module ? ERR_OK : key_file_read(&command->file, complaint);
	if (err == ERR_OK && options->certificate)
		err = key_file_read(&command->extra, complaint);
	if (err == ERR_OK && !options->from_module)
		err = key_file_has_key(&command->file) ? prepare_key(command, complaint)
		                                       : prepare_certificate(command, complaint);
	return err;
}

static enum err store_file(struct import_command *command, struct complaint *complaint)
{
	struct import *import = &command->import;
	enum err err = ERR_OK;

	if (command->file.value.set || command->options->type)
		err = fetch_public_part(command, complaint);
	if (err == ERR_OK)
		err = key_session_require_current(&command->session, complaint);
	if (err == ERR_OK && command->options->type)
		err = import_place_version(import, &command->session, &command->id, complaint);
	return err == ERR_OK ? import_store(import, &command->session, complaint) : err;
}

static enum err move_key(struct import_command *command, struct complaint *complaint)
{
	struct token_import *token = &command->token;
	enum err err = token_import_select(token, command->options, &command->session,
	                                   &command->import, complaint);
	if (err == ERR_OK)
		err = select_chain(command, &token->certificates, complaint);
	if (err != ERR_OK) {
		move_report_add_remarks(&token->move, REMARKS_OF_EXPOSURE, command->import.notes);
		return err;
	}

	if (command->options->dry_run)
		return import_run_move(&token->move, command->options, complaint);
	return token_import_store(token, &command->import, complaint);
}

/* A file is checked before the PIN is asked for. */
static enum err run_import(struct import_command *command, struct complaint *complaint)
{
	const struct options *options = command->options;
	enum err err = options->type ? prepare_secret(command, complaint)
	                             : prepare_files(command, complaint);
	if (err != ERR_OK)
		return err;
	err = key_session_open(options, NULL, &command->session, complaint);
	if (err == ERR_OK)
		err = options->from_module ? move_key(command, complaint)
		                           : store_file(command, complaint);
	if (err == ERR_OK && !options->dry_run)
		print_result(command);
	else
		import_print_sentences(stderr, "craton: ", command->import.changes);
	import_print_sentences(stderr, "craton: ", command->import.notes);
	key_session_close(&command->session);
	return err;
}

/* Returns NULL if the options fit each other. */
static const char *find_misuse(const struct options *options)
{
	bool needs_module = options->from_token || options->from_pin_file || options->from_config ||
	                    options->from_init_arguments || options->all || options->dry_run;

	if (!options->operand && !options->all)
		return "key import: missing argument: FILE; with --from-module, name a key or give "
		       "--all";
	if (options->type ? options->certificate || options->from_module
	                  : options->format || options->mechanisms)
		return "the file of an AES or HMAC key, and no other source, takes --type, "
		       "and with it --format and --mechanisms";
	if (needs_module && !options->from_module)
		return "--all, --dry-run, --from-config, --from-init-arguments, --from-token and "
		       "--from-pin-file need "
		       "--from-module FILE, the other token's PKCS#11 module";
	if (options->all &&
	    (options->operand || options->label || options->id || options->certificate))
		return "--all keeps each object as it is, and takes no key, --label, --id or "
		       "--certificate";
	if (options->skip_destroyed && !options->all)
		return "--skip-destroyed needs --all";
	if (options->extractable && options->not_extractable)
		return "give either --extractable or --not-extractable";
	return NULL;
}

COMMAND(key_import_run)(const struct options *options, struct complaint *complaint)
{
	struct import_command command = {
		.options = options,
		.import = { .source = options->operand,
		            .is_extractable = options->extractable,
		            .may_go_back = options->force },
		.file = { .path = options->operand,
		          .passphrase_file = options->passphrase_file,
		          .wanted_alias = options->label },
		.extra = { .path = options->certificate,
		           .passphrase_file = options->passphrase_file,
		           .wanted_alias = options->label },
	};
	const char *misuse = find_misuse(options);
	if (misuse)
		return complain(complaint, ERR_USAGE, "%s", misuse);
	if (options->all)
		return import_whole_token(options, complaint);
	if (parse_name(&command, complaint) != ERR_OK)
		return ERR_USAGE;

	command.import.changes = json_array();
	command.import.notes = json_array();
	enum err err = run_import(&command, complaint);
	import_finish(&command.import);
	key_file_finish(&command.file);
	key_file_finish(&command.extra);
	token_import_finish(&command.token);
	return err;
}
