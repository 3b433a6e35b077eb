/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/login.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/locked.h"
#include "tools/mariadb/pin_text.h"
#include "tools/mariadb/server.h"
#include "tools/keys/slot.h"
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SLOTS_MAX 64
#define PIN_FILE_SIZE_MAX 1024
#define DOCTOR "run `craton doctor` as the server's user"
#define BAD_SETTINGS "craton.conf or one of its TLS files is missing, unreadable or wrong; " DOCTOR

static const struct known_result {
	CK_RV rv;
	const char *name;
	bool is_transient;
} known_results[] = {
#define RESULT(rv, is_transient) { rv, #rv, is_transient }
	RESULT(CKR_TOKEN_NOT_PRESENT, true),
	RESULT(CKR_DEVICE_ERROR, true),
	RESULT(CKR_DEVICE_MEMORY, true),
	RESULT(CKR_DEVICE_REMOVED, true),
	RESULT(CKR_FUNCTION_FAILED, true),
	RESULT(CKR_SESSION_CLOSED, true),
	RESULT(CKR_SESSION_HANDLE_INVALID, true),
	RESULT(CKR_USER_NOT_LOGGED_IN, true),
	RESULT(CKR_GENERAL_ERROR, false),
	RESULT(CKR_KEY_FUNCTION_NOT_PERMITTED, false),
	RESULT(CKR_MECHANISM_INVALID, false),
	RESULT(CKR_TOKEN_NOT_RECOGNIZED, false),
	RESULT(CKR_USER_PIN_NOT_INITIALIZED, false),
};

static void close_session(struct slot_login *login)
{
	if (login->slot.session != CK_INVALID_HANDLE)
		login->slot.p11->C_CloseSession(login->slot.session);
	login->slot.session = CK_INVALID_HANDLE;
}

bool login_check_result(struct slot_login *login, const char *function, CK_RV rv,
                        struct failure *failure)
{
	if (rv == CKR_OK)
		return true;
	if (rv == CKR_DATA_LEN_RANGE)
		return FAIL(failure,
		            "it is full: the token takes no more in one %s; see FILES in "
		            "craton-mariadb-setup(8)",
		            function);
	for (const struct known_result *known = known_results;
	     known < known_results + sizeof known_results / sizeof *known; known++) {
		if (known->rv != rv)
			continue;
		failure_set(failure, "%s%s returned %s; " DOCTOR,
		            known->is_transient ? "the slot is not available: " : "", function,
		            known->name);
		failure->is_transient = known->is_transient;
		if (known->is_transient && !login->slot.craton)
			close_session(login);
		return false;
	}
	return FAIL(failure, "%s returned 0x%lx; " DOCTOR, function, rv);
}

bool login_load_module(struct slot_login *login, struct failure *failure)
{
	const struct master_settings *settings = &login->settings;
	if (*settings->conf && setenv("CRATON_CONF", settings->conf, 1) != 0)
		return FAIL(failure, "out of memory");
	void *library = dlopen(settings->module, RTLD_NOW | RTLD_LOCAL);
	if (!library)
		return FAIL(failure, "cannot load the module: %s; check craton_module", dlerror());
	CK_C_GetFunctionList get_functions = (CK_C_GetFunctionList)dlsym(library,
	                                                                 "C_GetFunctionList");
	if (!get_functions || get_functions(&login->slot.p11) != CKR_OK)
		return FAIL(failure, "%s is no PKCS#11 module; check craton_module",
		            settings->module);
	login->slot.craton = key_slot_find_interface(library);
	CK_RV rv = login->slot.p11->C_Initialize(
		&(CK_C_INITIALIZE_ARGS){ .flags = CKF_OS_LOCKING_OK });
	if (rv == CKR_GENERAL_ERROR)
		return FAIL(failure, "C_Initialize failed: " BAD_SETTINGS);
	if (!login_check_result(login, "C_Initialize", rv, failure))
		return false;

	if (key_slot_library_is_too_old(login->slot.p11))
		return FAIL(failure,
		            "%s is older than release " KEY_LIBRARY_RELEASE_MIN "; upgrade it",
		            settings->module);
	return true;
}

