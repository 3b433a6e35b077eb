#include "node/resident/differences.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "node/message.h"
#include "node/resident/attachment.h"
#include "node/rules/rules.h"
#include <stdio.h>
#include <string.h>

#define CAUSE(name) CRATON__DIFFERENCE_CAUSE__DIFFERENCE_##name

/* The result of a check that has found no difference. */
#define NO_CAUSE CAUSE(UNKNOWN)

/* The state for finding out which uses of one key work differently through a slot than directly in
 * its owner's token. */
struct comparison {
	const struct compared_tokens *tokens;
	const struct source_key *key;
	CK_KEY_TYPE type;

	/* The key's attributes, and those of its public key or NULL. */
	const struct attribute_list *attributes, *public_key;

	/* The uses that the key's templates rule out. */
	CK_FLAGS forbidden_uses;

	Craton__OfferedKey *out;
};

/* ---- Mechanisms */

#define NAMED(mechanism) { mechanism, #mechanism }

/* The standard's mechanisms for RSA keys that the table of mechanisms lacks. */
static const struct {
	CK_MECHANISM_TYPE type;
	const char *name;
} rare_rsa_mechanisms[] = {
	NAMED(CKM_MD2_RSA_PKCS),          NAMED(CKM_RIPEMD128_RSA_PKCS),
	NAMED(CKM_RIPEMD160_RSA_PKCS),    NAMED(CKM_RSA_X9_31),
	NAMED(CKM_SHA1_RSA_X9_31),        NAMED(CKM_RSA_PKCS_TPM_1_1),
	NAMED(CKM_RSA_PKCS_OAEP_TPM_1_1),
};

static const char *name_rare_mechanism(CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < COUNT(rare_rsa_mechanisms); i++)
		if (rare_rsa_mechanisms[i].type == type)
			return rare_rsa_mechanisms[i].name;
	return NULL;
}

/* Returns true if the mechanism `type` may work with the key. For a vendor's mechanism only the
 * key's CKA_ALLOWED_MECHANISMS can tell, so without that list it is assumed to work. */
static bool may_take_key(const struct comparison *comparison, CK_MECHANISM_TYPE type)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	if (facts && facts->key_type == KEY_TYPE_NONE)
		return attribute_list_ulong(comparison->attributes, CKA_CLASS, CKO_DATA) ==
		       CKO_SECRET_KEY;
	if (facts)
		return facts_take_key_type(facts, comparison->type);
	if (name_rare_mechanism(type))
		return comparison->type == CKK_RSA;

	struct bytes allowed = attribute_list_bytes(comparison->attributes, CKA_ALLOWED_MECHANISMS);
	if (allowed.size)
		return key_allows_mechanism(comparison->attributes, type);
	return type >= CKM_VENDOR_DEFINED;
}

static bool has_use_in_owners_token(const struct comparison *comparison, CK_MECHANISM_TYPE type,
                                    CK_FLAGS use)
{
	const struct source_description *token = comparison->tokens->owners;
	for (size_t i = 0; i < token->mechanism_count; i++)
		if (token->mechanisms[i].type == type)
			return token->mechanisms[i].info.flags & use;
	return false;
}

static bool has_use_in_own_token(const struct comparison *comparison, CK_MECHANISM_TYPE type,
                                 CK_FLAGS use)
{
	const Craton__MechanismInfo *info = capabilities_find(comparison->tokens->own, type);
	return info && info->flags & use;
}

CK_FLAGS differences_list_software_uses(struct mechanism_row mechanism)
{
	if (mechanism.type == CKM_RSA_PKCS_OAEP)
		return CKF_ENCRYPT;
	if (mechanism.type == CKM_RSA_PKCS || mechanism.type == CKM_RSA_X_509)
		return CKF_VERIFY_RECOVER;

	const struct form *form = mechanism.facts ? mechanism_form(mechanism, false) : NULL;
	return form && form->kind == FORM_PSS ? CKF_VERIFY : 0;
}

