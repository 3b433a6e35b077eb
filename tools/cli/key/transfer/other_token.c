#include "tools/cli/key/transfer/other_token.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/token/library.h"
#include "common/token/login.h"
#include <string.h>

/* ---- Return codes */

enum err other_token_explain(CK_RV rv, const char *what, struct complaint *complaint)
{
	if (rv == CKR_OK)
		return ERR_OK;
	if (token_is_wrong_pin(rv))
		return complain(complaint, ERR_REFUSED,
		                "the other token %s: the PIN is wrong; give that token's user PIN, "
		                "not the slot's",
		                what);

	const char *name = key_name_code(rv);
	return complain(
		complaint, ERR_TOKEN,
		"the other token %s: PKCS#11 code 0x%lx%s%s; see its maker's log and manual", what,
		rv, name ? ", " : "", name ? name : "");
}

enum err other_token_explain_side(const struct key_session *session, CK_RV rv, const char *what,
                                  struct complaint *complaint)
{
	if (!session->is_other)
		return key_explain(rv, complaint, "the slot %s", what);
	if (session->craton)
		return key_explain(rv, complaint, "the other slot %s", what);
	return other_token_explain(rv, what, complaint);
}

bool other_token_is_failure(CK_RV rv)
{
	return rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED || rv == CKR_DEVICE_MEMORY ||
	       rv == CKR_TOKEN_NOT_PRESENT || rv == CKR_HOST_MEMORY || rv == CKR_SESSION_CLOSED ||
	       rv == CKR_SESSION_HANDLE_INVALID || rv == CKR_USER_NOT_LOGGED_IN;
}

/* ---- Opening */

static enum err choose_token(struct key_session *token, const struct other_side *side,
                             const struct uri *uri, CK_FLAGS *flags, struct complaint *complaint)
{
	struct path setting = path_format("%s-token", side->prefix);
	struct path name = uri_redact(side->token ? side->token : "the options");
	struct token_choice choice = {
		.p11 = token->p11,
		.module_path = side->module,
		.uri = uri,
		.selectors = uri->present,
		.name = name.text,
		.setting = setting.text,
	};
	if (token_choose(&choice, complaint) != ERR_OK)
		return ERR_CONFIG;

	key_session_set_token(token, &choice.token);
	*flags = choice.token.info.flags;
	return ERR_OK;
}

static enum err start_module(struct key_session *token, const struct other_side *side,
                             const struct uri *uri, struct complaint *complaint)
{
	struct token_library library;
	enum err err = token_library_load(side->module, uri->values[URI_ENTRY_POINT].data, &library,
	                                  complaint);
	if (err != ERR_OK)
		return err;
	token->craton = key_slot_find_interface(library.file);

	const char *arguments = side->init_arguments;
	if (!arguments)
		arguments = uri->values[URI_INIT_ARGUMENTS].data;

	CK_RV rv = token_library_start(library.p11, arguments, TOKEN_LOCKING_DEFAULT);
	if (rv == CKR_CRYPTOKI_ALREADY_INITIALIZED)
		return other_side_refuse_same(side, complaint);
	if (rv == CKR_OK)
		token->p11 = library.p11;

	struct path what = path_format("has a module that does not start with this user, "
	                               "environment and %s-init-arguments",
	                               side->prefix);
	return other_token_explain(rv, what.text, complaint);
}

/* The slot-id has selected the slot in its cluster. The library renumbers its second slot. */
static enum err check_second_slot(const struct key_session *token, const struct other_side *side,
                                  const struct uri *uri, struct complaint *complaint)
{
	struct complaint why;
	unsigned mismatched = uri_compare_slot(uri, token->p11, side->module, token->slot);
	if (uri_check_skipped(uri, mismatched & ~URI_BIT(URI_SLOT_ID), 0, &why) == ERR_OK)
		return ERR_OK;

	if (uri_has_scheme(side->token))
		return complain(complaint, ERR_CONFIG, "%s-token: %s", side->prefix, why.text);
	return complain(complaint, ERR_CONFIG,
	                "%s-token takes a slot's label, and that of slot %s is \"%s\"",
	                side->prefix, side->token, token->slot_label);
}

