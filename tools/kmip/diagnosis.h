/* Finds out why the slot does not serve. PKCS#11 has the same return code for an outage and for a
 * refusal, so the program examines the members of craton.conf itself, as `craton doctor` does. */
#pragma once
#include "tools/exam/exam.h"
#include "tools/kmip/service/service.h"

/* Reads the library's craton.conf and its TLS files, and sets `diagnose` and `waits_for_members` in
 * `settings`. The files' contents are kept until the process ends. */
enum err diagnosis_attach(struct service_settings *settings, struct complaint *complaint);

/* Draws the conclusion from `exams`, which has one entry for each member of `config`. The function
 * is pure. */
struct service_diagnosis diagnosis_conclude(const struct client_config *config,
                                            const struct member_exam *exams);
