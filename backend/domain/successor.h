/* A successor is a domain that is created or enrolled beside those that a token has.
 *
 * Its keys are stored and tested one by one. So a mark, a secret key that has no other use, is
 * stored before the first and destroyed after the last test. While the mark exists, the domain is
 * unfinished: no program opens it, and the next attempt removes it.
 *
 * Only backend/domain/ uses this header. Each function needs the user to be logged in. */
#pragma once
#include "backend/domain/ceremony.h"

/* Checks that the domain with the ceremony's level and number may follow `present` in a token with
 * the domains `list`. It changes nothing. The errors are those of domain_check_beside. */
enum err successor_check(const struct ceremony *ceremony, const struct domain_list *list,
                         const struct domain_entry *present, struct complaint *complaint);

/* Removes any remains under the ceremony's number, and marks that domain as unfinished. */
enum err successor_begin(const struct ceremony *ceremony, struct complaint *complaint);

/* Removes the mark if `err` is ERR_OK, and otherwise the whole domain. Returns the final result.
 * This function logs the user in itself. */
enum err successor_end(struct ceremony *ceremony, enum err err, struct complaint *complaint);

/* Returns true unless the token reports that the domain `present` lacks an RSA pair. Keys that are
 * sealed under a pair need one in the successor too. */
bool successor_needs_pair(const struct ceremony *ceremony, const struct domain_entry *present);

/* Performs the part of successor_check for keys that the operator has made (successor_adopted.c).
 * `old` has the keys of the present domain. */
enum err successor_check_adopted(const struct ceremony *ceremony, const struct domain_list *list,
                                 struct domain_keys *old, struct complaint *complaint);
