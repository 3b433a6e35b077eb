/* Gets the survey, the results of testing what the token can do. It comes either from the cache, or
 * from running the tests in a worker process. The node closes the token while the worker runs,
 * because some tokens serve one process at a time. */
#include "backend/survey/cache.h"
#include "backend/key/held.h"
#include "backend/survey/sample.h"
#include "backend/survey/survey_worker.h"
#include "common/base/log/log.h"
#include "common/base/text/shell_word.h"
#include "common/cryptoki/mechanism/copying.h"
#include "node/health/health_private.h"
#include <string.h>

/* While the node waits for the token's calls to end, it checks this often whether to stop. */
#define LOOK_MS 100

/* The time after which a token that supports no kind of key is surveyed again. */
#define BETWEEN_PROBES_MS 300000

/* ---- The survey in a worker process */

static bool is_wanted(void *context)
{
	struct health *health = context;
	return node_state(health->node) != NODE_STOPPING && health_rest(health, NULL, 0);
}

static void tell_progress(void *context, const struct survey_progress *progress)
{
	struct health *health = context;
	struct survey_text why = survey_describe_part(&progress->part);
	node_explain_token(health->node, why.text);
	if (progress_take_line(&health->survey_lines, why.text))
		log_info("node", "token probe continues part=%u parts=%u", progress->part.number,
		         progress->part.count);
}

/* Reopens the token after the survey, and checks that it is still the same token. */
static enum err take_back(struct health *health, struct complaint *why)
{
	uint8_t before[sizeof health->identity];
	memcpy(before, health->identity, sizeof before);

	enum err err = health_open_token(health, true, why);
	if (err == ERR_OK && memcmp(before, health->identity, sizeof before) != 0)
		err = complain(why, ERR_TOKEN, "the token was changed during its probe");
	if (err == ERR_OK)
		token_admit(health->node->token);
	return err;
}

static enum err run_survey(struct health *health, const struct survey_settings *settings,
                           struct capabilities *found, struct complaint *why)
{
	struct node *node = health->node;
	struct token_config token = node_config_token(node->config, node->token_pin);
	token.preferred_domain = domain_id(node->domain);
	const struct survey_job job = { .token = &token,
		                        .settings = settings,
		                        .is_wanted = is_wanted,
		                        .tell = tell_progress,
		                        .context = health };

	token_shut(node->token);
	key_cache_wake(node->key_cache);
	while (!token_is_left(node->token, deadline_in(LOOK_MS)))
		if (!is_wanted(health))
			return ERR_CLOSED;

	health->survey_lines = (struct progress_lines){ 0 };
	node_explain_token(node, survey_describe_part(&(struct survey_part){ 0 }).text);

	enum err err = token_stop(node->token);
	if (err == ERR_OK)
		err = survey_run(&job, found, why);
	return err == ERR_OK ? take_back(health, why) : err;
}

/* ---- The survey's results */

static enum err refuse_token(const struct health *health, struct complaint *why)
{
	return complain(
		why, ERR_TOKEN,
		"no kind of key works with it: `cratond -c %s domain check` tells what it lacks",
		shell_word_quote(health->node->config->file).text);
}

static enum err load_or_survey(struct health *health, const struct survey_settings *settings,
                               struct capabilities *found, struct complaint *why)
{
	struct survey_cache *cache = health->node->survey_cache;
	enum err err = survey_cache_load(cache, found);
	if (err == ERR_OK)
		return ERR_OK;
	if (err != ERR_NOT_FOUND)
		return complain(why, err, "the token's saved probe results can't be verified (%s)",
		                err_name(err));

	log_info("node", "token probe started");
	err = run_survey(health, settings, found, why);
	if (err != ERR_OK)
		return err;

	/* If the token has been failing its self-test, mark these results as doubtful. They are
	 * then not cached, so they do not outlast the token's repair. */
	found->is_doubtful |= health_was_failing(health);
	survey_cache_save(cache, found);
	if (capabilities_have_keys(found))
		return ERR_OK;

	/* The token supports no kind of key, so test it again later. Its operator may change the
	 * token's policy, and the node cannot see that in the token's info or list of
	 * mechanisms. */
	health->next_probe_ms = deadline_in(BETWEEN_PROBES_MS);
	return refuse_token(health, why);
}

static void log_lacking_algorithms(unsigned node_generated)
{
	unsigned lacking = held_find_lacking(node_generated);
	for (unsigned kind = 1; kind <= lacking; kind <<= 1)
		if (lacking & kind)
			log_warn(
				"node",
				"OpenSSL lacks node-generated key type key=%s do=\"install OpenSSL "
				"3.5 or later, or remove the type from [token] node_generated\"",
				held_name(kind));
}

static enum err find_capabilities(struct health *health, struct capabilities *found,
                                  struct complaint *why)
{
	struct node *node = health->node;
	struct survey_settings settings = node->config->wishes;
	settings.limits_ms[TOKEN_WORK_SHORT] = node->config->answer_limit_ms;
	settings.limits_ms[TOKEN_WORK_LONG] = node->config->generate_limit_ms;

	log_lacking_algorithms(settings.node_generated);
	survey_cache_destroy(node->survey_cache);
	node->survey_cache = survey_cache_create(node->domain, health->identity, &settings,
	                                         node->config->state_folder);
	enum err err = node->survey_cache ? load_or_survey(health, &settings, found, why)
	                                  : complain(why, ERR_NO_MEMORY, "out of memory");

	if (err == ERR_OK)
		domain_set_held(node->domain, settings.node_generated, found->held);
	return err;
}

enum err health_probe(struct health *health, struct complaint *why)
{
	struct capabilities found = { 0 };
	bool is_same = memcmp(health->probed, health->identity, sizeof health->probed) == 0;

	if (health->is_probed)
		return ERR_OK;
	if (!is_wanted(health))
		return ERR_CLOSED;
	if (is_same && !deadline_passed(health->next_probe_ms))
		return refuse_token(health, why);

	enum err err = find_capabilities(health, &found, why);
	memcpy(health->probed, health->identity, sizeof health->probed);
	if (err == ERR_OK)
		health->node->capabilities = found;
	else
		capabilities_finish(&found);
	health->is_probed = err == ERR_OK;
	return err;
}

/* ---- The test whether the token reveals non-extractable keys */

/* Returns a bit for each of copying_mechanisms with which the token's module has crashed or hung in
 * earlier tests. health_test_disclosure avoids these mechanisms. */
static unsigned find_crashing_mechanisms(const struct capabilities *found)
{
	unsigned crashing = 0;
	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++)
		for (size_t j = 0; j < found->exclusion_count; j++)
			if (found->exclusions[j].mechanism == copying_mechanisms[i])
				crashing |= 1u << i;
	return crashing;
}

void health_test_disclosure(struct health *health)
{
	struct node *node = health->node;
	unsigned before = domain_disclosure_flags(node->domain);
	unsigned avoided = find_crashing_mechanisms(&node->capabilities);
	struct disclosure result = domain_test_disclosure(node->domain, avoided);

	if (result.flags == DISCLOSURE_UNTESTED)
		log_warn("node", "closed key test failed reason=\"%s\"",
		         disclosure_describe(&result).text);
	else if (result.flags && result.flags != before)
		log_warn("node", "token reveals closed keys reason=\"%s\" do=\"%s\"",
		         disclosure_describe(&result).text, disclosure_advise(&result));
}
