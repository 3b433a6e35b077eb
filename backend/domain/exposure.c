#include "backend/domain/exposure.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/key_trials.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "common/base/escape.h"
#include <stdlib.h>

#define LABEL_SIZE_MAX 256
#define NAME_SIZE 80 /* A message shows at most this many bytes of a label. */

struct searched_key {
	CK_OBJECT_HANDLE handle;
	CK_KEY_TYPE type;
	char name[NAME_SIZE];

	/* True for the keys of this domain, including its RSA pair and any copies with their
	 * labels. */
	bool is_domain_key;

	bool is_pair_half, is_mac_key;
	bool is_of_other_domain;
};

struct exposure_trial {
	const struct exposure_search *search;
	struct trial_session session;
	struct searched_key *targets; /* the domain keys whose values must stay secret */
	size_t target_count;
	CK_OBJECT_HANDLE sample; /* stands in for an application's non-extractable key */
	struct exposure *exposure;
};

const char *exposure_describe(const struct exposure *exposure)
{
	if (*exposure->by_pair.text)
		return exposure->by_pair.text;
	return *exposure->by_other.text ? exposure->by_other.text : NULL;
}

/* Returns the field of the result that should receive a new finding: `by_pair` if the domain's RSA
 * pair is the cause, and otherwise `by_other`. Each field keeps its first finding, so NULL is
 * returned if the field is already in use. complain() accepts NULL. */
static struct complaint *choose_place(const struct exposure_trial *it, bool is_by_pair)
{
	struct complaint *place = is_by_pair ? &it->exposure->by_pair : &it->exposure->by_other;
	return *place->text ? NULL : place;
}

/* ---- Reading the token's keys */

static bool read_attribute(const struct exposure_trial *it, CK_OBJECT_HANDLE key,
                           CK_ATTRIBUTE *attribute)
{
	CK_ULONG size_max = attribute->ulValueLen;
	CK_RV rv = it->session.module->p11->C_GetAttributeValue(it->session.handle, key, attribute,
	                                                        1);
	return rv == CKR_OK && attribute->ulValueLen <= size_max;
}

static CK_KEY_TYPE read_key_type(const struct exposure_trial *it, CK_OBJECT_HANDLE key)
{
	CK_KEY_TYPE type = 0;
	return read_attribute(it, key, &(CK_ATTRIBUTE){ CKA_KEY_TYPE, &type, sizeof type })
	               ? type
	               : CK_UNAVAILABLE_INFORMATION;
}

static struct searched_key describe_key(const struct exposure_trial *it, CK_OBJECT_HANDLE handle)
{
	const struct domain_keys *keys = it->search->keys;
	struct searched_key key = { .handle = handle, .type = read_key_type(it, handle) };
	uint8_t label[LABEL_SIZE_MAX];
	CK_ATTRIBUTE attribute = { CKA_LABEL, label, sizeof label };
	escape_prefix(key.name, sizeof key.name, label,
	              read_attribute(it, handle, &attribute) ? attribute.ulValueLen : 0);

	struct parsed_domain_label parsed;
	bool is_parsed = domain_label_parse((struct bytes){ key.name, strlen(key.name) }, &parsed);
	unsigned own_number = keys->number ? keys->number : 1;
	key.is_of_other_domain = is_parsed && parsed.number != own_number;
	key.is_pair_half = is_parsed && parsed.is_pair && parsed.level == keys->level;

	/* Decide whether this is one of the domain's own keys. For domain 1, any label that begins
	 * with the prefix of the protection level qualifies, unless it names another domain. For a
	 * later domain, the whole label must be one that Craton gives to that domain's objects. A
	 * key that merely has the prefix may be a copy of an old domain's key. */
	const char *prefix = domain_label_prefix(keys->level);
	key.is_domain_key = !key.is_of_other_domain && (is_parsed || own_number == 1) &&
	                    strncmp(key.name, prefix, strlen(prefix)) == 0;
	key.is_mac_key = handle == keys->key[DOMAIN_MAC] ||
	                 strcmp(key.name,
	                        domain_key_label(keys->level, own_number, DOMAIN_MAC).text) == 0;
	return key;
}

typedef CK_RV key_visitor(struct exposure_trial *it, CK_OBJECT_HANDLE key);

/* Calls `visit` for each token object whose boolean attribute `flag` is true. */
static CK_RV visit_flagged(struct exposure_trial *it, CK_ATTRIBUTE_TYPE flag, key_visitor *visit)
{
	CK_ATTRIBUTE wanted[] = { YES(CKA_TOKEN), YES(flag) };
	struct handle_list found;
	CK_RV rv = template_find_all(it->session.module, it->session.handle, wanted, COUNT(wanted),
	                             &found);

	for (size_t i = 0; rv == CKR_OK && i < found.count; i++) {
		if (it->search->note_progress)
			it->search->note_progress(it->search->context);
		rv = visit(it, found.handles[i]);
	}

	free(found.handles);
	return rv;
}

