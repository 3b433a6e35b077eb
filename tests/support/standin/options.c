/* Options in a mechanism's parameter that the token ignores, or obeys although SoftHSM does not. */
#include "tests/support/standin/module.h"
#include <string.h>

#define SESSIONS_MAX 4096
#define MESSAGE_SIZE_MAX 1024

static CK_FUNCTION_LIST inner;

/* For each session, the byte that stands for the context and the prehash flag of its EdDSA
 * operation, or 0 if it has neither. */
static _Atomic CK_BYTE marks[SESSIONS_MAX];

struct changed_mechanism {
	CK_MECHANISM mechanism;
	union {
		CK_RSA_PKCS_OAEP_PARAMS oaep;
		CK_RSA_PKCS_PSS_PARAMS pss;
		CK_GCM_PARAMS gcm;
	} parameter;
};

static void drop_label(CK_RSA_PKCS_OAEP_PARAMS *oaep)
{
	oaep->pSourceData = NULL;
	oaep->ulSourceDataLen = 0;
}

static void drop_oaep_options(CK_RSA_PKCS_OAEP_PARAMS *oaep)
{
	if (switch_on(IGNORES_LABEL))
		drop_label(oaep);
	if (switch_on(IGNORES_OAEP_HASH)) {
		oaep->hashAlg = CKM_SHA_1;
		oaep->mgf = CKG_MGF1_SHA1;
	}
}

static CK_MECHANISM *drop_options(CK_MECHANISM *given, struct changed_mechanism *out)
{
	if (!given || !given->pParameter || given->ulParameterLen > sizeof out->parameter)
		return given;

	CK_MECHANISM_TYPE type = given->mechanism;
	*out = (struct changed_mechanism){ .mechanism = { type, &out->parameter,
		                                          given->ulParameterLen } };
	memcpy(&out->parameter, given->pParameter, given->ulParameterLen);

	bool is_pss = type == CKM_RSA_PKCS_PSS || type == CKM_SHA256_RSA_PKCS_PSS;
	if (type == CKM_RSA_PKCS_OAEP)
		drop_oaep_options(&out->parameter.oaep);
	else if (is_pss && switch_on(IGNORES_MASK) && out->parameter.pss.hashAlg == CKM_SHA256)
		out->parameter.pss.mgf = CKG_MGF1_SHA256;
	else if (type == CKM_AES_GCM && switch_on(IGNORES_TAG_LENGTH))
		out->parameter.gcm.ulTagBits = 128;
	else
		return given;
	return &out->mechanism;
}

static bool refuses_iv(const CK_MECHANISM *mechanism)
{
	return switch_on(REFUSES_SHORT_IV) && mechanism && mechanism->mechanism == CKM_AES_GCM &&
	       mechanism->pParameter &&
	       ((const CK_GCM_PARAMS *)mechanism->pParameter)->ulIvLen < 12;
}

static CK_BYTE compute_mark(const CK_MECHANISM *mechanism)
{
	if (!switch_on(OBEYS_EDDSA) || !mechanism || mechanism->mechanism != CKM_EDDSA ||
	    !mechanism->pParameter)
		return 0;

	const CK_EDDSA_PARAMS *eddsa = mechanism->pParameter;
	CK_BYTE mark = eddsa->phFlag ? 0x80 : 0;
	if (eddsa->ulContextDataLen)
		mark |= 0x40 | (eddsa->pContextData[0] & 0x3f);
	return mark;
}

static CK_BYTE *add_mark(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG *size,
                         CK_BYTE out[MESSAGE_SIZE_MAX])
{
	out[0] = marks[session % SESSIONS_MAX];
	if (!out[0] || *size >= MESSAGE_SIZE_MAX)
		return data;

	memcpy(out + 1, data, (*size)++);
	return out;
}

/* ---- functions */

#define BEGINNING(name) \
	static CK_RV begin_##name(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, \
	                          CK_OBJECT_HANDLE key) \
	{ \
		struct changed_mechanism changed; \
		if (refuses_iv(mechanism)) \
			return CKR_MECHANISM_PARAM_INVALID; \
		marks[session % SESSIONS_MAX] = compute_mark(mechanism); \
		return inner.name(session, drop_options(mechanism, &changed), key); \
	}
BEGINNING(C_EncryptInit)
BEGINNING(C_DecryptInit)
BEGINNING(C_SignInit)
BEGINNING(C_VerifyInit)
#undef BEGINNING

static CK_RV sign_marked(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,
                         CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
	CK_BYTE marked[MESSAGE_SIZE_MAX];
	data = add_mark(session, data, &size, marked);
	return inner.C_Sign(session, data, size, out, out_size);
}

static CK_RV verify_marked(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,
                           CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	CK_BYTE marked[MESSAGE_SIZE_MAX];
	data = add_mark(session, data, &size, marked);
	return inner.C_Verify(session, data, size, signature, signature_size);
}

static CK_RV wrap_without_options(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                                  CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key,
                                  CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	CK_BYTE zeros[16] = { 0 };
	CK_MECHANISM without_iv = { CKM_AES_CBC, zeros, sizeof zeros };
	if (switch_on(WRAP_IGNORES_IV) && mechanism && mechanism->mechanism == CKM_AES_CBC)
		mechanism = &without_iv;

	struct changed_mechanism changed;
	return inner.C_WrapKey(session, drop_options(mechanism, &changed), wrapping_key, key, out,
	                       size);
}

static CK_RV unwrap_without_options(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                                    CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped, CK_ULONG size,
                                    CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct changed_mechanism changed;
	mechanism = drop_options(mechanism, &changed);
	if (switch_on(UNWRAP_IGNORES_LABEL) && mechanism &&
	    mechanism->mechanism == CKM_RSA_PKCS_OAEP)
		drop_label(&changed.parameter.oaep);
	return inner.C_UnwrapKey(session, mechanism, key, wrapped, size, list, count, out);
}

void options_take_place(CK_FUNCTION_LIST *list)
{
	inner = *list;
	list->C_EncryptInit = begin_C_EncryptInit;
	list->C_DecryptInit = begin_C_DecryptInit;
	list->C_SignInit = begin_C_SignInit;
	list->C_VerifyInit = begin_C_VerifyInit;
	list->C_Sign = sign_marked;
	list->C_Verify = verify_marked;
	list->C_WrapKey = wrap_without_options;
	list->C_UnwrapKey = unwrap_without_options;
}
