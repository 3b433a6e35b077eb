/* tpm2-pkcs11 keeps its objects in an SQLite file, which it reads only in C_Initialize. This file
 * notices when another program has changed that store. It needs no session, no login and no second
 * connection to the TPM. */
#pragma once
#include "common/base/file_stamp.h"
#include <limits.h>
#include <stdint.h>

struct tpm_store {
	/* The path is empty if the module has no such store. */
	char path[PATH_MAX];
	struct file_stamp stamp;
};

/* Finds the store among the open files of this process. The module's initialisation has begun at
 * the wall time `begun_ms`, and has ended. */
void tpm_store_find(int64_t begun_ms, struct tpm_store *out);

bool tpm_store_has_changed(const struct tpm_store *store);
