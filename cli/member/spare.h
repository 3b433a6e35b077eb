/* Spare tokens of the domain, as the nodes know them. */
#pragma once
#include "cli/command.h"

/* Tells the cluster of a spare token, or has it forget one. */
enum err spare_set(struct admin *admin, Craton__SpareToken *token, bool is_removed, struct complaint *complaint);
