/* A dev cluster as it runs: its supervisor, and waiting for its nodes. */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/dev/control.h"
#include "tools/cli/dev/dev.h"

/* Starts the supervisor, which starts every node, and returns once it takes orders. */
enum err dev_launch(const struct dev *dev, const struct dev_programs *programs,
                    struct complaint *complaint);
/* Its process has ended because the cluster removed the node, which is for good. */
bool dev_has_left(const struct dev *dev, const struct dev_node *node,
                  const struct process_status *process);
/* Nodes with a token, or witnesses, that were not removed from the cluster. */
size_t dev_count_members(const struct dev *dev, bool are_witnesses);
/* A minute, and what nodes need to check their directories. */
int64_t dev_patience_ms(const struct dev *dev);
/* Until `only` (NULL: every one of them) is serving. ERR_IO with the reason once a node has failed
 * to start a few times over, ERR_REFUSED when it says that its token is in the way, or when `only`
 * runs and too few others do for a majority, ERR_TIMEOUT after dev_patience_ms. */
enum err dev_wait(const struct dev *dev, const struct dev_node *only, struct complaint *complaint);
/* ERR_OK also if there was none. Returns once all processes have ended. */
enum err dev_halt(const struct dev *dev, struct complaint *complaint);

/* Has one more node join the running cluster, and reports when it serves; `dev` has it at the end.
 * A run that was ended is gone on with. */
enum err dev_add(struct dev *dev, const struct options *options,
                 const struct dev_programs *programs, struct complaint *complaint);

/* Sets up the KMIP server of the running cluster if it has none, starts it, and says where it
 * serves. */
enum err dev_kmip_start(struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint);
bool dev_kmip_is_serving(const struct dev *dev);
