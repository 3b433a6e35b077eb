/* The choice of the node's module and token, and the token's PINs. */
#include "common/base/array.h"
#include "common/base/pin/so_pin_record.h"
#include "common/base/text/format.h"
#include "common/base/pin/pin_input.h"
#include "common/base/secret_text.h"
#include "tools/setup/setup_private.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LABEL_SIZE_MAX 32
#define VARIABLE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* ---- URIs (RFC 7512) */

static void append_attribute(char uri[SETUP_URI_SIZE], const char *name, const char *value)
{
	char *end = stpcpy(uri + strlen(uri), name);
	for (const unsigned char *at = (const unsigned char *)value; *at; at++)
		end += isalnum(*at) || strchr("-._~", *at) ? sprintf(end, "%c", *at)
		                                           : sprintf(end, "%%%02X", *at);
}

bool setup_format_uri(const char *token, char uri[SETUP_URI_SIZE])
{
	*uri = '\0';
	if (uri_has_scheme(token))
		return snprintf(uri, SETUP_URI_SIZE, "%s", token) < SETUP_URI_SIZE;
	if (strlen(token) > LABEL_SIZE_MAX)
		return false;
	append_attribute(uri, "pkcs11:token=", token);
	return true;
}

/* ---- the module */

const char *setup_get_option_prefix(const struct setup *setup)
{
	return setup->is_second ? "--resident-" : "--";
}

bool setup_has_module(const struct setup *setup, const char *name)
{
	const char *file = basename(setup->module.text);
	return text_has_prefix(file, strlen(file), name);
}

static enum err add_variables(struct setup *setup)
{
	const struct option_list *pairs = &setup->options->environment;
	enum err err = ERR_OK;
	setup_clear_variables(setup);
	for (size_t i = 0; err == ERR_OK && i < pairs->count; i++) {
		const char *pair = pairs->values[i];
		size_t size = strspn(pair, VARIABLE_CHARACTERS);
		if (!size || pair[size] != '=' ||
		    setup_find_variable(setup, path_format("%.*s", (int)size, pair).text))
			return complain(&setup->complaint, ERR_CONFIG,
			                "%senvironment %.*s: write NAME=VALUE, once for each NAME",
			                setup_get_option_prefix(setup), (int)strcspn(pair, "="),
			                pair);
		err = setup_add_variable(setup, pair, size, pair + size + 1);
	}
	return err;
}

/* The index for an answer from 1 to `count`; `count` for any other. */
static size_t parse_choice(const char *answer, size_t count)
{
	char *end;
	unsigned long number = strtoul(answer, &end, 10);
	return !*end && number >= 1 && number <= count ? number - 1 : count;
}

static enum err ask_module(struct setup *setup)
{
	struct module_list *list = module_list_find();
	struct path answer = { "" };
	if (!list)
		return complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
	fprintf(stderr, list->count ? "PKCS#11 modules on this host:\n"
	                            : "No PKCS#11 module was found on this host.\n");
	for (size_t i = 0; i < list->count; i++)
		fprintf(stderr, "  %zu  %s\n", i + 1, list->paths[i].text);
	*setup->module.text = '\0';
	for (int try = 0; try < SETUP_TRIES && !*setup->module.text && setup_has_terminal();
	     try++) {
		setup_ask("Module", list->count ? "1" : "", answer.text, sizeof answer.text);
		size_t index = parse_choice(answer.text, list->count);
		if (index < list->count)
			setup->module = list->paths[index];
		else if (*answer.text && path_exists(module_list_resolve(answer.text)))
			setup->module = module_list_resolve(answer.text);
		else
			fprintf(stderr, "Type a number of the list, or the path of a module.\n");
	}
	free(list);
	if (setup->is_second && !*setup->module.text)
		return complain(&setup->complaint, ERR_CONFIG,
		                "the second token has no module; give --resident-module FILE");
	return *setup->module.text ? ERR_OK
	                           : complain(&setup->complaint, ERR_CONFIG,
	                                      "no module is chosen; give --module FILE --token "
	                                      "LABEL, or --softhsm");
}

static enum err inherit_variable(struct setup *second, const char *name)
{
	const char *value = getenv(name);
	if (!value || !*value || setup_find_variable(second, name))
		return ERR_OK;

