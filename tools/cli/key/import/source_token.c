#include "tools/cli/key/import/source_token.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include "common/base/secret_text.h"
#include "common/pki/key_name.h"
#include "common/cryptoki/key_types.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define USE_IN_PLACE \
	"use it there as a resident key (`cratond offer`, see resident.md), import its original " \
	"file, or create a new key"

#define TOKENS_MAX 256
#define PIN_SIZE_MAX 255

enum err source_token_explain(CK_RV rv, const char *what, struct complaint *complaint)
{
	if (rv == CKR_OK)
		return ERR_OK;
	if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LEN_RANGE)
		return complain(complaint, ERR_REFUSED,
		                "the other token %s: the PIN is wrong; give that token's user PIN, "
		                "not the slot's",
		                what);
	if (rv == CKR_KEY_NOT_WRAPPABLE || rv == CKR_KEY_UNEXTRACTABLE)
		return complain(complaint, ERR_REFUSED,
		                "the other token does not let this key out, so it cannot "
		                "move; " USE_IN_PLACE);
	return complain(complaint, ERR_TOKEN,
	                "the other token %s: PKCS#11 code 0x%lx; see its maker's log and manual",
	                what, rv);
}

/* ---- opening */

static bool read_label(struct key_session *session, CK_SLOT_ID slot, char label[33],
                       CK_FLAGS *flags)
{
	CK_TOKEN_INFO info;
	int size = sizeof info.label;
	if (session->p11->C_GetTokenInfo(slot, &info) != CKR_OK ||
	    !(info.flags & CKF_TOKEN_INITIALIZED))
		return false;
	while (size && info.label[size - 1] == ' ')
		size--;
	snprintf(label, 33, "%.*s", size, (const char *)info.label);
	*flags = info.flags;
	return true;
}

/* A PIN goes only to a token that is named unmistakably, since each wrong one counts towards its
 * lock. */
static enum err choose_token(struct key_session *session, const struct options *options,
                             CK_FLAGS *flags, struct complaint *complaint)
{
	CK_SLOT_ID slots[TOKENS_MAX];
	CK_ULONG count = TOKENS_MAX, match_count = 0;
	char labels[384] = "", label[sizeof session->slot_label];
	CK_RV rv = session->p11->C_GetSlotList(CK_TRUE, slots, &count);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
		if (!read_label(session, slots[i], label, flags))
			continue;
		snprintf(labels + strlen(labels), sizeof labels - strlen(labels), "%s\"%s\"",
		         *labels ? ", " : "", label);
		if (!options->from_token || strcmp(options->from_token, label) == 0) {
			session->slot = slots[i];
			match_count++;
		}
	}
	if (rv != CKR_OK)
		return source_token_explain(rv, "cannot be found", complaint);
	if (!*labels)
		return complain(complaint, ERR_NOT_FOUND,
		                "%s shows no token; run the command with the user and settings of "
		                "its application",
		                options->from_module);
	if (match_count != 1 || !read_label(session, session->slot, session->slot_label, flags))
		return complain(complaint, ERR_CONFIG,
		                "--from-token must name exactly one token of %s, which has: %s",
		                options->from_module, labels);
	return ERR_OK;
}

