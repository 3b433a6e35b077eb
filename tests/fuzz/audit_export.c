/* Any bytes as lines of an export, as a head and as a time. A line that parses reads the same after
 * it is written in either format. */
#include "tools/cli/audit/check.h"
#include "common/audit/claim.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void check_round_trip(const struct export_line *line, enum line_format format)
{
	static struct export_line again;
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	assert(out && line_write(out, format, line->type, &line->record) && fclose(out) == 0);
	if (size <= LINE_SIZE_MAX) {
		assert(line_parse(text, size, &again, NULL) == ERR_OK && again.type == line->type &&
		       again.record.number == line->record.number);
		assert(format == LINE_JSON || strcmp(again.record.label, line->record.label) == 0);
	}
	free(text);
}

/* Any name of a KMIP client is found again in any detail. */
static void check_claim(const char *text)
{
	struct audit_detail detail;
	audit_claim_find(text);
	if (!*text || strlen(text) >= AUDIT_DETAIL_SIZE)
		return;

	audit_claim_insert(&detail, text, text);
	assert(strcmp(audit_claim_find(detail.text).text, audit_claim_format(text).text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char text[LINE_SIZE_MAX + 2];
	static struct export_line line;
	static struct audit_head head, parsed;
	static struct export_check check;
	struct complaint complaint;
	struct line_place place = { "input", 0 };
	FILE *in = size ? fmemopen((void *)(uintptr_t)data, size, "r") : NULL;
	if (!in)
		return 0;
	head_init(&head);
	check_begin(&check, &head, NULL, size % 2);
	for (size_t length; (length = line_read(in, text)) != 0; place.line++) {
		check_claim(text);
		if (head_parse(text, length, &parsed, &complaint) == ERR_OK) {
			head = parsed;
			check_begin(&check, &head, NULL, size % 2);
		}
		if (line_parse(text, length, &line, &complaint) != ERR_OK || line.type == LINE_NONE)
			continue;
		check_round_trip(&line, LINE_JSON);
		check_round_trip(&line, LINE_CSV);
		(void)check_line(&check, &line, place, &complaint);
	}
	(void)check_end(&check, place, &complaint);
	fclose(in);
	return 0;
}
