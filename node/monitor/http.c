/* The node's HTTP server. libmicrohttpd parses the requests, and this file routes them. The server
 * is read-only, and has no login. */
#include "common/base/array.h"
#include "node/admin/status/status.h"
#include "node/monitor/monitor_private.h"
#include "common/wire/eviction.h"
#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* A connection beyond this limit evicts another, so that slow clients cannot lock out a health
 * check. */
#define CONNECTIONS_MAX 64
#define IDLE_S 30
#define PAUSE_MS 100 /* the pause after accept() has failed */
#define HEADERS_SIZE_MAX (32u << 10)
#define PLAIN_TEXT "text/plain; charset=utf-8"
#define DISK_FAILED "cannot write to its disk"
#define OPENMETRICS "application/openmetrics-text"

struct http {
	const struct sampler *sampler;
	struct MHD_Daemon *daemon;
	struct eviction_candidate open[CONNECTIONS_MAX]; /* the newest first */
	size_t open_count;
	char policy[PAGE_POLICY_SIZE]; /* the Content-Security-Policy of each response */
};

struct http_exchange {
	const struct sampler *sampler;
	struct MHD_Connection *connection;
	const char *policy;
	FILE *body;
	const char *type;
};

/* Writes the response's body, and returns its HTTP status code. */
typedef unsigned http_handler(struct http_exchange *exchange);

static unsigned reply_line(struct http_exchange *exchange, unsigned status, const char *line)
{
	fseek(exchange->body, 0, SEEK_SET);
	clearerr(exchange->body);
	fprintf(exchange->body, "%s\n", line);
	exchange->type = PLAIN_TEXT;
	return status;
}

/* ---- Health checks. They never wait for the token or for another node. */

static unsigned serve_health(struct http_exchange *exchange)
{
	enum node_state state = node_state(exchange->sampler->node);
	if (state == NODE_SERVING &&
	    consensus_is_suspended(exchange->sampler->node->consensus, NULL))
		/* The disk has failed, but report success. A failed check would get the node
		 * restarted, which would not repair the disk, and would stop it serving its
		 * existing keys. */
		return reply_line(exchange, MHD_HTTP_OK, "alive, but " DISK_FAILED);
	if (state == NODE_SERVING || state == NODE_STARTING)
		return reply_line(exchange, MHD_HTTP_OK, "ok");
	return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, node_state_name(state));
}

static bool serves_minority(const struct node *node)
{
	return node->settings.minority == MINORITY_SERVE && node->settings.reads == READS_SESSION;
}

/* Answers /ready. A node without a majority is still reported as ready for existing keys if it may
 * use them. The conditions are those of contact_may_answer (node/request/contact.h). */
static unsigned serve_ready(struct http_exchange *exchange)
{
	struct node *node = exchange->sampler->node;
	enum node_state state = node_state(node);
	bool needs_majority = MHD_lookup_connection_value_n(
				      exchange->connection, MHD_GET_ARGUMENT_KIND, "majority",
				      strlen("majority"), NULL, NULL) == MHD_YES;

	if (state != NODE_SERVING)
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, node_state_name(state));

	/* A load balancer asks for plain /ready, and must not send applications to a witness. A
	 * rolling restart asks for /ready?majority, which a witness can pass. */
	if (node->config->is_witness && !needs_majority)
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE,
		                  "witness: serves no applications");
	if (node->settings.duty == CRATON__DUTY__DUTY_DRAINING)
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "draining");

	bool has_majority = consensus_has_majority(node->consensus);
	if (has_majority && needs_majority && diagnosis_is_stalled(node))
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE,
		                  "no majority: too many disks hang");
	if (has_majority)
		return reply_line(exchange, MHD_HTTP_OK, "ready");

	uint64_t committed = consensus_heard(node->consensus),
		 applied = consensus_applied(node->consensus);
	bool is_suspended = node_is_held_by_disk(node);
	if (committed > applied || consensus_defers(node->consensus))
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE,
		                  is_suspended ? DISK_FAILED : "catching up");

	/* The first log entry is only the initial Raft configuration, so a node with `applied` <= 1
	 * has no keys to serve. */
	if (needs_majority || applied <= 1 || !serves_minority(node))
		return reply_line(exchange, MHD_HTTP_SERVICE_UNAVAILABLE,
		                  is_suspended ? DISK_FAILED : "no majority");
	return reply_line(exchange, MHD_HTTP_OK,
	                  is_suspended ? "ready for existing keys only: " DISK_FAILED
	                               : "ready for existing keys only: no majority");
}

/* ---- Metrics and the status page */

static unsigned reply_unreadable(struct http_exchange *exchange)
{
	return reply_line(exchange, MHD_HTTP_INTERNAL_SERVER_ERROR,
	                  "the node is out of memory or cannot read its directory; see its log");
}

