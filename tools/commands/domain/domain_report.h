/* Writes the file of `cratond domain check --report`, which records how a token answered the test
 * calls. The file is plain text, so that the token's owner can read it before sending it.
 * tests/support/standin can replay it to imitate the token.
 *
 * The first two lines give the format and the version of cratond. Each further line begins with one
 * of these words:
 *
 *   library, token                     the vendor, model, versions and flags
 *   requirement, level, sessions, key  the results that the command prints
 *   trait                              a field of struct traits
 *   mechanism                          its number, least and greatest key size, flags and name
 *   answer                             a test call's name and id, its outcome, return code and
 *                                      meaning, and its outcome and return code as a multi-part
 *                                      operation (backend/survey/question/question_answers.h)
 *
 * The file holds no PIN and no key. It also holds nothing that identifies the individual token or
 * its host: no label, serial number, URI or path. */
#pragma once
#include "backend/survey/requirements.h"
#include <stdio.h>

/* Writes the report file of `cratond domain check` to `out`, and flushes it. `found` holds the
 * token's answers to the survey (the test of its mechanisms), which may be incomplete. Returns
 * ERR_IO if writing fails. */
enum err domain_report_write(FILE *out, const struct requirements_report *report,
                             const struct capabilities *found, struct complaint *complaint);
