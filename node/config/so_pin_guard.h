/* Some HSMs erase themselves after a few wrong SO PINs, and an administrator can send such PINs
 * with the requests that export the domain keys. So a node passes one wrong PIN to its token, and
 * then holds all further ones back until root allows them again.
 *
 * The file SO_PIN_RECORD_FILE is created in the state folder just before a PIN is passed on. It is
 * removed only if the token has certainly not counted the PIN as wrong. A crash, a hanging token
 * and a full disk therefore all leave the token safe. The commands on the node's host record their
 * wrong SO PINs in the same file (common/base/pin/so_pin_record.h).
 *
 * Below the protection level `trusted`, those requests have the token's user PIN in place of the SO
 * PIN. It is guarded in the same way. */
#pragma once
#include "common/base/pin/so_pin_record.h"

struct node;

/* Returns true if the node with this state folder holds PINs back, or is just trying one. */
bool so_pin_guard_is_set(const char *state_folder);

/* Creates the file. The process that logs in calls this just before it sends the PIN. Returns
 * ERR_REFUSED if the file exists or cannot be written. */
[[nodiscard]] enum err so_pin_guard_set(const char *state_folder, struct complaint *complaint);

/* Lets the node with this state folder pass on PINs again, whether it runs or not. Returns ERR_IO
 * if the file cannot be removed. A missing file is no error. */
enum err so_pin_guard_allow(const char *state_folder, struct complaint *complaint);

/* Returns true if the running `node` holds PINs back, for its status. Any thread may call this. */
bool so_pin_guard_holds_back(const struct node *node);

/* Must succeed before the node starts a process that tries a PIN, and so_pin_guard_end must then
 * follow. Returns ERR_BUSY while another PIN is being tried, and ERR_REFUSED if the node holds PINs
 * back. */
enum err so_pin_guard_begin(struct node *node, struct complaint *complaint);

/* Ends the attempt. Returns true if the node now holds PINs back, and then says so at the end of
 * `complaint`. */
bool so_pin_guard_end(struct node *node, struct complaint *complaint);
