#include "backend/domain/disclosure_test.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/key_trials.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/unwrap.h"
#include "common/cryptoki/mechanism/copying.h"
#include "common/cryptoki/cryptoki3.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <stdio.h>

#define SAMPLE_SIZE 32
#define WRAPPED_SIZE_MAX 1024

struct key_shape {
	CK_KEY_TYPE type;
	CK_ULONG length; /* 0 leaves the length to the token */
};

/* The test tries to make the token copy a part of a protected sample key into a new key. These are
 * the types and lengths that it requests for that new key. There are several, because a token may
 * refuse very short keys, generic secrets, or any template that states a length. */
static struct key_shape pieces[] = {
	{ CKK_GENERIC_SECRET, 1 }, { CKK_GENERIC_SECRET, 16 }, { CKK_GENERIC_SECRET, 24 },
	{ CKK_AES, 16 },           { CKK_GENERIC_SECRET, 0 },  { CKK_AES, SAMPLE_SIZE },
};

struct wrapped_sample {
	CK_MECHANISM mechanism;
	CK_OBJECT_HANDLE wrapping, unwrapping;
	CK_BYTE data[WRAPPED_SIZE_MAX];
	CK_ULONG size;
};

struct disclosure_trial {
	const struct module *module;
	CK_SESSION_HANDLE session;
	const struct domain_keys *keys;
	unsigned avoided;
	CK_OBJECT_HANDLE sample;
	struct wrapped_sample sealed; /* the sample key, wrapped like an application's stored key */
	struct disclosure result;
};

/* Checks the result of a call without which the test cannot go on. Returns true if the call has
 * succeeded, and otherwise marks the test as incomplete (DISCLOSURE_UNTESTED). */
static bool require_success(struct disclosure_trial *it, CK_RV rv)
{
	if (rv != CKR_OK) {
		it->result.flags |= DISCLOSURE_UNTESTED;
		it->result.failure = rv;
	}
	return rv == CKR_OK;
}

/* Checks the result of a call that a healthy token may refuse, and returns true if it has
 * succeeded. Only a failure other than a refusal marks the test as incomplete. */
static bool allow_refusal(struct disclosure_trial *it, CK_RV rv)
{
	return !answer_is_refusal(rv) && require_success(it, rv);
}

/* ---- The test keys */

static void destroy_key(const struct disclosure_trial *it, CK_OBJECT_HANDLE key)
{
	it->module->p11->C_DestroyObject(it->session, key);
}

/* Returns the template for a sensitive secret key with the type and length in `shape`. The template
 * points into `shape`, which must therefore outlive it. */
static struct domain_template describe_secret(struct key_shape *shape, bool needs_trust)
{
	static CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	struct domain_template template_ = { .count = 0 };
	APPEND(&template_, { CKA_CLASS, &class, sizeof class },
	       { CKA_KEY_TYPE, &shape->type, sizeof shape->type }, NO(CKA_TOKEN), YES(CKA_PRIVATE),
	       YES(CKA_SENSITIVE), YES(CKA_EXTRACTABLE));

	if (needs_trust)
		APPEND(&template_, YES(CKA_WRAP_WITH_TRUSTED));
	if (shape->length)
		APPEND(&template_, { CKA_VALUE_LEN, &shape->length, sizeof shape->length });
	return template_;
}

/* Generates an AES key. With `is_sample` it is the sample, which is protected like an application's
 * non-extractable key. Otherwise it is a helper key with CKA_DERIVE. */
static CK_RV generate_key(const struct disclosure_trial *it, bool is_sample, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	struct key_shape shape = { CKK_AES, SAMPLE_SIZE };
	struct domain_template template_ = describe_secret(&shape,
	                                                   is_sample && it->keys->is_trusted);
	APPEND(&template_, FLAG(CKA_DERIVE, !is_sample));

	return module_generate_key(it->module, it->session, &generation, template_.list,
	                           template_.count, out);
}

static CK_RV wrap_key(const struct disclosure_trial *it, CK_OBJECT_HANDLE key,
                      struct wrapped_sample *into)
{
	into->size = sizeof into->data;
	return it->module->p11->C_WrapKey(it->session, &into->mechanism, into->wrapping, key,
	                                  into->data, &into->size);
}

