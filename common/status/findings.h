/* A finding says what is wrong in the cluster, or worth knowing, and what the operator can do about
 * it. The functions here compute the findings from a view of the cluster (common/status/view.h).
 * They are pure: they read no clock and send no request.
 *
 * common/status/finding_rules.h lists all kinds of finding with their texts. common/status/judge.c
 * and common/status/judge_member.c have the conditions under which each is reported.
 * docs/monitoring-reference.md lists the codes, and deploy/monitoring/craton.rules.yml uses the
 * same thresholds. */
#pragma once
#include "common/status/view.h"
#include "common/messages/craton.pb-c.h"

#define STATUS_DAY_S INT64_C(86400)

/* A certificate that expires in fewer seconds than this causes a warning. */
#define STATUS_EXPIRY_S (14 * STATUS_DAY_S)

/* A certificate that expires in fewer seconds than this causes at least a note. */
#define STATUS_NOTICE_S (90 * STATUS_DAY_S)

/* A backup that is older than this many seconds is too old. Weekly backups stay below it. */
#define STATUS_BACKUP_AGE_S (8 * STATUS_DAY_S)

enum severity {
	/* No action is urgent: the operator chose this state, or it is temporary. */
	SEVERITY_NOTE,

	/* Applications are served, but something needs the operator's attention. */
	SEVERITY_WARNING,

	/* Applications get errors. */
	SEVERITY_CRITICAL,
};

/* Returns "note", "warning" or "critical". */
const char *severity_name(enum severity severity);

/* Flags that say what a kind of finding (a problem or note in the cluster's status) implies and
 * where it is shown (finding_rule.traits). */
enum finding_trait {
	/* `craton status` exits with status 1 if it reports a problem with this flag. */
	TRAIT_FAILS = 1 << 0,

	/* A member that has a problem with this flag counts as out of service: it serves no
	 * applications, or cannot serve them fully. A rule with this flag always has TRAIT_FAILS
	 * too. */
	TRAIT_OUT = 1 << 1,

	/* The text output of `craton status` prints no line for the finding, because it shows the
	 * same fact in another way. The status page and the JSON output include the finding. */
	TRAIT_PAGE_ONLY = 1 << 2,

	/* The finding is not printed for a development cluster (`craton dev`), where it is of no
	 * use. */
	TRAIT_NOT_DEV = 1 << 3,

	/* The message text has its own grammatical subject ("its certificate has expired"). Without
	 * this flag the text continues "Node NAME" or "The cluster" ("is starting"). */
	TRAIT_CLAUSE = 1 << 4,
};

/* The kinds of finding (a problem or note in the cluster's status), one for each row of
 * common/status/finding_rules.h. */
enum finding_id {
#define RULE(id, ...) id,
#include "common/status/finding_rules.h"
#undef RULE
	FINDING_ID_COUNT
};

/* The fixed description of one kind of finding (a problem or note in the cluster's status). `text`
 * and `remedy` are templates, in which commands stand in `backticks`. finding_init replaces these
 * placeholders:
 *
 *   $N        the finding's subject, usually a member's name
 *   $F        the path of craton.conf
 *   $1 to $3  the finding's details
 *   $L        the advice on how to read the log of the subject node
 *   $C, $S    the advice on how to check that the node runs, and how to start it
 *   $R, $E    the advice on how to restart the node, and how to stop it for good
 *
 * The advice depends on how the node is run, for example by systemd
 * (common/base/terminal/advice.h). */
struct finding_rule {
	/* The name by which programs recognise the finding, such as "member_unreachable". A code is
	 * never changed. Several rules can share one code. */
	const char *code;

	enum severity severity;

	/* A combination of the flags of enum finding_trait. */
	unsigned traits;

	/* `text` says what is wrong, and `remedy` says what to do. Neither begins with a capital or
	 * ends with a full stop. */
	const char *text, *remedy;
};

/* Returns the code, severity and message templates for status problems of the kind `id`. The result
 * is static. */
const struct finding_rule *finding_get_rule(enum finding_id id);

