#include "tools/cli/key/transfer/other_token.h"
#include "common/base/path.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/prompt.h"
#include <string.h>

#define TOKENS_MAX 256
#define PIN_SIZE_MAX 255

/* ---- Return codes */

enum err other_token_explain(CK_RV rv, const char *what, struct complaint *complaint)
{
	if (rv == CKR_OK)
		return ERR_OK;
	if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LEN_RANGE)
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

static bool read_token(struct key_session *token, CK_SLOT_ID slot, CK_FLAGS *flags)
{
	return key_session_read_token(token, slot, flags) == CKR_OK &&
	       (*flags & CKF_TOKEN_INITIALIZED);
}

/* A PIN goes only to a token that is named unmistakably, since each wrong one counts towards its
 * lock. */
static enum err choose_token(struct key_session *token, const struct other_side *side,
                             CK_FLAGS *flags, struct complaint *complaint)
{
	CK_SLOT_ID slots[TOKENS_MAX], chosen = 0;
	CK_ULONG count = TOKENS_MAX, match_count = 0;
	char labels[384] = "";
	CK_RV rv = token->p11->C_GetSlotList(CK_TRUE, slots, &count);
	if (rv != CKR_OK)
		return other_token_explain(rv, "cannot be found", complaint);

	for (CK_ULONG i = 0; i < count; i++) {
		if (!read_token(token, slots[i], flags))
			continue;

		snprintf(labels + strlen(labels), sizeof labels - strlen(labels), "%s\"%s\"",
		         *labels ? ", " : "", token->slot_label);
		if (!side->token || strcmp(side->token, token->slot_label) == 0) {
			chosen = slots[i];
			match_count++;
		}
	}

	if (!*labels)
		return complain(complaint, ERR_NOT_FOUND,
		                "%s shows no token; run the command with the user and settings of "
		                "its application",
		                side->module);
	if (match_count != 1 || !read_token(token, chosen, flags))
		return complain(complaint, ERR_CONFIG,
		                "%s-token must name exactly one token of %s, which has: %s",
		                side->prefix, side->module, labels);
	return ERR_OK;
}

static enum err start_module(struct key_session *token, const struct other_side *side,
                             struct complaint *complaint)
{
	CK_FUNCTION_LIST *functions = NULL;
	enum err err = key_module_open(side->module, &functions, &token->craton, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = functions->C_Initialize(NULL);
	if (rv == CKR_CRYPTOKI_ALREADY_INITIALIZED)
		return other_side_refuse_same(side, complaint);
	if (rv == CKR_OK)
		token->p11 = functions;
	return other_token_explain(
		rv, "has a module that does not start for this user and environment", complaint);
}

/* key_session_open has started the library with this slot as its second. */
static enum err take_second_slot(struct key_session *token, const struct key_session *slot,
                                 const struct other_side *side, CK_FLAGS *flags,
                                 struct complaint *complaint)
{
	const struct module_settings *settings = slot->settings.other;
	token->p11 = slot->p11;
	token->craton = slot->craton;
	token->shares_module = true;

	CK_SLOT_ID slots[2];
	CK_ULONG count = 2;
	if (token->p11->C_GetSlotList(CK_FALSE, slots, &count) != CKR_OK || count != 2)
		return complain(complaint, ERR_CONFIG,
		                "the library has only one slot; upgrade " LIBRARY_NAME);

	CK_RV rv = key_session_read_token(token, slots[1], flags);
	if (rv != CKR_OK)
		return other_token_explain_side(token, rv, "cannot be opened", complaint);
	if (side->token && strcmp(side->token, token->slot_label) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s-token takes a slot's label, and that of slot %s is \"%s\"",
		                side->prefix, side->token, token->slot_label);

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
                           const struct other_side *side, CK_FLAGS *flags,
                           struct complaint *complaint)
{
	if (slot->settings.other)
		return take_second_slot(token, slot, side, flags, complaint);

	enum err err = start_module(token, side, complaint);
	if (err == ERR_OK)
		err = choose_token(token, side, flags, complaint);
	if (err != ERR_OK)
		return err;

	/* A proxy, or a second file of the library, may show the slot itself. */
	if (strcmp(token->serial, slot->serial) == 0 &&
	    strcmp(token->slot_label, slot->slot_label) == 0)
		return other_side_refuse_same(side, complaint);
	return ERR_OK;
}

/* CloudHSM has no read-only sessions. */
static CK_RV open_session(struct key_session *token, bool is_target)
{
	CK_C_OpenSession open = token->p11->C_OpenSession;
	if (!is_target &&
	    open(token->slot, CKF_SERIAL_SESSION, NULL, NULL, &token->handle) == CKR_OK)
		return CKR_OK;
	return open(token->slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &token->handle);
}

static enum err log_in(struct key_session *token, const struct other_side *side, CK_FLAGS flags,
                       struct complaint *complaint)
{
	struct path question = path_format("User PIN of the other token, %s", token->slot_label);
	if (side->pin_file) {
		if (secret_text_load(side->pin_file, NULL, NULL, 1, PIN_SIZE_MAX, &token->pin,
		                     complaint) != ERR_OK)
			return ERR_CONFIG;
	} else if (!(flags & CKF_LOGIN_REQUIRED)) {
		return ERR_OK;
	} else if (!(flags & CKF_PROTECTED_AUTHENTICATION_PATH) &&
	           prompt_secret(question.text, 1, PIN_SIZE_MAX, &token->pin, NULL) != ERR_OK) {
		return complain(complaint, ERR_CONFIG,
		                "the token \"%s\" needs its user PIN; type it on a terminal, or "
		                "give %s-pin-file FILE",
		                token->slot_label, side->prefix);
	}

	const struct secret *pin = token->pin;
	CK_RV rv = token->p11->C_Login(token->handle, CKU_USER, pin ? pin->data : NULL,
	                               pin ? pin->size : 0);
	struct path what = path_format("refuses the login%s", secret_name_origin(pin).text);
	return other_token_explain_side(token, rv, what.text, complaint);
}

enum err other_token_open(const struct options *options, const struct key_session *slot,
                          struct key_session *out, struct complaint *complaint)
{
	struct other_side side = other_side_read(options);
	CK_FLAGS flags = 0;
	*out = (struct key_session){ .is_other = true };

	enum err err = find_token(out, slot, &side, &flags, complaint);
	if (err == ERR_OK)
		err = other_token_explain_side(out, open_session(out, side.is_target),
		                               "opens no session", complaint);
	if (err == ERR_OK)
		err = log_in(out, &side, flags, complaint);
	if (err == ERR_OK)
		err = other_token_explain_side(out, key_slot_synchronize(KEY_SLOT(out), true),
		                               "cannot show its present keys", complaint);
	return err;
}

void other_token_close(struct key_session *token)
{
	key_session_close(token);
}
