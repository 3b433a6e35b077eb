/* The test of each requirement on a token, for `cratond domain check`. */
#include "backend/survey/requirements.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/key/trial.h"
#include "backend/survey/sample.h"
#include "backend/token/answer.h"
#include "backend/token/offered.h"
#include "backend/worker/worker.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define ADVICE_IN_USE "If the node runs, it may have the token to itself: stop it and check again."
#define SESSIONS_MAX 256

/* The state of the tests of one token, which this process opens itself. */
struct examination {
	const struct requirements_task *task;
	struct requirements_report *report;

	/* The token's settings, with the vendor's number for AES key wrap if the tests have found
	 * one. */
	struct token_config config;

	struct ceremony ceremony;
};

/* ---- findings */

static void note(struct finding *finding, enum finding_result result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

static void note(struct finding *finding, enum finding_result result, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	finding->result = result;
	vsnprintf(finding->text, sizeof finding->text, format, args);
	va_end(args);
}

/* Records `err` as the result of a test, with the text `met` for success. An error that may be
 * transient says nothing about what the token can do, so it gives FINDING_UNKNOWN. */
static void note_err(struct finding *finding, enum err err, const char *met,
                     const struct complaint *why)
{
	bool may_pass = err == ERR_TOKEN || err == ERR_CLOSED || err == ERR_BUSY ||
	                err == ERR_NO_MEMORY || err == ERR_IO;
	if (err == ERR_OK)
		note(finding, FINDING_MET, "%s", met);
	else
		note(finding, may_pass ? FINDING_UNKNOWN : FINDING_MISSED, "%s",
		     *why->text ? why->text : err_name(err));
	finding->err = may_pass ? err : ERR_OK;
}

/* ---- opening the token */

static enum err open_token(struct examination *exam, struct complaint *why)
{
	if (module_is_loaded(&exam->ceremony.module))
		return ERR_OK;

	enum err err = ceremony_begin(&exam->config, exam->task->so_pin, &exam->ceremony, why);
	exam->ceremony.module.is_brief = true;
	exam->ceremony.level = DOMAIN_USER;
	return err;
}

/* Opens the token if necessary, and logs in as the user. The test of the login has already shown
 * that the PIN is right. */
static enum err enter_token(struct examination *exam, struct complaint *why)
{
	enum err err = open_token(exam, why);
	return err == ERR_OK ? ceremony_be_user(&exam->ceremony, why) : err;
}

/* Fills in the token's description with the module's information and mechanisms, which needs no
 * login. out->traits, which only test calls can show, is left unchanged. A part that the module
 * does not report is zero. */
static void read_description(const struct module *module, struct token_description *out)
{
	CK_MECHANISM_TYPE types[MECHANISMS_MAX];
	CK_ULONG count = MECHANISMS_MAX;
	if (module->p11->C_GetInfo(&out->library) != CKR_OK)
		out->library = (CK_INFO){ .flags = 0 };
	out->is_hardware = module->is_hardware;

	bool is_listed = module->p11->C_GetMechanismList(module->slot, types, &count) == CKR_OK &&
	                 count <= MECHANISMS_MAX;
	out->mechanism_count = is_listed ? count : 0;

	for (size_t i = 0; i < out->mechanism_count; i++) {
		struct mechanism *mechanism = &out->mechanisms[i];
		mechanism->type = types[i];
		if (module->p11->C_GetMechanismInfo(module->slot, types[i], &mechanism->info) !=
		    CKR_OK)
			mechanism->info = (CK_MECHANISM_INFO){ .flags = 0 };
	}
}

/* Opens the token twice, because a node must be able to restart the module. */
static void try_module(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	enum err err = open_token(exam, &why);
	ceremony_end(&exam->ceremony);
	if (err == ERR_OK)
		err = open_token(exam, &why);
	if (err == ERR_OK) {
		exam->report->token = exam->ceremony.module.info;
		read_description(&exam->ceremony.module, &exam->report->description);
	}

	note_err(finding, err, "", &why);
	if (finding->result == FINDING_UNKNOWN)
		finding->advice = ADVICE_IN_USE;
}

static void try_login(struct examination *exam, struct finding *finding)
{
	struct ceremony *ceremony = &exam->ceremony;
	struct complaint why = { "" };
	enum err err = open_token(exam, &why);
	if (err == ERR_OK)
		err = module_login(&ceremony->module, ceremony->session, CKU_USER, ceremony->pin,
		                   &why);
	if (err == ERR_OK)
		ceremony->user = CKU_USER;

	note_err(finding, err, "", &why);
	if (finding->result == FINDING_UNKNOWN)
		finding->advice = ADVICE_IN_USE;
}

static void try_sessions(struct examination *exam, struct finding *finding)
{
	CK_SESSION_HANDLE sessions[SESSIONS_MAX];
	const struct module *module = &exam->ceremony.module;
	size_t wanted = exam->task->token->sessions_max, count = 0;
	struct complaint why = { "" };
	enum err err = enter_token(exam, &why);
	if (!module_is_loaded(module)) {
		note_err(finding, err, "", &why);
		return;
	}

	CK_RV rv = err == ERR_TOKEN ? CKR_DEVICE_ERROR : CKR_OK;
	if (wanted > SESSIONS_MAX)
		wanted = SESSIONS_MAX;

	while (rv == CKR_OK && count + 1 < wanted)
		if ((rv = module->p11->C_OpenSession(module->slot,
		                                     CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL,
		                                     NULL, &sessions[count])) == CKR_OK)
			count++;

	for (size_t i = 0; i < count; i++)
		module->p11->C_CloseSession(sessions[i]);

	exam->report->sessions = count + 1; /* including exam->ceremony.session */
	if (rv == CKR_OK)
		note(finding, FINDING_MET, "%zu", count + 1);
	else
		note(finding, FINDING_LIMITED, "%zu of %zu, then C_OpenSession gives %s", count + 1,
		     wanted, answer_describe(rv).text);
}

/* ---- what differs between tokens */

static void look_for_domain(struct examination *exam)
{
	const struct ceremony *ceremony = &exam->ceremony;
	struct domain_keys keys;
	struct complaint unheeded;
	exam->report->has_domain = ceremony_find_keys(ceremony, &keys, &unheeded) == ERR_OK;
	exam->report->level = keys.level;
}

/* Looks for a vendor-defined mechanism that implements AES key wrap with padding (RFC 5649).
 * Returns its number, and the token's traits in `out`, or 0 if there is none. */
static CK_MECHANISM_TYPE find_wrap_mechanism(const struct ceremony *ceremony, struct traits *out)
{
	const struct module *module = &ceremony->module;
	CK_MECHANISM_TYPE list[MECHANISMS_MAX];
	CK_MECHANISM_INFO info;
	struct complaint unheeded;
	CK_ULONG count = MECHANISMS_MAX;
	if (module->p11->C_GetMechanismList(module->slot, list, &count) != CKR_OK)
		return 0;

	for (CK_ULONG i = 0; i < count; i++)
		if (list[i] & CKM_VENDOR_DEFINED &&
		    module->p11->C_GetMechanismInfo(module->slot, list[i], &info) == CKR_OK &&
		    info.flags & CKF_WRAP &&
		    traits_find(module, ceremony->session, list[i], out, &unheeded) == ERR_OK)
			return list[i];
	return 0;
}

static void note_wrap_mechanism(struct examination *exam, struct finding *finding,
                                CK_MECHANISM_TYPE type)
{
	exam->config.wrap_mechanism = exam->ceremony.module.wrap_mechanism =
		exam->report->wrap_mechanism = type;
	note(finding, FINDING_LIMITED,
	     "only as mechanism 0x%lx, a number of its maker's. Set wrap_mechanism = 0x%lx in "
	     "[token]",
	     type, type);
	finding->consequence = finding->advice = "";
}

static void try_key_wrap(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	char name[32];
	enum err err = enter_token(exam, &why);
	if (!module_is_loaded(&exam->ceremony.module)) {
		note_err(finding, err, "", &why);
		return;
	}

	struct traits *traits = &exam->ceremony.module.traits;
	CK_MECHANISM_TYPE own = err == ERR_CONFIG && !exam->config.wrap_mechanism
	                                ? find_wrap_mechanism(&exam->ceremony, traits)
	                                : 0;

	snprintf(name, sizeof name, "as mechanism 0x%lx", traits->key_wrap);
	note_err(finding, err, name, &why);
	if (own)
		note_wrap_mechanism(exam, finding, own);

	exam->report->description.traits = *traits;
	exam->report->description.has_traits = finding_is_met(finding->result);
	if (finding->result != FINDING_MISSED)
		look_for_domain(exam);
}

static void try_trait(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	enum err err = enter_token(exam, &why);
	const struct traits *traits = &exam->ceremony.module.traits;
	enum requirement_id id = exam->report->at;
	bool does = id == REQUIREMENT_LENGTH      ? traits->keeps_length
	            : id == REQUIREMENT_SENSITIVE ? traits->unwraps_sensitive
	                                          : traits->shares_objects;

	if (err != ERR_OK)
		note_err(finding, err, "", &why);
	else
		note(finding, does ? FINDING_MET : FINDING_LIMITED, does ? "" : "no");
}

/* ---- domain keys */

static void try_storage(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" }, lack = { "" };
	enum err err = enter_token(exam, &why);
	if (err == ERR_OK)
		err = ceremony_try_storage(&exam->ceremony, &lack, &why);
	note_err(finding, err, "", &why);
	if (err != ERR_OK || !*lack.text)
		return;

	note(finding, FINDING_LIMITED, "%s", lack.text);
	finding->consequence = "The node can't tell from the token that its state folder was lost "
			       "or replaced by an older copy.";
	finding->advice = "";
}

static void try_as_user(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	enum err err = enter_token(exam, &why);
	if (err == ERR_OK)
		err = (exam->report->at == REQUIREMENT_TRANSPORT
		               ? ceremony_try_transport
		               : ceremony_try_keys)(&exam->ceremony, &why);
	note_err(finding, err, "", &why);
}

/* Tests a token that already holds domain keys at the protection level "trusted". It searches the
 * token for other keys through which the domain keys could be exposed. Finding one gives
 * FINDING_LIMITED and not FINDING_MISSED, because a node still serves with such a token. */
static void try_held_keys(struct examination *exam, struct finding *finding)
{
	const struct ceremony *ceremony = &exam->ceremony;
	struct complaint why = { "" };
	struct domain_keys keys;
	struct exposure exposure;
	enum err err = enter_token(exam, &why);
	if (err == ERR_OK)
		err = ceremony_find_keys(ceremony, &keys, &why);

	const struct exposure_search search = { .module = &ceremony->module,
		                                .session = ceremony->session,
		                                .keys = &keys };
	CK_RV rv = err == ERR_OK ? exposure_search_token(&search, &exposure) : CKR_OK;
	if (rv != CKR_OK)
		err = module_complain(&ceremony->module, &why,
		                      "its other keys can't be tested against the domain keys", rv);
	note_err(finding, err, "it holds such keys", &why);
	if (err != ERR_OK || !exposure_describe(&exposure))
		return;

	note(finding, FINDING_LIMITED, "it holds such keys, but %s", exposure_describe(&exposure));
	finding->consequence = "So " EXPOSURE_RISK ".";
	finding->advice = *exposure.by_pair.text
	                          ? "Stop its node, and run `cratond -c FILE domain renew`."
	                          : "See \"Exposed keys\" in protection.md.";
}

static void try_trusted_level(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	if (exam->report->has_domain && exam->report->level == DOMAIN_TRUSTED) {
		try_held_keys(exam, finding);
		if (!exam->task->so_pin || finding->result != FINDING_MET)
			return;
	}

	if (!exam->task->so_pin) {
		note(finding, FINDING_UNKNOWN, "not tried, because that needs the SO PIN");
		finding->advice = "Check again with --so-pin-file FILE.";
		return;
	}

	enum err err = enter_token(exam, &why);
	exam->ceremony.level = DOMAIN_TRUSTED;
	if (err == ERR_OK)
		err = ceremony_try_keys(&exam->ceremony, &why);
	exam->ceremony.level = DOMAIN_USER;

	note_err(finding, err, "", &why);
	if (exam->ceremony.is_pin_refused) {
		finding->result = FINDING_UNKNOWN;
		finding->advice = "Check again with the right SO PIN.";
	}
}

/* Finds and checks the token's domain keys. If the token has none, this creates temporary ones,
 * which the caller destroys. */
static enum err obtain_keys(struct examination *exam, struct domain_keys *keys,
                            struct complaint *why)
{
	struct ceremony *ceremony = &exam->ceremony;
	enum err err = enter_token(exam, why);
	if (err != ERR_OK)
		return err;

	*keys = (struct domain_keys){ .level = DOMAIN_USER, .number = 1, .is_trial = true };
	if (!exam->report->has_domain)
		return ceremony_make_keys(ceremony, keys, why);

	err = ceremony_find_keys(ceremony, keys, why);
	if (err != ERR_OK)
		return err;
	return domain_keys_check(&ceremony->module, ceremony->session, keys, false, why);
}

static void try_disclosure(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	struct domain_keys keys;
	if (obtain_keys(exam, &keys, &why) != ERR_OK) {
		note(finding, FINDING_UNKNOWN, "not tried, because that needs working domain keys");
		return;
	}

	const struct disclosure_test test = { &exam->ceremony.module, exam->ceremony.session, &keys,
		                              0 };
	struct disclosure result = disclosure_test_run(&test);
	if (!exam->report->has_domain)
		domain_keys_destroy(test.module, test.session, &keys);

	note(finding, result.flags ? FINDING_UNKNOWN : FINDING_MET, "%s",
	     disclosure_describe(&result).text);
	finding->advice = disclosure_advise(&result);
	if (disclosure_is_found(&result)) {
		finding->result = FINDING_LIMITED;
		finding->consequence = "So " DISCLOSURE_RISK ".";
	}
}

/* ---- keys of applications */

static bool is_named(const char *const names[], size_t count, const char *name)
{
	while (count > 0 && strcmp(names[count - 1], name) != 0)
		count--;
	return count > 0;
}

/* Returns the code with which the test key `name`, such as an RSA key or a curve, has failed in the
 * survey. Returns CKR_OK if it has not failed. */
static CK_RV find_shortfall(const struct capabilities *found, const char *name)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	for (size_t i = 0; i < count && i < SAMPLE_KINDS_MAX; i++)
		if (strcmp(keys[i].name, name) == 0 && found->shortfalls[i].why != CKR_OK)
			return found->shortfalls[i].why;
	return CKR_OK;
}

