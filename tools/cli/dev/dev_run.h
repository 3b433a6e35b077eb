/*
 * Starts, extends and stops a dev cluster, and waits for its nodes. A supervisor process runs the
 * nodes, and takes commands on a control socket.
 */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/dev/control.h"
#include "tools/cli/dev/dev.h"

/*
 * Starts the supervisor, and through it every node. On return the control socket accepts commands,
 * but the nodes may not serve yet.
 */
enum err dev_launch(const struct dev *dev, const struct dev_programs *programs,
                    struct complaint *complaint);

/*
 * Has the supervisor start the node `only`, without waiting for it. If `only` is NULL, all second
 * tokens are made ready, and then all nodes are started.
 */
enum err dev_start_nodes(const struct dev *dev, const struct dev_node *only,
                         struct complaint *complaint);

/*
 * Returns true if the node's process has ended because the node was permanently removed from the
 * cluster.
 */
bool dev_has_left(const struct dev *dev, const struct dev_node *node,
                  const struct process_status *process);

/*
 * Counts the witnesses if `are_witnesses` is true, and otherwise the nodes with a token. Nodes that
 * were removed from the cluster do not count.
 */
size_t dev_count_members(const struct dev *dev, bool are_witnesses);

/*
 * Returns how long to wait for the nodes to start, in milliseconds. That is a minute, plus time for
 * the nodes to check their databases, which grows with their size.
 */
int64_t dev_patience_ms(const struct dev *dev);

/*
 * Waits until the node `only` is serving, or until all nodes are if `only` is NULL. A node on a
 * full disk needs no leader for that. The errors are:
 *
 * - ERR_IO: a node has stopped, or has failed to start several times.
 * - ERR_REFUSED: a node cannot serve because of its token, or `only` runs but too few other nodes
 *   do for a majority.
 * - ERR_TIMEOUT: dev_patience_ms has passed.
 */
enum err dev_wait(const struct dev *dev, const struct dev_node *only, struct complaint *complaint);

/*
 * Stops the supervisor and the nodes, and waits until all have ended. Returns ERR_OK also if no
 * supervisor was running.
 */
enum err dev_halt(const struct dev *dev, struct complaint *complaint);

/*
 * Adds a node to the running cluster and to the end of dev->nodes, and waits until it serves. If an
 * earlier `craton dev add` was interrupted, it completes that node instead.
 */
enum err dev_add(struct dev *dev, const struct options *options,
                 const struct dev_programs *programs, struct complaint *complaint);

/*
 * Starts the KMIP server of the running cluster, and prints its address. It sets the server up
 * first if the cluster has none.
 */
enum err dev_kmip_start(struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint);

bool dev_kmip_is_serving(const struct dev *dev);