static bool has_label(const CK_TOKEN_INFO *token, const char *label)
{
	size_t size = sizeof token->label;
	while (size > 0 && token->label[size - 1] == ' ')
		size--;
	return size == strlen(label) && memcmp(token->label, label, size) == 0;
}

/* Slots of two clusters can have one label. An outage of the first would then lead to the keys of
 * the second. */
static bool check_label_is_unique(const struct slot_login *login, const CK_SLOT_ID *others,
                                  CK_ULONG count, struct failure *failure)
{
	const char *label = login->settings.slot;
	for (CK_ULONG i = 0; i < count; i++) {
		CK_TOKEN_INFO token;
		CK_RV rv = login->slot.p11->C_GetTokenInfo(others[i], &token);
		if (rv == CKR_OK && has_label(&token, label))
			return FAIL(failure, "several slots are labelled '%s'; %s", label,
			            login->slot.craton
			                    ? "remove craton_slot to use the slot of craton.conf, "
			                      "or remove a [client] section there"
			                    : "give the others another label");
	}
	return true;
}

static bool find_slot(struct slot_login *login, CK_SLOT_ID *slot, CK_TOKEN_INFO *token,
                      struct failure *failure)
{
	const char *label = login->settings.slot;
	CK_SLOT_ID slots[SLOTS_MAX];
	CK_ULONG count = SLOTS_MAX;
	if (!login_check_result(login, "C_GetSlotList",
	                        login->slot.p11->C_GetSlotList(CK_FALSE, slots, &count), failure))
		return false;
	if (count == 0)
		return FAIL(failure,
		            "this client has no slot with the label in craton.conf; " DOCTOR);
	if (login->slot.craton && !*label)
		count = 1; /* the slot of craton.conf itself */
	if (count > 1 && !*label)
		return FAIL(failure,
		            "the module has %lu slots; set craton_slot to the label of one", count);
	CK_RV error = CKR_OK;
	for (CK_ULONG i = 0; i < count; i++) {
		*slot = slots[i];
		CK_RV rv = login->slot.p11->C_GetTokenInfo(*slot, token);
		if (rv == CKR_OK && (!*label || has_label(token, label)))
			return check_label_is_unique(login, slots + i + 1, count - i - 1, failure);
		error = rv == CKR_OK ? error : rv;
	}
	return login_check_result(login, "C_GetTokenInfo", error, failure) &&
	       FAIL(failure,
	            "the module has no slot labelled '%s'; check craton_slot, and [slot] in "
	            "craton.conf",
	            label);
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

static bool read_pin(const char *path, char *buffer, struct scan *pin, struct stat *file,
                     struct failure *failure)
{
	size_t size = 0;
	int error = stat(path, file) == 0 ? disk_read(path, buffer, PIN_FILE_SIZE_MAX, &size)
	                                  : errno;
	if (error)
		return FAIL(failure,
		            "cannot read the PIN file %s: %s; the server's user must be able to "
		            "read it",
		            path, strerror(error));
	if (!pin_text_find(buffer, size, pin))
		return FAIL(failure,
		            "%s is not one line of text; write the slot's user PIN into it", path);
	return true;
}

/* Returns 0 if the slot does not tell. */
static CK_ULONG read_pin_generation(const struct slot_login *login)
{
	const struct key_slot *slot = &login->slot;
	CK_ULONG generation;
	if (!slot->craton || slot->craton->get_pin_generation(slot->session, &generation) != CKR_OK)
		return 0;
	return generation;
}

static bool send_pin(struct slot_login *login, const struct scan *pin, const struct stat *file,
                     bool is_logged_in, struct failure *failure)
{
	struct checked_pin *last = &login->verdict;
	CK_ULONG generation = read_pin_generation(login), size = (CK_ULONG)(pin->end - pin->next);

	/* Without a generation, an accepted PIN is sent again, and a rejected one is not. */
	bool is_same_pin = generation ? generation == last->generation : last->is_rejected;
	bool is_known = is_same_pin && is_same_file(file, &last->file);
	if (!is_known || (!is_logged_in && !last->is_rejected)) {
		CK_UTF8CHAR *text = (CK_UTF8CHAR *)pin->next;
		CK_RV rv = is_logged_in
		                   ? login->slot.craton->check_pin(login->slot.session, text, size)
		                   : login->slot.p11->C_Login(login->slot.session, CKU_USER, text,
		                                              size);
		if (rv != CKR_OK && rv != CKR_PIN_INCORRECT && rv != CKR_PIN_LEN_RANGE &&
		    rv != CKR_PIN_INVALID)
			return rv == CKR_USER_ALREADY_LOGGED_IN ||
			       login_check_result(login, "C_Login", rv, failure);
		*last = (struct checked_pin){ .file = *file,
			                      .generation = generation,
			                      .is_rejected = rv != CKR_OK };
	}
	return !last->is_rejected ||
	       FAIL(failure, "the slot rejects the PIN in %s; write its user PIN into that file",
	            login->settings.pin_file);
}

static bool try_pin(struct slot_login *login, const struct scan *pin, const struct stat *file,
                    struct failure *failure)
{
	CK_SLOT_ID slot;
	CK_TOKEN_INFO token;
	CK_SESSION_HANDLE session;
	if (!find_slot(login, &slot, &token, failure))
		return false;
	if (token.flags & (CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_LOCKED))
		return FAIL(failure,
		            "this client has tried too many wrong PINs; correct %s, then log in "
		            "once with craton-mariadb-setup",
		            login->settings.pin_file);
	/* PKCS#11 checks a PIN only after a logout, which a wrong one would make final */
	if (login->slot.session != CK_INVALID_HANDLE)
		return !login->slot.craton || send_pin(login, pin, file, true, failure);
	if (!login_check_result(
		    login, "C_OpenSession",
		    login->slot.p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &session),
		    failure))
		return false;
	login->slot.session = session;
	return send_pin(login, pin, file, false, failure);
}

