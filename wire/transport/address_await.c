/* Listening where it is not possible yet: after a power cut a node may be there before its network. */
#include "base/log/log.h"
#include "base/log/reminder.h"
#include "wire/transport/channel.h"
#include <poll.h>

#define PAUSE_FIRST_MS 100
#define PAUSE_LAST_MS 2000

enum err address_await(const struct address *address, unsigned mode, const char *module, const char *what, int stop, int *fd)
{
	struct reminder reminder = { 0 };
	struct pollfd wanted = { .fd = stop, .events = POLLIN };
	int pause_ms = PAUSE_FIRST_MS;
	for (;;) {
		struct complaint why = { "" };
		if (address_listen(address, mode, fd, &why) == ERR_OK)
			break;
		if (reminder_is_due(&reminder, why.text))
			log_warn(module, "cannot listen yet setting=\"%s\" reason=\"%s\"", what, why.text);
		if (poll(&wanted, 1, pause_ms) > 0)
			return ERR_CLOSED;
		pause_ms = pause_ms * 2 < PAUSE_LAST_MS ? pause_ms * 2 : PAUSE_LAST_MS;
	}
	log_info(module, "listening setting=\"%s\"", what);
	return ERR_OK;
}
