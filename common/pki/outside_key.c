#include "common/pki/outside_key.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/base/terminal/output.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "common/pki/key_name.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/token/choice.h"
#include "common/token/library.h"
#include "common/token/login.h"
#include <errno.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <string.h>

#define SIGNATURE_SIZE_MAX 2048 /* bytes: RSA with 16384 bits */
#define LOGIN_FAILURE "the token refuses the login"
#define SIGN_FAILURE "the token does not sign; the key must be EC, RSA or EdDSA, with CKA_SIGN"

struct outside_key {
	struct key_name name;
	struct path path, pin_file; /* an empty pin_file: the terminal */
	bool is_unattended;         /* No person can enter a PIN. */
	CK_FUNCTION_LIST *p11;
	struct token_entry token;
	struct secret *pin;
	CK_SESSION_HANDLE session;
};

static enum err explain_result(const struct outside_key *key, CK_RV rv, const char *what,
                               struct complaint *complaint)
{
	if (token_is_wrong_pin(rv) || rv == CKR_PIN_LOCKED)
		return complain(complaint, ERR_CONFIG, "%s: the token's user PIN is %s%s",
		                key->path.text, rv == CKR_PIN_LOCKED ? "locked" : "wrong",
		                secret_name_origin(key->pin).text);
	return rv == CKR_OK
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG,
	                          "%s: %s (PKCS#11 code 0x%lx); see the token's log and manual",
	                          key->path.text, what, rv);
}

static enum err refuse_token(const struct outside_key *key, const char *what,
                             struct complaint *complaint)
{
	return complain(
		complaint, ERR_CONFIG,
		"%s: names %s, so a node could use the key; keep it in a token outside the cluster",
		key->path.text, what);
}

/* ---- the session */

static enum err choose_token(struct outside_key *key, struct complaint *complaint)
{
	struct complaint why;
	struct token_choice choice = {
		.p11 = key->p11,
		.module_path = key->name.uri.values[URI_MODULE_PATH].data,
		.uri = &key->name.uri,
		.selectors = URI_KEY_SELECTORS,
		.name = "its URI",
		.setting = "the URI",
	};
	if (token_choose(&choice, &why) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s: %s", key->path.text, why.text);

	CK_SLOT_INFO maker;
	if (key->p11->C_GetSlotInfo(choice.token.slot, &maker) == CKR_OK &&
	    memcmp(maker.manufacturerID, "Craton ", strlen("Craton ")) == 0)
		return refuse_token(key, "a slot of Craton", complaint);

	bool is_first_use = !key->token.info.flags;
	if (is_first_use && uri_check_skipped(choice.uri, choice.mismatched, 0, &why) != ERR_OK)
		output_printf(stderr, "%s: warning: %s: %s\n", program_invocation_short_name,
		              key->path.text, why.text);

	key->token = choice.token;
	return ERR_OK;
}

static enum err obtain_pin(struct outside_key *key, struct complaint *complaint)
{
	if (key->pin)
		return ERR_OK;
	if (*key->pin_file.text) {
		struct pin_input stored = { .file = key->pin_file.text };
		return pin_input_read(&stored, &key->pin, complaint) == ERR_OK ? ERR_OK
		                                                               : ERR_CONFIG;
	}

	if (!token_needs_pin(key->token.info.flags))
		return ERR_OK;
	if (key->is_unattended)
		return complain(complaint, ERR_CONFIG,
		                "%s: its token needs the user PIN, which a timer cannot type; give "
		                "--passphrase-file FILE",
		                key->path.text);

