/* Why a handshake was refused, by us or by the peer, for the operator of either side. */
#include "common/base/clock.h"
#include "common/base/log/report.h"
#include "common/wire/transport/socket.h"
#include "common/wire/transport/tls_private.h"
#include <netdb.h>
#include <openssl/err.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#define RECENT_MAX 16
#define SAME_MS 60000 /* the same refusal of the same host is logged this often */
#define BURST_MAX 5   /* lines a second: any client can cause them */
/* the lock is held for microseconds, or for ever in an application's child that was forked at that
 * moment */
#define LOCK_S 1

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows */
static struct {
	char text[160];
	int64_t logged_ms;
} recent[RECENT_MAX];
static size_t oldest;
static int64_t second_began_ms;
static unsigned in_second, untold;

static bool is_recent(const char *text, int64_t now_ms)
{
	for (size_t i = 0; i < RECENT_MAX; i++)
		if (recent[i].logged_ms && now_ms - recent[i].logged_ms < SAME_MS &&
		    strcmp(recent[i].text, text) == 0)
			return true;
	return false;
}

static bool take_lock(void)
{
	struct timespec until;
	if (clock_gettime(CLOCK_REALTIME, &until) != 0)
		return false;
	until.tv_sec += LOCK_S;
	return pthread_mutex_timedlock(&lock, &until) == 0;
}

/* Whether to log it; then *others were left out since the last line. */
static bool is_due(const char *text, unsigned *others)
{
	int64_t now_ms = clock_ms();
	if (!take_lock())
		return false;
	if (now_ms - second_began_ms >= 1000) {
		second_began_ms = now_ms;
		in_second = 0;
	}
	bool due = in_second < BURST_MAX && !is_recent(text, now_ms);
	if (due) {
		snprintf(recent[oldest].text, sizeof recent[oldest].text, "%s", text);
		recent[oldest].logged_ms = now_ms;
		oldest = (oldest + 1) % RECENT_MAX;
		in_second++;
		*others = untold;
	}
	untold = due ? 0 : untold + 1;
	pthread_mutex_unlock(&lock);
	return due;
}

static void name_peer(SSL *ssl, char host[NI_MAXHOST], char port[NI_MAXSERV])
{
	struct place peer;
	if (socket_get_peer(SSL_get_fd(ssl), &peer) &&
	    getnameinfo((struct sockaddr *)&peer.name, peer.size, host, NI_MAXHOST, port,
	                NI_MAXSERV, NI_NUMERICHOST | NI_NUMERICSERV) == 0)
		return;
	snprintf(host, NI_MAXHOST, "unknown");
	snprintf(port, NI_MAXSERV, "0");
}

static bool is_alert(int reason)
{
	return reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX;
}

void tls_log_refusal(SSL *ssl, const char *reason)
{
	char host[NI_MAXHOST], port[NI_MAXSERV], text[160];
	unsigned others;
	long verdict = SSL_get_verify_result(ssl);
	if (!reason && verdict != X509_V_OK)
		reason = X509_verify_cert_error_string(verdict);
	bool is_peers_alert = !reason && ERR_GET_LIB(ERR_peek_last_error()) == ERR_LIB_SSL &&
	                      is_alert(ERR_GET_REASON(ERR_peek_last_error()));
	if (!reason)
		reason = ERR_reason_error_string(ERR_peek_last_error());
	name_peer(ssl, host, port);
	snprintf(text, sizeof text, "%.60s %.90s", host, reason ? reason : "");
	if (is_due(text, &others))
		report_line(LOG_WARN_LINE, "tls", text,
		            "handshake refused peer=%s port=%s side=%s by=%s reason=\"%s\" "
		            "suppressed=%u",
		            host, port, SSL_is_server(ssl) ? "server" : "client",
		            is_peers_alert ? "peer" : "us", reason ? reason : "unknown", others);
}
