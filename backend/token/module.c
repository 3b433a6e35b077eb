#include "backend/token/module.h"
#include "backend/token/answer.h"
#include "backend/token/identity.h"
#include "common/base/id.h"
#include "common/base/secret_text.h"
#include <assert.h>
#include <dlfcn.h>
#include <p11-kit/p11-kit.h>
#include <p11-kit/uri.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_SIZE 320
#define GET_LIST "GetFunctionList"

/* Token fields are padded with blanks and not terminated. */
static int width(const unsigned char *text, size_t size_max)
{
	return (int)p11_kit_space_strlen(text, size_max);
}

/* Returns the section of the settings that describes the module. */
static const char *name_section(const struct module *module)
{
	return module->is_second ? "[resident]" : "[token]";
}

/* Computes a digest of the module's files. If the file has changed since `before` was taken, it is
 * unknown which version was loaded, so random bytes make the digest match no other. If the module
 * is not named by its path, p11-kit finds it in a folder of its own, and only the file's state
 * after loading is known. */
static void identify_files(struct module *module, const uint8_t before[SHA256_SIZE])
{
	uint8_t now[SHA256_SIZE], found[SHA256_SIZE], objects[SHA256_SIZE];
	struct id never = id_random();
	char *path = p11_kit_module_get_filename(module->p11);
	file_identify(module->path, now);
	file_identify(path ? path : module->path, found);
	objects_identify(objects);

	const char *entry_point = module->entry_point ? module->entry_point : "";
	bool is_same = memcmp(before, now, sizeof now) == 0;
	struct bytes parts[] = { { found, sizeof found },
		                 { objects, sizeof objects },
		                 { entry_point, strlen(entry_point) },
		                 { never.bytes, is_same ? 0 : sizeof never.bytes } };
	sha256(parts, sizeof parts / sizeof *parts, module->files);
	free(path);
}

/* A function of the loaded module or of a library that it links; NULL if there is none. */
static void *find_symbol(const struct module *module, const char *name)
{
	char *path = p11_kit_module_get_filename(module->standard ? module->standard : module->p11);
	void *file = dlopen(path ? path : module->path, RTLD_NOW | RTLD_NOLOAD);
	void *symbol = file ? dlsym(file, name) : NULL;

	free(path);
	if (file)
		dlclose(file);
	return symbol;
}

static bool are_in_one_file(const void *symbol, const void *other)
{
	Dl_info first, second;
	if (!symbol || !other)
		return false;
	if (!dladdr(symbol, &first) || !dladdr(other, &second))
		return false;

	return first.dli_fbase == second.dli_fbase;
}

/* The C_GetInterface that belongs to the module's function list: FC_GetInterface for
 * FC_GetFunctionList. A module that wraps another may link one, which would bypass the wrapper. */
static CK_C_GetInterface find_get_interface(const struct module *module)
{
	const char *entry_point = "C_" GET_LIST;
	if (module->standard && module->entry_point)
		entry_point = module->entry_point;

	const char *ending = strstr(entry_point, GET_LIST);
	char name[NAMES_SIZE];
	CK_C_GetInterface get_interface = NULL;
	if (!ending)
		return NULL;

	snprintf(name, sizeof name, "%.*sGetInterface%s", (int)(ending - entry_point), entry_point,
	         ending + strlen(GET_LIST));
	void *symbol = find_symbol(module, name);
	if (are_in_one_file(symbol, find_symbol(module, entry_point)))
		memcpy((void *)&get_interface, (const void *)&symbol, sizeof get_interface);
	return get_interface;
}

/* Some modules ignore the version that is asked for. */
static const CK_FUNCTION_LIST_3_2 *find_3_2_functions(const struct module *module)
{
	CK_C_GetInterface get_interface = find_get_interface(module);
	CK_UTF8CHAR name[] = "PKCS 11";
	CK_VERSION version = { 3, 2 };
	CK_INTERFACE *found = NULL;
	if (!get_interface)
		return NULL;

	CK_RV rv = get_interface(name, &version, &found, 0);
	if (rv != CKR_OK || !found || !found->pFunctionList)
		return NULL;

	const CK_VERSION *given = found->pFunctionList;
	if (given->major != 3 || given->minor < 2)
		return NULL;

	const CK_FUNCTION_LIST_3_2 *list = found->pFunctionList;
	if (!list->C_GetInfo || !list->C_EncapsulateKey || !list->C_DecapsulateKey)
		return NULL;
	return list;
}

