#include "common/wire/transport/socket.h"
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/descriptors.h"
#include "common/wire/transport/dial.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 1024

enum err socket_wait(int fd, short events, deadline_ms deadline)
{
	struct pollfd wanted = { .fd = fd, .events = events };
	int ready;
	while ((ready = poll(&wanted, 1, deadline_left(deadline))) < 0)
		if (errno != EINTR)
			return ERR_IO;
	if (!ready)
		return deadline_passed(deadline) ? ERR_TIMEOUT : ERR_OK;
	return wanted.revents & POLLNVAL ? ERR_CLOSED : ERR_OK;
}

enum err socket_wait_until(int fd, short events, deadline_ms until, deadline_ms deadline)
{
	enum err err = socket_wait(fd, events, until < deadline ? until : deadline);
	return err == ERR_TIMEOUT && until < deadline ? ERR_OK : err;
}

enum err socket_failure(short wanted, short *events)
{
	if (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR)
		return ERR_CLOSED;
	*events = wanted;
	return ERR_OK;
}

void socket_set_blocking(int fd)
{
	fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK);
}

void socket_set_wait(int fd, int64_t wait_ms)
{
	struct timeval wait = { .tv_sec = wait_ms / 1000, .tv_usec = wait_ms % 1000 * 1000 };
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
}

static struct sockaddr_un unix_name(const struct address *address)
{
	struct sockaddr_un name = { .sun_family = AF_UNIX };
	snprintf(name.sun_path, sizeof name.sun_path, "%.*s", (int)sizeof name.sun_path - 1, address->host);
	return name;
}

static enum err resolve(const struct address *address, int flags, struct resolved *out)
{
	char port[8], relative[sizeof address->host];
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = flags }, *names;
	snprintf(port, sizeof port, "%u", address->port);
	out->count = 0;
	size_t size = (size_t)snprintf(relative, sizeof relative, "%s", address->host);
	bool has_dot = size > 1 && relative[size - 1] == '.'; /* /etc/hosts knows no trailing dots */
	relative[size - has_dot] = '\0';
	if (getaddrinfo(address->host, port, &hints, &names) != 0 && (!has_dot || getaddrinfo(relative, port, &hints, &names) != 0))
		return ERR_NOT_FOUND;
	for (const struct addrinfo *name = names; name && out->count < PLACES_MAX; name = name->ai_next) {
		struct place *place = &out->places[out->count++];
		place->size = name->ai_addrlen;
		memcpy(&place->name, name->ai_addr, name->ai_addrlen);
	}
	freeaddrinfo(names);
	return out->count ? ERR_OK : ERR_NOT_FOUND;
}

enum err socket_resolve(const struct address *address, struct resolved *out)
{
	return resolve(address, 0, out);
}

enum err socket_resolve_number(const struct address *address, struct resolved *out)
{
	return resolve(address, AI_NUMERICHOST, out);
}

void resolved_prefer(struct resolved *where, const struct place *place)
{
	for (size_t i = 1; i < where->count; i++) {
		struct place found = where->places[i];
		if (found.size != place->size || memcmp(&found.name, &place->name, found.size) != 0)
			continue;
		memmove(&where->places[1], &where->places[0], i * sizeof found);
		where->places[0] = found;
		return;
	}
}

bool address_is_wildcard(const struct address *address)
{
	struct resolved where;
	if (address->is_unix || socket_resolve_number(address, &where) != ERR_OK)
		return false;
	const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)&where.places[0].name;
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)(const void *)&where.places[0].name;
	return in->sin_family == AF_INET ? in->sin_addr.s_addr == INADDR_ANY : IN6_IS_ADDR_UNSPECIFIED(&in6->sin6_addr);
}

/* Connecting */

/* A Unix socket whose queue is full refuses a non-blocking connect at once, with nothing to poll for;
 * a blocking one waits, as long as SO_SNDTIMEO says. */
