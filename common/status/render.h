/* A view of the cluster as text for people (text.c), and as JSON for programs (json.c). The JSON
 * fields are a released interface: packaging/man/craton.1. */
#pragma once
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include "common/status/findings.h"

/* "2027-01-31", in UTC. */
struct date_text status_format_date(int64_t wall_ms);
/* "2027-01-31 14:05 UTC". */
struct date_text status_format_time(int64_t wall_ms);
struct status_sentence {
	char text[200];
};
/* The grace period and what is kept. Empty if the node does not tell, or the period is off and
 * nothing is kept. */
struct status_sentence status_describe_grace(const Craton__Status *facts);

/* Whether a node has sent them, each approver with a key and each act with its asker. Accepts
 * NULL. */
bool status_are_approvals_well_formed(const Craton__Approvals *approvals);

#define STATUS_TITLES "ROLE STATE DUTY CONTACT TERM APPLIED COMMITTED LAST OBJECTS VERSION"
#define STATUS_COLUMNS 10
struct status_row {
	char cells[STATUS_COLUMNS][80];
};
struct status_row status_format_row(const struct cluster_view *view,
                                    const struct view_member *member);
/* The lines below the table: problems, facts, and notes. Each begins with a name and a colon, so
 * that no script takes it for a row. `is_dev` leaves out TRAIT_NOT_DEV, backups and spare
 * tokens. */
void status_print_lines(FILE *out, const struct cluster_view *view, bool is_dev);

/* The document of `craton status --json`. */
json_t *status_to_json(const struct cluster_view *view);
/* Adds the member's fields from "reachable" on. */
void status_add_member_json(json_t *object, const struct cluster_view *view,
                            const struct view_member *member);
json_t *status_settings_to_json(const Craton__Status *facts);
/* For well-formed ones. The acts of a Status have no words. */
json_t *status_approvals_to_json(const Craton__Approvals *approvals);
json_t *status_spares_to_json(const Craton__Status *facts, int64_t wall_ms);
