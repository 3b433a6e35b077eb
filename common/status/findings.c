/* The table of findings. */
#include "common/status/findings.h"
#include "common/base/terminal/advice.h"
#include "common/cryptoki/mechanism/disclosure.h"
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
#define DECLARE_DEVICE \
	"If the tokens do not fail together, set `device = independent` under $3 in each " \
	"cratond.conf, and restart the nodes"
#define DECLARE_HOST \
	"If the hosts differ, set `host = independent` under [node] in each cratond.conf, and " \
	"restart the nodes"

static const struct finding_rule rules[FINDING_ID_COUNT] = {
#define RULE(id, ...) [id] = { __VA_ARGS__ },
#include "common/status/finding_rules.h"
#undef RULE
};

#define REPLACE_HSM(node) "`cratond standalone --replace " node " --token LABEL`"
#define REPLACE_DEAD_HSM(node) "If the HSM is dead, run " REPLACE_HSM(node)
#define REPEAT_STANDALONE "repeat `cratond standalone` with the options of the interrupted run"
#define STANDALONE_TIMER \
	"run `systemctl enable --now craton-certificate-renew@root.timer`; `journalctl -u " \
	"craton-certificate-renew@root` shows its errors"
#define STANDALONE_BACKUP \
	SAVE_BACKUP "; if the server has a backup folder, see `journalctl -u " \
		    "craton-backup-follow`"

/* The remedies that differ on a standalone server, which has no other host to turn to. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma): each text has a designator */
static const char *const standalone_remedies[FINDING_ID_COUNT] = {
	[FINDING_REVOKED] = "run " REPLACE_HSM("$N"),
	[FINDING_UNREACHABLE] =
		"run `cratond standalone`, which starts stopped nodes. If that does not help, $C",
	[FINDING_TOKEN_OUT] = "check the HSM and the connection to it, and " SEE_LOG
			      ". The node retries by itself. " REPLACE_DEAD_HSM("$N"),
	[FINDING_TOKEN_HANGS] = "check the HSM and the connection to it. " REPLACE_DEAD_HSM("$N"),
	[FINDING_NEEDS_ENROLMENT] = "check `[token] uri` and the PIN. If the token was wiped or "
				    "replaced, run " REPLACE_HSM("$N"),
	[FINDING_STATE_DAMAGED] = "if this lasts, check the disk, and " SEE_LOG
				  ". `cratond standalone --replace $N` gives the node a new state",
	[FINDING_DISK_UNRELIABLE] = "replace the server's disk, which all nodes share; see "
				    "standalone.md for the loss of the server",
	[FINDING_NOT_A_MEMBER] = REPEAT_STANDALONE,
	[FINDING_NO_MAJORITY] =
		"start the missing nodes. If their state is lost, run `cratond recover` on a sound "
		"node, as in \"When something dies\" in standalone.md",
	[FINDING_INVITED] = REPEAT_STANDALONE
	", or give the node up with `craton member remove $N`",
	[FINDING_CERTIFICATE_EXPIRING] = STANDALONE_TIMER,
	[FINDING_CERTIFICATE_AGEING] = STANDALONE_TIMER,
	[FINDING_RENEWAL_OVERDUE] = STANDALONE_TIMER,
	[FINDING_LAST_HOLDER] =
		"bring back the other HSM, or put each key into it with its maker's "
		"tools. If it is dead, run " REPLACE_HSM("NODE"),
	[FINDING_HOLDER_LOST] = "put each key into its HSM with the maker's tools, and repeat "
				"`cratond standalone`",
	[FINDING_KEY_MISSING] = "put each key into that HSM with the maker's tools, and repeat "
				"`cratond standalone`. `craton key detach` gives a key up",
	[FINDING_SECOND_TOKEN_OUT] = "check the HSM and the connection to it, and " SEE_LOG
				     ". " REPLACE_DEAD_HSM("$N"),
	[FINDING_LAST_TOKEN] = "bring back the other HSM. If it is dead, run " REPLACE_HSM("NODE"),
	[FINDING_NO_REDUNDANCY] = "start the missing node before you stop another",
	[FINDING_FEW_VOTERS] = "run `cratond standalone`, which adds a missing witness. If only "
			       "one HSM is left, first run `craton member remove w`",
	[FINDING_SHARED_TOKEN] =
		"give one node another HSM with " REPLACE_HSM("NODE") ". " DECLARE_DEVICE,
	[FINDING_DECLARED_DEVICE] = "give one node another HSM with " REPLACE_HSM("NODE"),
	[FINDING_SPARE_CHECK_OUTDATED] =
		"attach the spare token, and run `cratond standalone --spare LABEL`",
	[FINDING_BACKUP_MISSING] = STANDALONE_BACKUP,
	[FINDING_BACKUP_OLD] = STANDALONE_BACKUP,
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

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

static void fill_finding(struct cluster_finding *finding, enum finding_id id, const char *remedy,
                         const char *subject, int64_t runner, const char *file,
                         const char *const *details)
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
	fill_in(finding->remedy, sizeof finding->remedy, remedy, values);
}

void finding_init(struct cluster_finding *finding, enum finding_id id, const char *subject,
                  int64_t runner, const char *file, const char *const *details)
{
	fill_finding(finding, id, rules[id].remedy, subject, runner, file, details);
}

void finding_init_standalone(struct cluster_finding *finding, enum finding_id id,
                             const char *subject, int64_t runner, const char *file,
                             const char *const *details)
{
	const char *remedy = standalone_remedies[id] ? standalone_remedies[id] : rules[id].remedy;
	fill_finding(finding, id, remedy, subject, runner, file, details);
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
