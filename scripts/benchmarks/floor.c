#include "scripts/benchmarks/floor.h"
#include "scripts/benchmarks/samples.h"
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define REQUEST_SIZE 188
#define REPLY_SIZE 44
#define RUNS 5
#define BLOCK_SIZE 4096
#define FILE_BLOCKS 256

static void must(int good, const char *what)
{
	if (good)
		return;
	perror(what);
	exit(1);
}

static void connect_unix(int pair[2])
{
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0, "socketpair");
}

static void connect_tcp(int pair[2])
{
	struct sockaddr_in address = { .sin_family = AF_INET,
		                       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof address;
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
	must(bind(listener, (struct sockaddr *)&address, size) == 0 && listen(listener, 1) == 0 &&
	             getsockname(listener, (struct sockaddr *)&address, &size) == 0,
	     "listen");
	pair[0] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	must(connect(pair[0], (struct sockaddr *)&address, size) == 0, "connect");
	pair[1] = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	must(pair[1] >= 0, "accept");
	for (int i = 0; i < 2; i++)
		setsockopt(pair[i], IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	close(listener);
}

/* Until the other side closes. */
static void answer(int fd)
{
	char request[REQUEST_SIZE], reply[REPLY_SIZE] = { 0 };
	while (recv(fd, request, sizeof request, MSG_WAITALL) == sizeof request &&
	       send(fd, reply, sizeof reply, 0) == sizeof reply)
		;
	_exit(0);
}

static double ask(int fd, double seconds)
{
	char request[REQUEST_SIZE] = { 0 }, reply[REPLY_SIZE];
	struct samples samples;
	samples_init(&samples);
	double start = time_now(), until = start + seconds, end = start;
	do {
		start = end;
		must(send(fd, request, sizeof request, 0) == sizeof request &&
		             recv(fd, reply, sizeof reply, MSG_WAITALL) == sizeof reply,
		     "round trip");
		end = time_now();
	} while (samples_add(&samples, end - start) && end < until);
	samples_sort(&samples);
	double median = samples_percentile(&samples, 50);
	samples_free(&samples);
	return median;
}

static double round_trip(void (*connect_pair)(int pair[2]), double seconds)
{
	int pair[2];
	connect_pair(pair);
	pid_t child = fork();
	must(child >= 0, "fork");
	if (child == 0) {
		close(pair[0]);
		answer(pair[1]);
	}
	close(pair[1]);
	double median = ask(pair[0], seconds);
	close(pair[0]);
	waitpid(child, NULL, 0);
	return median;
}

static double lowest(void (*connect_pair)(int pair[2]), double seconds)
{
	double best = round_trip(connect_pair, seconds / RUNS);
	for (int i = 1; i < RUNS; i++) {
		double median = round_trip(connect_pair, seconds / RUNS);
		if (median < best)
			best = median;
	}
	return best;
}

struct floor floor_measure(double seconds)
{
	return (struct floor){ .unix_us = lowest(connect_unix, seconds / 2),
		               .tcp_us = lowest(connect_tcp, seconds / 2) };
}

double floor_measure_verification(double seconds)
{
	unsigned char digest[32] = { 1 }, signature[80];
	size_t size = sizeof signature;
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
	must(context && EVP_PKEY_sign_init(context) == 1 &&
	             EVP_PKEY_sign(context, signature, &size, digest, sizeof digest) == 1 &&
	             EVP_PKEY_verify_init(context) == 1,
	     "signature");

	struct samples samples;
	samples_init(&samples);
	double start = time_now(), until = start + seconds, end = start;
	do {
		start = end;
		must(EVP_PKEY_verify(context, signature, size, digest, sizeof digest) == 1,
		     "verification");
		end = time_now();
	} while (samples_add(&samples, end - start) && end < until);
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(key);

	samples_sort(&samples);
	double median = samples_percentile(&samples, 50);
	samples_free(&samples);
	return median;
}

double floor_measure_disk(const char *folder, double seconds)
{
	char path[4096], block[BLOCK_SIZE] = { 0 };
	struct samples samples;
	snprintf(path, sizeof path, "%s/bench-XXXXXX", folder);
	int fd = mkstemp(path);
	must(fd >= 0 && unlink(path) == 0, path);
	for (int i = 0; i < FILE_BLOCKS; i++)
		must(pwrite(fd, block, sizeof block, (off_t)i * BLOCK_SIZE) == BLOCK_SIZE, "write");
	must(fsync(fd) == 0, "fsync");
	samples_init(&samples);
	double start = time_now(), until = start + seconds, end = start;
	do {
		start = end;
		must(pwrite(fd, block, sizeof block,
		            (off_t)(samples.count % FILE_BLOCKS) * BLOCK_SIZE) == BLOCK_SIZE &&
		             fdatasync(fd) == 0,
		     "fdatasync");
		end = time_now();
	} while (samples_add(&samples, end - start) && end < until);
	close(fd);
	samples_sort(&samples);
	double median = samples_percentile(&samples, 50);
	samples_free(&samples);
	return median;
}