static enum err connect_unix(const struct address *address, deadline_ms deadline, int fd)
{
	struct sockaddr_un name = unix_name(address);
	int left = deadline_left(deadline);
	struct timeval wait = { .tv_sec = left / 1000, .tv_usec = left % 1000 * 1000 };
	if (left == 0)
		return ERR_TIMEOUT;
	if (left > 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
	int failed;
	while ((failed = connect(fd, (struct sockaddr *)&name, sizeof name)) < 0 && errno == EINTR && !deadline_passed(deadline))
		;
	if (failed)
		return errno == EAGAIN || errno == EINTR ? ERR_TIMEOUT : ERR_CLOSED;
	return fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) < 0 ? ERR_IO : ERR_OK;
}

/* Probes keep an idle connection known to firewalls and NAT, and end one whose peer is silent. Data that the peer has not acknowledged for
 * TCP_USER_TIMEOUT (milliseconds) ends it sooner. */
static void tune_tcp(int fd)
{
	static const struct { int level, name, value; } options[] = {
		{ IPPROTO_TCP, TCP_NODELAY, 1 }, { SOL_SOCKET, SO_KEEPALIVE, 1 },
		{ IPPROTO_TCP, TCP_KEEPIDLE, 30 }, { IPPROTO_TCP, TCP_KEEPINTVL, 10 }, { IPPROTO_TCP, TCP_KEEPCNT, 3 },
		{ IPPROTO_TCP, TCP_USER_TIMEOUT, 15000 },
	};
	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof options[i].value);
}

bool socket_get_peer(int fd, struct place *out)
{
	struct sockaddr *name = (struct sockaddr *)&out->name;
	out->size = sizeof out->name;
	if (getpeername(fd, name, &out->size) == 0)
		return true;
	/* SO_PEERNAME refuses a buffer that is larger than the address. Our own address has the same size. */
	return getsockname(fd, name, &out->size) == 0 && getsockopt(fd, SOL_SOCKET, SO_PEERNAME, name, &out->size) == 0;
}

void socket_tune(int fd)
{
	int flags = fcntl(fd, F_GETFL);
	fcntl(fd, F_SETFL, flags | O_NONBLOCK);
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	tune_tcp(fd); /* means nothing to a Unix socket, which says so and goes on */
}

static int open_client(int family, uint64_t *cookie)
{
	int made = descriptor_move_up(socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
	*cookie = descriptor_opened(made);
	return *cookie ? made : -1; /* the number is the application's already */
}

void socket_close_dialled(int fd, uint64_t cookie)
{
	if (descriptor_closing(fd, cookie))
		close(fd);
}

enum err socket_dial(const struct place *place, int *fd, uint64_t *cookie)
{
	int made = open_client(place->name.ss_family, cookie);
	if (made < 0)
		return ERR_IO;
	tune_tcp(made);
	if (connect(made, (const struct sockaddr *)&place->name, place->size) == 0 || errno == EINPROGRESS || errno == EINTR) {
		*fd = made;
		return ERR_OK;
	}
	int error = errno;
	socket_close_dialled(made, *cookie);
	errno = error;
	return ERR_CLOSED;
}

int socket_dialled(int fd)
{
	int failure = 0;
	socklen_t size = sizeof failure;
	struct pollfd wanted = { .fd = fd, .events = POLLOUT };
	if (poll(&wanted, 1, 0) != 1)
		return EINPROGRESS;
	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &size) < 0 ? errno : failure;
}

enum err socket_dial_unix(const struct address *address, int *fd, uint64_t *cookie)
{
	struct sockaddr_un name = unix_name(address);
	int made = open_client(AF_UNIX, cookie);
	if (made < 0)
		return ERR_IO;
	if (connect(made, (struct sockaddr *)&name, sizeof name) == 0) {
		*fd = made;
		return ERR_OK;
	}
	int error = errno;
	socket_close_dialled(made, *cookie);
	errno = error;
	return error == EAGAIN ? ERR_TIMEOUT : ERR_CLOSED;
}

