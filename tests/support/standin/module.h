/* The parts of the stand-in. Each takes its functions' place in SoftHSM's list. */
#pragma once
#include "tests/support/standin/attributes.h"

extern CK_FUNCTION_LIST *real; /* SoftHSM */

/* A mechanism's number in SoftHSM, and back. What SoftHSM lacks has a number there that it does not
 * use. */
CK_MECHANISM_TYPE mechanism_inside(CK_MECHANISM_TYPE type);
CK_MECHANISM_TYPE mechanism_outside(CK_MECHANISM_TYPE type);
bool mechanism_is_there(CK_MECHANISM_TYPE type);
#define PKCS7_INSIDE 0xC2AF0007UL

/* True where the stand-in needs the values of keys for what it does. */
bool values_are_needed(void);

void keys_take_place(CK_FUNCTION_LIST *list); /* keys.c: made, imported, copied, changed, told */
void wrapping_takes_place(CK_FUNCTION_LIST *list); /* wrap.c */
void sessions_take_place(CK_FUNCTION_LIST *list);  /* sessions.c: start, logins, sessions */
/* mechanisms.c: the list, and operations' beginnings */
void mechanisms_take_place(CK_FUNCTION_LIST *list);
void operations_take_place(CK_FUNCTION_LIST *list); /* operations.c */
void options_take_place(CK_FUNCTION_LIST *list);
void pq_keys_take_place(CK_FUNCTION_LIST *list);
void pq_operations_take_place(CK_FUNCTION_LIST *list);
void replay_takes_place(CK_FUNCTION_LIST *list); /* replay.c, in replay-token.so only */
void meter_takes_place(CK_FUNCTION_LIST *list);  /* meter.c: around every call */

void meter_wait_ms(CK_ULONG ms);
/* The pause of the setting `slow-storage`. The trace shows its start as the function "stored". */
void meter_wait_for_storage(void);
/* Takes the time of an RSA generation, and marks the running call in the trace. */
void meter_note_rsa(CK_ULONG bits);

/* CKR_OK, or what the security officer is told who may not make keys. */
CK_RV session_may_make(CK_SESSION_HANDLE session);
/* Tells the table of objects what was made. `value` may be NULL. */
void key_note(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, const void *value, size_t size,
              bool is_readable);
/* The same of an unwrapped private key, whose value is in PKCS #8. */
void key_note_private(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, const void *pkcs8,
                      size_t size);
/* The value of a secret: noted, or found by a sample that the key wraps. */
bool key_value(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, void *out, size_t *size);
/* Creates a secret key with this value, which the stand-in then knows. */
CK_RV key_import_secret(CK_SESSION_HANDLE session, struct template *template_, CK_KEY_TYPE type,
                        void *value, CK_ULONG size, CK_OBJECT_HANDLE_PTR out);

/* ---- derivations.c */

#define DERIVATION_COUNT 7
extern const CK_MECHANISM_TYPE derivations[DERIVATION_COUNT];
/* Returns true if `type` is one of `derivations`, and the settings switch it on. */
bool derivation_is_there(CK_MECHANISM_TYPE type);
CK_RV derivation_run(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism,
                     CK_OBJECT_HANDLE base, struct template *template_, CK_KEY_TYPE type,
                     CK_OBJECT_HANDLE_PTR out);

/* ---- pq_operations.c */

#define PQ_MECHANISM_COUNT 6
struct pq_mechanism {
	CK_MECHANISM_TYPE type;
	CK_KEY_TYPE key_type;
	CK_MECHANISM_INFO info;
};
extern const struct pq_mechanism pq_mechanisms[PQ_MECHANISM_COUNT];
/* NULL unless the token has the mechanism with all these uses (CKF_SIGN …). */
const struct pq_mechanism *pq_find_mechanism(CK_MECHANISM_TYPE type, CK_FLAGS uses);
/* Ends the signature or verification of `session`; 0: all. */
void pq_end_signings(CK_SESSION_HANDLE session);
CK_RV pq_encapsulate_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE key, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                         CK_BYTE_PTR ciphertext, CK_ULONG_PTR ciphertext_size,
                         CK_OBJECT_HANDLE_PTR out);
CK_RV pq_decapsulate_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE key, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                         CK_BYTE_PTR ciphertext, CK_ULONG ciphertext_size,
                         CK_OBJECT_HANDLE_PTR out);
