#include "backend/key/wrap.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check/repetition.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "backend/key/length.h"
#include "backend/key/make/made_key.h"
#include "backend/key/make/post_quantum.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/key/use/usable.h"
#include "backend/token/answer.h"
#include "backend/token/unwrap.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

#define CIPHER_KEY_WRAPPED_MAX 128

CK_RV wrap_into(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_ULONG *size, struct buf *out)
{
	size_t before = out->size, room = *size;
	CK_BYTE *wrapped = buf_extend(out, room);
	if (!wrapped)
		return CKR_HOST_MEMORY;

	CK_RV rv = p11->C_WrapKey(session, mechanism, wrapping, key, wrapped, size);
	token_note_step();
	if (rv == CKR_OK && *size > room)
		rv = CKR_DEVICE_ERROR;
	out->size = before + (rv == CKR_OK ? *size : 0);
	return rv;
}

CK_RV wrap_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
               const struct loaded_key *key, struct buf *out)
{
	struct token *token = domain_token(domain);
	CK_FUNCTION_LIST *p11 = token_functions(token);
	CK_ULONG size = WRAPPED_FIRST_TRY;
	CK_SESSION_HANDLE session;
	if (wrapping->generation != key->generation)
		return CKR_SESSION_CLOSED;

	/* A key that is sealed as a plain value passed through the node's memory when it was
	 * loaded. That may have happened for an earlier request, so note here that this request too
	 * uses such an exposed key (transfer.h). */
	if (key->object->sealed->kind == SEAL_VALUE)
		transfer_note_exposure();

	CK_RV rv = token_borrow_for(token, &(struct token_need){ .generation = key->generation },
	                            &session);
	if (rv != CKR_OK)
		return rv;

	rv = wrap_into(p11, session, mechanism, wrapping->handle, key->handle, &size, out);
	if (rv == CKR_BUFFER_TOO_SMALL && size > WRAPPED_FIRST_TRY)
		rv = wrap_into(p11, session, mechanism, wrapping->handle, key->handle, &size, out);
	if (rv == CKR_OK)
		rv = wrap_make_exact(domain, session, mechanism, wrapping, key,
		                     out->data + out->size - size, size);

	token_return(token, session, rv);
	return rv;
}

/* The state of creating a key from another key, with C_UnwrapKey or C_DeriveKey. */
struct making {
	const struct module *module;
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_MECHANISM *mechanism;
	const struct loaded_key *from;
	bool by_unwrapping;
	struct bytes wrapped;

	/* The CKA_VALUE_LEN in the application's template, or 0 if it has none. */
	uint64_t length;

	/* The attributes of the public key, if an EC private key is unwrapped. */
	struct attribute_list public_key;

	struct made_key key;

	/* True if the new key is created in the token with a readable value. */
	bool is_readable;
};

static CK_RV make_with_length(const struct making *making, const struct physical *physical,
                              CK_ULONG length, CK_OBJECT_HANDLE *out)
{
	const struct unwrap_source from = { making->mechanism, making->from->handle,
		                            making->wrapped, 0 };
	struct physical sized = *physical;
	if (length)
		physical_number(&sized, CKA_VALUE_LEN, length);

	if (making->by_unwrapping)
		return unwrap_key_as(making->module, making->session, &from, sized.list,
		                     sized.count, out);
	return module_derive_key(making->module, making->session, making->mechanism,
	                         making->from->handle, sized.list, sized.count, out);
}

static bool may_be_padded(const struct making *making)
{
	return making->by_unwrapping && making->length % 8 != 0;
}

/* Unwraps or derives the key with the requested length. A wrapped key may have been padded to a
 * multiple of eight bytes, and a token may then demand that padded length in CKA_VALUE_LEN. So a
 * refused unwrapping is retried with the padded length. */
static CK_RV make(const struct making *making, const struct physical *physical,
                  CK_OBJECT_HANDLE *out)
{
	CK_RV rv = make_with_length(making, physical, making->length, out);
	if (rv == CKR_OK || answer_is_transient(rv) || !may_be_padded(making))
		return rv;

	return make_with_length(making, physical, rfc5649_pad_size(making->length), out) == CKR_OK
	               ? CKR_OK
	               : rv;
}

static CK_RV add_public_point(struct making *making, struct physical *physical)
{
	const struct unwrap_source from = { making->mechanism, making->from->handle,
		                            making->wrapped, 0 };
	CK_RV rv = public_point_recover(making->module, making->session, &from, physical,
	                                &making->public_key);

	struct bytes point = key_info_point(&making->public_key);
	if (point.size && making->module->traits.ec_public_value)
		physical_bytes(physical, making->module->traits.ec_public_value, point.data,
		               point.size);
	return rv;
}

