/* The journal of `cratond extract`. Its last whole entry is always the one that counts. */
#include "backend/key/extract/journal.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>

#define ENTRY_SIZE (ID_SIZE + 8)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct extract_journal journal = { .fd = -1 };

	if (journal_parse(&journal, (struct bytes){ data, size }) && size >= ENTRY_SIZE) {
		const uint8_t *last = data + (size / ENTRY_SIZE - 1) * ENTRY_SIZE;
		struct id id;
		id_from_bytes(&id, last, ID_SIZE);
		if ((uint8_t)journal_find(&journal, id).number != last[ENTRY_SIZE - 1])
			abort();
	}

	journal_close(&journal);
	return 0;
}
