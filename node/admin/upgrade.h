/* Administrators' requests and the version gate (node/reconcile/gate.h). */
#pragma once
#include "node/reconcile/gate.h"
#include "wire/cryptoki.h"

struct context;

/* A fault that says what to do, unless the cluster works at this level. */
CK_RV gate_require(struct context *context, uint32_t level);
