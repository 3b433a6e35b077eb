/* Writes clients.pem. The administrator's comments stay beside the certificates they describe. */
#include "common/base/write/draft.h"
#include "common/base/text/format.h"
#include "common/pki/reader/key_file.h"
#include "common/pki/reader/pem_block.h"
#include "common/wire/transport/pem.h"
#include "tools/kmip/client_file.h"
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <string.h>

#define DASHES "-----"

struct client_writer {
	const struct client_file *file;
	struct buf *out;

	/* A flag for each entry of `file`. */
	bool *is_written;
};

/* A second dash is encoded too, so that no name can begin a PEM block. */
static void write_name(struct buf *out, const char *key, const char *name)
{
	buf_add_format(out, " %s=", key);
	for (size_t i = 0; name[i]; i++) {
		uint8_t byte = (uint8_t)name[i];
		bool repeats_dash = byte == '-' && i > 0 && name[i - 1] == '-';
		if ((isalnum(byte) || strchr("-_.@", byte)) && !repeats_dash)
			buf_add_u8(out, byte);
		else
			buf_add_format(out, "%%%02X", byte);
	}
}

static void write_annotation(struct buf *out, const struct client_entry *entry)
{
	buf_add_format(out, "# %s sha256=%s",
	               entry->certificate ? CLIENT_FILE_LISTED : CLIENT_FILE_REMOVED,
	               hex_format(entry->fingerprint, SHA256_SIZE).text);
	write_name(out, "name", entry->client.name);
	write_name(out, "group", entry->client.group);
	buf_add_u8(out, '\n');
}

static void write_entry(struct client_writer *writer, const struct client_entry *entry)
{
	struct buf *out = writer->out;
	bool *is_written = &writer->is_written[entry - writer->file->entries];
	if (*is_written)
		return;

	*is_written = true;
	if (!entry->certificate || !entry->has_default_group)
		write_annotation(out, entry);
	if (!entry->certificate)
		return;

	pki_certificates *single = sk_X509_new_null();
	out->failed |= sk_X509_push(single, entry->certificate) <= 0;
	pem_write_certificates(out, single);
	sk_X509_free(single);
}

static void copy_comments(struct buf *out, const char *start, const char *end)
{
	struct bytes rest = { start, (size_t)(end - start) };
	while (rest.size) {
		struct bytes line = client_file_take_line(&rest);
		if (client_file_is_annotation(line))
			continue;

		size_t mark = bom_size(line.data, line.size);
		buf_add(out, (const char *)line.data + mark, line.size - mark);
		buf_add_u8(out, '\n');
	}
}

/* Replaces a block by the entries of its certificates. Any other block is kept. */
static void rewrite_block(struct client_writer *writer, const char *start, const char *end)
{
	struct key_file block = { .path = "", .use = KEY_FILE_FOR_CERTIFICATES };
	struct complaint ignored;
	/* A block that does not parse has no certificates. */
	(void)key_file_parse(&block, (struct bytes){ start, (size_t)(end - start) }, &ignored);
	if (!block.certificate_count)
		copy_comments(writer->out, start, end);

	for (size_t i = 0; i < block.certificate_count; i++) {
		const struct client_entry *entry = client_file_find(writer->file,
		                                                    block.certificates[i]);
		if (entry)
			write_entry(writer, entry);
	}
	key_file_finish(&block);
}

/* `type` points into a block's END line. The next block can follow on the same line. */
static const char *find_block_end(const char *type, const char *end)
{
	while (type < end && (isalnum((unsigned char)*type) || *type == ' '))
		type++;
	for (const char *expected = DASHES "\r\n"; *expected; expected++)
		type += type < end && *type == *expected;
	return type;
}

static void rewrite_text(struct client_writer *writer, struct bytes former)
{
	struct pem_text text = { .name = "", .all = former };
	struct pem_block block;
	const char *all = former.data, *end = all + former.size, *copied = all;
	while (pem_text_take_block(&text, &block, NULL) != ERR_NOT_FOUND) {
		if (!block.der)
			continue;

		secret_destroy(block.der);
		const char *start = all + text.at - 1;
		while (start > copied &&
		       !text_has_prefix(start, (size_t)(end - start), DASHES "BEGIN "))
			start--;

		copy_comments(writer->out, copied, start);
		copied = find_block_end(all + text.at, end);
		rewrite_block(writer, start, copied);
	}
	copy_comments(writer->out, copied, end);
}

static bool is_text_of(const struct client_file *file, const struct buf *text)
{
	struct client_file parsed;
	enum err err = client_file_parse((struct bytes){ text->data, text->size }, "", &parsed,
	                                 NULL);
	size_t listed = 0, found = 0;
	for (size_t i = 0; i < file->count; i++)
		listed += file->entries[i].certificate != NULL;
	for (size_t i = 0; i < parsed.count; i++)
		found += parsed.entries[i].certificate != NULL;

	bool is_same = err == ERR_OK && parsed.count == file->count && found == listed;
	client_file_finish(&parsed);
	return is_same;
}

static bool write_text(const struct client_file *file, struct bytes former, struct buf *out)
{
	struct client_writer writer = { file, out, calloc(file->count + 1, sizeof(bool)) };
	if (!writer.is_written)
		return false;

	if (former.size && !memchr(former.data, 0, former.size))
		rewrite_text(&writer, former);
	for (size_t i = 0; i < file->count; i++)
		write_entry(&writer, &file->entries[i]);

	free(writer.is_written);
	return !out->failed && is_text_of(file, out);
}

bool client_file_format(const struct client_file *file, struct bytes former, struct buf *out)
{
	if (write_text(file, former, out))
		return true;

	/* A block with invisible characters passes for a comment, and would survive its removal. */
	buf_reset(out);
	return write_text(file, (struct bytes){ NULL, 0 }, out);
}

enum err client_file_save(const struct client_file *file, const char *path,
                          struct complaint *complaint)
{
	struct buf former = { .size_max = KEY_FILE_SIZE_MAX };
	struct buf text = { .size_max = KEY_FILE_SIZE_MAX };
	enum err err = file_read(path, &former);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		complaint_set(complaint, "%s: cannot be read: %s", path, strerror(errno));
	else if (!client_file_format(file, (struct bytes){ former.data, former.size }, &text))
		err = complain(complaint, ERR_TOO_BIG,
		               "%s: would be larger than 1 MiB; remove unused certificates first",
		               path);
	else if (file_replace(path, text.data, text.size) != ERR_OK)
		err = file_report(path, complaint);
	else
		err = ERR_OK;

	buf_finish(&former);
	buf_finish(&text);
	return err;
}
