#include "backend/key/length.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/cryptoki3.h"

/* Returns true if appending zeros to a short secret key may change the result of `mechanism`. It is
 * false for HMAC, which pads a short key with zeros itself (RFC 2104). It is also false for the
 * KDFs of SP 800-108, because with a key of arbitrary length they can only be based on HMAC. */
bool length_matters_to(const struct mechanism_row *mechanism)
{
	const struct mechanism_facts *facts = mechanism->facts;
	bool is_hmac = facts && facts->hash && !facts->is_split && (facts->uses & CKF_SIGN);
	bool is_sp800_108 = mechanism->type >= CKM_SP800_108_COUNTER_KDF &&
	                    mechanism->type <= CKM_SP800_108_DOUBLE_PIPELINE_KDF;
	return !is_hmac && !is_sp800_108;
}

struct cutting {
	const struct module *module;
	CK_SESSION_HANDLE session;
	const struct unwrap_source *from;
	const struct physical *template_;
	struct physical sized; /* the template with CKA_VALUE_LEN */
	CK_ULONG length;
};

/* Checks an attempt to create the shortened `key`, which has returned `rv`. Returns
 * CKR_FUNCTION_NOT_SUPPORTED if the token has refused, or if the key has the wrong length and is
 * therefore destroyed. With `must_tell`, a length that the token does not report counts as wrong.
 */
static CK_RV check_made(const struct cutting *cutting, CK_RV rv, CK_OBJECT_HANDLE key,
                        bool must_tell)
{
	if (rv != CKR_OK)
		return answer_is_transient(rv) ? rv : CKR_FUNCTION_NOT_SUPPORTED;

	CK_ULONG told = module_read_length(cutting->module, cutting->session, key);
	if (told == cutting->length || (!told && !must_tell))
		return CKR_OK;

	rv = cutting->module->p11->C_DestroyObject(cutting->session, key);
	return rv == CKR_OK ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

/* Tries to shorten the key by unwrapping it again with CKA_VALUE_LEN in the template. Some tokens
 * truncate the key to that length. Others refuse or ignore it, so the result's length must be
 * verified. */
static CK_RV cut_by_unwrapping(const struct cutting *cutting, CK_OBJECT_HANDLE *out)
{
	CK_RV rv = unwrap_key_as(cutting->module, cutting->session, cutting->from,
	                         cutting->sized.list, cutting->sized.count, out);
	return check_made(cutting, rv, *out, true);
}

static CK_RV cut_by_deriving(const struct cutting *cutting, CK_MECHANISM *mechanism,
                             CK_OBJECT_HANDLE *out)
{
	const struct module *module = cutting->module;
	struct physical derivable = *cutting->template_;
	CK_MECHANISM_INFO info;
	CK_OBJECT_HANDLE base = 0;
	if (module->p11->C_GetMechanismInfo(module->slot, mechanism->mechanism, &info) != CKR_OK)
		return CKR_FUNCTION_NOT_SUPPORTED;

	physical_set_flag(&derivable, CKA_DERIVE, true);
	CK_RV rv = unwrap_key_as(module, cutting->session, cutting->from, derivable.list,
	                         derivable.count, &base);
	if (rv != CKR_OK)
		return check_made(cutting, rv, 0, false);

	rv = module_derive_key(module, cutting->session, mechanism, base, cutting->sized.list,
	                       cutting->sized.count, out);
	rv = check_made(cutting, rv, *out, false);

	CK_RV destroyed = module->p11->C_DestroyObject(cutting->session, base);
	if (rv == CKR_OK && destroyed != CKR_OK)
		module->p11->C_DestroyObject(cutting->session, *out);
	return destroyed == CKR_OK ? rv : destroyed;
}

CK_RV length_replace_key(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_HANDLE exact, CK_OBJECT_HANDLE *key)
{
	CK_RV rv = module->p11->C_DestroyObject(session, *key);
	*key = exact;
	return rv;
}

/* Replaces `*key` with a key that consists of its first `length` bytes. It first tries to unwrap
 * the key again with that CKA_VALUE_LEN, and then tries two derivation mechanisms. Each of these
 * two produces a key that begins with the bytes of the base key, and is cut off at the template's
 * CKA_VALUE_LEN. */
CK_RV length_cut(const struct module *module, CK_SESSION_HANDLE session,
                 const struct unwrap_source *from, const struct physical *template_,
                 CK_ULONG length, CK_OBJECT_HANDLE *key)
{
	struct cutting cutting = { module, session, from, template_, *template_, length };
	CK_ULONG first_bit = 0;
	CK_BYTE zero = 0;
	CK_KEY_DERIVATION_STRING_DATA suffix = { &zero, sizeof zero };
	CK_MECHANISM derivations[] = { { CKM_EXTRACT_KEY_FROM_KEY, &first_bit, sizeof first_bit },
		                       { CKM_CONCATENATE_BASE_AND_DATA, &suffix, sizeof suffix } };
	CK_OBJECT_HANDLE exact = 0;
	physical_number(&cutting.sized, CKA_VALUE_LEN, length);

	CK_RV rv = CKR_FUNCTION_NOT_SUPPORTED;
	if (module_read_length(module, session, *key))
		rv = cut_by_unwrapping(&cutting, &exact);
	for (size_t i = 0; rv == CKR_FUNCTION_NOT_SUPPORTED && i < COUNT(derivations); i++)
		rv = cut_by_deriving(&cutting, &derivations[i], &exact);
	if (rv != CKR_OK)
		return rv;

	return length_replace_key(module, session, exact, key);
}
