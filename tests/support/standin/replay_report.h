/* A file of `cratond domain check --report` (tools/commands/domain/domain_report.h), as the
 * stand-in needs it. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "backend/token/offered.h"

struct replay_report {
	char maker[33], model[17];
	unsigned firmware[2];
	char settings[512]; /* the stand-in's, that give the token's traits and findings */
	struct mechanism mechanisms[MECHANISMS_MAX];
	size_t mechanism_count;
	struct {
		char name[32];
		CK_RV why;
	} unserved[64]; /* kinds of keys that the token lists, and fails on */
	size_t unserved_count;
	struct question_answers answers;
};

/* False, with a line on stderr, if the file is no such report. `out` is to be finished in either
 * case. */
bool replay_report_read(const char *path, struct replay_report *out);
void replay_report_finish(struct replay_report *report);
/* NULL if the token does not list it. */
const struct mechanism *replay_report_find_mechanism(const struct replay_report *report,
                                                     CK_MECHANISM_TYPE type);
