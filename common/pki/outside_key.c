#include "common/pki/outside_key.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/prompt.h"
#include "common/cryptoki/reserved_labels.h"
#include "common/pki/key_name.h"
#include "common/pki/refused_pin.h"
#include "common/cryptoki/mechanism_table.h"
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define TOKENS_MAX 1024
#define PIN_SIZE_MAX 255
#define SIGNATURE_SIZE_MAX 2048 /* bytes: RSA with 16384 bits */
#define LOGIN_FAILURE "the token refuses the login"
#define SIGN_FAILURE "the token does not sign; the key must be EC, RSA or EdDSA, with CKA_SIGN"
#define WRONG_PIN_FLAGS (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_LOCKED)

struct outside_key {
	struct key_name name;
	struct path path, pin_file; /* an empty pin_file: the terminal */
	bool is_unattended;         /* No person can enter a PIN. */
	CK_FUNCTION_LIST *p11;
	CK_SLOT_ID slot;
	CK_TOKEN_INFO info;
	struct secret *pin;
	CK_SESSION_HANDLE session;
};

static enum err explain_result(const struct outside_key *key, CK_RV rv, const char *what,
                               struct complaint *complaint)
{
	if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_LEN_RANGE || rv == CKR_PIN_LOCKED)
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

static struct path unpad_text(const unsigned char *text, size_t size)
{
	while (size && text[size - 1] == ' ')
		size--;
	return path_format("%.*s", (int)size, (const char *)text);
}

/* A PIN goes only to a token that is named unmistakably, since each wrong one counts towards its
 * lock. */
static enum err choose_slot(struct outside_key *key, struct complaint *complaint)
{
	CK_SLOT_ID slots[TOKENS_MAX];
	CK_ULONG count = TOKENS_MAX, match_count = 0;
	CK_TOKEN_INFO found;
	CK_SLOT_INFO maker;
	CK_RV rv = key->p11->C_GetSlotList(CK_TRUE, slots, &count);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
		if (key->p11->C_GetTokenInfo(slots[i], &found) != CKR_OK ||
		    !(found.flags & CKF_TOKEN_INITIALIZED) ||
		    !key_name_fits_slot(
			    &key->name, slots[i], unpad_text(found.label, sizeof found.label).text,
			    unpad_text(found.serialNumber, sizeof found.serialNumber).text))
			continue;
		if (key->p11->C_GetSlotInfo(slots[i], &maker) == CKR_OK &&
		    memcmp(maker.manufacturerID, "Craton ", strlen("Craton ")) == 0)
			return refuse_token(key, "a slot of Craton", complaint);
		key->slot = slots[i];
		key->info = found;
		match_count++;
	}
	if (rv == CKR_OK && match_count != 1)
		return complain(complaint, ERR_CONFIG, "%s: %lu tokens of %s fit the URI; %s",
		                key->path.text, match_count,
		                key->name.uri.values[URI_MODULE_PATH].data,
		                match_count ? "add token=LABEL or serial=NUMBER"
		                            : "connect the token, or correct the URI");
	return explain_result(key, rv, "the tokens cannot be listed", complaint);
}

