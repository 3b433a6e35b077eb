/* An application, the real library and a node in one process, so that a test sees every call into
 * the node's token. Needs CRATON_LIBRARY, the library's path, and the linker's --wrap for
 * p11_kit_module_load, dispatch_request and key_cache_tidy. */
#pragma once
#include "tests/unit/node/asks.h"

#define CACHED_KEYS 8
#define BLOCK_SIZE 16

extern CK_FUNCTION_LIST *p11; /* the library's */
extern CK_SESSION_HANDLE session;
extern CK_BBOOL yes, no;

#define YES(type) { type, &yes, 1 }
#define NO(type) { type, &no, 1 }
#define TEMPLATE(...) \
	(CK_ATTRIBUTE[]){ __VA_ARGS__ }, \
		sizeof((CK_ATTRIBUTE[]){ __VA_ARGS__ }) / sizeof(CK_ATTRIBUTE)
/* For any thread: ends the program if the call fails. */
#define MUST(call) require_ok(call, #call)
void require_ok(CK_RV rv, const char *call);

/* The test's own: runs before each call into the token, on the calling thread. Another result than
 * CKR_OK is the call's. */
CK_RV intercept_token_call(const char *function);
/* Whether the calling thread is between a request and its reply. */
bool is_before_reply(void);

/* Starts the node with a key cache of CACHED_KEYS, and logs in to a new slot. */
void library_open(void);
void library_close(void);
/* Waits until the node's connection threads have done what follows their replies. */
void library_await_idle(void);
CK_SESSION_HANDLE library_open_session(void);
/* As after a failure. Loaded keys are gone, as they are on another member. */
void restart_token(void);

/* The templates are added to those of a 32-byte session key. */
CK_OBJECT_HANDLE generate_secret(CK_SESSION_HANDLE own, CK_MECHANISM_TYPE mechanism,
                                 const CK_ATTRIBUTE *more, size_t count);
struct wrapped_key {
	CK_MECHANISM_TYPE mechanism;
	CK_OBJECT_HANDLE wrapping_key;
	CK_BYTE bytes[64];
	CK_ULONG size;
};
struct wrapped_key wrap_secret(CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE wrapping_key,
                               CK_OBJECT_HANDLE key);
CK_RV unwrap_secret(CK_SESSION_HANDLE own, struct wrapped_key *wrapped, CK_KEY_TYPE type,
                    const CK_ATTRIBUTE *more, size_t count, CK_OBJECT_HANDLE *out);
CK_RV import_secret(CK_KEY_TYPE type, const void *value, size_t size, const CK_ATTRIBUTE *more,
                    size_t count, CK_OBJECT_HANDLE *out);
/* An AES key from an AES key. */
CK_OBJECT_HANDLE derive_secret(CK_SESSION_HANDLE own, CK_OBJECT_HANDLE base,
                               const CK_ATTRIBUTE *more, size_t count);
/* By AES-ECB. */
void encrypt_zeros(CK_SESSION_HANDLE own, CK_OBJECT_HANDLE key, CK_BYTE out[BLOCK_SIZE]);
