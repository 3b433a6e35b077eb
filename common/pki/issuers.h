/* Short marks of the authorities above a certificate. The cluster's record keeps them, to tell
 * later whether the nodes still trust one of them. A mark is a hash of an issuer's key identifier
 * (RFC 5280, 4.2.1.1), or else of its name. It informs an administrator, and never admits a
 * certificate. */
#pragma once
#include "common/pki/certificate.h"
#include "common/wire/transport/peer_certificate.h"

struct issuer_marks {
	uint8_t bytes[ISSUER_MARKS_SIZE_MAX];
	size_t size;
};

struct issuer_marks issuers_mark_chain(const pki_certificates *chain);
/* The marks that a certificate of this authority may have: with its key identifier, or without. */
struct issuer_marks issuers_mark_authority(X509 *authority);
/* Whether both have a mark in common. */
bool issuers_match(ProtobufCBinaryData a, ProtobufCBinaryData b);
