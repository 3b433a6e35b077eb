/* Shared by the files of status/. The findings use the same thresholds as the lines and fields
 * about the same facts. */
#pragma once
#include "common/status/findings.h"

/* facts.c */
struct status_words {
	char text[FINDING_SUBJECT_SIZE];
};
struct status_words status_format_number(uint64_t number);
/* "3 h", "9 days". */
struct status_words status_format_age(int64_t ms);
/* With `separator` between them; cut where they do not fit. */
struct status_words status_join_texts(char *const *texts, size_t count, const char *separator);

/* At least 0: the clock of the node that took it may be ahead. */
int64_t status_measure_backup_age_ms(const struct cluster_view *view);
bool status_is_backup_due(const struct cluster_view *view);
bool status_is_backup_behind(const struct cluster_view *view);
bool status_is_nearly_full(const Craton__Status *facts);
bool status_is_check_due(const Craton__SpareToken *spare, int64_t wall_ms);
/* The member that uses the token by now, as after a disaster; NULL: it is spare. */
const struct view_member *status_find_spare_user(const struct cluster_view *view,
                                                 const Craton__SpareToken *spare);
/* False for calls that a member merely leaves to others, or serves in another way. */
bool status_find_call_finding(const Craton__CallNote *note, enum finding_id *out);

/* judge.c */
struct judging {
	const struct cluster_view *view;
	finding_visitor *visit;
	void *context;
};
void judge_report(const struct judging *judging, enum finding_id id, const char *subject,
                  const char *const *details);

#define DETAILS(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define NO_DETAILS DETAILS(NULL)
#define NUMBER(number) (status_format_number((uint64_t)(number)).text)
