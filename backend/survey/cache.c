#include "backend/survey/cache.h"
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/token/identity.h"
#include "backend/token/module.h"
#include "backend/worker/worker.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "probe"
/* Release 0.2.0 kept the results of loading other members' test keys in this file. */
#define OLD_FILE_NAME "proofs"
#define MAGIC "CRATPRB3"
#define MAGIC_SIZE (sizeof MAGIC - 1)
#define HEAD_SIZE (MAGIC_SIZE + SHA256_SIZE)
#define VERDICT_SIZE (SHA256_SIZE + 8)
#define VERDICTS_SIZE_MAX (4096 * VERDICT_SIZE)
#define FILE_SIZE_MAX (HEAD_SIZE + WORKER_MESSAGE_SIZE_MAX + VERDICTS_SIZE_MAX + SHA256_SIZE)

/* The result that is saved before the token tries to load another member's test key (a sample). The
 * real result replaces it, so it remains only if the process ends during the attempt. */
#define VERDICT_BEGUN UINT64_MAX

/* Another member's test key is no longer tried once the process has ended this many times while
 * loading it. Once is not enough, because the cause may have been a power failure and not a crash
 * of the module. */
#define BEGUN_MAX 2

#define MAC_PURPOSE "probe"

/* This is the file of the running program, even if another file has replaced it at its path. */
#define PROGRAM_FILE "/proc/self/exe"
#define BOOT_FILE "/proc/sys/kernel/random/boot_id"

struct survey_cache {
	struct domain *domain;
	struct path path;
	uint8_t head[HEAD_SIZE];
	struct buf verdicts; /* the results of loading test keys, in the file's format */
	bool has_new_verdicts;
};

/* Computes a digest of everything that the survey's results depend on. The program's file is
 * included because it defines the survey's tests. The boot id is included because the module's
 * configuration and drivers, which the node cannot see, may differ after a reboot. */
static void digest_subject(struct domain *domain, const uint8_t identity[SHA256_SIZE],
                           const struct survey_settings *settings, uint8_t out[SHA256_SIZE])
{
	uint8_t program[SHA256_SIZE];
	struct buf boot;
	const struct module *module = token_module(domain_token(domain));
	const char *arguments = module->init_arguments ? module->init_arguments : "";

	/* Under the host's crypto policy, OpenSSL can check fewer of the token's results. */
	bool follows_host = digest_host_policy();

	/* The kinds of keys that OpenSSL cannot generate. An upgrade of OpenSSL may change them. */
	unsigned lacking = held_find_lacking(settings->node_generated);

	file_identify(PROGRAM_FILE, program);
	buf_init(&boot, 64);
	/* Without that file, a reboot does not count as a change. */
	(void)file_read(BOOT_FILE, &boot);

	struct bytes parts[] = {
		{ identity, SHA256_SIZE },
		{ program, sizeof program },
		{ boot.data, boot.size },
		{ &settings->node_generated, sizeof settings->node_generated },
		{ &lacking, sizeof lacking },
		{ settings->bytes, settings->bytes_count * sizeof *settings->bytes },
		{ settings->limits_ms, sizeof settings->limits_ms },
		{ &module->wrap_mechanism, sizeof module->wrap_mechanism },
		{ &follows_host, sizeof follows_host },
		{ arguments, strlen(arguments) },
	};
	sha256(parts, sizeof parts / sizeof *parts, out);
	buf_finish(&boot);
}

struct survey_cache *survey_cache_create(struct domain *domain, const uint8_t identity[SHA256_SIZE],
                                         const struct survey_settings *settings, const char *folder)
{
	struct survey_cache *cache = calloc(1, sizeof *cache);
	if (!cache)
		return NULL;

	cache->path = path_join(folder, FILE_NAME);
	cache->domain = domain;
	buf_init(&cache->verdicts, VERDICTS_SIZE_MAX);
	memcpy(cache->head, MAGIC, MAGIC_SIZE);
	digest_subject(domain, identity, settings, cache->head + MAGIC_SIZE);

	unlink(path_join(folder, OLD_FILE_NAME).text);
	return cache;
}

void survey_cache_destroy(struct survey_cache *cache)
{
	if (!cache)
		return;

	buf_finish(&cache->verdicts);
	free(cache);
}

void survey_cache_remove(const struct survey_cache *cache)
{
	unlink(cache->path.text);
}

/* ---- verdicts */

bool survey_cache_find_verdict(const struct survey_cache *cache, const Craton__KeySample *sample,
                               CK_RV *rv)
{
	const ProtobufCBinaryData *mac = &sample->object->sealed->mac;
	struct cursor verdicts = cursor_over(cache->verdicts.data, cache->verdicts.size);
	unsigned begun = 0;

	while (verdicts.size >= VERDICT_SIZE && mac->len == SHA256_SIZE) {
		bool is_found = memcmp(cursor_bytes(&verdicts, SHA256_SIZE), mac->data,
		                       SHA256_SIZE) == 0;
		uint64_t verdict = cursor_u64(&verdicts);
		if (is_found && (verdict != VERDICT_BEGUN || ++begun == BEGUN_MAX)) {
			*rv = verdict == VERDICT_BEGUN ? CKR_FUNCTION_FAILED : verdict;
			return true;
		}
	}
	return false;
}

