#include "tools/loader/loader.h"
#include "tools/loader/installation.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- return values */

#define NO_SERVICE \
	"no member answered, or a change found no majority", "`craton doctor` finds the cause"
#define NO_SUPPORT(what) \
	"the cluster's tokens do not support this " what, "`craton status` shows what they lack"
#define NO_TEMPLATE "the slot or its tokens refuse a key with these attributes", NULL
#define REASON(rv, ...) { rv, #rv, __VA_ARGS__ }

static const struct return_code_text {
	CK_RV rv;
	const char *name, *text, *remedy;
} reasons[] = {
	REASON(CKR_DEVICE_ERROR,
	       "no member answered, or a change found no majority, or every token failed the call",
	       "`craton status` or `craton doctor` finds the cause"),
	REASON(CKR_DEVICE_REMOVED, NO_SERVICE),
	REASON(CKR_TOKEN_NOT_PRESENT, NO_SERVICE),
	REASON(CKR_CRATON_NOT_CURRENT,
	       "no member is in contact with a majority, so its keys may be out of date",
	       "see `craton status`, then repeat the command"),
	REASON(CKR_FUNCTION_FAILED, "a change found no majority, or a token failed",
	       "see `craton status` or `craton doctor`, then repeat the command"),
	REASON(CKR_GENERAL_ERROR, "the library or the token gave no reason",
	       "CRATON_DEBUG=stderr shows the library's log"),
	REASON(CKR_HOST_MEMORY, "out of memory", NULL),
	REASON(CKR_SLOT_ID_INVALID,
	       "the slot does not exist, or its access list does not admit this client",
	       "`craton doctor` shows the slots that it sees"),
	REASON(CKR_DEVICE_MEMORY, "the slot's quota, a node's disk or a token is full",
	       "see `craton slot list` and `craton status`. With keep-destroyed, destroyed keys "
	       "count until root on a node runs `craton slot purge`"),
	REASON(CKR_PIN_INCORRECT, "the PIN is wrong",
	       "give the slot's user PIN, not that of a node's token"),
	REASON(CKR_PIN_LEN_RANGE, "the PIN is too short or too long", "give the slot's user PIN"),
	REASON(CKR_PIN_LOCKED, "locked after too many wrong PINs",
	       "wait, or have an administrator run `craton slot unlock SLOT`"),
	REASON(CKR_USER_PIN_NOT_INITIALIZED, "the slot has no user PIN",
	       "`craton slot pin SLOT --reset` sets one"),
	REASON(CKR_USER_NOT_LOGGED_IN, "the login has been ended", "run the command again"),
	REASON(CKR_SESSION_READ_ONLY, "this client's rights in the slot allow no change",
	       "use a client with the rights `all`, as `craton client list` shows them"),
	REASON(CKR_FUNCTION_REJECTED, "the cluster refuses the request",
	       "it may have been restored elsewhere, or have revoked this client; see `craton "
	       "status` and `craton doctor`"),
	REASON(CKR_TOKEN_WRITE_PROTECTED, "the slot refuses software keys",
	       "an administrator attaches a key of the members' tokens with `craton key attach`, "
	       "or runs `craton slot set SLOT --software-keys allow`"),
	REASON(CKR_MECHANISM_INVALID, NO_SUPPORT("mechanism")),
	REASON(CKR_MECHANISM_PARAM_INVALID, NO_SUPPORT("mechanism with these parameters")),
	REASON(CKR_KEY_SIZE_RANGE, NO_SUPPORT("key size")),
	REASON(CKR_WRAPPING_KEY_SIZE_RANGE, NO_SUPPORT("size of a wrapping key")),
	REASON(CKR_PARAMETER_SET_NOT_SUPPORTED, NO_SUPPORT("parameter set")),
	REASON(CKR_CURVE_NOT_SUPPORTED, NO_SUPPORT("curve")),
	REASON(CKR_DOMAIN_PARAMS_INVALID, NO_SUPPORT("curve")),
	REASON(CKR_FUNCTION_NOT_SUPPORTED, NO_SUPPORT("function")),
	REASON(CKR_ATTRIBUTE_VALUE_INVALID, NO_TEMPLATE),
	REASON(CKR_ATTRIBUTE_TYPE_INVALID, NO_TEMPLATE),
	REASON(CKR_TEMPLATE_INCOMPLETE, NO_TEMPLATE),
	REASON(CKR_TEMPLATE_INCONSISTENT, NO_TEMPLATE),
	REASON(CKR_ATTRIBUTE_READ_ONLY, "the attribute cannot be changed", NULL),
	REASON(CKR_ATTRIBUTE_SENSITIVE, "the attribute is secret", NULL),
	REASON(CKR_ACTION_PROHIBITED, "the object's attributes forbid it",
	       "`craton key show` lists them"),
	REASON(CKR_KEY_FUNCTION_NOT_PERMITTED, "the key's attributes forbid this use",
	       "`craton key show` lists them"),
	REASON(CKR_KEY_TYPE_INCONSISTENT, "the key is of another type",
	       "`craton key show` names it"),
	REASON(CKR_KEY_UNEXTRACTABLE, "the key is not extractable", NULL),
	REASON(CKR_KEY_NOT_WRAPPABLE, "the token cannot wrap this key", NULL),
	REASON(CKR_OBJECT_HANDLE_INVALID, "the object has just been destroyed", NULL),
	REASON(CKR_KEY_HANDLE_INVALID, "the key has just been destroyed", NULL),
	REASON(CKR_WRAPPED_KEY_INVALID,
	       "the wrapped key is damaged, or was wrapped with another key", NULL),
	REASON(CKR_WRAPPED_KEY_LEN_RANGE, "the wrapped key has a wrong length", NULL),
	REASON(CKR_ENCRYPTED_DATA_INVALID, "the data was changed, or encrypted with another key",
	       NULL),
	REASON(CKR_AEAD_DECRYPT_FAILED, "the data was changed, or encrypted with another key",
	       NULL),
	REASON(CKR_ENCRYPTED_DATA_LEN_RANGE, "the encrypted data has a wrong length", NULL),
	REASON(CKR_DATA_LEN_RANGE, "the tokens do not take data of this length", NULL),
	REASON(CKR_ARGUMENTS_BAD, "an argument is not accepted", NULL),
};

