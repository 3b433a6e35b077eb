/* The files in which SoftHSM keeps its tokens. SoftHSM never syncs them. The guard in
 * common/token/softhsm_guard.h syncs this process's changes to them, but not a new token's folder,
 * a removal, or the writes of other programs. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"

#define SOFTHSM_CONF_VARIABLE "SOFTHSM2_CONF"

bool softhsm_is_module(const char *module);

/* Returns `named`, or the system's settings file if `named` is NULL. */
struct path softhsm_find_conf(const char *named);

/* Returns the token folder that the settings file `conf` names, or the system's file if `conf` is
 * NULL. The result is empty if that folder is unknown, or if `module` is not SoftHSM. */
struct path softhsm_find_folder(const char *module, const char *conf);

/* Adds the line that switches off the copying mechanisms to the settings file `conf`, unless they
 * are off already. Returns ERR_CONFIG if that line would override the owner's own list of
 * mechanisms, and ERR_IO if the file cannot be changed. */
enum err softhsm_forbid_copying(const char *conf, bool *has_changed, struct complaint *complaint);

/* Syncs the tokens in `folder`. Returns ERR_IO only for a failing or full disk, also if that has
 * lost an earlier write of this process. Files that are
 * missing or unreadable, such as another user's token, are skipped. No thread may be in a call of
 * the module, because closing a file releases the process's locks on it. */
enum err softhsm_sync_folder(const char *folder, struct complaint *complaint);

/* Calls softhsm_sync_folder for the folder that `module` uses in this process's environment. */
enum err softhsm_sync_tokens(const char *module, struct complaint *complaint);
