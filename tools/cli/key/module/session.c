#include "tools/cli/key/module/session.h"
#include "tools/cli/advice.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/cryptoki/key/resident_key.h"
#include "common/token/login.h"
#include "common/wire/host_names.h"
#include "tools/cli/key/module/wait_notice.h"
#include "tools/cli/slot/slots.h"
#include <stdlib.h>
#include <string.h>

/* ---- opening */

void key_session_set_token(struct key_session *session, const struct token_entry *token)
{
	session->slot = token->slot;
	memcpy(session->slot_label, token->label, sizeof session->slot_label);
	memcpy(session->serial, token->serial, sizeof session->serial);
}

static enum err open_slot(struct key_session *session, struct complaint *complaint)
{
	struct token_entry token;
	CK_RV rv = token_find_slot_at(session->p11, 0, &session->slot);
	if (rv == CKR_OK)
		rv = token_read_entry(session->p11, session->slot, &token);
	if (rv == CKR_OK) {
		key_session_set_token(session, &token);
		rv = token_open_session(session->p11, session->slot, TOKEN_READ_WRITE,
		                        &session->handle);
	}

	const struct client_config *config = &session->settings.client.config;
	struct complaint why;
	enum err err = key_explain(rv, complaint, "the slot cannot be opened with %s",
	                           config->file);
	if (err != ERR_OK && host_name_check_members(config, &why) != ERR_OK)
		complaint_set(complaint, "%s. %s", complaint->text, why.text);
	return err;
}

/* A timer shares its client, and so its count of wrong PINs, with the application. */
static enum err log_in_guarded(const struct key_session *session, struct token_login *login,
                               struct complaint *complaint)
{
	/* A member that is out of date may refuse the right PIN. */
	key_slot_synchronize(KEY_SLOT(session), false);

	CK_TOKEN_INFO info;
	CK_ULONG generation = 0;
	login->rv = session->p11->C_GetTokenInfo(session->slot, &info);
	if (login->rv == CKR_OK && session->craton)
		login->rv = session->craton->get_pin_generation(session->handle, &generation);
	if (login->rv != CKR_OK)
		return ERR_OK;

	struct path folder = pin_guard_choose_folder(session->settings.client.config.file);
	const struct bytes token[] = {
		{ info.serialNumber, sizeof info.serialNumber },
		{ &generation, sizeof generation },
	};
	struct pin_guard guard = {
		.folder = folder.text,
		.token = token,
		.token_count = COUNT(token),
	};
	if (info.flags & TOKEN_WRONG_PIN_FLAGS)
		guard.wrong_pin_advice = "log in once with `craton key list`, or set "
					 "STATE_DIRECTORY to a writable folder";

	/* A slot answers the wrong PIN that begins a lockout with CKR_PIN_LOCKED. */
	login->refusal_flags = CKF_USER_PIN_LOCKED & ~info.flags;
	login->guard = &guard;
	enum err err = token_log_in(login, complaint);
	login->guard = NULL;
	return err;
}

static enum err log_in(struct key_session *session, const struct secret *pin,
                       const struct options *options, struct complaint *complaint)
{
	struct token_login login = {
		.p11 = session->p11,
		.slot = session->slot,
		.session = session->handle,
		.user = CKU_USER,
		.pin = pin,

		/* A PIN in the options has the form that the slot has accepted. */
		.tries_both_forms = !options->pin,
	};
	if (other_side_read(options).module)
		login.accepted_pin = &session->pin;

	if (!options->due)
		(void)token_log_in(&login, NULL); /* the verdict is in login.rv */
	else if (log_in_guarded(session, &login, complaint) != ERR_OK)
		return ERR_REFUSED;

	return key_explain(login.rv, complaint, "the login to slot %lu \"%s\" failed%s",
	                   session->slot, session->slot_label, secret_name_origin(pin).text);
}

