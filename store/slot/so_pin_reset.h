/* The conditions under which a slot's SO PIN is set without the old one. The event's apply function
 * and its act share them. */
#pragma once
#include "store/directory.h"

/* Returns the log index at which the slot was last created, initialised or undeleted. */
uint64_t slot_get_life_start(const struct slot_record *slot);

/* Sets *outcome to the result that the SoPinReset in `event` has, apart from approvals. With
 * OUTCOME_DONE, *slot is its slot. Only the thread that applies events may call this. */
enum err so_pin_reset_judge(struct directory *directory, const Craton__Event *event,
                            struct slot_record *slot, enum outcome *outcome);
