/* SoftHSM: the token that --softhsm creates, and tokens that an operator has made with
 * softhsm2-util. */
#include "backend/token/softhsm_files.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include "common/base/pin/pin_input.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include "tools/setup/setup_private.h"
#include <dirent.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define TOKEN_FILE_SIZE_MAX 65536

/* ---- --softhsm */

static struct path choose_label(const struct setup *setup)
{
	if (setup->options->token)
		return path_format("%s", setup->options->token);
	return setup->is_spare ? path_format("%.32s", setup->name)
	                       : path_format("craton-%.25s", setup->name);
}

enum err setup_choose_softhsm(struct setup *setup)
{
	const char *module = setup->options->module;
	struct path label = choose_label(setup);
	setup->module = module_list_resolve(module ? module : "libsofthsm2.so");
	setup_format_uri(label.text, setup->uri);
	if (!path_exists(setup->module) || !setup_uses_softhsm(setup))
		return complain(&setup->complaint, ERR_CONFIG,
		                "--softhsm needs libsofthsm2.so; install the package softhsm2 (on "
		                "RHEL: softhsm), or name that "
		                "file with --module");
	if (uri_has_scheme(label.text) || setup_find_variable(setup, SOFTHSM_CONF_VARIABLE))
		return complain(&setup->complaint, ERR_CONFIG,
		                "--softhsm creates its own token, and takes neither a URI "
		                "nor " SOFTHSM_CONF_VARIABLE "; for an existing token "
		                "use --module libsofthsm2.so instead");
	if (strpbrk(setup->softhsm_tokens.text, "#="))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s: SoftHSM cannot use a folder whose path has # or =; choose "
		                "another --dir",
		                setup->folder.text);
	enum err err = setup_add_variable(setup, SOFTHSM_CONF_VARIABLE,
	                                  strlen(SOFTHSM_CONF_VARIABLE),
	                                  setup_file(setup, "softhsm2.conf").text);
	return err == ERR_OK ? setup_check_sandbox(setup) : err;
}

/* The PIN that was given, else that of an interrupted run, else a random one. *is_given may be
 * NULL. */
static enum err choose_pin(struct setup *setup, const char *file, const char *variable,
                           struct path stored, struct secret **out, bool *is_given)
{
	char text[ID_TEXT_SIZE];
	const struct pin_input given = {
		.file = file, .variable = variable, .form = PIN_FORM_NEW, .size_min = PIN_SIZE_MIN
	};
	const struct pin_input earlier = { .file = stored.text,
		                           .form = PIN_FORM_EXACT,
		                           .size_min = PIN_SIZE_MIN };
	enum err err = pin_input_read(&given, out, &setup->complaint);
	if (is_given)
		*is_given = err == ERR_OK;
	if (err != ERR_NOT_FOUND)
		return err;
	if (path_exists(stored))
		return pin_input_read(&earlier, out, &setup->complaint);
	struct id random = id_random();
	id_text(&random, text);
	*out = secret_create(text, strlen(text));
	secret_wipe(text, sizeof text);
	secret_wipe(&random, sizeof random);
	return *out ? ERR_OK : ERR_NO_MEMORY;
}

/* The PINs are stored first, so that no kill leaves a token without them. */
static enum err create_token(struct setup *setup, const char *label)
{
	struct path so_file = setup_file(setup, "token.so-pin");
	struct secret **so_pin = &setup->so_pin->held;
	bool is_given = false;
	bool has_second = setup->second || setup->config.resident.module;
	enum err err = choose_pin(setup, setup->options->pin_file, "CRATON_TOKEN_PIN",
	                          setup_file(setup, "token.pin"), &setup->pin, NULL);
	if (err == ERR_OK)
		err = choose_pin(setup, setup->so_pin->file, SO_PIN_VARIABLE, so_file, so_pin,
		                 &is_given);
	if (err == ERR_OK)
		err = setup_write_pin(setup);
	if (err == ERR_OK)
		err = is_given ? setup_rename(setup, so_file, setup_file(setup, "token.so-pin.old"))
		               : setup_write(setup, so_file, (*so_pin)->data, (*so_pin)->size, 0600,
		                             false);
	if (err == ERR_OK)
		err = setup_create_token(setup, label, *so_pin);
	if (err == ERR_OK)
		fprintf(stderr,
		        "Created the SoftHSM token %s in %s. It keeps its keys in files%s.\n",
		        label, setup->softhsm_tokens.text,
		        has_second ? "" : ", and is meant for evaluation");
	if (err == ERR_OK && !is_given)
		fprintf(stderr, "Its SO PIN is in %s.\n", so_file.text);
	return err;
}

