/* Some HSMs erase themselves after a few wrong SO PINs, and an administrator can send such PINs
 * with the requests that export the domain keys. So a node that offers resident keys passes one
 * wrong PIN to its token, and then holds all further ones back until root allows them again.
 *
 * The node creates the file SO_PIN_GUARD_FILE in its state folder before it passes a PIN on. It
 * removes the file only if it knows that the token has not counted the PIN as wrong. A crash, a
 * hanging token and a full disk therefore all leave the token safe.
 *
 * Below the protection level `trusted`, those requests have the token's user PIN in place of the SO
 * PIN. It is guarded in the same way. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>

#define SO_PIN_GUARD_FILE "so-pin-refused"

struct node;

/* Returns true if the node with this state folder holds PINs back, or is just trying one. */
bool so_pin_guard_is_set(const char *state_folder);

/* Lets the node with this state folder pass on PINs again, whether it runs or not. Returns ERR_IO
 * if the file cannot be removed. A missing file is no error. */
enum err so_pin_guard_allow(const char *state_folder, struct complaint *complaint);

/* Returns true if the running `node` holds PINs back, for its status. Any thread may call this. */
bool so_pin_guard_holds_back(const struct node *node);

/* Must succeed before the node passes a PIN on, and so_pin_guard_end must then follow. Returns
 * ERR_BUSY while another PIN is being tried. Returns ERR_REFUSED if the node holds PINs back, or
 * cannot write the file. */
enum err so_pin_guard_begin(struct node *node, struct complaint *complaint);

/* Ends the attempt. If the PIN `may_be_wrong`, the node holds back further ones, and says so at the
 * end of `complaint`. */
void so_pin_guard_end(struct node *node, bool may_be_wrong, struct complaint *complaint);
