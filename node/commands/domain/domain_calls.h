/* The calls that `cratond domain check` reports: those that the token refuses or answers otherwise than the standard, and, if its node runs, those that
 * the node leaves to other members. */
#pragma once
#include "backend/survey/question/question_answers.h"
#include "node/config/config.h"

/* Only call_notes is set. NULL without memory, which the others accept. */
Craton__Status *domain_calls_find(const struct node_config *config, const struct question_answers *answers);
void domain_calls_free(Craton__Status *calls);
/* To stdout. */
void domain_calls_show(const Craton__Status *calls);
