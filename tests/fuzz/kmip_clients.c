/* A KMIP server's clients.pem. Removing one certificate must leave the others as they were. */
#include "tests/fuzz/fuzz.h"
#include "tools/kmip/client_file.h"
#include <openssl/x509.h>
#include <string.h>

static void compare_with_text(const struct client_file *file, const struct buf *text,
                              const X509 *removed)
{
	struct client_file again;
	if (client_file_parse((struct bytes){ text->data, text->size }, "output", &again, NULL) !=
	    ERR_OK)
		abort();
	if (removed && client_file_find(&again, removed)->certificate)
		abort();

	for (size_t i = 0; i < file->count; i++) {
		const struct client_entry *entry = &file->entries[i];
		if (!entry->certificate)
			continue;

		const struct client_entry *found = client_file_find(&again, entry->certificate);
		if (!found || !found->certificate || !client_file_is_name(found->client.group) ||
		    memcmp(&found->client, &entry->client, sizeof entry->client) != 0)
			abort();
	}
	client_file_finish(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct client_file file;
	struct bytes content = { data, size };
	if (client_file_parse(content, "input", &file, NULL) != ERR_OK || !file.count)
		return 0;

	struct buf text = { .size_max = PKI_CERTIFICATES_SIZE_MAX };
	X509 *removed = file.entries[0].certificate;
	file.entries[0].certificate = NULL;
	if (client_file_format(&file, content, &text))
		compare_with_text(&file, &text, removed);

	X509_free(removed);
	buf_finish(&text);
	client_file_finish(&file);
	return 0;
}
