/* A host whose node does not run yet waits to be called by the cluster, and takes the domain's keys from it: for `cratond join` and
 * `cratond domain enroll`. It listens on [raft] listen, where the node will listen later. */
#pragma once
#include "node/admin/enrolment_call.h"
#include "node/config/config.h"

struct reception {
	const struct node_config *config;
	struct introducer introducer;
	int listening;
};

/* What the host has, and what it lacks. */
struct reception_guest {
	uint64_t id;                     /* of its state folder; 0: it has none yet */
	bool is_enrolled;                /* its token holds the keys of `domain`; else the rest is set */
	uint8_t domain[DOMAIN_ID_SIZE];
	const struct voucher *voucher;
	struct enrolment *enrolment;
	const struct buf *transport_key;
	enum domain_level level;         /* at which the token is to hold them */
	/* The member's id, before the cluster hears that all is done. NULL: nothing is to be kept. */
	enum err (*keep_id)(void *context, uint64_t id, struct complaint *complaint);
	void *context;
	char caller[IDENTITY_NAME_MAX + 1]; /* the node that called last */
};

/* ERR_CONFIG, ERR_NO_MEMORY. `tls` and `secret` must outlast it. */
enum err reception_open(const struct node_config *config, struct tls *tls, const struct secret *secret, struct reception *out, struct complaint *complaint);
void reception_close(struct reception *reception);

/* Answers one call. ERR_OK: the token holds the keys, and the cluster knows. Other errors: wait for the next call; the complaint is for the operator of
 * this host, and empty if the call was in order (the administrator compares the fingerprint first). */
enum err reception_answer(struct reception *reception, struct reception_guest *guest, struct complaint *complaint);
