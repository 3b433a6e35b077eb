#include "backend/domain/domain_pair.h"
#include "backend/domain/exposure.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/unwrap.h"

#define PAIR_BITS 4096
#define NUMBER_MAX (PAIR_BITS / 8)
#define WRAPPED_MAX 4096 /* the size limit of the wrapped private key */
#define COURIER_SIZE 32

/* The length in bytes of the secret key with which the RSA pair is tested. The pair wraps the keys
 * that AES key wrap would pad on some tokens, so this length is no multiple of 8. It also exceeds
 * 64 bytes, because only then does padding with zeros change the result of an HMAC key. */
#define ODD_SIZE 70

static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY, private_class = CKO_PRIVATE_KEY,
		       public_class = CKO_PUBLIC_KEY;
static CK_KEY_TYPE key_rsa = CKK_RSA, key_aes = CKK_AES, key_generic = CKK_GENERIC_SECRET;
static CK_BYTE exponent[] = { 1, 0, 1 };

static CK_RSA_PKCS_OAEP_PARAMS oaep_parameter = { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED,
	                                          NULL, 0 };
CK_MECHANISM domain_pair_mechanism = { CKM_RSA_PKCS_OAEP, &oaep_parameter, sizeof oaep_parameter };

/* ---- Finding the pair */

static CK_RV find_halves(const struct module *module, CK_SESSION_HANDLE session, const char *label,
                         struct domain_pair *out)
{
	CK_ULONG count;
	CK_RV rv = template_find_labelled(module, session, CKO_PUBLIC_KEY, label, &out->public_half,
	                                  &count);
	return rv == CKR_OK ? template_find_labelled(module, session, CKO_PRIVATE_KEY, label,
	                                             &out->private_half, &count)
	                    : rv;
}

CK_RV domain_pair_find(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level level, unsigned number, struct domain_pair *out)
{
	CK_RV rv = find_halves(module, session, domain_pair_label(level, number).text, out);
	if (rv != CKR_OK || !out->public_half || !out->private_half)
		*out = (struct domain_pair){ 0 };
	return rv;
}

int64_t domain_pair_read_id(const struct module *module, CK_SESSION_HANDLE session,
                            const struct domain_pair *pair)
{
	CK_BYTE number[NUMBER_MAX + 1];
	CK_ATTRIBUTE modulus = { CKA_MODULUS, number, sizeof number };
	if (!pair->private_half ||
	    module->p11->C_GetAttributeValue(session, pair->private_half, &modulus, 1) != CKR_OK ||
	    modulus.ulValueLen > sizeof number)
		return 0;

	/* Some tokens report the modulus with a leading zero byte. Skip it, so that all tokens
	 * compute the same id for the same pair. */

	size_t zeros = modulus.ulValueLen > 0 && number[0] == 0;
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ number + zeros, modulus.ulValueLen - zeros }, 1, hash);
	struct cursor in = cursor_over(hash, sizeof hash);
	return (int64_t)(cursor_u64(&in) >> 8) + 1;
}

CK_RV domain_pair_look(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level *level, bool *is_there)
{
	CK_RV rv = CKR_OK;
	*is_there = false;

	for (int i = 0; rv == CKR_OK && !*is_there && i < DOMAIN_LEVEL_COUNT; i++) {
		struct domain_pair pair = { 0 };
		rv = find_halves(module, session, domain_pair_label((enum domain_level)i, 1).text,
		                 &pair);
		*is_there = pair.public_half || pair.private_half;
		*level = (enum domain_level)i;
	}
	return rv;
}

void domain_pair_destroy(struct ceremony *ceremony, struct domain_pair *pair)
{
	ceremony_destroy(ceremony, pair->public_half);
	ceremony_destroy(ceremony, pair->private_half);
	*pair = (struct domain_pair){ 0 };
}

/* ---- Templates */

/* The CKA_UNWRAP_TEMPLATE of the private key at protection level trusted. It forces the same
 * protection on unwrapped keys as the unwrap template of the domain key DOMAIN_CLOSED. */
static CK_ATTRIBUTE unwrap_template[] = { YES(CKA_PRIVATE), YES(CKA_SENSITIVE),
	                                  YES(CKA_EXTRACTABLE), YES(CKA_WRAP_WITH_TRUSTED) };

