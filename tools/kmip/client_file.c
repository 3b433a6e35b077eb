#include "tools/kmip/client_file.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/pki/reader/key_file.h"
#include "common/pki/reader/pem_block.h"
#include <string.h>

#define ANNOTATION_SIZE_MAX 1024
#define NAME_HASH_SIZE 12

/* ---- entries */

bool client_file_is_name(const char *name)
{
	if (!*name || strlen(name) > SERVICE_NAME_SIZE_MAX)
		return false;

	while (*name) {
		struct text_character character = escape_read_character(name);
		if (!character.is_plain)
			return false;
		name += character.size;
	}
	return true;
}

/* Of several Common Names, the last is the most specific (RFC 2818, 3.1). */
static bool copy_common_name(const X509_NAME *subject, char *out)
{
	int last = -1;
	for (int next; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, last)) >= 0;)
		last = next;
	if (last < 0)
		return false;

	unsigned char *text = NULL;
	const X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, last);
	int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
	bool is_usable = size > 0 && strlen((char *)text) == (size_t)size &&
	                 client_file_is_name((char *)text);
	if (is_usable)
		memcpy(out, text, (size_t)size + 1);
	OPENSSL_free(text);
	return is_usable;
}

/* An unusable Common Name is not shortened, because two clients could then share a group. */
static bool derive_name(const X509 *certificate, char *out)
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	if (copy_common_name(subject, out))
		return true;

	uint8_t hash[SHA256_SIZE] = { 0 };
	int is_hashed;
	if (X509_NAME_entry_count(subject) > 0)
		is_hashed = X509_NAME_digest(subject, digest_algorithm("SHA256"), hash, NULL);
	else
		is_hashed = X509_pubkey_digest(certificate, digest_algorithm("SHA256"), hash, NULL);
	snprintf(out, SERVICE_NAME_SIZE_MAX + 1, "unnamed-%.24s",
	         hex_format(hash, NAME_HASH_SIZE).text);
	return is_hashed;
}

static bool take_fingerprint(const X509 *certificate, uint8_t out[SHA256_SIZE])
{
	return X509_digest(certificate, digest_algorithm("SHA256"), out, NULL);
}

static struct client_entry *find_fingerprint(const struct client_file *file,
                                             const uint8_t fingerprint[SHA256_SIZE])
{
	for (size_t i = 0; i < file->count; i++)
		if (memcmp(file->entries[i].fingerprint, fingerprint, SHA256_SIZE) == 0)
			return &file->entries[i];
	return NULL;
}

struct client_entry *client_file_find(const struct client_file *file, const X509 *certificate)
{
	/* This runs for each request. X509_cmp compares cached hashes, and encodes nothing. */
	for (size_t i = 0; i < file->count; i++) {
		struct client_entry *entry = &file->entries[i];
		if (entry->certificate && X509_cmp(entry->certificate, certificate) == 0)
			return entry;
	}

	uint8_t fingerprint[SHA256_SIZE];
	if (!take_fingerprint(certificate, fingerprint))
		return NULL;
	return find_fingerprint(file, fingerprint);
}

struct client_entry *client_file_find_name(const struct client_file *file, const char *name)
{
	for (size_t i = file->count; i > 0; i--) {
		struct client_entry *entry = &file->entries[i - 1];
		if (entry->certificate && strcmp(entry->client.name, name) == 0)
			return entry;
	}
	return NULL;
}

static bool put_entry(struct client_file *file, struct client_entry entry)
{
	if (!take_fingerprint(entry.certificate, entry.fingerprint) ||
	    !ARRAY_RESERVE(file->entries, file->count + 1) || !X509_up_ref(entry.certificate))
		return false;

	struct client_entry *place = find_fingerprint(file, entry.fingerprint);
	if (place)
		X509_free(place->certificate);
	else
		place = &file->entries[file->count++];
	*place = entry;
	return true;
}

bool client_file_put(struct client_file *file, X509 *certificate,
                     const struct service_client *client)
{
	struct client_entry entry = { certificate, .client = *client, .is_annotated = true };
	return put_entry(file, entry);
}

void client_file_finish(struct client_file *file)
{
	for (size_t i = 0; i < file->count; i++)
		X509_free(file->entries[i].certificate);
	free(file->entries);
	*file = (struct client_file){ .count = 0 };
}

/* ---- annotations */

struct bytes client_file_take_line(struct bytes *rest)
{
	const char *text = rest->data;
	size_t size = 0;
	while (size < rest->size && text[size] != '\n' && text[size] != '\r')
		size++;

