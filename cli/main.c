#include "base/log/log.h"
#include "cli/program.h"

int main(int argc, char **argv)
{
	log_to_stderr(LOG_WARN_LINE);
	return command_main(argc, argv);
}