/* Appends the attributes that say how a key of the pair is stored. At protection level trusted the
 * SO creates it as a public session object. Otherwise the user creates a private token object. */
static void append_place(struct domain_template *template, const struct ceremony *ceremony)
{
	template->label = domain_pair_label(ceremony->level, ceremony->number);
	if (ceremony->level == DOMAIN_TRUSTED)
		APPEND(template, NO(CKA_TOKEN), NO(CKA_PRIVATE));
	else
		APPEND(template, YES(CKA_TOKEN), YES(CKA_PRIVATE), LABELLED(template->label.text));
}

static void describe_public(struct domain_template *template, const struct ceremony *ceremony)
{
	append_place(template, ceremony);
	APPEND(template, YES(CKA_WRAP), NO(CKA_ENCRYPT), NO(CKA_VERIFY));
	if (ceremony->level == DOMAIN_TRUSTED)
		APPEND(template, YES(CKA_TRUSTED), WRAPS_NO_DOMAIN_KEY);
}

/* Builds the template of the private key. At protection level trusted, CKA_ALLOWED_MECHANISMS must
 * be its last attribute, so that drop_mechanisms can remove it. */
static void describe_private(struct domain_template *template, const struct ceremony *ceremony)
{
	append_place(template, ceremony);
	APPEND(template, YES(CKA_SENSITIVE), YES(CKA_UNWRAP), NO(CKA_DECRYPT), NO(CKA_SIGN),
	       YES(CKA_EXTRACTABLE));
	if (ceremony->level == DOMAIN_TRUSTED)
		APPEND(template, NO(CKA_SIGN_RECOVER), NO(CKA_DERIVE), YES(CKA_WRAP_WITH_TRUSTED),
		       { CKA_UNWRAP_TEMPLATE, unwrap_template, sizeof unwrap_template },
		       { CKA_ALLOWED_MECHANISMS, &domain_pair_mechanism.mechanism,
		         sizeof domain_pair_mechanism.mechanism });
}

/* If `rv` is a refusal and the private key's template ends with CKA_ALLOWED_MECHANISMS, removes
 * that attribute and returns true. The caller then tries again. The attribute restricts the key to
 * OAEP, so the key is still safe without it on a token that unwraps with no other RSA mechanism. */
static bool drop_mechanisms(struct domain_template *template, CK_RV rv)
{
	if (!answer_is_refusal(rv) ||
	    template->list[template->count - 1].type != CKA_ALLOWED_MECHANISMS)
		return false;
	template->count--;
	return true;
}

/* ---- Storing and testing the pair */

/* Copies one key of the pair to a private token object that cannot be modified. Some tokens refuse
 * CKA_COPYABLE in C_CopyObject, so a second attempt leaves it out. */
static CK_RV keep_half(struct ceremony *ceremony, CK_OBJECT_CLASS class, CK_OBJECT_HANDLE made,
                       CK_OBJECT_HANDLE *out)
{
	struct domain_label label = domain_pair_label(ceremony->level, ceremony->number);
	CK_ATTRIBUTE template_[] = {
		YES(CKA_TOKEN),     YES(CKA_PRIVATE), LABELLED(label.text),
		NO(CKA_MODIFIABLE), NO(CKA_COPYABLE),
	};

	CK_RV rv = module_copy_object(&ceremony->module, ceremony->session, class, made, template_,
	                              COUNT(template_), out);
	return rv == CKR_OK ? rv
	                    : module_copy_object(&ceremony->module, ceremony->session, class, made,
	                                         template_, COUNT(template_) - 1, out);
}

static CK_RV keep_copies(struct ceremony *ceremony, struct domain_pair *pair)
{
	struct domain_pair kept = { 0 };
	CK_RV rv = keep_half(ceremony, CKO_PUBLIC_KEY, pair->public_half, &kept.public_half);

	if (rv == CKR_OK)
		rv = keep_half(ceremony, CKO_PRIVATE_KEY, pair->private_half, &kept.private_half);

	domain_pair_destroy(ceremony, pair);
	*pair = kept;
	return rv;
}

/* The state of a test of the pair. The test generates a secret key that is protected like an
 * application's non-extractable key, wraps it into `sealed`, and unwraps it again. */