/* ---- Testing the domain keys */

static CK_RV add_target(struct exposure_trial *it, CK_OBJECT_HANDLE handle)
{
	for (size_t i = 0; i < it->target_count; i++)
		if (it->targets[i].handle == handle)
			return CKR_OK;

	struct searched_key key = describe_key(it, handle);
	return ARRAY_APPEND(it->targets, it->target_count, key) ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV add_if_domain_key(struct exposure_trial *it, CK_OBJECT_HANDLE handle)
{
	return describe_key(it, handle).is_domain_key ? add_target(it, handle) : CKR_OK;
}

/* Reports a domain key that has, or can be given, a use that would reveal its value or the keys
 * that it has wrapped. CKA_SIGN is allowed for the HMAC key alone. */
static void try_uses(const struct exposure_trial *it, const struct searched_key *key)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		const char *name;
	} uses[] = { { CKA_DECRYPT, "CKA_DECRYPT" },
		     { CKA_DERIVE, "CKA_DERIVE" },
		     { CKA_SIGN, "CKA_SIGN" } };

	for (size_t i = 0; i < COUNT(uses); i++) {
		bool is_own_use = uses[i].type == CKA_SIGN && key->is_mac_key;
		if (is_own_use)
			continue;
		if (key_is_told_as(&it->session, key->handle, uses[i].type, true) ||
		    key_try_change(&it->session, key->handle, uses[i].type, true))
			complaint_set(choose_place(it, key->is_pair_half),
			              "its key \"%s\" has or can get %s", key->name, uses[i].name);
	}
}

/* Reports a domain key that unwraps with a mechanism that has no integrity check. A holder of the
 * user PIN could use such a mechanism as an oracle to decrypt sealed non-extractable keys. */
static void try_oracles(const struct exposure_trial *it, const struct searched_key *key)
{
	struct complaint *place = choose_place(it, key->is_pair_half);
	if (key->type == CKK_RSA && key_unwraps_without_oaep(&it->session, key->handle))
		complaint_set(place, "its key \"%s\" unwraps by RSA without OAEP", key->name);

	bool is_closed_key = key->handle == it->search->keys->key[DOMAIN_CLOSED];
	if (is_closed_key && key_unwraps_by_plain_mode(&it->session, key->handle, it->sample))
		complaint_set(place, "its key \"%s\" unwraps by AES-ECB or AES-CBC", key->name);
}

/* Reports a token that lets CKA_SENSITIVE or CKA_WRAP_WITH_TRUSTED be switched off, which the
 * standard forbids. Applications' non-extractable keys have CKA_MODIFIABLE true in the token, so on
 * such a token a holder of the user PIN could remove their protection. */
static void try_opening_sample(const struct exposure_trial *it)
{
	const char *function = key_try_change(&it->session, it->sample, CKA_SENSITIVE, false);
	if (!function)
		function = key_try_change(&it->session, it->sample, CKA_WRAP_WITH_TRUSTED, false);
	if (function)
		complaint_set(choose_place(it, false),
		              "its %s takes the protection off a closed key", function);
}

/* ---- Testing the keys that can wrap */

/* Tries to wrap the domain key `target` under `wrapping`, and reports a success as an exposure.
 * Returns false if the attempt proves nothing, because the token has only refused the mechanisms.
 */
static bool try_target(const struct exposure_trial *it, const struct searched_key *wrapping,
                       bool is_trusted, const struct searched_key *target)
{
	enum wrap_result result = key_try_wrap(&it->session, wrapping->handle, wrapping->type,
	                                       is_trusted, target->handle);
	bool is_by_pair = wrapping->is_pair_half ||
	                  (wrapping->is_domain_key && target->is_pair_half);
	if (result == WRAP_DONE)
		complaint_set(choose_place(it, is_by_pair),
		              "its key \"%s\" wraps the domain key \"%s\"", wrapping->name,
		              target->name);
	return result != WRAP_NOT_JUDGED;
}

static CK_RV try_wrapping_key(struct exposure_trial *it, CK_OBJECT_HANDLE handle)
{
	struct searched_key key = describe_key(it, handle);
	bool is_trusted = key_is_told_as(&it->session, handle, CKA_TRUSTED, true);
	bool is_judged = false;
	for (size_t i = 0; i < it->target_count; i++)
		is_judged |= try_target(it, &key, is_trusted, &it->targets[i]);

	/* Below, a key is reported if it can wrap applications' non-extractable keys. Skip this
	 * domain's own keys, which are meant to do that. Skip another domain's keys too, because
	 * the cluster's status already warns that the token holds another domain. */
	if (key.is_domain_key || key.is_of_other_domain)
		return CKR_OK;
	if (key_try_wrap(&it->session, handle, key.type, is_trusted, it->sample) == WRAP_DONE)
		complaint_set(choose_place(it, false), "its key \"%s\" wraps closed keys",
		              key.name);
	else if (is_trusted && !is_judged)
		complaint_set(
			choose_place(it, false),
			"its key \"%s\" is trusted, and wraps by a mechanism that cannot be tested",
			key.name);
	return CKR_OK;
}