static enum err ask_spare_pin(struct setup *setup, const char *file, const char *title,
                              const char *label, struct secret **out)
{
	if (!file && !setup_has_terminal())
		return complain(
			&setup->complaint, ERR_CONFIG,
			"the new token %s needs PINs; give --pin-file FILE and --so-pin-file FILE",
			label);

	struct path question = path_format("Choose the %s of token %s", title, label);
	const struct pin_input input = {
		.file = file,
		.question = question.text,
		.form = PIN_FORM_NEW,
		.size_min = PIN_SIZE_MIN,
	};
	return pin_input_read(&input, out, &setup->complaint);
}

/* Its folder may lie beside the backups, so the operator chooses and keeps the PINs. */
static enum err create_spare_token(struct setup *setup, const char *label)
{
	enum err err = ask_spare_pin(setup, setup->options->pin_file, "user PIN", label,
	                             &setup->pin);
	if (err == ERR_OK)
		err = ask_spare_pin(setup, setup->so_pin->file, "SO PIN", label,
		                    &setup->so_pin->held);
	if (err == ERR_OK)
		err = setup_create_token(setup, label, setup->so_pin->held);
	if (err == ERR_OK)
		fprintf(stderr,
		        "Created the SoftHSM token %s in %s. Only its PINs protect the keys in "
		        "these files.\n",
		        label, setup->softhsm_tokens.text);
	return err;
}

enum err setup_forbid_copying(struct setup *setup)
{
	if (!setup->options->forbids_copying)
		return ERR_OK;

	struct path file = setup_file(setup, "softhsm2.conf");
	enum err err = softhsm_forbid_copying(file.text, &setup->has_changed_softhsm,
	                                      &setup->complaint);
	if (err != ERR_OK || !setup->has_changed_softhsm)
		return err;

	fprintf(stderr, "Switched off the copying mechanisms in %s.\n", file.text);
	if (!setup->is_spare && setup->config.file && setup_is_running(setup))
		fprintf(stderr, "The node keeps them until you restart it.\n");
	return ERR_OK;
}

static enum err write_conf(struct setup *setup)
{
	struct path file = setup_file(setup, "softhsm2.conf");
	if (path_exists(file))
		return setup_forbid_copying(setup);

	struct path text = path_format(
		"directories.tokendir = %s\nlog.level = ERROR\n" SOFTHSM_NO_COPYING_LINE "\n",
		setup->softhsm_tokens.text);
	return setup_write(setup, file, text.text, strlen(text.text), 0644, false);
}

/* A new token also lacks the copying mechanisms if its settings are left from an earlier one. The
 * owner's own list of mechanisms stays, and the token then needs consent if it reveals keys. */
static enum err update_conf(struct setup *setup)
{
	bool has_changed;
	struct complaint why = { "" };
	enum err err = softhsm_forbid_copying(setup_file(setup, "softhsm2.conf").text, &has_changed,
	                                      &why);
	if (err == ERR_OK || err == ERR_CONFIG)
		return ERR_OK;
	return complain(&setup->complaint, err, "%s", why.text);
}

enum err setup_create_softhsm(struct setup *setup)
{
	struct path label = choose_label(setup);
	struct token_list list;
	bool has_usable = false;
	if (!setup->is_softhsm)
		return ERR_OK;
	enum err err = setup_begin(setup);
	if (err == ERR_OK)
		err = write_conf(setup);
	if (err == ERR_OK)
		err = setup_make_token_folder(setup);
	if (err == ERR_OK)
		err = setup_list_tokens(setup, &list);
	if (err != ERR_OK)
		return err;
	for (size_t i = 0; i < list.count; i++) {
		char uri[SETUP_URI_SIZE];
		bool has_pin = list.entries[i].info.flags & CKF_USER_PIN_INITIALIZED;
		has_usable |= has_pin;
		if (!has_pin || !setup_format_uri(list.entries[i].label, uri) ||
		    strcmp(uri, setup->uri) != 0)
			continue;
		if (!setup->is_spare && !path_exists(setup_file(setup, "token.pin")))
			fprintf(stderr,
			        "Using the token of an earlier node in %s. For a new token, move "
			        "that folder away.\n",
			        setup->softhsm_tokens.text);
		return ERR_OK;
	}
	/* A kill inside SoftHSM can leave a token that has its label and no SO PIN, and cannot be
	 * initialised again. */
	err = has_usable ? ERR_OK : setup_clear_token_folder(setup);
	if (err == ERR_OK)
		err = update_conf(setup);
	return err == ERR_OK
	               ? (setup->is_spare ? create_spare_token : create_token)(setup, label.text)
	               : err;
}