static enum err obtain_pin(struct outside_key *key, struct complaint *complaint)
{
	const CK_TOKEN_INFO *info = &key->info;
	if (!key->pin && *key->pin_file.text)
		return secret_text_load(key->pin_file.text, NULL, NULL, 1, PIN_SIZE_MAX, &key->pin,
		                        complaint) == ERR_OK
		               ? ERR_OK
		               : ERR_CONFIG;
	if (key->is_unattended && (info->flags & CKF_LOGIN_REQUIRED) &&
	    !(info->flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		return complain(complaint, ERR_CONFIG,
		                "%s: its token needs the user PIN, which a timer cannot type; give "
		                "--passphrase-file FILE",
		                key->path.text);

	struct path question = path_format("User PIN of token %s, for %s",
	                                   unpad_text(info->label, sizeof info->label).text,
	                                   key->path.text);
	bool is_typed = !key->pin && (info->flags & CKF_LOGIN_REQUIRED) &&
	                !(info->flags & CKF_PROTECTED_AUTHENTICATION_PATH);
	if (is_typed && prompt_secret(question.text, 1, PIN_SIZE_MAX, &key->pin, NULL) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: its token needs the user PIN; type it on a terminal, or give "
		                "--passphrase-file FILE",
		                key->path.text);
	return ERR_OK;
}

static CK_RV send_pin(const struct outside_key *key, CK_USER_TYPE user)
{
	CK_RV rv = key->p11->C_Login(key->session, user, key->pin ? key->pin->data : NULL,
	                             key->pin ? key->pin->size : 0);
	return rv == CKR_USER_ALREADY_LOGGED_IN ? CKR_OK : rv;
}

/* Some tokens answer a wrong PIN with a vague code, and show it only in their flags. */
static bool is_refusal(const struct outside_key *key, CK_RV rv)
{
	CK_TOKEN_INFO info;
	if (rv == CKR_PIN_INCORRECT || rv == CKR_PIN_INVALID || rv == CKR_PIN_LEN_RANGE ||
	    rv == CKR_PIN_LOCKED)
		return true;

	return rv != CKR_OK && key->p11->C_GetTokenInfo(key->slot, &info) == CKR_OK &&
	       (info.flags & WRONG_PIN_FLAGS);
}

/* The record is named after the token, because a change of authority renames the key's file. A key
 * may have a PIN of its own for the context-specific login. */
static struct path locate_refusal(const struct outside_key *key, CK_USER_TYPE user)
{
	const struct bytes token[] = {
		{ key->info.label, sizeof key->info.label },
		{ key->info.serialNumber, sizeof key->info.serialNumber },
		{ &user, sizeof user },
	};
	return refused_pin_locate(path_parent(key->path.text).text, token, COUNT(token), key->pin);
}

/* In a folder that can have no record, only the token's flags tell of an earlier refusal. */
static enum err check_stored_pin(const struct outside_key *key, const struct path *record,
                                 struct complaint *complaint)
{
	struct complaint cause;
	struct path folder = path_parent(record->text);
	if (key->info.flags & CKF_USER_PIN_LOCKED)
		return explain_result(key, CKR_PIN_LOCKED, LOGIN_FAILURE, complaint);
	if (refused_pin_check(record, key->pin, &cause) != ERR_OK)
		return complain(complaint, ERR_CONFIG, "%s: %s", key->path.text, cause.text);

	if ((key->info.flags & WRONG_PIN_FLAGS) && access(folder.text, W_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s: the token has refused a PIN, which may be this one, and %s "
		                "cannot be written to record that; correct the PIN, then log in "
		                "once with the token's own tool",
		                key->path.text, folder.text);
	return ERR_OK;
}

/* A PIN from a file is not sent again after a refusal. A typed PIN is always sent. */
static enum err log_in_locked(const struct outside_key *key, CK_USER_TYPE user,
                              struct complaint *complaint)
{
	struct path record = locate_refusal(key, user);
	bool is_stored = *key->pin_file.text;
	if (is_stored && check_stored_pin(key, &record, complaint) != ERR_OK)
		return ERR_CONFIG;

	CK_RV rv = send_pin(key, user);
	if (rv == CKR_OK && !is_stored)
		unlink(record.text);

	if (is_stored && is_refusal(key, rv) && !refused_pin_save(&record))
		return complain(complaint, ERR_CONFIG,
		                "%s: the token's user PIN is wrong%s, and that cannot be recorded: "
		                "%s; correct the PIN before the command runs again",
		                key->path.text, secret_name_origin(key->pin).text, strerror(errno));
	return explain_result(key, rv, LOGIN_FAILURE, complaint);
}

/* Two commands at once must not both send a wrong PIN. NFS refuses this lock, and goes without. */
static enum err log_in(const struct outside_key *key, CK_USER_TYPE user,
                       struct complaint *complaint)
{
	if (!key->pin)
		return explain_result(key, send_pin(key, user), LOGIN_FAILURE, complaint);

	int lock = open(key->path.text, O_RDONLY | O_CLOEXEC);
	if (lock < 0)
		return log_in_locked(key, user, complaint);

	flock(lock, LOCK_EX);
	enum err err = log_in_locked(key, user, complaint);
	flock(lock, LOCK_UN); /* The module may have forked a process that keeps the descriptor. */
	close(lock);
	return err;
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
	enum err err = explain_result(key, key->p11->C_Initialize(NULL),
	                              "the module does not start for this user and environment",
	                              complaint);
	if (err == ERR_OK)
		err = choose_slot(key, complaint);
	if (err == ERR_OK)
		err = explain_result(key,
		                     key->p11->C_OpenSession(key->slot, CKF_SERIAL_SESSION, NULL,
		                                             NULL, &key->session),
		                     "the token opens no session", complaint);
	if (err == ERR_OK)
		err = obtain_pin(key, complaint);

	/* A login on a PIN pad would wait for a person. */
	if (key->is_unattended && !key->pin &&
	    (key->info.flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		return err;

	if (err == ERR_OK && (key->pin || (key->info.flags & CKF_LOGIN_REQUIRED)))
		err = log_in(key, CKU_USER, complaint);
	return err == ERR_OK ? find_object(key, object, complaint) : err;
}

/* ---- opening */

static enum err load_module(struct outside_key *key, const char *uri, struct complaint *complaint)
{
	struct complaint cause;
	CK_C_GetFunctionList get_list = NULL;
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
	void *library = dlopen(key->name.uri.values[URI_MODULE_PATH].data, RTLD_NOW | RTLD_LOCAL);
	*(void **)&get_list = library ? dlsym(library, "C_GetFunctionList") : NULL;
	if (get_list && get_list(&key->p11) == CKR_OK)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s: the module cannot be loaded: %s; correct module-path", key->path.text,
	                library ? "it is not for PKCS#11" : dlerror());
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
	return &key->info;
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