/* Logs in; or only checks the file, if the session is open. */
static bool try_pin_file(struct slot_login *login, struct failure *failure)
{
	struct scan pin;
	struct stat file;
	char *buffer = locked_allocate(PIN_TEXT_CAPACITY(PIN_FILE_SIZE_MAX), failure);
	bool fits = buffer && read_pin(login->settings.pin_file, buffer, &pin, &file, failure) &&
	            try_pin(login, &pin, &file, failure);
	locked_free(buffer);
	return fits;
}

bool login_open(struct slot_login *login, struct failure *failure)
{
	/* A search without a login finds no key instead of failing, so a login that has ended must
	 * be noticed here. */
	CK_SESSION_INFO info;
	if (login->slot.session != CK_INVALID_HANDLE &&
	    login->slot.p11->C_GetSessionInfo(login->slot.session, &info) == CKR_OK &&
	    info.state == CKS_RO_USER_FUNCTIONS)
		return true;
	close_session(login);
	bool is_open = try_pin_file(login, failure);
	if (!is_open)
		close_session(login);
	return is_open;
}

bool login_check_start(struct slot_login *login, bool is_requested, struct failure *failure)
{
	struct failure cause;
	if (is_requested && !login->verdict.is_rejected)
		login->verdict.generation = 0;
	if (login->slot.craton && login->slot.craton->check_settings() != CKR_OK)
		return FAIL(failure, "the next start would fail: " BAD_SETTINGS);
	if (try_pin_file(login, &cause))
		return true;
	failure_set(failure, "%s%s",
	            cause.is_transient ? "" : "the next start would fail: ", cause.text);
	failure->is_transient = cause.is_transient;
	return false;
}