/* ---- any token of SoftHSM */

bool setup_uses_softhsm(const struct setup *setup)
{
	return softhsm_is_module(setup->module.text);
}

struct path setup_find_softhsm_tokens(const struct setup *setup)
{
	return softhsm_find_folder(setup->module.text,
	                           setup_find_variable(setup, SOFTHSM_CONF_VARIABLE));
}

/* The token's file has its label in the clear, padded with blanks. NULL is any label. */
static bool has_label(struct path token, const char *label)
{
	struct buf file;
	struct path padded = path_format("%-32s", label ? label : "");
	buf_init(&file, TOKEN_FILE_SIZE_MAX);
	bool has = file_read(path_format("%s/token.object", token.text).text, &file) == ERR_OK &&
	           (!label ||
	            (file.size && memmem(file.data, file.size, padded.text, strlen(padded.text))));
	buf_finish(&file);
	return has;
}

/* Adds the command, if the user craton needs the group of `path`. */
static void advise_group(const struct setup *setup, const char *path, struct path *commands)
{
	struct stat file;
	const struct group *group =
		stat(path, &file) == 0 && (file.st_mode & (S_IXGRP | S_IXOTH)) == S_IXGRP &&
				file.st_gid != 0
			? getgrgid(file.st_gid)
			: NULL;
	if (!group || file.st_uid == setup->uid || file.st_gid == setup->gid)
		return;
	for (char *const *member = group->gr_mem; *member; member++)
		if (strcmp(*member, "craton") == 0)
			return;
	struct path command = path_format("    usermod -aG %s craton\n",
	                                  shell_word_quote(group->gr_name).text);
	if (!strstr(commands->text, command.text))
		*commands = path_format("%s%s", commands->text, command.text);
}

/* Adds the command, if the mode of `path` admits only another owner. */
static void advise_mode(const struct setup *setup, const char *path, struct path *commands)
{
	struct stat file;
	if (stat(path, &file) != 0 || file.st_uid == setup->uid || (file.st_mode & S_IROTH) ||
	    ((file.st_mode & S_IRGRP) && file.st_gid != 0))
		return;
	*commands = path_format("%s    chgrp craton %s && chmod g+rX %s\n", commands->text,
	                        shell_word_quote(path).text, shell_word_quote(path).text);
}

bool setup_advise_softhsm(const struct setup *setup, const char *label)
{
	struct path commands = { "" },
		    conf = softhsm_find_conf(setup_find_variable(setup, SOFTHSM_CONF_VARIABLE)),
		    folder = setup_find_softhsm_tokens(setup);
	DIR *tokens = opendir(folder.text);
	if (!tokens)
		return false;
	advise_mode(setup, conf.text, &commands);
	advise_mode(setup, folder.text, &commands);
	advise_group(setup, path_parent(conf.text).text, &commands);
	advise_group(setup, folder.text, &commands);
	for (const struct dirent *entry; (entry = readdir(tokens));) {
		struct path token = path_format("%s/%s", folder.text, entry->d_name);
		struct stat file;
		if (*entry->d_name != '.' && lstat(token.text, &file) == 0 &&
		    file.st_uid != setup->uid && has_label(token, label))
			commands = path_format("%s    chown -R craton %s\n", commands.text,
			                       shell_word_quote(token.text).text);
	}
	closedir(tokens);
	if (!*commands.text)
		return false;
	fprintf(stderr, "The node runs as the user craton, who cannot open SoftHSM's files. To "
	                "allow it:\n");
	fputs(commands.text, stderr);
	return true;
}
