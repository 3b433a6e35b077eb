#include "backend/domain/successor.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/own_objects.h"
#include "common/base/log/log.h"

/* Returns ERR_CONFIG if a key in the token can wrap the `old` domain keys or non-extractable keys.
 * The new domain keys will have the same attributes as the old ones, so they would be exposed in
 * the same way. */
static enum err refuse_exporting_keys(const struct ceremony *ceremony,
                                      const struct domain_keys *old, struct complaint *complaint)
{
	const struct exposure_search search = { .module = &ceremony->module,
		                                .session = ceremony->session,
		                                .keys = old };
	struct exposure exposure;
	CK_RV rv = exposure_search_wrapping(&search, &exposure);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its keys can't be tested",
		                       rv);
	if (!exposure_describe(&exposure))
		return ERR_OK;

	const char *repair = "See \"Exposed keys\" in protection.md";
	if (*exposure.by_pair.text)
		repair = "Repair it first: cratond -c FILE domain renew";
	return complain(
		complaint, ERR_CONFIG,
		"the token would not protect new domain keys from a holder of its user PIN: %s. %s",
		exposure_describe(&exposure), repair);
}

enum err successor_check(const struct ceremony *ceremony, const struct domain_list *list,
                         const struct domain_entry *present, struct complaint *complaint)
{
	bool is_listed = domain_list_find_number(list, ceremony->number);
	if (ceremony->number > DOMAIN_NUMBER_MAX || (list->count == DOMAIN_LIST_MAX && !is_listed))
		return complain(
			complaint, ERR_CONFIG,
			"a token holds at most %d domains, with numbers up to %d; remove one "
			"with `cratond -c FILE domain retire`",
			DOMAIN_LIST_MAX, DOMAIN_NUMBER_MAX);

	if (ceremony->level < present->level)
		return complain(complaint, ERR_CONFIG,
		                "the token holds its domain at level %s, and a new domain must not "
		                "have a lower level; repeat the command with --level trusted%s",
		                domain_level_name(present->level),
		                present->level == DOMAIN_ADOPTED
		                        ? ", or see \"Several domains\" in tokens.md"
		                        : "");

	struct domain_keys old;
	enum err err = ceremony_find_entry(ceremony, present, &old, complaint);
	if (err != ERR_OK)
		return err;

	if (ceremony->level == DOMAIN_ADOPTED)
		return successor_check_adopted(ceremony, list, &old, complaint);
	if (present->level == DOMAIN_TRUSTED)
		return refuse_exporting_keys(ceremony, &old, complaint);
	return ERR_OK;
}

static enum err remove_successor(const struct ceremony *ceremony, struct complaint *complaint)
{
	return own_objects_remove_domain(&ceremony->module, ceremony->session, ceremony->level,
	                                 ceremony->number, complaint);
}

enum err successor_begin(const struct ceremony *ceremony, struct complaint *complaint)
{
	static const struct domain_key_origin generated = { .how = DOMAIN_KEY_GENERATED };
	struct domain_label label = domain_unfinished_label(ceremony->number);
	struct domain_keys mark = { .level = DOMAIN_USER, .trial_label = label.text };

	enum err err = remove_successor(ceremony, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = domain_key_make(&ceremony->module, ceremony->session, DOMAIN_MAC, &generated,
	                           &mark);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint,
		                       "it can't store a further domain", rv);
	return ERR_OK;
}

enum err successor_end(struct ceremony *ceremony, enum err err, struct complaint *complaint)
{
	if (err == ERR_OK) {
		CK_RV rv = ceremony_destroy_labelled(
			ceremony, domain_unfinished_label(ceremony->number).text);
		if (rv == CKR_OK)
			return ERR_OK;
		err = module_complain(&ceremony->module, complaint,
		                      "it can't finish the new domain", rv);
	}

