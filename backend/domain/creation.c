/* How domain keys come to be in the first token of a cluster: the SO makes them as public session objects, and the user keeps copies as private token objects. At
 * level user the user makes the latter at once. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include <string.h>

enum err ceremony_generate_keys(struct ceremony *ceremony, struct domain_keys *made, struct complaint *complaint)
{
	static const struct domain_key_origin generated = { .how = DOMAIN_KEY_GENERATED };
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		rv = domain_key_make(&ceremony->module, ceremony->session, (enum domain_key)i, &generated, made);
	return rv == CKR_OK ? ERR_OK : module_complain_unfit(&ceremony->module, complaint, "it can't make the domain keys", rv);
}

/* None is left after a failure. */
static enum err make_keys(struct ceremony *ceremony, struct domain_keys *made, struct complaint *complaint)
{
	enum err err = ceremony_be_maker(ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_generate_keys(ceremony, made, complaint);
	if (err == ERR_OK)
		err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		return domain_keys_keep(&ceremony->module, ceremony->session, made, complaint);
	domain_keys_destroy(&ceremony->module, ceremony->session, made);
	return err;
}

/* ---- which level a token can reach */

enum err ceremony_try_keys(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_keys made = { .level = ceremony->level, .is_trial = true };
	enum err err = make_keys(ceremony, &made, complaint);
	domain_keys_destroy(&ceremony->module, ceremony->session, &made);
	return err;
}

/* A token that fails altogether fails at level user, too, and so gets no advice. */
static enum err advise_level(struct ceremony *ceremony, enum err err, struct complaint *complaint)
{
	struct complaint why = *complaint, unheeded;
	if (ceremony->level != DOMAIN_TRUSTED || ceremony->is_pin_refused)
		return err;
	ceremony->level = DOMAIN_USER;
	bool is_able = ceremony_try_keys(ceremony, &unheeded) == ERR_OK;
	ceremony->level = DOMAIN_TRUSTED;
	return !is_able ? err : complain(complaint, ERR_CONFIG, "%s. It can hold the domain keys at level user, where a holder of its user PIN can read the keys of "
	                                 "applications: to accept that, repeat the command with --level user", why.text);
}

enum err ceremony_try_level(struct ceremony *ceremony, struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = ceremony_try_keys(ceremony, &why);
	if (err == ERR_OK)
		return ERR_OK;
	err = advise_level(ceremony, err, &why);
	return complain(complaint, err, "%s", why.text);
}

/* ---- */

static enum err create_in(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_keys made = { .level = ceremony->level };
	enum err err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_expect_no_domain(ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = make_keys(ceremony, &made, complaint);
	return err == ERR_OK ? ERR_OK : advise_level(ceremony, err, complaint);
}

enum err domain_create(const struct token_config *config, const struct secret *so_pin, struct complaint *complaint)
{
	struct ceremony ceremony;
	struct complaint why = { "" };
	enum err err = ceremony_begin(config, so_pin, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = create_in(&ceremony, &why);
	ceremony_end(&ceremony);
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "%s", why.text);
}

/* As the user. `ceremony` goes on at the level of the keys that it finds. */
static enum err find_pair(struct ceremony *ceremony, struct domain_keys *keys, struct domain_pair *pair, struct complaint *complaint)
{
	enum err err = domain_keys_find(&ceremony->module, ceremony->session, keys, complaint);
	if (err != ERR_OK)
		return err;
	ceremony->level = keys->level;
	CK_RV rv = domain_pair_find(&ceremony->module, ceremony->session, keys->level, pair);
	return rv == CKR_OK ? ERR_OK : module_complain(&ceremony->module, complaint, "its objects can't be listed", rv);
}

enum err domain_add_pair(const struct token_config *config, const struct secret *so_pin, struct complaint *complaint)
{
	struct ceremony ceremony;
	struct domain_keys keys;
	struct domain_pair pair;
	enum err err = ceremony_begin(config, so_pin, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = ceremony_be_user(&ceremony, complaint);
	if (err == ERR_OK)
		err = find_pair(&ceremony, &keys, &pair, complaint);
	if (err == ERR_OK && !pair.private_half)
		err = domain_pair_create(&ceremony, complaint);
	ceremony_end(&ceremony);
	return err;
}

/* ---- Domain keys that the operator made with the tool of the token's maker: Craton only looks at them. */

/* The keys are told by their labels, so those of another level would hide them, or be hidden. */
static enum err expect_no_others(const struct ceremony *ceremony, struct complaint *complaint)
{
	static const enum domain_level others[] = { DOMAIN_TRUSTED, DOMAIN_USER };
	struct domain_keys keys;
	enum err err = ERR_NOT_FOUND;
	for (size_t i = 0; err == ERR_NOT_FOUND && i < sizeof others / sizeof *others; i++)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, others[i], &keys, complaint);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	return err != ERR_OK ? err : complain(complaint, ERR_BUSY, "the token is in a domain already, at level %s; to adopt keys in its place, remove its objects labelled \"%s\" first",
	                                      domain_level_name(keys.level), domain_key_labels(keys.level));
}

static enum err adopt_in(struct ceremony *ceremony, struct complaint *lack, struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint why = { "" };
	enum err err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = expect_no_others(ceremony, complaint);
	if (err == ERR_OK)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, DOMAIN_ADOPTED, &keys, complaint);
	if (err != ERR_OK)
		return err;
	err = domain_keys_judge(&ceremony->module, ceremony->session, &keys, true, lack, &why);
	return err != ERR_CONFIG ? (err == ERR_OK ? ERR_OK : complain(complaint, err, "%s", why.text))
	                         : complain(complaint, err, "%s. Create the key again as described under \"Adopting keys\" in security.md", why.text);
}

enum err domain_adopt(const struct token_config *config, struct complaint *lack, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin(config, NULL, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = adopt_in(&ceremony, lack, complaint);
	ceremony_end(&ceremony);
	return err;
}

/* ---- the remains of a creation or enrolment */

#define OBJECTS_MAX 8 /* with one label; a pair has two, and a trial may leave a second of each */

static CK_RV destroy_labelled(const struct ceremony *ceremony, const char *label)
{
	CK_FUNCTION_LIST *p11 = ceremony->module.p11;
	CK_ATTRIBUTE wanted = { CKA_LABEL, (char *)(uintptr_t)label, strlen(label) };
	CK_OBJECT_HANDLE found[OBJECTS_MAX] = { 0 };
	CK_ULONG count = 0;
	CK_RV rv = p11->C_FindObjectsInit(ceremony->session, &wanted, 1);
	if (rv != CKR_OK)
		return rv;
	rv = p11->C_FindObjects(ceremony->session, found, OBJECTS_MAX, &count);
	p11->C_FindObjectsFinal(ceremony->session);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++)
		rv = p11->C_DestroyObject(ceremony->session, found[i]);
	return rv;
}

static CK_RV destroy_level(const struct ceremony *ceremony, enum domain_level level)
{
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < DOMAIN_KEY_COUNT; i++)
		rv = destroy_labelled(ceremony, domain_key_label(level, (enum domain_key)i));
	return rv == CKR_OK ? destroy_labelled(ceremony, domain_pair_label(level)) : rv;
}

