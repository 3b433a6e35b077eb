/* Findings: what is wrong in a view of the cluster, and what the operator can do about it.
 * finding_rules.h has the table, judge.c and judge_member.c the conditions. All of it is pure.
 * docs/monitoring.md lists the codes, and deploy/monitoring/craton.rules.yml has the same
 * thresholds. */
#pragma once
#include "common/status/view.h"
#include "common/messages/craton.pb-c.h"

#define STATUS_DAY_S INT64_C(86400)
#define STATUS_EXPIRY_S (14 * STATUS_DAY_S) /* a certificate with less time left is a warning */
/* a certificate with less time left is at least a note */
#define STATUS_NOTICE_S (90 * STATUS_DAY_S)

enum severity {
	SEVERITY_NOTE,     /* as the operator wants it, or passing */
	SEVERITY_WARNING,  /* applications are served, but something needs attention */
	SEVERITY_CRITICAL, /* applications see errors */
};
const char *severity_name(enum severity severity);

enum finding_trait {
	TRAIT_FAILS = 1 << 0,     /* `craton status` exits with 1 */
	TRAIT_OUT = 1 << 1,       /* the member does not serve; always with TRAIT_FAILS */
	TRAIT_PAGE_ONLY = 1 << 2, /* `craton status` shows it in another way */
	TRAIT_NOT_DEV = 1 << 3,   /* useless in a cluster of `craton dev` */
	TRAIT_CLAUSE = 1 << 4,    /* the text has a subject of its own */
};

enum finding_id {
#define RULE(id, ...) id,
#include "common/status/finding_rules.h"
#undef RULE
	FINDING_ID_COUNT
};

/* In text and remedy, $N stands for the subject, $F for the craton.conf, and $1 to $3 for the
 * finding's details. Commands stand in `backticks`. $L, $C, $S, $R and $E are the steps that read
 * the subject's log, check, start, restart and end it, as its runner needs
 * (common/base/terminal/advice.h). */
struct finding_rule {
	const char *code; /* for programs, and never changed: "member_unreachable" */
	enum severity severity;
	unsigned traits;
	const char *text, *remedy; /* without a capital or a full stop */
};
const struct finding_rule *finding_get_rule(enum finding_id id);

#define FINDING_SUBJECT_SIZE 272
#define FINDING_DETAILS_MAX 3
struct cluster_finding {
	enum finding_id id;
	const struct finding_rule *rule;
	/* the name of a member, or several with commas; empty: the cluster */
	char subject[FINDING_SUBJECT_SIZE];
	char text[1280], remedy[1024]; /* they may have any bytes of a name, label or path */
};
/* `details` ends with NULL. Texts that do not fit are cut. */
void finding_init(struct cluster_finding *finding, enum finding_id id, const char *subject,
                  int64_t runner, const char *file, const char *const *details);

struct finding_words {
	char text[1600];
};
/* As sentences: "Node b is starting", "Start it." */
struct finding_words finding_state_text(const struct cluster_finding *finding);
struct finding_words finding_state_remedy(const struct cluster_finding *finding);

/* ---- judging a view */

typedef void finding_visitor(void *context, const struct cluster_finding *finding);
/* Visits the findings of each member, then those of the cluster. */
void status_judge(const struct cluster_view *view, finding_visitor *visit, void *context);
/* The reason why the member does not serve comes first. */
void status_judge_member(const struct cluster_view *view, const struct view_member *member,
                         finding_visitor *visit, void *context);
/* Why the member does not serve. False if it serves, as far as is known. */
bool status_find_trouble(const struct cluster_view *view, const struct view_member *member,
                         struct cluster_finding *out);
/* The number of findings of each id. */
void status_count_findings(const struct cluster_view *view, size_t counts[FINDING_ID_COUNT]);
/* Whether a finding has TRAIT_FAILS. */
bool status_has_failure(const struct cluster_view *view);
/* The number of members whose tokens do not open keys that other members make. */
size_t status_count_odd_tokens(const Craton__Status *facts);

/* The age of the oldest change that is in no backup; 0: there is none. */
int64_t status_measure_backup_lag_ms(const Craton__Status *facts, int64_t wall_ms);

/* The recorded certificates of clients, administrators and backups that need renewal. Pure. */

/* Renewal is due in the last third of a lifetime, and overdue in the last quarter. A lifetime that
 * is not known is 0 or less. */
bool expiry_is_overdue(int64_t left_s, int64_t lifetime_s);
/* The same for an entry, which is recorded when it is issued. */
bool expiry_is_entry_overdue(const Craton__CertificateInfo *entry, int64_t wall_ms);
/* Keeps for each identity the certificate that was recorded last, is not revoked and does not wait
 * for its holder in list->renewals, if it is overdue or has less than STATUS_NOTICE_S left; frees
 * all other entries. The earliest expiry comes first. Nodes are left out: each reports the
 * certificate that it uses. */
void expiry_keep_due(Craton__CertificateListReply *list, int64_t wall_ms);
