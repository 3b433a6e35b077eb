/*
 * A finding is the result of one check by `craton doctor`. It has a level and a text, and a remedy
 * if something is wrong.
 */
#pragma once
#include "common/base/text/json_output.h"
#include <stddef.h>
#include <stdio.h>

enum finding_level { FINDING_OK, FINDING_SKIPPED, FINDING_WARNING, FINDING_ERROR };

#define FINDING_TEXT_SIZE 1024
struct doctor_finding {
	enum finding_level level;

	/* The name of the check, a string constant such as "settings", "member" or "slot". */
	const char *check;

	/*
	 * The name of the member that the finding is about, or "" if it is about no single member.
	 * The finding does not own the string.
	 */
	const char *member;

	/*
	 * The description of the result, and the advice to the user. Both are UTF-8 without control
	 * characters.
	 */
	char text[FINDING_TEXT_SIZE], remedy[FINDING_TEXT_SIZE];
};

/* The most findings in one run. It allows four for each examined address, plus the general ones. */
#define FINDINGS_MAX 320
struct findings {
	size_t count;

	struct doctor_finding list[FINDINGS_MAX];
};

/*
 * Appends a finding with the level FINDING_OK and no text, and returns it for the caller to fill.
 */
struct doctor_finding *findings_add(struct findings *findings, const char *check,
                                    const char *member);

/* Sets the finding's level, and formats its text. Control characters are escaped. */
void finding_set(struct doctor_finding *finding, enum finding_level level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Formats the finding's remedy, which tells the user what to do. */
void finding_advise(struct doctor_finding *finding, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Returns the number of findings that have exactly this level. */
size_t findings_count(const struct findings *findings, enum finding_level level);

void findings_print(FILE *out, const struct findings *findings);
json_t *findings_to_json(const struct findings *findings);
