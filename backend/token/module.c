/* Loads and initialises a vendor's PKCS#11 module, chooses the token that the configured URI names,
 * and reports the token's failures. module_login.c has the login. */
#include "backend/token/module.h"
#include "backend/token/answer.h"
#include "backend/token/identity.h"
#include "backend/token/token_private.h"
#include "common/base/id.h"
#include "common/base/log/log.h"
#include "common/token/choice.h"
#include "common/token/library.h"
#include "common/token/login.h"
#include <dlfcn.h>
#include <p11-kit/p11-kit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SYMBOL_SIZE 320
#define GET_LIST "GetFunctionList"

int module_text_width(const unsigned char *text, size_t size_max)
{
	return (int)token_text_size(text, size_max);
}

/* Returns the section of the settings that describes the module. */
static const char *name_section(const struct module *module)
{
	return module->is_second ? "[resident]" : "[token]";
}

/* Sets module->files to a digest that identifies the loaded version of the module. `before` is the
 * result of file_identify from before the loading. If the file has changed since then, it is
 * unknown which version was loaded. Random bytes are then mixed in, so that the digest matches no
 * other. Such a change goes unnoticed if the settings give no full path, because p11-kit then finds
 * the file only while it loads it. */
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

static bool are_in_one_file(const void *symbol, const void *other)
{
	Dl_info first, second;
	if (!symbol || !other)
		return false;
	if (!dladdr(symbol, &first) || !dladdr(other, &second))
		return false;

	return first.dli_fbase == second.dli_fbase;
}

/* Returns the C_GetInterface that belongs to the module's entry point, such as FC_GetInterface for
 * FC_GetFunctionList, or NULL. Both must be in the same file. A module that wraps another may be
 * linked with that module's C_GetInterface, and calling it would bypass the wrapper. */
static CK_C_GetInterface find_get_interface(const struct module *module, void *file)
{
	const char *entry_point = "C_" GET_LIST;
	if (module->standard && module->entry_point)
		entry_point = module->entry_point;

	const char *ending = strstr(entry_point, GET_LIST);
	char name[SYMBOL_SIZE];
	CK_C_GetInterface get_interface = NULL;
	if (!ending)
		return NULL;

	snprintf(name, sizeof name, "%.*sGetInterface%s", (int)(ending - entry_point), entry_point,
	         ending + strlen(GET_LIST));
	void *symbol = dlsym(file, name);
	if (are_in_one_file(symbol, dlsym(file, entry_point)))
		memcpy((void *)&get_interface, (const void *)&symbol, sizeof get_interface);
	return get_interface;
}

/* Returns the module's PKCS#11 3.2 function list, or NULL if it has none. The list's version is
 * checked, because some modules ignore the version that is requested. */
static const CK_FUNCTION_LIST_3_2 *find_3_2_functions(const struct module *module, void *file)
{
	CK_C_GetInterface get_interface = find_get_interface(module, file);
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

/* Finds the module's PKCS#11 3.2 functions. If the settings name an entry point other than
 * C_GetFunctionList, this also switches module->p11 to that entry point's function list. p11-kit
 * does not manage such a list, and so does not count its users. Only one user in a process can
 * therefore have it initialised at a time. */
static enum err find_functions(struct module *module, struct complaint *complaint)
{
	struct token_library library;
	struct complaint why;
	char *path = p11_kit_module_get_filename(module->p11);
	enum err err = token_library_load(path ? path : module->path, module->entry_point, &library,
	                                  &why);
	free(path);
	if (err != ERR_OK) {
		module_close(module);
		complaint_set(complaint, "%s; check entry_point in %s", why.text,
		              name_section(module));
		return err;
	}

	if (module->entry_point && *module->entry_point) {
		module->standard = module->p11;
		module->p11 = library.p11;
	}
	module->p11_3_2 = find_3_2_functions(module, library.file);

	/* This drops only the second reference to the file. p11-kit keeps the file loaded. */
	token_library_unload(&library);
	return ERR_OK;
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

	/* p11-kit manages the module: it initialises the module with CKF_OS_LOCKING_OK, and only
	 * once for all users in this process. */
	module->p11 = p11_kit_module_load(module->path, P11_KIT_MODULE_CRITICAL);
	if (!module->p11) {
		const char *why = p11_kit_message();
		return complain(complaint, module->has_worked ? ERR_TOKEN : ERR_CONFIG,
		                "the PKCS#11 module %s can't be loaded: %s; check module in %s",
		                module->path, why ? why : "it is not a PKCS#11 module",
		                name_section(module));
	}

	identify_files(module, before);
	return find_functions(module, complaint);
}

/* Returns true if `rv` from C_Initialize says that the module's device is unavailable. Any other
 * failure of a module that has never started is taken for an error in its configuration. */
static bool is_device(CK_RV rv)
{
	return rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED || rv == CKR_TOKEN_NOT_PRESENT;
}

/* Returns true if the 3.2 function list is still uninitialised after the main list was initialised.
 * A proxy module may keep a separate state for each list. The 3.2 functions would then not know the
 * node's sessions, and cannot be used. */
static bool has_separate_3_2_state(const struct module *module)
{
	CK_INFO info;
	return module->p11_3_2 && module->p11_3_2->C_GetInfo(&info) == CKR_CRYPTOKI_NOT_INITIALIZED;
}

static const char *get_uri_text(const struct module *module)
{
	return module->uri && *module->uri ? module->uri : "pkcs11:";
}

static enum err parse_uri(const struct module *module, struct uri *out, struct complaint *complaint)
{
	struct complaint why;
	if (uri_parse(get_uri_text(module), URI_SYNTAX_SETTING, out, &why) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "uri in %s is not a valid PKCS#11 URI: %s; write for example uri = "
	                "pkcs11:token=NAME",
	                name_section(module), why.text);
}

enum err token_check_uri(const char *text, struct complaint *complaint)
{
	struct module module = { .uri = text };
	struct uri uri;
	return parse_uri(&module, &uri, complaint);
}

enum err token_check_module(const struct token_config *config, struct complaint *complaint)
{
	struct module module;
	enum err err = module_load(config, &module, complaint);
	module_close(&module);
	return err;
}

CK_RV module_check_presence(const struct module *module)
{
	CK_SLOT_INFO slot;
	CK_RV rv = module->p11->C_GetSlotInfo(module->slot, &slot);
	if (rv == CKR_OK && !(slot.flags & CKF_TOKEN_PRESENT))
		return CKR_TOKEN_NOT_PRESENT;
	return rv;
}

enum err module_complain_absent(const CK_TOKEN_INFO *info, struct complaint *complaint)
{
	return complain(complaint, ERR_CLOSED,
	                "token \"%.*s\": its slot reports no token; connect or unlock the device",
	                module_text_width(info->label, sizeof info->label),
	                (const char *)info->label);
}

static enum err adopt_token(struct module *module, const struct token_choice *choice,
                            struct complaint *complaint)
{
	CK_SLOT_INFO slot;
	CK_RV rv = module->p11->C_GetSlotInfo(choice->token.slot, &slot);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "its slot does not answer", rv);
	if (!(slot.flags & CKF_TOKEN_PRESENT))
		return module_complain_absent(&choice->token.info, complaint);

	struct complaint why;
	if (!module->is_known &&
	    uri_check_skipped(choice->uri, choice->mismatched, URI_UNCOMPARED, &why) != ERR_OK)
		log_warn("token", "token URI partly ignored section=%s reason=\"%s\"",
		         name_section(module), why.text);

	module->slot = choice->token.slot;
	module->info = choice->token.info;
	module->is_hardware = slot.flags & CKF_HW_SLOT;
	module->is_known = true;
	return ERR_OK;
}

