/* Keeps a replacement of the domain keys from taking a key away from another member.
 *
 * A converted seal nearly always holds the same bytes as before. But a key that another token has
 * sealed may get another form (enum seal_change). The members' token records show which tokens
 * depend on the old form. */
#pragma once
#include "backend/key/convert/seal_conversion.h"
#include "node/proof/proof_view.h"

/* Works like seal_conversion_check, and also returns ERR_REFUSED if another member could no longer
 * open the key. `view` has the records for the old domain, or is NULL if there are none. `self` is
 * this node's id. */
enum err other_tokens_check_object(struct proof_view *view, uint64_t self,
                                   struct domain *old_domain, const Craton__Object *object,
                                   struct complaint *complaint);