/* Sorts the names of the test keys into the report's lists `served` and `unserved`, each name once.
 * X25519 and X448 each have two entries in trial_keys(), one for each key type. Such a curve counts
 * as served if one of its entries works. */
static void sort_kinds(const struct capabilities *found, struct requirements_report *report)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	for (size_t i = 0; i < count && i < SAMPLE_KINDS_MAX; i++)
		if (capabilities_find(found, keys[i].generation) &&
		    found->shortfalls[i].why == CKR_OK && report->served_count < REPORT_KINDS_MAX &&
		    !is_named(report->served, report->served_count, keys[i].name))
			report->served[report->served_count++] = keys[i].name;

	for (size_t i = 0; i < count; i++)
		if (!is_named(report->served, report->served_count, keys[i].name) &&
		    report->unserved_count < REPORT_KINDS_MAX &&
		    !is_named(report->unserved, report->unserved_count, keys[i].name)) {
			report->why[report->unserved_count] = find_shortfall(found, keys[i].name);
			report->unserved[report->unserved_count++] = keys[i].name;
		}
}

static void describe_first_shortfall(const struct capabilities *found,
                                     struct requirements_report *report)
{
	for (size_t i = 0; i < SAMPLE_KINDS_MAX && !*report->shortfall; i++)
		if (found->shortfalls[i].why != CKR_OK)
			snprintf(report->shortfall, sizeof report->shortfall,
			         "%s: the token can't %s it: %s", sample_kind_name(i),
			         key_stage_name(found->shortfalls[i].stage),
			         answer_describe(found->shortfalls[i].why).text);
}

