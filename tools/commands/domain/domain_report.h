/* The file of `cratond domain check --report`: a token's answers as lines of text, which its owner
 * can read before sending them, and which tests/standin replays. The first two lines give the
 * format and the version of cratond. Each further line begins with one of these words:
 *
 *   library, token                    vendor, model, versions and flags
 *   requirement, level, sessions, key the results that the command prints
 *   trait                             a field of struct traits
 *   mechanism                         number, least and greatest key size, flags, name
 *   answer                            a question's name and id, outcome, return code, meaning
 *                                     (question_answers.h), and outcome and code in several parts
 *
 * It holds no PIN and no key, and nothing that names this one token or its host: no label, serial
 * number, URI or path. */
#pragma once
#include "backend/survey/requirements.h"
#include <stdio.h>

/* `found`: the survey's findings, as far as it came. ERR_IO. */
enum err domain_report_write(FILE *out, const struct requirements_report *report,
                             const struct capabilities *found, struct complaint *complaint);
