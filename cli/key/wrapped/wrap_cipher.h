/* Wrapping and unwrapping bytes with a master key of the slot. */
#pragma once
#include "base/secret.h"
#include "cli/key/module/session.h"
#include "cli/key/wrapped/wrapped_file.h"

/* The CKA_ID of the version that wraps now. */
enum err wrap_find_newest(const struct key_session *session, const char *label, struct key_id *out, struct complaint *complaint);
/* Adds the text of a wrapped file to `out`, after it has been unwrapped once as a check. */
enum err wrap_encrypt(const struct key_session *session, const char *label, const struct secret *plain, struct buf *out, struct complaint *complaint);
/* *out is set only if the file is authentic. Its key must have `label`, unless that is NULL; a file of slot-secret may also have one of
 * that script's keys. Its secret ends with a newline, as the script prints it. The complaint does not name the file. */
enum err wrap_decrypt(const struct key_session *session, const char *label, const struct wrapped_file *file, struct secret **out,
                      struct complaint *complaint);
