/*
 * Revoking a key bars it under every name, and revoking a name revokes its keys. So a revocation
 * can stop a holder that the command does not name.
 */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/*
 * Warns on stderr about each valid certificate in `list` that has another name than `target`, and
 * that revoking `target` would bar. A `target` without a key stands for all keys of its name.
 * Returns true if it has warned.
 */
bool shared_keys_warn(const Craton__CertificateListReply *list,
                      const Craton__CertificateInfo *target);