	fprintf(stderr, "The second token's module gets %s from this shell.\n", name);
	return setup_add_variable(second, name, strlen(name), value);
}

/* Takes over the variables of this shell by which a second token's module finds that token. */
static enum err inherit_variables(struct setup *second)
{
	static const struct {
		const char *module, *name;
	} inherited[] = {
		{ TPM_MODULE, "TPM2_PKCS11_STORE" },
		{ TPM_MODULE, "TPM2_PKCS11_TCTI" },
		{ TPM_MODULE, "TPM2_PKCS11_BACKEND" },
		{ "p11-kit-client.so", "P11_KIT_SERVER_ADDRESS" },
	};
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < COUNT(inherited); i++)
		if (setup_has_module(second, inherited[i].module))
			err = inherit_variable(second, inherited[i].name);

	const char *tcti = setup_find_variable(second, "TPM2_PKCS11_TCTI");
	if (err == ERR_OK && tcti && strstr(tcti, "bus_type=session"))
		err = inherit_variable(second, "DBUS_SESSION_BUS_ADDRESS");
	return err;
}

/* The service does not get the variables of this shell. */
static enum err choose_module(struct setup *setup)
{
	const char *softhsm_conf = getenv("SOFTHSM2_CONF");
	char real[PATH_MAX];
	enum err err = ERR_OK;
	if (setup->options->module)
		setup->module = module_list_resolve(setup->options->module);
	else if ((err = ask_module(setup)) != ERR_OK)
		return err;
	if (!realpath(setup->module.text, real))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s: there is no such module; leave out %smodule for a list",
		                setup->module.text, setup_get_option_prefix(setup));
	if (strstr(real, "/libcraton-pkcs11.so"))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"%s is the module for applications; name the module of this host's token",
			setup->module.text);
	if (softhsm_conf && *softhsm_conf && setup_uses_softhsm(setup) &&
	    !setup_find_variable(setup, "SOFTHSM2_CONF"))
		err = setup_add_variable(setup, "SOFTHSM2_CONF", strlen("SOFTHSM2_CONF"),
		                         path_absolute(softhsm_conf).text);
	return err;
}

/* ---- the token */

static size_t count_label(const struct token_list *list, const char *label)
{
	size_t count = 0;
	for (size_t i = 0; i < list->count; i++)
		count += strcmp(list->entries[i].label, label) == 0;
	return count;
}

static enum err ask_token(struct setup *setup, const struct token_list *list)
{
	char answer[64];
	fprintf(stderr, "Tokens of %s:\n", setup->module.text);
	for (size_t i = 0; i < list->count; i++)
		fprintf(stderr, "  %zu  %s  (%s, serial %s)\n", i + 1, list->entries[i].label,
		        list->entries[i].model, list->entries[i].serial);
	for (int try = 0; try < SETUP_TRIES && setup_has_terminal(); try++) {
		setup_ask("Token", list->count == 1 ? "1" : "", answer, sizeof answer);
		size_t index = parse_choice(answer, list->count);
		if (index == list->count) {
			fprintf(stderr, "Type a number of the list.\n");
			continue;
		}
		setup_format_uri(list->entries[index].label, setup->uri);
		if (count_label(list, list->entries[index].label) > 1)
			append_attribute(setup->uri, ";serial=", list->entries[index].serial);
		return ERR_OK;
	}
	return complain(&setup->complaint, ERR_CONFIG,
	                "no token is chosen; give %stoken LABEL, or %stoken 'pkcs11:serial=NUMBER'",
	                setup_get_option_prefix(setup), setup_get_option_prefix(setup));
}

