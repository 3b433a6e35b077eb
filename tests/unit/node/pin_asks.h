/* What the tests of PINs and tickets ask of a node, each through `talk`: a slot of `house`, without
 * a login. */
#pragma once
#include "tests/unit/node/fake_consensus.h"
#include "tests/unit/node/house.h"
#include "common/cryptoki/cryptoki.h"

#define USER CRATON__ROLE__ROLE_USER
#define SO CRATON__ROLE__ROLE_SO
#define LOW_FINAL_LOCKED (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_LOCKED)

extern struct node_house house;
extern struct talk talk;

/* A slot of its own for each test; the house is opened for the first. */
void begin(void);

ProtobufCBinaryData bytes(const char *text);
CK_FLAGS pin_flags(void);
/* Of any request that looks at its ticket. */
Craton__Fault ticket_fault(void);
/* Each takes the ticket that it is answered with. */
CK_RV set_pin(Craton__Role role, const char *old_pin, const char *new_pin);
CK_RV init_pin(const char *pin);
CK_RV init_token(const char *so_pin, const char *label);
