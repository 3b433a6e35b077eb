/* A vendor's PKCS#11 module, and the one slot in it that the configured PKCS#11 URI selects. These
 * functions open the token with common/token, and add a node's needs: restarts, care for the last
 * try of a PIN, and p11-kit's count of the module's users in a process. They keep no sessions and
 * no login. Two users build on them: token.c, which serves requests from a pool of sessions, and
 * backend/domain/ceremony.h, which sets up a token in a single session.
 *
 * A function that takes a `complaint` writes an error message for the operator there when it
 * fails. */
#pragma once
#include "backend/token/token.h"
#include "backend/token/traits.h"
#include "common/base/crypto/digest.h"

/* A PKCS#11 module and the token that was selected in it. The strings belong to the caller, and
 * must outlive the structure. */
struct module {
	/* The module's function list, or NULL until the module is loaded. It stays the same when
	 * the module is restarted. */
	CK_FUNCTION_LIST *p11;

	/* The PKCS#11 3.2 function list, for C_EncapsulateKey and C_DecapsulateKey. It is NULL if
	 * the module has no such interface. */
	const CK_FUNCTION_LIST_3_2 *p11_3_2;

	/* The path of the module's shared library. */
	const char *path;

	/* The name of the function that returns the function list. NULL or "" means
	 * C_GetFunctionList. */
	const char *entry_point;

	/* The function list from p11-kit, if `p11` comes from a configured entry point, and
	 * otherwise NULL. It only serves to keep the module loaded. */
	CK_FUNCTION_LIST *standard;

	/* The PKCS#11 URI that selects the token. */
	const char *uri;

	/* The text that C_Initialize gets in pReserved. NULL or "" means none. */
	const char *init_arguments;

	/* The mechanism number that the operator has configured for AES key wrap with padding
	 * (RFC 5649), or 0 if none is configured. */
	CK_MECHANISM_TYPE wrap_mechanism;

	/* A digest that identifies the files of the module and its libraries, as they were loaded.
	 * If the module's file changed during loading, the digest is random, so that it matches no
	 * other digest. */
	uint8_t files[SHA256_SIZE];

	/* The slot in which module_choose last found the token. */
	CK_SLOT_ID slot;

	/* The token's C_GetTokenInfo, from when the token was last selected or reopened. */
	CK_TOKEN_INFO info;

	/* True if the token's slot has the flag CKF_HW_SLOT. */
	bool is_hardware;

	/* The token's behaviour in the points where tokens differ, as found by experiment
	 * (traits.h). It is known only after the user has logged in. */
	struct traits traits;

	/* True if error messages should be short, because they appear in a list. They then name
	 * neither the token nor commands to run. */
	bool is_brief;

	/* True for a node's second token, whose settings are in [resident] instead of [token]. Its
	 * module need not support threads. */
	bool is_second;

	/* True if the module was initialised without locking, so only one thread may call it. */
	bool lacks_locking;

	/* True if this structure's C_Initialize has succeeded, and C_Finalize is still due. */
	bool is_started;

	/* True once module_choose has found the token, so that `slot` and `info` are set. */
	bool is_known;

	/* True if the token has worked with these settings before, in an earlier process. A failure
	 * to load or initialise the module then counts as transient (ERR_TOKEN), not as a wrong
	 * setting (ERR_CONFIG). */
	bool has_worked;
};

/* Loads and initialises the module, and selects the token that the URI in `config` names. It does
 * not log in. After a success the caller calls module_close.
 *
 * Returns ERR_CONFIG if a setting is wrong, ERR_NOT_FOUND if no token matches the URI, and
 * ERR_CLOSED if there is no token at all or a token does not respond. Returns ERR_TOKEN if the
 * module fails. */
enum err module_open(const struct token_config *config, struct module *out,
                     struct complaint *complaint);

/* Finalises and unloads the module. Does nothing if the module is not loaded. */
void module_close(struct module *module);

/* Fills `*out` from `config` and loads the module, without initialising it. This is the first step
 * of module_open, before module_restart and module_choose. The module stays loaded if one of those
 * fails. The errors are those of module_load_file. */
enum err module_load(const struct token_config *config, struct module *out,
                     struct complaint *complaint);

/* Loads the shared library of a `module` whose settings are filled in, and which is not loaded yet.
 * Returns ERR_CONFIG on failure, or ERR_TOKEN if the library does not load although
 * `module->has_worked` is set. */
enum err module_load_file(struct module *module, struct complaint *complaint);

bool module_is_loaded(const struct module *module);

/* Calls C_Initialize, after C_Finalize if the module was initialised. This ends all sessions in the
 * module. If C_Initialize fails, the result is ERR_TOKEN if it reports a device failure, or if the
 * token has worked with these settings before. Otherwise the result is ERR_CONFIG. */
