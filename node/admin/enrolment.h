/* The two messages of an enrolment, from memory to text and back, each signed by a node of the cluster. */
#pragma once
#include "backend/domain/level.h"
#include "base/buf.h"
#include "base/digest.h"
#include "node/config/config.h"

#define ENROLMENT_TEXT_MAX (64u << 10) /* bytes of one message's text */

/* This node's TLS key and certificate, and the authority that both sides' certificates must be issued by. */
struct voucher;
enum err voucher_open(const struct node_config *config, struct voucher **out, struct complaint *complaint);
void voucher_close(struct voucher *voucher); /* accepts NULL */

/* The operators compare this by eye: 64 hex digits in groups. */
#define FINGERPRINT_SIZE 80
void fingerprint(const void *data, size_t size, char text[FINGERPRINT_SIZE]);

/* -----BEGIN CRATON ENROLMENT REQUEST----- …, added to `out`. `level`: at which the token is to hold the keys. Older versions know no other than trusted, and refuse
 * its signature. */
enum err enrolment_request_write(const struct voucher *voucher, const struct bytes *transport_key, enum domain_level level, struct buf *out,
                                 struct complaint *complaint);
/* Who asks (a node of the cluster, by certificate and signature) and the transport key, added to the buf. */
enum err enrolment_request_read(const struct voucher *voucher, const void *text, size_t size, struct identity *who,
                                struct buf *transport_key, struct complaint *complaint);
/* Without certificate: the operator who gives the keys has to compare the fingerprint of the transport key. */
struct enrolment_asker {
	char name[IDENTITY_NAME_MAX + 1]; /* as its settings have it */
	char label[33], serial[17];       /* its token's */
	bool is_spare;                    /* that token is no node's */
	enum domain_level level;          /* at which that token is to hold the keys */
	bool takes_pair;                  /* set by enrolment_unsigned_read, of signed requests, too: the domain's RSA pair may follow the keys */
};
enum err enrolment_unsigned_write(const struct enrolment_asker *asker, const struct bytes *transport_key, struct buf *out, struct complaint *complaint);
/* ERR_NOT_FOUND: it is signed, so enrolment_request_read tells more; the transport key is added all the same. */
enum err enrolment_unsigned_read(const void *text, size_t size, struct enrolment_asker *asker, struct buf *transport_key, struct complaint *complaint);
/* `voucher` NULL: an answer without certificate, and one that is not checked. */
enum err enrolment_answer_write(const struct voucher *voucher, const struct bytes *transport_key,
                                const struct bytes *wrapped, struct buf *out, struct complaint *complaint);
/* Only an answer to this very transport key. */
enum err enrolment_answer_read(const struct voucher *voucher, const void *text, size_t size,
                               const struct bytes *transport_key, struct identity *who, struct buf *wrapped,
                               struct complaint *complaint);