/* Reports the mechanisms in which the module has crashed or hung. Each is named once, although it
 * may have done so with several kinds of keys. */
static void note_exclusions(const struct capabilities *found,
                            const struct requirements_report *report, struct finding *finding)
{
	char names[256] = "";
	for (size_t i = 0; i < found->exclusion_count; i++) {
		const char *name = mechanism_name(found->exclusions[i].mechanism);
		size_t used = strlen(names);
		if (!strstr(names, name ? name : "a mechanism of the maker's own"))
			snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "",
			         name ? name : "a mechanism of the maker's own");
	}

	note(finding, FINDING_LIMITED, "%zu kinds, listed below; the module crashes or hangs at %s",
	     report->served_count, names);
	finding->consequence = "The node does not offer that.";
}

static void try_keys(struct examination *exam, struct finding *finding)
{
	struct complaint why = { "" };
	char text[64];
	if (!exam->report->has_domain &&
	    exam->report->findings[REQUIREMENT_USER_LEVEL].result != FINDING_MET) {
		note(finding, FINDING_UNKNOWN,
		     "not tried, because the token has no domain keys and the user can't make any");
		return;
	}

	/* The survey opens the token itself. End this session first, because all sessions of a
	 * process share one login. */
	ceremony_end(&exam->ceremony);
	enum err err = survey_open_and_run(&exam->config, exam->report->has_domain,
	                                   exam->task->settings, exam->task->found, &why);
	if (err == ERR_OK) {
		sort_kinds(exam->task->found, exam->report);
		describe_first_shortfall(exam->task->found, exam->report);
	}

	size_t served = exam->report->served_count;
	snprintf(text, sizeof text, "%zu kind%s, listed below", served, served == 1 ? "" : "s");
	note_err(finding, err, text, &why);
	if (err == ERR_OK && !served)
		note(finding, FINDING_MISSED, "no kind of key works. %s", exam->report->shortfall);
	else if (err == ERR_OK && exam->task->found->exclusion_count)
		note_exclusions(exam->task->found, exam->report, finding);
}