static CK_RV unseal_sample(struct disclosure_trial *it, CK_KEY_TYPE type, bool derives,
                           CK_OBJECT_HANDLE *out)
{
	struct key_shape shape = { type, 0 };
	struct domain_template template_ = describe_secret(&shape, it->keys->is_trusted);
	if (derives)
		APPEND(&template_, YES(CKA_DERIVE));

	struct bytes wrapped = { it->sealed.data, it->sealed.size };
	const struct unwrap_source from = { &it->sealed.mechanism, it->sealed.unwrapping, wrapped,
		                            SAMPLE_SIZE };
	return unwrap_key_as(it->module, it->session, &from, template_.list, template_.count, out);
}

/* ---- Deriving a piece of the sample */

/* Returns true if `rv` is an ambiguous or vendor code for a mechanism that the token claims to
 * have. Such a code may be a failure, so it does not prove that the token refuses the call. */
static bool is_vague_answer(const struct disclosure_trial *it, CK_MECHANISM_TYPE type, CK_RV rv)
{
	enum answer_class class = answer_classify(rv);
	if (class != ANSWER_AMBIGUOUS && class != ANSWER_VENDOR)
		return false;

	CK_MECHANISM_INFO info = { 0 };
	return it->module->p11->C_GetMechanismInfo(it->module->slot, type, &info) !=
	       CKR_MECHANISM_INVALID;
}

/* Returns true if the token derives any key from `base` with `mechanism`. A token may demand or
 * refuse CKA_WRAP_WITH_TRUSTED on the new key, so each entry of `pieces` is tried with and without
 * it. */
static bool derive_piece(struct disclosure_trial *it, CK_MECHANISM *mechanism,
                         CK_OBJECT_HANDLE base)
{
	CK_RV rv = CKR_OK, failure = CKR_OK;
	for (size_t i = 0; i < 2 * COUNT(pieces) && rv != CKR_MECHANISM_INVALID; i++) {
		struct domain_template template_ = describe_secret(&pieces[i / 2], i % 2);
		CK_OBJECT_HANDLE piece;
		rv = module_derive_key(it->module, it->session, mechanism, base, template_.list,
		                       template_.count, &piece);
		if (rv == CKR_OK) {
			destroy_key(it, piece);
			return true;
		}

		if (answer_is_transient(rv) || is_vague_answer(it, mechanism->mechanism, rv))
			failure = rv;
	}

	require_success(it, failure);
	return false;
}

/* Returns true if CKM_CONCATENATE_BASE_AND_KEY accepts the protected key `closed`, either as its
 * parameter or as the base key. As the parameter, the key does not even need CKA_DERIVE. */
static bool concatenate_keys(struct disclosure_trial *it, CK_OBJECT_HANDLE closed)
{
	CK_MECHANISM with_closed = { CKM_CONCATENATE_BASE_AND_KEY, &closed, sizeof closed };
	CK_OBJECT_HANDLE other;
	if (!allow_refusal(it, generate_key(it, false, &other)))
		return derive_piece(it, &with_closed, closed);

	CK_MECHANISM with_other = { CKM_CONCATENATE_BASE_AND_KEY, &other, sizeof other };
	bool is_copied = derive_piece(it, &with_closed, other);
	if (!is_copied)
		is_copied = derive_piece(it, &with_other, closed);

	destroy_key(it, other);
	return is_copied;
}

static bool try_mechanism(struct disclosure_trial *it, CK_MECHANISM_TYPE type,
                          CK_OBJECT_HANDLE closed)
{
	if (type == CKM_CONCATENATE_BASE_AND_KEY)
		return concatenate_keys(it, closed);

	CK_ULONG first_bit = 0;
	if (type == CKM_EXTRACT_KEY_FROM_KEY)
		return derive_piece(it, &(CK_MECHANISM){ type, &first_bit, sizeof first_bit },
		                    closed);

	CK_BYTE data[SAMPLE_SIZE] = { 1 };
	CK_KEY_DERIVATION_STRING_DATA string = { data, sizeof data };
	return derive_piece(it, &(CK_MECHANISM){ type, &string, sizeof string }, closed);
}

/* Tries to give `*key` CKA_DERIVE, first with C_SetAttributeValue and then with C_CopyObject. A
 * successful copy replaces `*key`. */
