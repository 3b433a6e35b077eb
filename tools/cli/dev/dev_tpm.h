/*
 * The simulated TPM of a dev cluster's node. It consists of three processes, which the supervisor
 * runs under the one name tpm-NODE. They use only sockets in DIR/NODE/resident, and never the
 * machine's own TPM or message bus.
 */
#pragma once
#include "tools/cli/dev/dev_tokens.h"
#include <sys/types.h>

#define DEV_TPM_PREFIX "tpm-"

/*
 * A TPM holds only three objects at a time, so tpm2-pkcs11 needs the resource manager tpm2-abrmd.
 * It finds that on a message bus.
 */
enum dev_tpm_part { DEV_TPM_SIMULATOR, DEV_TPM_BUS, DEV_TPM_MANAGER, DEV_TPM_PARTS };

static inline bool dev_has_tpm(const struct dev *dev, const struct dev_node *node)
{
	return dev->resident == DEV_RESIDENT_TPM && !node->is_witness;
}

/*
 * Sets dev->resident_module. Returns ERR_CONFIG, with advice, if the TPM's software is missing or
 * cannot work in the cluster's folder.
 */
enum err dev_tpm_plan(struct dev *dev, struct complaint *complaint);

/* Returns the node whose TPM is called `name`, or NULL. Accepts NULL. */
const struct dev_node *dev_tpm_find_node(const struct dev *dev, const char *name);

/* Adds the variables by which the module and the TPM's tools reach the TPM of token->node. */
void dev_tpm_add_variables(const struct dev *dev, struct dev_token_access *token);

/* Returns true once the other two parts listen. A resource manager that starts earlier may hang. */
bool dev_tpm_may_start_manager(const struct dev *dev, const struct dev_node *node);

/* Starts one process of the node's TPM for the supervisor. The result is as for child_start. */
pid_t dev_tpm_spawn(const struct dev *dev, const struct dev_node *node, enum dev_tpm_part part);

/* Works like control_ask, for the node's TPM. */
enum err dev_tpm_control(const struct dev *dev, const char *verb, const struct dev_node *node,
                         struct complaint *complaint);

/* Has the supervisor start the TPM, and waits until it answers. */
enum err dev_tpm_start(const struct dev *dev, const struct dev_token_access *token,
                       struct complaint *complaint);

/* Creates the token in a running TPM, with the demonstration key. */
enum err dev_tpm_make_token(const struct dev *dev, const struct dev_token_access *token,
                            struct complaint *complaint);
