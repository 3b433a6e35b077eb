/* Two applications, one of which tells the other of what it has just made. */
#include "tests/support/programs/application.h"
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEYS 300
#define ID_ROOM 64

static CK_SESSION_HANDLE begin(void)
{
	load();
	start(NULL);
	CK_SESSION_HANDLE session = open_session(RW);
	EXPECT(login(session, CKU_USER, PIN), CKR_OK);
	return session;
}

static void find(CK_SESSION_HANDLE session, const CK_ATTRIBUTE *wanted)
{
	CK_OBJECT_HANDLE found[2];
	CK_ULONG count = 0;
	EXPECT(p11->C_FindObjectsInit(session, (CK_ATTRIBUTE *)(uintptr_t)wanted, 1), CKR_OK);
	EXPECT(p11->C_FindObjects(session, found, 2, &count), CKR_OK);
	EXPECT(p11->C_FindObjectsFinal(session), CKR_OK);
	EXPECT_TRUE(count == 1);
}

/* A child that is told of keys by their unique ids, and answers when it has found one. */
static void find_what_is_told(int from, int to)
{
	CK_SESSION_HANDLE session = begin();
	char id[ID_ROOM];
	while (read(from, id, sizeof id) == sizeof id) {
		CK_ATTRIBUTE wanted = { CKA_UNIQUE_ID, id, strlen(id) };
		find(session, &wanted);
		EXPECT_TRUE(write(to, "", 1) == 1);
	}
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
}

void run_told(void)
{
	int told[2] = { -1, -1 }, answer[2] = { -1, -1 }, status = -1;
	EXPECT_TRUE(pipe(told) == 0 && pipe(answer) == 0);
	pid_t pid = fork();
	if (!pid) {
		close(told[1]);
		find_what_is_told(told[0], answer[1]);
		exit(0);
	}
	close(answer[1]);
	CK_SESSION_HANDLE session = begin();
	for (int i = 0; i < KEYS; i++) {
		char id[ID_ROOM] = "", done;
		CK_ATTRIBUTE unique = { CKA_UNIQUE_ID, id, sizeof id - 1 };
		CK_OBJECT_HANDLE key = make_key(session, true);
		EXPECT(p11->C_GetAttributeValue(session, key, &unique, 1), CKR_OK);
		EXPECT_TRUE(write(told[1], id, sizeof id) == sizeof id &&
		            read(answer[0], &done, 1) == 1);
		EXPECT(p11->C_DestroyObject(session, key), CKR_OK);
	}
	close(told[1]);
	EXPECT_TRUE(waitpid(pid, &status, 0) == pid && status == 0);
	EXPECT(p11->C_Finalize(NULL), CKR_OK);
}
