/* A mark is a short hash by which the nodes tell each other which host and which token they use,
 * in their vitals. It is only a claim. It serves findings (common/status/sharing.h), and never
 * decides about access. A mark is positive, so 0 and -1 stand for "not reported".
 *
 * Nodes of different releases compare their marks, so the hashes must never change. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdint.h>

/* The owner's word for a host or a device that fails together with no other. */
#define MARK_INDEPENDENT "independent"

/* Returns the mark of `text`, or 0 if it is NULL. */
int64_t mark_text(const char *text);

/* Returns the mark of a token with this model and serial number, both without padding. */
int64_t mark_token(const char *model, const char *serial);

/* Returns the mark of a token's label, model and serial number, for its TokenRecord. */
int64_t mark_token_info(const CK_TOKEN_INFO *info);

/* Returns the mark of this host's name and machine id. A container has one of its own. */
int64_t mark_machine(void);

/* Returns the mark of the running kernel, which the containers on a host share, or 0 if it is not
 * known. It changes with each boot. */
int64_t mark_kernel(void);
