/* What the stand-in knows of objects beyond what SoftHSM does: whose session objects they are, and
 * values of secrets. By handle, in this process. */
#pragma once
#include "tests/support/standin/switches.h"
#include <stdint.h>

#define VALUE_MAX 512

struct object {
	CK_OBJECT_HANDLE handle;
	CK_SESSION_HANDLE session; /* 0: a token object */
	bool is_readable;          /* although SoftHSM takes it for sensitive */
	bool is_private; /* `value` is a private key's CKA_VALUE or CKA_PRIVATE_EXPONENT */
	uint8_t value[VALUE_MAX];
	size_t size; /* 0: not known */
};

void object_note(const struct object *object);
bool object_find(CK_OBJECT_HANDLE handle, struct object *out);
/* Keeps a copy of `data` until the object, which has just been noted, is forgotten. */
void object_attach(CK_OBJECT_HANDLE handle, const void *data, size_t size);
bool object_read_attachment(CK_OBJECT_HANDLE handle, void *out, size_t size);
/* Is sensitive from now on. */
void object_close(CK_OBJECT_HANDLE handle);
void object_forget(CK_OBJECT_HANDLE handle);
/* All session objects of `session`; 0: everything. */
void objects_forget(CK_SESSION_HANDLE session);
/* False where it is a session object of another session, and the token shows those to their own
 * session only. */
bool object_is_seen(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle);
