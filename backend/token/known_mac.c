#include "backend/token/known_mac.h"
#include "backend/token/adapt.h"
#include "common/base/array.h"
#include <string.h>

/* The key, text and result of test case 2 in RFC 4231. The key is padded with zeros to a size that
 * tokens accept, which does not change the HMAC. */
static CK_BYTE value[32] = "Jefe";
static CK_BYTE text[] = "what do ya want for nothing?";
static const CK_BYTE expected[SHA256_SIZE] = { 0x5b, 0xdc, 0xc1, 0x46, 0xbf, 0x60, 0x75, 0x4e,
	                                       0x6a, 0x04, 0x24, 0x26, 0x08, 0x95, 0x75, 0xc7,
	                                       0x5a, 0x00, 0x3f, 0x08, 0x9d, 0x27, 0x39, 0x83,
	                                       0x9d, 0xec, 0x58, 0xb9, 0x64, 0xec, 0x38, 0x43 };

static CK_RV make_key(const struct module *module, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *key,
                      bool *is_known)
{
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE type = CKK_GENERIC_SECRET;
	CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
	CK_ULONG size = sizeof value;
	CK_ATTRIBUTE list[] = {
		{ CKA_VALUE, value, sizeof value },   { CKA_CLASS, &class, sizeof class },
		{ CKA_KEY_TYPE, &type, sizeof type }, { CKA_TOKEN, &no, sizeof no },
		{ CKA_PRIVATE, &yes, sizeof yes },    { CKA_SENSITIVE, &yes, sizeof yes },
		{ CKA_SIGN, &yes, sizeof yes },       { CKA_VERIFY, &yes, sizeof yes },
	};

	*is_known = module->traits.takes_clear_keys &&
	            module_create_object(module, session, list, COUNT(list), key) == CKR_OK;
	if (*is_known)
		return CKR_OK;

	list[0] = (CK_ATTRIBUTE){ CKA_VALUE_LEN, &size, sizeof size };
	return module_generate_key(module, session,
	                           &(CK_MECHANISM){ CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 }, list,
	                           COUNT(list), key);
}

static bool gives_wrong_mac(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                            bool is_known)
{
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	CK_BYTE mac[SHA256_SIZE];
	CK_ULONG size = sizeof mac;
	if (p11->C_SignInit(session, &mechanism, key) != CKR_OK ||
	    p11->C_Sign(session, text, sizeof text - 1, mac, &size) != CKR_OK)
		return false;

	if (size != sizeof mac)
		return true;
	if (is_known)
		return memcmp(mac, expected, sizeof mac) != 0;
	return p11->C_VerifyInit(session, &mechanism, key) == CKR_OK &&
	       p11->C_Verify(session, text, sizeof text - 1, mac, size) == CKR_SIGNATURE_INVALID;
}

bool known_mac_fails(const struct module *module, CK_SESSION_HANDLE session)
{
	bool is_wrong = true;
	for (int i = 0; is_wrong && i < 2; i++) {
		CK_OBJECT_HANDLE key;
		bool is_known;
		if (make_key(module, session, &key, &is_known) != CKR_OK)
			return false;

		is_wrong = gives_wrong_mac(module->p11, session, key, is_known);
		module->p11->C_DestroyObject(session, key);
	}
	return is_wrong;
}
