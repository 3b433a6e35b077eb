/* SPDX-License-Identifier: GPL-2.0-only */
/* The services of the MariaDB server that the plugin uses. plugin.c implements these functions, so
 * that no other source file needs MariaDB's headers. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of a SHA-256 hash, in bytes. */
#define SERVER_HASH_SIZE 32

enum server_severity { SERVER_NOTE, SERVER_WARNING, SERVER_ERROR };

/* Writes one line to the server's error log. In mariadb-backup, the line goes to stderr. */
void server_log(enum server_severity severity, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Makes InnoDB look for tables with an old key version, so that it re-encrypts them. Returns false
 * if that is not possible now, as while the server is starting or stopping. Call it only from a
 * thread that the plugin has started. */
bool server_wake_encryption(void);

/* Writes the SHA-256 of the `size` bytes at `data` to `hash`. */
void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE]);
