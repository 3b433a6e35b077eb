/* A PKCS#11 module and the one slot of it that a URI means; not logged in. For token.c and the
 * domain's ceremonies, which need a token each in its own way. */
#pragma once
#include "backend/token/token.h"
#include "backend/token/traits.h"
#include "common/base/crypto/digest.h"

struct module {
	/* As it was loaded, from then on. */
	CK_FUNCTION_LIST *p11;
	/* for C_EncapsulateKey and C_DecapsulateKey; NULL if the module has no such interface */
	const CK_FUNCTION_LIST_3_2 *p11_3_2;
	const char *path; /* the caller's, for messages */
	const char *entry_point;
	/* with an entry point: p11-kit's list, which only keeps the module loaded */
	CK_FUNCTION_LIST *standard;
	const char *uri;
	const char *init_arguments;
	CK_MECHANISM_TYPE wrap_mechanism; /* of the settings; 0: not set */
	/* of its code, as they were loaded; of none ever again if they changed meanwhile */
	uint8_t files[SHA256_SIZE];
	/* As it was last started. */
	CK_SLOT_ID slot;
	CK_TOKEN_INFO info;
	bool is_hardware;     /* the slot has CKF_HW_SLOT */
	struct traits traits; /* once the user has logged in */
	/* complaints are part of a list, and name neither token nor other commands */
	bool is_brief;
	bool is_started; /* C_Initialize was ours and succeeded */
	bool is_known;   /* slot and info were found once, */
	/* or in another process, long ago: that it does not load or start may pass */
	bool has_worked;
};

/* Loads, initialises and chooses. ERR_CONFIG with an actionable line; ERR_NOT_FOUND: there are
 * tokens, but not this one; ERR_CLOSED: there is none at all. */
enum err module_open(const struct token_config *config, struct module *out,
                     struct complaint *complaint);
void module_close(struct module *module);
/* The same in steps. A module that was loaded stays so whatever the others say; restarting it ends
 * all that was open in it. */
enum err module_load(const struct token_config *config, struct module *out,
                     struct complaint *complaint);
/* The module has its settings, and is not loaded. */
enum err module_load_file(struct module *module, struct complaint *complaint);
bool module_is_loaded(const struct module *module);
enum err module_restart(struct module *module, struct complaint *complaint);
void module_stop(struct module *module); /* until then another process may use its token */
/* Asks the slot that was chosen whether the same token is in it: CKR_TOKEN_NOT_RECOGNIZED if
 * another is. `now`: what it says of itself. */
CK_RV module_recognize(const struct module *module, CK_TOKEN_INFO *now);
enum err module_choose(struct module *module, struct complaint *complaint);
/* One attempt with the PIN, none where a wrong one could lock the token. ERR_CONFIG with an
 * actionable line, ERR_NOT_FOUND where nobody has set a PIN yet, ERR_BUSY if this process is logged
 * in otherwise, ERR_REFUSED where the token has no such user. A PIN of NULL is asked for by the
 * token's own keypad. */
enum err module_login(const struct module *module, CK_SESSION_HANDLE session, CK_USER_TYPE user,
                      const struct secret *pin, struct complaint *complaint);
/* The values are stored (node/pin/pin_history.h). */
enum pin_verdict {
	PIN_UNCHECKED, /* the token fails, or is logged in already */
	PIN_ACCEPTED,
	PIN_REFUSED,
	PIN_BLOCKED, /* locked, expired, or at its final try */
};
/* module_login as the user, to learn whether the PIN is right. Every verdict but PIN_ACCEPTED has a
 * complaint. */
enum pin_verdict module_verify_pin(const struct module *module, CK_SESSION_HANDLE session,
                                   const struct secret *pin, struct complaint *complaint);
/* A read/write session; ERR_TOKEN with a line. */
enum err module_session(const struct module *module, CK_SESSION_HANDLE *out,
                        struct complaint *complaint);
/* The key's CKA_VALUE_LEN as the token tells it; 0 if it does not (SoftHSM 2.6.1, of keys that it
 * has unwrapped or derived). */
CK_ULONG module_read_length(const struct module *module, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE key);

/* "token … of …: what failed: CKR_…". ERR_TOKEN; ERR_NO_MEMORY for this host's. */
enum err module_complain(const struct module *module, struct complaint *complaint, const char *what,
                         CK_RV rv);
/* The same for something that the token of every member has to do. ERR_CONFIG if the answer is
 * permanent and the token was never a member's: it can't be one. */
enum err module_complain_unfit(const struct module *module, struct complaint *complaint,
                               const char *what, CK_RV rv);

/* Of an open token. Only a thread that holds one of its sessions, or that opens it, may read it:
 * reopening the token writes to it. */
const struct module *token_module(const struct token *token);
/* As of the last time that the token was opened with success. From any thread, also while the token
 * is reopened. */
struct traits token_traits(struct token *token);