enum err module_choose(struct module *module, struct complaint *complaint)
{
	struct uri uri;
	enum err err = parse_uri(module, &uri, complaint);
	if (err != ERR_OK)
		return err;

	struct path name = uri_redact(get_uri_text(module));
	struct token_choice choice = {
		.p11 = module->p11,
		.module_path = module->path,
		.uri = &uri,
		.selectors = URI_TOKEN_SELECTORS,
		.name = name.text,
		.setting = module->is_second ? "uri in [resident]" : "uri in [token]",
	};
	err = token_choose(&choice, complaint);
	if (err == ERR_TOKEN)
		return module_complain(module, complaint, "its slots can't be listed", choice.rv);
	if (err != ERR_OK)
		return err;
	return adopt_token(module, &choice, complaint);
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

	module->p11->C_Finalize(NULL);
	module->is_started = false;
}

enum err module_restart(struct module *module, struct complaint *complaint)
{
	module_stop(module);

	/* p11-kit turns on locking when it initialises the module, so the default is enough. But if
	 * `standard` is set, module->p11 comes from a custom entry point and bypasses p11-kit.
	 * Locking must then be requested explicitly. */
	enum token_locking locking = module->standard ? TOKEN_LOCKING_THREADS
	                                              : TOKEN_LOCKING_DEFAULT;
	CK_RV rv = token_library_start(module->p11, module->init_arguments, locking);
	module->lacks_locking = rv == CKR_CANT_LOCK && module->is_second;
	if (module->lacks_locking)
		rv = token_library_start(module->p11, module->init_arguments, TOKEN_LOCKING_NONE);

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
	                module_text_width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, module->path, what,
	                answer_describe(rv).text);
}

enum err module_complain_unfit(const struct module *module, struct complaint *complaint,
                               const char *what, CK_RV rv)
{
	/* The user has just logged in, so CKR_USER_NOT_LOGGED_IN means that the token does not
	 * allow this user to make the call. */
	bool is_permanent = answer_classify(rv) == ANSWER_CALL || rv == CKR_USER_NOT_LOGGED_IN;
	if (module->has_worked || !is_permanent)
		return module_complain(module, complaint, what, rv);

	if (module->is_brief)
		return complain(complaint, ERR_CONFIG, "%s: %s", what, answer_describe(rv).text);
	return complain(complaint, ERR_CONFIG,
	                "token \"%.*s\" of %s lacks what a member needs: %s: %s. `cratond -c FILE "
	                "domain check` shows all "
	                "that it lacks, and what to do",
	                module_text_width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, module->path, what,
	                answer_describe(rv).text);
}

enum err module_session(const struct module *module, CK_SESSION_HANDLE *out,
                        struct complaint *complaint)
{
	enum token_access access = module->is_second ? TOKEN_PREFER_READ_ONLY : TOKEN_READ_WRITE;
	CK_RV rv = token_open_session(module->p11, module->slot, access, out);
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
