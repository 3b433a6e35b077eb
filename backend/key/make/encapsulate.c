#include "backend/domain/domain_private.h"
#include "backend/key/check/repetition.h"
#include "backend/key/make/learn.h"
#include "backend/key/make/made_key.h"
#include "backend/key/seal_private.h"
#include "backend/key/wrap.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/parameter_set.h"

/* The arguments of a call of C_EncapsulateKey or C_DecapsulateKey. */
struct kem_call {
	CK_MECHANISM *mechanism;
	const struct loaded_key *key;
	struct bytes input; /* the ciphertext of a decapsulation */
	struct buf *output; /* receives an encapsulation's ciphertext; NULL to decapsulate */
};

static CK_RV run_encapsulation(const CK_FUNCTION_LIST_3_2 *p11, const struct kem_call *call,
                               struct adapted *template_, struct made_key *made)
{
	CK_BYTE ciphertext[PARAMETER_SET_CIPHERTEXT_SIZE_MAX];
	CK_ULONG size = sizeof ciphertext;
	CK_OBJECT_HANDLE secret = 0;
	CK_RV rv = p11->C_EncapsulateKey(made->session, call->mechanism, call->key->handle,
	                                 template_->list, template_->count, ciphertext, &size,
	                                 &secret);
	if (rv != CKR_OK)
		return rv;

	made->handle = secret;
	struct attribute_list key = object_list(call->key->object);
	const struct parameter_set *set = parameter_set_of(&key);
	if (!size || size > sizeof ciphertext)
		return CKR_DEVICE_ERROR;
	if (set && size != set->ciphertext_size)
		return CKR_WRONG_RESULT;

	buf_add(call->output, ciphertext, size);
	return call->output->failed ? CKR_HOST_MEMORY : CKR_OK;
}

static CK_RV run_decapsulation(const CK_FUNCTION_LIST_3_2 *p11, const struct kem_call *call,
                               struct adapted *template_, struct made_key *made)
{
	/* the cast is needed because PKCS#11 does not use const */
	CK_BYTE *ciphertext = (CK_BYTE *)call->input.data;
	CK_OBJECT_HANDLE secret = 0;
	CK_RV rv = p11->C_DecapsulateKey(made->session, call->mechanism, call->key->handle,
	                                 template_->list, template_->count, ciphertext,
	                                 call->input.size, &secret);
	if (rv == CKR_OK)
		made->handle = secret;
	return rv;
}

/* Creates the shared secret in the token, by encapsulation or decapsulation. The template includes
 * CKA_VALUE_LEN for every key type that has one, because openCryptoki requires it. */
static CK_RV make_secret(const struct kem_call *call, struct made_key *made)
{
	const struct module *module = token_module(domain_token(made->domain));
	struct plan_token token = seal_token(made->domain);
	struct physical physical = { .count = 0 };
	struct adapted template_;
	if (!module->p11_3_2)
		return CKR_FUNCTION_NOT_SUPPORTED;

	plan_new_key(&physical, &token, made->object);
	physical_from(&physical, made->object, CKA_VALUE_LEN);
	adapt_template(&template_, &module->traits, CKO_SECRET_KEY, physical.list, physical.count);

	return call->output ? run_encapsulation(module->p11_3_2, call, &template_, made)
	                    : run_decapsulation(module->p11_3_2, call, &template_, made);
}

static CK_RV make_sealed_secret(struct domain *domain, const void *input, enum key_keeping keeping,
                                Craton__Object *object)
{
	const struct kem_call *call = input;
	struct made_key made;
	CK_RV rv = has_fixed_length(object_key_type(object))
	                   ? CKR_OK
	                   : object_set_number(object, CKA_VALUE_LEN, ML_KEM_SECRET_SIZE);
	if (rv != CKR_OK)
		return rv;

	made_key_begin(&made, domain, object, keeping);
	made.is_random = call->output != NULL;
	rv = token_borrow_for(domain_token(domain),
	                      &(struct token_need){ .generation = call->key->generation },
	                      &made.session);
	if (rv != CKR_OK)
		return rv;

	rv = make_secret(call, &made);
	if (rv == CKR_OK)
		rv = made_key_learn(&made);
	return made_key_end(&made, rv);
}

CK_RV encapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *public_key, Craton__Object *object,
                      struct buf *ciphertext)
{
	return make_sealed_secret(domain,
	                          &(struct kem_call){ .mechanism = mechanism,
	                                              .key = public_key,
	                                              .output = ciphertext },
	                          KEEP_COPY, object);
}

CK_RV decapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *private_key, struct bytes ciphertext,
                      Craton__Object *object)
{
	const struct kem_call call = { .mechanism = mechanism,
		                       .key = private_key,
		                       .input = ciphertext };
	const struct key_recipe recipe = { .make = make_sealed_secret,
		                           .input = &call,
		                           .keeping = KEEP_COPY };
	return repetition_make_key(domain, &recipe, object);
}
