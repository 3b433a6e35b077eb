/* The replayed token's description, its mechanisms and its kinds of keys. */
#include "tests/support/standin/replay.h"
#include "backend/key/trial.h"
#include "tests/support/standin/attributes.h"
#include "tests/support/standin/module.h"
#include <stdlib.h>
#include <string.h>

struct replay_report replayed;
CK_FUNCTION_LIST standin;

static CK_RV initialize(CK_VOID_PTR arguments)
{
	replay_report_finish(&replayed);
	if (!replay_report_read(getenv("CRATON_REPLAY"), &replayed))
		return CKR_GENERAL_ERROR;
	switches_set_base(replayed.settings);
	return standin.C_Initialize(arguments);
}

static CK_RV finalize(CK_VOID_PTR reserved)
{
	replay_calls_forget(0);
	replay_report_finish(&replayed);
	return standin.C_Finalize(reserved);
}

static void fill_field(CK_UTF8CHAR *field, size_t size, const char *text)
{
	memset(field, ' ', size);
	memcpy(field, text, strnlen(text, size));
}

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO_PTR info)
{
	CK_RV rv = standin.C_GetTokenInfo(slot, info);
	if (rv != CKR_OK)
		return rv;
	fill_field(info->manufacturerID, sizeof info->manufacturerID, replayed.maker);
	fill_field(info->model, sizeof info->model, replayed.model);
	info->firmwareVersion = (CK_VERSION){ (CK_BYTE)replayed.firmware[0],
		                              (CK_BYTE)replayed.firmware[1] };
	return CKR_OK;
}

static CK_RV get_mechanism_list(CK_SLOT_ID slot, CK_MECHANISM_TYPE_PTR list, CK_ULONG_PTR count)
{
	(void)slot;
	CK_RV rv = list && *count < replayed.mechanism_count ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	for (size_t i = 0; rv == CKR_OK && list && i < replayed.mechanism_count; i++)
		list[i] = replayed.mechanisms[i].type;
	*count = replayed.mechanism_count;
	return rv;
}

static CK_RV get_mechanism_info(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO_PTR info)
{
	(void)slot;
	const struct mechanism *mechanism = replay_report_find_mechanism(&replayed, type);
	if (mechanism)
		*info = mechanism->info;
	return mechanism ? CKR_OK : CKR_MECHANISM_INVALID;
}

/* ---- kinds of keys */

static bool is_of_kind(const struct trial_key *key, CK_MECHANISM_TYPE generation,
                       const CK_ATTRIBUTE *curve)
{
	return key->generation == generation &&
	       (!curve || (curve->ulValueLen == key->curve_size &&
	                   memcmp(curve->pValue, key->curve, key->curve_size) == 0));
}

/* The token's code comes at once, although the token may have given it at a later step. */
static CK_RV check_kind(const CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count)
{
	size_t key_count = 0;
	const struct trial_key *keys = trial_keys(&key_count);
	if (!replay_report_find_mechanism(&replayed, mechanism->mechanism))
		return CKR_MECHANISM_INVALID;
	for (size_t i = 0; i < key_count; i++)
		for (size_t k = 0; k < replayed.unserved_count; k++)
			if (strcmp(keys[i].name, replayed.unserved[k].name) == 0 &&
			    is_of_kind(&keys[i], mechanism->mechanism,
			               attribute_find(list, count, CKA_EC_PARAMS)))
				return replayed.unserved[k].why;
	return CKR_OK;
}

/* The node needs AES keys, generic secrets and RSA pairs for itself, and those need no sealing.
 * They have no CKA_KEY_TYPE, or a label. */
static bool is_for_application(const CK_ATTRIBUTE *list, CK_ULONG count)
{
	return attribute_find(list, count, CKA_KEY_TYPE) && !attribute_find(list, count, CKA_LABEL);
}

static CK_RV generate_secret(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                             CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	CK_RV rv = is_for_application(list, count) ? check_kind(mechanism, list, count) : CKR_OK;
	return rv == CKR_OK ? standin.C_GenerateKey(session, mechanism, list, count, out) : rv;
}

static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                           CK_ATTRIBUTE_PTR public, CK_ULONG public_count, CK_ATTRIBUTE_PTR private,
                           CK_ULONG private_count, CK_OBJECT_HANDLE_PTR public_out,
                           CK_OBJECT_HANDLE_PTR private_out)
{
	CK_RV rv = is_for_application(public, public_count)
	                   ? check_kind(mechanism, public, public_count)
	                   : CKR_OK;
	return rv == CKR_OK
	               ? standin.C_GenerateKeyPair(session, mechanism, public, public_count,
	                                           private, private_count, public_out, private_out)
	               : rv;
}

void replay_takes_place(CK_FUNCTION_LIST *list)
{
	standin = *list;
	list->C_Initialize = initialize;
	list->C_Finalize = finalize;
	list->C_GetTokenInfo = get_token_info;
	list->C_GetMechanismList = get_mechanism_list;
	list->C_GetMechanismInfo = get_mechanism_info;
	list->C_GenerateKey = generate_secret;
	list->C_GenerateKeyPair = generate_pair;
	replay_calls_take_place(list);
}
