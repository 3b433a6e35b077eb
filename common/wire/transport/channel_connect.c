/* Creating and closing channels. A channel is accepted, connected in steps that do not block, or
 * connected in one blocking call. */
#include "common/wire/transport/channel_private.h"
#include "common/base/secret.h"
#include "common/wire/transport/descriptors.h"
#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct channel *channel_create(int fd)
{
	struct channel *channel = calloc(1, sizeof *channel);
	if (!channel)
		return NULL;

	channel->fd = fd;
	pthread_cond_init(&channel->turn_ended, NULL);
	pthread_mutex_init(&channel->turn_lock, NULL);
	pthread_mutex_init(&channel->ssl_lock, NULL);
	buf_init(&channel->outbox, HEADER_SIZE + FRAME_SIZE_MAX);
	buf_init(&channel->large, FRAME_SIZE_MAX);
	return channel;
}

static void close_socket(struct channel *channel)
{
	if (channel->is_dialing) {
		dial_finish(&channel->dial);
	} else if (channel->fd >= 0) {
		/* The application may have closed the descriptor and reused its number. */
		bool is_ours = true;
		if (channel->cookie)
			is_ours = descriptor_closing(channel->fd, channel->cookie);
		if (is_ours)
			close(channel->fd);
	}

	channel->fd = -1;
	channel->cookie = 0;
}

void channel_close(struct channel *channel)
{
	if (!channel)
		return;

	if (channel->ssl && !channel_has_socket(channel))
		SSL_set_quiet_shutdown(channel->ssl, 1);
	tls_close(channel->ssl);
	close_socket(channel);

	pthread_mutex_destroy(&channel->ssl_lock);
	pthread_mutex_destroy(&channel->turn_lock);
	pthread_cond_destroy(&channel->turn_ended);
	buf_finish(&channel->outbox);
	buf_finish(&channel->large);
	secret_wipe(channel->inbox, sizeof channel->inbox);
	free(channel);
}

void channel_interrupt(struct channel *channel)
{
	/* The flag comes first, because shutdown() may miss the socket that is dialled next. */
	atomic_store(&channel->is_interrupted, true);
	if (channel_has_socket(channel))
		shutdown(channel->fd, SHUT_RDWR);
}

static enum err peer_of_unix(int fd, struct identity *peer, uid_t *uid)
{
	struct ucred who;
	socklen_t size = sizeof who;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) < 0)
		return ERR_IO;

	*uid = who.uid;
	peer->kind = IDENTITY_LOCAL_USER;
	snprintf(peer->name, sizeof peer->name, "uid:%u", who.uid);
	return ERR_OK;
}

/* The peer must run as root, as this process, or as the owner of the socket's folder: in a folder
 * that all may write to, any process can make a socket of that name. */
static enum err judge_unix(struct channel *channel, const char *path)
{
	char folder[sizeof((struct address *)0)->host];
	struct stat st;
	uid_t uid;
	enum err err = peer_of_unix(channel->fd, &channel->peer, &uid);
	if (err != ERR_OK || uid == 0 || uid == geteuid())
		return err;

	snprintf(folder, sizeof folder, "%s", path);
	char *slash = strrchr(folder, '/');
	if (!slash)
		return ERR_REFUSED;
	if (slash == folder)
		slash++; /* the root folder keeps its slash */
	*slash = '\0';

	if (stat(folder, &st) != 0)
		return ERR_REFUSED;
	return st.st_uid == uid ? ERR_OK : ERR_REFUSED;
}

enum err channel_accept(int fd, struct tls *tls, deadline_ms deadline, struct channel **out)
{
	uid_t uid;
	socket_tune(fd);
	struct channel *channel = channel_create(fd);
	if (!channel) {
		close(fd);
		return ERR_NO_MEMORY;
	}

	enum err err;
	if (tls)
		err = tls_handshake(tls, true, fd, NULL, deadline, &channel->ssl, &channel->peer);
	else
		err = peer_of_unix(fd, &channel->peer, &uid);

	if (err == ERR_OK)
		*out = channel;
	else
		channel_close(channel);
	return err;
}

/* Another thread may call channel_interrupt meanwhile. That thread shuts down the old socket or the
 * new one, or else channel_dial_on sees `is_interrupted`. */
static void set_socket(struct channel *channel, int fd, uint64_t cookie)
{
	channel->cookie = cookie;
	channel->fd = fd;
}

