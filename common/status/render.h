/* Formats a view of the cluster (common/status/view.h) as text for people (common/status/text.c)
 * and as JSON for programs (common/status/json.c). The JSON fields are a released interface, which
 * packaging/man/craton.1 documents. The caller owns each JSON value that a function returns. */
#pragma once
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include "common/status/findings.h"

/* Formats a wall clock time as a date in UTC, such as "2027-01-31". */
struct date_text status_format_date(int64_t wall_ms);

/* Formats a wall clock time as a date and time in UTC, such as "2027-01-31 14:05 UTC". */
struct date_text status_format_time(int64_t wall_ms);

/* A short text that is returned by value, so that the caller frees nothing. */
struct status_words {
	char text[FINDING_SUBJECT_SIZE];
};

/* Returns a duration of `ms` milliseconds as text in one unit, such as "5 min", "3 h" or "9
 * days". */
struct status_words status_format_age(int64_t ms);

/* Returns the `count` texts joined by `separator`. A result that is too long is truncated. */
struct status_words status_join_texts(char *const *texts, size_t count, const char *separator);

/* One sentence, in a struct so that it can be returned by value. */
struct status_sentence {
	char text[200];
};

/* Returns a sentence that says how long the cluster keeps destroyed objects (the setting
 * keep-destroyed), and how many objects and slots can be undeleted. The text is empty if `facts`
 * does not report this, or if the setting is off and nothing is kept. */
struct status_sentence status_describe_grace(const Craton__Status *facts);

/* Checks the list of approvals in a node's reply before it is shown. Returns true if every approver
 * has a key hash, and every act (a change that waits for votes) names the administrator who asked
 * for it. Returns false if `approvals` is NULL. */
bool status_are_approvals_well_formed(const Craton__Approvals *approvals);

/* The column titles of the table of members in `craton status`, in the order of
 * status_row.cells. */
#define STATUS_TITLES "ROLE STATE DUTY CONTACT TERM APPLIED COMMITTED LAST OBJECTS VERSION"

#define STATUS_COLUMNS 10

/* One member's row in the table of `craton status`, with a cell for each word of STATUS_TITLES. */
struct status_row {
	char cells[STATUS_COLUMNS][80];
};

/* Returns the table row of `member`. A cell whose value is not known holds "-". */
struct status_row status_format_row(const struct cluster_view *view,
                                    const struct view_member *member);

/* Prints the lines that `craton status` shows below its table: first the problems, then facts about
 * the cluster, then notes. Each line begins with a name and a colon, so that a script cannot
 * mistake it for a table row. `is_dev` is for a development cluster. It omits the problems and
 * notes that are of no use there (TRAIT_NOT_DEV), and the lines about backups and spare tokens. */
void status_print_lines(FILE *out, const struct cluster_view *view, bool is_dev);

/* Returns the whole document that `craton status --json` prints. */
json_t *status_to_json(const struct cluster_view *view);

/* Adds to `object` the fields that describe `member` in `craton status --json`, beginning with
 * "reachable". The member's name and address are left to the caller. */
void status_add_member_json(json_t *object, const struct cluster_view *view,
                            const struct view_member *member);

/* Returns a JSON object that maps the name of each cluster setting in `facts` to its value. */
json_t *status_settings_to_json(const Craton__Status *facts);

/* Returns a JSON object with the approvers and the acts (changes that wait for votes). `approvals`
 * must have passed status_are_approvals_well_formed. If `approvals` comes from a Status reply, the
 * changes have no description, and the JSON field "words" is omitted. */
json_t *status_approvals_to_json(const Craton__Approvals *approvals);

/* Returns a JSON array of the spare tokens. A spare token belongs to no node, and keeps a copy of
 * the cluster's shared wrapping keys for a recovery. `wall_ms` is the current time, which decides
 * whether it is time to test again that a token can open a backup. */
json_t *status_spares_to_json(const Craton__Status *facts, int64_t wall_ms);

/* Appends a finding to the JSON array that is its context. */
finding_visitor status_add_finding_json;
