#include "common/base/log/log_text.h"
#include "common/base/escape.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VALUES_MAX 24
#define SHORTEN_STEP 16 /* bytes */

struct log_value {
	size_t start, end; /* in the printed text, without quotes */
	bool has_quotes;   /* in the format */
};

/* What printf makes of a format, and where the values are in it. */
struct log_draft {
	const char *printed;
	size_t size, count;
	struct log_value values[VALUES_MAX];
};

struct log_output {
	char *text;
	size_t size;
	bool is_full;
};

/* The offset in the printed text of a place in the format. Measuring it needs no marker that a
 * value could contain. */
__attribute__((format(printf, 2, 0))) static size_t measure_offset(const struct log_draft *draft,
                                                                   const char *format,
                                                                   const char *place, va_list args)
{
	char prefix[LOG_TEXT_SIZE];
	va_list copy;
	snprintf(prefix, sizeof prefix, "%.*s", (int)(place - format), format);
	va_copy(copy, args);
	int size = vsnprintf(NULL, 0, prefix, copy);
	va_end(copy);
	return size >= 0 && (size_t)size < draft->size ? (size_t)size : draft->size;
}

__attribute__((format(printf, 2, 0))) static void find_values(struct log_draft *draft,
                                                              const char *format, va_list args)
{
	for (const char *at = strchr(format, '='); at && draft->count < VALUES_MAX;
	     at = strchr(at, '=')) {
		bool has_quotes = at[1] == '"';
		const char *start = at + (has_quotes ? 2 : 1);
		at = strchrnul(start, has_quotes ? '"' : ' ');
		if (at > start)
			draft->values[draft->count++] =
				(struct log_value){ measure_offset(draft, format, start, args),
				                    measure_offset(draft, format, at, args),
				                    has_quotes };
	}
}

static void put_bytes(struct log_output *out, const char *bytes, size_t size)
{
	out->is_full = out->is_full || out->size + size >= LOG_TEXT_SIZE;
	if (out->is_full)
		return;
	memcpy(out->text + out->size, bytes, size);
	out->size += size;
}

/* Stops with "..." once `size_max` bytes are written. */
static void put_escaped(struct log_output *out, const char *at, const char *end, bool is_value,
                        size_t size_max)
{
	size_t limit = out->size + size_max;
	while (at < end && !out->is_full && out->size < limit) {
		char character[5] = { *at++ }, escaped[4 * sizeof character];
		for (size_t i = 1;
		     i < 4 && at < end && (character[0] & 0x80) && (*at & 0xc0) == 0x80; i++)
			character[i] = *at++;
		if (is_value && (character[0] == '"' || character[0] == '\\'))
			put_bytes(out, "\\", 1);
		escape_controls(escaped, sizeof escaped, character);
		put_bytes(out, escaped, strlen(escaped));
	}
	if (at < end)
		put_bytes(out, "...", 3);
}

static bool needs_quotes(const char *start, const char *end)
{
	for (const char *at = start; at < end; at++)
		if ((unsigned char)*at <= ' ' || (unsigned char)*at >= 0x7f || strchr("\"\\=", *at))
			return true;
	return start == end;
}

static void put_draft(struct log_output *out, const struct log_draft *draft, size_t value_size_max)
{
	const char *at = draft->printed;
	for (size_t i = 0; i < draft->count; i++) {
		const char *start = draft->printed + draft->values[i].start,
			   *end = draft->printed + draft->values[i].end;
		size_t quotes = !draft->values[i].has_quotes && needs_quotes(start, end) ? 1 : 0;
		put_escaped(out, at, start, false, LOG_TEXT_SIZE);
		put_bytes(out, "\"", quotes);
		put_escaped(out, start, end, true, value_size_max);
		put_bytes(out, "\"", quotes);
		at = end;
	}
	put_escaped(out, at, draft->printed + draft->size, false, LOG_TEXT_SIZE);
}

/* Shortens the longest values until all fits: a long value must not push later facts out of the
 * line. */
static void fit_draft(char text[LOG_TEXT_SIZE], const struct log_draft *draft)
{
	struct log_output out = { .is_full = true };
	for (size_t value_size_max = LOG_TEXT_SIZE; value_size_max && out.is_full;
	     value_size_max -= SHORTEN_STEP) {
		out = (struct log_output){ .text = text };
		put_draft(&out, draft, value_size_max);
	}
	text[out.size] = '\0';
}

void log_text_format(char text[LOG_TEXT_SIZE], const char *format, va_list args)
{
	char small[LOG_TEXT_SIZE] = ""; /* so that a lack of memory can be logged */
	va_list copy;
	va_copy(copy, args);
	int size = vsnprintf(small, sizeof small, format, copy);
	va_end(copy);
	char *large = size >= (int)sizeof small ? malloc((size_t)size + 1) : NULL;
	if (large) {
		va_copy(copy, args);
		vsnprintf(large, (size_t)size + 1, format, copy);
		va_end(copy);
	}
	struct log_draft draft = { .printed = large ? large : small };
	draft.size = strlen(draft.printed);
	find_values(&draft, format, args);
	fit_draft(text, &draft);
	free(large);
}
