/* The least that a call to another process costs on this machine. */
#pragma once

/* Microseconds of the median round trip of two processes that do nothing else: as many bytes there
 * and back as a small PKCS#11 call takes. The lowest of some runs, since it depends on which
 * processors the two wake on. */
struct floor {
	double unix_us, tcp_us; /* over a Unix socket, over TCP on the loopback interface */
};

struct floor floor_measure(double seconds);
/* Microseconds of the median verification of a P-256 signature by OpenSSL, with a kept context. */
double floor_measure_verification(double seconds);
/* Microseconds of the median fdatasync of 4 KiB written in a file that is there already, in this
 * folder. */
double floor_measure_disk(const char *folder, double seconds);
