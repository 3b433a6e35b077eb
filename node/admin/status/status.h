/* A node's description of itself and of its peers. The description is the reply to a status
 * request, and the node also makes its own status page and metrics from it. Neither node_describe
 * nor node_measure_vitals calls the token or waits for another node. */
#pragma once
#include "node/node.h"
#include "node/request/context.h"
#include "common/messages/craton.pb-c.h"

/* Returns the node's full status, which the caller frees with craton__status__free_unpacked. It
 * names no key, because the status page needs no login. Returns NULL if memory runs out or the
 * directory cannot be read. */
Craton__Status *node_describe(struct node *node, const struct consensus_status *consensus);

/* Fills `out` with the node's vitals, the health figures that it reports to its peers. The figures
 * about load are left out, because the monitor measures them. Does not read the directory. */
void node_measure_vitals(struct node *node, const struct consensus_status *consensus,
                         struct vitals *out);

/* Adds the node's health to the reply to a client's Hello, if `hello` asks for it, as
 * `craton doctor` does. Every accepted client may ask, so the report contains no paths, labels or
 * addresses. Returns false if memory runs out. The caller can still free `reply` as usual. */
bool diagnosis_add_health(struct node *node, const struct client *client,
                          const Craton__Hello *hello, Craton__HelloReply *reply);

/* Adds the node's latest log lines to `status`, for `craton debug`. Only administrators may get
 * these lines, because they name clients, slots and keys. Returns false if memory runs out. The
 * caller can still free `status` as usual. */
bool diagnosis_add_events(Craton__Status *status);

/* Returns true if so many voters' disks hang that no change can be committed, as far as this node
 * hears (view_is_stalled). The node may still be in contact. */
bool diagnosis_is_stalled(struct node *node);