enum err module_restart(struct module *module, struct complaint *complaint);

/* Finalises the module, which stays loaded. Another process may use the token until module_restart
 * is called. */
void module_stop(struct module *module);

/* Checks by the serial number that the selected slot still holds the same token. Returns
 * CKR_TOKEN_NOT_RECOGNIZED if it holds another token. `*now` receives the current result of
 * C_GetTokenInfo. */
CK_RV module_recognize(const struct module *module, CK_TOKEN_INFO *now);

/* Returns CKR_TOKEN_NOT_PRESENT if the selected slot reports no token. A locked NetHSM does so,
 * although its module still lists and describes the token. */
CK_RV module_check_presence(const struct module *module);

/* Finds the initialised token that matches the module's URI, and sets `slot`, `info` and
 * `is_hardware`. Returns ERR_CONFIG if the URI is invalid or several tokens match, and
 * ERR_NOT_FOUND if none matches. Returns ERR_CLOSED instead if there is no token at all or a token
 * does not respond. */
enum err module_choose(struct module *module, struct complaint *complaint);

/* Logs in as `user` with a single C_Login. The PIN is not tried if one more wrong PIN would lock
 * the token, nor while the slot reports no token, which gives ERR_CLOSED. If `pin` is NULL, the
 * token asks for the PIN on its own keypad.
 *
 * Returns ERR_CONFIG if the PIN is wrong, missing, locked or expired, and ERR_NOT_FOUND if the
 * token has no PIN yet. Returns ERR_BUSY if a login or session of this process prevents the login,
 * ERR_REFUSED if the token has no such type of user, and ERR_TOKEN if it fails. */
enum err module_login(const struct module *module, CK_SESSION_HANDLE session, CK_USER_TYPE user,
                      const struct secret *pin, struct complaint *complaint);

/* The result of checking the token's user PIN. The numeric values are stored
 * (node/pin/pin_history.h), so they must not change. */
enum pin_verdict {
	/* The PIN could not be checked, because the token fails or is logged in already. */
	PIN_UNCHECKED,

	/* The token has accepted the PIN. */
	PIN_ACCEPTED,

	/* The token has rejected the PIN as wrong. */
	PIN_REFUSED,

	/* The PIN is locked or has expired, or only one attempt is left. */
	PIN_BLOCKED,
};

/* Logs in as the user, as module_login does, to find out whether `pin` is right. For every verdict
 * but PIN_ACCEPTED, `complaint` receives the reason. */
enum pin_verdict module_verify_pin(const struct module *module, CK_SESSION_HANDLE session,
                                   const struct secret *pin, struct complaint *complaint);

/* Works like module_verify_pin, and stores the token's code in `*answer`. */
enum pin_verdict module_try_pin(const struct module *module, CK_SESSION_HANDLE session,
                                const struct secret *pin, CK_RV *answer,
                                struct complaint *complaint);

/* Returns the reason why the flags in `info` forbid trying a PIN of `user`, or NULL. */
const char *module_find_pin_obstacle(const CK_TOKEN_INFO *info, CK_USER_TYPE user);

/* Opens a read/write session, or on a second token a read-only one if it has such sessions. Returns
 * ERR_TOKEN or ERR_NO_MEMORY on failure. */
enum err module_session(const struct module *module, CK_SESSION_HANDLE *out,
                        struct complaint *complaint);

/* Returns the CKA_VALUE_LEN of `key`, or 0 if the token does not report it. SoftHSM 2.6.1 does not
 * report it for keys that it has unwrapped or derived. */
CK_ULONG module_read_length(const struct module *module, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE key);

/* Writes the message "token LABEL of MODULE: `what`: CKR_…" for the failure `rv` to `complaint`.
 * Returns ERR_NO_MEMORY if `rv` is CKR_HOST_MEMORY, and otherwise ERR_TOKEN. */
enum err module_complain(const struct module *module, struct complaint *complaint, const char *what,
                         CK_RV rv);

/* Reports the failure `rv` of a call that the token of every cluster member must support. If the
 * failure is permanent and the token has never worked before, the message says that the token is
 * unsuitable, and the result is ERR_CONFIG. Otherwise it acts as module_complain. */
enum err module_complain_unfit(const struct module *module, struct complaint *complaint,
                               const char *what, CK_RV rv);

/* Returns the module of an open token. Reopening the token writes to the module, so a thread may
 * read it only while it holds one of the token's sessions, or is opening the token. */
const struct module *token_module(const struct token *token);

/* Returns a copy of the token's traits: its behaviour in the points where tokens differ (traits.h),
 * as found when it was last opened successfully. Any thread may call this, even while the token is
 * being reopened. */
struct traits token_traits(struct token *token);
