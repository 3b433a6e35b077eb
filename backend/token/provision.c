#include "backend/token/provision.h"
#include "common/token/login.h"
#include "common/token/softhsm_guard.h"
#include <stdlib.h>
#include <string.h>

/* Loads and initialises the module without choosing a token, and lists its slots. The caller frees
 * *slots and closes the module. */
static enum err list_slots(const struct token_config *config, struct module *module,
                           CK_SLOT_ID **slots, CK_ULONG *count, struct complaint *complaint)
{
	enum err err = module_load(config, module, complaint);
	if (err == ERR_OK)
		err = module_restart(module, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = token_list_slots(module->p11, slots, count);
	if (rv == CKR_OK && *count > PROVISION_TOKENS_MAX)
		return complain(
			complaint, ERR_TOO_BIG,
			"%s has more than %d tokens; name one with --token pkcs11:token=LABEL",
			module->path, PROVISION_TOKENS_MAX);
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(module, complaint, "its slots cannot be listed", rv);
}

enum err provision_list_tokens(const struct token_config *config, struct token_list *list,
                               struct complaint *complaint)
{
	struct module module;
	CK_SLOT_ID *slots = NULL;
	CK_ULONG count = 0;
	enum err err = list_slots(config, &module, &slots, &count, complaint);
	for (CK_ULONG i = 0; err == ERR_OK && i < count; i++) {
		struct token_entry token;
		if (token_read_entry(module.p11, slots[i], &token) == CKR_OK &&
		    (token.info.flags & CKF_TOKEN_INITIALIZED))
			list->entries[list->count++] = token;
	}

	free(slots);
	module_close(&module);
	return err;
}

/* SoftHSM reports success even if it has failed to store a PIN. */
static enum err check_stored(struct complaint *complaint)
{
	int error = softhsm_guard_take_failure();
	if (!error)
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "the token cannot store its PIN in its files: %s; check their disk",
	                strerror(error));
}

static CK_RV initialise_token(const struct module *module, CK_SLOT_ID slot, CK_UTF8CHAR *label,
                              const struct secret *so_pin, const struct secret *pin)
{
	struct token_login login = {
		.p11 = module->p11, .slot = slot, .user = CKU_SO, .pin = so_pin
	};
	CK_RV rv = module->p11->C_InitToken(slot, so_pin->data, so_pin->size, label);
	if (rv == CKR_OK)
		rv = token_open_session(module->p11, slot, TOKEN_READ_WRITE, &login.session);
	if (rv != CKR_OK)
		return rv;

	(void)token_log_in(&login, NULL); /* the verdict is in login.rv */
	if (login.rv != CKR_OK)
		return login.rv;
	return module->p11->C_InitPIN(login.session, pin->data, pin->size);
}

/* Initialises a token with the label `name`. It takes the first token that is uninitialised, or
 * that an interrupted attempt has left with this label and no user PIN. SoftHSM lists its
 * uninitialised token last, so such a half-created token is reused. */
enum err provision_create_token(const struct token_config *config, const char *name,
                                const struct secret *so_pin, struct complaint *complaint)
{
	struct module module;
	CK_SLOT_ID *slots = NULL;
	CK_ULONG count = 0;
	CK_TOKEN_INFO *info = &module.info;
	CK_UTF8CHAR label[sizeof info->label];
	CK_RV rv = CKR_TOKEN_NOT_PRESENT;
	memset(label, ' ', sizeof label);
	memcpy(label, name, strnlen(name, sizeof label));

	enum err err = list_slots(config, &module, &slots, &count, complaint);
	for (CK_ULONG i = 0; err == ERR_OK && rv == CKR_TOKEN_NOT_PRESENT && i < count; i++)
		if (module.p11->C_GetTokenInfo(slots[i], info) == CKR_OK &&
		    (!(info->flags & CKF_TOKEN_INITIALIZED) ||
		     (!(info->flags & CKF_USER_PIN_INITIALIZED) &&
		      memcmp(info->label, label, sizeof label) == 0)))
			rv = initialise_token(&module, slots[i], label, so_pin, config->pin);

	if (err == ERR_OK)
		err = check_stored(complaint);

	memcpy(info->label, label, sizeof label);
	if (err == ERR_OK && rv != CKR_OK)
		err = module_complain(&module, complaint, "it cannot be initialised", rv);

	free(slots);
	module_close(&module);
	return err;
}

enum err provision_change_pin(const struct module *module, CK_SESSION_HANDLE session,
                              const struct secret *pin, const struct secret *new_pin,
                              struct complaint *complaint)
{
	CK_RV rv = module->p11->C_SetPIN(session, pin->data, pin->size, new_pin->data,
	                                 new_pin->size);
	return rv == CKR_OK
	               ? check_stored(complaint)
	               : module_complain(module, complaint, "it does not take the new PIN", rv);
}

void provision_close_session(const struct module *module, CK_SESSION_HANDLE session)
{
	module->p11->C_CloseSession(session);
}
