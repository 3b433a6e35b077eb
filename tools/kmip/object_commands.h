/* The operator's commands for KMIP objects: list, create, revoke, destroy and assign. */
#pragma once
#include "tools/kmip/kmip_private.h"

/* Performs one command. It loads kmip.conf into `settings`, which the caller has zeroed. */
typedef enum err object_command(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint);

object_command object_commands_list, object_commands_create, object_commands_revoke,
	object_commands_destroy, object_commands_assign;
