/* May this node speak for the cluster just now? Whoever is cut off from the majority does not hear
 * of keys that are destroyed; the cluster's settings say what it does then. */
#pragma once
#include "node/request/context.h"

/* To be asked before the directory or a loaded key is looked at: then nothing that was taken back
 * before the request came is found any more, as far as the settings promise. False: the fault is
 * set. */
bool contact_may_answer(struct context *context);
/* A majority confirms its leader, and all that it had agreed on by then is applied here. False:
 * FAULT_NO_MAJORITY is set. */
bool contact_confirm(struct context *context);
/* The same without a fault. */
bool contact_catch_up(struct context *context);
/* For a request that only administrators, auditors or backup jobs may send. Catches up with a
 * majority, and then checks the caller's certificate again. Root on the Unix socket has none, and
 * passes. Without a majority it sets `fault`, with the advice to do `act` as root. */
CK_RV contact_confirm_caller(struct context *context, Craton__Fault fault, const char *act);
/* The same, but a lease is enough, and `minority = serve` needs no majority. */
CK_RV contact_heed_minority(struct context *context, Craton__Fault fault, const char *act);
/* Waits until this is applied here. False: FAULT_BEHIND is set. */
bool contact_reach(struct context *context, uint64_t index);
/* Whoever has waited in vain spares the next ones the wait, for as long as this node stays out of
 * contact. */
bool contact_is_lost(struct node *node);
/* A wait for the majority has timed out. */
void contact_note_timeout(struct node *node);
