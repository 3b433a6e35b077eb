/* The file of `cratond domain check --report`: a token's answers as lines of text, which its owner can read before sending them, and which
 * tests/standin replays. docs/tokens.md describes the lines.
 *
 * It holds no PIN and no key, and nothing that names this one token or its host: no label, serial number, URI or path. */
#pragma once
#include "backend/survey/requirements.h"
#include <stdio.h>

/* Creates or empties the file. The caller closes *out. ERR_IO. */
enum err domain_report_open(const char *path, FILE **out, struct complaint *complaint);
/* `found`: the survey's findings, as far as it came. ERR_IO. */
enum err domain_report_write(FILE *out, const struct requirements_report *report, const struct capabilities *found, struct complaint *complaint);