	struct path question = path_format("User PIN of token %s, for %s", key->token.label,
	                                   key->path.text);
	struct pin_input typed = { .question = question.text };
	if (pin_input_read(&typed, &key->pin, NULL) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: its token needs the user PIN; type it on a terminal, or give "
		                "--passphrase-file FILE",
		                key->path.text);
	return ERR_OK;
}

/* A refusal is recorded under the token's name, because a change of authority renames the key's
 * file. A key may have a PIN of its own for the context-specific login. */
static enum err log_in(const struct outside_key *key, CK_USER_TYPE user,
                       struct complaint *complaint)
{
	const CK_TOKEN_INFO *info = &key->token.info;
	if (*key->pin_file.text && (info->flags & CKF_USER_PIN_LOCKED))
		return explain_result(key, CKR_PIN_LOCKED, LOGIN_FAILURE, complaint);

	struct path folder = path_parent(key->path.text);
	const struct bytes token[] = {
		{ info->label, sizeof info->label },
		{ info->serialNumber, sizeof info->serialNumber },
		{ &user, sizeof user },
	};
	struct pin_guard guard = {
		.folder = folder.text,
		.token = token,
		.token_count = COUNT(token),
	};
	if (info->flags & TOKEN_WRONG_PIN_FLAGS)
		guard.wrong_pin_advice = "log in once with the token's own tool";

	struct complaint why;
	struct token_login login = {
		.p11 = key->p11,
		.slot = key->token.slot,
		.session = key->session,
		.user = user,
		.pin = key->pin,
		.refusal_flags = TOKEN_WRONG_PIN_FLAGS,
		.guard = &guard,
	};
	if (token_log_in(&login, &why) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s: %s", key->path.text, why.text);
	return explain_result(key, login.rv, LOGIN_FAILURE, complaint);
}

/* `count` is 0, 1, or 2 for several. */
static CK_RV search_token(const struct outside_key *key, CK_ATTRIBUTE *template, CK_ULONG size,
                          CK_OBJECT_HANDLE found[2], CK_ULONG *count)
{
	CK_RV rv = key->p11->C_FindObjectsInit(key->session, template, size);
	if (rv == CKR_OK) {
		rv = key->p11->C_FindObjects(key->session, found, 2, count);
		key->p11->C_FindObjectsFinal(key->session);
	}
	return rv;
}

/* Recognises the closed key of any domain by its label (backend/domain/domain_label.h). */
static bool is_domain_key(const struct outside_key *key, CK_OBJECT_HANDLE object)
{
	char text[64] = "";
	CK_ATTRIBUTE label = { CKA_LABEL, text, sizeof text - 1 };
	if (key->p11->C_GetAttributeValue(key->session, object, &label, 1) != CKR_OK)
		return false;
	return reserved_labels_include((struct bytes){ text, strlen(text) }) &&
	       strstr(text, "closed");
}

static CK_RV find_domain_key(const struct outside_key *key, bool *is_found)
{
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_RV rv = key->p11->C_FindObjectsInit(
		key->session, &(CK_ATTRIBUTE){ CKA_CLASS, &class, sizeof class }, 1);
	if (rv != CKR_OK)
		return rv;

	CK_ULONG count = 1;
	while (rv == CKR_OK && count && !*is_found) {
		CK_OBJECT_HANDLE object;
		rv = key->p11->C_FindObjects(key->session, &object, 1, &count);
		*is_found = rv == CKR_OK && count && is_domain_key(key, object);
	}

	key->p11->C_FindObjectsFinal(key->session);
	return rv;
}

static enum err find_object(struct outside_key *key, CK_OBJECT_HANDLE *out,
                            struct complaint *complaint)
{
	CK_OBJECT_HANDLE found[2] = { 0 };
	CK_ULONG count = 0;
	struct key_template template;
	bool has_domain = false;
	CK_RV rv = find_domain_key(key, &has_domain);
	if (has_domain)
		return refuse_token(key, "a token that has a cluster's domain keys", complaint);
	key->name.class = CKO_PRIVATE_KEY;
	key_name_fill_template(&key->name, 0, &template);
	if (rv == CKR_OK)
		rv = search_token(key, template.attributes, template.count, found, &count);
	if (rv == CKR_OK && count != 1)
		return complain(complaint, ERR_CONFIG,
		                "%s: the token has %s private keys of this name; give object=LABEL "
		                "and id=ID of one, as `pkcs11-tool --login "
		                "--list-objects` shows them",
		                key->path.text, count ? "several" : "no");
	*out = found[0];
	return explain_result(key, rv, "the token cannot be searched", complaint);
}

/* Logs in, and finds the key. C_Finalize follows in any case. */
static enum err begin_session(struct outside_key *key, CK_OBJECT_HANDLE *object,
                              struct complaint *complaint)
{
	const char *arguments = key->name.uri.values[URI_INIT_ARGUMENTS].data;
	CK_RV rv = token_library_start(key->p11, arguments, TOKEN_LOCKING_DEFAULT);
	if (rv == CKR_ARGUMENTS_BAD)
		return explain_result(
			key, rv, "the module does not start; check x-init-arguments in the URI",
			complaint);