/* ---- all requirements */

static void (*const trials[REQUIREMENT_COUNT])(struct examination *exam,
                                               struct finding *finding) = {
	[REQUIREMENT_MODULE] = try_module,
	[REQUIREMENT_LOGIN] = try_login,
	[REQUIREMENT_SESSIONS] = try_sessions,
	[REQUIREMENT_KEY_WRAP] = try_key_wrap,
	[REQUIREMENT_LENGTH] = try_trait,
	[REQUIREMENT_SENSITIVE] = try_trait,
	[REQUIREMENT_SHARING] = try_trait,
	[REQUIREMENT_STORAGE] = try_storage,
	[REQUIREMENT_TRANSPORT] = try_as_user,
	[REQUIREMENT_USER_LEVEL] = try_as_user,
	[REQUIREMENT_TRUSTED_LEVEL] = try_trusted_level,
	[REQUIREMENT_NO_PIECES] = try_disclosure,
	[REQUIREMENT_KEYS] = try_keys,
};

static bool can_be_tried(const struct requirements_report *report, enum requirement_id id)
{
	enum requirement_id needs = requirement_get(id)->needs;
	return needs == id || finding_is_met(report->findings[needs].result);
}

/* Tests one requirement, and repeats the test after an error of the token (ERR_TOKEN). Some tokens
 * give a code such as CKR_GENERAL_ERROR for a call that they do not support, and others for a real
 * failure. If the test fails twice while the token still responds, the requirement counts as
 * missed. The tests of the module and of the login are never repeated. */