/* p11-kit knows only C_GetFunctionList. It does not manage another function list of the same file,
 * so a process can have such a list initialised only once at a time. */
static enum err use_entry_point(struct module *module, struct complaint *complaint)
{
	CK_FUNCTION_LIST *list = NULL;
	CK_C_GetFunctionList get_list = NULL;
	void *symbol = find_symbol(module, module->entry_point);
	memcpy((void *)&get_list, (const void *)&symbol, sizeof get_list);

	if (get_list && get_list(&list) == CKR_OK && list) {
		module->standard = module->p11;
		module->p11 = list;
		return ERR_OK;
	}

	module_close(module);
	complain(complaint, ERR_CONFIG,
	         "the PKCS#11 module %s has no function %s that gives a function list; check "
	         "entry_point in %s",
	         module->path, module->entry_point, name_section(module));
	return ERR_CONFIG;
}

enum err module_load_file(struct module *module, struct complaint *complaint)
{
	uint8_t before[SHA256_SIZE];
	if (!module->path || !*module->path)
		return complain(complaint, ERR_CONFIG,
		                "no PKCS#11 module is named: set module in [token], for example "
		                "module = /usr/lib/softhsm/libsofthsm2.so");

	p11_kit_be_quiet();
	file_identify(module->path, before);
	/* p11-kit manages the module. It initialises it with CKF_OS_LOCKING_OK, once for all its
	 * users in this process. */
	module->p11 = p11_kit_module_load(module->path, P11_KIT_MODULE_CRITICAL);
	if (!module->p11) {
		const char *why = p11_kit_message();
		return complain(complaint, module->has_worked ? ERR_TOKEN : ERR_CONFIG,
		                "the PKCS#11 module %s can't be loaded: %s; check module in %s",
		                module->path, why ? why : "it is not a PKCS#11 module",
		                name_section(module));
	}

	identify_files(module, before);
	enum err err = ERR_OK;
	if (module->entry_point && *module->entry_point)
		err = use_entry_point(module, complaint);
	if (err == ERR_OK)
		module->p11_3_2 = find_3_2_functions(module);
	return err;
}

/* A module may report in C_Initialize that its device is unavailable. Any other failure of a module
 * that has never started is taken for an error in its configuration. */
static bool is_device(CK_RV rv)
{
	return rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED || rv == CKR_TOKEN_NOT_PRESENT;
}

/* The standard's arguments, with a text in pReserved. This convention comes from NSS's softokn,
 * whose structure has one more field. That field is NULL. */
struct init_arguments {
	CK_C_INITIALIZE_ARGS standard;
	void *reserved;
};

/* Without a text p11-kit gives its own arguments. It hands ours on as they are, and still calls the
 * module once per process. */
static CK_RV initialize(const struct module *module, CK_FLAGS flags)
{
	const char *text = module->init_arguments;
	struct init_arguments arguments = { .standard = { .flags = flags,
		                                          .pReserved = (void *)(uintptr_t)text } };
	if (text && !*text)
		arguments.standard.pReserved = NULL;

	if (arguments.standard.pReserved || module->standard || !flags)
		return module->p11->C_Initialize(&arguments);
	return p11_kit_module_initialize(module->p11);
}

/* A proxy may give each function list a state of its own. Sessions of the started list mean nothing
 * to the other then. */
static bool has_separate_3_2_state(const struct module *module)
{
	CK_INFO info;
	return module->p11_3_2 && module->p11_3_2->C_GetInfo(&info) == CKR_CRYPTOKI_NOT_INITIALIZED;
}

static enum err parse_uri(const struct module *module, P11KitUri **out, struct complaint *complaint)
{
	const char *text = module->uri && *module->uri ? module->uri : "pkcs11:";
	P11KitUri *uri = p11_kit_uri_new();
	if (!uri)
		return ERR_NO_MEMORY;

