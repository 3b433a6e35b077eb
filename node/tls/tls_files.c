#include "node/tls/tls_files.h"
#include "common/base/write/draft.h"
#include "common/base/state/state_folder.h"
#include "common/base/terminal/advice.h"
#include "common/base/text/format.h"
#include "common/wire/transport/pem.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEAD_START "replaces "

/* The size of a stored file's first line, "replaces HASH", with its line end. */
#define HEAD_SIZE (sizeof HEAD_START - 1 + 2 * (size_t)SHA256_SIZE + 1)

/* If the hash in a stored file's first line differs from the expected one in at most this many
 * digits, the line counts as damaged, and not as another hash (has_other_head). */
#define DAMAGED_DIGITS_MAX 16
#define STORED_SIZE_MAX (1u << 20)

struct path tls_files_locate(const struct node_config *config, enum tls_file file)
{
	static const char *const names[] = { [TLS_FILE_CERTIFICATE] = "node.pem",
		                             [TLS_FILE_AUTHORITY] = "authority.pem",
		                             [TLS_FILE_NEXT_KEY] = "next.key" };
	return path_format("%s/" TLS_FILES_FOLDER "/%s", config->state_folder, names[file]);
}

static const char *get_configured(const struct node_config *config, enum tls_file file)
{
	return file == TLS_FILE_AUTHORITY ? config->authority_file : config->certificate_file;
}

/* ---- Reading */

/* Builds the first line for a TLS file that is stored in the state folder. The line has the hash of
 * the certificates in the configured file, which the stored file replaces. Only the certificates
 * are hashed, so that reformatting the configured file does not change the line. */
static enum err make_head(const struct node_config *config, enum tls_file file,
                          char head[HEAD_SIZE + 1], struct complaint *complaint)
{
	const char *path = get_configured(config, file);
	STACK_OF(X509) *certificates = NULL;
	uint8_t hash[SHA256_SIZE];
	struct buf text;
	buf_init(&text, TLS_PEM_SIZE_MAX);

	enum err err = file_read(path, &text);
	if (err == ERR_OK)
		err = pem_read_certificates((struct bytes){ text.data, text.size }, path,
		                            digest_context(), &certificates, complaint);
	else
		err = complain(complaint, ERR_CONFIG, "%s: cannot be read: %s", path,
		               strerror(errno));

	buf_reset(&text);
	pem_write_certificates(&text, certificates);
	if (text.failed)
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");

	sha256(&(struct bytes){ text.data, text.size }, 1, hash);
	snprintf(head, HEAD_SIZE + 1, HEAD_START "%.*s\n", 2 * SHA256_SIZE,
	         hex_format(hash, sizeof hash).text);

	pem_free_certificates(certificates);
	buf_finish(&text);
	return err;
}

static struct secret *read_descriptor(int fd)
{
	struct stat found;
	if (fstat(fd, &found) != 0)
		return NULL;

	errno = found.st_size > STORED_SIZE_MAX ? EFBIG : EIO;
	struct secret *text = found.st_size > STORED_SIZE_MAX
	                              ? NULL
	                              : secret_create(NULL, (size_t)found.st_size);
	if (text && read(fd, text->data, text->size) == found.st_size)
		return text;

	secret_destroy(text);
	return NULL;
}

/* Reads a TLS file from the state folder. Its mode is not checked, because the folder protects it,
 * and Kubernetes makes a volume's files accessible to its group. */
static enum err read_stored(const struct node_config *config, enum tls_file file,
                            struct secret **out, struct complaint *complaint)
{
	struct stat found;
	*out = NULL;
	if (!config->state_folder)
		return ERR_NOT_FOUND;

	struct path path = tls_files_locate(config, file);
	if (stat(path.text, &found) != 0 && errno != EIO)
		return ERR_NOT_FOUND;