static unsigned serve_metrics(struct http_exchange *exchange)
{
	const char *accepted = MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND,
	                                                   MHD_HTTP_HEADER_ACCEPT);
	bool is_openmetrics = accepted && strcasestr(accepted, OPENMETRICS);

	struct overview overview;
	bool ok = overview_init(&overview, exchange->sampler);
	if (ok)
		metrics_write(exchange->body, exchange->sampler->node, &overview, is_openmetrics);
	overview_finish(&overview);

	exchange->type = is_openmetrics ? OPENMETRICS "; version=1.0.0; charset=utf-8"
	                                : "text/plain; version=0.0.4; charset=utf-8";
	return ok ? MHD_HTTP_OK : reply_unreadable(exchange);
}

bool http_is_own_host(const char *header)
{
	char name[256] = "";
	struct in6_addr number;
	bool is_bracketed = *header == '[';
	size_t size = strcspn(header + is_bracketed, is_bracketed ? "]" : ":");
	if (size >= sizeof name)
		return false;

	memcpy(name, header + is_bracketed, size);
	return inet_pton(is_bracketed ? AF_INET6 : AF_INET, name, &number) == 1 ||
	       strcasecmp(name, "localhost") == 0;
}

/* Returns true if the server listens on loopback, but the request names a foreign host. That is a
 * sign of DNS rebinding: a web site that points its own name at the loopback address could read the
 * page through the operator's browser. */
static bool is_rebound(const struct http_exchange *exchange)
{
	const char *own = exchange->sampler->node->config->http_listen.host;
	const char *host = MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND,
	                                               MHD_HTTP_HEADER_HOST);
	bool is_loopback = strncmp(own, "127.", 4) == 0 || strcmp(own, "::1") == 0 ||
	                   strcasecmp(own, "localhost") == 0;
	return is_loopback && host && !http_is_own_host(host);
}

static unsigned serve_page_data(struct http_exchange *exchange)
{
	if (is_rebound(exchange))
		return reply_line(exchange, MHD_HTTP_FORBIDDEN,
		                  "this node listens on loopback: open it as localhost or by its "
		                  "IP address; a proxy must send such a Host header");

	struct overview overview;
	bool ok = overview_init(&overview, exchange->sampler) &&
	          page_write_data(exchange->body, exchange->sampler, &overview);
	overview_finish(&overview);

	exchange->type = "application/json";
	return ok ? MHD_HTTP_OK : reply_unreadable(exchange);
}

static unsigned serve_page(struct http_exchange *exchange)
{
	exchange->type = "text/html; charset=utf-8";
	page_write_html(exchange->body);
	return MHD_HTTP_OK;
}

/* ---- Requests */

/* OPTIONS is accepted because HAProxy's health check sends it by default. */
static bool is_reading(const char *method)
{
	return strcmp(method, MHD_HTTP_METHOD_GET) == 0 ||
	       strcmp(method, MHD_HTTP_METHOD_HEAD) == 0 ||
	       strcmp(method, MHD_HTTP_METHOD_OPTIONS) == 0;
}

static unsigned route_request(struct http_exchange *exchange, const char *method, const char *path)
{
	static const struct {
		const char *path;
		http_handler *serve;
	} routes[] = {
		{ "/", serve_page },           { "/status.json", serve_page_data },
		{ "/metrics", serve_metrics }, { "/health", serve_health },
		{ "/ready", serve_ready },
	};

	if (!is_reading(method))
		return reply_line(exchange, MHD_HTTP_METHOD_NOT_ALLOWED,
		                  "this server is read-only: use GET");
	for (size_t i = 0; i < COUNT(routes); i++)
		if (strcmp(routes[i].path, path) == 0)
			return routes[i].serve(exchange);
	return reply_line(exchange, MHD_HTTP_NOT_FOUND,
	                  "no such page; there are /, /metrics, /health and /ready");
}

static enum MHD_Result send_response(const struct http_exchange *exchange, unsigned status,
                                     char *body, size_t size)
{
	struct MHD_Response *response = MHD_create_response_from_buffer(size, body,
	                                                                MHD_RESPMEM_MUST_COPY);
	if (!response)
		return MHD_NO;

	bool ok = MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, exchange->type) &&
	          MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store") &&
	          MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD, OPTIONS") &&
	          MHD_add_response_header(response, "X-Content-Type-Options", "nosniff") &&
	          MHD_add_response_header(response, "Content-Security-Policy", exchange->policy) &&
	          MHD_queue_response(exchange->connection, status, response);
	MHD_destroy_response(response);
	return ok ? MHD_YES : MHD_NO;
}

