/* The slots' PINs in `cratond domain replace`. A PIN's verifier is a MAC under the domain keys, and
 * cannot be converted without the PIN. So the operator keeps each PIN by giving it, replaces it, or
 * leaves it pending (store/slot/pending_pin.h).
 *
 * Call the functions in the order of this file. None of them changes a token or a directory. */
#pragma once
#include "backend/domain/domain.h"
#include "store/transfer/conversion.h"

struct slot_pins;

/* Reads the file of --pins and all PIN files that it names. `path` is NULL without that option, and
 * must outlive *out. Call this before the process becomes the service's user, because the files may
 * be root's. The caller frees *out with slot_pins_destroy, also after an error. */
enum err slot_pins_load(const char *path, struct slot_pins **out, struct complaint *complaint);

/* Reads the slots of the old `directory`, and prints a table of their PINs. Returns ERR_CONFIG if
 * the file does not fit the slots. */
enum err slot_pins_list(struct slot_pins *pins, struct directory *directory,
                        struct complaint *complaint);

/* Checks the PINs that the file keeps against their verifiers under the `old` domain, and returns
 * ERR_REFUSED if one is wrong. Without a file, and with `may_prompt`, prompts for the PINs if there
 * is a terminal. A dry run passes false. All other PINs are left pending, with a warning. */
enum err slot_pins_collect(struct slot_pins *pins, struct domain *old, bool may_prompt,
                           struct complaint *complaint);

/* Does the work of conversion.convert_pin, with a verifier under the `next` domain. */
enum err slot_pins_convert(const struct slot_pins *pins, struct domain *next,
                           const struct slot_record *slot, Craton__Role role,
                           struct converted_pin *out, struct complaint *complaint);

/* Adds the list "pins" to json_result(). With `is_replaced`, also prints the commands that set the
 * pending PINs. */
void slot_pins_report(const struct slot_pins *pins, bool is_replaced);

/* Wipes the PINs. Accepts NULL. */
void slot_pins_destroy(struct slot_pins *pins);
