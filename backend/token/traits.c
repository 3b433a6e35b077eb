#include "backend/token/traits.h"
#include "backend/token/answer.h"
#include "backend/token/known_key.h"
#include "backend/token/unwrap.h"
#include "common/base/array.h"
#include <string.h>

#define KEY_SIZE KNOWN_KEY_SIZE

/* The size of a key of KEY_SIZE bytes after wrapping by RFC 5649. */
#define WRAPPED_SIZE (KEY_SIZE + 8)

/* A key size that is no multiple of eight. RFC 3394 cannot wrap such a key. RFC 5649 wraps it into
 * 32 bytes, and so does AES key wrap with the padding of PKCS#7. */
#define ODD_SIZE 20

/* The sizes of the output buffers for a secret key, and for a wrapped EC key. */
#define ROOM 128
#define ROOM_EC 512

/* The most runs of the experiments that find a token's peculiarities. They are repeated until two
 * runs in a row agree. Four runs always contain such a pair, if at most one gives a wrong
 * result. */
#define RUNS_MAX 4

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY, private_class = CKO_PRIVATE_KEY,
		       public_class = CKO_PUBLIC_KEY;
static CK_KEY_TYPE key_aes = CKK_AES, key_ec = CKK_EC, key_rsa = CKK_RSA;

/* The values of the two AES test keys. They are public, and are used for nothing else. */
static CK_BYTE wrapping_value[KEY_SIZE] UNTERMINATED = "a wrapping key that is no secret";
static CK_BYTE sample_value[KEY_SIZE] UNTERMINATED = "a sample that is not one either.";

#define YES(type) { type, &yes, sizeof yes }
#define NO(type) { type, &no, sizeof no }
#define FLAG(type, value) { type, (value) ? &yes : &no, sizeof yes }

/* The state of one run of the experiments. Its test keys are session objects. */
struct trying {
	/* A copy of the module with the traits found so far, to which the later experiments adapt
	 * their templates. */
	struct module module;

	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE wrapping, sample; /* the AES test keys: `wrapping` wraps `sample` */
	CK_BYTE wrapping_value[KEY_SIZE];
	CK_BYTE modulus[KNOWN_MODULUS_SIZE];
	bool is_known; /* true if `wrapping_value` is the value of the key `wrapping` */
	CK_RV failure; /* the last transient failure, or CKR_OK */
};

static CK_RV note(struct trying *trying, CK_RV rv)
{
	if (answer_is_transient(rv))
		trying->failure = rv;
	return rv;
}

/* Returns true if `rv` does not show whether the token refuses the call or has failed, because
 * tokens use such codes for both. The macro CONFIRM repeats such a call once, and takes the second
 * code. */
static bool is_ambiguous(CK_RV rv)
{
	return answer_classify(rv) == ANSWER_AMBIGUOUS || answer_classify(rv) == ANSWER_VENDOR;
}

#define CONFIRM(rv, call) (is_ambiguous((rv) = (call)) ? ((rv) = (call)) : (rv))

static void destroy(const struct trying *trying, CK_OBJECT_HANDLE object)
{
	if (object)
		trying->module.p11->C_DestroyObject(trying->session, object);
}

static CK_RV read_value(const struct trying *trying, CK_OBJECT_HANDLE key, void *bytes,
                        CK_ATTRIBUTE *out)
{
	*out = (CK_ATTRIBUTE){ CKA_VALUE, bytes, ROOM };
	return trying->module.p11->C_GetAttributeValue(trying->session, key, out, 1);
}

/* Returns the length of the value of `key`, or 0 if the value cannot be read. */
static CK_ULONG read_size(const struct trying *trying, CK_OBJECT_HANDLE key)
{
	CK_BYTE bytes[ROOM];
	CK_ATTRIBUTE value;
	return read_value(trying, key, bytes, &value) == CKR_OK && value.ulValueLen <= sizeof bytes
	               ? value.ulValueLen
	               : 0;
}

/* Returns true if the token has refused to create a readable key, or does not reveal that key's
 * value. `rv` is the code of the call that was to create `key`. The key is destroyed. */
static bool stays_hidden(const struct trying *trying, CK_RV rv, CK_OBJECT_HANDLE key)
{
	if (rv != CKR_OK)
		return answer_is_refusal(rv);

	CK_BYTE bytes[ROOM];
	CK_ATTRIBUTE value;
	CONFIRM(rv, read_value(trying, key, bytes, &value));
	destroy(trying, key);

	return rv == CKR_OK ? value.ulValueLen == 0 || value.ulValueLen > ROOM
	                    : answer_is_refusal(rv);
}