	struct complaint why = { "" };
	if (ceremony_be_user(ceremony, &why) != ERR_OK ||
	    remove_successor(ceremony, &why) != ERR_OK)
		log_warn("backend", "unfinished domain not removed reason=\"%s\"", why.text);
	return err;
}

bool successor_needs_pair(const struct ceremony *ceremony, const struct domain_entry *present)
{
	struct domain_pair pair;
	CK_RV rv = domain_pair_find(&ceremony->module, ceremony->session, present->level,
	                            present->number, &pair);
	return rv != CKR_OK || pair.private_half;
}

/* ---- Creating a successor */

struct successor_plan {
	bool is_complete; /* true if the token has the successor's secret keys already */
	bool needs_pair;
};

static enum err plan_creation(struct ceremony *ceremony, const uint8_t *present_id, unsigned number,
                              struct successor_plan *out, struct complaint *complaint)
{
	struct domain_list list;
	enum err err = ceremony_list_domains(ceremony, &list, complaint);
	if (err != ERR_OK)
		return err;

	const struct domain_entry *present = domain_list_find(&list, present_id);
	if (!present)
		return complain(complaint, ERR_NOT_FOUND,
		                "the token does not hold the domain that is to be replaced");

	/* Refuse a number that is not above the present domain's, or that a domain of another
	 * protection level uses. The level of an unfinished domain is not compared, because it may
	 * be wrong. Such a domain may have only the object that marks it as unfinished, and is then
	 * always listed at level user. */
	const struct domain_entry *found = domain_list_find_number(&list, number);
	bool is_foreign = found && !found->is_unfinished && found->level != present->level;
	if (number <= present->number || is_foreign)
		return complain(complaint, ERR_BUSY,
		                "the token cannot give the number %u to a new domain", number);

	ceremony->level = present->level;
	ceremony->number = number;
	out->is_complete = found && found->is_complete;
	out->needs_pair = successor_needs_pair(ceremony, present);
	return successor_check(ceremony, &list, present, complaint);
}

enum err domain_check_beside(const struct token_config *config, const uint8_t *present_id,
                             unsigned number, struct complaint *complaint)
{
	struct ceremony ceremony;
	struct successor_plan plan;
	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = plan_creation(&ceremony, present_id, number, &plan, complaint);

	ceremony_end(&ceremony);
	return err;
}

static enum err make_keys_and_pair(struct ceremony *ceremony, bool needs_pair,
                                   struct complaint *complaint)
{
	struct domain_keys made = { .level = ceremony->level, .number = ceremony->number };
	enum err err = ceremony_make_keys(ceremony, &made, complaint);
	if (err != ERR_OK)
		return err;

	if (needs_pair)
		return domain_pair_create(ceremony, complaint);

	struct complaint why = { "" };
	if (domain_pair_create(ceremony, &why) != ERR_OK)
		log_warn("backend", "domain RSA pair not created reason=\"%s\"", why.text);
	return ceremony_be_user(ceremony, complaint);
}

static enum err create_successor(struct ceremony *ceremony, const struct successor_plan *plan,
                                 struct complaint *complaint)
{
	if (ceremony->level == DOMAIN_ADOPTED)
		return plan->needs_pair ? ceremony_complete_pair(ceremony, complaint) : ERR_OK;
	if (plan->is_complete)
		return ERR_OK;

	enum err err = successor_begin(ceremony, complaint);
	if (err == ERR_OK)
		err = make_keys_and_pair(ceremony, plan->needs_pair, complaint);
	return successor_end(ceremony, err, complaint);
}

enum err domain_create_beside(const struct token_config *config, const struct secret *so_pin,
                              const uint8_t *present_id, unsigned number,
                              struct complaint *complaint)
{
	struct ceremony ceremony;
	struct successor_plan plan = { .is_complete = false };
	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK)
		err = plan_creation(&ceremony, present_id, number, &plan, complaint);
	if (err == ERR_OK)
		err = create_successor(&ceremony, &plan, complaint);

	ceremony_end(&ceremony);
	return err;
}