#define FINDING_SUBJECT_SIZE 272
#define FINDING_DETAILS_MAX 3

/* One problem or note in the cluster's status, with the $ placeholders of its message templates
 * filled in. */
struct cluster_finding {
	enum finding_id id;
	const struct finding_rule *rule;

	/* The name of the member that the finding is about, or several names separated by commas.
	 * The string is empty if the finding is about the whole cluster. */
	char subject[FINDING_SUBJECT_SIZE];

	/* The rule's text and remedy with the placeholders replaced. They are not escaped, and can
	 * contain any bytes that came from a name, a label or a path. */
	char text[1280], remedy[1024];
};

/* Fills `finding`, a problem or note for the cluster's status, from the message templates of the
 * kind `id`. `subject` names the member that it is about, and is empty for the whole cluster.
 * `runner` is an enum node_runner (common/base/terminal/advice.h) that tells how the subject node
 * is run. `file` is the path of craton.conf, or NULL to print just "craton.conf". `details` has the
 * values of the templates' placeholders $1 to $3, and ends with NULL. A text that does not fit is
 * truncated. */
void finding_init(struct cluster_finding *finding, enum finding_id id, const char *subject,
                  int64_t runner, const char *file, const char *const *details);

/* Works like finding_init, but gives the remedy that fits a standalone server. */
void finding_init_standalone(struct cluster_finding *finding, enum finding_id id,
                             const char *subject, int64_t runner, const char *file,
                             const char *const *details);

/* One sentence about a finding, in a struct so that it can be returned by value. */
struct finding_words {
	char text[1600];
};

/* Returns the finding's text as a sentence with its subject, such as "Node b is starting". */
struct finding_words finding_state_text(const struct cluster_finding *finding);

/* Returns the finding's remedy as a sentence with a capital and a full stop, such as "Start it." */
struct finding_words finding_state_remedy(const struct cluster_finding *finding);

/* ---- Computing the findings of a view */

/* A callback that receives one finding. `finding` is valid only during the call. */
typedef void finding_visitor(void *context, const struct cluster_finding *finding);

/* Works out the problems and notes (findings) that `view` shows, and calls `visit` for each: first
 * for the findings of each member, then for the findings of the cluster as a whole. */
void status_judge(const struct cluster_view *view, finding_visitor *visit, void *context);

/* Calls `visit` for every problem or note (finding) that `view` shows about `member`. If the member
 * does not serve applications, the finding that gives the reason comes first. */
void status_judge_member(const struct cluster_view *view, const struct view_member *member,
                         finding_visitor *visit, void *context);

/* Stores in `out` the first problem that explains why `member` is out of service (a finding with
 * TRAIT_OUT), and returns true. Returns false if the member has no such finding. */
bool status_find_trouble(const struct cluster_view *view, const struct view_member *member,
                         struct cluster_finding *out);

/* Sets counts[id] to the number of problems or notes (findings) of the kind `id` in `view`, for
 * every kind. */
void status_count_findings(const struct cluster_view *view, size_t counts[FINDING_ID_COUNT]);

/* Returns true if `view` shows a problem that makes `craton status` exit with status 1 (a finding
 * with TRAIT_FAILS). */
bool status_has_failure(const struct cluster_view *view);

/* Returns the number of members whose tokens disagree with other members' tokens about a type of
 * key, so that one token cannot load keys of that type that another token has made. */
size_t status_count_odd_tokens(const Craton__Status *facts);

/* Returns the age in milliseconds, at the time `wall_ms`, of the oldest change that no backup
 * contains yet. Returns 0 if there is no such change. */
int64_t status_measure_backup_lag_ms(const Craton__Status *facts, int64_t wall_ms);

/* Returns true if a change has waited too long to be included in a backup. The limit is 10 minutes
 * if `craton backup follow` has been active in the last 3 days. Otherwise the limit is 2 days, and
 * the result is false while status_is_backup_due reports the problem already. */
bool status_is_backup_behind(const struct cluster_view *view);
