/* The labels of the objects that a node keeps in its token (docs/tokens.md, "Clearing a token"). */
#pragma once
#include "common/messages/bytes.h"

/* The beginnings of the domain keys' labels, at each protection level. */
#define RESERVED_PREFIX_TRUSTED "craton domain "
#define RESERVED_PREFIX_USER "craton-user-"
#define RESERVED_PREFIX_ADOPTED "craton-adopted-"

/* The node's records. In a token without data objects, they are secret keys. */
#define RESERVED_LABEL_RUNS "craton runs"
#define RESERVED_LABEL_CLUSTER "craton cluster"
#define RESERVED_LABEL_ERA "craton era"

/* The temporary token objects with which a token is checked. */
#define RESERVED_LABEL_TRIAL "craton-check"

/* Returns true if `label` is one of these labels, or has one of these beginnings. */
bool reserved_labels_include(struct bytes label);
