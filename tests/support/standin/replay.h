/* replay-token.so: the stand-in, behaving as the token of a report did. $CRATON_REPLAY names the
 * file; $CRATON_STANDIN adds settings.
 *
 * It has the report's mechanism list and traits, refuses the key types and calls that the token
 * refused, with its codes, and answers wrong inputs as the token did. It computes with SoftHSM, so
 * it has no mechanism or parameter that SoftHSM lacks, and no result other than SoftHSM's, except
 * for AES key wrap. It links the product's code, and so loads only into programs that were built
 * with the same sanitizers. */
#pragma once
#include "tests/support/standin/replay_report.h"

extern struct replay_report replayed;
extern CK_FUNCTION_LIST standin; /* the functions whose place the replay takes */

void replay_calls_take_place(CK_FUNCTION_LIST *list); /* replay_calls.c */
void replay_calls_forget(CK_SESSION_HANDLE session);  /* 0: of all sessions */