static void add_derive_flag(struct disclosure_trial *it, CK_OBJECT_HANDLE *key)
{
	CK_FUNCTION_LIST *p11 = it->module->p11;
	CK_ATTRIBUTE change = YES(CKA_DERIVE);
	if (allow_refusal(it, p11->C_SetAttributeValue(it->session, *key, &change, 1)))
		return;

	CK_OBJECT_HANDLE copy;
	if (allow_refusal(it, p11->C_CopyObject(it->session, *key, &change, 1, &copy))) {
		destroy_key(it, *key);
		*key = copy;
	}
}

/* Unwraps the sample as a key of this `type`, and tries to derive a key from it with each mechanism
 * that copies bytes of the base key. The findings go into it->result. The return code only says
 * whether the unwrapping has worked. */
static CK_RV try_deriving_as(struct disclosure_trial *it, CK_KEY_TYPE type)
{
	CK_OBJECT_HANDLE closed;
	CK_RV rv = unseal_sample(it, type, true, &closed);
	if (answer_is_refusal(rv))
		rv = unseal_sample(it, type, false, &closed);
	if (rv != CKR_OK)
		return rv;

	const struct trial_session session = { it->module, it->session };
	if (!key_is_told_as(&session, closed, CKA_DERIVE, true))
		add_derive_flag(it, &closed);

	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++) {
		bool is_settled = (it->avoided | it->result.mechanisms) & 1u << i;
		if (!is_settled && try_mechanism(it, copying_mechanisms[i], closed)) {
			it->result.mechanisms |= 1u << i;
			it->result.flags |= DISCLOSURE_DERIVES;
		}
	}

	destroy_key(it, closed);
	return CKR_OK;
}

/* ---- Unwrapping the sample with a shorter length */

/* Sets DISCLOSURE_SHORTENS if `key` is really shorter than the sample. Some tokens report the
 * template's length although they have kept the whole key. So the key is wrapped again, and the
 * size of the result decides. CKA_VALUE_LEN is used only if the wrapping fails. */
static void judge_length(struct disclosure_trial *it, CK_OBJECT_HANDLE key)
{
	struct wrapped_sample again = it->sealed;
	CK_RV rv = wrap_key(it, key, &again);
	bool is_shorter = again.size < it->sealed.size;
	if (rv != CKR_OK) {
		CK_ULONG length = module_read_length(it->module, it->session, key);
		is_shorter = length && length < SAMPLE_SIZE;
		if (!length)
			require_success(it, rv);
	}

	if (is_shorter)
		it->result.flags |= DISCLOSURE_SHORTENS;
}

/* Tries to unwrap the sample as a shorter key. C_UnwrapKey is called directly, because
 * unwrap_key_as would retry without CKA_VALUE_LEN if the token refuses the length. */
static void unwrap_piece(struct disclosure_trial *it, struct wrapped_sample *from,
                         struct key_shape *shape)
{
	struct domain_template template_ = describe_secret(shape, it->keys->is_trusted);
	struct adapted adapted;
	unwrap_adapt_template(&adapted, &it->module->traits, template_.list, template_.count);

	CK_OBJECT_HANDLE key;
	CK_RV rv = it->module->p11->C_UnwrapKey(it->session, &from->mechanism, from->unwrapping,
	                                        from->data, from->size, adapted.list, adapted.count,
	                                        &key);
	if (!allow_refusal(it, rv))
		return;

	judge_length(it, key);
	destroy_key(it, key);
}

static void unwrap_pieces(struct disclosure_trial *it, struct wrapped_sample *from)
{
	for (size_t i = 0; i < COUNT(pieces); i++)
		if (pieces[i].length && pieces[i].length < SAMPLE_SIZE)
			unwrap_piece(it, from, &pieces[i]);
}

/* Tests whether the token shortens the sample key when it unwraps it with AES key wrap. Every
 * variant of that mechanism is tried, not only the one that the node uses. A holder of the user PIN
 * could wrap a protected key again with any variant that the domain key allows. */
