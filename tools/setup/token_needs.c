/* The token's number for key wrap, and its protection level. They come from the trials of `cratond
 * domain check`, without the survey of its keys, which the node runs at its start. */
#include "common/base/terminal/prompt.h"
#include "backend/survey/disclosure_trial.h"
#include "common/base/revealing.h"
#include "tools/setup/setup_private.h"
#include <stdio.h>

#define TRIAL(id) (1u << REQUIREMENT_##id)
#define USER_LEVEL_RISK "a holder of its user PIN can read the keys of applications"

/* A token that has failed during the trial may pass the next one. */
static enum err check_finding(struct setup *setup, enum requirement_id id)
{
	const struct finding *finding = &setup->report.findings[id];
	const struct requirement *requirement = requirement_get(id);
	if (finding_is_met(finding->result))
		return ERR_OK;
	if (finding->result == FINDING_UNKNOWN)
		return complain(&setup->complaint,
		                finding->err == ERR_OK ? ERR_CONFIG : finding->err,
		                "token %s cannot be tested now: %s; run this command again",
		                setup_describe_token(setup).text, finding->text);

	setup->is_unfit = id != REQUIREMENT_MODULE && id != REQUIREMENT_LOGIN;
	return complain(&setup->complaint, ERR_CONFIG, "token %s lacks \"%s\": %s. %s %s",
	                setup_describe_token(setup).text, requirement->text, finding->text,
	                requirement->consequence, requirement->advice ? requirement->advice : "");
}

enum err setup_find_wrap_mechanism(struct setup *setup)
{
	static const enum requirement_id needed[] = { REQUIREMENT_MODULE, REQUIREMENT_LOGIN,
		                                      REQUIREMENT_KEY_WRAP };
	if (setup->is_softhsm)
		return ERR_OK;
	enum err err = setup_try_requirements(setup,
	                                      TRIAL(MODULE) | TRIAL(LOGIN) | TRIAL(KEY_WRAP));
	for (size_t i = 0; err == ERR_OK && i < sizeof needed / sizeof *needed; i++)
		err = check_finding(setup, needed[i]);
	if (err != ERR_OK || !setup->report.wrap_mechanism)
		return err;
	if (setup->is_adopted)
		return complain(&setup->complaint, ERR_CONFIG,
		                "the token wraps keys under a number of its maker's; add "
		                "wrap_mechanism = 0x%lX to [token] in %s",
		                setup->report.wrap_mechanism, setup->file.text);
	fprintf(stderr,
	        "The token wraps keys under a number of its maker's, so its settings get "
	        "wrap_mechanism = 0x%lX.\n",
	        setup->report.wrap_mechanism);
	return ERR_OK;
}

/* ---- the protection level */

/* The trial moves keys of level user, so without that level it says nothing. A founder can serve
 * alone, but its keys are then lost with its token. */
static enum err check_transport(struct setup *setup)
{
	const struct finding *findings = setup->report.findings;
	if (findings[REQUIREMENT_TRANSPORT].result != FINDING_MISSED ||
	    !finding_is_met(findings[REQUIREMENT_USER_LEVEL].result))
		return ERR_OK;

	setup->is_unfit = !setup->is_founder;
	if (!setup->is_founder)
		return complain(&setup->complaint, ERR_CONFIG,
		                "token %s cannot get the domain keys by RSA-OAEP: %s. Allow "
		                "wrapping by RSA keys in its policy (on some HSMs that erases "
		                "every key), or "
		                "see \"Adopting keys\" in protection.md",
		                setup_describe_token(setup).text,
		                findings[REQUIREMENT_TRANSPORT].text);
	if (setup->options->is_yes)
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG,
	                "token %s cannot pass the domain keys on by RSA-OAEP, so every key and "
	                "backup would be lost with it: %.120s. Allow wrapping by RSA keys in its "
	                "policy (on some HSMs that erases every key), or see \"Adopting keys\" in "
	                "protection.md. If its maker's tool copies the token, add --yes",
	                setup_describe_token(setup).text, findings[REQUIREMENT_TRANSPORT].text);
}