/* ---- Causes of a difference. These functions judge only a mechanism and use that the owner's
 * token lists. */

static Craton__DifferenceCause judge_key_use(const struct comparison *comparison,
                                             CK_MECHANISM_TYPE type, CK_FLAGS use)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	if (!key_allows_mechanism(comparison->attributes, type))
		return NO_CAUSE;

	/* If the token lists a use that the mechanism cannot have, such as signing by OAEP, nothing
	 * is lost, so no difference is reported. Wrapping and unwrapping always count as possible
	 * for a cipher, because a token may wrap with any cipher. */
	bool may_wrap = facts && facts->uses & CKF_ENCRYPT && use & (CKF_WRAP | CKF_UNWRAP);
	if (facts && !(facts->uses & use) && !may_wrap)
		return NO_CAUSE;

	if (!(attachment_limit_uses(comparison->key) & use))
		return CAUSE(SECOND_TOKEN);
	if (comparison->forbidden_uses & use)
		return CAUSE(TEMPLATE_FORBIDS);
	if (use == CKF_DERIVE && rules_may_copy_base(type))
		return CAUSE(COPYING_MECHANISM);
	if (facts ? !(facts->uses & use) : !has_use_in_own_token(comparison, type, use))
		return CAUSE(UNKNOWN_MECHANISM);

	/* For a mechanism that hashes and signs, the client library computes the hash itself. It
	 * then signs with the raw mechanism, such as CKM_RSA_PKCS, unless the key's
	 * CKA_ALLOWED_MECHANISMS forbids that. So the token that holds the key must have the raw
	 * mechanism. */
	bool is_hashed_first = facts && facts->is_split &&
	                       key_allows_mechanism(comparison->attributes, facts->raw) &&
	                       has_use_in_own_token(comparison, facts->raw, use);
	if (is_hashed_first && !has_use_in_owners_token(comparison, facts->raw, use))
		return CAUSE(NO_RAW_MECHANISM);
	return NO_CAUSE;
}

static Craton__DifferenceCause judge_public_use(const struct comparison *comparison,
                                                CK_MECHANISM_TYPE type, CK_FLAGS use)
{
	struct mechanism_row row = mechanism_find(type);
	if (differences_list_software_uses(row) & use)
		return NO_CAUSE;

	/* The node's list of its own token's mechanisms omits EdDSA if that token cannot wrap EdDSA
	 * keys for storage. The token may still verify such signatures. So EdDSA is never reported
	 * as missing, but only as possibly differing in its parameters. */
	if (type == CKM_EDDSA)
		return CAUSE(PUBLIC_PARAMETERS);

	bool is_split = row.facts && row.facts->is_split;
	if (!has_use_in_own_token(comparison, type, use) &&
	    !(is_split && has_use_in_own_token(comparison, row.facts->raw, use)))
		return CAUSE(PUBLIC_MECHANISM);

	bool has_options = type == CKM_RSA_PKCS_OAEP || type == CKM_RSA_AES_KEY_WRAP;
	return has_options ? CAUSE(PUBLIC_PARAMETERS) : NO_CAUSE;
}

/* ---- The result */

/* Returns the entry of `key->differences` for this cause and use, and adds it if there is none.
 * Returns NULL if memory runs out. */
static Craton__KeyDifference *find_difference(Craton__OfferedKey *key,
                                              Craton__DifferenceCause cause, CK_FLAGS use)
{
	for (size_t i = 0; i < key->n_differences; i++)
		if (key->differences[i]->cause == cause && key->differences[i]->use == use)
			return key->differences[i];

	Craton__KeyDifference *difference = MESSAGE_APPEND(key, differences);
	if (difference) {
		difference->cause = cause;
		difference->use = use;
	}
	return difference;
}

