/* The file in which a node keeps a token's answers to its PINs. The caller gives the bytes their
 * meaning. Unlike a command (pin_guard.h), a node sends no PIN until it has reserved disk space to
 * record the answer.
 *
 * The file is locked from opening to close(2), so two processes do not both send a wrong PIN. It is
 * written in place, so a refusal can be recorded on a disk that has filled up since. A link is
 * refused. All functions set errno on failure. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Opens or creates the file, waits for its lock, and reads up to *size bytes. *size becomes the
 * number read. Root gives a new file to the folder's owner. Returns the descriptor, or -1. */
int pin_record_open(const char *path, void *data, size_t *size);

/* Works like pin_record_open, but fails if the file is missing or locked. */
int pin_record_open_existing(const char *path, void *data, size_t *size);

/* Durably writes the whole record. */
bool pin_record_write(int fd, const void *data, size_t size);

/* Works like pin_record_write on a file that may be new. It must succeed before a PIN is sent.
 * Returns `fd`, or closes it and returns -1. */
int pin_record_reserve(int fd, const char *path, const void *data, size_t size);
