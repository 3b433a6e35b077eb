/* Declarations that the files of node/enrol/ share. Enrolment is the exchange in which a new host
 * receives from a member what it needs to join the cluster. */
#pragma once
#include "node/config/config.h"
#include "node/enrol/message.h"
#include "raft/peer/introduction.h"

/* Sends `message` over the connection `introduction`, and frees the buffer in any case. Returns
 * ERR_TOO_BIG if building the message had failed, or an error of introduction_send. */
enum err enrol_send_message(struct introduction *introduction, struct buf *message);

/* ---- certificates.c */

/* A node's signature on an enrolment message, with the certificates that are needed to verify
 * it. */
struct enrol_signature {
	/* The signer's certificate, in DER. */
	struct bytes certificate;

	/* The certificates of the intermediate authorities, in DER, one after the other. */
	struct bytes intermediates;

	/* The bytes of the signature. */
	struct bytes value;
};

/* Signs `data` with the private key of `tls`, using SHA-256, or pure EdDSA for an Edwards key.
 * `out` points into `storage`, which must be empty at first. Returns false if OpenSSL fails. */
bool enrol_sign(struct tls *tls, const struct bytes *data, struct buf *storage,
                struct enrol_signature *out);

/* Verifies that `data` was signed with a node certificate that `tls` trusts, and describes that
 * certificate in `signer`. Returns ERR_REFUSED otherwise. */
enum err enrol_verify(struct tls *tls, const struct bytes *data,
                      const struct enrol_signature *signature, struct pki_description *signer,
                      struct complaint *complaint);

/* Creates the TLS context of a host that waits to join with a join code and has no certificate yet.
 * The context uses a self-signed certificate for `key`, which must be the key in config->key_file.
 * The caller destroys *out. */
enum err enrol_create_provisional_tls(const struct node_config *config, EVP_PKEY *key,
                                      struct tls **out, struct complaint *complaint);

/* ---- host_files.c */

/* Creates the TLS context that the host will have once `grant`, the certificates and cluster secret
 * that it has received, is stored. No file is written. Returns ERR_CONFIG if the grant does not fit
 * the host's existing files. On success the caller destroys *out. */
enum err host_files_try_grant(const struct node_config *config, const struct enrol_grant *grant,
                              struct tls **out, struct complaint *complaint);

/* ---- listener.c */

/* A listening socket that runs the handshakes of incoming connections in parallel, so that a silent
 * caller delays no other. */
struct enrol_listener;

/* Starts to listen at `address`. Returns ERR_CONFIG, ERR_IO or ERR_NO_MEMORY on failure. The caller
 * closes *out with enrol_listener_close. */
enum err enrol_listener_open(const struct address *address, struct enrol_listener **out,
                             struct complaint *complaint);

/* Waits until the handshake of an incoming connection ends, and returns its result from
 * introduction_accept. Returns ERR_NOT_YET if `other_fd` becomes readable or the deadline passes
 * first. `other_fd` may be -1. `introducer` must outlive the listener. */
enum err enrol_listener_accept(struct enrol_listener *listener, const struct introducer *introducer,
                               int other_fd, deadline_ms deadline, struct introduction *out,
                               struct complaint *complaint);

/* Ends the listener's handshake threads, closes its socket and frees it. Accepts NULL. */
void enrol_listener_close(struct enrol_listener *listener);