	enum err err = explain_result(
		key, rv, "the module does not start for this user and environment", complaint);
	if (err == ERR_OK)
		err = choose_token(key, complaint);
	if (err != ERR_OK)
		return err;

	rv = token_open_session(key->p11, key->token.slot, TOKEN_PREFER_READ_ONLY, &key->session);
	err = explain_result(key, rv, "the token opens no session", complaint);
	if (err == ERR_OK)
		err = obtain_pin(key, complaint);

	/* A login on a PIN pad would wait for a person. */
	if (key->is_unattended && !key->pin &&
	    (key->token.info.flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		return err;

	if (err == ERR_OK && (key->pin || (key->token.info.flags & CKF_LOGIN_REQUIRED)))
		err = log_in(key, CKU_USER, complaint);
	return err == ERR_OK ? find_object(key, object, complaint) : err;
}

/* ---- opening */

static enum err load_module(struct outside_key *key, const char *uri, struct complaint *complaint)
{
	struct complaint cause;
	if (strcasestr(uri, "pin-value="))
		return complain(complaint, ERR_CONFIG,
		                "%s: the URI has a pin-value; leave it out, or use pin-source=FILE",
		                key->path.text);
	if (key_name_parse(uri, &key->name, &cause) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s: %s", key->path.text, cause.text);
	if (*key->name.uri.values[URI_MODULE_PATH].data != '/')
		return complain(complaint, ERR_CONFIG,
		                "%s: the URI needs its module's absolute path; end it with "
		                "?module-path=/FOLDER/MODULE.so",
		                key->path.text);

	const struct uri_value *values = key->name.uri.values;
	struct token_library library;
	if (token_library_load(values[URI_MODULE_PATH].data, values[URI_ENTRY_POINT].data, &library,
	                       &cause) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: the module cannot be loaded: %s; correct the URI",
		                key->path.text, cause.text);

	key->p11 = library.p11;
	return ERR_OK;
}

enum err outside_key_open(const char *uri, const char *path, const char *pin_file,
                          struct outside_key **out, struct complaint *complaint)
{
	struct outside_key *key = *out = calloc(1, sizeof *key);
	if (!key)
		return complain(complaint, ERR_CONFIG, "out of memory");
	key->path = path_format("%s", path);
	enum err err = load_module(key, uri, complaint);
	if (err != ERR_OK)
		return err;
	const char *source = key->name.uri.values[URI_PIN_SOURCE].data;
	key->pin_file = *source && *source != '/'
	                        ? path_format("%s/%s", path_parent(path).text, source)
	                        : path_format("%s", *source || !pin_file ? source : pin_file);
	return ERR_OK;
}

void outside_key_destroy(struct outside_key *key)
{
	if (key)
		secret_destroy(key->pin);
	free(key);
}

enum err outside_key_check_unattended(const char *uri, const char *path, const char *pin_file,
                                      struct complaint *complaint)
{
	struct outside_key *key = NULL;
	CK_OBJECT_HANDLE object = 0;
	enum err err = outside_key_open(uri, path, pin_file, &key, complaint);
	if (err == ERR_OK) {
		key->is_unattended = true;
		err = begin_session(key, &object, complaint);
		key->p11->C_Finalize(NULL);
	}

	outside_key_destroy(key);
	return err;
}

const CK_TOKEN_INFO *outside_key_get_info(const struct outside_key *key)
{
	return &key->token.info;
}

/* ---- signing */

/* PKCS#11 has r and s side by side, and OpenSSL an ECDSA-Sig-Value (RFC 3279, 2.2.3). */
static void append_ecdsa(struct buf *out, const uint8_t *signature, int half)
{
	unsigned char *der = NULL;
	ECDSA_SIG *pair = ECDSA_SIG_new();
	int size = pair && ECDSA_SIG_set0(pair, BN_bin2bn(signature, half, NULL),
	                                  BN_bin2bn(signature + half, half, NULL))
	                   ? i2d_ECDSA_SIG(pair, &der)
	                   : 0;
	if (size > 0)
		buf_add(out, der, (size_t)size);
	OPENSSL_free(der);
	ECDSA_SIG_free(pair);
}

/* The hash is computed here, since many tokens have only the raw mechanisms. */
static enum err sign_data(const struct outside_key *key, CK_OBJECT_HANDLE object,
                          const char **digest, struct bytes data, struct buf *out,
                          struct complaint *complaint)
{
	const struct hash_facts *hash = hash_facts(*digest && strstr(*digest, "384") ? CKM_SHA384
	                                                                             : CKM_SHA256);
	uint8_t input[sizeof hash->info + EVP_MAX_MD_SIZE], signature[SIGNATURE_SIZE_MAX];
	CK_ULONG size = sizeof signature;
	CK_KEY_TYPE type = CKK_VENDOR_DEFINED;
	CK_BBOOL needs_login = CK_FALSE;
	key->p11->C_GetAttributeValue(key->session, object,
	                              &(CK_ATTRIBUTE){ CKA_KEY_TYPE, &type, sizeof type }, 1);
	key->p11->C_GetAttributeValue(
		key->session, object,
		&(CK_ATTRIBUTE){ CKA_ALWAYS_AUTHENTICATE, &needs_login, sizeof needs_login }, 1);
	CK_MECHANISM mechanism = { .mechanism = type == CKK_RSA          ? CKM_RSA_PKCS
		                                : type == CKK_EC_EDWARDS ? CKM_EDDSA
		                                                         : CKM_ECDSA };
	size_t info_size = type == CKK_RSA ? hash->info_size : 0;
	memcpy(input, hash->info, info_size);
	if (type == CKK_EC_EDWARDS)
		*digest = NULL;
	else if (EVP_Digest(data.data, data.size, input + info_size, NULL,
	                    digest_algorithm(hash->name), NULL))
		data = (struct bytes){ input, info_size + hash->size };
	else
		return complain(complaint, ERR_CONFIG, "out of memory");
	CK_RV rv = key->p11->C_SignInit(key->session, &mechanism, object);
	if (rv == CKR_OK && needs_login && log_in(key, CKU_CONTEXT_SPECIFIC, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (rv == CKR_OK)
		rv = key->p11->C_Sign(key->session, (CK_BYTE *)data.data, data.size, signature,
		                      &size);
	if (rv == CKR_OK && mechanism.mechanism == CKM_ECDSA)
		append_ecdsa(out, signature, (int)size / 2);
	else if (rv == CKR_OK)
		buf_add(out, signature, size);
	return explain_result(key, rv, SIGN_FAILURE, complaint);
}

enum err outside_key_sign(struct outside_key *key, const char **digest, struct bytes data,
                          struct buf *out, struct complaint *complaint)
{
	CK_OBJECT_HANDLE object = 0;
	enum err err = begin_session(key, &object, complaint);
	if (err == ERR_OK)
		err = sign_data(key, object, digest, data, out, complaint);
	key->p11->C_Finalize(NULL);
	return err;
}
