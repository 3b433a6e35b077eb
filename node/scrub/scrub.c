#include "node/scrub/scrub.h"

enum err scrub_check_now(struct node *node, struct complaint *complaint)
{
	return directory_check(node->directory, complaint);
}