static enum err step_dial(struct channel *channel)
{
	const struct dial *dial = &channel->dial;
	enum err err = dial_step(&channel->dial);
	if (err == ERR_OK)
		set_socket(channel, dial->sockets[dial->current].fd,
		           dial->sockets[dial->current].cookie);
	else
		close_socket(channel);
	return err;
}

static enum err dial_unix(struct channel *channel, const struct address *address)
{
	int fd;
	uint64_t cookie;
	enum err err = socket_dial_unix(address, &fd, &cookie);
	if (err != ERR_OK)
		return err;

	set_socket(channel, fd, cookie);
	return judge_unix(channel, address->host);
}

static enum err dial_tcp(struct channel *channel, const struct address *address,
                         const struct resolved *where)
{
	struct resolved found;
	if (!where) {
		if (socket_resolve(address, &found) != ERR_OK)
			return ERR_NOT_FOUND;
		where = &found;
	}

	dial_init(&channel->dial, where);
	channel->is_dialing = true;
	return step_dial(channel);
}

enum err channel_dial(const struct address *address, const struct resolved *where, struct tls *tls,
                      const struct identity *expected, struct channel **out)
{
	assert(tls || address->is_unix);
	struct channel *channel = channel_create(-1);
	if (!channel)
		return ERR_NO_MEMORY;

	channel->tls = channel->dialled_with = address->is_unix ? NULL : tls;
	channel->expects_anybody = !expected;
	if (expected)
		channel->expected = *expected;

	enum err err;
	if (address->is_unix)
		err = dial_unix(channel, address);
	else
		err = dial_tcp(channel, address, where);

	if (err == ERR_OK)
		*out = channel;
	else
		channel_close(channel);
	return err;
}

static enum err connect_on(struct channel *channel, short *events)
{
	if (!channel->is_dialing)
		return ERR_OK;

	enum err err = step_dial(channel);
	if (err != ERR_OK)
		return err;
	if (!channel->dial.is_connected) {
		*events = POLLOUT;
		return ERR_OK;
	}

	dial_take(&channel->dial);
	channel->is_dialing = false;
	return tls_start(channel->tls, false, channel->fd, channel->cookie, &channel->ssl);
}

enum err channel_dial_on(struct channel *channel, short *events)
{
	*events = 0;
	if (!channel_has_socket(channel))
		return ERR_CLOSED;

	enum err err = connect_on(channel, events);
	if (err == ERR_OK && atomic_load(&channel->is_interrupted))
		err = ERR_CLOSED;
	if (err != ERR_OK || *events || !channel->tls)
		return err;

	const struct identity *expected = channel->expects_anybody ? NULL : &channel->expected;
	err = tls_shake(channel->ssl, expected, &channel->peer, events);
	if (err == ERR_OK && !*events)
		channel->tls = NULL; /* the handshake is complete */
	return err;
}

deadline_ms channel_dial_until(const struct channel *channel)
{
	return channel->is_dialing ? channel->dial.until : DEADLINE_NEVER;
}

const struct place *channel_place(const struct channel *channel)
{
	if (!channel->dial.is_connected)
		return NULL;
	return &channel->dial.where.places[channel->dial.current];
}

enum err channel_dial_through(struct channel *channel, deadline_ms deadline)
{
	for (;;) {
		short events;
		enum err err = channel_dial_on(channel, &events);
		if (err != ERR_OK || !events)
			return err;

		err = socket_wait_until(channel->fd, events, channel_dial_until(channel), deadline);
		if (err != ERR_OK)
			return err;
	}
}

/* Connects to a Unix socket, and waits if its queue is full. That wait cannot be done in steps. */
static enum err connect_unix(const struct address *address, deadline_ms deadline,
                             struct channel **out)
{
	int fd;
	enum err err = address_connect(address, deadline, &fd);
	if (err != ERR_OK)
		return err;

	*out = channel_create(fd);
	if (!*out) {
		close(fd);
		return ERR_NO_MEMORY;
	}

	return judge_unix(*out, address->host);
}

enum err channel_connect(const struct address *address, struct tls *tls,
                         const struct identity *expected, deadline_ms deadline,
                         struct channel **out)
{
	struct channel *channel = NULL;
	assert(tls || address->is_unix);

	enum err err;
	if (address->is_unix)
		err = connect_unix(address, deadline, &channel);
	else
		err = channel_dial(address, NULL, tls, expected, &channel);

	if (err == ERR_OK)
		err = channel_dial_through(channel, deadline);

	if (err == ERR_OK)
		*out = channel;
	else
		channel_close(channel);
	return err;
}