	int result = p11_kit_uri_parse(text, P11_KIT_URI_FOR_ANY, uri);
	const char *wrong = NULL;
	if (result != P11_KIT_URI_OK)
		wrong = p11_kit_uri_message(result);
	else if (p11_kit_uri_any_unrecognized(uri))
		wrong = "it has an unknown attribute";
	else if (p11_kit_uri_get_pin_value(uri))
		wrong = "it must not contain a PIN, use pin_file";
	if (!wrong) {
		*out = uri;
		return ERR_OK;
	}

	p11_kit_uri_free(uri);
	/* The URI itself is not repeated: it may hold a PIN. */
	return complain(complaint, ERR_CONFIG,
	                "uri in %s is not a valid PKCS#11 URI: %s; write for example uri = "
	                "pkcs11:token=NAME",
	                name_section(module), wrong);
}

enum err token_check_uri(const char *text, struct complaint *complaint)
{
	struct module module = { .uri = text };
	P11KitUri *uri = NULL;
	enum err err = parse_uri(&module, &uri, complaint);
	if (err == ERR_OK)
		p11_kit_uri_free(uri);
	return err;
}

enum err token_check_module(const struct token_config *config, struct complaint *complaint)
{
	struct module module;
	enum err err = module_load(config, &module, complaint);
	module_close(&module);
	return err;
}

static CK_RV list_slots(const struct module *module, CK_SLOT_ID **slots, CK_ULONG *count)
{
	CK_RV rv;
	*slots = NULL;

	do { /* a token may be plugged in between the two calls */
		rv = module->p11->C_GetSlotList(CK_TRUE, NULL, count);
		if (rv != CKR_OK)
			break;

		free(*slots);
		*slots = calloc(*count + 1, sizeof **slots);
		if (*slots)
			rv = module->p11->C_GetSlotList(CK_TRUE, *slots, count);
		else
			rv = CKR_HOST_MEMORY;
	} while (rv == CKR_BUFFER_TOO_SMALL);

	if (rv != CKR_OK) {
		free(*slots);
		*slots = NULL;
	}
	return rv;
}

static bool slot_matches(const struct module *module, P11KitUri *uri, CK_SLOT_ID slot,
                         CK_TOKEN_INFO *info, CK_SLOT_INFO *slot_info)
{
	CK_SLOT_ID wanted = p11_kit_uri_get_slot_id(uri);
	if (module->p11->C_GetSlotInfo(slot, slot_info) != CKR_OK)
		return false;
	if (wanted != (CK_SLOT_ID)-1 && wanted != slot)
		return false;

	return p11_kit_uri_match_slot_info(uri, slot_info) == 1 &&
	       p11_kit_uri_match_token_info(uri, info) == 1;
}

/* Appends the token's label and serial number to a list for an error text. */
static void name_token(char names[NAMES_SIZE], const CK_TOKEN_INFO *info)
{
	size_t used = strlen(names);
	snprintf(names + used, NAMES_SIZE - used, "%s\"%.*s\" (serial %.*s)", used ? ", " : "",
	         width(info->label, sizeof info->label), (const char *)info->label,
	         width(info->serialNumber, sizeof info->serialNumber),
	         (const char *)info->serialNumber);
}

enum err module_choose(struct module *module, struct complaint *complaint)
{
	char present[NAMES_SIZE] = "", matching[NAMES_SIZE] = "";
	size_t found = 0;
	bool is_silent = false;
	CK_SLOT_ID *slots = NULL;
	CK_ULONG count = 0;
	P11KitUri *uri = NULL;

	enum err err = parse_uri(module, &uri, complaint);
	if (err != ERR_OK)
		return err;

	const char *text = module->uri && *module->uri ? module->uri : "pkcs11:";
	CK_RV rv = list_slots(module, &slots, &count);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
		CK_TOKEN_INFO info;
		CK_SLOT_INFO slot_info;
		bool answers = module->p11->C_GetTokenInfo(slots[i], &info) == CKR_OK;
		is_silent = is_silent || !answers;
		if (!answers || !(info.flags & CKF_TOKEN_INITIALIZED))
			continue;

		name_token(present, &info);
		if (!slot_matches(module, uri, slots[i], &info, &slot_info))
			continue;