	size_t taken = size;
	if (taken < rest->size && text[taken] == '\r')
		taken++;
	if (taken < rest->size && text[taken] == '\n')
		taken++;
	*rest = (struct bytes){ text + taken, rest->size - taken };
	return (struct bytes){ text, size };
}

static struct bytes skip_characters(struct bytes line, const char *characters)
{
	const char *text = line.data;
	size_t count = 0;
	while (count < line.size && strchr(characters, text[count]))
		count++;
	return (struct bytes){ text + count, line.size - count };
}

/* Returns the words behind the `#`. Joining two files can leave an END line before that sign. */
static struct bytes find_comment(struct bytes line)
{
	const char *sign = memchr(line.data, '#', line.size);
	if (!sign)
		return (struct bytes){ "", 0 };

	size_t before = (size_t)(sign - (const char *)line.data);
	return skip_characters((struct bytes){ sign + 1, line.size - before - 1 }, " \t");
}

/* Files of 0.4.0 have a client's name as a comment, so the first word alone does not count. */
bool client_file_is_annotation(struct bytes line)
{
	struct bytes words = find_comment(line);
	return memchr(words.data, '=', words.size) &&
	       (text_has_prefix(words.data, words.size, CLIENT_FILE_LISTED) ||
	        text_has_prefix(words.data, words.size, CLIENT_FILE_REMOVED));
}

/* Fails if `out` is set already. */
static bool decode_name(char *value, char *out)
{
	size_t size = strlen(value);
	if (size >= 2 && strchr("\"'", *value) && value[size - 1] == *value) {
		value[size - 1] = '\0';
		value++;
	}
	if (*out)
		return false;

	for (size = 0; *value && size < SERVICE_NAME_SIZE_MAX; size++) {
		out[size] = *value++;
		if ((unsigned char)out[size] > '~')
			return false;
		if (out[size] != '%')
			continue;
		if (strlen(value) < 2 || !hex_parse(&out[size], 1, value) || !out[size])
			return false;
		value += 2;
	}
	return !*value && client_file_is_name(out);
}

static bool parse_annotation(struct bytes words, struct client_entry *out)
{
	char text[ANNOTATION_SIZE_MAX] = "";
	char *rest = NULL;
	bool has_fingerprint = false;
	if (words.size >= sizeof text)
		return false;

	memcpy(text, words.data, words.size);
	strtok_r(text, " \t", &rest);
	for (char *value; (value = strtok_r(NULL, " \t", &rest)) && *value != '#';) {
		const char *key = strsep(&value, "=");
		bool is_valid = false;
		if (!value)
			return false;

		if (strcmp(key, "name") == 0)
			is_valid = decode_name(value, out->client.name);
		else if (strcmp(key, "group") == 0)
			is_valid = decode_name(value, out->client.group);
		else if (strcmp(key, "sha256") == 0 && strlen(value) == 2 * sizeof out->fingerprint)
			is_valid = has_fingerprint = hex_parse(out->fingerprint, SHA256_SIZE,
			                                       value);
		if (!is_valid)
			return false;
	}

	if (!*out->client.group)
		memcpy(out->client.group, out->client.name, sizeof out->client.group);
	return has_fingerprint && *out->client.name;
}

/* A renewal that was pasted into the file stays in its client's group. */
static void pass_group_on(struct client_file *file, const struct service_client *client)
{
	for (size_t i = 0; i < file->count; i++) {
		struct client_entry *entry = &file->entries[i];
		if (entry->is_annotated || strcmp(entry->client.name, client->name) != 0)
			continue;

		entry->client = *client;
		entry->has_default_group = false;
	}
}

/* A removed certificate that was appended again by hand gets its former name and group. */
static enum err apply_annotation(struct client_file *file, struct bytes words,
                                 struct complaint *complaint)
{
	struct client_entry parsed = { .is_annotated = true };
	if (!parse_annotation(words, &parsed))
		return complain(complaint, ERR_CONFIG,
		                "the line is damaged; its fields are sha256=FINGERPRINT name=NAME "
		                "group=GROUP, with %%XX for a space or a byte outside ASCII");

	bool is_removal = text_has_prefix(words.data, words.size, CLIENT_FILE_REMOVED);
	if (!is_removal)
		pass_group_on(file, &parsed.client);

	struct client_entry *entry = find_fingerprint(file, parsed.fingerprint);
	if (!entry && is_removal && !ARRAY_APPEND(file->entries, file->count, parsed))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (!entry || !entry->certificate)
		return ERR_OK;

	if (entry->is_annotated &&
	    memcmp(&entry->client, &parsed.client, sizeof parsed.client) != 0)
		return complain(complaint, ERR_CONFIG,
		                "an earlier line gives this certificate another name or group; "
		                "delete one of the two");
	entry->client = parsed.client;
	entry->is_annotated = true;
	entry->has_default_group = false;
	return ERR_OK;
}

