/* Checks the keys that are to replace adopted domain keys. At protection level adopted, the
 * operator creates the new keys with the vendor's tool. They must differ from all older keys in the
 * token, and be no weaker than the present ones. */
#include "backend/domain/key_trials.h"
#include "backend/domain/successor.h"
#include "backend/domain/template.h"

struct key_comparison {
	struct trial_session session;
	struct domain_keys *old, *next;
	struct complaint *complaint;
};

static enum err refuse_key(const struct key_comparison *it, enum domain_key which,
                           const char *fault, const char *detail)
{
	return complain(it->complaint, ERR_CONFIG,
	                "the new key \"%s\" %s%s. Create it again as described under \"Adopting "
	                "keys\" in protection.md",
	                domain_key_label(DOMAIN_ADOPTED, it->next->number, which).text, fault,
	                detail);
}

/* ---- Equal values */

/* Returns true if both `keys` wrap `sample` to the same bytes. AES key wrap is deterministic, so
 * this shows that the two keys have the same value. */
static bool wraps_alike(const struct trial_session *session, const CK_OBJECT_HANDLE keys[2],
                        CK_OBJECT_HANDLE sample)
{
	CK_MECHANISM mechanism = { session->module->traits.key_wrap, NULL, 0 };
	CK_BYTE wrapped[2][256];
	CK_ULONG sizes[2] = { sizeof *wrapped, sizeof *wrapped };

	for (size_t i = 0; i < 2; i++)
		if (session->module->p11->C_WrapKey(session->handle, &mechanism, keys[i], sample,
		                                    wrapped[i], &sizes[i]) != CKR_OK)
			return false;
	return sizes[0] == sizes[1] && memcmp(wrapped[0], wrapped[1], sizes[0]) == 0;
}

/* Returns true if two wrapping keys have the same value, which shows when they wrap a sample key to
 * the same bytes. Their CKA_WRAP_TEMPLATE may demand or forbid CKA_SENSITIVE and
 * CKA_WRAP_WITH_TRUSTED in the sample. So three samples are tried: with neither flag, with the
 * first, and with both. */
static bool compare_values(const struct trial_session *session, CK_OBJECT_HANDLE first,
                           CK_OBJECT_HANDLE second)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	CK_ATTRIBUTE template_[] = { { CKA_VALUE_LEN, &size, sizeof size },
		                     NO(CKA_TOKEN),
		                     YES(CKA_PRIVATE),
		                     YES(CKA_EXTRACTABLE),
		                     YES(CKA_SENSITIVE),
		                     YES(CKA_WRAP_WITH_TRUSTED) };
	bool are_equal = false;

	for (CK_ULONG count = COUNT(template_) - 2; count <= COUNT(template_); count++) {
		CK_OBJECT_HANDLE sample;
		if (module_generate_key(session->module, session->handle, &generation, template_,
		                        count, &sample) != CKR_OK)
			continue;

		are_equal |= wraps_alike(session, (CK_OBJECT_HANDLE[]){ first, second }, sample);
		session->module->p11->C_DestroyObject(session->handle, sample);
	}
	return are_equal;
}

/* Refuses the new wrapping keys if one of them equals a wrapping key in `other`. `other` may be the
 * new set itself, whose two wrapping keys must differ too. */
static enum err refuse_equal_keys(const struct key_comparison *it, const struct domain_keys *other)
{
	for (enum domain_key i = DOMAIN_CLOSED; i <= DOMAIN_OPEN; i++)
		for (enum domain_key j = DOMAIN_CLOSED; j <= DOMAIN_OPEN; j++) {
			bool is_itself = other->number == it->next->number && i == j;
			if (!is_itself &&
			    compare_values(&it->session, it->next->key[i], other->key[j]))
				return refuse_key(
					it, i, "has the same value as ",
					domain_key_label(other->level, other->number, j).text);
		}
	return ERR_OK;
}

static enum err refuse_known_values(const struct key_comparison *it,
                                    const struct ceremony *ceremony, const struct domain_list *list)
{
	const struct domain_entry *next = domain_list_find_number(list, it->next->number);
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < list->count; i++) {
		const struct domain_entry *entry = &list->entries[i];
		if (next && entry != next && memcmp(entry->id, next->id, DOMAIN_ID_SIZE) == 0)
			return refuse_key(
				it, DOMAIN_MAC, "has the same value as ",
				domain_key_label(entry->level, entry->number, DOMAIN_MAC).text);
		if (!entry->is_complete)
			continue;

		struct domain_keys other;
		err = ceremony_find_entry(ceremony, entry, &other, it->complaint);
		if (err == ERR_OK)
			err = refuse_equal_keys(it, &other);
	}
	return err;
}

/* ---- Weaker protection */

/* Returns the CKA_VALUE_LEN of `key`, or 0 if the token does not report it. */
static CK_ULONG read_length(const struct trial_session *session, CK_OBJECT_HANDLE key)
{
	CK_ULONG length = 0;
	CK_ATTRIBUTE attribute = { CKA_VALUE_LEN, &length, sizeof length };
	if (session->module->p11->C_GetAttributeValue(session->handle, key, &attribute, 1) !=
	    CKR_OK)
		return 0;
	return length;
}