struct pair_trial {
	struct ceremony *ceremony;
	const struct domain_pair *pair;
	CK_BYTE sealed[NUMBER_MAX];
	CK_ULONG size;
};

static CK_RV seal_sample(struct pair_trial *trial)
{
	CK_FUNCTION_LIST *p11 = trial->ceremony->module.p11;
	CK_SESSION_HANDLE session = trial->ceremony->session;
	CK_MECHANISM generation = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	CK_ULONG length = ODD_SIZE;
	CK_OBJECT_HANDLE sample;
	CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_SENSITIVE),
		YES(CKA_EXTRACTABLE),
		{ CKA_VALUE_LEN, &length, sizeof length },
		YES(CKA_WRAP_WITH_TRUSTED),
	};
	CK_ULONG count = COUNT(template_) - (trial->ceremony->level == DOMAIN_TRUSTED ? 0 : 1);

	CK_RV rv = module_generate_key(&trial->ceremony->module, session, &generation, template_,
	                               count, &sample);
	if (rv != CKR_OK)
		return rv;

	trial->size = sizeof trial->sealed;
	rv = p11->C_WrapKey(session, &domain_pair_mechanism, trial->pair->public_half, sample,
	                    trial->sealed, &trial->size);
	ceremony_destroy(trial->ceremony, sample);
	return rv;
}

/* Unwraps the wrapped sample key with CKA_SENSITIVE as in `is_sensitive`. unwrap_key_as would
 * normally adjust that flag to the token's quirks. The traits are overridden to prevent that, so
 * that the test sees the token's own behaviour. */
static CK_RV open_sample(struct pair_trial *trial, bool is_sensitive, CK_OBJECT_HANDLE *out)
{
	struct module module = trial->ceremony->module;
	const struct unwrap_source from = { &domain_pair_mechanism,
		                            trial->pair->private_half,
		                            { trial->sealed, trial->size },
		                            ODD_SIZE };
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_generic, sizeof key_generic },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		FLAG(CKA_SENSITIVE, is_sensitive),
		YES(CKA_EXTRACTABLE),
		YES(CKA_WRAP_WITH_TRUSTED),
	};

	module.traits.hides_secrets = false;
	module.traits.unwraps_sensitive = true;

	return unwrap_key_as(&module, trial->ceremony->session, &from, template_,
	                     COUNT(template_) - (trial->ceremony->level == DOMAIN_TRUSTED ? 0 : 1),
	                     out);
}

/* Returns true if the token unwraps the sample with CKA_SENSITIVE false, which the private key's
 * CKA_UNWRAP_TEMPLATE forbids. A token that never reveals secret keys may accept that value and
 * ignore it. On such a token the result is true only if CKA_VALUE can really be read. */
static bool may_unwrap_as_readable(struct pair_trial *trial)
{
	const struct module *module = &trial->ceremony->module;
	CK_BYTE bytes[NUMBER_MAX];
	CK_ATTRIBUTE value = { CKA_VALUE, bytes, sizeof bytes };
	CK_OBJECT_HANDLE back;

	if (open_sample(trial, false, &back) != CKR_OK)
		return false;

	bool may = !module->traits.hides_secrets ||
	           module->p11->C_GetAttributeValue(trial->ceremony->session, back, &value, 1) ==
	                   CKR_OK;
	ceremony_destroy(trial->ceremony, back);
	return may;
}

/* Returns ERR_CONFIG if a holder of the user PIN could use `pair` to extract protected keys. */
static enum err refuse_exposure(struct ceremony *ceremony, const struct domain_pair *pair,
                                struct complaint *complaint)
{
	struct domain_keys keys;
	enum err err = domain_keys_find_at(&ceremony->module, ceremony->session, ceremony->level,
	                                   ceremony->number, &keys, complaint);
	if (err != ERR_OK)
		return err;

	const struct exposure_search search = { .module = &ceremony->module,
		                                .session = ceremony->session,
		                                .keys = &keys };
	struct exposure exposure;
	CK_RV rv = exposure_search_pair(&search, pair->public_half, pair->private_half, &exposure);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "the domain's RSA pair can't be tested", rv);
	if (exposure_describe(&exposure))
		return complain(
			complaint, ERR_CONFIG,
			"the token does not enforce the limits of the domain's RSA pair: %s",
			exposure_describe(&exposure));
	return ERR_OK;
}

