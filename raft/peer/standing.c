/* The standing of another node's certificate. Each connection's own thread keeps it up to date, for
 * the price of two atomics while nothing changes.
 *
 * Dates count in the handshake only. The nodes' certificates expire together, and the cluster would
 * end with its connections. */
#include "raft/peer/greeting.h"
#include <openssl/x509.h>

static uint64_t count_revocations(const struct greeter *greeter)
{
	return greeter->revocations ? greeter->revocations(greeter->context) : 0;
}

void standing_judge(const struct greeter *greeter, struct greeted *with)
{
	with->revocations = count_revocations(greeter);
	if (greeter->judge_certificate)
		with->standing = greeter->judge_certificate(greeter->context, with->id,
		                                            &with->certificate.summary);
	else
		with->standing = PEER_ACCEPTED;
}

bool standing_is_good(enum peer_standing standing)
{
	return standing == PEER_ACCEPTED || standing == PEER_PROVISIONAL;
}

const char *standing_review(const struct greeter *greeter, struct greeted *with)
{
	uint64_t generation = tls_generation(greeter->tls);
	if (generation != with->tls_generation) {
		int64_t expires_ms;
		int result = peer_certificate_verify(&with->certificate, greeter->tls,
		                                     PEER_ANY_TIME, &expires_ms);
		if (result != X509_V_OK)
			return "its certificate's authority was withdrawn";
	}
	with->tls_generation = generation;

	if (with->standing == PEER_PROVISIONAL || count_revocations(greeter) != with->revocations)
		standing_judge(greeter, with);
	return standing_is_good(with->standing) ? NULL : STANDING_REVOKED_TEXT;
}