/* key_session_open has started the library with this slot as its second. */
static enum err take_second_slot(struct key_session *token, const struct key_session *slot,
                                 const struct other_side *side, const struct uri *uri,
                                 CK_FLAGS *flags, struct complaint *complaint)
{
	const struct module_settings *settings = slot->settings.other;
	token->p11 = slot->p11;
	token->craton = slot->craton;
	token->shares_module = true;

	if (token_find_slot_at(token->p11, 1, &token->slot) != CKR_OK)
		return complain(complaint, ERR_CONFIG, "the library does not show the second slot");

	struct token_entry found;
	CK_RV rv = token_read_entry(token->p11, token->slot, &found);
	if (rv != CKR_OK)
		return other_token_explain_side(token, rv, "cannot be opened", complaint);

	key_session_set_token(token, &found);
	*flags = found.info.flags;
	if (check_second_slot(token, side, uri, complaint) != ERR_OK)
		return ERR_CONFIG;

	/* With limited rights all keys look unextractable, so the report would mislead. */
	enum rights rights = module_settings_fetch_rights(settings, settings->slot);
	if (rights == RIGHTS_SIGN || rights == RIGHTS_USE)
		return complain(
			complaint, ERR_REFUSED,
			"the client has only the rights `%s` in the slot \"%s\", and moving keys "
			"needs `all`; name another client's craton.conf with %s-config",
			rights_name(rights), token->slot_label, side->prefix);
	return ERR_OK;
}

static enum err find_token(struct key_session *token, const struct key_session *slot,
                           const struct other_side *side, const struct uri *uri, CK_FLAGS *flags,
                           struct complaint *complaint)
{
	if (slot->settings.other)
		return take_second_slot(token, slot, side, uri, flags, complaint);

	enum err err = start_module(token, side, uri, complaint);
	if (err == ERR_OK)
		err = choose_token(token, side, uri, flags, complaint);
	if (err != ERR_OK)
		return err;

	/* A proxy, or a second file of the library, may show the slot itself. */
	if (strcmp(token->serial, slot->serial) == 0 &&
	    strcmp(token->slot_label, slot->slot_label) == 0)
		return other_side_refuse_same(side, complaint);
	return ERR_OK;
}

static enum err log_in(struct key_session *token, const struct other_side *side,
                       const struct uri *uri, CK_FLAGS flags, struct complaint *complaint)
{
	struct path question = path_format("User PIN of the other token, %s", token->slot_label);
	struct pin_input input = { .file = side->pin_file, .question = question.text };
	if (uri->values[URI_PIN_SOURCE].is_set)
		input.file = uri->values[URI_PIN_SOURCE].data;

	if (input.file) {
		if (pin_input_read(&input, &token->pin, complaint) != ERR_OK)
			return ERR_CONFIG;
	} else if (!(flags & CKF_LOGIN_REQUIRED)) {
		return ERR_OK;
	} else if (token_needs_pin(flags) && pin_input_read(&input, &token->pin, NULL) != ERR_OK) {
		return complain(complaint, ERR_CONFIG,
		                "the token \"%s\" needs its user PIN; type it on a terminal, or "
		                "give %s-pin-file FILE",
		                token->slot_label, side->prefix);
	}

	struct token_login login = {
		.p11 = token->p11,
		.session = token->handle,
		.user = CKU_USER,
		.pin = token->pin,
	};
	(void)token_log_in(&login, NULL); /* the verdict is in login.rv */

	struct path what = path_format("refuses the login%s", secret_name_origin(token->pin).text);
	return other_token_explain_side(token, login.rv, what.text, complaint);
}

enum err other_token_open(const struct options *options, const struct key_session *slot,
                          struct key_session *out, struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	CK_FLAGS flags = 0;
	*out = (struct key_session){ .is_other = true };

	struct uri uri;
	enum err err = other_side_parse_token(&side, &uri, complaint);
	if (err == ERR_OK)
		err = find_token(out, slot, &side, &uri, &flags, complaint);
	if (err != ERR_OK)
		return err;

	enum token_access access = side.is_target ? TOKEN_READ_WRITE : TOKEN_PREFER_READ_ONLY;
	CK_RV rv = token_open_session(out->p11, out->slot, access, &out->handle);
	err = other_token_explain_side(out, rv, "opens no session", complaint);
	if (err == ERR_OK)
		err = log_in(out, &side, &uri, flags, complaint);
	if (err == ERR_OK)
		err = other_token_explain_side(out, key_slot_synchronize(KEY_SLOT(out), true),
		                               "cannot show its present keys", complaint);
	return err;
}

void other_token_close(struct key_session *token)
{
	key_session_close(token);
}
