/* The libraries that a node's status names as outdated. */
#include "node/outdated_libraries.h"
#include "common/messages/bytes.h"
#include "node/message.h"
#include "tests/check.h"

#define LIBRARY "libcraton-pkcs11 in nginx"

static struct outdated_libraries list;

static struct outdated_library *connect_program(const char *client, const char *program,
                                                const char *version)
{
	Craton__Hello hello = { .program = wire_text(program), .version = wire_text(version) };
	return outdated_libraries_connect(&list, client, &hello);
}

static size_t count_named(void)
{
	Craton__Status *status = message_create(&craton__status__descriptor);
	CU_ASSERT_TRUE(outdated_libraries_describe(&list, status));
	size_t count = status->n_outdated_libraries;
	craton__status__free_unpacked(status, nullptr);
	return count;
}

static void supported_library_and_other_program_are_not_named(void)
{
	connect_program("client:web", LIBRARY, "0.6.0");
	connect_program("client:web", LIBRARY, "0.10.0");
	connect_program("client:web", "craton doctor", "0.5.0");
	CHECK_EQUAL(count_named(), 0);
}

static void library_is_named_once_until_its_last_connection_ends(void)
{
	struct outdated_library *first = connect_program("client:web", LIBRARY, "0.5.0");
	struct outdated_library *second = connect_program("client:web", LIBRARY, "0.5.0");
	CHECK_EQUAL(count_named(), 1);

	outdated_libraries_disconnect(&list, first);
	CHECK_EQUAL(count_named(), 1);
	outdated_libraries_disconnect(&list, second);
	CHECK_EQUAL(count_named(), 0);
}

static void status_names_a_limited_number_of_libraries(void)
{
	struct outdated_library *libraries[OUTDATED_LIBRARIES_MAX + 1];
	for (size_t i = 0; i <= OUTDATED_LIBRARIES_MAX; i++)
		libraries[i] = connect_program((char[]){ (char)('a' + i), '\0' }, LIBRARY, "0.3.0");
	CHECK_EQUAL(count_named(), OUTDATED_LIBRARIES_MAX);

	for (size_t i = 0; i <= OUTDATED_LIBRARIES_MAX; i++)
		outdated_libraries_disconnect(&list, libraries[i]);
}

TESTS("node: outdated_libraries", SAY(supported_library_and_other_program_are_not_named),
      SAY(library_is_named_once_until_its_last_connection_ends),
      SAY(status_names_a_limited_number_of_libraries))