/* ---- public keys */

struct public_wish {
	bool is_private;
	bool recovers;
};

/* Creates the RSA test key as a public key. It calls C_CreateObject directly, without the retry of
 * module_create_object, so that the token's code concerns exactly this template. */
static CK_RV create_public(struct trying *trying, struct public_wish wish, CK_OBJECT_HANDLE *out)
{
	static CK_BYTE exponent[] = { 1, 0, 1 };
	struct adapted adapted;
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &public_class, sizeof public_class },
		{ CKA_KEY_TYPE, &key_rsa, sizeof key_rsa },
		NO(CKA_TOKEN),
		FLAG(CKA_PRIVATE, wish.is_private),
		FLAG(CKA_WRAP, !wish.recovers),
		NO(CKA_ENCRYPT),
		FLAG(CKA_VERIFY, wish.recovers),
		{ CKA_MODULUS, trying->modulus, sizeof trying->modulus },
		{ CKA_PUBLIC_EXPONENT, exponent, sizeof exponent },
		YES(CKA_VERIFY_RECOVER),
	};

	adapt_template(&adapted, &trying->module.traits, CKO_PUBLIC_KEY, template_,
	               COUNT(template_) - (wish.recovers ? 0 : 1));
	return trying->module.p11->C_CreateObject(trying->session, adapted.list, adapted.count,
	                                          out);
}

static CK_RV try_public(struct trying *trying, struct public_wish wish)
{
	CK_OBJECT_HANDLE key;
	CK_RV rv;
	if (CONFIRM(rv, create_public(trying, wish, &key)) == CKR_OK)
		destroy(trying, key);
	return rv;
}

static void find_public_key_rules(struct trying *trying)
{
	struct traits *traits = &trying->module.traits;
	CK_RV as_public = try_public(trying, (struct public_wish){ .is_private = false });
	CK_RV as_private = try_public(trying, (struct public_wish){ .is_private = true });

	if (as_private == CKR_OK && answer_is_refusal(as_public))
		traits->public_keys = PUBLIC_KEYS_PRIVATE;
	else if (as_public == CKR_OK && answer_is_refusal(as_private))
		traits->public_keys = PUBLIC_KEYS_PUBLIC;

	traits->refuses_recovery =
		(as_public == CKR_OK || as_private == CKR_OK) &&
		answer_is_refusal(try_public(trying, (struct public_wish){ .recovers = true }));
}

/* ---- keys to try with */

static CK_RV create(struct trying *trying, CK_BYTE *value, bool wraps, CK_OBJECT_HANDLE *out)
{
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &key_aes, sizeof key_aes },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_SENSITIVE),
		YES(CKA_EXTRACTABLE),
		{ CKA_VALUE, value, KEY_SIZE },
		YES(CKA_WRAP),
		YES(CKA_UNWRAP),
		NO(CKA_ENCRYPT),
		NO(CKA_DECRYPT),
	};
	return note(trying, module_create_object(&trying->module, trying->session, template_,
	                                         COUNT(template_) - (wraps ? 0 : 4), out));
}

enum trial_key_purpose { FOR_SAMPLE, FOR_READING, FOR_WRAPPING };

/* Generates an AES key if `size` is KEY_SIZE, and otherwise a generic secret of that size. */
static CK_RV generate(struct trying *trying, CK_ULONG size, enum trial_key_purpose purpose,
                      CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { size == KEY_SIZE ? CKM_AES_KEY_GEN : CKM_GENERIC_SECRET_KEY_GEN,
		                   NULL, 0 };
	const CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		FLAG(CKA_SENSITIVE, purpose != FOR_READING),
		YES(CKA_EXTRACTABLE),
		{ CKA_VALUE_LEN, &size, sizeof size },
		YES(CKA_WRAP),
		YES(CKA_UNWRAP),
		NO(CKA_ENCRYPT),
		NO(CKA_DECRYPT),
	};
	return note(trying,
	            module_generate_key(&trying->module, trying->session, &mechanism, template_,
	                                COUNT(template_) - (purpose == FOR_WRAPPING ? 0 : 4), out));
}

