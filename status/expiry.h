/* The recorded certificates of clients, administrators and backups that need renewal. Pure. */
#pragma once
#include "wire/craton.pb-c.h"

/* Keeps for each identity the certificate that was recorded last and is not revoked, if it has less than STATUS_EXPIRY_S left; frees all other entries.
 * The earliest expiry comes first. Nodes are left out: each reports the certificate that it uses. */
void expiry_keep_due(Craton__CertificateListReply *list, int64_t wall_ms);