		name_token(matching, &info);
		module->slot = slots[i];
		module->info = info;
		module->is_hardware = slot_info.flags & CKF_HW_SLOT;
		found++;
	}

	free(slots);
	p11_kit_uri_free(uri);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "its slots can't be listed", rv);

	module->is_known = module->is_known || found == 1;
	if (found == 1)
		return ERR_OK;
	if (found > 1)
		return complain(
			complaint, ERR_CONFIG,
			"more than one token of %s matches %s: %s; make uri in %s say which, "
			"for example with ;serial=",
			module->path, text, matching, name_section(module));

	/* A token that does not answer may be the configured one. */
	err = count && !is_silent ? ERR_NOT_FOUND : ERR_CLOSED;
	if (module->is_second)
		return complain(complaint, err,
		                "no token of %s matches %s; check the device, the module's own "
		                "configuration and uri in [resident]; there is %s",
		                module->path, text, *present ? present : "no token");
	return complain(complaint, err, "no token of %s matches %s; %s%s", module->path, text,
	                *present ? "set uri in [token]; there is "
	                         : "it has no initialised token: check the device and the "
	                           "module's own configuration",
	                present);
}

CK_RV module_recognize(const struct module *module, CK_TOKEN_INFO *now)
{
	CK_RV rv = module->p11->C_GetTokenInfo(module->slot, now);
	if (rv == CKR_OK &&
	    memcmp(now->serialNumber, module->info.serialNumber, sizeof now->serialNumber) != 0)
		rv = CKR_TOKEN_NOT_RECOGNIZED;
	return rv;
}

enum err module_load(const struct token_config *config, struct module *out,
                     struct complaint *complaint)
{
	*out = (struct module){
		.path = config->module,
		.entry_point = config->entry_point,
		.uri = config->uri,
		.init_arguments = config->init_arguments,
		.wrap_mechanism = config->wrap_mechanism,
		.has_worked = config->has_worked,
		.is_second = config->is_second,
	};
	return module_load_file(out, complaint);
}

bool module_is_loaded(const struct module *module)
{
	return module->p11 != NULL;
}

void module_stop(struct module *module)
{
	if (!module->is_started)
		return;

	if (module->standard)
		module->p11->C_Finalize(NULL);
	else
		p11_kit_module_finalize(module->p11);
	module->is_started = false;
}

enum err module_restart(struct module *module, struct complaint *complaint)
{
	module_stop(module);
	CK_RV rv = initialize(module, CKF_OS_LOCKING_OK);
	module->lacks_locking = rv == CKR_CANT_LOCK && module->is_second;
	if (module->lacks_locking)
		rv = initialize(module, 0);

	module->is_started = rv == CKR_OK;
	if (module->is_started && has_separate_3_2_state(module))
		module->p11_3_2 = NULL;
	if (module->is_started)
		return ERR_OK;

	bool is_token_failure = is_device(rv) || module->is_known || module->has_worked;
	return complain(
		complaint, is_token_failure ? ERR_TOKEN : ERR_CONFIG,
		"the PKCS#11 module %s does not start: %s; check %sits own configuration%s%s",
		module->path, answer_describe(rv).text, module->is_second ? "its device and " : "",
		rv == CKR_ARGUMENTS_BAD ? ", and init_arguments in " : "",
		rv == CKR_ARGUMENTS_BAD ? name_section(module) : "");
}

enum err module_open(const struct token_config *config, struct module *out,
                     struct complaint *complaint)
{
	enum err err = module_load(config, out, complaint);
	if (err == ERR_OK)
		err = module_restart(out, complaint);
	if (err == ERR_OK)
		err = module_choose(out, complaint);

	if (err != ERR_OK)
		module_close(out);
	return err;
}

void module_close(struct module *module)
{
	if (!module->p11)
		return;

	module_stop(module);
	p11_kit_module_release(module->standard ? module->standard : module->p11);
	module->p11 = module->standard = NULL;
	module->p11_3_2 = NULL;
}

enum err module_complain(const struct module *module, struct complaint *complaint, const char *what,
                         CK_RV rv)
{
	enum err err = rv == CKR_HOST_MEMORY ? ERR_NO_MEMORY : ERR_TOKEN;
	if (module->is_brief)
		return complain(complaint, err, "%s: %s", what, answer_describe(rv).text);
	return complain(complaint, err, "token \"%.*s\" of %s: %s: %s",
	                width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, module->path, what,
	                answer_describe(rv).text);
}