/* Unwraps or derives the application's key with the template from plan_new_key. That template
 * protects the key from its creation on, and lets a domain key wrap it. */
static CK_RV make_guarded(struct domain *domain, struct making *making,
                          const Craton__Object *object, CK_OBJECT_HANDLE *out)
{
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	plan_new_key(&physical, &token, object);

	bool has_point = making->by_unwrapping && object_class(object) == CKO_PRIVATE_KEY &&
	                 object_key_type(object) == CKK_EC;
	CK_RV rv = has_point ? add_public_point(making, &physical) : CKR_OK;
	return rv == CKR_OK ? make(making, &physical, out) : rv;
}

/* Unwraps or derives the same secret a second time, as a temporary key (the twin) that is readable
 * if the token allows it. This opens no new way to the key, because a holder of the token's PIN
 * could do the same. */
static CK_RV make_twin(const struct making *making, CK_KEY_TYPE type, CK_OBJECT_HANDLE *out)
{
	struct physical physical = { .count = 0 };
	physical_secret(&physical, type, false);
	return make(making, &physical, out);
}

/* Returns the length of the temporary key `twin`, rounded up to a multiple of eight bytes, as the
 * size of its RFC 5649 wrapping shows it. Returns 0 if that fails. */
static CK_ULONG measure_by_wrapping(struct domain *domain, const struct making *making,
                                    CK_OBJECT_HANDLE twin)
{
	CK_MECHANISM mechanism = { making->module->traits.key_wrap, NULL, 0 };
	CK_BYTE wrapped[CIPHER_KEY_WRAPPED_MAX];
	CK_ULONG size = sizeof wrapped;
	CK_OBJECT_HANDLE wrapping;
	CK_RV rv = domain_key_handle(domain, making->session, DOMAIN_OPEN, &wrapping);
	if (rv == CKR_OK)
		rv = making->p11->C_WrapKey(making->session, &mechanism, wrapping, twin, wrapped,
		                            &size);

	/* Wipe the result. The temporary key may have the value of a non-extractable key, and
	 * anything wrapped under DOMAIN_OPEN can be unwrapped as a readable key. */
	secret_wipe(wrapped, sizeof wrapped);
	return rv == CKR_OK && size > 8 && size <= sizeof wrapped ? size - 8 : 0;
}

/* Returns the size of the CKA_VALUE of a readable secret key, without reading the value. Returns 0
 * if the token does not report it. */
static CK_ULONG read_size(const struct making *making, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key)
{
	CK_ATTRIBUTE attribute = { CKA_VALUE, NULL, 0 };
	return making->p11->C_GetAttributeValue(session, key, &attribute, 1) == CKR_OK &&
	                       attribute.ulValueLen <= ATTRIBUTE_SIZE_MAX
	               ? attribute.ulValueLen
	               : 0;
}

/* Returns the length of the temporary key `twin`, or 0 if it cannot be found. The key's value is
 * read out of the token only if there is no other way to learn its length. */
static CK_ULONG measure_twin(struct domain *domain, const struct making *making, CK_KEY_TYPE type,
                             CK_OBJECT_HANDLE twin)
{
	const struct key_type *row = key_type_find(type);
	struct secret *value = NULL;
	CK_ULONG size = read_size(making, making->session, twin);
	domain_observe(domain, OBSERVED_UNTOLD_LENGTH, size != 0);
	if (size)
		return size;

	/* A key type with a list of valid lengths, such as AES, has only lengths that are multiples
	 * of eight. Wrapping adds no padding to these, so its size gives the key's length. */
	if (row && row->sizes[0])
		return measure_by_wrapping(domain, making, twin);

	if ((making->length && !making->by_unwrapping) ||
	    transfer_read_value(making->module, making->session, twin, CKA_VALUE, &value) != CKR_OK)
		return 0;
	size = value->size;
	secret_destroy(value);
	return size;
}

/* Finds the length of the new secret key by measuring a temporary second copy, because SoftHSM
 * 2.6.1 reports 0 for a key that it has unwrapped or derived. It is no error if `*size` stays
 * unknown. Only a failure to destroy the copy is returned. */
