/* tde-load READERS: the calls of a database that keeps its master key in the slot. Each process has
 * one session and one login for its whole life. Readers decrypt table keys, one process sends
 * heartbeats, and one keeps replacing the master key. No call is retried: a failure ends the
 * program.
 *
 * For each line of standard input it prints the counts, once every process has completed a step
 * that began after that line. */
#include "scripts/benchmarks/module.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROCESSES_MAX 1000
enum { REKEYER, HEARTBEAT, FIRST_READER };
enum {
	TABLES = 8,
	KEY_SIZE = 32,
	BLOCK_SIZE = 16,
	LABEL_SIZE = 48,
	PAUSE_US = 100000,
	REKEY_PAUSE_US = 300000
};

struct table_key {
	char master[LABEL_SIZE];
	CK_BYTE iv[BLOCK_SIZE], clear[KEY_SIZE], wrapped[KEY_SIZE + BLOCK_SIZE];
};

static struct tde_database {
	pthread_mutex_t lock; /* of the tables */
	struct table_key tables[TABLES];
	atomic_uint steps[PROCESSES_MAX];
	atomic_bool is_stopping;
} *database; /* shared by all processes */

static struct module module;

#define MUST(function, ...) \
	module_must(module.p11->function(module.session, __VA_ARGS__), #function)

static void exit_unless(bool is_true, const char *problem)
{
	if (is_true)
		return;
	fprintf(stderr, "tde-load: %s\n", problem);
	exit(1);
}

static void copy_table_key(struct table_key *to, const struct table_key *from)
{
	pthread_mutex_lock(&database->lock);
	*to = *from;
	pthread_mutex_unlock(&database->lock);
}

/* A process keeps the handle until it needs another master key. */
static CK_OBJECT_HANDLE find_master(const struct table_key *key)
{
	static char label[LABEL_SIZE];
	static CK_OBJECT_HANDLE handle;
	if (strcmp(label, key->master) != 0) {
		memcpy(label, key->master, sizeof label);
		handle = module_find(&module, module.session, CKO_SECRET_KEY, label);
	}
	exit_unless(handle != CK_INVALID_HANDLE, "a master key was not found");
	return handle;
}

static void encrypt_table_key(struct table_key *key, CK_OBJECT_HANDLE master)
{
	CK_MECHANISM mechanism = { CKM_AES_CBC_PAD, key->iv, sizeof key->iv };
	CK_ULONG size = sizeof key->wrapped;
	MUST(C_EncryptInit, &mechanism, master);
	MUST(C_Encrypt, key->clear, sizeof key->clear, key->wrapped, &size);
}

static void decrypt_table_key(unsigned table)
{
	struct table_key key;
	copy_table_key(&key, &database->tables[table]);
	CK_MECHANISM mechanism = { CKM_AES_CBC_PAD, key.iv, sizeof key.iv };
	CK_BYTE clear[sizeof key.wrapped];
	CK_ULONG size = sizeof clear;
	MUST(C_DecryptInit, &mechanism, find_master(&key));
	MUST(C_Decrypt, key.wrapped, sizeof key.wrapped, clear, &size);
	exit_unless(size == KEY_SIZE && memcmp(clear, key.clear, KEY_SIZE) == 0,
	            "a table key decrypts to a wrong value");
}

static void send_heartbeat(void)
{
	struct table_key key;
	copy_table_key(&key, &database->tables[0]);
	struct table_key again = key;
	memset(again.wrapped, 0, sizeof again.wrapped);
	encrypt_table_key(&again, find_master(&key));
	exit_unless(memcmp(again.wrapped, key.wrapped, sizeof key.wrapped) == 0,
	            "a heartbeat has a wrong result");
}

/* The key, and a data object that records it. */
static CK_OBJECT_HANDLE generate_master(char *label)
{
	CK_BBOOL yes = CK_TRUE;
	CK_ULONG size = KEY_SIZE;
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE key[] = { { CKA_TOKEN, &yes, 1 },
		               { CKA_LABEL, label, strlen(label) },
		               { CKA_VALUE_LEN, &size, sizeof size } };
	CK_ATTRIBUTE data[] = { { CKA_TOKEN, &yes, 1 },
		                { CKA_VALUE, label, strlen(label) },
		                { CKA_CLASS, &class, sizeof class } };
	CK_OBJECT_HANDLE master, record;
	MUST(C_GenerateKey, &mechanism, key, sizeof key / sizeof *key, &master);
	MUST(C_CreateObject, data, sizeof data / sizeof *data, &record);
	return master;
}

static void replace_master(unsigned generation)
{
	char label[LABEL_SIZE] = "";
	snprintf(label, sizeof label, "TDE.MASTER.%d.%u", getpid(), generation);
	CK_OBJECT_HANDLE master = generate_master(label);
	for (unsigned table = 0; table < TABLES; table++) {
		struct table_key key;
		copy_table_key(&key, &database->tables[table]);
		if (generation)
			decrypt_table_key(table);
		else
			MUST(C_GenerateRandom, key.clear, sizeof key.clear);
		MUST(C_GenerateRandom, key.iv, sizeof key.iv);
		memcpy(key.master, label, sizeof label);
		encrypt_table_key(&key, master);
		copy_table_key(&database->tables[table], &key);
	}
}

static void start_process(unsigned process)
{
	pid_t pid = fork();
	exit_unless(pid >= 0, "cannot fork");
	if (pid)
		return;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	module_open(&module);
	for (unsigned step = 0; !database->is_stopping; step++) {
		if (process == REKEYER)
			replace_master(step);
		else if (process == HEARTBEAT)
			send_heartbeat();
		else
			decrypt_table_key((process + step) % TABLES);
		database->steps[process]++;
		usleep(process == REKEYER ? REKEY_PAUSE_US : PAUSE_US);
	}
	module_close(&module);
	exit(0);
}

/* Two steps each, because the first may have begun earlier. */
static void wait_for_progress(unsigned count)
{
	unsigned before[PROCESSES_MAX];
	for (unsigned i = 0; i < count; i++)
		before[i] = database->steps[i];
	for (unsigned i = 0; i < count; i++)
		while (database->steps[i] < before[i] + 2) {
			exit_unless(waitpid(-1, NULL, WNOHANG) == 0, "a process failed");
			usleep(PAUSE_US);
		}
}

static void print_counts(unsigned count)
{
	unsigned long reads = 0;
	for (unsigned i = FIRST_READER; i < count; i++)
		reads += database->steps[i];
	printf("%u heartbeats, %u master keys, %lu table keys read\n", database->steps[HEARTBEAT],
	       database->steps[REKEYER], reads);
	fflush(stdout);
}

static void create_database(void)
{
	pthread_mutexattr_t attributes;
	database = mmap(NULL, sizeof *database, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
	                -1, 0);
	exit_unless(database != MAP_FAILED, "no shared memory");
	pthread_mutexattr_init(&attributes);
	pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
	pthread_mutex_init(&database->lock, &attributes);
	pthread_mutexattr_destroy(&attributes);
}

int main(int argc, char **argv)
{
	unsigned long readers = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
	exit_unless(readers >= 1 && readers <= PROCESSES_MAX - FIRST_READER,
	            "usage: tde-load READERS (1 to 998)");
	unsigned count = FIRST_READER + (unsigned)readers;
	create_database();
	start_process(REKEYER);
	wait_for_progress(1);
	for (unsigned i = HEARTBEAT; i < count; i++)
		start_process(i);
	for (char line[80]; fgets(line, sizeof line, stdin);) {
		wait_for_progress(count);
		print_counts(count);
	}
	database->is_stopping = true;
	for (int status; wait(&status) > 0;)
		exit_unless(status == 0, "a process failed");
	return 0;
}
