/* The messages between a sponsor and a host that waits for the domain keys. Each parser gets the
 * input without its first byte. */
#include "node/enrol/message.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

/* The text goes to a terminal or into a settings file. */
static void require_no_controls(const char *text)
{
	for (const char *at = text; *at; at++)
		if ((unsigned char)*at < ' ')
			abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct enrol_call call;
	struct enrol_reply reply;
	struct enrol_grant grant;
	if (size == 0)
		return 0;
	const struct bytes message = { data + 1, size - 1 };
	if (enrol_call_parse(&message, &call) == ERR_OK && !call.id)
		abort();
	if (enrol_reply_parse(&message, &reply) == ERR_OK)
		require_no_controls(reply.complaint.text);
	if (enrol_grant_parse(&message, &grant) == ERR_OK)
		require_no_controls(grant.host);
	return 0;
}
