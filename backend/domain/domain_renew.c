/* Updates a token that an older release has set up. It adds the domain's RSA pair if that is
 * missing, and replaces a pair with which the domain keys could be extracted.
 *
 * The pair's objects cannot be modified. So a repair wraps the private key under a temporary key
 * that cannot leave the token, and unwraps it with stricter attributes. It stores and tests the new
 * objects, and only then destroys the old ones.
 *
 * In between, the token has several copies of each key, with the same label and value. Every
 * release uses the first copy that it finds, so a kill at any point loses nothing. */
#include "backend/domain/domain.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/template.h"
#include <stdlib.h>

#define MODULUS_SIZE_MAX 1024

/* Lists all token objects of this `class`, CKO_PUBLIC_KEY or CKO_PRIVATE_KEY, that have the label
 * of the domain's RSA pair. */
static CK_RV find_halves(const struct ceremony *ceremony, CK_OBJECT_CLASS class,
                         struct handle_list *out)
{
	struct domain_label label = domain_pair_label(ceremony->level, ceremony->number);
	CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
		                  YES(CKA_TOKEN),
		                  LABELLED(label.text) };
	return template_find_all(&ceremony->module, ceremony->session, wanted, COUNT(wanted), out);
}

static CK_RV destroy_all(const struct ceremony *ceremony, const struct handle_list *objects)
{
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < objects->count; i++)
		rv = ceremony->module.p11->C_DestroyObject(ceremony->session, objects->handles[i]);
	return rv;
}

static enum err check_removal(const struct ceremony *ceremony, CK_RV rv,
                              struct complaint *complaint)
{
	return rv == CKR_OK
	               ? ERR_OK
	               : module_complain(
				 &ceremony->module, complaint,
				 "the old objects of the domain's RSA pair can't be removed", rv);
}

/* Stores the new pair `made`, and destroys the older objects with the pair's label, including any
 * copies. The old objects are listed before the new ones are stored, so that two concurrent
 * commands cannot destroy each other's new keys. */
static enum err replace_halves(struct ceremony *ceremony, struct domain_pair *made,
                               struct complaint *complaint)
{
	struct handle_list public_halves = { .count = 0 }, private_halves = { .count = 0 };
	CK_RV rv = find_halves(ceremony, CKO_PUBLIC_KEY, &public_halves);
	if (rv == CKR_OK)
		rv = find_halves(ceremony, CKO_PRIVATE_KEY, &private_halves);

	enum err err = check_removal(ceremony, rv, complaint);
	if (err == ERR_OK)
		err = domain_pair_keep(ceremony, made, complaint);
	if (err == ERR_OK)
		err = check_removal(ceremony, destroy_all(ceremony, &public_halves), complaint);
	if (err == ERR_OK)
		err = check_removal(ceremony, destroy_all(ceremony, &private_halves), complaint);

	free(public_halves.handles);
	free(private_halves.handles);
	return err;
}

static CK_RV compare_moduli(const struct ceremony *ceremony, CK_OBJECT_HANDLE first,
                            CK_OBJECT_HANDLE second, bool *are_equal)
{
	CK_BYTE numbers[2][MODULUS_SIZE_MAX];
	CK_ATTRIBUTE a = { CKA_MODULUS, numbers[0], MODULUS_SIZE_MAX },
		     b = { CKA_MODULUS, numbers[1], MODULUS_SIZE_MAX };

	CK_RV rv = ceremony->module.p11->C_GetAttributeValue(ceremony->session, first, &a, 1);
	if (rv == CKR_OK)
		rv = ceremony->module.p11->C_GetAttributeValue(ceremony->session, second, &b, 1);

	*are_equal = rv == CKR_OK && a.ulValueLen == b.ulValueLen &&
	             a.ulValueLen <= MODULUS_SIZE_MAX &&
	             memcmp(numbers[0], numbers[1], a.ulValueLen) == 0;
	return rv;
}

/* Counts the private keys with the pair's label. Returns ERR_CONFIG if their moduli differ, because
 * a repair keeps the value of only one and destroys the others. */
static enum err count_private_halves(const struct ceremony *ceremony, size_t *count,
                                     struct complaint *complaint)
{
	struct handle_list halves;
	bool are_equal = true;
	CK_RV rv = find_halves(ceremony, CKO_PRIVATE_KEY, &halves);
	for (size_t i = 1; rv == CKR_OK && are_equal && i < halves.count; i++)
		rv = compare_moduli(ceremony, halves.handles[0], halves.handles[i], &are_equal);
	*count = halves.count;
	free(halves.handles);

	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "the domain's RSA pair can't be read", rv);
	if (!are_equal)
		return complain(complaint, ERR_CONFIG,
		                "the token holds different private keys labelled \"%s\", so "
		                "nothing was changed. Compare their public keys with that in "
		                "another token of the domain, remove those that differ, and repeat "
		                "the command",
		                domain_pair_label(ceremony->level, ceremony->number).text);
	return ERR_OK;
}

