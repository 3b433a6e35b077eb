#include "backend/token/answer.h"
#include "tools/keys/interface.h"
#include <stddef.h>
#include <stdio.h>

#define CODE(rv, class, meaning) { rv, #rv, class, meaning }

static const struct code {
	CK_RV rv;
	const char *name;
	enum answer_class class;
	const char *meaning;
} codes[] = {
	CODE(CKR_OK, ANSWER_CALL, "done"),
	CODE(CKR_CANCEL, ANSWER_CALL, "cancelled"),
	CODE(CKR_HOST_MEMORY, ANSWER_MEMORY, "the host is out of memory"),
	CODE(CKR_SLOT_ID_INVALID, ANSWER_TOKEN, "the token's slot is gone"),
	/* Some tokens give the next two codes for a call that they do not support, and others when
	 * their device has failed. */
	CODE(CKR_GENERAL_ERROR, ANSWER_AMBIGUOUS, "no reason given"),
	CODE(CKR_FUNCTION_FAILED, ANSWER_AMBIGUOUS, "no reason given"),
	CODE(CKR_ARGUMENTS_BAD, ANSWER_CALL, "an argument of the call is not accepted"),
	CODE(CKR_NO_EVENT, ANSWER_CALL, "no event"),
	CODE(CKR_NEED_TO_CREATE_THREADS, ANSWER_CALL, "the module has to create threads"),
	CODE(CKR_CANT_LOCK, ANSWER_CALL, "the module can't be used by several threads"),
	CODE(CKR_ATTRIBUTE_READ_ONLY, ANSWER_CALL, "an attribute can't be set or changed"),
	CODE(CKR_ATTRIBUTE_SENSITIVE, ANSWER_CALL, "an attribute is secret and can't be read"),
	CODE(CKR_ATTRIBUTE_TYPE_INVALID, ANSWER_CALL,
	     "the object has no such attribute, or the token does not know it"),
	CODE(CKR_ATTRIBUTE_VALUE_INVALID, ANSWER_CALL, "a value of an attribute is not accepted"),
	CODE(CKR_ACTION_PROHIBITED, ANSWER_CALL,
	     "the object's attributes or the token's policy forbid it"),
	CODE(CKR_DATA_INVALID, ANSWER_CALL, "the data is not valid"),
	CODE(CKR_DATA_LEN_RANGE, ANSWER_CALL, "the data is too long or too short"),
	CODE(CKR_DEVICE_ERROR, ANSWER_TOKEN, "the token or the connection to it failed"),
	CODE(CKR_DEVICE_MEMORY, ANSWER_MEMORY, "the token is out of memory"),
	CODE(CKR_DEVICE_REMOVED, ANSWER_TOKEN, "the token was removed during the call"),
	CODE(CKR_ENCRYPTED_DATA_INVALID, ANSWER_CALL, "the encrypted data is not valid"),
	CODE(CKR_ENCRYPTED_DATA_LEN_RANGE, ANSWER_CALL,
	     "the encrypted data is too long or too short"),
	CODE(CKR_AEAD_DECRYPT_FAILED, ANSWER_CALL, "the encrypted data is not authentic"),
	CODE(CKR_FUNCTION_CANCELED, ANSWER_CALL, "the call was cancelled"),
	CODE(CKR_FUNCTION_NOT_PARALLEL, ANSWER_CALL,
	     "the token does not run functions in parallel"),
	CODE(CKR_FUNCTION_NOT_SUPPORTED, ANSWER_CALL, "the token does not have this function"),
	CODE(CKR_KEY_HANDLE_INVALID, ANSWER_KEY, "a key that the node had loaded is gone"),
	CODE(CKR_KEY_SIZE_RANGE, ANSWER_CALL, "the token does not take keys of this size"),
	CODE(CKR_KEY_TYPE_INCONSISTENT, ANSWER_CALL,
	     "the mechanism does not take keys of this type"),
	CODE(CKR_KEY_NOT_NEEDED, ANSWER_CALL, "a key that is not needed was given"),
	CODE(CKR_KEY_CHANGED, ANSWER_CALL, "the key differs from the one of the saved operation"),
	CODE(CKR_KEY_NEEDED, ANSWER_CALL, "a key is needed"),
	CODE(CKR_KEY_INDIGESTIBLE, ANSWER_CALL, "the key's value can't be digested"),
	CODE(CKR_KEY_FUNCTION_NOT_PERMITTED, ANSWER_CALL,
	     "the key's attributes do not allow this use"),
	CODE(CKR_KEY_NOT_WRAPPABLE, ANSWER_CALL,
	     "the key can't be wrapped by this mechanism or key"),
	CODE(CKR_KEY_UNEXTRACTABLE, ANSWER_CALL, "the key must not leave the token"),
	CODE(CKR_MECHANISM_INVALID, ANSWER_CALL,
	     "the token does not have this mechanism, or not for this use"),
	CODE(CKR_MECHANISM_PARAM_INVALID, ANSWER_CALL, "the mechanism's parameter is not accepted"),
	CODE(CKR_OBJECT_HANDLE_INVALID, ANSWER_KEY, "a key that the node had loaded is gone"),
	CODE(CKR_OPERATION_ACTIVE, ANSWER_SESSION,
	     "the session still has an operation that the node had ended"),
	CODE(CKR_OPERATION_NOT_INITIALIZED, ANSWER_SESSION,
	     "an operation that the node had begun is gone"),
	CODE(CKR_PIN_INCORRECT, ANSWER_CALL, "the PIN is wrong"),
	CODE(CKR_PIN_INVALID, ANSWER_CALL, "the PIN has characters that are not allowed"),
	CODE(CKR_PIN_LEN_RANGE, ANSWER_CALL, "the PIN is too long or too short"),
	CODE(CKR_PIN_EXPIRED, ANSWER_CALL, "the PIN has expired"),
	CODE(CKR_PIN_LOCKED, ANSWER_CALL, "the PIN is locked"),
	CODE(CKR_PIN_TOO_WEAK, ANSWER_CALL, "the PIN is too weak"),
	CODE(CKR_SESSION_CLOSED, ANSWER_SESSION,
	     "a session of the node's was closed during the call"),
	CODE(CKR_SESSION_COUNT, ANSWER_SESSION, "the token's session limit is reached"),
	CODE(CKR_SESSION_HANDLE_INVALID, ANSWER_SESSION, "a session of the node's is gone"),
	CODE(CKR_SESSION_PARALLEL_NOT_SUPPORTED, ANSWER_CALL, "sessions have to be serial"),
	CODE(CKR_SESSION_READ_ONLY, ANSWER_CALL, "the session is read-only"),
	CODE(CKR_SESSION_EXISTS, ANSWER_CALL, "a session is open"),
	CODE(CKR_SESSION_READ_ONLY_EXISTS, ANSWER_CALL,
	     "a read-only session is open, so the SO can't log in"),
	CODE(CKR_SESSION_READ_WRITE_SO_EXISTS, ANSWER_CALL,
	     "the SO is logged in, so no read-only session can be opened"),
	CODE(CKR_SIGNATURE_INVALID, ANSWER_CALL, "the signature is not valid"),
	CODE(CKR_SIGNATURE_LEN_RANGE, ANSWER_CALL, "the signature is too long or too short"),
	CODE(CKR_TEMPLATE_INCOMPLETE, ANSWER_CALL,
	     "the token wants more attributes for such an object"),
	CODE(CKR_TEMPLATE_INCONSISTENT, ANSWER_CALL,
	     "attributes contradict each other, a template or the token's policy"),
	CODE(CKR_TOKEN_NOT_PRESENT, ANSWER_TOKEN, "the token is not present"),
	CODE(CKR_TOKEN_NOT_RECOGNIZED, ANSWER_TOKEN,
	     "another token is in the slot, or one that can't be read"),
	CODE(CKR_TOKEN_WRITE_PROTECTED, ANSWER_CALL, "the token is write-protected"),
	CODE(CKR_TOKEN_RESOURCE_EXCEEDED, ANSWER_MEMORY,
	     "the token is out of memory or other resources"),
	CODE(CKR_UNWRAPPING_KEY_HANDLE_INVALID, ANSWER_KEY,
	     "a key that the node had loaded is gone"),
	CODE(CKR_UNWRAPPING_KEY_SIZE_RANGE, ANSWER_CALL,
	     "the mechanism does not unwrap with keys of this size"),
	CODE(CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT, ANSWER_CALL,
	     "the mechanism does not unwrap with keys of this type"),
	CODE(CKR_USER_ALREADY_LOGGED_IN, ANSWER_CALL, "the user is logged in"),
	CODE(CKR_USER_NOT_LOGGED_IN, ANSWER_SESSION, "the user is not logged in to the token"),
	CODE(CKR_USER_PIN_NOT_INITIALIZED, ANSWER_CALL, "the token has no user PIN yet"),
	CODE(CKR_USER_TYPE_INVALID, ANSWER_CALL, "the token does not have this kind of user"),
	CODE(CKR_USER_ANOTHER_ALREADY_LOGGED_IN, ANSWER_CALL, "another user is logged in"),
	CODE(CKR_USER_TOO_MANY_TYPES, ANSWER_CALL, "too many kinds of users are logged in"),
	CODE(CKR_WRAPPED_KEY_INVALID, ANSWER_CALL, "the wrapped key is not valid"),
	CODE(CKR_WRAPPED_KEY_LEN_RANGE, ANSWER_CALL, "the wrapped key is too long or too short"),
	CODE(CKR_WRAPPING_KEY_HANDLE_INVALID, ANSWER_KEY, "a key that the node had loaded is gone"),
	CODE(CKR_WRAPPING_KEY_SIZE_RANGE, ANSWER_CALL,
	     "the mechanism does not wrap with keys of this size"),
	CODE(CKR_WRAPPING_KEY_TYPE_INCONSISTENT, ANSWER_CALL,
	     "the mechanism does not wrap with keys of this type"),
	CODE(CKR_RANDOM_SEED_NOT_SUPPORTED, ANSWER_CALL, "the token takes no seed"),
	CODE(CKR_RANDOM_NO_RNG, ANSWER_CALL, "the token has no random number generator"),
	CODE(CKR_DOMAIN_PARAMS_INVALID, ANSWER_CALL, "the domain parameters are not accepted"),
	CODE(CKR_CURVE_NOT_SUPPORTED, ANSWER_CALL, "the token does not have this curve"),
	CODE(CKR_BUFFER_TOO_SMALL, ANSWER_CALL, "the output buffer is too small"),
	CODE(CKR_SAVED_STATE_INVALID, ANSWER_CALL, "the saved operation is not valid"),
	CODE(CKR_INFORMATION_SENSITIVE, ANSWER_CALL, "the information is secret"),
	CODE(CKR_STATE_UNSAVEABLE, ANSWER_CALL, "the operation can't be saved"),
	CODE(CKR_CRYPTOKI_NOT_INITIALIZED, ANSWER_TOKEN,
	     "the token's module was ended, or has restarted itself"),
	CODE(CKR_CRYPTOKI_ALREADY_INITIALIZED, ANSWER_CALL, "the module is in use already"),
	CODE(CKR_MUTEX_BAD, ANSWER_CALL, "a lock is not valid"),
	CODE(CKR_MUTEX_NOT_LOCKED, ANSWER_CALL, "a lock is not held"),
	CODE(CKR_NEW_PIN_MODE, ANSWER_CALL, "the PIN has to be changed"),
	CODE(CKR_NEXT_OTP, ANSWER_CALL, "the next one-time password is needed"),
	CODE(CKR_EXCEEDED_MAX_ITERATIONS, ANSWER_CALL,
	     "no result after the allowed number of iterations"),
	CODE(CKR_FIPS_SELF_TEST_FAILED, ANSWER_TOKEN, "the token failed its self-test"),
	CODE(CKR_LIBRARY_LOAD_FAILED, ANSWER_TOKEN,
	     "the module can't load a library that it needs"),
	CODE(CKR_PUBLIC_KEY_INVALID, ANSWER_CALL, "the public key is not valid"),
	CODE(CKR_FUNCTION_REJECTED, ANSWER_CALL, "the request was refused by the token's user"),
	CODE(CKR_OPERATION_CANCEL_FAILED, ANSWER_SESSION, "an operation could not be cancelled"),
	CODE(CKR_KEY_EXHAUSTED, ANSWER_CALL, "the key's usage limit is reached"),
	CODE(CKR_PARAMETER_SET_NOT_SUPPORTED, ANSWER_CALL,
	     "the token does not have this parameter set"),
	CODE(CKR_WRONG_RESULT, ANSWER_TOKEN, "a result of the token failed the node's check"),
	CODE(CKR_CRATON_NAME_TAKEN, ANSWER_CALL, "another KMIP object of the slot has this label"),
	CODE(CKR_CRATON_ID_TAKEN, ANSWER_CALL, "another object of the slot has this identifier"),
};

