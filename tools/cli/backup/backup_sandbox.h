/* Recognises a backup folder that the sandbox of a systemd unit hides. The system's own error would
 * mislead: the folder exists, and has the right owner. */
#pragma once
#include "common/base/err.h"

/* Returns ERR_CONFIG if ProtectHome, ProtectSystem or PrivateTmp keeps backups out of `folder`. Any
 * other fault of the folder is left to the caller. */
enum err backup_sandbox_check(const char *folder, struct complaint *complaint);