/* libmicrohttpd calls this when the headers have arrived, for each piece of the body, and at the
 * request's end. A GET, HEAD or OPTIONS request is answered in the last call. Any other method is
 * refused in the first call, which ends the connection without reading the body. */
static enum MHD_Result handle_request(void *context, struct MHD_Connection *connection,
                                      const char *path, const char *method, const char *version,
                                      const char *upload, size_t *upload_size, void **state)
{
	struct http *http = context;
	char *body = NULL;
	size_t size = 0;
	(void)version, (void)upload;

	if (is_reading(method) && (!*state || *upload_size)) {
		*state = http;
		*upload_size = 0;
		return MHD_YES;
	}

	struct http_exchange exchange = { .sampler = http->sampler,
		                          .connection = connection,
		                          .policy = http->policy,
		                          .body = open_memstream(&body, &size) };
	if (!exchange.body)
		return MHD_NO;

	unsigned status = route_request(&exchange, method, path);
	bool is_whole = !ferror(exchange.body);
	enum MHD_Result result = fclose(exchange.body) == 0 && is_whole
	                                 ? send_response(&exchange, status, body, size)
	                                 : MHD_NO;

	free(body);
	return result;
}

/* ---- Connections */

static void forget_connection(struct http *http, const struct MHD_Connection *connection)
{
	size_t kept = 0;
	for (size_t i = 0; i < http->open_count; i++)
		if (http->open[i].connection != connection)
			http->open[kept++] = http->open[i];
	http->open_count = kept;
}

static void track_connection(void *context, struct MHD_Connection *connection, void **state,
                             enum MHD_ConnectionNotificationCode what)
{
	struct http *http = context;
	(void)state;
	if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
		forget_connection(http, connection);
		return;
	}

	uint64_t source = eviction_source_of_socket(
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd);
	if (http->open_count == CONNECTIONS_MAX) {
		struct MHD_Connection *evicted = eviction_choose(http->open, http->open_count,
		                                                 source);
		shutdown(MHD_get_connection_info(evicted, MHD_CONNECTION_INFO_CONNECTION_FD)
		                 ->connect_fd,
		         SHUT_RDWR);
		forget_connection(http, evicted);
	}

	memmove(http->open + 1, http->open, http->open_count++ * sizeof *http->open);
	http->open[0] = (struct eviction_candidate){ source, connection };
}

/* Accepts one connection. Returns false if descriptors or memory have run out. */
static bool accept_connection(struct http *http, int listening)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof peer;
	int fd = accept4(listening, (struct sockaddr *)&peer, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return errno == EINTR || errno == EAGAIN || errno == ECONNABORTED;

	/* If MHD_add_connection fails, it closes `fd` itself. */
	return MHD_add_connection(http->daemon, fd, (struct sockaddr *)&peer, size) == MHD_YES;
}

struct http *http_create(const struct sampler *sampler)
{
	struct http *http = calloc(1, sizeof *http);
	if (!http)
		return NULL;
	http->sampler = sampler;

	if (!page_format_policy(http->policy)) {
		free(http);
		return NULL;
	}

	http->daemon = MHD_start_daemon(
		MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET, 0, NULL, NULL, handle_request, http,
		MHD_OPTION_NOTIFY_CONNECTION, track_connection, http, MHD_OPTION_CONNECTION_LIMIT,
		2u * CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S,
		MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HEADERS_SIZE_MAX, MHD_OPTION_END);
	if (http->daemon)
		return http;

	free(http);
	return NULL;
}

void http_destroy(struct http *http)
{
	if (http)
		MHD_stop_daemon(http->daemon);
	free(http);
}

static int limit_wait(struct http *http, int at_most_ms)
{
	MHD_UNSIGNED_LONG_LONG ms;
	return MHD_get_timeout(http->daemon, &ms) == MHD_YES && ms < (unsigned)at_most_ms
	               ? (int)ms
	               : at_most_ms;
}

bool http_serve_until(struct http *http, int listening, int stop_fd, deadline_ms deadline)
{
	while (!deadline_passed(deadline)) {
		struct pollfd fds[] = {
			{ .fd = stop_fd, .events = POLLIN },
			{ .fd = listening, .events = POLLIN },
			{ .fd = MHD_get_daemon_info(http->daemon, MHD_DAEMON_INFO_EPOLL_FD)
			                ->epoll_fd,
			  .events = POLLIN },
		};
		poll(fds, COUNT(fds), limit_wait(http, deadline_left(deadline)));

		if (fds[0].revents)
			return false;
		if (fds[1].revents && !accept_connection(http, listening))
			poll(fds, 1, PAUSE_MS);
		MHD_run(http->daemon);
	}
	return true;
}