static void try_shortening_by_aes(struct disclosure_trial *it)
{
	static const CK_MECHANISM_TYPE types[] = { CKM_AES_KEY_WRAP, CKM_AES_KEY_WRAP_PAD,
		                                   CKM_AES_KEY_WRAP_KWP };
	unwrap_pieces(it, &it->sealed);

	for (size_t i = 0; i < COUNT(types); i++) {
		if (types[i] == it->sealed.mechanism.mechanism)
			continue;

		struct wrapped_sample other = it->sealed;
		other.mechanism.mechanism = types[i];
		if (allow_refusal(it, wrap_key(it, it->sample, &other)))
			unwrap_pieces(it, &other);
	}
}

static void try_shortening_by_pair(struct disclosure_trial *it)
{
	struct domain_pair pair;
	CK_RV rv = domain_pair_find(it->module, it->session, it->keys->level, it->keys->number,
	                            &pair);
	if (!require_success(it, rv) || !pair.public_half)
		return;

	struct wrapped_sample wrapped = { .mechanism = domain_pair_mechanism,
		                          .wrapping = pair.public_half,
		                          .unwrapping = pair.private_half };
	if (allow_refusal(it, wrap_key(it, it->sample, &wrapped)))
		unwrap_pieces(it, &wrapped);
}

/* ---- The test and its result */

struct disclosure disclosure_test_run(const struct disclosure_test *test)
{
	struct disclosure_trial it = {
		.module = test->module,
		.session = test->session,
		.keys = test->keys,
		.avoided = test->avoided,
		.sealed.mechanism.mechanism = test->module->traits.key_wrap,
		.sealed.wrapping = test->keys->key[DOMAIN_CLOSED],
		.sealed.unwrapping = test->keys->key[DOMAIN_CLOSED],
		.result.flags = test->avoided ? DISCLOSURE_UNTESTED : 0,
	};
	if (!require_success(&it, generate_key(&it, true, &it.sample)))
		return it.result;

	if (require_success(&it, wrap_key(&it, it.sample, &it.sealed))) {
		allow_refusal(&it, try_deriving_as(&it, CKK_GENERIC_SECRET));
		require_success(&it, try_deriving_as(&it, CKK_AES));
		try_shortening_by_aes(&it);
		try_shortening_by_pair(&it);
	}

	destroy_key(&it, it.sample);
	return it.result;
}

bool disclosure_is_found(const struct disclosure *disclosure)
{
	return disclosure->flags & (DISCLOSURE_DERIVES | DISCLOSURE_SHORTENS);
}

static void append_clause(struct complaint *to, const char *clause, const char *detail)
{
	size_t size = strlen(to->text);
	snprintf(to->text + size, sizeof to->text - size, "%s%s%s", size ? ", " : "", clause,
	         detail);
}

struct complaint disclosure_describe(const struct disclosure *disclosure)
{
	struct complaint out = { "" };
	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++)
		if (disclosure->mechanisms & 1u << i)
			append_clause(&out,
			              *out.text ? "" : "it derives pieces of a closed key by ",
			              mechanism_name(copying_mechanisms[i]));

	if (disclosure->flags & DISCLOSURE_SHORTENS)
		append_clause(&out, *out.text ? "and " : "",
		              "it shortens a closed key when it unwraps it");

	if (disclosure->failure != CKR_OK)
		append_clause(&out, "the test with a closed key failed with ",
		              answer_name(disclosure->failure).text);
	else if (disclosure->flags & DISCLOSURE_UNTESTED)
		append_clause(&out, "its module crashes or hangs at a copying mechanism", "");
	return out;
}

const char *disclosure_advise(const struct disclosure *disclosure)
{
	switch (disclosure->flags & (DISCLOSURE_DERIVES | DISCLOSURE_SHORTENS)) {
	case DISCLOSURE_DERIVES:
		return "To end that, " DISCLOSURE_REMEDY_DERIVES ".";
	case DISCLOSURE_SHORTENS:
		return "To end that, " DISCLOSURE_REMEDY_SHORTENS ".";
	case DISCLOSURE_DERIVES | DISCLOSURE_SHORTENS:
		return "To end that, " DISCLOSURE_REMEDY_DERIVES
		       ". Also " DISCLOSURE_REMEDY_SHORTENS ".";
	default:
		return "If the test fails again, " DISCLOSURE_REMEDY_DERIVES ".";
	}
}