static enum err refuse_weaker_key(const struct key_comparison *it, enum domain_key which)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		const char *name;
		bool safe_value;
	} flags[] = {
		{ CKA_PRIVATE, "CKA_PRIVATE", true },
		{ CKA_SENSITIVE, "CKA_SENSITIVE", true },
		{ CKA_EXTRACTABLE, "CKA_EXTRACTABLE", false },
		{ CKA_WRAP_WITH_TRUSTED, "CKA_WRAP_WITH_TRUSTED", true },
		{ CKA_MODIFIABLE, "CKA_MODIFIABLE", false },
		{ CKA_ENCRYPT, "CKA_ENCRYPT", false },
		{ CKA_DECRYPT, "CKA_DECRYPT", false },
		{ CKA_DERIVE, "CKA_DERIVE", false },
	};
	CK_OBJECT_HANDLE old = it->old->key[which], next = it->next->key[which];
	bool stays = key_is_told_as(&it->session, next, CKA_EXTRACTABLE, false);

	for (size_t i = 0; i < COUNT(flags); i++) {
		/* A key that is not extractable cannot be wrapped at all, so it needs no
		 * CKA_WRAP_WITH_TRUSTED. */
		if (stays && flags[i].type == CKA_WRAP_WITH_TRUSTED)
			continue;
		if (key_is_told_as(&it->session, old, flags[i].type, flags[i].safe_value) &&
		    key_is_told_as(&it->session, next, flags[i].type, !flags[i].safe_value))
			return refuse_key(it, which, "is weaker than the old one in ",
			                  flags[i].name);
	}

	CK_ULONG length = read_length(&it->session, next);
	if (length && length < 32)
		return refuse_key(it, which, "has fewer than 256 bits", "");

	if (it->old->is_trusted && key_try_wrap(&it->session, it->old->key[DOMAIN_CLOSED], CKK_AES,
	                                        true, next) == WRAP_DONE)
		return refuse_key(
			it, which,
			"must not be extractable, because the old closed key can export it", "");
	return ERR_OK;
}

static enum err judge_keys(const struct key_comparison *it, struct domain_keys *keys, bool is_new,
                           struct complaint *lack)
{
	return domain_keys_judge(it->session.module, it->session.handle, keys, is_new, lack,
	                         it->complaint);
}

/* Returns ERR_CONFIG if the old key DOMAIN_CLOSED has CKA_TRUSTED, and the new keys are protected
 * less well. The new key must have that flag too. If the old keys pass the tests of protection
 * level trusted, so must the new ones. Each set of keys is tested without the token's other keys,
 * so that it is not blamed for the faults of the other set. */
static enum err refuse_lost_trust(const struct key_comparison *it)
{
	if (!it->old->is_trusted)
		return ERR_OK;
	if (!it->next->is_trusted)
		return refuse_key(it, DOMAIN_CLOSED, "is weaker than the old one in ",
		                  "CKA_TRUSTED");

	struct domain_keys old = *it->old, next = *it->next;
	struct complaint old_lack, lack;
	old.level = next.level = DOMAIN_TRUSTED;
	enum err err = judge_keys(it, &old, false, &old_lack);
	if (err == ERR_OK)
		err = judge_keys(it, &next, false, &lack);
	if (err != ERR_OK)
		return err;

	/* These two faults reveal keys directly. So they are refused in the new keys even if the
	 * old keys fail some other test. */
	if (next.unwraps_readable && !old.unwraps_readable)
		return refuse_key(it, DOMAIN_CLOSED, "unwraps keys that can be read",
		                  ", unlike the old one");
	if (next.wraps_domain_key && !old.wraps_domain_key)
		return refuse_key(it, DOMAIN_CLOSED, "wraps a domain key", ", unlike the old one");
	if (*old_lack.text || !*lack.text)
		return ERR_OK;

	/* The tests above ran as if the keys had protection level trusted, so the message in `lack`
	 * uses that level's labels. Run them again with the keys' real level, to get a message with
	 * the real labels. */
	(void)judge_keys(it, it->next, true, &lack); /* only the text is needed */
	return complain(it->complaint, ERR_CONFIG,
	                "the token protects the new keys less than the old ones: %s. Create them "
	                "again as described under \"Adopting keys\" in protection.md",
	                lack.text);
}

enum err successor_check_adopted(const struct ceremony *ceremony, const struct domain_list *list,
                                 struct domain_keys *old, struct complaint *complaint)
{
	struct domain_keys next;
	struct complaint lack;
	const struct key_comparison it = {
		{ &ceremony->module, ceremony->session }, old, &next, complaint
	};
	unsigned number = ceremony->number;

	enum err err = domain_keys_find_at(&ceremony->module, ceremony->session, DOMAIN_ADOPTED,
	                                   number, &next, complaint);
	if (err == ERR_NOT_FOUND)
		return complain(
			complaint, ERR_CONFIG,
			"the token's domain keys are adopted, so you must create the new ones "
			"with the maker's tool: \"%s\", \"%s\" and \"%s\". See \"Adopting keys\" "
			"in protection.md, and repeat the command",
			domain_key_label(DOMAIN_ADOPTED, number, DOMAIN_CLOSED).text,
			domain_key_label(DOMAIN_ADOPTED, number, DOMAIN_OPEN).text,
			domain_key_label(DOMAIN_ADOPTED, number, DOMAIN_MAC).text);

	if (err == ERR_OK)
		err = judge_keys(&it, old, false, &lack);
	if (err == ERR_OK)
		err = judge_keys(&it, &next, false, &lack);
	if (err == ERR_OK)
		err = refuse_known_values(&it, ceremony, list);
	for (enum domain_key key = 0; err == ERR_OK && key < DOMAIN_KEY_COUNT; key++)
		err = refuse_weaker_key(&it, key);
	if (err == ERR_OK)
		err = refuse_lost_trust(&it);
	return err;
}
