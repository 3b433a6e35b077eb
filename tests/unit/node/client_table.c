/* The node's table of the clients that have connected. */
#include "node/client_table.h"
#include "common/base/file.h"
#include "tests/check.h"
#include <unistd.h>

#define LIBRARY "libcraton-pkcs11 in nginx"

static char folder[] = "/tmp/craton-clients-XXXXXX", path[64];

static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(path, sizeof path, "%s/clients", folder);
}

static void remove_folder(void)
{
	CHECK_EQUAL(rmdir(folder), 0);
}

static void end_table(struct client_table *table)
{
	client_table_destroy(table);
	unlink(path);
}

static struct client_entry *connect_client(struct client_table *table, const char *identity,
                                           const char *program, const char *version)
{
	struct certificate_summary certificate = { .expires_ms = 1234 };
	Craton__Hello hello = CRATON__HELLO__INIT;
	snprintf(certificate.identity, sizeof certificate.identity, "%s", identity);
	hello.program = (char *)(uintptr_t)program;
	hello.version = (char *)(uintptr_t)version;
	return client_table_connect(table, &certificate, &hello, "192.0.2.1:5");
}

static Craton__ClientListReply *list_clients(struct client_table *table)
{
	Craton__ClientListReply *list = malloc(sizeof *list);
	CU_ASSERT_PTR_NOT_NULL_FATAL(list);
	craton__client_list_reply__init(list);
	CHECK_EQUAL(client_table_list(table, list), true);
	return list;
}

static void check_only_client(struct client_table *table, Craton__Library library,
                              const char *version, uint32_t connections)
{
	Craton__ClientListReply *list = list_clients(table);
	CU_ASSERT_EQUAL_FATAL(list->n_clients, 1);
	CU_ASSERT_STRING_EQUAL(list->clients[0]->name, "web");
	CU_ASSERT_STRING_EQUAL(list->clients[0]->version, version);
	CU_ASSERT_STRING_EQUAL(list->clients[0]->origin, "192.0.2.1:5");
	CHECK_EQUAL(list->clients[0]->library, library);
	CHECK_EQUAL(list->clients[0]->connections, connections);
	CHECK_EQUAL(list->clients[0]->expires_ms, 1234);
	craton__client_list_reply__free_unpacked(list, NULL);
}

static void version_is_that_of_the_last_library(void)
{
	struct client_table *table = client_table_create(folder);
	CU_ASSERT_PTR_NULL(connect_client(table, "admin:me", "craton", "9.0.0"));
	struct client_entry *entry = connect_client(table, "client:web", "craton doctor", "9.0.0");
	check_only_client(table, CRATON__LIBRARY__LIBRARY_NONE, "", 1);
	connect_client(table, "client:web", LIBRARY, "0.4.0");
	connect_client(table, "client:web", LIBRARY, "0.3.0");
	connect_client(table, "client:web", "craton doctor", "9.0.0");
	client_table_disconnect(table, entry);
	check_only_client(table, CRATON__LIBRARY__LIBRARY_VERSIONED, "0.3.0", 3);
	end_table(table);
}

static void only_the_thread_writes_and_a_restart_reads(void)
{
	struct client_table *table = client_table_create(folder),
			    *restarted = client_table_create(folder);
	connect_client(table, "client:web", LIBRARY, "0.3.0");
	CHECK_EQUAL(access(path, F_OK), -1);
	CHECK_EQUAL(client_table_start(table), true);
	AWAIT("the file of clients", access(path, F_OK) == 0);
	CHECK_EQUAL(client_table_start(restarted), true);
	check_only_client(restarted, CRATON__LIBRARY__LIBRARY_VERSIONED, "0.3.0", 0);
	client_table_destroy(restarted);
	end_table(table);
}

static void damaged_file_is_replaced_at_the_end(void)
{
	CHECK_EQUAL(file_write(path, "\x0a\x7f", 2, 0600), ERR_OK);
	for (int run = 0; run < 2; run++) {
		struct client_table *table = client_table_create(folder);
		CHECK_EQUAL(client_table_start(table), true);
		if (run == 0)
			client_table_disconnect(
				table, connect_client(table, "client:web", LIBRARY, "0.3.0"));
		check_only_client(table, CRATON__LIBRARY__LIBRARY_VERSIONED, "0.3.0", 0);
		client_table_destroy(table);
	}
	unlink(path);
}

static void altered_name_is_not_read(void)
{
	struct client_table *table = client_table_create(folder);
	CHECK_EQUAL(client_table_start(table), true);
	client_table_disconnect(table, connect_client(table, "client:web", LIBRARY, "0.3.0"));
	client_table_destroy(table);

	struct buf file;
	buf_init(&file, 1 << 20);
	CHECK_EQUAL(file_read(path, &file), ERR_OK);
	uint8_t *name = memmem(file.data, file.size, "web", 3);
	CU_ASSERT_PTR_NOT_NULL_FATAL(name);
	*name ^= 1;
	CHECK_EQUAL(file_write(path, file.data, file.size, 0600), ERR_OK);
	buf_finish(&file);

	table = client_table_create(folder);
	CHECK_EQUAL(client_table_start(table), true);
	client_table_disconnect(table, connect_client(table, "client:web", LIBRARY, "0.3.0"));
	check_only_client(table, CRATON__LIBRARY__LIBRARY_VERSIONED, "0.3.0", 0);
	end_table(table);
}

static void full_table_replaces_only_a_disconnected_client(void)
{
	struct client_table *table = client_table_create(folder);
	struct client_entry *last = NULL;
	for (int i = 0; i < CLIENT_TABLE_MAX; i++) {
		char identity[32];
		snprintf(identity, sizeof identity, "client:%d", i);
		last = connect_client(table, identity, LIBRARY, "0.3.0");
	}
	CU_ASSERT_PTR_NULL(connect_client(table, "client:new", LIBRARY, "0.3.0"));
	client_table_disconnect(table, last);
	CU_ASSERT_PTR_EQUAL(connect_client(table, "client:new", LIBRARY, "0.3.0"), last);
	Craton__ClientListReply *list = list_clients(table);
	CU_ASSERT_EQUAL_FATAL(list->n_clients, CLIENT_TABLE_MAX);
	CU_ASSERT_STRING_EQUAL(list->clients[CLIENT_TABLE_MAX - 1]->name, "new");
	craton__client_list_reply__free_unpacked(list, NULL);
	end_table(table);
}

TESTS_WITH("node: client_table", make_folder, remove_folder,
           SAY(version_is_that_of_the_last_library),
           SAY(only_the_thread_writes_and_a_restart_reads),
           SAY(damaged_file_is_replaced_at_the_end), SAY(altered_name_is_not_read),
           SAY(full_table_replaces_only_a_disconnected_client))