static enum err require_so_pin(const struct ceremony *ceremony, struct complaint *complaint)
{
	if (ceremony->level != DOMAIN_TRUSTED || ceremony->so_pin)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "the token holds the domain keys at level trusted, so this needs its SO "
	                "PIN: repeat the command without --level");
}

static enum err repair_pair(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_pair made = { 0 };
	enum err err = require_so_pin(ceremony, complaint);
	if (err == ERR_OK)
		err = domain_pair_remake(ceremony, &made, complaint);
	return err == ERR_OK ? replace_halves(ceremony, &made, complaint) : err;
}

/* Generates the RSA pair in a token that lacks the pair's private key. A killed process may have
 * stored only the public key. That key would not match the new private key, so it is destroyed
 * first. */
static enum err add_pair(struct ceremony *ceremony, struct complaint *complaint)
{
	enum err err = require_so_pin(ceremony, complaint);
	if (err == ERR_OK)
		err = check_removal(
			ceremony,
			ceremony_destroy_labelled(
				ceremony,
				domain_pair_label(ceremony->level, ceremony->number).text),
			complaint);
	return err == ERR_OK ? domain_pair_create(ceremony, complaint) : err;
}

enum err ceremony_complete_pair(struct ceremony *ceremony, struct complaint *complaint)
{
	size_t private_halves = 0;
	enum err err = count_private_halves(ceremony, &private_halves, complaint);
	if (err != ERR_OK || private_halves)
		return err;
	return add_pair(ceremony, complaint);
}

/* Sets `*out` to say whether the RSA pair of the ceremony's preferred domain must be added,
 * repaired or left unchanged. It does not change the pair. */
static enum err decide_change(struct ceremony *ceremony, enum pair_change *out,
                              struct complaint *complaint)
{
	struct domain_keys keys;
	enum err err = ceremony_find_keys(ceremony, &keys, complaint);
	if (err != ERR_OK)
		return err;

	ceremony->level = keys.level;
	ceremony->number = keys.number;

	size_t private_halves = 0;
	err = count_private_halves(ceremony, &private_halves, complaint);
	*out = private_halves ? PAIR_UNCHANGED : PAIR_ADDED;
	if (err != ERR_OK || !private_halves || keys.level != DOMAIN_TRUSTED)
		return err;

	const struct exposure_search search = { .module = &ceremony->module,
		                                .session = ceremony->session,
		                                .keys = &keys };
	struct exposure exposure;
	struct domain_pair pair;

	CK_RV rv = exposure_search_token(&search, &exposure);
	if (rv == CKR_OK)
		rv = domain_pair_find(&ceremony->module, ceremony->session, keys.level, keys.number,
		                      &pair);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its keys can't be tested",
		                       rv);

	/* A repair is also needed if the public key was removed by hand, because the repair creates
	 * it again from the private key's modulus. */
	if (*exposure.by_pair.text || !pair.public_half)
		*out = PAIR_REPAIRED;
	return ERR_OK;
}

/* In a token with several domains, repairs the RSA pair of each, because the pair of one domain can
 * expose the keys of another. A missing pair is not added here; domain_renew adds one only to the
 * preferred domain. */
static enum err repair_all_pairs(struct ceremony *ceremony, bool *has_repaired,
                                 struct complaint *complaint)
{
	const uint8_t *preferred = ceremony->preferred_domain;
	struct domain_list list;
	enum err err = ceremony_list_domains(ceremony, &list, complaint);

	for (size_t i = 0; err == ERR_OK && list.count > 1 && i < list.count; i++) {
		enum pair_change change = PAIR_UNCHANGED;
		ceremony->preferred_domain = list.entries[i].id;
		if (list.entries[i].is_complete)
			err = decide_change(ceremony, &change, complaint);

		if (err == ERR_OK && change == PAIR_REPAIRED) {
			err = repair_pair(ceremony, complaint);
			*has_repaired = true;
		}
	}

	ceremony->preferred_domain = preferred;
	return err;
}

enum err domain_renew(const struct token_config *config, const struct secret *so_pin,
                      enum pair_change *out, struct complaint *complaint)
{
	struct ceremony ceremony;
	bool has_repaired = false;
	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK)
		err = repair_all_pairs(&ceremony, &has_repaired, complaint);
	if (err == ERR_OK)
		err = decide_change(&ceremony, out, complaint);

	if (err == ERR_OK && *out == PAIR_ADDED)
		err = add_pair(&ceremony, complaint);
	else if (err == ERR_OK && *out == PAIR_REPAIRED)
		err = repair_pair(&ceremony, complaint);
	else if (has_repaired)
		*out = PAIR_REPAIRED;

	ceremony_end(&ceremony);
	return err;
}
