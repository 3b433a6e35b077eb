#include "tools/setup/standalone/standalone_private.h"
enum err standalone_replace_token(struct standalone *server)
{
	return server->options->replace ? ERR_CONFIG : ERR_OK;
}
