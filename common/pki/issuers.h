/* A "mark" is a short hash that identifies a certificate authority. It is computed from the
 * authority's key identifier (RFC 5280, 4.2.1.1), or from its name if there is no identifier.
 *
 * The cluster's record of a certificate keeps the marks of its issuers. A command can then tell an
 * administrator whether the nodes still trust one of those issuers. Marks are only informative, and
 * never decide whether a certificate is accepted. */
#pragma once
#include "common/pki/certificate.h"
#include "common/wire/transport/peer_certificate.h"

/* A list of 8-byte hashes ("marks") that each identify an authority. `size` is in bytes. */
struct issuer_marks {
	uint8_t bytes[ISSUER_MARKS_SIZE_MAX];
	size_t size;
};

/* Returns a short hash of the issuer of each certificate in `chain`, for as many as fit. */
struct issuer_marks issuers_mark_chain(const pki_certificates *chain);

/* Returns the two short hashes that identify `authority` as an issuer, for comparison with the
 * result of issuers_mark_chain. One is computed from the authority's key identifier, and the other
 * from its name. */
struct issuer_marks issuers_mark_authority(X509 *authority);

/* Returns true if two lists of issuer hashes (the bytes of a struct issuer_marks) have a hash in
 * common. */
bool issuers_match(ProtobufCBinaryData a, ProtobufCBinaryData b);
