/* A token in a domain, with the findings of its survey, which the nodes of many tests copy. Making
 * and surveying a token costs more than most of those tests do.
 *
 * `test-node-surveyed-token FOLDER` makes it, and $SURVEYED_TOKEN names that folder; the scripts of
 * the tiers do both. Without the variable, each test makes and surveys a token of its own. */
#pragma once
#include "tests/support/softhsm.h"

#define SURVEYED_TOKEN_FINDINGS "findings" /* the file beside SoftHSM's folder `tokens` */
#define SURVEYED_TOKEN_FINDINGS_SIZE_MAX (16u << 20)

/* Replaces softhsm_start and domain_create for the one token `a`. The next survey of a node in this
 * process returns the saved findings. Returns false, and does nothing, if there is no surveyed
 * token or the test has chosen another module. */
bool surveyed_token_copy(struct softhsm *softhsm);