static CK_RV ask_twin(struct domain *domain, const struct making *making,
                      const Craton__Object *object, CK_ULONG *size)
{
	CK_KEY_TYPE type = object_key_type(object);
	CK_OBJECT_HANDLE twin;
	if (make_twin(making, type, &twin) != CKR_OK)
		return CKR_OK;

	*size = measure_twin(domain, making, type, twin);
	return making->p11->C_DestroyObject(making->session, twin);
}

/* A background job that finds a new secret key's length while that key is being created. It creates
 * a temporary second copy, the twin, and measures it. The job runs only if the token has failed to
 * report such a length before. */
struct early_twin {
	struct making making; /* a copy, because the job has its own session */
	CK_KEY_TYPE type;
	struct overlap overlap;
	bool is_begun, is_made;
	CK_ULONG size;
};

static CK_RV measure_early_twin(void *context, CK_SESSION_HANDLE session,
                                CK_OBJECT_HANDLE *temporary)
{
	struct early_twin *twin = context;
	CK_OBJECT_HANDLE handle;
	twin->making.session = session;
	CK_RV rv = make_twin(&twin->making, twin->type, &handle);
	if (rv != CKR_OK)
		return rv;

	twin->is_made = true;
	twin->size = read_size(&twin->making, session, *temporary = handle);
	return CKR_OK;
}

/* Returns the length of a key that is unwrapped by RFC 3394, which adds exactly eight bytes and no
 * padding. Returns 0 for other mechanisms, and if the template asks for another length. */
static CK_ULONG infer_length(const struct making *making)
{
	const struct traits *traits = &making->module->traits;
	bool is_rfc3394 = making->by_unwrapping &&
	                  making->mechanism->mechanism == CKM_AES_KEY_WRAP &&
	                  traits->key_wrap != CKM_AES_KEY_WRAP;
	if (!is_rfc3394 || traits->unwrap_needs_length || making->wrapped.size <= 8)
		return 0;
	return !making->length || making->length == making->wrapped.size - 8
	               ? making->wrapped.size - 8
	               : 0;
}

static bool has_length(const Craton__Object *object)
{
	return object_class(object) == CKO_SECRET_KEY && !has_fixed_length(object_key_type(object));
}

static void begin_twin(struct domain *domain, const struct making *making,
                       const Craton__Object *object, struct early_twin *twin)
{
	static struct job_timer timer;
	bool is_needed = has_length(object) && !making->is_readable && !may_be_padded(making) &&
	                 !infer_length(making);
	twin->is_begun = is_needed && domain_has_observed(domain, OBSERVED_UNTOLD_LENGTH, true);
	if (!twin->is_begun)
		return;

	twin->making = *making;
	twin->type = object_key_type(object);
	twin->overlap =
		(struct overlap){ .run = measure_early_twin, .context = twin, .timer = &timer };
	overlap_begin(domain_background(domain), &twin->overlap);
}

/* Finds the length of a new secret key for which the token reports none. It uses the size of the
 * wrapped key, or the result of the background job `twin`, or else a new temporary copy. */
static CK_RV measure_secret(struct domain *domain, const struct making *making,
                            struct early_twin *twin, const Craton__Object *object, CK_ULONG *size)
{
	if (domain_has_observed(domain, OBSERVED_UNTOLD_LENGTH, true) &&
	    (*size = infer_length(making)))
		return CKR_OK;

	CK_RV rv = twin->is_begun ? overlap_end(&twin->overlap, making->session) : CKR_OK;
	if (!twin->size)
		return rv != CKR_OK && twin->is_made ? rv : ask_twin(domain, making, object, size);
	*size = twin->size;
	return rv;
}

/* Replaces the padded `*key` with a key of the requested length, on a token that cannot shorten
 * keys itself. The node reads the value into its locked memory, and imports the first bytes again.
 */
static CK_RV cut_in_node(const struct making *making, CK_KEY_TYPE type, struct physical *physical,
                         CK_OBJECT_HANDLE *key)
{
	CK_OBJECT_HANDLE twin, exact = 0;
	struct secret *value = NULL;
	CK_RV rv = make_twin(making, type, &twin);
	if (rv != CKR_OK)
		return rv;

	rv = transfer_read_value(making->module, making->session, twin, CKA_VALUE, &value);
	CK_RV destroyed = making->p11->C_DestroyObject(making->session, twin);
	if (rv == CKR_OK)
		rv = value->size < making->length ? CKR_TEMPLATE_INCONSISTENT : destroyed;

	if (rv == CKR_OK) {
		physical_bytes(physical, CKA_VALUE, value->data, making->length);
		rv = transfer_create_key(making->module, making->session, physical->list,
		                         physical->count, &exact);
	}

	secret_destroy(value);
	return rv == CKR_OK ? length_replace_key(making->module, making->session, exact, key) : rv;
}