/* A damaged line fails the file. In another group, its client would find none of its keys. */
static enum err apply_annotations(struct client_file *file, struct bytes text, const char *path,
                                  struct complaint *complaint)
{
	for (unsigned number = 1; text.size; number++) {
		struct bytes line = client_file_take_line(&text);
		if (!client_file_is_annotation(line))
			continue;

		struct complaint reason;
		enum err err = apply_annotation(file, find_comment(line), &reason);
		if (err != ERR_OK)
			return complain(complaint, err, "%s:%u: %s", path, number, reason.text);
	}
	return ERR_OK;
}

/* ---- the file */

/* Distinguishes a list without clients from a wrong file. */
static bool may_be_empty(struct bytes text)
{
	bool has_only_comments = true;
	while (text.size) {
		struct bytes line = skip_characters(client_file_take_line(&text), " \t");
		if (client_file_is_annotation(line))
			return true;
		has_only_comments &= !line.size || text_has_prefix(line.data, line.size, "#");
	}
	return has_only_comments;
}

static enum err take_certificates(struct client_file *file, const struct key_file *source,
                                  struct complaint *complaint)
{
	for (size_t i = 0; i < source->certificate_count; i++) {
		struct client_entry entry = { .certificate = source->certificates[i],
			                      .has_default_group = true };
		bool is_named = derive_name(entry.certificate, entry.client.name);
		memcpy(entry.client.group, entry.client.name, sizeof entry.client.group);
		if (!is_named || !put_entry(file, entry))
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}

	file->warning = source->warning;
	return ERR_OK;
}

enum err client_file_parse(struct bytes content, const char *path, struct client_file *out,
                           struct complaint *complaint)
{
	*out = (struct client_file){ .count = 0 };
	if (!content.size)
		return ERR_OK;

	struct secret *narrow = pem_text_narrow(content);
	if (!narrow)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct bytes text = { narrow->data, narrow->size };
	struct key_file source = { .path = path, .use = KEY_FILE_FOR_CERTIFICATES };
	struct complaint reason = { "" };
	enum err err = key_file_parse(&source, content, &reason);
	if (err == ERR_CONFIG && !source.certificate_count && content.size <= KEY_FILE_SIZE_MAX &&
	    may_be_empty(text))
		err = ERR_OK;
	if (err == ERR_OK)
		err = take_certificates(out, &source, &reason);
	if (err == ERR_OK)
		err = apply_annotations(out, text, path, &reason);

	key_file_finish(&source);
	secret_destroy(narrow);
	if (err == ERR_OK)
		return ERR_OK;

	client_file_finish(out);
	return complain(complaint, err, "%s", reason.text);
}

enum err client_file_read(const char *path, struct client_file *out, struct complaint *complaint)
{
	struct secret *content = NULL;
	*out = (struct client_file){ .count = 0 };
	enum err err = key_file_load(path, &content, complaint);
	if (err != ERR_OK)
		return err;

	err = client_file_parse((struct bytes){ content->data, content->size }, path, out,
	                        complaint);
	secret_destroy(content);
	if (*out->warning.text)
		fprintf(stderr, "craton-kmip: a part of a file is left out: %s\n",
		        out->warning.text);
	return err;
}

/* ---- groups */

static int compare_names(const void *first, const void *second)
{
	return strcmp(first, second);
}

bool kmip_groups_contain(const struct kmip_groups *groups, const char *name)
{
	return groups->count &&
	       bsearch(name, groups->names, groups->count, sizeof *groups->names, compare_names);
}

static void collect_groups(const struct client_file *file, struct kmip_groups *out)
{
	size_t count = 0;
	for (size_t i = 0; i < file->count; i++)
		if (file->entries[i].certificate)
			memcpy(out->names[count++], file->entries[i].client.group,
			       sizeof *out->names);
	qsort(out->names, count, sizeof *out->names, compare_names);

	for (size_t i = 0; i < count; i++)
		if (!out->count || strcmp(out->names[out->count - 1], out->names[i]) != 0)
			memmove(out->names[out->count++], out->names[i], sizeof *out->names);
}

enum err client_file_read_groups(const char *path, struct kmip_groups *out,
                                 struct complaint *complaint)
{
	struct client_file file;
	*out = (struct kmip_groups){ .count = 0 };
	enum err err = client_file_read(path, &file, complaint);
	if (err != ERR_OK)
		return err;

	out->names = calloc(file.count + 1, sizeof *out->names);
	if (out->names)
		collect_groups(&file, out);
	else
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	client_file_finish(&file);
	return err;
}
