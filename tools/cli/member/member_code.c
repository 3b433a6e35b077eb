/* The administrator's side of joining by a code (common/base/crypto/join_code.h): reading the code,
 * and the certificate for the host that showed it. */
#include "common/base/crypto/join_code.h"
#include "common/base/terminal/prompt.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/member/member.h"
#include "common/pki/authority.h"
#include "common/pki/csr.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT_SIZE_MAX 1024
#define TRIES 3

/* ---- the code */

/* Stops at the line that completes the code: the other end of a pipe may be `cratond join`, which
 * goes on waiting. */
static enum err read_code_lines(int fd, struct secret *text, struct secret **out,
                                struct complaint *complaint)
{
	for (size_t size = 0; size < text->size; size++) {
		ssize_t got = TEMP_FAILURE_RETRY(read(fd, text->data + size, 1));
		if (got < 0)
			return complain(complaint, ERR_CONFIG, "cannot be read: %s",
			                strerror(errno));
		enum err err = got == 0 || text->data[size] == '\n'
		                       ? join_code_parse(text->data, size, out, complaint)
		                       : ERR_NOT_YET;
		if (err != ERR_NOT_YET || got == 0)
			return err;
	}
	return complain(complaint, ERR_CONFIG,
	                "has no code in its first %d bytes; it must hold only the line that "
	                "`cratond join` shows",
	                TEXT_SIZE_MAX);
}

static enum err read_code_file(const char *path, struct secret *text, struct secret **out,
                               struct complaint *complaint)
{
	struct complaint why = { "" };
	bool is_stdin = strcmp(path, "-") == 0;
	int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	if (fd < 0 && join_code_parse(path, strlen(path), out, NULL) == ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "--code-file takes a file, not the code, which other users could "
		                "see on a command line. Run `cratond join` again "
		                "for a new code, and leave the option out to be asked for it");
	if (fd < 0)
		return complain(complaint, ERR_CONFIG, "--code-file %s: %s", path, strerror(errno));
	enum err err = read_code_lines(fd, text, out, &why);
	if (!is_stdin)
		close(fd);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG, "--code-file %s: %s", path, why.text);
}

/* A pasted code may have several lines. An empty line ends a code that is too short. ERR_CLOSED:
 * there is no terminal. */
static enum err prompt_code_once(const char *name, struct secret *text, struct secret **out,
                                 struct complaint *complaint)
{
	char question[IDENTITY_NAME_MAX + 32], *typed = (char *)text->data;
	enum err err = ERR_NOT_YET;
	snprintf(question, sizeof question, "Code that %.64s shows:", name);
	for (size_t size = 0; err == ERR_NOT_YET && size + 1 < text->size; size = strlen(typed)) {
		if (prompt_line(size ? "Rest of the code:" : question, typed + size,
		                text->size - size, complaint) != ERR_OK)
			return ERR_CLOSED;
		err = join_code_parse(typed, strlen(typed), out, complaint);
		if (!typed[size])
			break;
	}
	return err;
}

static enum err prompt_code(const char *name, struct secret *text, struct secret **out,
                            struct complaint *complaint)
{
	for (int tries = 1;; tries++) {
		enum err err = prompt_code_once(name, text, out, complaint);
		if (err == ERR_CLOSED)
			return complain(complaint, ERR_CONFIG,
			                "there is no terminal to ask for the code that %s shows: "
			                "give it with --code-file FILE, or - for stdin",
			                name);
		if (err == ERR_OK || tries == TRIES)
			return err == ERR_OK ? ERR_OK : ERR_CONFIG;
		fprintf(stderr, "%s\n", complaint->text);
	}
}

enum err member_code_read(struct member_task *task, const char *name, struct complaint *complaint)
{
	const char *path = task->options->code_file;
	if (task->code)
		return ERR_OK;
	struct secret *text = secret_create(NULL, TEXT_SIZE_MAX);
	if (!text)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = path ? read_code_file(path, text, &task->code, complaint)
	                    : prompt_code(name, text, &task->code, complaint);
	secret_destroy(text);
	return err;
}

enum err member_code_read_early(struct member_task *task, struct complaint *complaint)
{
	const char *path = task->options->code_file;
	struct stat file;
	if (!path)
		return ERR_OK;
	bool exists = (strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, &file) : stat(path, &file)) ==
	              0;
	return exists && !S_ISREG(file.st_mode) && !S_ISDIR(file.st_mode)
	               ? ERR_OK
	               : member_code_read(task, task->options->operand, complaint);
}

/* ---- the certificate */

/* A captured node could report a key of its own here. */
static enum err check_commitment(const struct secret *code, const char *name,
                                 const Craton__MemberMeetReply *met, const EVP_PKEY *key,
                                 struct complaint *complaint)
{
	uint8_t key_hash[SHA256_SIZE];
	const struct join_offer offer = {
		name,
		met->is_witness ? JOIN_OFFER_WITNESS : met->level,
		{ key_hash, sizeof key_hash },
		{ met->transport_key.data, met->transport_key.len },
	};
	if (pki_key_hash(key, key_hash) && join_code_matches(code, &offer))
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "the keys that the sponsoring node reports for %s are not those of the "
	                "code; no certificate was issued. That node "
	                "may be compromised: run `cratond join` again for a new code, and name "
	                "another node with --through",
	                name);
}

