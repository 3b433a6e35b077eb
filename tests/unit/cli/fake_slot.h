/* A PKCS#11 module in memory, for `craton key --module`. It stores exactly the attributes that it
 * is given and has no defaults, so a test sees what a command asks for. AES is real; wrapping a key
 * is not. The state is shared with child processes.
 *
 * A read-only session sees a second token: the source of `craton key import --from-module`. */
#pragma once
#include "tools/keys/interface.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FAKE_OBJECTS_MAX 32
#define FAKE_ATTRIBUTES_MAX 40
#define FAKE_VALUE_SIZE_MAX 640
#define FAKE_KEY_SIZE 32
#define FAKE_SLOT 1   /* the session of the slot */
#define FAKE_SOURCE 2 /* the session of the second token */
/* The type under which an attribute of a CKA_WRAP_TEMPLATE is stored. */
#define FAKE_WRAPS_ONLY(type) (CKA_VENDOR_DEFINED | (type))
/* The same for a CKA_UNWRAP_TEMPLATE, of which only a CKA_ID can be read back. */
#define FAKE_UNWRAPS_WITH(type) (CKA_VENDOR_DEFINED | 0x10000 | (type))

struct fake_attribute {
	CK_ATTRIBUTE_TYPE type;
	size_t size;
	uint8_t value[FAKE_VALUE_SIZE_MAX];
};

struct fake_object {
	CK_SESSION_HANDLE session;
	bool is_destroyed;
	/* CK_CRATON_BACKUP_*. A new object begins with fake_slot.new_backup_state, and a change
	 * turns HAS into OLDER */
	CK_ULONG backup_state;
	/* The same for the backup before the latest one. It begins as CK_CRATON_BACKUP_UNKNOWN. */
	CK_BYTE second_backup_state;
	size_t count;
	struct fake_attribute attributes[FAKE_ATTRIBUTES_MAX];
};

/* the last two take only zeros, and replace or use them */
enum fake_iv { FAKE_IV_GIVEN, FAKE_IV_OWN, FAKE_IV_ZEROS };

struct fake_slot {
	const char *manufacturer;
	enum fake_iv iv;
	bool garbles_plaintext, shortens_wrapped_keys, has_two_sources;

	/* The module also plays another maker's token. It then has Craton's interface only for a
	 * caller that has just asked for its manufacturer, as key_module_load does. */
	bool has_source;

	/* The result of a change that fails by changes_until_failure. It is CKR_DEVICE_ERROR at
	 * first. */
	CK_RV change_refusal;

	/* Unless it is CKR_OK, the creation of a sensitive token object or of a copy fails with it.
	 */
	CK_RV storing_refusal;

	/* If true, `get_backup_state` fails. */
	bool hides_backup_state;

	/* The revision that `destroy_kmip_object` requires. */
	CK_ULONG kmip_revision;

	/* 1: every creation, change and destruction fails; 0: none will */
	unsigned changes_until_failure;
	bool lacks_interface;       /* like the library of 0.3.0, it has no vendor interface */
	bool has_earlier_interface; /* like the library of 0.5.0 */
	bool is_stale;              /* `synchronize` returns CKR_CRATON_NOT_CURRENT */
	unsigned barriers[2];       /* calls of `synchronize`, by `waits` */
	CK_ULONG new_backup_state;  /* CK_CRATON_BACKUP_UNKNOWN at first */
	/* an object gets it right after the next question for the sizes of its attributes */
	const char *next_label;
	unsigned logins[FAKE_SOURCE + 1];
	size_t count;
	/* by handle, which counts from 1 in the order of creation */
	struct fake_object objects[FAKE_OBJECTS_MAX + 1];
};

extern struct fake_slot *fake_slot;

/* A case may replace functions of the module. fake_slot_reset restores the defaults. */
extern CK_FUNCTION_LIST fake_slot_functions;
extern const CK_FUNCTION_LIST fake_slot_defaults;

/* Begins with empty tokens, and points $CRATON_MODULE at this module. */
void fake_slot_reset(void);
CK_OBJECT_HANDLE fake_slot_add(CK_SESSION_HANDLE session, const CK_ATTRIBUTE *template,
                               size_t count);
void fake_slot_set(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, const void *value, size_t size);
/* NULL if the object lacks it. */
const struct fake_attribute *fake_slot_get(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
/* CK_TRUE, CK_FALSE, or -1 if the object lacks it. */
int fake_slot_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
/* As after a backup: it has all present objects, and lacks those that are created later. */
void fake_slot_back_up(void);
/* The token objects that are not destroyed, in both tokens. */
size_t fake_slot_count_stored(void);
