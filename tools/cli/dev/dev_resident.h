/*
 * With `craton dev start --resident KIND`, each node but the witness has a second token. All of
 * these tokens hold the same demonstration key, which is attached to the cluster's slot.
 *
 * DIR/NODE/resident has the token, its PINs, and the file `env`, with which a shell reaches it.
 * DIR/demo.key is the key for nodes that are added later, and DIR/demo.pub is its public key.
 */
#pragma once
#include "tools/cli/dev/dev.h"

#define DEV_RESIDENT_LABEL "resident"
#define DEV_DEMO_LABEL "demo"

/* The demonstration key's CKA_ID, as text for tpm2_ptool and as hex digits for pkcs11-tool. */
#define DEV_DEMO_ID_TEXT "1"
#define DEV_DEMO_ID_HEX "31"

static inline bool dev_has_second_token(const struct dev *dev, const struct dev_node *node)
{
	return dev->resident != DEV_RESIDENT_NONE && !node->is_witness;
}

/* Creates the folder of the node's second token, with the settings for its module. */
enum err dev_resident_make_files(const struct dev *dev, const struct dev_node *node,
                                 struct complaint *complaint);

/* Appends the sections of cratond.conf for the node's second token to `text`. */
void dev_resident_add_settings(struct buf *text, const struct dev *dev,
                               const struct dev_node *node);

/*
 * Makes the node's second token ready for use, if it has one. That starts a TPM, so the supervisor
 * must be running. The first call also initialises the token and imports the demonstration key.
 */
enum err dev_resident_start(const struct dev *dev, const struct dev_node *node,
                            struct complaint *complaint);

/* Offers the demonstration key on a running node, if it has a second token. */
enum err dev_resident_offer(const struct dev *dev, const struct dev_node *node,
                            const struct dev_programs *programs, struct complaint *complaint);

/* Offers the demonstration key on all nodes, and attaches it to the slot. */
enum err dev_resident_attach(const struct dev *dev, const struct dev_programs *programs,
                             struct complaint *complaint);

/* Prints the commands that use the demonstration key. */
void dev_resident_print_hints(const struct dev *dev);
