/* Creates the domain keys in the first token of a cluster. At protection level trusted, the SO
 * generates them as public session objects, and the user stores copies as private token objects. At
 * level user, the user generates the token objects directly. This file also accepts keys that the
 * operator has created with the vendor's tool (level adopted), and removes incomplete keys. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/own_objects.h"
#include "backend/domain/successor.h"

enum err ceremony_make_keys(struct ceremony *ceremony, struct domain_keys *made,
                            struct complaint *complaint)
{
	enum err err = ceremony_be_maker(ceremony, complaint);
	if (err == ERR_OK)
		err = domain_keys_generate(&ceremony->module, ceremony->session, made, complaint);
	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		return domain_keys_keep(&ceremony->module, ceremony->session, made, complaint);

	domain_keys_destroy(&ceremony->module, ceremony->session, made);
	return err;
}

/* ---- Testing which protection level a token supports */

enum err ceremony_try_keys(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_keys made = { .level = ceremony->level,
		                    .number = ceremony->number,
		                    .is_trial = true };
	enum err err = ceremony_make_keys(ceremony, &made, complaint);
	domain_keys_destroy(&ceremony->module, ceremony->session, &made);
	return err;
}

/* Returns true if temporary domain keys work at protection level user, after level trusted has
 * failed. The caller then advises the operator to lower the level. Returns false without a test if
 * another level has failed, or if a PIN was refused. A token that is simply broken fails at level
 * user too, so it causes no such advice. */
static bool try_user_level(struct ceremony *ceremony)
{
	struct complaint unheeded;
	if (ceremony->level != DOMAIN_TRUSTED || ceremony->is_pin_refused)
		return false;

	ceremony->level = DOMAIN_USER;
	bool is_able = ceremony_try_keys(ceremony, &unheeded) == ERR_OK;
	ceremony->level = DOMAIN_TRUSTED;
	return is_able;
}

/* Creates the domain keys. If that fails but protection level user would work, the error message
 * suggests that level. */
static enum err make_keys_or_advise(struct ceremony *ceremony, struct domain_keys *made,
                                    struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = ceremony_make_keys(ceremony, made, &why);
	if (err == ERR_OK)
		return ERR_OK;

	if (!try_user_level(ceremony))
		return complain(complaint, err, "%s", why.text);
	return complain(complaint, ERR_CONFIG,
	                "%s. It can hold the domain keys at level user, where a holder of its user "
	                "PIN can read the keys of "
	                "applications: to accept that, repeat the command with --level user",
	                why.text);
}

enum err ceremony_try_level(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_keys made = { .level = ceremony->level,
		                    .number = ceremony->number,
		                    .is_trial = true };
	enum err err = make_keys_or_advise(ceremony, &made, complaint);
	domain_keys_destroy(&ceremony->module, ceremony->session, &made);
	return err;
}

/* ---- Creating the domain keys and the RSA pair */

enum err domain_create(const struct token_config *config, const struct secret *so_pin,
                       struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_expect_no_domain(&ceremony, complaint);
	if (err == ERR_OK)
		err = make_keys_or_advise(
			&ceremony, &(struct domain_keys){ .level = ceremony.level }, complaint);
	ceremony_end(&ceremony);
	return err;
}

/* Finds the domain keys and their RSA pair, and sets the ceremony's protection level and domain
 * number to those of the keys. The user must be logged in. */
static enum err find_pair(struct ceremony *ceremony, struct domain_keys *keys,
                          struct domain_pair *pair, struct complaint *complaint)
{
	enum err err = ceremony_find_keys(ceremony, keys, complaint);
	if (err != ERR_OK)
		return err;

	ceremony->level = keys->level;
	ceremony->number = keys->number;

	CK_RV rv = domain_pair_find(&ceremony->module, ceremony->session, keys->level, keys->number,
	                            pair);
	return rv == CKR_OK ? ERR_OK
	                    : module_complain(&ceremony->module, complaint,
	                                      "its objects can't be listed", rv);
}

enum err domain_add_pair(const struct token_config *config, const struct secret *so_pin,
                         struct complaint *complaint)
{
	struct ceremony ceremony;
	struct domain_keys keys;
	struct domain_pair pair;

	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK)
		err = find_pair(&ceremony, &keys, &pair, complaint);
	if (err == ERR_OK && !pair.private_half)
		err = domain_pair_create(&ceremony, complaint);
	ceremony_end(&ceremony);
	return err;
}

/* ---- Adopting domain keys that the operator has created with the vendor's tool */

/* Returns ERR_BUSY if the token has domain keys with the ceremony's number at protection level
 * trusted or user. A search by label finds those levels first. Such keys would therefore hide the
 * keys that the operator has created with the vendor's tool (level adopted). */