/* `reason`: why it is not level trusted. A level that --level names is never replaced. */
static enum err offer_user_level(struct setup *setup, const char *reason)
{
	struct path text =
		path_format("token %s cannot hold the domain keys at level trusted: %.300s",
	                    setup_describe_token(setup).text, reason);
	const struct finding *user = &setup->report.findings[REQUIREMENT_USER_LEVEL];
	setup->is_unfit = user->result == FINDING_MISSED;
	if (setup->is_unfit)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s; nor at level user: %.200s. Make them with its maker's tool "
		                "(\"Adopting keys\" in protection.md), "
		                "and run this command again",
		                text.text, user->text);
	enum err err = check_finding(setup, REQUIREMENT_USER_LEVEL);
	if (err != ERR_OK)
		return err;
	if (setup->options->has_level || !setup_has_terminal())
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s. It reaches level user, at which " USER_LEVEL_RISK
		                "; to accept that, repeat the command "
		                "with --level user",
		                text.text);
	fprintf(stderr,
	        "The %s.\nIt reaches level user, at which " USER_LEVEL_RISK
	        "; see \"Protection levels\" in protection.md.\n",
	        text.text);
	setup->level = DOMAIN_USER;
	return prompt_yes("Go on at level user? (yes/no)", &setup->complaint);
}

/* `no_so` is empty, or says why the SO has not logged in. */
static enum err try_levels(struct setup *setup, const char *no_so)
{
	const struct finding *trusted = &setup->report.findings[REQUIREMENT_TRUSTED_LEVEL];
	bool tries_trusted = setup->level == DOMAIN_TRUSTED && !*no_so;
	fprintf(stderr, "Testing the token. It makes an RSA key of 4096 bits for that, which can "
	                "take a minute.\n");
	enum err err = setup_try_requirements(
		setup, TRIAL(STORAGE) | TRIAL(TRANSPORT) | TRIAL(USER_LEVEL) |
			       (tries_trusted ? TRIAL(TRUSTED_LEVEL) : 0));
	if (err == ERR_OK)
		err = check_finding(setup, REQUIREMENT_STORAGE);
	if (err == ERR_OK)
		err = check_transport(setup);
	if (err != ERR_OK)
		return err;
	if (setup->level == DOMAIN_USER)
		return check_finding(setup, REQUIREMENT_USER_LEVEL);
	if (tries_trusted && trusted->result != FINDING_MISSED)
		return check_finding(setup, REQUIREMENT_TRUSTED_LEVEL);
	return offer_user_level(setup, tries_trusted ? trusted->text : no_so);
}

enum err setup_choose_level(struct setup *setup)
{
	struct complaint no_so = { "" };
	if (setup->has_domain && setup->options->is_new_domain)
		return setup->level == DOMAIN_TRUSTED ? setup_check_so_pin(setup) : ERR_OK;

	if (setup->has_domain && setup->level != DOMAIN_TRUSTED)
		fprintf(stderr,
		        "The token has its domain keys at level %s, and keeps that level.\n",
		        domain_level_name(setup->level));
	if (setup->has_domain || setup->options->is_settings_only)
		return ERR_OK;
	enum err err = setup->level == DOMAIN_TRUSTED ? setup_check_so_pin(setup) : ERR_OK;
	if (setup->is_softhsm)
		return err;
	if (err == ERR_REFUSED)
		no_so = setup->complaint;
	else if (err != ERR_OK)
		return complain(
			&setup->complaint, err,
			"%s. A token without an SO needs --level user, at which " USER_LEVEL_RISK,
			setup->complaint.text);
	return try_levels(setup, no_so.text);
}

/* ---- a token that reveals keys */

enum err setup_check_disclosure(struct setup *setup)
{
	if (setup->level == DOMAIN_USER)
		return ERR_OK;

	struct disclosure found = setup_try_disclosure(setup);
	if (!disclosure_is_found(&found))
		return ERR_OK;

	disclosure_trial_report(&found);
	setup->reveals_keys = true;
	return disclosure_trial_confirm(*setup->name ? setup->name : "the spare",
	                                setup->options->accept_level, &setup->complaint);
}

const char *setup_name_accepted_level(const struct setup *setup)
{
	if (setup->level == DOMAIN_USER)
		return domain_level_name(DOMAIN_USER);
	if (setup->reveals_keys)
		return REVEALING_NAME;
	return setup->options ? setup->options->accept_level : nullptr;
}

/* ---- key pairs */

/* For `join`, the enrolment makes this test, because it also runs for settings written by hand. */
enum err setup_check_pairs(struct setup *setup)
{
	if (!setup->is_founder || setup->is_softhsm)
		return ERR_OK;

	setup_try_pairs(setup);
	if (!*setup->pair_warning.text)
		return ERR_OK;

	fprintf(stderr, "cratond: warning: %s.\n", setup->pair_warning.text);
	if (setup->has_domain || !setup_is_attended(setup))
		return ERR_OK;
	return prompt_yes("Create the domain keys in this token? (yes/no)", &setup->complaint);
}
