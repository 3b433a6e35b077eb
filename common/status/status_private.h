/* Helpers that the source files of common/status/ share. A "finding" is a problem or a notice that
 * the status reports about the cluster or a member. The findings, the status text and the JSON
 * output all use these functions, so they apply the same thresholds to the same facts. */
#pragma once
#include "common/status/spare.h"
#include "common/status/render.h"

/* ---- facts.c: formatting and thresholds */

/* Returns `number` as decimal text. */
struct status_words status_format_number(uint64_t number);

/* Returns the age of the cluster's latest backup in milliseconds. The result is never negative,
 * even if the clock of the node that took the backup was ahead. */
int64_t status_measure_backup_age_ms(const struct cluster_view *view);

/* Returns true if the cluster has objects, and has either no backup or only backups that are more
 * than 8 days old. */
bool status_is_backup_due(const struct cluster_view *view);

/* Returns true if the directory (the replicated database) has reached 80 % of the size at which new
 * objects are refused. Returns false if that limit is not known. */
bool status_is_nearly_full(const Craton__Status *facts);

/* Returns the member whose token has the label and serial number of `spare`. That happens when a
 * spare token has been put into service, for example after a disaster. Returns NULL if no member
 * uses the token. */
const struct view_member *status_find_spare_user(const struct cluster_view *view,
                                                 const Craton__SpareToken *spare);

/* Sets *out to the finding for `note`, which describes PKCS#11 calls that some tokens do not serve
 * normally. Returns false if the note needs no finding, because a member merely leaves these calls
 * to other members or serves them in another way. */
bool status_find_call_finding(const Craton__CallNote *note, enum finding_id *out);

/* ---- judge.c: reporting findings */

/* The state of one pass that derives the findings from a view of the cluster. */
struct judging {
	const struct cluster_view *view;

	/* The callback that receives each finding, and its first argument. */
	finding_visitor *visit;
	void *context;
};

/* Builds the finding `id`, and passes it to the callback of `judging`. `subject` is the name of the
 * member concerned, or "" for the whole cluster. `details` is a NULL-terminated list of the values
 * for $1, $2 and $3 in the finding's texts. */
void judge_report(const struct judging *judging, enum finding_id id, const char *subject,
                  const char *const *details);

/* Reports the findings about the certificates of all but nodes. The view must have facts. */
void judge_holders_certificates(const struct judging *judging);

/* Reports the findings about members that fail together. The view must have facts. */
void judge_sharing(const struct judging *judging);

/* DETAILS and NO_DETAILS build the NULL-terminated list `details` for judge_report. */
#define DETAILS(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define NO_DETAILS DETAILS(NULL)

/* Formats a number as decimal text, which is valid until the end of the statement. */
#define NUMBER(number) (status_format_number((uint64_t)(number)).text)

/* Returns true if the node that sent `status` does not serve because its directory is still below
 * LEVEL_FLOOR. Such a directory lacks many facts about the cluster. `status` may be NULL. */
bool status_awaits_floor(const Craton__Status *status);
