/* `craton key export --for` writes the wrapped key to a file, to stdout, or into the JSON. */
#include "common/base/write/draft.h"
#include "common/base/path.h"
#include "common/base/terminal/output.h"
#include "common/base/text/json_result.h"
#include "tools/cli/key/export/export.h"
#include "tools/cli/key/export/rsa_wrap.h"
#include <errno.h>
#include <libgen.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Two encryptions of the key. They share no step, so a wrong result spoils only one. */
struct export_content {
	struct buf first, spare;
	enum node_exposure exposure;
};

/* ---- Options */

/* The default never depends on the tokens, because the recipient must be told the hash. SHA-1 is
 * the only one that SoftHSM has, and OAEP does not rely on resistance to collisions. */
static const struct oaep_hash *find_hash(const char *name)
{
	if (!name)
		return &oaep_hashes[OAEP_SHA1];

	for (size_t i = 0; i < OAEP_HASH_COUNT; i++)
		if (strcasecmp(name, oaep_hashes[i].name) == 0)
			return &oaep_hashes[i];
	return NULL;
}

static bool is_plain_oaep(const struct options *options)
{
	return options->format && strcasecmp(options->format, "rsa-oaep") == 0;
}

static bool has_file(const struct options *options)
{
	const char *path = options->output;
	return path && strcmp(path, "-") != 0 && strcmp(path, "/dev/stdout") != 0;
}

static struct path name_spare(const struct options *options)
{
	return path_format("%s" RECIPIENT_SPARE_ENDING, options->output);
}

static enum err report_file_error(const char *path, int number, struct complaint *complaint)
{
	if (number == EEXIST)
		return complain(complaint, ERR_CONFIG,
		                "%s exists; choose another --output, or replace it with --force",
		                path);
	return complain(complaint, ERR_IO, "%s cannot be written: %s; choose another --output",
	                path, file_strerror(number));
}

static enum err check_file(const char *path, bool may_replace, struct complaint *complaint)
{
	struct stat status;
	bool exists = lstat(path, &status) == 0;
	if (exists && !S_ISREG(status.st_mode))
		return complain(
			complaint, ERR_CONFIG,
			"%s is not a regular file; give --output a file's name, or redirect stdout",
			path);
	if (exists && !may_replace)
		return report_file_error(path, EEXIST, complaint);

	struct path folder = path_format("%s", path);
	if (access(dirname(folder.text), W_OK | X_OK) != 0)
		return report_file_error(path, errno, complaint);
	return file_check_links(path, complaint);
}

enum err export_check_file_options(const struct options *options, struct complaint *complaint)
{
	if (options->format && !is_plain_oaep(options) &&
	    strcasecmp(options->format, "rsa-aes") != 0)
		return complain(complaint, ERR_USAGE, "--format %s: give rsa-aes or rsa-oaep",
		                options->format);
	if (!find_hash(options->oaep_hash))
		return complain(complaint, ERR_USAGE,
		                "--oaep-hash %s: give sha1, sha256, sha384 or sha512",
		                options->oaep_hash);

	if (has_file(options)) {
		enum err err = check_file(options->output, options->force, complaint);
		return err == ERR_OK ? check_file(name_spare(options).text, true, complaint) : err;
	}
	if (!options->json && isatty(STDOUT_FILENO))
		return complain(
			complaint, ERR_USAGE,
			"the encrypted key is binary; give --output FILE, or redirect stdout");
	return ERR_OK;
}

/* ---- Writing */

static enum err write_file(const char *path, bool may_replace, const struct buf *content,
                           struct complaint *complaint)
{
	const struct file_options options = { FILE_ACCESS(0600, FILE_TRY_OWNER),
		                              .refuses_link = true, .must_be_new = !may_replace };
	if (file_save(path, (struct bytes){ content->data, content->size }, &options, NULL) !=
	    ERR_OK)
		return report_file_error(path, errno, complaint);
	return ERR_OK;
}

/* An old spare is replaced even without --force, because it would pass for that of the new file.
 * The output is checked again first, since another export may have written both by now. */
static enum err write_files(const struct options *options, const struct export_content *content,
                            struct complaint *complaint)
{
	struct path spare = name_spare(options);
	enum err err = check_file(options->output, options->force, complaint);
	if (err == ERR_OK)
		err = write_file(spare.text, true, &content->spare, complaint);
	if (err != ERR_OK)
		return err;

	err = write_file(options->output, options->force, &content->first, complaint);
	if (err != ERR_OK)
		unlink(spare.text);
	return err;
}

/* Puts `content` in Base64 into the JSON field `name`, or without a name on stderr. */
static enum err put_base64(const char *name, const struct buf *content, struct complaint *complaint)
{
	char *text = malloc(EVP_ENCODE_LENGTH(content->size));
	if (!text)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	EVP_EncodeBlock((unsigned char *)text, content->data, (int)content->size);
	if (name)
		json_put_text(json_result(), name, text);
	else
		fprintf(stderr, "a spare in Base64, should the export not open:\n%s\n", text);
	free(text);
	return ERR_OK;
}

static enum err write_content(const struct options *options, const struct export_content *content,
                              struct complaint *complaint)
{
	if (has_file(options))
		return write_files(options, content, complaint);
	if (options->json) {
		enum err err = put_base64("wrapped", &content->first, complaint);
		return err == ERR_OK ? put_base64("wrapped_spare", &content->spare, complaint)
		                     : err;
	}

