/* An application that closes every descriptor, also the library's, and has files and sockets of its
 * own under the same numbers. The library may neither write to, read from nor close them, and its
 * calls succeed. */
#include "tests/support/programs/application.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST 3
#define LAST 99 /* beyond all numbers that the library's descriptors have here */
#define FAR 200 /* the other ends of the application's sockets */

static struct stat own[LAST + 1];

static void place(int fd, int number)
{
	EXPECT_TRUE(dup2(fd, number) == number);
	close(fd);
}

static void open_socket(int number)
{
	int ends[2];
	EXPECT_TRUE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
	place(ends[1], FAR + number);
	if (ends[0] != number)
		place(ends[0], number);
}

static void open_file(int number)
{
	int fd = memfd_create("application", 0);
	EXPECT_TRUE(write(fd, "mine", 4) == 4);
	if (fd != number)
		place(fd, number);
}

static void replace_all_descriptors(void)
{
	hold_other_threads();
	for (int number = FIRST; number <= FAR + LAST; number++)
		close(number);
	for (int number = FIRST; number <= LAST; number++) {
		(number % 2 ? open_file : open_socket)(number);
		EXPECT_TRUE(fstat(number, &own[number]) == 0);
	}
	release_other_threads();
}

/* Nothing was sent on it, and it can still send and receive: it is neither closed nor shut down. */
static void expect_socket_untouched(int number)
{
	char got[8];
	EXPECT_TRUE(recv(FAR + number, got, sizeof got, MSG_DONTWAIT) == -1);
	EXPECT_TRUE(send(number, "there", 5, MSG_NOSIGNAL) == 5 &&
	            recv(FAR + number, got, sizeof got, MSG_DONTWAIT) == 5);
	EXPECT_TRUE(send(FAR + number, "back", 4, MSG_NOSIGNAL) == 4 &&
	            recv(number, got, sizeof got, MSG_DONTWAIT) == 4);
}

static void expect_untouched(void)
{
	for (int number = FIRST; number <= LAST; number++) {
		struct stat now;
		EXPECT_TRUE(fstat(number, &now) == 0);
		EXPECT_TRUE(now.st_dev == own[number].st_dev && now.st_ino == own[number].st_ino &&
		            now.st_size == own[number].st_size);
		if (number % 2)
			EXPECT_TRUE(lseek(number, 0, SEEK_CUR) == 4);
		else
			expect_socket_untouched(number);
	}
}

static CK_SESSION_HANDLE start_logged_in(void)
{
	load();
	start(NULL);
	CK_SESSION_HANDLE session = open_session(RW);
	EXPECT(login(session, CKU_USER, PIN), CKR_OK);
	return session;
}

/* An operation in parts that one member has begun, for it has more data than the library keeps
 * (replay in craton.conf), is lost with its connection; a shorter one goes on. */
static void sign_in_parts(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ULONG size,
                          CK_RV expected)
{
	CK_BYTE *data = calloc(1, size), mac[32];
	CK_ULONG mac_size = sizeof mac;
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	EXPECT(p11->C_SignInit(session, &mechanism, key), CKR_OK);
	EXPECT(p11->C_SignUpdate(session, data, size), CKR_OK);
	replace_all_descriptors();
	CK_RV rv = p11->C_SignUpdate(session, data, 1);
	EXPECT(rv == CKR_OK ? p11->C_SignFinal(session, mac, &mac_size) : rv, expected);
	expect_untouched();
	free(data);
}

void run_descriptors(void)
{
	CK_SESSION_HANDLE session = start_logged_in();
	CK_BYTE random[4];
	CK_OBJECT_HANDLE lasting = make_key(session, false);
	sign_in_parts(session, lasting, 100, CKR_OK);
	sign_in_parts(session, lasting, 20 << 20, CKR_DEVICE_ERROR);
	for (int round = 0; round < 5; round++) {
		CK_OBJECT_HANDLE key = make_key(session, round % 2);
		replace_all_descriptors();
		EXPECT(use_key(session, key), CKR_OK);
		replace_all_descriptors();
		EXPECT(p11->C_DestroyObject(session, key), CKR_OK);
		expect_untouched();
		replace_all_descriptors();
		EXPECT(p11->C_GenerateRandom(session, random, sizeof random), CKR_OK);
		expect_untouched();
	}
	replace_all_descriptors();
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
	expect_untouched();
}

static void *use_once(void *unused)
{
	CK_SESSION_HANDLE session = open_session(RO);
	(void)unused;
	note_caller();
	EXPECT(use_key(session, shared_key), CKR_OK);
	return NULL;
}

/* All threads wait for a reply from a node that is stopped by SIGSTOP. */
void run_descriptors_busy(void)
{
	pthread_t threads[THREADS];
	CK_SESSION_HANDLE session = start_logged_in();
	shared_key = make_key(session, false);
	for (int round = 0; round < 5; round++) {
		stop_node();
		in_threads(use_once, threads);
		wait_until_callers_sleep();
		replace_all_descriptors();
		continue_node();
		join(threads);
		expect_untouched();
	}
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
	expect_untouched();
}
