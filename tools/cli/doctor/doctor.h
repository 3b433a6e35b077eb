/* An examination of the way from an application to its slot: settings, certificates, members, slot
 * and PIN. */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/doctor/exam.h"
#include "common/status/findings.h"

/* a member may have one address in craton.conf and another in the cluster's list */
#define EXAMS_MAX ((size_t)2 * MEMBERS_MAX)

struct doctor {
	char user[64];
	struct client_config config;
	struct tls *tls;
	struct member_exam exams[EXAMS_MAX];
	size_t exam_count;
	const Craton__MemberListReply *members; /* the newest list that a member gave; NULL: none */
	const Craton__SlotInfo *slot;           /* within an exam; NULL: it was not found */
	struct findings findings;
	bool is_usable; /* the application can use existing keys, as far as that was checked */
	bool lacks_majority;
};

/* Runs all checks. `conf` NULL: the file that the library finds. `pin` NULL: no login. Returns NULL
 * without memory. */
struct doctor *doctor_examine(const char *conf, const struct secret *pin);
void doctor_destroy(struct doctor *doctor);
void doctor_print(FILE *out, const struct doctor *doctor);

/* ---- the checks of an examination, in their order. Each adds its findings. */

/* Loads `config` and `tls`. False if C_Initialize would fail. */
bool doctor_check_settings(struct doctor *doctor, const char *conf);
/* Members, majority, clocks and versions, from the exams alone. */
void doctor_check_cluster(struct doctor *doctor);
void doctor_check_slot(struct doctor *doctor, const struct secret *pin);
/* Not a part of doctor_examine. It needs a usable slot, and an administrator's settings or
 * options->pin. */
void doctor_check_labels(struct doctor *doctor, const struct options *options);
