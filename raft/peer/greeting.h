/* How two nodes begin a connection: TLS, then a hello each way, then a frame each way that shows
 * they hold the same secret. A node is who its certificate says, under the id that name is bound
 * to, with the memory it had before: one that comes back with another folder has forgotten its
 * votes and must not be listened to. One that was removed from the cluster is told so: to a program
 * of the first release that means that its memory is lost, and it stops, too.
 *
 * Both sides tell the era of their state (store/transfer/refounding.h). A node of an earlier era
 * was left behind when the cluster was restored or recovered: it is told so, under whatever id it
 * looks for, and nothing that it says is believed, also not of this node. A cluster and a copy of
 * it refuse each other, and no node ends because of that. */
#pragma once
#include "common/base/clock.h"
#include "common/base/id.h"
#include "raft/peer/link.h"
#include "raft/peer/stream.h"
#include "raft/snapshot/chunk.h"
#include "raft/types/node.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"

/* Of a node that says who it is. */
enum access {
	ACCESS_REFUSED,
	ACCESS_GRANTED,
	/* refused; once it has shown that it holds the cluster's secret it is told why */
	ACCESS_REMOVED,
	ACCESS_REVOKED, /* the same, for its certificate */
};

/* The rule (access.c): is the other in this node's configuration, did the cluster remove it, and is
 * this node in contact? */
enum access access_decide(bool belongs, bool is_removed, bool is_in_contact);

/* The other's era, compared with this node's. ERA_SAME also where one of them has no state of the
 * cluster yet (ERA_UNKNOWN). */
enum era_order { ERA_SAME, ERA_EARLIER, ERA_LATER };
enum era_order era_compare(uint64_t ours, uint64_t theirs);

/* Of the process at the other end (clones.c). A clone is told that it is one, and ends. */
enum instance_verdict { INSTANCE_ADMITTED, INSTANCE_REFUSED, INSTANCE_CLONE };
struct greeted;

/* Who we are, and whom we let in. */
struct greeter {
	uint64_t self;
	struct id incarnation;
	struct id instance; /* of this process */
	struct address listen;
	struct tls *tls;
	const struct secret *secret;
	int64_t age_ms_max;
	bool is_witness;
	size_t payload_max;             /* of a frame, once greeted */
	uint32_t level;                 /* what our program knows (consensus_config) */
	uint64_t (*era)(void *context); /* of this node's state; ERA_UNKNOWN */
	/* of a cluster, that this node's state is of; zero: it is of none. NULL: the same */
	struct id (*copy)(void *context);
	/* Where others reach us, as told to them. */
	struct address (*address)(void *context);
	/* How much this node has of a snapshot that the other was sending. NULL: nothing. */
	struct snapshot_place (*received)(void *context, uint64_t id);
	/* `name` is its certificate's. */
	enum access (*access)(void *context, uint64_t id, const char *name);
	/* As in consensus_config. NULL: no certificate is revoked. */
	enum peer_standing (*judge_certificate)(void *context, uint64_t id,
	                                        const struct certificate_summary *certificate);
	uint64_t (*revocations)(void *context);
	/* Is this the incarnation we know of it (or the first we hear of)? */
	bool (*is_remembered)(void *context, uint64_t id, const struct id *incarnation);
	/* For a node that has connected, and is welcome otherwise. NULL: every instance is
	 * admitted. */
	enum instance_verdict (*judge_instance)(void *context, const struct greeted *with);
	void *context;
};

struct greeted {
	struct snapshot_place received; /* theirs of ours */
	struct stream stream;
	struct link in, out; /* theirs to us, ours to them */
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];
	struct address address; /* theirs, as they say; port 0: they don't */
	struct id instance;     /* of their process; zero from 0.2.0 and before */
	struct address listen;  /* their [raft] listen; `address` from those versions */
	bool is_clone;  /* ERR_REFUSED because this process is a clone of the node that they know */
	uint32_t level; /* what their program knows; 1 where it says nothing */
	uint64_t era;   /* of their state; 0 where their program says nothing */
	enum era_order era_order; /* theirs; ERR_REFUSED unless it is the same */
	/* ERR_REFUSED because one of the two belongs to a copy of the other's cluster */
	bool is_foreign;
	bool has_other_secret; /* ERR_REFUSED because of that: one of the two has a wrong setting */
	/* ERR_REFUSED because they don't know our incarnation: our memory is lost */
	bool is_forgetful;
	bool is_expelled;   /* ERR_REFUSED because this node was removed from the cluster */
	bool is_revoked;    /* ERR_REFUSED because this node's certificate is revoked */
	enum access access; /* theirs here */
	struct peer_certificate certificate;
	enum peer_standing standing;          /* the verdict on that certificate */
	uint64_t tls_generation, revocations; /* when it was last judged */
	/* ERR_BUSY: it was a call to a host that waits to join, and was told that a node runs
	 * here */
	bool is_introduction;
};

/* `fd` is a connected socket, taken in any case. ERR_REFUSED (certificate, id, secret,
 * incarnation), ERR_MALFORMED, ERR_CLOSED, ERR_TIMEOUT; then nothing has to be finished. */
enum err greeting_open(const struct greeter *greeter, int fd, uint64_t to, const char *name,
                       deadline_ms deadline, struct greeted *out);
enum err greeting_accept(const struct greeter *greeter, int fd, deadline_ms deadline,
                         struct greeted *out);
void greeted_finish(struct greeted *greeted);

/* standing.c */
#define STANDING_REVOKED_TEXT \
	"its certificate is revoked, or is not recorded under a name that was; see craton " \
	"certificate list"
void standing_judge(const struct greeter *greeter, struct greeted *with);
bool standing_is_good(enum peer_standing standing);
/* Judges it again after a revocation or a reload of the TLS files. NULL if the connection may stay,
 * else a constant text for the log. */
const char *standing_review(const struct greeter *greeter, struct greeted *with);
