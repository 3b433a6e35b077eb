#include "tools/cli/audit/head.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define HEAD_MODE 0644 /* a head holds no secret */

void head_init(struct audit_head *head)
{
	*head = (struct audit_head){ .index = 0 };
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		head->chains[i].spans[head->chains[i].count++].first = 1;
}

const struct head_span *head_get_end(const struct audit_head *head, Craton__AuditChain chain)
{
	return &head->chains[chain].spans[head->chains[chain].count - 1];
}

bool head_span_ends_at(const struct head_span *span, uint64_t number,
                       const uint8_t hash[SHA256_SIZE])
{
	return span->last == number && memcmp(span->hash, hash, SHA256_SIZE) == 0;
}

bool head_is_continued_by(const struct audit_head *head, enum line_type type,
                          const Craton__AuditRecord *record)
{
	const struct head_span *end = head_get_end(head, record->chain);
	if (type == LINE_GAP)
		return end->last + record->count == record->number;
	if (type == LINE_FORK)
		return record->number + record->count == end->last;
	return head_span_ends_at(end, record->number - 1, record->previous.data);
}

static void begin_span(struct head_chain *chain, uint64_t first)
{
	if (chain->count == 1 && chain->spans[0].last == 0)
		chain->count = 0;
	if (chain->count == HEAD_SPANS_MAX)
		memmove(chain->spans, chain->spans + 1, --chain->count * sizeof *chain->spans);
	chain->spans[chain->count++].first = first;
}

void head_advance(struct audit_head *head, enum line_type type, const Craton__AuditRecord *record)
{
	struct head_chain *chain = &head->chains[record->chain];
	if (type != LINE_RECORD)
		begin_span(chain, record->number + 1);
	chain->spans[chain->count - 1].last = record->number;
	memcpy(chain->spans[chain->count - 1].hash, record->hash.data, SHA256_SIZE);
	if (record->index > head->index)
		head->index = record->index;
}

json_t *head_to_json(const struct audit_head *head)
{
	json_t *document = json_object();
	json_put(document, "cluster", json_from_bytes(head->cluster.bytes, ID_SIZE));
	json_put_unsigned(document, "index", head->index);
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		json_t *spans = json_put(document, audit_chain_name((Craton__AuditChain)i),
		                         json_array());
		for (const struct head_span *span = head->chains[i].spans;
		     span < head->chains[i].spans + head->chains[i].count; span++) {
			json_t *object = json_append(spans, json_object());
			json_put_unsigned(object, "first", span->first);
			json_put_unsigned(object, "last", span->last);
			json_put(object, "hash", json_from_bytes(span->hash, SHA256_SIZE));
		}
	}
	if (head->output_size)
		json_put_unsigned(document, "output_size", head->output_size);
	return document;
}

static bool read_number(const json_t *object, const char *name, uint64_t *out)
{
	const json_t *value = json_object_get(object, name);
	*out = (uint64_t)json_integer_value(value);
	return json_is_integer(value) && *out < INT64_MAX;
}

static bool read_hex(const json_t *object, const char *name, uint8_t *out, size_t size)
{
	const char *text = json_string_value(json_object_get(object, name));
	return text && strlen(text) == 2 * size && hex_parse(out, size, text);
}

static bool read_chain(const json_t *spans, struct head_chain *chain)
{
	chain->count = json_array_size(spans);
	if (chain->count < 1 || chain->count > HEAD_SPANS_MAX)
		return false;
	for (size_t i = 0; i < chain->count; i++) {
		const json_t *object = json_array_get(spans, i);
		struct head_span *span = &chain->spans[i];
		if (!read_number(object, "first", &span->first) ||
		    !read_number(object, "last", &span->last) ||
		    !read_hex(object, "hash", span->hash, SHA256_SIZE) || span->first < 1 ||
		    span->first > span->last + 1)
			return false;
	}
	return true;
}

static bool read_head(const json_t *document, struct audit_head *head)
{
	head_init(head);
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		if (!read_chain(json_object_get(document, audit_chain_name((Craton__AuditChain)i)),
		                &head->chains[i]))
			return false;
	return read_hex(document, "cluster", head->cluster.bytes, ID_SIZE) &&
	       read_number(document, "index", &head->index) &&
	       (!json_object_get(document, "output_size") ||
	        read_number(document, "output_size", &head->output_size));
}

enum err head_parse(const char *text, size_t size, struct audit_head *out,
                    struct complaint *complaint)
{
	static const char advice[] = "`craton audit head` prints a head, and `craton audit export "
				     "--head FILE` writes one";
	size_t skipped = bom_size(text, size);
	json_error_t error;
	json_t *document = json_loadb(text + skipped, size - skipped, JSON_REJECT_DUPLICATES,
	                              &error);
	if (!document)
		return complain(complaint, ERR_CONFIG, "this is no head in UTF-8 (line %d: %s); %s",
		                error.line, error.text, advice);
	bool is_valid = read_head(document, out);
	json_decref(document);
	return is_valid ? ERR_OK
	                : complain(complaint, ERR_CONFIG,
	                           "this is no head, or a part of it is missing; %s", advice);
}

enum err head_load(const char *path, struct audit_head *out, struct complaint *complaint)
{
	char text[HEAD_SIZE_MAX];
	struct complaint cause;
	FILE *in = fopen(path, "re");
	if (!in)
		return complain(complaint, ERR_CONFIG, "%s: %s", path, strerror(errno));
	size_t size = fread(text, 1, sizeof text, in);
	enum err err = ferror(in) ? complain(&cause, ERR_CONFIG, "%s", strerror(errno))
	                          : head_parse(text, size, out, &cause);
	fclose(in);
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "%s: %s", path, cause.text);
}

enum err head_save(const char *path, const struct audit_head *head, struct complaint *complaint)
{
	char *text = NULL;
	size_t size = 0;
	FILE *memory = open_memstream(&text, &size);
	bool is_formatted = memory && json_write(memory, head_to_json(head), 0);
	if (memory && fclose(memory) != 0)
		is_formatted = false;

	enum err err = is_formatted ? file_write(path, text, size, HEAD_MODE) : ERR_NO_MEMORY;
	if (err != ERR_OK)
		err = complain(complaint, ERR_CONFIG, "%s: the head cannot be saved: %s", path,
		               file_strerror(err == ERR_IO ? errno : ENOMEM));
	free(text);
	return err;
}
