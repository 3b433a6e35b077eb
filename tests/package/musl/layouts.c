/* Prints the layouts and constants on which packaging/portable/musl-imports relies. `run` compiles
 * this file with the headers of glibc and of musl, and compares the lines: RULE VALUE NAME. */
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/vfs.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#define SAME(value) printf("same %ld %s\n", (long)(value), #value)
#define FIELD(tag, field) SAME(offsetof(struct tag, field))
/* The objects reserve memory for glibc's type, and only musl reads and writes it. */
#define OPAQUE(type) \
	printf("fits %zu %s\nfits %zu alignment\n", sizeof(type), #type, _Alignof(type))

static void print_resolver_structures(void)
{
	SAME(sizeof(struct addrinfo));
	FIELD(addrinfo, ai_flags);
	FIELD(addrinfo, ai_family);
	FIELD(addrinfo, ai_socktype);
	FIELD(addrinfo, ai_protocol);
	FIELD(addrinfo, ai_addrlen);
	FIELD(addrinfo, ai_addr);
	FIELD(addrinfo, ai_next);

	SAME(sizeof(struct hostent));
	FIELD(hostent, h_addrtype);
	FIELD(hostent, h_length);
	FIELD(hostent, h_addr_list);

	SAME(sizeof(struct sockaddr_in));
	FIELD(sockaddr_in, sin_port);
	FIELD(sockaddr_in, sin_addr);

	SAME(sizeof(struct sockaddr_in6));
	FIELD(sockaddr_in6, sin6_addr);
	FIELD(sockaddr_in6, sin6_scope_id);
}

static void print_message_structures(void)
{
	SAME(sizeof(struct msghdr));
	FIELD(msghdr, msg_namelen);
	FIELD(msghdr, msg_iov);
	FIELD(msghdr, msg_iovlen);
	FIELD(msghdr, msg_control);
	FIELD(msghdr, msg_controllen);
	FIELD(msghdr, msg_flags);

	SAME(sizeof(struct cmsghdr));
	FIELD(cmsghdr, cmsg_level);
	FIELD(cmsghdr, cmsg_type);

	SAME(sizeof(struct mmsghdr));
	FIELD(mmsghdr, msg_len);
}

static void print_time_structures(void)
{
	SAME(sizeof(struct tm));
	FIELD(tm, tm_sec);
	FIELD(tm, tm_min);
	FIELD(tm, tm_hour);
	FIELD(tm, tm_mday);
	FIELD(tm, tm_mon);
	FIELD(tm, tm_year);
	FIELD(tm, tm_wday);
	FIELD(tm, tm_yday);
	FIELD(tm, tm_isdst);
	FIELD(tm, tm_gmtoff);

	SAME(sizeof(struct timespec));
	FIELD(timespec, tv_nsec);

	SAME(sizeof(struct timeval));
	FIELD(timeval, tv_usec);
}

static void print_system_structures(void)
{
	SAME(sizeof(struct dirent));
	FIELD(dirent, d_type);
	FIELD(dirent, d_name);

	SAME(sizeof(struct statfs));
	FIELD(statfs, f_type);
	FIELD(statfs, f_flags);

	SAME(sizeof(struct termios));
	FIELD(termios, c_lflag);
	FIELD(termios, c_cc);

	SAME(sizeof(struct sigaction));
	FIELD(sigaction, sa_handler);
	FIELD(sigaction, sa_mask);
	FIELD(sigaction, sa_flags);
}

static void print_types(void)
{
	SAME(sizeof(Dl_info));
	SAME(sizeof(off_t));
	SAME(sizeof(pthread_key_t));
	SAME(sizeof(pthread_t));
	SAME(sizeof(sigset_t));
	SAME(sizeof(time_t));

	OPAQUE(jmp_buf);
	OPAQUE(pthread_attr_t);
	OPAQUE(pthread_cond_t);
	OPAQUE(pthread_condattr_t);
	OPAQUE(pthread_mutex_t);
	OPAQUE(pthread_once_t);
	OPAQUE(pthread_rwlock_t);
	OPAQUE(sem_t);
}

static void print_constants(void)
{
	SAME(AI_ADDRCONFIG);
	SAME(AI_NUMERICHOST);
	SAME(AI_PASSIVE);
	SAME(EAI_MEMORY);
	SAME(EAI_SYSTEM);
	SAME(NI_NUMERICHOST);
	SAME(NI_NUMERICSERV);
	SAME(AT_EACCESS);
	SAME(CLOCK_MONOTONIC);
	SAME(EOF);
	SAME(O_CLOEXEC);
	SAME(PTHREAD_CANCEL_DISABLE);
	SAME(PTHREAD_CREATE_DETACHED);
	SAME(PTHREAD_ONCE_INIT);
	SAME(RTLD_GLOBAL);
	SAME(RTLD_NOW);
	SAME(SIG_BLOCK);
	SAME(SIG_SETMASK);
	SAME(TCSANOW);
	SAME(_SC_PAGESIZE);
}

static unsigned sum_bytes(const void *memory, size_t size)
{
	const unsigned char *bytes = memory;
	unsigned sum = 0;
	for (size_t i = 0; i < size; i++)
		sum += bytes[i];
	return sum;
}

static void print_initialisers(void)
{
	static const pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
	static const pthread_rwlock_t rwlock = PTHREAD_RWLOCK_INITIALIZER;

	SAME(sum_bytes(&mutex, sizeof mutex));
	SAME(sum_bytes(&rwlock, sizeof rwlock));
}

int main(void)
{
	print_resolver_structures();
	print_message_structures();
	print_time_structures();
	print_system_structures();
	print_types();
	print_constants();
	print_initialisers();
	return 0;
}