static enum err check(struct ceremony *ceremony, const struct domain_pair *pair,
                      struct complaint *complaint)
{
	struct pair_trial trial = { .ceremony = ceremony, .pair = pair };
	CK_OBJECT_HANDLE back = 0;
	enum err err = ceremony->level == DOMAIN_TRUSTED
	                       ? refuse_exposure(ceremony, pair, complaint)
	                       : ERR_OK;
	if (err != ERR_OK)
		return err;

	CK_RV rv = seal_sample(&trial);
	if (rv == CKR_OK)
		rv = open_sample(&trial, true, &back);
	ceremony_destroy(ceremony, back);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "it can't seal a secret by RSA-OAEP", rv);
	if (ceremony->level == DOMAIN_TRUSTED && may_unwrap_as_readable(&trial))
		return complain(complaint, ERR_CONFIG,
		                "the token reveals keys that an RSA key has unwrapped, despite its "
		                "unwrap template");
	return ERR_OK;
}

enum err domain_pair_keep(struct ceremony *ceremony, struct domain_pair *made,
                          struct complaint *complaint)
{
	CK_RV rv = ceremony->level == DOMAIN_TRUSTED ? keep_copies(ceremony, made) : CKR_OK;
	enum err err = rv == CKR_OK ? check(ceremony, made, complaint)
	                            : module_complain(&ceremony->module, complaint,
	                                              "it can't store the domain's RSA pair", rv);
	if (err != ERR_OK)
		domain_pair_destroy(ceremony, made);
	return err;
}

/* ---- Generating the pair */

static CK_RV generate(struct ceremony *ceremony, struct domain_pair *out)
{
	CK_MECHANISM generation = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ULONG bits = PAIR_BITS;
	struct domain_template public_half = { .count = 0 }, private_half = { .count = 0 };
	describe_public(&public_half, ceremony);
	APPEND(&public_half, { CKA_MODULUS_BITS, &bits, sizeof bits },
	       { CKA_PUBLIC_EXPONENT, exponent, sizeof exponent });
	describe_private(&private_half, ceremony);

	CK_RV rv;
	do
		rv = module_generate_pair(&ceremony->module, ceremony->session, &generation,
		                          public_half.list, public_half.count, private_half.list,
		                          private_half.count, &out->public_half,
		                          &out->private_half);
	while (drop_mechanisms(&private_half, rv));
	return rv;
}

enum err domain_pair_create(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_pair made = { 0 };
	enum err err = ceremony_be_maker(ceremony, complaint);
	CK_RV rv = err == ERR_OK ? generate(ceremony, &made) : CKR_OK;
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "it can't make the domain's RSA pair", rv);

	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);
	return err == ERR_OK ? domain_pair_keep(ceremony, &made, complaint) : err;
}

/* ---- Copying the pair to another token */

/* Returns CKA_PRIVATE for a temporary key. It is false at protection level trusted, because there
 * the SO creates the key, and the SO can create only public objects. */
static CK_ATTRIBUTE name_privacy(const struct ceremony *ceremony)
{
	return (CK_ATTRIBUTE)FLAG(CKA_PRIVATE, ceremony->level != DOMAIN_TRUSTED);
}

/* Generates the courier, a temporary AES key that wraps the pair's private key. If `stays` is true,
 * the courier is for use in this token alone: it can also unwrap, and is not extractable. */
static CK_RV make_courier(struct ceremony *ceremony, bool stays, CK_OBJECT_HANDLE *courier)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ULONG size = COURIER_SIZE;
	CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN),
		name_privacy(ceremony),
		YES(CKA_SENSITIVE),
		FLAG(CKA_EXTRACTABLE, !stays),
		YES(CKA_WRAP),
		FLAG(CKA_UNWRAP, stays),
		NO(CKA_ENCRYPT),
		NO(CKA_DECRYPT),
		{ CKA_VALUE_LEN, &size, sizeof size },
		YES(CKA_TRUSTED),
	};

	CK_ULONG count = COUNT(template_) - (ceremony->level == DOMAIN_TRUSTED ? 0 : 1);
	return module_generate_key(&ceremony->module, ceremony->session, &generation, template_,
	                           count, courier);
}

