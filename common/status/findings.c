/* The table of findings. */
#include "common/status/findings.h"
#include "common/base/terminal/advice.h"
#include "common/cryptoki/disclosure.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define NOTE SEVERITY_NOTE
#define WARNING SEVERITY_WARNING
#define CRITICAL SEVERITY_CRITICAL
#define OUT (TRAIT_OUT | TRAIT_FAILS)

#define RENEW_TIMER \
	"on the authority's machine, `craton certificate renew --due` must run regularly " \
	"(craton-certificate-renew@USER.timer)"
#define RENEW_TIMERS \
	RENEW_TIMER ", and on a client's host `craton client renew` (craton-client-renew.timer)"
#define RENEW_CLIENT \
	"renew a client's with `craton client add`, your own with `craton certificate renew`, " \
	"others with `craton certificate issue`"
#define CHECK_DISK "check the device under `[node] state`, and the kernel's log on its host"
#define SEE_LOG "$L"
#define LIST_CALLS "`craton status --json` lists the calls"
#define CHECK_SPARE \
	"run `cratond -c FILE domain show BACKUP` with it and the latest backup, then the " \
	"`craton spare passed` that it prints"
#define SAVE_BACKUP "`craton backup save FILE` takes one"

static const struct finding_rule rules[FINDING_ID_COUNT] = {
#define RULE(id, ...) [id] = { __VA_ARGS__ },
#include "common/status/finding_rules.h"
#undef RULE
};

const char *severity_name(enum severity severity)
{
	static const char *const names[] = { [SEVERITY_NOTE] = "note",
		                             [SEVERITY_WARNING] = "warning",
		                             [SEVERITY_CRITICAL] = "critical" };
	return names[severity];
}

const struct finding_rule *finding_get_rule(enum finding_id id)
{
	return &rules[id];
}

#define PLACEHOLDERS "NF123LCSRE" /* the last in the order of enum advised_step */

/* In one pass, so that a $ in a value stays text. `values` has one for each of PLACEHOLDERS. */
static void fill_in(char *out, size_t size_max, const char *pattern, const char *const *values)
{
	static const char names[] = PLACEHOLDERS;
	size_t size = 0;
	for (; *pattern && size < size_max - 1; pattern++) {
		if (*pattern != '$') {
			out[size++] = *pattern;
			continue;
		}
		const char *value = values[strchr(names, *++pattern) - names];
		size_t length = value ? strnlen(value, size_max - 1 - size) : 0;
		if (length)
			memcpy(out + size, value, length);
		size += length;
	}
	out[size] = '\0';
}

void finding_init(struct cluster_finding *finding, enum finding_id id, const char *subject,
                  int64_t runner, const char *file, const char *const *details)
{
	struct advice steps[STEP_COUNT];
	const char *values[sizeof PLACEHOLDERS] = { subject, file ? file : "craton.conf" };
	for (size_t i = 0; i < FINDING_DETAILS_MAX && details[i]; i++)
		values[2 + i] = details[i];
	for (enum advised_step step = 0; step < STEP_COUNT; step++) {
		steps[step] = advice_format_step(runner, step, subject);
		values[2 + FINDING_DETAILS_MAX + step] = steps[step].text;
	}
	finding->id = id;
	finding->rule = &rules[id];
	snprintf(finding->subject, sizeof finding->subject, "%s", subject);
	fill_in(finding->text, sizeof finding->text, finding->rule->text, values);
	fill_in(finding->remedy, sizeof finding->remedy, finding->rule->remedy, values);
}

struct finding_words finding_state_text(const struct cluster_finding *finding)
{
	struct finding_words out;
	bool is_clause = finding->rule->traits & TRAIT_CLAUSE;
	if (*finding->subject)
		snprintf(out.text, sizeof out.text, "Node %s%s %s", finding->subject,
		         is_clause ? ":" : "", finding->text);
	else
		snprintf(out.text, sizeof out.text, "%s%s", is_clause ? "" : "The cluster ",
		         finding->text);
	if (*finding->rule->text != '$') /* a name keeps its case */
		*out.text = (char)toupper((unsigned char)*out.text);
	return out;
}

struct finding_words finding_state_remedy(const struct cluster_finding *finding)
{
	struct finding_words out;
	snprintf(out.text, sizeof out.text, "%s.", finding->remedy);
	*out.text = (char)toupper((unsigned char)*out.text);
	return out;
}