enum err module_complain_unfit(const struct module *module, struct complaint *complaint,
                               const char *what, CK_RV rv)
{
	/* Right after a login, CKR_USER_NOT_LOGGED_IN means that this user may not do it. */
	bool is_permanent = answer_classify(rv) == ANSWER_CALL || rv == CKR_USER_NOT_LOGGED_IN;
	if (module->has_worked || !is_permanent)
		return module_complain(module, complaint, what, rv);

	if (module->is_brief)
		return complain(complaint, ERR_CONFIG, "%s: %s", what, answer_describe(rv).text);
	return complain(complaint, ERR_CONFIG,
	                "token \"%.*s\" of %s lacks what a member needs: %s: %s. `cratond -c FILE "
	                "domain check` shows all "
	                "that it lacks, and what to do",
	                width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, module->path, what,
	                answer_describe(rv).text);
}

enum err module_session(const struct module *module, CK_SESSION_HANDLE *out,
                        struct complaint *complaint)
{
	CK_FLAGS access = module->is_second ? 0 : CKF_RW_SESSION;
	CK_RV rv = module->p11->C_OpenSession(module->slot, CKF_SERIAL_SESSION | access, NULL, NULL,
	                                      out);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "no session can be opened", rv);
	return ERR_OK;
}

CK_ULONG module_read_length(const struct module *module, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE key)
{
	CK_ULONG length = 0;
	CK_RV rv = module->p11->C_GetAttributeValue(
		session, key, &(CK_ATTRIBUTE){ CKA_VALUE_LEN, &length, sizeof length }, 1);
	return rv == CKR_OK ? length : 0;
}

const char *module_find_pin_obstacle(const CK_TOKEN_INFO *info, CK_USER_TYPE user)
{
	if (user == CKU_SO) {
		if (info->flags & CKF_SO_PIN_LOCKED)
			return "its SO PIN is locked";
		if (info->flags & CKF_SO_PIN_FINAL_TRY)
			return "one more wrong SO PIN would lock it: log in once with its own "
			       "tool, then try again";
		return NULL;
	}

	if (info->flags & CKF_USER_PIN_LOCKED)
		return "its user PIN is locked: unlock it with its SO PIN";
	if (info->flags & CKF_USER_PIN_FINAL_TRY)
		return "one more wrong user PIN would lock it: log in once with its own tool, then "
		       "try again";
	return NULL;
}

static bool is_wrong_pin(CK_RV rv)
{
	return rv == CKR_PIN_INCORRECT || rv == CKR_PIN_INVALID || rv == CKR_PIN_LEN_RANGE;
}

/* The PIN is tried as it was given: a token's PIN may really have such bytes. */
static enum err complain_of_addition(const struct module *module, CK_USER_TYPE user, CK_RV rv,
                                     const struct secret *pin, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "token \"%.*s\": the %s PIN is wrong (%s)%s: it has %s, which counted as "
	                "part of it; save the PIN alone, as one "
	                "line of UTF-8. It was tried once",
	                width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, user == CKU_SO ? "SO" : "user",
	                answer_name(rv).text, secret_name_origin(pin).text,
	                secret_text_find_addition(pin));
}

static enum err login_failed(const struct module *module, CK_USER_TYPE user, CK_RV rv,
                             const struct secret *pin, struct complaint *complaint)
{
	int label_width = width(module->info.label, sizeof module->info.label);
	const char *label = (const char *)module->info.label;
	const char *whose = user == CKU_SO ? "SO" : "user";

	switch (rv) {
	case CKR_PIN_INCORRECT:
	case CKR_PIN_INVALID:
	case CKR_PIN_LEN_RANGE:
		return complain(complaint, ERR_CONFIG,
		                "token \"%.*s\": the %s PIN is wrong%s; it was tried once and "
		                "won't be again, so that "
		                "the token does not lock (%s)",
		                label_width, label, whose, secret_name_origin(pin).text,
		                answer_name(rv).text);
	/* CKF_USER_PIN_INITIALIZED does not tell: some tokens never set it */
	case CKR_USER_PIN_NOT_INITIALIZED:
		return complain(complaint, ERR_NOT_FOUND,
		                "token \"%.*s\": it has no %s PIN yet: set one with its own tool",
		                label_width, label, whose);
	case CKR_PIN_LOCKED:
		return complain(complaint, ERR_CONFIG, "token \"%.*s\": its %s PIN is locked",
		                label_width, label, whose);
	case CKR_PIN_EXPIRED:
		return complain(
			complaint, ERR_CONFIG,
			"token \"%.*s\": its %s PIN must be changed first, with its own tool",
			label_width, label, whose);
	case CKR_USER_ALREADY_LOGGED_IN:
	case CKR_USER_ANOTHER_ALREADY_LOGGED_IN:
	case CKR_SESSION_READ_ONLY_EXISTS:
		return complain(complaint, ERR_BUSY,
		                "token \"%.*s\": this process uses it already, the %s can't log in",
		                label_width, label, whose);
	case CKR_USER_TYPE_INVALID:
		return complain(complaint, ERR_REFUSED, "token \"%.*s\" has no %s: %s", label_width,
		                label, whose, answer_describe(rv).text);
	default:
		return module_complain(
			module, complaint,
			user == CKU_SO ? "the SO can't log in" : "the user can't log in", rv);
	}
}