static bool add_mechanism(Craton__OfferedKey *key, Craton__DifferenceCause cause, CK_FLAGS use,
                          CK_MECHANISM_TYPE type)
{
	if (cause == NO_CAUSE)
		return true;

	char number[sizeof "0x" + 2 * sizeof type];
	snprintf(number, sizeof number, "0x%lx", type);
	const char *name = mechanism_name(type);
	if (!name)
		name = name_rare_mechanism(type);
	if (!name)
		name = number;

	Craton__KeyDifference *difference = find_difference(key, cause, use);
	if (!difference)
		return false;

	for (size_t i = 0; i < difference->n_mechanisms; i++)
		if (strcmp(difference->mechanisms[i], name) == 0)
			return true;
	return message_append_text(&difference->mechanisms, &difference->n_mechanisms, name);
}

static bool compare_use(const struct comparison *comparison, const struct key_use_flag *flag)
{
	const struct source_description *token = comparison->tokens->owners;
	bool has_use = attribute_list_bool(comparison->attributes, flag->type, false);
	bool has_public_use = comparison->public_key && flag->use != CKF_DERIVE &&
	                      attribute_list_bool(comparison->public_key, flag->type, false);
	bool is_complete = true;

	for (size_t i = 0; is_complete && i < token->mechanism_count; i++) {
		CK_MECHANISM_TYPE type = token->mechanisms[i].type;
		if (!(token->mechanisms[i].info.flags & flag->use) ||
		    !may_take_key(comparison, type))
			continue;

		Craton__DifferenceCause cause = NO_CAUSE;
		if (has_use)
			cause = judge_key_use(comparison, type, flag->use);
		else if (has_public_use)
			cause = judge_public_use(comparison, type, flag->use);
		is_complete = add_mechanism(comparison->out, cause, flag->use, type);
	}
	return is_complete;
}

/* Uses that certain modules perform although they do not declare them. The slot follows the key's
 * attributes and refuses these uses, so they are reported as differences. */
static const struct unstated_use {
	/* The beginning of CK_INFO.libraryDescription. */
	const char *library;

	CK_MECHANISM_TYPE mechanism;
	CK_FLAGS use;
	Craton__DifferenceCause cause;
} unstated_uses[] = {
	{ "PKCS#11 PIV Library", CKM_ECDH1_DERIVE, CKF_DERIVE, CAUSE(SECOND_TOKEN) },
	{ "TPM2.0 Cryptoki", CKM_RSA_PKCS, CKF_VERIFY_RECOVER, CAUSE(PUBLIC_MECHANISM) },
	{ "TPM2.0 Cryptoki", CKM_RSA_X_509, CKF_VERIFY_RECOVER, CAUSE(PUBLIC_MECHANISM) },
};

static bool add_unstated_uses(const struct comparison *comparison)
{
	const CK_INFO *library = &comparison->tokens->owners->place.library;
	bool is_complete = true;

	for (size_t i = 0; is_complete && i < COUNT(unstated_uses); i++) {
		const struct unstated_use *row = &unstated_uses[i];
		if (mechanism_facts(row->mechanism)->key_type == comparison->type &&
		    text_has_prefix(library->libraryDescription, sizeof library->libraryDescription,
		                    row->library))
			is_complete = add_mechanism(comparison->out, row->cause, row->use,
			                            row->mechanism);
	}
	return is_complete;
}

/* ---- Templates */

/* Sets *forbids_sealing if the template demands CKA_TOKEN true or CKA_EXTRACTABLE false. A node
 * could not store such a new key, because it makes it as a session object and seals it by wrapping.
 */