	int fd = open(path.text, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	*out = fd >= 0 ? read_descriptor(fd) : NULL;
	if (!*out)
		complaint_set(complaint, "%s: cannot be read: %s", path.text, strerror(errno));
	if (fd >= 0)
		close(fd);
	return *out ? ERR_OK : ERR_IO;
}

/* Returns true if the first line of the stored `text` has another hash than `head`, the line for
 * the present configured file. The operator has then changed that file, which takes precedence. Two
 * different hashes differ in nearly all digits, so a small difference or a missing line is taken
 * for damage, and gives false. Otherwise damage could bring back the configured file, with an
 * expired certificate or a withdrawn authority. */
static bool has_other_head(const struct secret *text, const char head[HEAD_SIZE + 1])
{
	if (text->size <= HEAD_SIZE || memcmp(text->data, HEAD_START, strlen(HEAD_START)) != 0)
		return false;

	size_t differences = 0;
	for (size_t i = 0; i < HEAD_SIZE; i++)
		differences += text->data[i] != (uint8_t)head[i];
	return differences > DAMAGED_DIGITS_MAX;
}

/* Reads the TLS file that is stored in the state folder, if it still replaces the configured file.
 * Returns ERR_NOT_FOUND if the configured file must be used instead. It also returns that if the
 * configured file is unusable, so that the caller loads that file and reports its error. */
static enum err read_in_force(const struct node_config *config, enum tls_file file,
                              struct secret **out, struct complaint *complaint)
{
	char head[HEAD_SIZE + 1];
	enum err err = read_stored(config, file, out, complaint);
	if (err != ERR_OK)
		return err;

	err = make_head(config, file, head, complaint);
	if (err == ERR_OK && !has_other_head(*out, head))
		return ERR_OK;

	secret_destroy(*out);
	*out = NULL;
	return err == ERR_NO_MEMORY ? err : ERR_NOT_FOUND;
}

void tls_files_find_current(const struct node_config *config, enum tls_file file,
                            char path[PATH_MAX])
{
	struct secret *text;
	bool is_stored = read_in_force(config, file, &text, NULL) != ERR_NOT_FOUND;
	snprintf(path, PATH_MAX, "%s",
	         is_stored ? tls_files_locate(config, file).text : get_configured(config, file));
	secret_destroy(text);
}

enum err tls_files_read_key(const struct node_config *config, EVP_PKEY **out,
                            struct complaint *complaint)
{
	struct secret *text;
	enum err err = read_in_force(config, TLS_FILE_CERTIFICATE, &text, complaint);
	if (err == ERR_NOT_FOUND)
		err = secret_load(config->key_file, NULL, NULL, 1, TLS_KEY_SIZE_MAX, &text,
		                  complaint);

	if (err == ERR_OK)
		err = pem_read_key((struct bytes){ text->data, text->size }, "the node's key", NULL,
		                   digest_context(), out, complaint);
	secret_destroy(text);
	return err;
}

enum err tls_files_read_next_key(const struct node_config *config, EVP_PKEY **out,
                                 struct complaint *complaint)
{
	struct secret *text;
	enum err err = read_stored(config, TLS_FILE_NEXT_KEY, &text, complaint);
	if (err == ERR_OK && pem_read_key((struct bytes){ text->data, text->size }, "", NULL,
	                                  digest_context(), out, NULL) != ERR_OK)
		err = ERR_NOT_FOUND;
	secret_destroy(text);
	return err;
}

/* ---- Loading */

/* The certificate or authority file in force, while it is loaded. */
struct tls_file_in_force {
	const char *name;      /* for error messages; the file's path if `text` is empty */
	struct buf text;       /* borrowed from `stored`, or from the caller */
	struct secret *stored; /* NULL unless the stored file is in force */
	struct path path;      /* the path of the stored file */
};

/* Chooses the source of `file`: the `proposed` text if there is one, or else the stored file if it
 * is in force, or else the configured file. */
static enum err choose_file(const struct node_config *config, enum tls_file file,
                            const struct buf *proposed, const char *name,
                            struct tls_file_in_force *out, struct complaint *complaint)
{
	*out = (struct tls_file_in_force){ .name = proposed->size ? name
		                                                  : get_configured(config, file),
		                           .text = *proposed };
	enum err err = proposed->size ? ERR_NOT_FOUND
	                              : read_in_force(config, file, &out->stored, complaint);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	out->path = tls_files_locate(config, file);
	out->name = out->path.text;
	out->text = (struct buf){ .data = out->stored->data, .size = out->stored->size };
	return ERR_OK;
}

static enum err create_tls(const struct node_config *config, const struct tls_texts *proposed,
                           const char *name, struct tls **out, const char **faulty_file,
                           struct complaint *complaint)
{
	struct identity expected = { .kind = IDENTITY_NODE };
	struct tls_file_in_force authority, certificate = { .stored = NULL };
	snprintf(expected.name, sizeof expected.name, "%s", config->name);