static enum err expect_no_others(const struct ceremony *ceremony, struct complaint *complaint)
{
	static const enum domain_level others[] = { DOMAIN_TRUSTED, DOMAIN_USER };
	struct domain_keys keys;
	enum err err = ERR_NOT_FOUND;

	for (size_t i = 0; err == ERR_NOT_FOUND && i < sizeof others / sizeof *others; i++)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, others[i],
		                          ceremony->number, &keys, complaint);

	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	return err != ERR_OK
	               ? err
	               : complain(complaint, ERR_BUSY,
	                          "the token is in a domain already, at level %s; to adopt keys in "
	                          "its place, remove its objects labelled \"%s\" first",
	                          domain_level_name(keys.level),
	                          domain_key_labels(keys.level, keys.number).text);
}

/* Selects the token's domain with the highest number as the one to adopt, that is, as the one whose
 * keys the operator has created with the vendor's tool. If the token has an earlier complete domain
 * of such keys, successor_check verifies that the new keys may replace them. */
static enum err choose_adopted(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_list list;
	enum err err = ceremony_list_domains(ceremony, &list, complaint);
	if (err != ERR_OK || !list.count)
		return err;

	ceremony->level = DOMAIN_ADOPTED;
	ceremony->number = list.entries[list.count - 1].number;
	err = expect_no_others(ceremony, complaint);

	for (size_t i = list.count - 1; err == ERR_OK && i > 0; i--)
		if (list.entries[i - 1].is_complete && list.entries[i - 1].level == DOMAIN_ADOPTED)
			return successor_check(ceremony, &list, &list.entries[i - 1], complaint);
	return err;
}

static enum err adopt_in(struct ceremony *ceremony, struct complaint *lack,
                         struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint why = { "" };

	enum err err = choose_adopted(ceremony, complaint);
	if (err == ERR_OK)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, DOMAIN_ADOPTED,
		                          ceremony->number, &keys, complaint);
	if (err != ERR_OK)
		return err;

	err = domain_keys_judge(&ceremony->module, ceremony->session, &keys, true, lack, &why);
	return err != ERR_CONFIG
	               ? (err == ERR_OK ? ERR_OK : complain(complaint, err, "%s", why.text))
	               : complain(complaint, err,
	                          "%s. Create the key again as described under \"Adopting keys\" "
	                          "in protection.md",
	                          why.text);
}

enum err domain_adopt(const struct token_config *config, struct complaint *lack,
                      struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = adopt_in(&ceremony, lack, complaint);
	ceremony_end(&ceremony);
	return err;
}

/* ---- Removing the keys of a failed creation or enrolment */

/* Removes the keys of domain 1 if a failed creation or enrolment has left them incomplete. Nothing
 * is removed if the token's keys belong to a later domain. Nor is anything removed if the token
 * fails during a search, because the state of the keys is then unknown. */
static enum err discard_keys(const struct ceremony *ceremony, bool needs_pair,
                             struct complaint *complaint)
{
	struct domain_keys keys;
	struct domain_pair pair = { 0 };
	enum domain_level level;
	bool has_half = false;

	enum err err = ceremony_find_keys(ceremony, &keys, complaint);
	if (err != ERR_OK && err != ERR_CONFIG && err != ERR_NOT_FOUND)
		return err;
	if (err == ERR_OK && keys.number > 1)
		return ERR_OK;

	CK_RV rv = domain_pair_look(&ceremony->module, ceremony->session, &level, &has_half);
	if (rv == CKR_OK && err == ERR_OK)
		rv = domain_pair_find(&ceremony->module, ceremony->session, keys.level, 1, &pair);
	/* Keep the secret keys if they were all found, and the RSA pair is in order. It is in order
	 * if both of its keys exist, or if no pair is needed and neither of its keys exists. */
	if (rv == CKR_OK && err == ERR_OK && (pair.private_half || (!has_half && !needs_pair)))
		return ERR_OK;
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "incomplete domain keys cannot be removed", rv);

	err = own_objects_remove_domain(&ceremony->module, ceremony->session, DOMAIN_TRUSTED, 1,
	                                complaint);
	if (err != ERR_OK)
		return err;
	return own_objects_remove_domain(&ceremony->module, ceremony->session, DOMAIN_USER, 1,
	                                 complaint);
}

enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair,
                                   struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = discard_keys(&ceremony, needs_pair, complaint);
	ceremony_end(&ceremony);
	return err;
}

enum err domain_discard(const struct token_config *config, struct complaint *complaint)
{
	struct ceremony ceremony;
	struct domain_keys keys;

	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_find_keys(&ceremony, &keys, complaint);
	if (err == ERR_OK)
		err = own_objects_remove_domain(&ceremony.module, ceremony.session, keys.level,
		                                keys.number, complaint);
	ceremony_end(&ceremony);
	return err;
}
