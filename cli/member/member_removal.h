/* Notes of `craton member remove` about the member's token. */
#pragma once
#include "cli/member/member.h"

/* Warns if no other member's token opens some kind of key that this member's token opens. `status` is any member's. */
void member_removal_warn(FILE *out, const Craton__Status *status, const char *name);
/* Fetches a status and warns on stderr. */
void member_removal_check(struct member_task *task, const char *name);
/* Says on stderr that the removed member's token still holds the domain keys. */
void member_removal_advise(const char *name, bool is_revoked);