/* If the unwrapped `*key` has the requested length plus padding, replaces it with a key of exactly
 * the requested length. */
static CK_RV cut_padding(struct domain *domain, const struct making *making,
                         const Craton__Object *object, CK_OBJECT_HANDLE *key)
{
	CK_ULONG found = module_read_length(making->module, making->session, *key);
	CK_RV rv = found ? CKR_OK : ask_twin(domain, making, object, &found);
	if (rv != CKR_OK || found != rfc5649_pad_size(making->length))
		return rv;

	const struct unwrap_source from = { making->mechanism, making->from->handle,
		                            making->wrapped, found };
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	plan_new_key(&physical, &token, object);

	rv = length_cut(making->module, making->session, &from, &physical, making->length, key);
	return rv == CKR_FUNCTION_NOT_SUPPORTED
	               ? cut_in_node(making, object_key_type(object), &physical, key)
	               : rv;
}

/* Sets CKA_VALUE_LEN from the requested length and the measured length `found`, either of which may
 * be 0 for unknown. Returns CKR_TEMPLATE_INCONSISTENT if both are known and differ. For an
 * unwrapped key, `found` may also be the requested length rounded up to a multiple of eight,
 * because cut_padding has removed that padding. */
static CK_RV settle_length(const struct making *making, uint64_t found, Craton__Object *object)
{
	uint64_t asked = making->length ? making->length : found;
	if (!found && !(found = asked))
		return CKR_OK; /* the length stays unknown */
	bool grown = may_be_padded(making) && found == rfc5649_pad_size(asked);
	if (asked != found && !grown)
		return CKR_TEMPLATE_INCONSISTENT;
	return object_set_number(object, CKA_VALUE_LEN, asked);
}

static CK_RV learn_length(struct domain *domain, const struct making *making,
                          struct early_twin *twin, Craton__Object *object)
{
	if (!has_length(object))
		return CKR_OK;
	CK_ULONG size = object_number(object, CKA_VALUE_LEN, 0);
	if (size && twin->is_begun)
		domain_observe(domain, OBSERVED_UNTOLD_LENGTH, false);
	CK_RV rv = size ? CKR_OK : measure_secret(domain, making, twin, object, &size);
	return rv == CKR_OK ? settle_length(making, size, object) : rv;
}

/* Gives an unwrapped EC private key the CKA_PUBLIC_KEY_INFO that was recovered for it. A value from
 * the application's template is kept, even an empty one. */
static CK_RV learn_key_info(const struct making *making, Craton__Object *object)
{
	const Craton__Attribute *info = attribute_list_get(&making->public_key,
	                                                   CKA_PUBLIC_KEY_INFO);
	return info && !object_get(object, CKA_PUBLIC_KEY_INFO)
	               ? object_set_value(object, CKA_PUBLIC_KEY_INFO, attribute_bytes(info))
	               : CKR_OK;
}

/* Moves the requested CKA_VALUE_LEN from `object` to making->length. The token need not obey it, so
 * the object later gets the length that the new key really has. */
static void take_length(struct making *making, Craton__Object *object)
{
	making->length = object_number(object, CKA_VALUE_LEN, 0);
	object_remove(object, CKA_VALUE_LEN);
}

/* Reads the new key's attributes from the token. For a derived secret key it reads only the length.
 * The token's CKA_CHECK_VALUE could be wrong: SoftHSM computes it as for a generic secret, even if
 * the derived key is an AES key. */
static CK_RV learn_made(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	const struct making *making = context;
	Craton__Object *object = making->key.object;
	bool is_derived_secret = !making->by_unwrapping && object_class(object) == CKO_SECRET_KEY;
	CK_ULONG length = making->is_readable && has_length(object) && !may_be_padded(making)
	                          ? read_size(making, session, making->key.handle)
	                          : 0;
	*temporary = 0;

	if (!length && is_derived_secret && has_length(object))
		length = module_read_length(making->module, session, making->key.handle);
	if (length && object_set_number(object, CKA_VALUE_LEN, length) != CKR_OK)
		return CKR_HOST_MEMORY;

	return is_derived_secret ? CKR_OK : learn(making->p11, session, making->key.handle, object);
}