static enum err read_pin_and_log_in(struct key_session *session, const struct options *options,
                                    const struct key_name *name, struct complaint *complaint)
{
	struct path question = path_format("User PIN of slot %lu", session->slot);
	struct pin_input input = {
		.file = options->pin_file,
		.variable = "CRATON_PIN",
		.question = question.text,
		.form = PIN_FORM_EXACT,
		.size_min = PIN_SIZE_MIN,
	};
	if (!input.file && name && name->uri.values[URI_PIN_SOURCE].is_set)
		input.file = name->uri.values[URI_PIN_SOURCE].data;

	struct secret *pin = NULL;
	enum err err = pin_input_read(&input, &pin, complaint);
	if (err == ERR_OK)
		err = log_in(session, pin, options, complaint);
	secret_destroy(pin);
	return err;
}

/* The slot for module_settings_find: options->slot, else that of the URI, else NULL. A number is
 * written to `text`. */
static const char *name_slot(const struct options *options, const struct key_name *name,
                             char text[24])
{
	if (options->slot || !name)
		return options->slot;
	snprintf(text, 24, "%lu", name->uri.slot_id);
	return name->uri.values[URI_SLOT_ID].is_set ? text
	       : name->uri.values[URI_TOKEN].is_set ? name->uri.values[URI_TOKEN].data
	                                            : NULL;
}

enum err key_session_open(const struct options *options, const struct key_name *name,
                          struct key_session *out, struct complaint *complaint)
{
	char number[24];
	*out = (struct key_session){ .p11 = NULL };
	enum err err = module_settings_find(options, name_slot(options, name, number),
	                                    &out->settings, complaint);
	if (err == ERR_OK)
		err = other_side_add_slot(options, &out->settings, complaint);
	if (err != ERR_OK)
		return err;

	wait_notice_begin(&out->settings.client.config);
	err = key_module_load(options->module, &out->settings, &out->p11, &out->craton, complaint);
	if (err == ERR_OK)
		err = open_slot(out, complaint);
	wait_notice_end();
	if (err != ERR_OK)
		return err;
	if (name && !key_name_fits_slot(name, out->slot, out->slot_label, out->serial))
		return complain(complaint, ERR_CONFIG,
		                "the URI names another slot than %lu \"%s\" (serial %s); correct "
		                "it, or choose its slot with --slot",
		                out->slot, out->slot_label, out->serial);

	bool has_further_clients = out->settings.client.config.client_count > 0;
	advice_note_slot((uint32_t)out->slot, has_further_clients ? "" : out->slot_label);

	if (options->pin)
		return log_in(out, options->pin, options, complaint);
	return read_pin_and_log_in(out, options, name, complaint);
}

void key_session_close(struct key_session *session)
{
	if (session->p11 && !session->shares_module)
		session->p11->C_Finalize(NULL);
	session->p11 = NULL;
	secret_destroy(session->pin);
	session->pin = NULL;
	module_settings_close(&session->settings);
}

bool key_session_is_slot(const struct key_session *session)
{
	return session->craton || !session->is_other;
}

enum err key_session_require_current(const struct key_session *session, struct complaint *complaint)
{
	return key_explain(key_slot_synchronize(KEY_SLOT(session), true), complaint,
	                   "the present keys of slot %lu cannot be read", session->slot);
}

void key_session_warn_if_stale(const struct key_session *session)
{
	if (key_slot_synchronize(KEY_SLOT(session), false) == CKR_CRATON_NOT_CURRENT)
		fprintf(stderr, "craton: warning: no member is in contact with a majority, so this "
		                "may be out of date\n");
}

enum rights key_session_fetch_rights(const struct key_session *session)
{
	return module_settings_fetch_rights(&session->settings, (uint32_t)session->slot);
}

void key_session_warn_if_limited(const struct key_session *session)
{
	enum rights rights = key_session_fetch_rights(session);
	if (rights == RIGHTS_SIGN || rights == RIGHTS_USE)
		fprintf(stderr,
		        "craton: these attributes hold for the rights `%s`; an administrator sees "
		        "whether other clients can read the key\n",
		        rights_name(rights));
}

