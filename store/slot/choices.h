/* Changes a slot's limits, and records which of its settings were *chosen* (Craton__SlotChoice).
 *
 * A slot that was created from SLOT_DEFAULTS_LEVEL on has only chosen settings. An older slot may
 * be open, need no login or allow the copying mechanisms merely because that was the default.
 * `craton checkup` reports such a setting until an administrator has set it, to any value.
 *
 * Below that level, the event that creates a slot cannot carry limits. The node then proposes them
 * in a second event, whose source names no client. That event requires a login for session objects
 * too, until the version gate opens. */
#pragma once
#include "store/directory.h"

/* Applies the fields of `change` that the cluster's level knows to `limits`. */
void slot_limits_change(const struct directory *directory, const Craton__SlotSet *change,
                        struct slot_limits *limits);

/* Notes that the settings in `choices` were chosen. It does nothing below SLOT_DEFAULTS_LEVEL. */
void slot_limits_note_choice(const struct directory *directory, uint32_t choices,
                             struct slot_limits *limits);

/* Brings the existing slots to SLOT_DEFAULTS_LEVEL, when the version gate opens. It keeps the
 * choices that the audit trail shows. A slot without a choice about the copying mechanisms refuses
 * them from now on, if the refusal can affect no mechanism of a member and none of its keys. */
[[nodiscard]] enum err slot_choices_note_gate(struct directory *directory);