/* A token that fails to answer keeps its keys. */
static enum err discard_keys(const struct ceremony *ceremony, bool needs_pair, struct complaint *complaint)
{
	struct domain_keys keys;
	struct domain_pair pair = { 0 };
	enum domain_level level;
	bool has_half = false;
	enum err err = domain_keys_find(&ceremony->module, ceremony->session, &keys, complaint);
	if (err != ERR_OK && err != ERR_CONFIG && err != ERR_NOT_FOUND)
		return err;
	CK_RV rv = domain_pair_look(&ceremony->module, ceremony->session, &level, &has_half);
	if (rv == CKR_OK && err == ERR_OK)
		rv = domain_pair_find(&ceremony->module, ceremony->session, keys.level, &pair);
	if (rv == CKR_OK && err == ERR_OK && (pair.private_half || (!has_half && !needs_pair)))
		return ERR_OK;
	if (rv == CKR_OK)
		rv = destroy_level(ceremony, DOMAIN_TRUSTED);
	if (rv == CKR_OK)
		rv = destroy_level(ceremony, DOMAIN_USER);
	return rv == CKR_OK ? ERR_OK : module_complain(&ceremony->module, complaint, "incomplete domain keys cannot be removed", rv);
}

enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin(config, NULL, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = ceremony_be_user(&ceremony, complaint);
	if (err == ERR_OK)
		err = discard_keys(&ceremony, needs_pair, complaint);
	ceremony_end(&ceremony);
	return err;
}