/* Learns the value of the generated wrapping key. The token wraps it by RSA-OAEP under the fixed
 * RSA test key, in the way that an enrolment exports the domain keys. Returns false if that fails.
 */
static bool export_wrapping_key(struct trying *trying)
{
	CK_RSA_PKCS_OAEP_PARAMS parameter = { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL,
		                              0 };
	CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, &parameter, sizeof parameter };
	CK_BYTE wrapped[KNOWN_MODULUS_SIZE];
	CK_ULONG size = sizeof wrapped;
	CK_OBJECT_HANDLE key;
	if (create_public(trying, (struct public_wish){ .is_private = false }, &key) != CKR_OK)
		return false;

	CK_RV rv = trying->module.p11->C_WrapKey(trying->session, &oaep, key, trying->wrapping,
	                                         wrapped, &size);
	destroy(trying, key);

	return rv == CKR_OK && size == sizeof wrapped &&
	       known_key_decrypt(wrapped, trying->wrapping_value);
}

/* Creates the two AES test keys from known values. A token in FIPS mode accepts no plaintext key,
 * so they are generated if that fails. */
static CK_RV make_keys(struct trying *trying)
{
	memcpy(trying->wrapping_value, wrapping_value, KEY_SIZE);
	trying->is_known = create(trying, wrapping_value, true, &trying->wrapping) == CKR_OK &&
	                   create(trying, sample_value, false, &trying->sample) == CKR_OK;
	trying->module.traits.takes_clear_keys = trying->is_known;
	if (trying->is_known)
		return CKR_OK;

	destroy(trying, trying->wrapping);
	trying->wrapping = 0;
	CK_RV rv = generate(trying, KEY_SIZE, FOR_WRAPPING, &trying->wrapping);
	trying->is_known = rv == CKR_OK && export_wrapping_key(trying);
	return rv == CKR_OK ? generate(trying, KEY_SIZE, FOR_SAMPLE, &trying->sample) : rv;
}

/* ---- which mechanism is RFC 5649 */

struct wrapped {
	CK_BYTE bytes[ROOM];
	CK_ULONG size; /* 0 if the token has not wrapped the key */
};

static struct wrapped wrap(struct trying *trying, CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE key)
{
	CK_MECHANISM mechanism = { type, NULL, 0 };
	struct wrapped out = { .size = ROOM };
	if (note(trying,
	         trying->module.p11->C_WrapKey(trying->session, &mechanism, trying->wrapping, key,
	                                       out.bytes, &out.size)) != CKR_OK ||
	    out.size > ROOM)
		out.size = 0;
	return out;
}

static struct wrapped wrap_odd_key(struct trying *trying, CK_MECHANISM_TYPE type)
{
	CK_OBJECT_HANDLE odd;
	if (generate(trying, ODD_SIZE, FOR_SAMPLE, &odd) != CKR_OK)
		return (struct wrapped){ .size = 0 };

	struct wrapped out = wrap(trying, type, odd);
	destroy(trying, odd);
	return out;
}