enum err key_session_explain_rights(const struct key_session *session, struct complaint *complaint)
{
	if (key_session_fetch_rights(session) != RIGHTS_SIGN)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "this client has only the rights `sign` in slot %lu "
	                "(CKR_KEY_FUNCTION_NOT_PERMITTED); encrypting and decrypting "
	                "need `use`, which an administrator gives with `craton slot access %lu "
	                "--add client:NAME=use`",
	                session->slot, session->slot);
}

enum err key_label_check(const char *label, struct complaint *complaint)
{
	if (!*label || strlen(label) > KEY_LABEL_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                "a key's label has 1 to %d bytes, and this one has %zu",
		                KEY_LABEL_SIZE_MAX, strlen(label));
	for (const char *at = label; *at; at++)
		if ((unsigned char)*at < ' ' || *at == 0x7f)
			return complain(complaint, ERR_CONFIG,
			                "the label \"%s\" has a control character; remove it",
			                label);
	if (uri_has_scheme(label))
		return complain(complaint, ERR_CONFIG,
		                "the label is a URI; give the new key a plain label, and choose "
		                "the slot with --slot");
	return ERR_OK;
}

/* ---- objects */

/* Leaves the attributes that have a value, each with memory for it. */
static CK_RV prepare_template(CK_ATTRIBUTE *template, size_t count, size_t *kept)
{
	for (size_t i = 0; i < count; i++) {
		CK_ULONG size = template[i].ulValueLen;
		if (size == 0 || size == CK_UNAVAILABLE_INFORMATION)
			continue;
		if (size > ATTRIBUTE_SIZE_MAX)
			return CKR_BUFFER_TOO_SMALL;
		template[*kept] = (CK_ATTRIBUTE){ template[i].type, malloc(size), size };
		if (!template[(*kept)++].pValue)
			return CKR_HOST_MEMORY;
	}
	return CKR_OK;
}

CK_RV key_session_read(const struct key_session *session, CK_OBJECT_HANDLE object,
                       const CK_ATTRIBUTE_TYPE *types, size_t count, struct attribute_list *out)
{
	CK_ATTRIBUTE template[ATTRIBUTES_MAX];
	size_t kept = 0;
	*out = (struct attribute_list){ 0 };
	for (size_t i = 0; i < count; i++)
		template[i] = (CK_ATTRIBUTE){ types[i], NULL, 0 };
	CK_RV rv = key_slot_read(KEY_SLOT(session), object, template, count);
	if (rv == CKR_OK)
		rv = prepare_template(template, count, &kept);
	if (rv == CKR_OK && kept)
		rv = session->p11->C_GetAttributeValue(session->handle, object, template, kept);
	if (rv == CKR_OK)
		rv = attributes_from_template(template, kept, out);
	for (size_t i = 0; i < kept; i++)
		free(template[i].pValue);
	return rv;
}

CK_RV key_session_read_each(const struct key_session *session, CK_OBJECT_HANDLE object,
                            const CK_ATTRIBUTE_TYPE *types, size_t count,
                            struct attribute_list *out)
{
	size_t step = session->craton ? count : 1;
	CK_RV rv = CKR_OK;

	for (size_t i = 0; rv == CKR_OK && i < count; i += step) {
		struct attribute_list found;
		rv = key_session_read(session, object, &types[i], step, &found);
		if (rv == CKR_OK || rv == CKR_ATTRIBUTE_TYPE_INVALID ||
		    rv == CKR_ATTRIBUTE_SENSITIVE)
			rv = attribute_list_rv(attribute_list_set_all(out, &found));
		attribute_list_finish(&found);
	}
	return rv;
}

bool key_session_is_resident(const struct key_session *session, CK_OBJECT_HANDLE key)
{
	CK_ATTRIBUTE attribute = { CKA_CRATON_RESIDENT, NULL, 0 };
	return session->p11->C_GetAttributeValue(session->handle, key, &attribute, 1) == CKR_OK;
}
