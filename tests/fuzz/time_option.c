/* The value of --since, --until or --date. A time that is accepted must keep its value when craton
 * prints it and reads it again. */
#include "tools/cli/audit/times.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

#define NOW_MS INT64_C(1772442847512)
#define YEAR_10000_MS INT64_C(253402300800000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), printed[TIME_TEXT_SIZE];
	int64_t ms = 0, as_option = 0, as_exact = 0;
	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 0);
	bool is_read = text && time_parse_option(text, NOW_MS, &ms) == ERR_OK;
	free(text);
	if (!is_read || ms < 0 || ms >= YEAR_10000_MS)
		return 0;
	time_format_exact(ms, printed);
	if (time_parse_option(printed, NOW_MS, &as_option) != ERR_OK ||
	    !time_parse_exact(printed, &as_exact) || as_option != ms || as_exact != ms)
		abort();
	return 0;
}