static bool is_same_wrapping(const struct wrapped *a, const struct wrapped *b)
{
	return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/* Returns true if the mechanism `type` is AES key wrap with padding (RFC 5649). If the wrapping
 * key's value is known, the token's output is unwrapped in software, and the RFC's integrity check
 * decides. Otherwise two similar algorithms are ruled out. Key wrap with PKCS#7 padding gives a
 * longer output than WRAPPED_SIZE. Plain key wrap (RFC 3394) gives the same bytes as
 * CKM_AES_KEY_WRAP. Its length alone would not reveal it, because some tokens pad the key with
 * zeros. */
static bool is_key_wrap(struct trying *trying, CK_MECHANISM_TYPE type)
{
	CK_BYTE value[ROOM + 16];
	struct wrapped sample = wrap(trying, type, trying->sample);
	if (sample.size != WRAPPED_SIZE)
		return false;

	if (trying->is_known)
		return known_key_unwrap(trying->wrapping_value, sample.bytes, sample.size, value) ==
		               KEY_SIZE &&
		       (!trying->module.traits.takes_clear_keys ||
		        memcmp(value, sample_value, KEY_SIZE) == 0);

	struct wrapped unpadded = wrap(trying, CKM_AES_KEY_WRAP, trying->sample);
	return !is_same_wrapping(&sample, &unpadded) &&
	       wrap_odd_key(trying, type).size == (ODD_SIZE + 7) / 8 * 8 + 8;
}

static CK_MECHANISM_TYPE find_key_wrap(struct trying *trying, CK_MECHANISM_TYPE named)
{
	const CK_MECHANISM_TYPE standard[] = { CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD };
	if (named)
		return is_key_wrap(trying, named) ? named : 0;
	for (size_t i = 0; i < COUNT(standard); i++)
		if (is_key_wrap(trying, standard[i]))
			return standard[i];
	return 0;
}

/* ---- unwrapping secret keys */

struct secret_wish {
	CK_KEY_TYPE type;
	bool is_readable;
	CK_ULONG length; /* the CKA_VALUE_LEN for the template, or 0 for none */
};

/* Unwraps a secret key. It calls C_UnwrapKey directly, without the fallbacks of unwrap_key_as, so
 * that the token's code concerns exactly this template. */
static CK_RV unwrap(struct trying *trying, struct wrapped *wrapped, struct secret_wish wish,
                    CK_OBJECT_HANDLE *out)
{
	struct adapted adapted;
	CK_MECHANISM mechanism = { trying->module.traits.key_wrap, NULL, 0 };
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &wish.type, sizeof wish.type },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_EXTRACTABLE),
		FLAG(CKA_SENSITIVE, !wish.is_readable),
		{ CKA_VALUE_LEN, &wish.length, sizeof wish.length },
	};
	unwrap_adapt_template(&adapted, &trying->module.traits, template_,
	                      COUNT(template_) - (wish.length ? 0 : 1));

	CK_RV rv;
	if (CONFIRM(rv, trying->module.p11->C_UnwrapKey(
				trying->session, &mechanism, trying->wrapping, wrapped->bytes,
				wrapped->size, adapted.list, adapted.count, out)) != CKR_OK)
		*out = 0;
	return rv;
}

static CK_ULONG name_length(const struct trying *trying, CK_ULONG length)
{
	return trying->module.traits.unwrap_needs_length ? length : 0;
}

/* Finds a template with which the token unwraps a sensitive key, and records it in the traits. It
 * tries four: with and without CKA_EXTRACTABLE, each without and with CKA_VALUE_LEN. Returns the
 * unwrapped key, or 0 if no template works. */
static CK_OBJECT_HANDLE find_unwrap_template(struct trying *trying, struct wrapped *sample)
{
	struct traits *traits = &trying->module.traits;
	CK_OBJECT_HANDLE back = 0;
	CK_RV rv = CKR_GENERAL_ERROR;
	for (unsigned i = 0; i < 4 && answer_is_refusal(rv); i++) {
		traits->unwraps_named_open = i < 2;
		traits->unwrap_needs_length = i % 2;
		rv = unwrap(trying, sample,
		            (struct secret_wish){ CKK_AES, false, name_length(trying, KEY_SIZE) },
		            &back);
	}

	if (rv != CKR_OK) {
		traits->unwraps_named_open = true;
		traits->unwrap_needs_length = false;
	}
	return back;
}

static bool extends_secrets(struct trying *trying, struct wrapped *sample)
{
	CK_OBJECT_HANDLE back;
	if (unwrap(trying, sample, (struct secret_wish){ CKK_GENERIC_SECRET, false, KEY_SIZE + 8 },
	           &back) != CKR_OK)
		return false;

	bool does = module_read_length(&trying->module, trying->session, back) > KEY_SIZE ||
	            wrap(trying, trying->module.traits.key_wrap, back).size > WRAPPED_SIZE;
	destroy(trying, back);
	return does;
}

/* Returns true if the token cannot unwrap a secret key so that it is readable. A token that refuses
 * CKA_SENSITIVE false in the template may still make readable keys by default, so the call is then
 * repeated without that attribute. */
static bool hides_unwrapped(struct trying *trying, struct wrapped *sample)
{
	struct traits *traits = &trying->module.traits;
	const struct secret_wish wish = { CKK_AES, true, name_length(trying, KEY_SIZE) };
	CK_OBJECT_HANDLE back;
	CK_RV rv = unwrap(trying, sample, wish, &back);
	if (rv != CKR_ATTRIBUTE_READ_ONLY || !traits->unwraps_named_open)
		return stays_hidden(trying, rv, back);

	traits->unwraps_named_open = false;
	rv = unwrap(trying, sample, wish, &back);
	traits->unwraps_named_open = stays_hidden(trying, rv, back);
	return traits->unwraps_named_open;
}