static enum err log_in(const struct key_session *session, const char *pin_file, CK_FLAGS flags,
                       struct complaint *complaint)
{
	char question[64];
	struct secret *pin = NULL;
	snprintf(question, sizeof question, "User PIN of the other token, %s", session->slot_label);
	if (pin_file &&
	    secret_text_load(pin_file, NULL, NULL, 1, PIN_SIZE_MAX, &pin, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (!pin_file && !(flags & CKF_LOGIN_REQUIRED))
		return ERR_OK;
	if (!pin_file && !(flags & CKF_PROTECTED_AUTHENTICATION_PATH) &&
	    prompt_secret(question, 1, PIN_SIZE_MAX, &pin, NULL) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "the token \"%s\" needs its user PIN; type it on a terminal, or "
		                "give --from-pin-file FILE",
		                session->slot_label);
	CK_RV rv = session->p11->C_Login(session->handle, CKU_USER, pin ? pin->data : NULL,
	                                 pin ? pin->size : 0);
	struct path what = path_format("refuses the login%s", secret_name_origin(pin).text);
	secret_destroy(pin);
	return source_token_explain(rv, what.text, complaint);
}

enum err source_token_open(const struct options *options, struct source_token *out,
                           struct complaint *complaint)
{
	struct key_session *session = &out->session;
	CK_FUNCTION_LIST *functions = NULL;
	CK_FLAGS flags = 0;
	*out = (struct source_token){ .certificates = { .path = options->from_module } };
	enum err err = key_module_open(options->from_module, &functions, NULL, complaint);
	if (err != ERR_OK)
		return err;
	CK_RV rv = functions->C_Initialize(NULL);
	if (rv == CKR_CRYPTOKI_ALREADY_INITIALIZED)
		return complain(
			complaint, ERR_CONFIG,
			"%s is the slot's own module; --from-module names that of the other token",
			options->from_module);
	if (rv != CKR_OK)
		return source_token_explain(
			rv, "has a module that does not start for this user and environment",
			complaint);
	session->p11 = functions;
	err = choose_token(session, options, &flags, complaint);
	if (err == ERR_OK)
		err = source_token_explain(functions->C_OpenSession(session->slot,
		                                                    CKF_SERIAL_SESSION, NULL, NULL,
		                                                    &session->handle),
		                           "opens no session", complaint);
	return err == ERR_OK ? log_in(session, options->from_pin_file, flags, complaint) : err;
}

void source_token_close(struct source_token *token)
{
	if (token->session.p11)
		token->session.p11->C_Finalize(NULL);
	attribute_list_finish(&token->key);
	key_file_finish(&token->certificates);
}

/* ---- finding the key */

static CK_RV search_name(const struct source_token *token, const struct key_name *name,
                         struct neighbours *found)
{
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < name->filter_count; i++) {
		struct key_template template;
		key_name_fill_template(name, i, &template);
		if (id_is_zero(&name->filters[i].object))
			rv = neighbours_search(found, &token->session, template.attributes,
			                       template.count,
			                       &(struct key_mark){ .is_known = false });
	}
	return rv;
}

static enum err find_key(struct source_token *token, const char *text, CK_OBJECT_HANDLE *out,
                         struct complaint *complaint)
{
	struct key_name name;
	size_t count = 0;
	enum err err = key_name_parse(text, &name, complaint);
	if (err != ERR_OK)
		return err;
	struct neighbours found = { .count = 0 };
	CK_RV rv = search_name(token, &name, &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		if (found.list[i].class == CKO_PRIVATE_KEY ||
		    found.list[i].class == CKO_SECRET_KEY) {
			*out = found.list[i].handle;
			count++;
		}
	neighbours_finish(&found);
	if (rv == CKR_OK && count != 1)
		return complain(complaint, ERR_NOT_FOUND,
		                "the token \"%s\" has %zu private or secret keys named %s; name "
		                "one by its label or id, as "
		                "`pkcs11-tool --login --list-objects` shows them",
		                token->session.slot_label, count, text);
	if (rv == CKR_OK)
		rv = neighbours_read_object(&token->session, *out, &token->key);
	return source_token_explain(rv, "cannot be searched", complaint);
}

/* Tokens leave out the attributes of the uses that these types lack, and the slot's defaults would
 * turn them on. */
static CK_RV read_post_quantum(const struct source_token *token, CK_OBJECT_HANDLE key,
                               struct attribute_list *out)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_PARAMETER_SET, CKA_DECAPSULATE,
		                                   CKA_ALWAYS_AUTHENTICATE };
	bool signs = key_type_of(out)->uses & CKF_SIGN;
	bool is_set = attribute_list_set_bool(out, CKA_DECRYPT, false) == ERR_OK &&
	              attribute_list_set_bool(out, CKA_UNWRAP, false) == ERR_OK &&
	              attribute_list_set_bool(out, CKA_SIGN_RECOVER, false) == ERR_OK &&
	              (signs || attribute_list_set_bool(out, CKA_SIGN, false) == ERR_OK);
	return is_set ? neighbours_read(&token->session, key, KEY_TEMPLATE(types), out)
	              : CKR_HOST_MEMORY;
}

