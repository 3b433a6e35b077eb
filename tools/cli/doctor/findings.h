/* The results of `craton doctor`: one finding for each check, with a remedy where something is
 * wrong. */
#pragma once
#include "common/base/text/json_output.h"
#include <stddef.h>
#include <stdio.h>

enum finding_level { FINDING_OK, FINDING_SKIPPED, FINDING_WARNING, FINDING_ERROR };

#define FINDING_TEXT_SIZE 1024
struct doctor_finding {
	enum finding_level level;
	const char *check;  /* a constant: "settings", "member", "slot" ... */
	const char *member; /* borrowed; "" if the finding is about no single member */
	/* UTF-8 without control characters */
	char text[FINDING_TEXT_SIZE], remedy[FINDING_TEXT_SIZE];
};

#define FINDINGS_MAX 320 /* four for each address that is probed, and those about the whole */
struct findings {
	size_t count;
	struct doctor_finding list[FINDINGS_MAX];
};

/* Appends a finding without a text. */
struct doctor_finding *findings_add(struct findings *findings, const char *check,
                                    const char *member);
void finding_set(struct doctor_finding *finding, enum finding_level level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void finding_advise(struct doctor_finding *finding, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

size_t findings_count(const struct findings *findings, enum finding_level level);
void findings_print(FILE *out, const struct findings *findings);
json_t *findings_to_json(const struct findings *findings);