static bool hides_generated(struct trying *trying)
{
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv;
	CONFIRM(rv, generate(trying, KEY_SIZE, FOR_READING, &key));
	return stays_hidden(trying, rv, key);
}

static void find_secret_rules(struct trying *trying)
{
	struct traits *traits = &trying->module.traits;
	struct wrapped sample = wrap(trying, traits->key_wrap, trying->sample);
	CK_OBJECT_HANDLE back = sample.size ? find_unwrap_template(trying, &sample) : 0;
	traits->unwraps_sensitive = back && read_size(trying, back) == 0;
	destroy(trying, back);

	traits->extends_secrets = traits->unwrap_needs_length && extends_secrets(trying, &sample);
	traits->hides_secrets = (back && hides_unwrapped(trying, &sample)) ||
	                        hides_generated(trying);
}

/* Returns the length of the secret `key`, or 0 if it is unknown. If the value cannot be read, the
 * key is wrapped again and unwrapped in software. If that is not possible either, the token's
 * CKA_VALUE_LEN is used. */
static CK_ULONG measure_secret(struct trying *trying, CK_OBJECT_HANDLE key)
{
	CK_BYTE value[ROOM + 16];
	if (!trying->module.traits.hides_secrets)
		return read_size(trying, key);
	if (!trying->is_known)
		return module_read_length(&trying->module, trying->session, key);
	struct wrapped again = wrap(trying, trying->module.traits.key_wrap, key);
	return again.size ? known_key_unwrap(trying->wrapping_value, again.bytes, again.size, value)
	                  : module_read_length(&trying->module, trying->session, key);
}

static bool keeps_length(struct trying *trying)
{
	CK_OBJECT_HANDLE back = 0;
	struct wrapped odd = wrap_odd_key(trying, trying->module.traits.key_wrap);
	bool does = odd.size &&
	            unwrap(trying, &odd,
	                   (struct secret_wish){ CKK_GENERIC_SECRET, true,
	                                         name_length(trying, ODD_SIZE) },
	                   &back) == CKR_OK &&
	            measure_secret(trying, back) == ODD_SIZE;
	destroy(trying, back);
	return does;
}

/* ---- EC private keys */

/* A P-256 test key in PKCS #8 form, which is not secret. It consists of id-ecPublicKey, prime256v1,
 * and an ECPrivateKey without the public key. */
static const CK_BYTE ec_sample[] = {
	0x30, 0x41, 0x02, 0x01, 0x00, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d,
	0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x04, 0x27,
	0x30, 0x25, 0x02, 0x01, 0x01, 0x04, 0x20, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11,
	0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11,
	0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11, 0x11,
};

/* Lets the token generate and wrap a P-256 key. Returns the size of the wrapped key, or 0 on
 * failure. This is used if the wrapping key's value is unknown, because the fixed key ec_sample can
 * then not be wrapped in software. */
static CK_ULONG wrap_own_ec_key(struct trying *trying, CK_BYTE out[ROOM_EC])
{
	static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
	CK_MECHANISM generation = { CKM_EC_KEY_PAIR_GEN, NULL, 0 },
		     mechanism = { trying->module.traits.key_wrap, NULL, 0 };
	CK_ATTRIBUTE public_half[] = { NO(CKA_TOKEN), { CKA_EC_PARAMS, p256, sizeof p256 } },
		     private_half[] = { NO(CKA_TOKEN), YES(CKA_PRIVATE), YES(CKA_EXTRACTABLE) };
	CK_OBJECT_HANDLE public_key = 0, private_key = 0;
	CK_ULONG size = ROOM_EC;

	if (module_generate_pair(&trying->module, trying->session, &generation, public_half,
	                         COUNT(public_half), private_half, COUNT(private_half), &public_key,
	                         &private_key) != CKR_OK)
		return 0;

	CK_RV rv = trying->module.p11->C_WrapKey(trying->session, &mechanism, trying->wrapping,
	                                         private_key, out, &size);
	destroy(trying, public_key);
	destroy(trying, private_key);
	return rv == CKR_OK && size <= ROOM_EC ? size : 0;
}

