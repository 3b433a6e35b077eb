/* Declarations that the files of node/enrol/ share. */
#pragma once
#include "node/config/config.h"
#include "node/enrol/message.h"
#include "raft/peer/introduction.h"

/* Sends the message and finishes `message`. */
enum err enrol_send_message(struct introduction *introduction, struct buf *message);

/* ---- certificates.c */

struct enrol_signature {
	struct bytes certificate;   /* DER */
	struct bytes intermediates; /* DER, one after the other */
	struct bytes value;
};

/* Signs with the key of `tls`: by SHA-256, or by pure EdDSA. `out` points into `storage`. False if
 * OpenSSL fails. */
bool enrol_sign(struct tls *tls, const struct bytes *data, struct buf *storage,
                struct enrol_signature *out);
/* ERR_REFUSED unless a node certificate that `tls` trusts has signed `data`. */
enum err enrol_verify(struct tls *tls, const struct bytes *data,
                      const struct enrol_signature *signature, struct pki_description *signer,
                      struct complaint *complaint);
/* The TLS context of a host that waits with a join code: `key`, which is that of the settings,
 * under a self-signed certificate. */
enum err enrol_create_provisional_tls(const struct node_config *config, EVP_PKEY *key,
                                      struct tls **out, struct complaint *complaint);

/* ---- host_files.c */

/* The host's TLS context as it will be once `grant` is stored. ERR_CONFIG if the grant does not fit
 * the files that the host has. */
enum err host_files_try_grant(const struct node_config *config, const struct enrol_grant *grant,
                              struct tls **out, struct complaint *complaint);

/* ---- listener.c */

/* Listens at `address` and greets callers in parallel, so that a silent one delays no other.
 * ERR_CONFIG, ERR_IO, ERR_NO_MEMORY. */
struct enrol_listener;
enum err enrol_listener_open(const struct address *address, struct enrol_listener **out,
                             struct complaint *complaint);
/* Waits for the next greeting to end, with the result of introduction_accept. `introducer` must
 * outlast the listener. ERR_NOT_YET: `other_fd` (-1: none) is readable, or the deadline has
 * passed. */
enum err enrol_listener_accept(struct enrol_listener *listener, const struct introducer *introducer,
                               int other_fd, deadline_ms deadline, struct introduction *out,
                               struct complaint *complaint);
/* Ends all of its threads. Accepts NULL. */
void enrol_listener_close(struct enrol_listener *listener);