/* The usual cause of a token that root sees and the node does not. */
static enum err advise_access(struct setup *setup, enum err err, const char *label)
{
	if (!setup->is_system && setup->is_second)
		return complain(&setup->complaint, err,
		                "%s. The module runs without this shell's variables; if it needs "
		                "one, add --resident-environment NAME=VALUE",
		                setup->complaint.text);
	if (!setup->is_system)
		return err;
	fprintf(stderr, "cratond: %s\n", setup->complaint.text);
	if (setup_uses_softhsm(setup) && setup_advise_softhsm(setup, label))
		return complain(&setup->complaint, ERR_CONFIG,
		                "run these commands, and then this one again");
	if (setup_has_module(setup, TPM_MODULE))
		fprintf(stderr,
		        "The user craton must be able to write to the module's store: chown -R "
		        "craton %s\n",
		        shell_word_quote(sandbox_find_tpm_store(setup)).text);
	if (setup_has_module(setup, "yubihsm_pkcs11.so") && !setup->options->allow_usb.count)
		fprintf(stderr, "Without its connector, a YubiHSM needs --allow-usb 1050:0030.\n");
	if (setup_has_module(setup, "opensc-pkcs11.so") || setup_has_module(setup, "libykcs11.so"))
		fprintf(stderr, "pcscd must run, and polkit must let the user craton use it; see "
		                "tokens.md.\n");
	return complain(&setup->complaint, err,
	                "the module ran as the service does: as the user craton, without this "
	                "shell's variables. If it needs a "
	                "group, run `usermod -aG GROUP craton`; if it needs a variable, add "
	                "%senvironment NAME=VALUE",
	                setup_get_option_prefix(setup));
}

static enum err complain_of_label(struct setup *setup, const struct token_list *list,
                                  const char *label)
{
	struct path labels = { "" };
	for (size_t i = 0; i < list->count; i++)
		labels = path_format("%s%s\"%s\"", labels.text, i ? ", " : "",
		                     list->entries[i].label);
	if (!list->count)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s shows no initialised token; check with its maker's tool that "
		                "the token is attached and set up",
		                setup->module.text);
	return complain(&setup->complaint, ERR_CONFIG, "%s has no token \"%s\"; it has %s",
	                setup->module.text, label, labels.text);
}

/* A URI is matched later, by the login. */
static enum err choose_from_list(struct setup *setup, const char *token)
{
	struct token_list list;
	const char *label = token && uri_has_scheme(token) ? NULL : token;
	enum err err = setup_list_tokens(setup, &list);
	if (token && !label && (err == ERR_TOO_BIG || (err == ERR_OK && list.count)))
		return token_check_uri(token, &setup->complaint);
	if (err == ERR_OK && (!list.count || (label && !count_label(&list, label))))
		err = complain_of_label(setup, &list, label);
	if (err != ERR_OK)
		return advise_access(setup, err, label);
	return label && count_label(&list, label) == 1 ? ERR_OK : ask_token(setup, &list);
}

enum err setup_choose_token(struct setup *setup)
{
	const char *token = setup->options->token;
	setup->is_softhsm = setup->options->is_softhsm;
	if (token && (!*token || !setup_format_uri(token, setup->uri)))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%stoken takes a label of 1 to %d bytes, or a pkcs11: URI",
		                setup_get_option_prefix(setup), LABEL_SIZE_MAX);
	enum err err = add_variables(setup);
	if (err == ERR_OK && setup->is_softhsm)
		return setup_choose_softhsm(setup);
	if (err == ERR_OK)
		err = choose_module(setup);
	if (err == ERR_OK && setup->is_second)
		err = inherit_variables(setup);
	if (err == ERR_OK)
		err = setup_check_sandbox(setup);
	if (err == ERR_OK)
		setup_join_module_group(setup);
	return err == ERR_OK ? choose_from_list(setup, token) : err;
}

/* ---- PINs */

struct pin_source {
	CK_USER_TYPE user;
	const char *title, *option;
	const char *file, *variable, *credential;
	struct path stored; /* an earlier run's file for this token; empty: none */
	/* an empty answer on the terminal means that the token has no such user */
	bool is_optional;
};

/* The PIN of an earlier token would count as a wrong one against this token. */
static struct path find_stored_pin(const struct setup *setup, CK_USER_TYPE user)
{
	const struct node_config *config = &setup->config;
	struct path file = setup_file(setup, user == CKU_SO ? "token.so-pin" : "token.pin");
	bool is_same_token = config->module && strcmp(config->module, setup->module.text) == 0 &&
	                     strcmp(config->uri, setup->uri) == 0;
	return (setup->is_softhsm || (user == CKU_USER && is_same_token)) && path_exists(file)
	               ? file
	               : (struct path){ "" };
}

