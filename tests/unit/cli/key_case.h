/* The setting of a test of `craton key`: an empty folder, a node that lists one slot, and that slot
 * in memory. */
#pragma once
#include "tests/support/fake_node.h"
#include "tests/unit/cli/fake_slot.h"
#include "tests/unit/cli/runner.h"

#define SECRET "the database's password"
#define CHECK_FLAGS(object, value, ...) \
	check_flags(object, value, (const CK_ATTRIBUTE_TYPE[]){ __VA_ARGS__, CKA_CLASS }, __LINE__)

/* The slot as the node lists it. A case may change it between commands. */
extern Craton__SlotInfo case_slot_info;

/* The folder has the files "plain", with SECRET, and "recipient", for --escrow. It ends an earlier
 * case. */
void begin_case(void);
void end_case(void);

/* `types` ends with CKA_CLASS. */
void check_flags(CK_OBJECT_HANDLE object, int value, const CK_ATTRIBUTE_TYPE *types, int line);
/* A private and sensitive token object that is not extractable. */
void check_protected(CK_OBJECT_HANDLE key);
void set_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, CK_BBOOL value);
/* A private AES key of another program, which encrypts and decrypts. `id` has 16 bytes. */
CK_OBJECT_HANDLE add_key(CK_SESSION_HANDLE session, const char *label, const char *id);