static CK_RV make_and_learn(struct domain *domain, struct making *making, struct early_twin *twin,
                            Craton__Object *object)
{
	static struct job_timer timer;
	CK_RV rv = make_guarded(domain, making, object, &making->key.handle);
	if (rv == CKR_OK && object_class(object) == CKO_PRIVATE_KEY)
		rv = usable_check_type(making->p11, making->session, object, making->key.handle);
	if (rv == CKR_OK && post_quantum_is_private_key(object))
		rv = post_quantum_learn_unwrapped(making->module, making->session,
		                                  making->key.handle, object);

	if (rv == CKR_OK && may_be_padded(making))
		rv = cut_padding(domain, making, object, &making->key.handle);

	if (rv == CKR_OK)
		rv = made_key_wrap(
			&making->key,
			&(struct overlap){ .run = learn_made, .context = making, .timer = &timer });
	if (rv == CKR_OK)
		rv = learn_length(domain, making, twin, object);
	return rv == CKR_OK ? learn_key_info(making, object) : rv;
}

/* Unwraps or derives the key once, and seals it. The input comes from the client, and a call that
 * fails half way may leave an operation open on the session. So this uses a session of the pool,
 * which can then be closed, and not one of the permanent sessions that own loaded keys. */
static CK_RV make_once(struct domain *domain, const void *input, enum key_keeping keeping,
                       Craton__Object *object)
{
	struct making attempt = *(const struct making *)input, *making = &attempt;
	struct token *token = domain_token(domain);
	struct plan_token plan = seal_token(domain);
	struct early_twin twin = { .is_begun = false };

	making->module = token_module(token);
	making->p11 = token_functions(token);
	take_length(making, object);
	making->is_readable = plan_is_made_readable(&plan, object) && !plan.traits.hides_secrets;
	made_key_begin(&making->key, domain, object, keeping);
	if (making->by_unwrapping)
		making->key.unopened_rv = CKR_WRAPPED_KEY_INVALID;

	CK_RV rv = token_borrow_for(token,
	                            &(struct token_need){ .generation = making->from->generation },
	                            &making->session);
	if (rv != CKR_OK)
		return rv;

	making->key.session = making->session;
	begin_twin(domain, making, object, &twin);
	rv = make_and_learn(domain, making, &twin, object);

	overlap_cancel(&twin.overlap);
	attribute_list_finish(&making->public_key);
	return made_key_end(&making->key, rv);
}

/* Creates and seals the key, twice if that detects a wrong result (repetition.h). With CKM_RSA_PKCS
 * two keys may differ on a healthy token, because some tokens answer a wrong padding with a random
 * key. They may also differ with a mechanism that the node does not know. */
static CK_RV make_sealed(struct domain *domain, const struct making *making, Craton__Object *object)
{
	CK_MECHANISM_TYPE type = making->mechanism->mechanism;
	const struct key_recipe recipe = {
		.make = make_once,
		.input = making,
		.keeping = KEEP_COPY,
		.may_be_random = type == CKM_RSA_PKCS || !mechanism_facts(type),
	};
	return repetition_make_key(domain, &recipe, object);
}

CK_RV unwrap_key(struct domain *domain, CK_MECHANISM *mechanism,
                 const struct loaded_key *unwrapping, const void *wrapped, size_t size,
                 Craton__Object *object)
{
	struct making making = {
		.mechanism = mechanism,
		.from = unwrapping,
		.by_unwrapping = true,
		.wrapped = { wrapped, size },
	};
	return make_sealed(domain, &making, object);
}

/* Sets the default length of a generic secret from CKM_DH_PKCS_DERIVE, if the template has none.
 * The key is then the whole shared secret, which is as long as the prime. SoftHSM needs that length
 * in the template. */
static CK_RV set_whole_length(const CK_MECHANISM *mechanism, const Craton__Object *base,
                              Craton__Object *object)
{
	const Craton__Attribute *prime = object_get(base, CKA_PRIME);
	bool is_open = mechanism->mechanism == CKM_DH_PKCS_DERIVE &&
	               object_key_type(object) == CKK_GENERIC_SECRET &&
	               !object_get(object, CKA_VALUE_LEN);
	return is_open && prime ? object_set_number(object, CKA_VALUE_LEN, prime->value.len)
	                        : CKR_OK;
}

CK_RV derive_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *base,
                 Craton__Object *object)
{
	struct peer_value peer;
	struct making making = { .mechanism = &peer.mechanism, .from = base };
	CK_RV rv = peer_value_init(&peer, mechanism, base->object);
	if (rv == CKR_OK)
		rv = set_whole_length(mechanism, base->object, object);
	if (rv == CKR_OK)
		rv = make_sealed(domain, &making, object);

	peer_value_finish(&peer);
	return rv;
}
