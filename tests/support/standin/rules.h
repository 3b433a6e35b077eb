/* The values that a strict token demands in a template, and those that it presets. */
#pragma once
#include "tests/support/standin/attributes.h"

/* CKR_OK, or the token's answer to a template that breaks one of its rules. */
CK_RV rules_check(CK_SESSION_HANDLE session, const CK_ATTRIBUTE *list, CK_ULONG count,
                  struct kind kind);
/* Adds the demanded values that the template of a new object does not name. */
void rules_preset(struct template *template_, struct kind kind);
