/* The steps of a conversion to a new domain (conversion.h), for the files of store/transfer. */
#pragma once
#include "store/transfer/conversion.h"
#include "store/transfer/refounding.h"

/* Replaces the seal of every object, and sets *count to their number. Destroyed slots lose their
 * PINs. Only a failed callback writes `complaint`. */
enum err conversion_replace_seals(struct directory *directory, const struct conversion *conversion,
                                  uint64_t *count, struct complaint *complaint);

/* Makes all changes of refounding->conversion, as the last step in the transaction of
 * directory_refound. A failure of the database leaves `complaint` unchanged. */
enum err conversion_write_all(struct directory *directory, const struct refounding *refounding,
                              struct complaint *complaint);

/* Rebuilds the file after that transaction, so that its unused bytes hold no old seal or PIN
 * verifier. This also checks every row. */
enum err conversion_rebuild_file(struct directory *directory);