static CK_RV check_template(struct bytes packed, bool *forbids_sealing)
{
	Craton__Attributes *template = craton__attributes__unpack(NULL, packed.size, packed.data);
	if (!template)
		return CKR_HOST_MEMORY;

	*forbids_sealing = false;
	for (size_t i = 0; i < template->n_list; i++) {
		const Craton__Attribute *attribute = template->list[i];
		bool is_true = attribute->value.len && attribute->value.data[0];
		if (attribute->type == CKA_EXTRACTABLE)
			*forbids_sealing |= !is_true;
		else if (attribute->type == CKA_TOKEN)
			*forbids_sealing |= is_true;
	}

	craton__attributes__free_unpacked(template, NULL);
	return CKR_OK;
}

static CK_RV compare_template(struct comparison *comparison, CK_FLAGS use, struct bytes packed)
{
	bool forbids_sealing = false;
	CK_RV rv = use == CKF_WRAP ? CKR_OK : check_template(packed, &forbids_sealing);
	if (rv != CKR_OK)
		return rv;

	if (forbids_sealing)
		comparison->forbidden_uses |= use;
	Craton__DifferenceCause cause = forbids_sealing ? CAUSE(TEMPLATE_FORBIDS) : CAUSE(TEMPLATE);
	return find_difference(comparison->out, cause, use) ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV compare_templates(struct comparison *comparison)
{
	static const struct {
		CK_FLAGS use;
		CK_ATTRIBUTE_TYPE permission, type;
	} templates[] = {
		{ CKF_WRAP, CKA_WRAP, CKA_WRAP_TEMPLATE },
		{ CKF_UNWRAP, CKA_UNWRAP, CKA_UNWRAP_TEMPLATE },
		{ CKF_DERIVE, CKA_DERIVE, CKA_DERIVE_TEMPLATE },
	};
	const struct found_key *found = source_key_get_found(comparison->key);
	struct attribute_list values = { NULL, 0 };
	bool is_read = false;
	CK_RV rv = CKR_OK;

	for (size_t i = 0; rv == CKR_OK && i < COUNT(templates); i++) {
		if (!attribute_list_bool(comparison->attributes, templates[i].permission, false))
			continue;
		if (!is_read)
			rv = found->source->ops->read_templates(found->source, found->object,
			                                        &values);
		is_read = true;

		struct bytes packed = attribute_list_bytes(&values, templates[i].type);
		if (rv == CKR_OK && packed.size)
			rv = compare_template(comparison, templates[i].use, packed);
	}

	attribute_list_finish(&values);
	return rv;
}

/* ---- One key */

static const struct attribute_list *find_public_key(const struct companions *companions)
{
	for (size_t i = 0; i < companions->named_count; i++)
		if (attribute_list_ulong(&companions->list[i], CKA_CLASS, CKO_DATA) ==
		    CKO_PUBLIC_KEY)
			return &companions->list[i];
	return NULL;
}

CK_RV differences_list(const struct compared_tokens *tokens, const struct source_key *key,
                       CK_KEY_TYPE slot_type, Craton__OfferedKey *out)
{
	const struct found_key *found = source_key_get_found(key);
	struct comparison comparison = {
		.tokens = tokens,
		.key = key,
		.type = slot_type,
		.attributes = &found->attributes,
		.out = out,
	};

	/* Compare the uses of the public key only if it comes from a second token, because its copy
	 * in the slot is then used on a different token, the node's own. If it comes from the
	 * node's own token, the copy works just as the original does. */
	CK_RV rv = CKR_OK;
	if (source_key_is_in_second_token(key))
		comparison.public_key = find_public_key(&found->companions);
	else
		rv = compare_templates(&comparison);

	bool is_complete = add_unstated_uses(&comparison);
	if (is_complete &&
	    attribute_list_ulong(&found->attributes, CKA_KEY_TYPE, KEY_TYPE_NONE) != slot_type)
		is_complete = find_difference(out, CAUSE(KEY_TYPE), 0) != NULL;
	for (size_t i = 0; is_complete && i < KEY_USE_FLAG_COUNT; i++)
		is_complete = compare_use(&comparison, &key_use_flags[i]);
	return is_complete ? rv : CKR_HOST_MEMORY;
}