static enum err print_csr(const struct bytes *csr, const struct identity *identity,
                          const struct complaint *why, struct complaint *complaint)
{
	const char *name = identity->name;
	char *rebuilt = pki_csr_rebuild(csr->data, csr->size, identity);
	if (!rebuilt)
		return complain(complaint, ERR_REFUSED,
		                "%s: its signing request asks for more than its own name; check "
		                "its host",
		                name);

	fprintf(stderr, "craton: %s\n", why->text);
	for (const char *line = rebuilt, *end; (end = strchr(line, '\n')); line = end + 1)
		printf("%.*s\n", (int)(end - line), line);
	free(rebuilt);
	fflush(stdout);
	return complain(complaint, ERR_CONFIG,
	                "%s has no certificate, and there is no authority's key to issue one. Name "
	                "the authority with --authority DIR. Or have "
	                "your PKI sign the request above, and repeat the command with "
	                "--certificate FILE while `cratond join` waits",
	                name);
}

/* Ending the command would make the operator paste the code again. Without an answer, `complaint`
 * keeps the advice of print_csr. */
static enum err prompt_certificate(struct member_task *task, struct complaint *complaint)
{
	char path[PATH_MAX];
	const char *question = "Have your PKI sign this request. File with the certificate:";
	if (prompt_line(question, path, sizeof path, NULL) != ERR_OK || !*path)
		return ERR_CONFIG;

	enum err err = pki_certificates_load(path, task->options->passphrase_file, &task->chain,
	                                     complaint);
	return err == ERR_OK ? ERR_OK : ERR_CONFIG;
}

static enum err issue_certificate(struct member_task *task, const char *name, EVP_PKEY *key,
                                  const struct bytes *csr, struct complaint *complaint)
{
	struct identity identity = { .kind = IDENTITY_NODE };
	struct authority_files files;
	struct authority authority = { .key = NULL };
	struct complaint why = { "" };
	snprintf(identity.name, sizeof identity.name, "%s", name);
	enum err err = authority_find(task->options->authority, task->admin->config.file, &files,
	                              &why);
	if (err == ERR_OK)
		err = authority_open(&files, task->options->passphrase_file, &authority, &why);
	if (err == ERR_OK)
		err = authority_issue(&authority, &identity, key, task->lifetime_s, &task->chain,
		                      &why);
	authority_close(&authority);
	if (err != ERR_NOT_FOUND)
		return err == ERR_OK ? ERR_OK : complain(complaint, ERR_CONFIG, "%s", why.text);

	err = print_csr(csr, &identity, &why, complaint);
	if (err != ERR_REFUSED && task->is_replacing && isatty(STDIN_FILENO))
		return prompt_certificate(task, complaint);
	return err;
}

static enum err record_certificate(struct member_task *task, const pki_certificates *chain,
                                   const char *name, const EVP_PKEY *key, const char *source,
                                   struct complaint *complaint)
{
	struct pki_description description;
	enum err err = pki_chain_describe(chain, source, &description, complaint);
	if (err != ERR_OK)
		return err;
	if (description.identity.kind != IDENTITY_NODE ||
	    strcmp(description.identity.name, name) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s: is not for craton:node:%s; have it issued with that URI as "
		                "its subjectAltName",
		                source, name);
	if (!pki_chain_has_key(chain, key))
		return complain(complaint, ERR_CONFIG,
		                "%s: is not for the key of the host that showed the code; have "
		                "that host's request signed",
		                source);
	return task->is_replacing ? ERR_OK : records_add(task->admin, chain, complaint);
}

static enum err keep_own_certificate(struct member_task *task, const char *name,
                                     const Craton__MemberMeetReply *met, const EVP_PKEY *key,
                                     struct complaint *complaint)
{
	static const char source[] = "the host's certificate";
	pki_certificates *chain = NULL;
	if (*met->certificate_refusal)
		return complain(complaint, ERR_REFUSED,
		                "%s. Give another with --certificate FILE, or remove it on the "
		                "host and repeat both commands to have one issued",
		                met->certificate_refusal);
	enum err err = pki_certificates_parse(met->certificate.data, met->certificate.len, source,
	                                      &chain, complaint);
	if (err == ERR_OK)
		err = record_certificate(task, chain, name, key, source, complaint);
	pki_certificates_free(chain);
	return err;
}

static enum err provide_certificate(struct member_task *task, const char *name,
                                    const Craton__MemberMeetReply *met, EVP_PKEY *key,
                                    struct buf *out, struct complaint *complaint)
{
	const char *given = task->options->certificate;
	enum err err = ERR_OK;
	if (!task->chain && given)
		err = pki_certificates_load(given, task->options->passphrase_file, &task->chain,
		                            complaint) == ERR_OK
		              ? ERR_OK
		              : ERR_CONFIG;
	else if (!task->chain)
		err = issue_certificate(task, name, key,
		                        &(struct bytes){ met->csr.data, met->csr.len }, complaint);
	if (err == ERR_OK)
		err = record_certificate(task, task->chain, name, key,
		                         given ? given : "the new certificate", complaint);
	return err == ERR_OK ? pki_certificates_encode(task->chain, out, complaint) : err;
}

enum err member_code_certify(struct member_task *task, const char *name,
                             const Craton__MemberMeetReply *met, struct buf *out,
                             struct complaint *complaint)
{
	bool keeps_own = !task->options->certificate &&
	                 (met->certificate.len || *met->certificate_refusal);
	EVP_PKEY *key = NULL;
	enum err err = pki_csr_parse(met->csr.data, met->csr.len, "the host's signing request",
	                             &key, complaint);
	if (err == ERR_OK)
		err = check_commitment(task->code, name, met, key, complaint);
	if (err == ERR_OK)
		err = keeps_own ? keep_own_certificate(task, name, met, key, complaint)
		                : provide_certificate(task, name, met, key, out, complaint);
	EVP_PKEY_free(key);
	return err;
}