/* ERR_NOT_FOUND: it has to be asked for. */
static enum err load_pin(struct setup *setup, const struct pin_source *source, struct secret **out)
{
	const char *file = source->file || !*source->stored.text ? source->file
	                                                         : source->stored.text;
	struct pin_input input = { .file = file,
		                   .variable = source->variable,
		                   .credential = source->credential };
	return pin_input_read(&input, out, &setup->complaint);
}

struct path setup_describe_token(const struct setup *setup)
{
	const char *token = setup->options->token;
	bool is_plain = strncmp(setup->uri, "pkcs11:token=", 13) == 0 && !strpbrk(setup->uri, "%;");
	return uri_redact(is_plain ? setup->uri + 13 : token ? token : setup->uri);
}

static enum err ask_pin(struct setup *setup, const struct pin_source *source, const char *token,
                        struct secret **pin)
{
	struct path question = path_format("%s of token %s%s",
	                                   source->user == CKU_SO ? "SO PIN" : "User PIN", token,
	                                   source->is_optional ? " (Enter if it has none)" : "");
	struct pin_input input = { .question = question.text, .is_optional = source->is_optional };
	enum err err = pin_input_read(&input, pin, &setup->complaint);
	if (err != ERR_OK || (*pin)->size)
		return err;
	secret_destroy(*pin);
	*pin = NULL;
	return complain(&setup->complaint, ERR_REFUSED, "that needs its SO PIN");
}

/* A repeated command must not try it again, but it may be the only copy of another token's PIN. */
static enum err retire_pin(struct setup *setup, const struct pin_source *source)
{
	struct path aside;
	fprintf(stderr, "The token no longer has the %s in %s.\n", source->title,
	        source->stored.text);
	return setup_set_aside(setup, source->stored, &aside);
}

/* The token's user has logged in before, unless the token belongs to a node with a state folder. */
static struct path locate_so_record(const struct setup *setup)
{
	const CK_TOKEN_INFO *token = &setup->login_token;
	const struct bytes names[] = { { token->label, sizeof token->label },
		                       { token->serialNumber, sizeof token->serialNumber } };
	bool is_own_token = setup->config.module && strcmp(setup->config.uri, setup->uri) == 0;
	return so_pin_record_locate(is_own_token ? setup->config.state_folder : nullptr,
	                            setup->config.file, names, COUNT(names));
}

static enum err try_pin(struct setup *setup, CK_USER_TYPE user, const struct secret *pin,
                        bool *is_wrong)
{
	if (user != CKU_SO)
		return setup_try_pin(setup, user, pin, is_wrong);

	struct path record = locate_so_record(setup);
	enum err err = so_pin_record_check(record.text, pin, &setup->complaint);
	if (err != ERR_OK)
		return err;

	err = setup_try_pin(setup, user, pin, is_wrong);
	if (err == ERR_OK)
		so_pin_record_update(record.text, pin, PIN_OUTCOME_ACCEPTED);
	else if (*is_wrong || err == ERR_TOKEN)
		so_pin_record_update(record.text, pin,
		                     *is_wrong ? PIN_OUTCOME_REFUSED : PIN_OUTCOME_UNJUDGED);
	return err;
}