static CK_RV unwrap_ec_key(struct trying *trying, struct bytes wrapped,
                           CK_ATTRIBUTE_TYPE public_value, bool is_readable, CK_OBJECT_HANDLE *out)
{
	static CK_BYTE some_value[65] = { 0x04 };
	CK_MECHANISM mechanism = { trying->module.traits.key_wrap, NULL, 0 };
	const struct unwrap_source from = { &mechanism, trying->wrapping, wrapped, 0 };
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &private_class, sizeof private_class },
		{ CKA_KEY_TYPE, &key_ec, sizeof key_ec },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_EXTRACTABLE),
		FLAG(CKA_SENSITIVE, !is_readable),
		{ public_value, some_value, sizeof some_value },
	};
	return unwrap_key_as(&trying->module, trying->session, &from, template_,
	                     COUNT(template_) - (public_value ? 0 : 1), out);
}

/* Finds out whether the token needs the public point to unwrap an EC private key, and whether it
 * reveals the values of private keys. If it cannot unwrap the P-256 test key, it is assumed to
 * treat private keys like secret keys. */
static void find_private_key_rules(struct trying *trying)
{
	struct traits *traits = &trying->module.traits;
	CK_BYTE bytes[ROOM_EC];
	CK_OBJECT_HANDLE back = 0;
	const struct bytes wrapped = { bytes,
		                       trying->is_known
		                               ? known_key_wrap(trying->wrapping_value, ec_sample,
		                                                sizeof ec_sample, bytes)
		                               : wrap_own_ec_key(trying, bytes) };

	CK_RV rv = wrapped.size ? unwrap_ec_key(trying, wrapped, 0, false, &back)
	                        : CKR_KEY_NOT_WRAPPABLE;
	if (rv == CKR_TEMPLATE_INCOMPLETE &&
	    (rv = unwrap_ec_key(trying, wrapped, CKA_PUBLIC_VALUE_VENDOR, false, &back)) == CKR_OK)
		traits->ec_public_value = CKA_PUBLIC_VALUE_VENDOR;
	destroy(trying, back);

	if (rv != CKR_OK) {
		traits->hides_private_keys = traits->hides_secrets;
		return;
	}

	CONFIRM(rv, unwrap_ec_key(trying, wrapped, traits->ec_public_value, true, &back));
	traits->hides_private_keys = stays_hidden(trying, rv, back);
}

static bool has_mechanism(const struct trying *trying, CK_MECHANISM_TYPE type)
{
	CK_MECHANISM_INFO info;
	return trying->module.p11->C_GetMechanismInfo(trying->module.slot, type, &info) == CKR_OK;
}

/* ---- objects */

static bool copies(struct trying *trying)
{
	CK_ATTRIBUTE session_object = NO(CKA_TOKEN);
	CK_OBJECT_HANDLE copy = 0;
	bool does = note(trying,
	                 module_copy_object(&trying->module, trying->session, CKO_SECRET_KEY,
	                                    trying->sample, &session_object, 1, &copy)) == CKR_OK;
	destroy(trying, copy);
	return does;
}

/* Returns true if `session` is not logged in. This is tested with a search for private keys, and
 * not with C_GetSessionInfo. Some modules report every session as logged in, although a login
 * applies only to the session that made it. */
static bool lacks_login(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session)
{
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_RV rv = p11->C_FindObjectsInit(session,
	                                  &(CK_ATTRIBUTE){ CKA_CLASS, &class, sizeof class }, 1);
	if (rv == CKR_OK)
		p11->C_FindObjectsFinal(session);
	return rv == CKR_USER_NOT_LOGGED_IN;
}

/* Returns true if a second session sees the first session's objects, and shares its login. Returns
 * false if the token allows only one session. */
static bool shares_objects(struct trying *trying)
{
	CK_FUNCTION_LIST *p11 = trying->module.p11;
	CK_SESSION_HANDLE other;
	CK_OBJECT_CLASS class;
	CK_ATTRIBUTE attribute = { CKA_CLASS, &class, sizeof class };
	CK_RV rv = p11->C_OpenSession(trying->module.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION,
	                              NULL, NULL, &other);
	if (rv != CKR_OK)
		return rv != CKR_SESSION_COUNT; /* other errors may be transient */

	bool does = p11->C_GetAttributeValue(other, trying->sample, &attribute, 1) == CKR_OK &&
	            !lacks_login(p11, other);
	p11->C_CloseSession(other);
	return does;
}

/* ---- all traits */