static void try_requirement(struct examination *exam, enum requirement_id id,
                            struct finding *finding)
{
	struct complaint why = { "" };
	CK_TOKEN_INFO info;
	trials[id](exam, finding);
	if (finding->err != ERR_TOKEN || requirement_get(id)->needs == REQUIREMENT_MODULE)
		return;

	*finding = (struct finding){ .result = FINDING_NONE };
	trials[id](exam, finding);
	if (finding->err == ERR_TOKEN && enter_token(exam, &why) == ERR_OK &&
	    module_recognize(&exam->ceremony.module, &info) == CKR_OK) {
		finding->result = FINDING_MISSED;
		finding->err = ERR_OK;
	}
}

void requirements_try(const struct requirements_task *task, struct requirements_report *report)
{
	struct examination exam = { .task = task, .report = report, .config = *task->token };
	if (report->wrap_mechanism)
		exam.config.wrap_mechanism = report->wrap_mechanism;

	for (int i = 0; i < REQUIREMENT_COUNT; i++) {
		struct finding finding = { .result = FINDING_NONE };
		if (report->findings[i].result != FINDING_NONE)
			continue;

		report->at = (enum requirement_id)i;
		if (can_be_tried(report, report->at))
			try_requirement(&exam, report->at, &finding);
		else
			note(&finding, FINDING_SKIPPED, "needs %s",
			     requirement_get(requirement_get(report->at)->needs)->name);
		report->findings[i] = finding;

		if (!worker_try_send(TOKEN_WORK_LONG, NULL, 0))
			break;
	}

	ceremony_end(&exam.ceremony);
}