	enum err err = choose_file(config, TLS_FILE_AUTHORITY, &proposed->authority, name,
	                           &authority, complaint);
	if (err == ERR_OK)
		err = choose_file(config, TLS_FILE_CERTIFICATE, &proposed->certificate, name,
		                  &certificate, complaint);

	struct tls_texts texts = { authority.text, certificate.text,
		                   certificate.stored ? certificate.stored : proposed->key };
	struct tls_source source = { authority.name, certificate.name,
		                     texts.key ? certificate.name : config->key_file, &texts,
		                     .faulty_file = faulty_file };
	/* The only node of an existing cluster may keep a certificate that is valid only for TLS
	 * servers, because it never connects to a peer as a TLS client. */
	source.is_alone = config->founder_count == 1 && !config->has_joined &&
	                  state_folder_is_claimed(config->state_folder);

	if (err == ERR_OK)
		err = tls_create_from(&source, &expected, out, complaint);

	secret_destroy(authority.stored);
	secret_destroy(certificate.stored);
	return err;
}

/* Adds advice to an error about a file in the state folder. The node tested that file before it
 * saved it, so unless it has expired, it must be damaged. */
static void advise_on_stored_file(const struct node_config *config, enum err err,
                                  struct complaint *complaint)
{
	if (!complaint || !config->state_folder || err == ERR_OK || err == ERR_NOT_YET)
		return;

