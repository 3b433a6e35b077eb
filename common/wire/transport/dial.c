#include "common/wire/transport/dial.h"
#include "common/wire/transport/descriptors.h"
#include <errno.h>
#include <poll.h>

void dial_init(struct dial *dial, const struct resolved *where)
{
	*dial = (struct dial){
		.where = *where, .until = DEADLINE_NEVER, .err = ERR_CLOSED, .error = EHOSTUNREACH
	};
}

static void close_attempt(struct dial_socket *attempt)
{
	if (attempt->fd >= 0)
		socket_close_dialled(attempt->fd, attempt->cookie);
	attempt->fd = -1;
}

static void note_failure(struct dial *dial, enum err err, int error)
{
	dial->err = err;
	dial->error = error;
	dial->next_due = 0;
}

/* Closes the attempts that have failed, and returns how many are left. `current` becomes the first
 * that is connected, or else the newest. */
static size_t check_attempts(struct dial *dial)
{
	size_t open = 0;
	for (size_t i = 0; i < dial->started && !dial->is_connected; i++) {
		struct dial_socket *attempt = &dial->sockets[i];
		if (attempt->fd < 0)
			continue;

		int error = EBADF;
		if (descriptor_is_ours(attempt->fd, attempt->cookie))
			error = socket_dialled(attempt->fd);
		if (error && error != EINPROGRESS) {
			close_attempt(attempt);
			note_failure(dial, ERR_CLOSED, error);
			continue;
		}

		dial->current = i;
		dial->is_connected = !error;
		open++;
	}
	return open;
}

static bool start_attempt(struct dial *dial)
{
	size_t place = dial->started++;
	struct dial_socket *attempt = &dial->sockets[place];
	attempt->fd = -1;

	enum err err = socket_dial(&dial->where.places[place], &attempt->fd, &attempt->cookie);
	if (err != ERR_OK) {
		note_failure(dial, err, errno);
		return false;
	}

	dial->current = place;
	dial->next_due = deadline_in(DIAL_DELAY_MS);
	return true;
}

enum err dial_step(struct dial *dial)
{
	size_t open = check_attempts(dial);
	dial->until = DEADLINE_NEVER;
	if (dial->is_connected)
		return ERR_OK;

	while (dial->started < dial->where.count && deadline_passed(dial->next_due)) {
		if (start_attempt(dial))
			open++;
	}

	if (dial->started < dial->where.count)
		dial->until = dial->next_due;
	else if (open > 1)
		/* the caller polls only the newest socket */
		dial->until = deadline_in(DIAL_DELAY_MS);
	return open ? ERR_OK : dial->err;
}

enum err dial_wait(struct dial *dial, deadline_ms deadline)
{
	for (;;) {
		enum err err = dial_step(dial);
		if (err != ERR_OK || dial->is_connected)
			return err;

		err = socket_wait_until(dial->sockets[dial->current].fd, POLLOUT, dial->until,
		                        deadline);
		if (err != ERR_OK)
			return err;
	}
}

struct dial_socket dial_take(struct dial *dial)
{
	struct dial_socket taken = dial->sockets[dial->current];
	dial->sockets[dial->current].fd = -1;
	dial_finish(dial);
	return taken;
}

void dial_finish(struct dial *dial)
{
	for (size_t i = 0; i < dial->started; i++)
		close_attempt(&dial->sockets[i]);
}
