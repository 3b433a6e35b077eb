#include "backend/key/use/control.h"
#include "backend/key/use/operate_private.h"
#include "backend/key/physical.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "backend/token/known_mac.h"
#include "backend/token/module.h"
#include "backend/token/token_private.h"
#include "backend/token/unwrap.h"

#define SECRET_SIZE 32
#define OUTPUT_SIZE_MAX 64

struct control {
	const struct module *module;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE keys[3];
	size_t count;
	CK_RV wrong_mac_rv;
};

static CK_RV add_key(struct control *control, CK_KEY_TYPE type, const CK_ATTRIBUTE_TYPE uses[2])
{
	CK_MECHANISM mechanism = { type == CKK_AES ? CKM_AES_KEY_GEN : CKM_GENERIC_SECRET_KEY_GEN,
		                   NULL, 0 };
	struct physical physical = { .count = 0 };
	physical_secret(&physical, type, true);
	physical_number(&physical, CKA_VALUE_LEN, SECRET_SIZE);
	physical_flag(&physical, uses[0], true);
	physical_flag(&physical, uses[1], true);

	CK_RV rv = module_generate_key(control->module, control->session, &mechanism, physical.list,
	                               physical.count, &control->keys[control->count]);
	control->count += rv == CKR_OK;
	return rv;
}

/* Runs the operation `there` on a block of zeros, and then its inverse `back` on the result. Only
 * `back` is under test, so CKR_OK is returned if the token refuses `there`. After a successful
 * verification, it also records the code that the token returns for a damaged MAC. */
static CK_RV run_pair(struct control *control, CK_MECHANISM_TYPE type, Craton__CryptKind there,
                      Craton__CryptKind back)
{
	static const uint8_t block[16];
	const struct bytes data = { block, sizeof block };
	CK_MECHANISM mechanism = { type, NULL, 0 };
	struct buf made, undone;
	buf_init(&made, OUTPUT_SIZE_MAX);
	buf_init(&undone, OUTPUT_SIZE_MAX);

	CK_RV rv = operate_on(control->module->p11, control->session, there, &mechanism,
	                      control->keys[0], &data, &data, &made);
	const struct bytes result = { made.data, made.size },
			   *input = back == CRATON__CRYPT_KIND__VERIFY ? &data : &result;
	rv = rv == CKR_OK ? operate_on(control->module->p11, control->session, back, &mechanism,
	                               control->keys[0], input, &result, &undone)
	                  : answer_ignore_refusal(rv);

	if (rv == CKR_OK && back == CRATON__CRYPT_KIND__VERIFY && made.size) {
		made.data[0] ^= 1;
		control->wrong_mac_rv = operate_on(control->module->p11, control->session, back,
		                                   &mechanism, control->keys[0], &data, &result,
		                                   &undone);
	}

	buf_finish(&made);
	buf_finish(&undone);
	return rv;
}

static CK_RV run_verify(struct control *control)
{
	CK_RV rv = add_key(control, CKK_GENERIC_SECRET,
	                   (CK_ATTRIBUTE_TYPE[]){ CKA_SIGN, CKA_VERIFY });
	return rv == CKR_OK ? run_pair(control, CKM_SHA256_HMAC, CRATON__CRYPT_KIND__SIGN,
	                               CRATON__CRYPT_KIND__VERIFY)
	                    : answer_ignore_refusal(rv);
}

static CK_RV run_decrypt(struct control *control)
{
	CK_RV rv = add_key(control, CKK_AES, (CK_ATTRIBUTE_TYPE[]){ CKA_ENCRYPT, CKA_DECRYPT });
	return rv == CKR_OK ? run_pair(control, CKM_AES_ECB, CRATON__CRYPT_KIND__ENCRYPT,
	                               CRATON__CRYPT_KIND__DECRYPT)
	                    : answer_ignore_refusal(rv);
}

static CK_RV run_unwrap(struct control *control)
{
	CK_MECHANISM mechanism = { control->module->traits.key_wrap, NULL, 0 };
	CK_BYTE wrapped[OUTPUT_SIZE_MAX];
	CK_ULONG size = sizeof wrapped;
	struct physical physical = { .count = 0 };

	CK_RV rv = add_key(control, CKK_AES, (CK_ATTRIBUTE_TYPE[]){ CKA_WRAP, CKA_UNWRAP });
	if (rv == CKR_OK)
		rv = add_key(control, CKK_AES, (CK_ATTRIBUTE_TYPE[]){ CKA_ENCRYPT, CKA_DECRYPT });
	if (rv == CKR_OK)
		rv = control->module->p11->C_WrapKey(control->session, &mechanism, control->keys[0],
		                                     control->keys[1], wrapped, &size);
	if (rv != CKR_OK || size > sizeof wrapped)
		return answer_ignore_refusal(rv);

	physical_secret(&physical, CKK_AES, true);
	const struct unwrap_source from = {
		&mechanism, control->keys[0], { wrapped, size }, SECRET_SIZE
	};
	rv = unwrap_key_as(control->module, control->session, &from, physical.list, physical.count,
	                   &control->keys[control->count]);
	control->count += rv == CKR_OK;
	return rv;
}

struct control_result control_run(struct token *token, CK_FLAGS use)
{
	struct control control = { .module = token_module(token) };
	CK_RV (*run)(struct control *) = use == CKF_VERIFY    ? run_verify
	                                 : use == CKF_DECRYPT ? run_decrypt
	                                 : use == CKF_UNWRAP  ? run_unwrap
	                                                      : NULL;

	CK_RV rv = run ? token_borrow(token, &control.session) : CKR_OK;
	if (!run || rv != CKR_OK)
		return (struct control_result){ .rv = rv };

	rv = run(&control);

	CK_RV session_rv = rv == CKR_OK ? control.wrong_mac_rv : rv;
	for (size_t i = 0; i < control.count; i++)
		if (control.module->p11->C_DestroyObject(control.session, control.keys[i]) !=
		    CKR_OK)
			session_rv = CKR_FUNCTION_FAILED; /* makes token_return close the session */
	token_return(token, control.session, session_rv);
	return (struct control_result){ rv, control.wrong_mac_rv };
}

bool control_finds_wrong_mac(struct token *token)
{
	token_service_begin(token, TOKEN_WORK_SHORT);
	bool is_wrong = known_mac_fails(token_module(token), token_keeper(token));
	token_service_end(token);
	return is_wrong;
}