/* No PIN is tried twice: a token locks after a few wrong ones. `refused` gets each of them. */
static enum err verify_pin(struct setup *setup, const struct pin_source *source,
                           struct secret **pin, struct secret *refused[SETUP_TRIES])
{
	struct path token = setup_describe_token(setup);
	bool is_stored = !*pin && !source->file && *source->stored.text;
	enum err err = *pin ? ERR_OK : load_pin(setup, source, pin);
	bool is_typed = err == ERR_NOT_FOUND;
	if (is_typed && !setup_has_terminal())
		return complain(&setup->complaint, ERR_CONFIG,
		                "the %s of token %s is needed; give %s FILE%s%s", source->title,
		                token.text, source->option, source->variable ? " or $" : "",
		                source->variable ? source->variable : "");
	for (int try = 0; is_typed || err == ERR_OK; try++) {
		bool is_wrong = false;
		if (is_typed)
			err = ask_pin(setup, source, token.text, pin);
		for (int i = 0; err == ERR_OK && i < try; i++)
			is_wrong |= secret_equal(refused[i]->data, refused[i]->size, (*pin)->data,
			                         (*pin)->size);
		if (err != ERR_OK || (!is_wrong && ((err = try_pin(setup, source->user, *pin,
		                                                   &is_wrong)) == ERR_OK ||
		                                    !is_wrong)))
			return err;
		const char *addition = secret_text_find_addition(*pin);
		const struct complaint origin = secret_name_origin(*pin);
		refused[try] = *pin;
		*pin = NULL;
		if (addition)
			return complain(&setup->complaint, ERR_CONFIG,
			                "the %s of token %s is wrong%s: it has %s, which counted "
			                "as part of it; give %s a file with the PIN "
			                "alone, as one line of UTF-8",
			                source->title, token.text, origin.text, addition,
			                source->option);
		if (is_stored && !is_typed && retire_pin(setup, source) == ERR_OK &&
		    setup_has_terminal()) {
			is_typed = true;
			continue;
		}
		if (!is_typed || try + 1 == SETUP_TRIES)
			return complain(&setup->complaint, ERR_CONFIG,
			                "the %s of token %s is wrong%s, and was not stored; run "
			                "the command again with the right one%s%s",
			                source->title, token.text, origin.text,
			                is_typed ? "" : " in ", is_typed ? "" : source->option);
		fprintf(stderr, "That %s is wrong. A token locks after a few wrong ones.\n",
		        source->title);
	}
	return err;
}

/* The variables and credentials of an administrator's shell are for a node's token, and a wrong PIN
 * may lock the spare. */
static enum err check_pin(struct setup *setup, struct pin_source source, struct secret **pin)
{
	if (setup->is_spare)
		source.variable = source.credential = NULL;
	source.stored = find_stored_pin(setup, source.user);
	struct secret *refused[SETUP_TRIES] = { NULL };
	enum err err = verify_pin(setup, &source, pin, refused);
	for (int i = 0; i < SETUP_TRIES; i++)
		secret_destroy(refused[i]);
	return err;
}

enum err setup_check_so_pin(struct setup *setup)
{
	const struct pin_source so = {
		CKU_SO,
		"SO PIN",
		"--so-pin-file",
		setup->so_pin->file,
		SO_PIN_VARIABLE,
		"so-pin",
		.is_optional = !setup->is_softhsm && !setup->options->has_level,
	};
	return check_pin(setup, so, &setup->so_pin->held);
}

/* $CRATON_TOKEN_PIN is for the node's own token, and would count as a wrong PIN here. */
enum err setup_check_second_pin(struct setup *second)
{
	const struct pin_source user = { .user = CKU_USER,
		                         .title = "user PIN",
		                         .option = "--resident-pin-file",
		                         .file = second->options->pin_file };
	enum err err = check_pin(second, user, &second->pin);

	if (err == ERR_CONFIG) {
		const struct complaint why = second->complaint;
		complaint_set(&second->complaint,
		              "%s; a token without a PIN takes --resident-no-pin", why.text);
	}
	return err;
}

bool setup_is_attended(const struct setup *setup)
{
	return setup_has_terminal() && !setup->options->pin_file && !getenv("CRATON_TOKEN_PIN") &&
	       !getenv("CREDENTIALS_DIRECTORY") && !*find_stored_pin(setup, CKU_USER).text;
}

enum err setup_check_token(struct setup *setup)
{
	const struct pin_source user = {
		CKU_USER,           "user PIN",  "--pin-file",        setup->options->pin_file,
		"CRATON_TOKEN_PIN", "token-pin", .is_optional = false
	};
	enum err err = check_pin(setup, user, &setup->pin);
	if (err == ERR_OK)
		err = setup_find_wrap_mechanism(setup);
	if (err == ERR_OK)
		err = setup_inspect_token(setup);
	if (err == ERR_OK)
		err = setup_choose_level(setup);

	/* A further token's request says that it reveals keys, and the administrator consents. */
	if (err == ERR_OK && setup->is_founder)
		err = setup_check_disclosure(setup);
	return err == ERR_OK ? setup_check_pairs(setup) : err;
}

enum err setup_write_pin(struct setup *setup)
{
	return setup_write(setup, setup_file(setup, "token.pin"), setup->pin->data,
	                   setup->pin->size, 0600, setup->config.pin_file != NULL);
}