/* The key keeps its uses. A stated length removes the zeros with which SoftHSM pads a secret. */
static CK_RV read_template(const struct source_token *token, CK_OBJECT_HANDLE key,
                           struct attribute_list *out)
{
	static const CK_ATTRIBUTE_TYPE of_both[] = {
		CKA_CLASS,  CKA_KEY_TYPE,          CKA_SIGN, CKA_DECRYPT, CKA_UNWRAP,
		CKA_DERIVE, CKA_ALLOWED_MECHANISMS
	};
	static const CK_ATTRIBUTE_TYPE of_private[] = { CKA_SIGN_RECOVER, CKA_ALWAYS_AUTHENTICATE },
				       of_secret[] = { CKA_VERIFY, CKA_ENCRYPT, CKA_WRAP };
	uint64_t size = attribute_list_ulong(&token->key, CKA_VALUE_LEN, 0);
	CK_RV rv = neighbours_read(&token->session, key, KEY_TEMPLATE(of_both), out);
	if (rv != CKR_OK)
		return rv;
	if (key_type_of(out)->layout == KEY_LAYOUT_PARAMETER_SET)
		return read_post_quantum(token, key, out);
	if (attribute_list_ulong(out, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY)
		return neighbours_read(&token->session, key, KEY_TEMPLATE(of_private), out);
	if (size && key_type_of(out)->layout == KEY_LAYOUT_SIZED_SECRET &&
	    attribute_list_set_ulong(out, CKA_VALUE_LEN, size) != ERR_OK)
		return CKR_HOST_MEMORY;
	return neighbours_read(&token->session, key, KEY_TEMPLATE(of_secret), out);
}

/* ---- the key's public key and certificates */

static CK_RV read_certificates(struct source_token *token, CK_ATTRIBUTE_TYPE type,
                               struct bytes wanted)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_CERTIFICATE),
		                    { type, (void *)wanted.data, wanted.size } };
	struct key_handles found;
	CK_RV rv = key_slot_find(KEY_SLOT(&token->session), KEY_TEMPLATE(template), &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++) {
		struct attribute_list object;
		rv = key_session_read(&token->session, found.list[i],
		                      &(CK_ATTRIBUTE_TYPE){ CKA_VALUE }, 1, &object);
		struct bytes value = attribute_list_bytes(&object, CKA_VALUE);
		X509 *certificate = value.size
		                            ? d2i_X509(NULL, &(const unsigned char *){ value.data },
		                                       (long)value.size)
		                            : NULL;
		if (certificate &&
		    key_file_add_certificate(&token->certificates, certificate, NULL) != ERR_OK)
			rv = CKR_BUFFER_TOO_SMALL;
		attribute_list_finish(&object);
	}
	free(found.list);
	return rv;
}

/* Those with the key's id or label, and then those of their issuers. */
static CK_RV read_chains(struct source_token *token)
{
	CK_ATTRIBUTE_TYPE link = attribute_list_get(&token->key, CKA_ID) ? CKA_ID : CKA_LABEL;
	CK_RV rv = read_certificates(token, link, attribute_list_bytes(&token->key, link));
	for (size_t i = 0; rv == CKR_OK && i < token->certificates.certificate_count; i++) {
		const unsigned char *issuer = NULL;
		size_t size = 0;
		if (X509_NAME_get0_der(X509_get_issuer_name(token->certificates.certificates[i]),
		                       &issuer, &size))
			rv = read_certificates(token, CKA_SUBJECT, (struct bytes){ issuer, size });
	}
	return rv;
}

/* The slot's own view of the key is the more reliable one. It does not tell the public key of every
 * type. */
static enum err describe_key(struct source_token *token, const struct attribute_list *trial,
                             struct import *import, struct complaint *complaint)
{
	import->mark = neighbours_mark_key(trial);
	if (attribute_list_ulong(trial, CKA_CLASS, CKO_DATA) != CKO_PRIVATE_KEY)
		return ERR_OK;
	CK_RV rv = import->mark.is_known ? CKR_OK
	                                 : neighbours_find_partner(&token->session, &token->key,
	                                                           &import->public_key);
	if (rv == CKR_OK)
		rv = read_chains(token);
	enum err err = source_token_explain(
		rv, "does not show the key's public key or certificates", complaint);
	if (err == ERR_OK && import->mark.is_known)
		err = key_parts_describe_object(trial, import->source, &import->public_key,
		                                complaint);
	import->mark = key_parts_mark(&import->public_key);
	return err;
}

enum err source_token_export(struct source_token *token, const char *name,
                             const struct key_session *slot, struct import *import,
                             struct complaint *complaint)
{
	CK_OBJECT_HANDLE key = 0, trial = 0;
	struct attribute_list arrived = { 0 };
	enum err err = find_key(token, name, &key, complaint);
	if (err == ERR_OK && !attribute_list_bool(&token->key, CKA_EXTRACTABLE, true))
		return complain(
			complaint, ERR_REFUSED,
			"%s is not extractable, so it cannot leave its token; " USE_IN_PLACE, name);
	if (err == ERR_OK)
		err = source_token_explain(read_template(token, key, &import->key),
		                           "does not show the key's attributes", complaint);
	if (err == ERR_OK)
		err = transport_wrap_key(&token->session, key, slot, import, &trial, complaint);
	if (err == ERR_OK)
		err = key_explain(neighbours_read_object(slot, trial, &arrived), complaint,
		                  "the unwrapped key cannot be read");
	if (err == ERR_OK)
		err = describe_key(token, &arrived, import, complaint);
	attribute_list_finish(&arrived);
	return err;
}
