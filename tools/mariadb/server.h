/* SPDX-License-Identifier: GPL-2.0-only */
/* The services of MariaDB that the plugin's parts use. plugin.c implements them, so that no other
 * file needs MariaDB's headers. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SERVER_HASH_SIZE 32

enum server_severity { SERVER_NOTE, SERVER_WARNING, SERVER_ERROR };

/* Writes one line to the server's error log. */
void server_log(enum server_severity severity, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Makes InnoDB look for tables with an old key version. False: the server is starting or stopping.
 * For a thread of the plugin. */
bool server_wake_encryption(void);
/* SHA-256 */
void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE]);