const char *key_name_code(CK_RV rv)
{
	for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
		if (reasons[i].rv == rv)
			return reasons[i].name;
	return NULL;
}

enum err key_explain(CK_RV rv, struct complaint *complaint, const char *format, ...)
{
	char what[384];
	va_list args;
	if (rv == CKR_OK)
		return ERR_OK;
	va_start(args, format);
	vsnprintf(what, sizeof what, format, args);
	va_end(args);
	enum err err = rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED ||
	                               rv == CKR_TOKEN_NOT_PRESENT
	                       ? ERR_CLOSED
	                       : ERR_REFUSED;
	for (const struct return_code_text *reason = reasons;
	     reason < reasons + sizeof reasons / sizeof *reasons; reason++)
		if (reason->rv == rv)
			return complain(complaint, err, "%s: %s (%s)%s%s", what, reason->text,
			                reason->name, reason->remedy ? "; " : "",
			                reason->remedy ? reason->remedy : "");
	return complain(complaint, err,
	                "%s: PKCS#11 code 0x%lx; CRATON_DEBUG=stderr shows the library's log", what,
	                rv);
}

/* ---- finding the library */

const char *key_module_find(const char *given, char path[PATH_MAX])
{
	const char *variable = getenv("CRATON_MODULE");
	if (given || (variable && *variable))
		return given ? given : variable;
	/* the package's */
	return installation_find_library(path, PATH_MAX) ? path : "/usr/lib/craton/" LIBRARY_NAME;
}