	if (!file_write_all(STDOUT_FILENO, content->first.data, content->first.size) ||
	    !output_sync(STDOUT_FILENO, "/dev/stdout"))
		return report_file_error("stdout", errno, complaint);
	return put_base64(NULL, &content->spare, complaint);
}

static void report_file(const struct exported_key *key, const struct rsa_wrap_request *request,
                        enum node_exposure exposure, enum record_state record)
{
	const char *path = has_file(key->options) ? key->options->output : NULL;
	FILE *out = path ? stdout : stderr;

	fprintf(out, "exported the %s key %s to %s\n", key_describe_type(key->found).text,
	        key_describe_label(key->object).text, path ? path : "stdout");
	fprintf(out, "  for:    %s\n", request->recipient->description);
	if (path)
		fprintf(out, "  spare:  %s, should the first file not open\n",
		        name_spare(key->options).text);
	fprintf(out, "  format: %s %s for OAEP and MGF1\n",
	        request->is_plain ? "CKM_RSA_PKCS_OAEP with"
	                          : "CKM_RSA_AES_KEY_WRAP with AES-256, and",
	        request->hash->name);
	if (request->is_on_host && request->is_plain)
		fprintf(out, "Because of --oaep-on-host, the key was exposed to this host's "
		             "memory, and an AES key that has wrapped it also to a node's.\n");
	else if (request->is_on_host)
		fprintf(out, "Because of --oaep-on-host, the key was exposed to this host's "
		             "memory, and the AES key that opens the file also to a node's.\n");
	else if (request->is_private_key)
		fprintf(out, "SoftHSM appends up to 7 zeros to a private key. If the recipient "
		             "refuses them, add --oaep-on-host.\n");
	export_report_exposure(exposure, out);
	export_advise_destruction(key, out);
	export_put_key(key, record);

	json_t *result = json_result();
	json_put(result, "output", path ? json_from_text(path) : json_null());
	json_put(result, "output_spare",
	         path ? json_from_text(name_spare(key->options).text) : json_null());
	json_put_text(result, "recipient", request->recipient->description);
	json_put_text(result, "format", request->is_plain ? "rsa-oaep" : "rsa-aes");
	json_put_text(result, "oaep_hash", request->hash->name);
	json_put_bool(result, "in_host_memory", request->is_on_host);
}

static enum err wrap_once(const struct exported_key *key, const struct rsa_wrap_request *request,
                          struct buf *out, enum node_exposure *worst, struct complaint *complaint)
{
	enum err err = rsa_wrap_key(request, out, complaint);
	if (err != ERR_OK)
		return err;

	enum node_exposure exposure = exposure_judge_call(key->session, &key->object->attributes);
	if (exposure > *worst)
		*worst = exposure;
	return ERR_OK;
}

static enum err deliver_key(const struct exported_key *key, const struct rsa_wrap_request *request,
                            const struct export_content *content, struct complaint *complaint)
{
	struct path recipient = path_format("file for %s", request->recipient->description);
	enum record_state record = RECORD_UNNEEDED;

	CK_RV rv = export_record_write(key->session, request->key, recipient.text, &record);
	enum err err = key_explain(rv, complaint, "the slot refuses the export");
	if (err == ERR_OK)
		err = write_content(key->options, content, complaint);

	if (err == ERR_OK)
		report_file(key, request, content->exposure, record);
	return err;
}

static enum err wrap_and_deliver(const struct exported_key *key,
                                 const struct rsa_wrap_request *request,
                                 struct complaint *complaint)
{
	struct export_content content = { .exposure = NODE_EXPOSURE_NONE };
	enum err err = wrap_once(key, request, &content.first, &content.exposure, complaint);
	bool is_wrapped = err == ERR_OK;
	if (err == ERR_OK)
		err = wrap_once(key, request, &content.spare, &content.exposure, complaint);
	if (err == ERR_OK)
		err = deliver_key(key, request, &content, complaint);
	if (err != ERR_OK && is_wrapped)
		export_report_exposure(content.exposure, stderr);

	buf_finish(&content.first);
	buf_finish(&content.spare);
	return err;
}

enum err export_write_file(const struct options *options, struct catalog *catalog,
                           struct key_search *search, struct found_keys *keys,
                           struct complaint *complaint)
{
	struct key_recipient recipient;
	struct exported_key key;
	enum err err = recipient_read_file(options->recipient, &recipient, complaint);
	if (err == ERR_OK)
		err = export_find_key(options, catalog, search, keys, &key, complaint);
	if (err != ERR_OK)
		return err;

	const struct rsa_wrap_request request = {
		.session = key.session,
		.key = key.object->handle,
		.is_private_key = key_object_class(key.object) == CKO_PRIVATE_KEY,
		.recipient = &recipient,
		.hash = find_hash(options->oaep_hash),
		.is_on_host = options->oaep_on_host,
		.is_plain = is_plain_oaep(options),
		.secret_size = attribute_list_ulong(&key.object->attributes, CKA_VALUE_LEN, 0),
	};
	return wrap_and_deliver(&key, &request, complaint);
}