/* Returns the entry for `rv` in `codes`, or NULL if there is none. */
static const struct code *find_code(CK_RV rv)
{
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (codes[i].rv == rv)
			return &codes[i];
	return NULL;
}

enum answer_class answer_classify(CK_RV rv)
{
	const struct code *code = find_code(rv);
	if (code)
		return code->class;
	return rv & CKR_VENDOR_DEFINED ? ANSWER_VENDOR : ANSWER_CALL;
}

bool answer_is_transient(CK_RV rv)
{
	enum answer_class class = answer_classify(rv);
	return class == ANSWER_MEMORY || class == ANSWER_TOKEN || class == ANSWER_SESSION ||
	       class == ANSWER_KEY;
}

bool answer_is_refusal(CK_RV rv)
{
	return rv != CKR_OK && !answer_is_transient(rv);
}

CK_RV answer_ignore_refusal(CK_RV rv)
{
	return answer_is_transient(rv) ? rv : CKR_OK;
}

bool answer_is_inconclusive(CK_RV rv)
{
	return answer_is_transient(rv) || answer_classify(rv) == ANSWER_VENDOR;
}

struct answer_text answer_name(CK_RV rv)
{
	struct answer_text name;
	const struct code *code = find_code(rv);

	if (code)
		snprintf(name.text, sizeof name.text, "%s", code->name);
	else
		snprintf(name.text, sizeof name.text, "0x%lx", rv);
	return name;
}

struct answer_text answer_describe(CK_RV rv)
{
	struct answer_text description;
	const struct code *code = find_code(rv);
	if (code) {
		snprintf(description.text, sizeof description.text, "%s (%s)", code->name,
		         code->meaning);
		return description;
	}

	const char *origin = "that PKCS#11 does not define";
	if (rv & CKR_VENDOR_DEFINED)
		origin = "of the token's maker";
	snprintf(description.text, sizeof description.text, "0x%lx (a code %s)", rv, origin);
	return description;
}