	struct complaint cause = *complaint;
	if (strstr(cause.text, path_join(config->state_folder, TLS_FILES_FOLDER "/").text))
		complaint_set(
			complaint,
			"%.450s. If the file in the state folder is damaged, put the present "
			"authority and a valid certificate into the files of [tls], and delete "
			"it. Or " ADVICE_REPLACE_NODE,
			cause.text);
}

static enum err load_current(const struct node_config *config, struct tls **out,
                             const char **faulty_file, struct complaint *complaint)
{
	struct stat key;
	*faulty_file = config->key_file;
	/* Do not run as root with another user's key: the service could not use the files that root
	 * would create. */
	if (geteuid() == 0 && stat(config->key_file, &key) == 0 && key.st_uid != 0)
		return complain(
			complaint, ERR_CONFIG,
			"file %s: belongs to user %u; run the node as that user, not as root",
			config->key_file, key.st_uid);

	*faulty_file = NULL;
	enum err err = create_tls(config, &(struct tls_texts){ .key = NULL }, NULL, out,
	                          faulty_file, complaint);
	advise_on_stored_file(config, err, complaint);
	return err;
}

enum err node_load_tls(const struct node_config *config, struct tls **out,
                       struct complaint *complaint)
{
	const char *faulty_file;
	return load_current(config, out, &faulty_file, complaint);
}

enum err tls_files_check(const struct node_config *config, const char **setting,
                         struct complaint *complaint)
{
	struct tls *tls = NULL;
	const char *faulty_file;
	enum err err = load_current(config, &tls, &faulty_file, complaint);
	tls_destroy(tls);
	*setting = faulty_file == config->key_file         ? "[tls] key"
	           : faulty_file == config->authority_file ? "[tls] authority"
	                                                   : "[tls] certificate";
	return err;
}

/* ---- Writing */

static enum err write_stored(const struct node_config *config, enum tls_file file,
                             const struct secret *text, struct complaint *complaint)
{
	struct path path = tls_files_locate(config, file);
	if (file_make_folder(path_parent(path.text).text, S_IRWXU) == ERR_OK &&
	    file_write(path.text, text->data, text->size, S_IRUSR | S_IWUSR) == ERR_OK)
		return ERR_OK;
	return file_report(path.text, complaint);
}

static enum err save_texts(const struct node_config *config, enum tls_file file,
                           const struct tls_texts *texts, struct complaint *complaint)
{
	char head[HEAD_SIZE + 1];
	const struct buf *certificates = file == TLS_FILE_AUTHORITY ? &texts->authority
	                                                            : &texts->certificate;
	size_t key_size = file == TLS_FILE_AUTHORITY ? 0 : texts->key->size,
	       size = HEAD_SIZE + certificates->size + key_size;
	if (size > STORED_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "the certificates take more than %u MiB",
		                STORED_SIZE_MAX >> 20);

	enum err err = make_head(config, file, head, complaint);
	if (err != ERR_OK)
		return err;

	struct secret *text = secret_create(NULL, size);
	if (!text)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	uint8_t *end = mempcpy(mempcpy(text->data, head, HEAD_SIZE), certificates->data,
	                       certificates->size);
	if (key_size)
		memcpy(end, texts->key->data, key_size);

	err = write_stored(config, file, text, complaint);
	secret_destroy(text);
	return err;
}

enum err tls_files_try(const struct node_config *config, const struct tls_texts *texts,
                       const char *name, struct tls **out, struct complaint *complaint)
{
	struct tls *trial = NULL;
	enum err err = create_tls(config, texts, name, &trial, NULL, complaint);
	if (out)
		*out = trial;
	else
		tls_destroy(trial);
	return err;
}

enum err tls_files_save(const struct node_config *config, enum tls_file file,
                        const struct tls_texts *texts, const char *name,
                        struct complaint *complaint)
{
	enum err err = tls_files_try(config, texts, name, NULL, complaint);
	return err == ERR_OK ? save_texts(config, file, texts, complaint) : err;
}

enum err tls_files_save_next_key(const struct node_config *config, const struct secret *key,
                                 struct complaint *complaint)
{
	return write_stored(config, TLS_FILE_NEXT_KEY, key, complaint);
}

void tls_files_remove(const struct node_config *config, enum tls_file file)
{
	struct path path = tls_files_locate(config, file);
	if (file_check_links(path.text, NULL) != ERR_OK)
		return;

	/* If the next key's path is a symbolic link, the key was written to the link's target. So
	 * the target is deleted, and no copy of the key remains. */
	unlink(file == TLS_FILE_NEXT_KEY ? file_resolve(path.text).text : path.text);
}

/* Returns true if the operator has put other certificates into the configured file since `file` was
 * stored. Returns false if the configured file cannot be read at the moment. */
static bool is_superseded(const struct node_config *config, enum tls_file file)
{
	char head[HEAD_SIZE + 1];
	struct secret *text;
	bool is_outdated = read_stored(config, file, &text, NULL) == ERR_OK &&
	                   make_head(config, file, head, NULL) == ERR_OK &&
	                   has_other_head(text, head);
	secret_destroy(text);
	return is_outdated;
}

void tls_files_remove_superseded(const struct node_config *config)
{
	if (is_superseded(config, TLS_FILE_CERTIFICATE))
		tls_files_remove(config, TLS_FILE_CERTIFICATE);
	if (is_superseded(config, TLS_FILE_AUTHORITY))
		tls_files_remove(config, TLS_FILE_AUTHORITY);
}
