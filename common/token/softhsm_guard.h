/* Protects SoftHSM's token files from kills, power failures and full disks.
 *
 * SoftHSM 2.6 and 2.7 change a file by emptying it and writing it again, without a sync. They do
 * that to token.object, without which no key of the token opens, at every login. So a program that
 * links this module defines fdopen(3), through which SoftHSM opens each such file, and gives
 * SoftHSM a copy to rewrite. When SoftHSM closes the copy, the result is stored in one step:
 *
 *   - A file that keeps its size and fits into one disk sector is overwritten. That covers every
 *     login and change of a PIN, which therefore need no free space.
 *   - An object that SoftHSM is still filling with default values is overwritten too.
 *   - Any other file is replaced, with the promises in common/base/write/draft.h.
 *
 * Every change of a finished object is synced. The files keep SoftHSM's format and its locks, so
 * other programs can use the token at the same time. On a full disk, a call that creates or changes
 * an object fails. All other calls of fdopen go to the C library. */
#pragma once

/* Forgets earlier failures. token_library_load calls this, which also links the guard into every
 * program that loads a module. */
void softhsm_guard_reset(void);

/* SoftHSM ignores a failure at the closing of a file. It reports success, although the file has its
 * old content. Returns the errno of the last such failure in this process and forgets it, or
 * returns 0. */
int softhsm_guard_take_failure(void);