enum err survey_cache_add_verdict(struct survey_cache *cache, const Craton__KeySample *sample,
                                  uint64_t rv)
{
	const ProtobufCBinaryData *mac = &sample->object->sealed->mac;
	if (mac->len != SHA256_SIZE)
		return ERR_MALFORMED;

	if (cache->verdicts.size == VERDICTS_SIZE_MAX)
		buf_consume(&cache->verdicts, VERDICT_SIZE); /* drop the oldest verdict */
	buf_add(&cache->verdicts, mac->data, SHA256_SIZE);
	buf_add_u64(&cache->verdicts, rv);
	cache->has_new_verdicts = true;

	if (!cache->verdicts.failed)
		return ERR_OK;
	buf_reset(&cache->verdicts);
	return ERR_NO_MEMORY;
}

/* ---- writing */

/* Returns true if the survey's results are reliable enough to be used at the next start. */
static bool is_lasting(const struct capabilities *found)
{
	return !found->is_doubtful && capabilities_have_keys(found);
}

/* Writes the cache file. If the survey's results are not reliable, only the list of tests in which
 * the module crashed or hung is saved from them. Returns the reason for a failure, or NULL on
 * success. */
static const char *write_file(struct survey_cache *cache, const struct capabilities *found,
                              CK_RV *rv)
{
	struct capabilities excluded = { .exclusion_count = found->exclusion_count };
	uint8_t mac[SHA256_SIZE] = { 0 };
	struct buf file;
	memcpy(excluded.exclusions, found->exclusions, sizeof excluded.exclusions);

	buf_init(&file, FILE_SIZE_MAX);
	buf_add(&file, cache->head, sizeof cache->head);
	capabilities_write(is_lasting(found) ? found : &excluded, &file);
	buf_add(&file, cache->verdicts.data, cache->verdicts.size);

	*rv = file.failed ? CKR_HOST_MEMORY
	                  : domain_mac(cache->domain, MAC_PURPOSE,
	                               &(struct bytes){ file.data, file.size }, 1, mac);
	buf_add(&file, mac, sizeof mac);

	const char *reason = *rv != CKR_OK || file.failed ? "no HMAC"
	                     : file_write(cache->path.text, file.data, file.size, 0600) != ERR_OK
	                             ? strerror(errno)
	                             : NULL;
	cache->has_new_verdicts = cache->has_new_verdicts && reason;

	buf_finish(&file);
	return reason;
}

void survey_cache_save(struct survey_cache *cache, const struct capabilities *found)
{
	CK_RV rv = CKR_OK;
	const char *reason = is_lasting(found) || found->exclusion_count
	                             ? write_file(cache, found, &rv)
	                             : NULL;
	if (reason)
		log_warn("backend", "probe results not saved file=%s rv=0x%lx reason=\"%s\"",
		         cache->path.text, rv, reason);
}

void survey_cache_save_verdicts(struct survey_cache *cache, const struct capabilities *found)
{
	CK_RV rv = CKR_OK;
	const char *reason = cache->has_new_verdicts ? write_file(cache, found, &rv) : NULL;
	if (reason)
		log_warn("backend", "sample results not saved file=%s rv=0x%lx reason=\"%s\"",
		         cache->path.text, rv, reason);
}

/* Notes in the file that the token is about to load `sample`, in case the module crashes on it. The
 * note (VERDICT_BEGUN) is then removed from memory. So the next save removes it from the file too,
 * and it remains there only if the process ends before that. */
void survey_cache_begin_verdict(struct survey_cache *cache, const struct capabilities *found,
                                const Craton__KeySample *sample)
{
	if (survey_cache_add_verdict(cache, sample, VERDICT_BEGUN) != ERR_OK)
		return;

	survey_cache_save_verdicts(cache, found);
	cache->verdicts.size -= VERDICT_SIZE;
	cache->has_new_verdicts = true;
}

/* ---- reading */

static enum err ignore_file(const struct survey_cache *cache, const char *reason)
{
	log_warn("backend", "saved probe results unusable file=%s reason=\"%s\"", cache->path.text,
	         reason);
	return ERR_NOT_FOUND;
}

static enum err parse_file(struct survey_cache *cache, const struct buf *file,
                           struct capabilities *out)
{
	if (file->size < HEAD_SIZE + SHA256_SIZE ||
	    memcmp(file->data, cache->head, HEAD_SIZE) != 0) {
		log_info("backend", "saved probe results outdated file=%s", cache->path.text);
		return ERR_NOT_FOUND;
	}

	const struct bytes covered = { file->data, file->size - SHA256_SIZE };
	struct cursor body = cursor_over(file->data + HEAD_SIZE, covered.size - HEAD_SIZE);
	CK_RV rv = domain_mac_check(cache->domain, MAC_PURPOSE, &covered, 1,
	                            file->data + covered.size);
	if (rv != CKR_OK && rv != CKR_SIGNATURE_INVALID)
		return ERR_IO;
	if (rv != CKR_OK || capabilities_read(&body, out) != ERR_OK)
		return ignore_file(cache, "damaged, or of another domain");

	buf_reset(&cache->verdicts);
	buf_add(&cache->verdicts, body.data, body.size);
	return out->keys_tried == TRIED_ALL ? ERR_OK : ERR_NOT_FOUND;
}

enum err survey_cache_load(struct survey_cache *cache, struct capabilities *out)
{
	struct buf file;
	*out = (struct capabilities){ 0 };

	buf_init(&file, FILE_SIZE_MAX);
	enum err err = file_read(cache->path.text, &file);
	if (err == ERR_OK)
		err = parse_file(cache, &file, out);
	else if (err == ERR_IO || err == ERR_TOO_BIG)
		err = ignore_file(cache, err == ERR_IO ? strerror(errno) : "wrong size");

	buf_finish(&file);
	return err;
}