static enum err connect_any_tcp(const struct address *address, deadline_ms deadline, int *fd)
{
	struct resolved resolved;
	struct dial dial;
	int64_t begun_ms = clock_ms();
	if (socket_resolve(address, &resolved) != ERR_OK)
		return ERR_NOT_FOUND;
	if (deadline != DEADLINE_NEVER)
		deadline += clock_ms() - begun_ms;
	dial_init(&dial, &resolved);
	enum err err = dial_wait(&dial, deadline);
	if (err == ERR_OK)
		*fd = dial_take(&dial).fd;
	dial_finish(&dial);
	return err;
}

enum err address_connect(const struct address *address, deadline_ms deadline, int *fd)
{
	if (!address->is_unix)
		return connect_any_tcp(address, deadline, fd);
	int made = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (made < 0)
		return ERR_IO;
	enum err err = connect_unix(address, deadline, made);
	if (err == ERR_OK)
		*fd = made;
	else
		close(made);
	return err;
}

/* Listening */

static bool somebody_listens(const struct address *address)
{
	int fd;
	enum err err = address_connect(address, deadline_in(1000), &fd);
	if (err == ERR_OK)
		close(fd);
	return err == ERR_OK || err == ERR_TIMEOUT;
}

static enum err clear_the_way(const struct address *address, struct complaint *complaint)
{
	struct stat st;
	if (lstat(address->host, &st) < 0)
		return ERR_OK; /* nothing there: bind() says it if the folder is missing */
	if (!S_ISSOCK(st.st_mode))
		return complain(complaint, ERR_CONFIG, "unix:%s: there is a file that is not a socket; remove it or choose another path", address->host);
	if (somebody_listens(address))
		return complain(complaint, ERR_CONFIG, "unix:%s: another process listens there", address->host);
	unlink(address->host);
	return ERR_OK;
}

/* Nobody can connect before listen(), so the mode is right from the first moment. */
static bool bind_unix(const struct address *address, unsigned mode, int fd)
{
	struct sockaddr_un name = unix_name(address);
	return bind(fd, (struct sockaddr *)&name, sizeof name) == 0 && chmod(address->host, (mode_t)mode) == 0;
}

static bool bind_tcp(const struct place *place, int fd)
{
	int yes = 1;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
	return bind(fd, (const struct sockaddr *)&place->name, place->size) == 0;
}

static enum err cannot_listen(const struct address *address, struct complaint *complaint)
{
	if (address->is_unix)
		return complain(complaint, ERR_CONFIG, "unix:%s: cannot listen there: %s", address->host, strerror(errno));
	return complain(complaint, ERR_CONFIG, "%s:%u: cannot listen there: %s", address->host, address->port, strerror(errno));
}

enum err address_bind(const struct address *address, unsigned mode, int *fd, struct complaint *complaint)
{
	struct resolved here;
	enum err err = address->is_unix ? clear_the_way(address, complaint) : resolve(address, AI_PASSIVE, &here);
	if (err == ERR_NOT_FOUND)
		return complain(complaint, ERR_CONFIG, "%s:%u: there is no such host: %s", address->host, address->port, advice_explain_unresolved(address->host).text);
	if (err != ERR_OK)
		return err;
	int made = socket(address->is_unix ? AF_UNIX : here.places[0].name.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (made >= 0 && (address->is_unix ? bind_unix(address, mode, made) : bind_tcp(&here.places[0], made)))
		*fd = made;
	else
		err = cannot_listen(address, complaint);
	if (err != ERR_OK && made >= 0)
		close(made);
	return err;
}

enum err address_open(const struct address *address, int fd, struct complaint *complaint)
{
	return listen(fd, BACKLOG) == 0 ? ERR_OK : cannot_listen(address, complaint);
}

enum err address_listen(const struct address *address, unsigned mode, int *fd, struct complaint *complaint)
{
	enum err err = address_bind(address, mode, fd, complaint);
	if (err != ERR_OK || (err = address_open(address, *fd, complaint)) == ERR_OK)
		return err;
	close(*fd);
	*fd = -1;
	return err;
}

/* ---- listening where it is not possible yet */

#define PAUSE_FIRST_MS 100
#define PAUSE_LAST_MS 2000

/* After a power cut a node may be there before its network. */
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
