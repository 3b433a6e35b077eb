/* Adjusts the options that advised commands get (common/base/command/advised_command.h) to facts
 * that a command learns while it runs. */
#pragma once
#include "common/wire/transport/tls.h"
#include <stdint.h>

/* Notes the slot that the command works in, also if a URI or the settings have chosen it. `label`
 * is empty if it would not single the slot out. */
void advice_note_slot(uint32_t id, const char *label);

/* Notes the kind of certificate that the settings have. Commands that cannot use such a certificate
 * do not get these settings, because their advice is for an administrator. */
void advice_note_role(enum identity_kind role);