static enum err complain_key_wrap(const struct trying *trying, CK_MECHANISM_TYPE named,
                                  struct complaint *complaint)
{
	const struct module *module = &trying->module;
	if (trying->failure != CKR_OK)
		return module_complain(module, complaint, "it can't wrap a key", trying->failure);
	if (module->is_brief)
		return complain(complaint, ERR_CONFIG,
		                named ? "not as the mechanism that wrap_mechanism in [token] names"
		                      : "not as CKM_AES_KEY_WRAP_KWP or CKM_AES_KEY_WRAP_PAD");
	return complain(complaint, module->has_worked ? ERR_TOKEN : ERR_CONFIG,
	                "the token can't be a member: it does not wrap keys by AES key wrap with "
	                "padding (RFC 5649)%s. If it has served with these settings before, it "
	                "computes wrongly",
	                named ? " under the number that wrap_mechanism in [token] names"
	                      : ", or only under a number of its maker's, which `cratond -c FILE "
	                        "domain check` finds");
}

static enum err find(struct trying *trying, CK_MECHANISM_TYPE named, struct complaint *complaint)
{
	struct traits *traits = &trying->module.traits;
	if (!known_key_get_modulus(trying->modulus))
		return complain(complaint, ERR_NO_MEMORY, "no memory to open a token");

	find_public_key_rules(trying);
	CK_RV rv = make_keys(trying);
	if (rv != CKR_OK)
		return module_complain_unfit(&trying->module, complaint, "it can't make an AES key",
		                             rv);

	traits->key_wrap = find_key_wrap(trying, named);
	if (!traits->key_wrap)
		return complain_key_wrap(trying, named, complaint);

	find_secret_rules(trying);
	traits->keeps_length = keeps_length(trying);
	find_private_key_rules(trying);
	traits->wraps_by_ec = has_mechanism(trying, CKM_ECDH_AES_KEY_WRAP);
	traits->copies = copies(trying);
	traits->shares_objects = shares_objects(trying);
	return ERR_OK;
}

static enum err find_once(const struct module *module, CK_SESSION_HANDLE session,
                          CK_MECHANISM_TYPE named, struct traits *out, struct complaint *complaint)
{
	struct trying trying = { .module = *module, .session = session };
	trying.module.traits = (struct traits){ .unwraps_named_open = true };
	enum err err = find(&trying, named, complaint);

	destroy(&trying, trying.wrapping);
	destroy(&trying, trying.sample);
	*out = err == ERR_OK ? trying.module.traits : (struct traits){ 0 };
	return err;
}

bool traits_are_equal(const struct traits *a, const struct traits *b)
{
	return a->key_wrap == b->key_wrap && a->keeps_length == b->keeps_length &&
	       a->takes_clear_keys == b->takes_clear_keys &&
	       a->unwraps_named_open == b->unwraps_named_open && a->copies == b->copies &&
	       a->unwraps_sensitive == b->unwraps_sensitive &&
	       a->shares_objects == b->shares_objects && a->wraps_by_ec == b->wraps_by_ec &&
	       a->ec_public_value == b->ec_public_value && a->hides_secrets == b->hides_secrets &&
	       a->hides_private_keys == b->hides_private_keys &&
	       a->unwrap_needs_length == b->unwrap_needs_length &&
	       a->extends_secrets == b->extends_secrets &&
	       a->refuses_recovery == b->refuses_recovery && a->public_keys == b->public_keys;
}

/* Finds the token's peculiarities (traits) by experiments. These are repeated until two runs in a
 * row agree. Otherwise one wrong result of the token would give a wrong trait, which would spoil
 * every call until the token is reopened. */
enum err traits_find(const struct module *module, CK_SESSION_HANDLE session,
                     CK_MECHANISM_TYPE named, struct traits *out, struct complaint *complaint)
{
	struct traits before = { 0 };
	for (unsigned run = 0; run < RUNS_MAX; run++) {
		struct complaint why = { "" };
		enum err err = find_once(module, session, named, out, &why);
		bool is_transient = err != ERR_OK && err != ERR_CONFIG;
		if (is_transient || (run > 0 && traits_are_equal(&before, out)))
			return err == ERR_OK ? err : complain(complaint, err, "%s", why.text);
		before = *out;
	}

	*out = (struct traits){ 0 };
	return complain(
		complaint, ERR_TOKEN,
		"the token gives different results for the same calls; repair or replace it");
}