CK_RV domain_pair_make_courier(struct ceremony *ceremony, CK_OBJECT_HANDLE *courier)
{
	return make_courier(ceremony, false, courier);
}

static CK_RV add_wrapped(struct ceremony *ceremony, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE under,
                         CK_OBJECT_HANDLE key, struct buf *out)
{
	CK_BYTE wrapped[WRAPPED_MAX];
	CK_ULONG size = sizeof wrapped;
	CK_RV rv = ceremony->module.p11->C_WrapKey(ceremony->session, mechanism, under, key,
	                                           wrapped, &size);
	if (rv == CKR_OK)
		buf_add_block(out, wrapped, size);
	return rv;
}

CK_RV domain_pair_wrap(struct ceremony *ceremony, const struct domain_pair *pair,
                       CK_OBJECT_HANDLE courier, CK_OBJECT_HANDLE transport, struct buf *out)
{
	CK_MECHANISM key_wrap = { ceremony->module.traits.key_wrap, NULL, 0 };
	CK_BYTE modulus[NUMBER_MAX];
	CK_ATTRIBUTE number = { CKA_MODULUS, modulus, sizeof modulus };

	CK_RV rv = add_wrapped(ceremony, &domain_pair_mechanism, transport, courier, out);
	if (rv == CKR_OK)
		rv = add_wrapped(ceremony, &key_wrap, courier, pair->private_half, out);

	if (rv == CKR_OK)
		rv = ceremony->module.p11->C_GetAttributeValue(ceremony->session, pair->public_half,
		                                               &number, 1);
	if (rv == CKR_OK)
		buf_add_block(out, modulus, number.ulValueLen);
	return rv;
}

static CK_RV unwrap_courier(struct ceremony *ceremony, CK_OBJECT_HANDLE transport,
                            struct bytes wrapped, CK_OBJECT_HANDLE *courier)
{
	const struct unwrap_source from = { &domain_pair_mechanism, transport, wrapped,
		                            COURIER_SIZE };
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_aes, sizeof key_aes },
		NO(CKA_TOKEN),
		name_privacy(ceremony),
		YES(CKA_SENSITIVE),
		YES(CKA_UNWRAP),
		NO(CKA_WRAP),
		NO(CKA_ENCRYPT),
		NO(CKA_DECRYPT),
	};

	return unwrap_key_as(&ceremony->module, ceremony->session, &from, template_,
	                     COUNT(template_), courier);
}

static CK_RV unwrap_private(struct ceremony *ceremony, CK_OBJECT_HANDLE courier,
                            struct bytes wrapped, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM key_wrap = { ceremony->module.traits.key_wrap, NULL, 0 };
	const struct unwrap_source from = { &key_wrap, courier, wrapped, 0 };
	struct domain_template template_ = { .count = 0 };
	APPEND(&template_, { CKA_CLASS, &private_class, sizeof private_class },
	       { CKA_KEY_TYPE, &key_rsa, sizeof key_rsa });
	describe_private(&template_, ceremony);

	CK_RV rv;
	do
		rv = unwrap_key_as(&ceremony->module, ceremony->session, &from, template_.list,
		                   template_.count, out);
	while (drop_mechanisms(&template_, rv));
	return rv;
}

static CK_RV create_public(struct ceremony *ceremony, struct bytes modulus, CK_OBJECT_HANDLE *out)
{
	struct domain_template template_ = { .count = 0 };
	APPEND(&template_, { CKA_CLASS, &public_class, sizeof public_class },
	       { CKA_KEY_TYPE, &key_rsa, sizeof key_rsa },
	       { CKA_MODULUS, (CK_BYTE *)(uintptr_t)modulus.data, modulus.size },
	       { CKA_PUBLIC_EXPONENT, exponent, sizeof exponent });
	describe_public(&template_, ceremony);
	return module_create_object(&ceremony->module, ceremony->session, template_.list,
	                            template_.count, out);
}

CK_RV domain_pair_unwrap(struct ceremony *ceremony, CK_OBJECT_HANDLE transport, struct cursor *in,
                         struct domain_pair *made)
{
	struct bytes block[3];
	CK_OBJECT_HANDLE courier = 0;