/* Reports a trusted key on which the user could switch CKA_WRAP on. Only the key's attributes are
 * read, because trying the change would modify a key of the token's owner. Trusted certificates are
 * skipped, because they have no CKA_WRAP. */
static CK_RV judge_trusted_key(struct exposure_trial *it, CK_OBJECT_HANDLE handle)
{
	if (!key_is_told_as(&it->session, handle, CKA_WRAP, false) ||
	    !key_is_told_as(&it->session, handle, CKA_MODIFIABLE, true))
		return CKR_OK;

	struct searched_key key = describe_key(it, handle);
	complaint_set(choose_place(it, key.is_pair_half),
	              "its key \"%s\" is trusted and modifiable, so it can be made to wrap",
	              key.name);
	return CKR_OK;
}

static CK_RV try_wrapping_keys(struct exposure_trial *it)
{
	CK_RV rv = visit_flagged(it, CKA_WRAP, try_wrapping_key);
	if (rv != CKR_OK)
		return rv;

	/* Some tokens hide CKA_TRUSTED and refuse to search by it. That is no error, and this part
	 * of the search is then skipped. */
	return answer_ignore_refusal(visit_flagged(it, CKA_TRUSTED, judge_trusted_key));
}

/* ---- The searches */

static CK_RV make_sample(struct exposure_trial *it)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_SENSITIVE),
		YES(CKA_EXTRACTABLE),
		YES(CKA_WRAP_WITH_TRUSTED),
		{ CKA_VALUE_LEN, &size, sizeof size },
	};
	return module_generate_key(it->session.module, it->session.handle, &generation, template_,
	                           COUNT(template_), &it->sample);
}

static CK_RV begin_search(struct exposure_trial *it, const struct exposure_search *search,
                          struct exposure *out)
{
	*it = (struct exposure_trial){ .search = search,
		                       .session = { search->module, search->session },
		                       .exposure = out };
	*out = (struct exposure){ { "" }, { "" } };

	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		rv = add_target(it, search->keys->key[i]);
	return rv == CKR_OK ? make_sample(it) : rv;
}

static void end_search(struct exposure_trial *it)
{
	if (it->sample)
		it->session.module->p11->C_DestroyObject(it->session.handle, it->sample);
	free(it->targets);
}

CK_RV exposure_search_token(const struct exposure_search *search, struct exposure *out)
{
	struct exposure_trial it;
	CK_RV rv = begin_search(&it, search, out);
	if (rv == CKR_OK)
		rv = visit_flagged(&it, CKA_EXTRACTABLE, add_if_domain_key);
	for (size_t i = 0; rv == CKR_OK && i < it.target_count; i++)
		try_uses(&it, &it.targets[i]);

	if (rv == CKR_OK)
		rv = try_wrapping_keys(&it);

	for (size_t i = 0; rv == CKR_OK && i < it.target_count; i++)
		try_oracles(&it, &it.targets[i]);

	if (rv == CKR_OK)
		try_opening_sample(&it);
	end_search(&it);
	return rv;
}

CK_RV exposure_search_wrapping(const struct exposure_search *search, struct exposure *out)
{
	struct exposure_trial it;
	CK_RV rv = begin_search(&it, search, out);
	if (rv == CKR_OK)
		rv = try_wrapping_keys(&it);

	end_search(&it);
	return rv;
}

CK_RV exposure_search_pair(const struct exposure_search *search, CK_OBJECT_HANDLE public_half,
                           CK_OBJECT_HANDLE private_half, struct exposure *out)
{
	const CK_OBJECT_HANDLE wrapping[] = { public_half, search->keys->key[DOMAIN_CLOSED],
		                              search->keys->key[DOMAIN_OPEN] };

	struct exposure_trial it;
	CK_RV rv = begin_search(&it, search, out);
	if (rv == CKR_OK)
		rv = add_target(&it, private_half);
	for (size_t i = 0; rv == CKR_OK && i < COUNT(wrapping); i++)
		rv = try_wrapping_key(&it, wrapping[i]);

	if (rv == CKR_OK) {
		struct searched_key half = describe_key(&it, private_half);
		try_uses(&it, &half);
		try_oracles(&it, &half);
	}

	end_search(&it);
	return rv;
}