/* *answer is that of C_Login; CKR_PIN_LOCKED if the token's flags forbid the call. */
static enum err log_in(const struct module *module, CK_SESSION_HANDLE session, CK_USER_TYPE user,
                       const struct secret *pin, CK_RV *answer, struct complaint *complaint)
{
	CK_TOKEN_INFO info;
	CK_RV rv = module->p11->C_GetTokenInfo(module->slot, &info);
	*answer = rv;
	if (rv != CKR_OK)
		return module_complain(module, complaint, "it does not answer", rv);

	const char *why = module_find_pin_obstacle(&info, user);
	*answer = why ? CKR_PIN_LOCKED : CKR_ARGUMENTS_BAD;
	bool is_blank = user == CKU_USER && !(info.flags & CKF_USER_PIN_INITIALIZED);
	if (!why && !pin && !(info.flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		why = user == CKU_SO ? "its SO PIN is needed"
		                     : "no PIN was given: set pin_file in [token]";
	if (why)
		return complain(complaint, is_blank ? ERR_NOT_FOUND : ERR_CONFIG,
		                "token \"%.*s\": %s", width(info.label, sizeof info.label),
		                (const char *)info.label, why);

	rv = module->p11->C_Login(session, user, pin ? pin->data : NULL, pin ? pin->size : 0);
	*answer = rv;
	if (rv == CKR_OK || (rv == CKR_USER_ALREADY_LOGGED_IN && user == CKU_USER))
		return ERR_OK;

	if (pin && is_wrong_pin(rv) && secret_text_find_addition(pin))
		return complain_of_addition(module, user, rv, pin, complaint);
	return login_failed(module, user, rv, pin, complaint);
}

enum err module_login(const struct module *module, CK_SESSION_HANDLE session, CK_USER_TYPE user,
                      const struct secret *pin, struct complaint *complaint)
{
	CK_RV answer;
	return log_in(module, session, user, pin, &answer, complaint);
}

/* A token may refuse a PIN with a code of its own, and count it. */
static bool has_counted_wrong_pin(const struct module *module)
{
	CK_TOKEN_INFO now;
	if (module_recognize(module, &now) != CKR_OK)
		return false;

	CK_FLAGS new_flags = now.flags & ~module->info.flags;
	return new_flags & (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY);
}

enum pin_verdict module_verify_pin(const struct module *module, CK_SESSION_HANDLE session,
                                   const struct secret *pin, struct complaint *complaint)
{
	CK_RV answer;
	return module_try_pin(module, session, pin, &answer, complaint);
}

enum pin_verdict module_try_pin(const struct module *module, CK_SESSION_HANDLE session,
                                const struct secret *pin, CK_RV *answer,
                                struct complaint *complaint)
{
	log_in(module, session, CKU_USER, pin, answer, complaint);
	CK_RV rv = *answer;
	if (rv == CKR_OK)
		return PIN_ACCEPTED;
	if (rv == CKR_PIN_LOCKED || rv == CKR_PIN_EXPIRED)
		return PIN_BLOCKED;

	if (rv == CKR_USER_ALREADY_LOGGED_IN)
		module_complain(module, complaint,
		                "it shares the login of another process; stop the node first", rv);
	if (is_wrong_pin(rv) || has_counted_wrong_pin(module))
		return PIN_REFUSED;
	return PIN_UNCHECKED;
}