	for (size_t i = 0; i < COUNT(block); i++)
		if (!(block[i].data = cursor_block(in, &block[i].size)))
			return CKR_WRAPPED_KEY_INVALID;

	CK_RV rv = unwrap_courier(ceremony, transport, block[0], &courier);
	if (rv == CKR_OK)
		rv = unwrap_private(ceremony, courier, block[1], &made->private_half);
	if (rv == CKR_OK)
		rv = create_public(ceremony, block[2], &made->public_half);

	ceremony_destroy(ceremony, courier);
	if (rv != CKR_OK)
		domain_pair_destroy(ceremony, made);
	return rv;
}

/* ---- Copying the pair within its token, to give it stricter attributes */

/* Wraps the pair's private key under `courier`, the temporary AES key that the SO has generated.
 * The modulus is read from the private key, because the public key may be missing. The user must be
 * logged in. */
static CK_RV wrap_own_pair(struct ceremony *ceremony, CK_OBJECT_HANDLE courier, struct buf *wrapped,
                           CK_ATTRIBUTE *modulus)
{
	CK_MECHANISM key_wrap = { ceremony->module.traits.key_wrap, NULL, 0 };
	struct domain_pair old;
	CK_RV rv = find_halves(&ceremony->module, ceremony->session,
	                       domain_pair_label(ceremony->level, ceremony->number).text, &old);

	if (rv == CKR_OK)
		rv = ceremony->module.p11->C_GetAttributeValue(ceremony->session, old.private_half,
		                                               modulus, 1);
	if (rv == CKR_OK)
		rv = add_wrapped(ceremony, &key_wrap, courier, old.private_half, wrapped);
	return rv == CKR_OK && wrapped->failed ? CKR_HOST_MEMORY : rv;
}

/* Creates a new copy of the pair from the results of wrap_own_pair. The SO must be logged in,
 * because only the SO can set CKA_TRUSTED. */
static CK_RV unwrap_own_pair(struct ceremony *ceremony, CK_OBJECT_HANDLE courier,
                             const struct buf *wrapped, const CK_ATTRIBUTE *modulus,
                             struct domain_pair *made)
{
	struct cursor in = cursor_over(wrapped->data, wrapped->size);
	struct bytes block = { NULL, 0 };
	block.data = cursor_block(&in, &block.size);

	CK_RV rv = unwrap_private(ceremony, courier, block, &made->private_half);
	return rv == CKR_OK ? create_public(ceremony,
	                                    (struct bytes){ modulus->pValue, modulus->ulValueLen },
	                                    &made->public_half)
	                    : rv;
}

static enum err complain_unless_done(const struct ceremony *ceremony, CK_RV rv,
                                     struct complaint *complaint)
{
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(&ceremony->module, complaint,
	                                      "it can't copy the domain's RSA pair", rv);
}

/* Creates a second copy of the token's RSA pair, by wrapping the private key and unwrapping it with
 * stricter attributes. Only the user can access the stored private key, and only the SO can create
 * trusted keys. So this function switches between the two logins several times. */
enum err domain_pair_remake(struct ceremony *ceremony, struct domain_pair *made,
                            struct complaint *complaint)
{
	CK_BYTE number[NUMBER_MAX];
	CK_ATTRIBUTE modulus = { CKA_MODULUS, number, sizeof number };
	CK_OBJECT_HANDLE courier = 0;
	struct buf wrapped;
	buf_init(&wrapped, 2 * (size_t)WRAPPED_MAX);
	*made = (struct domain_pair){ 0 };

	enum err err = ceremony_be_so(ceremony, complaint);
	if (err == ERR_OK)
		err = complain_unless_done(ceremony, make_courier(ceremony, true, &courier),
		                           complaint);
	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = complain_unless_done(
			ceremony, wrap_own_pair(ceremony, courier, &wrapped, &modulus), complaint);
	if (err == ERR_OK)
		err = ceremony_be_so(ceremony, complaint);
	if (err == ERR_OK)
		err = complain_unless_done(
			ceremony, unwrap_own_pair(ceremony, courier, &wrapped, &modulus, made),
			complaint);

	ceremony_destroy(ceremony, courier);
	buf_finish(&wrapped);

	return err == ERR_OK ? ceremony_be_user(ceremony, complaint) : err;
}
