#include "common/base/array.h"
#include "tools/commands/backup_check.h"
#include "backend/key/physical.h"
#include "backend/survey/sample.h"
#include "backend/token/answer.h"
#include "backend/worker/worker.h"
#include "common/backup/file.h"
#include "common/base/text/json_result.h"
#include "common/cryptoki/key/parameter_set.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define KINDS_MAX 4096
#define CRASHES_MAX 8 /* each costs a pass through the backup */
#define RECORDS_PER_STEP 256

struct trial_kind {
	uint8_t digest[SHA256_SIZE];
	char name[96];
	uint64_t objects;
	bool is_tried; /* false after the worker has ended: the module crashed or hung on it */
	CK_RV rv;
};

/* Shared with the worker. */
struct trial_report {
	const struct node_config *config;
	const struct token_config *token;
	int fd;
	const char *name;
	uint64_t records, resident_keys;
	int crashes;
	bool is_complete;
	enum err err;
	struct complaint complaint;
	size_t count;
	struct trial_kind kinds[KINDS_MAX];
};

/* ---- kinds */

/* Lengths of HMAC keys and data vary freely: they differ by their magnitude, and by whether key
 * wrap pads them. */
static uint64_t classify_size(const Craton__Object *object, const struct attribute_list *list)
{
	const Craton__Attribute *number = attribute_list_get(list, CKA_MODULUS);
	uint64_t size = attribute_list_ulong(list, CKA_VALUE_LEN, object->sealed->wrapped.len);
	if (number || (number = attribute_list_get(list, CKA_PRIME)))
		return number->value.len;
	if (object_class(object) == CKO_PRIVATE_KEY)
		return 0;
	return object_key_type(object) == CKK_AES
	               ? size
	               : 2 * (uint64_t)__builtin_clzll(size | 1) + (size % 8 != 0);
}

static void digest_kind(const Craton__Object *object, uint8_t digest[SHA256_SIZE])
{
	static const CK_ATTRIBUTE_TYPE flags[] = { CKA_SENSITIVE,    CKA_EXTRACTABLE, CKA_ENCRYPT,
		                                   CKA_DECRYPT,      CKA_SIGN,        CKA_VERIFY,
		                                   CKA_SIGN_RECOVER, CKA_WRAP,        CKA_UNWRAP,
		                                   CKA_DERIVE,       CKA_DECAPSULATE };
	struct attribute_list list = object_list(object);
	const Craton__Sealed *sealed = object->sealed;
	const Craton__Attribute *curve = attribute_list_get(&list, CKA_EC_PARAMS),
				*info = attribute_list_get(&list, CKA_PUBLIC_KEY_INFO);
	uint64_t bits = info && info->value.len; /* some tokens need the public value */
	for (size_t i = 0; i < COUNT(flags); i++)
		bits = bits << 1 | object_flag(object, flags[i], false);
	const uint64_t facts[] = { sealed->kind,
		                   sealed->format,
		                   sealed->generation,
		                   object_class(object),
		                   object_key_type(object),
		                   classify_size(object, &list),
		                   bits,
		                   attribute_list_ulong(&list, CKA_PARAMETER_SET, 0) };
	const struct bytes parts[] = { { facts, sizeof facts },
		                       { curve ? curve->value.data : NULL,
		                         curve ? curve->value.len : 0 } };
	sha256(parts, curve ? 2 : 1, digest);
}

static void name_kind(const Craton__Object *object, char *out, size_t size)
{
	struct attribute_list list = object_list(object);
	const struct parameter_set *set = parameter_set_of(&list);
	size_t row = sample_kind(object);
	const char *seal = object->sealed->format == SEAL_OAEP
	                           ? ", sealed under the domain's RSA pair"
	                   : object->sealed->kind == SEAL_VALUE ? ", sealed as a value"
	                                                        : "";
	if (object_is_resident(object))
		snprintf(out, size, "resident key");
	else if (object_class(object) == CKO_DATA)
		snprintf(out, size, "private data");
	else if (row != SAMPLE_KIND_NONE)
		snprintf(out, size, "%s%s", set ? set->name : sample_kind_name(row), seal);
	else
		snprintf(out, size, "key type 0x%lx%s", object_key_type(object), seal);
}

/* ---- the worker */

static CK_RV unseal_object(struct domain *domain, const Craton__Object *object)
{
	if (object_is_resident(object))
		return seal_check(domain, object);
	if (object_class(object) != CKO_DATA)
		return sample_unseal(domain, object);
	struct buf value;
	buf_init(&value, BACKUP_RECORD_MAX);
	CK_RV rv = unseal_value(domain, object, CKA_VALUE, &value);
	buf_finish(&value);
	return rv;
}

static enum err try_object(struct trial_report *report, struct domain *domain,
                           const Craton__Object *object)
{
	uint8_t digest[SHA256_SIZE];
	size_t at = 0;
	digest_kind(object, digest);
	while (at < report->count && memcmp(report->kinds[at].digest, digest, sizeof digest) != 0)
		at++;
	if (at == KINDS_MAX)
		return complain(&report->complaint, ERR_TOO_BIG,
		                "it has more than %d kinds of keys", KINDS_MAX);
	struct trial_kind *kind = &report->kinds[at];
	kind->objects++;
	if (at < report->count)
		return ERR_OK;
	memcpy(kind->digest, digest, sizeof digest);
	name_kind(object, kind->name, sizeof kind->name);
	if (!worker_try_send(TOKEN_WORK_LONG, NULL, 0))
		return ERR_CLOSED;
	report->count++;
	kind->rv = unseal_object(domain, object);
	kind->is_tried = true;
	return ERR_OK;
}

static enum err try_destroyed(struct trial_report *report, struct domain *domain,
                              const Craton__BackupRecord *record)
{
	Craton__Destroyed *destroyed;
	if (backup_unpack_destroyed(record, &destroyed) != ERR_OK)
		return complain(&report->complaint, ERR_DAMAGED,
		                "a destroyed object in it can't be read");
	enum err err = destroyed->object && destroyed->object->sealed
	                       ? try_object(report, domain, destroyed->object)
	                       : ERR_OK;
	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

static enum err try_record(struct trial_report *report, struct domain *domain,
                           const Craton__BackupRecord *record)
{
	if (report->records++ % RECORDS_PER_STEP == 0 && !worker_try_send(TOKEN_WORK_LONG, NULL, 0))
		return ERR_CLOSED;
	if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_DESTROYED)
		return try_destroyed(report, domain, record);
	if (record->content_case != CRATON__BACKUP_RECORD__CONTENT_OBJECT)
		return ERR_OK;
	Craton__Object *object = craton__object__unpack(NULL, record->object->object.len,
	                                                record->object->object.data);
	if (!object)
		return complain(&report->complaint, ERR_DAMAGED, "an object in it can't be read");
	report->resident_keys += object_is_resident(object);
	enum err err = object->sealed ? try_object(report, domain, object) : ERR_OK;
	craton__object__free_unpacked(object, NULL);
	return err;
}

static enum err try_backup(struct trial_report *report, struct domain *domain, int fd,
                           const char *name)
{
	struct backup_reader *reader = NULL;
	const Craton__BackupRecord *record = NULL;
	enum err err = backup_reader_begin(fd, name, &reader, &report->complaint);
	while (err == ERR_OK &&
	       (err = backup_reader_next(reader, &record, &report->complaint)) == ERR_OK && record)
		err = try_record(report, domain, record);
	backup_reader_close(reader);
	return err;
}

/* After a crash, the kinds that were begun are only counted. */
static void open_and_try(void *context)
{
	struct trial_report *report = context;
	struct token *token = NULL;
	struct domain *domain = NULL;
	for (size_t i = 0; i < report->count; i++)
		report->kinds[i].objects = 0;
	report->resident_keys = 0;
	enum err err = token_open(report->token, &token, &report->complaint);
	if (err == ERR_OK)
		err = backup_open_domain(token, report->fd, &domain, &report->complaint);
	if (err == ERR_OK) {
		domain_set_held(domain, report->config->wishes.node_generated, 0);
		err = try_backup(report, domain, report->fd, report->name);
	}
	report->err = err;
	report->is_complete = true;
	domain_close(domain);
	token_close(token);
}

/* ---- its supervisor */

static bool resume_trial(void *context, const struct worker_end *end)
{
	struct trial_report *report = context;
	(void)end;
	return !report->is_complete && ++report->crashes < CRASHES_MAX;
}

static enum err run_workers(struct trial_report *report)
{
	const struct worker_job job = { .run = open_and_try,
		                        .limits_ms[TOKEN_WORK_LONG] =
		                                report->config->generate_limit_ms,
		                        .resume = resume_trial,
		                        .context = report };
	struct worker_end end;
	enum err err = worker_run(&job, &end, &report->complaint);
	if (err != ERR_OK)
		return err;
	return report->is_complete
	               ? report->err
	               : complain(&report->complaint, ERR_TOKEN,
	                          "the token's module crashed or hung %d times", CRASHES_MAX);
}

static const char *explain_refusal(const struct trial_kind *kind, struct answer_text *code)
{
	if (!kind->is_tried)
		return "the token's module crashed or hung";
	if (kind->rv == CKR_KEY_FUNCTION_NOT_PERMITTED)
		return "not permitted; if nodes made these keys, set node_generated under [token] "
		       "as they did";
	*code = answer_name(kind->rv);
	return code->text;
}

/* Returns the number of objects that do not open. */
static uint64_t print_refusals(const struct trial_report *report)
{
	uint64_t objects = 0;
	for (const struct trial_kind *kind = report->kinds; kind < report->kinds + report->count;
	     kind++) {
		struct answer_text code;
		if (kind->is_tried && kind->rv == CKR_OK)
			continue;
		printf("cannot open: %" PRIu64 " object%s of type %s (%s)\n", kind->objects,
		       kind->objects == 1 ? "" : "s", kind->name, explain_refusal(kind, &code));
		objects += kind->objects;
	}
	fflush(stdout);
	return objects;
}

static void print_resident_keys(uint64_t count)
{
	if (!count)
		return;

	json_put_unsigned(json_result(), "resident_keys", count);
	printf("resident: %" PRIu64 " key%s. The backup has the record but not the key, which "
	       "works only on a node whose token has it and that offers it\n",
	       count, count == 1 ? "" : "s");
}

enum err backup_trial_run(const struct node_config *config, const struct token_config *token,
                          int fd, const char *name, struct complaint *complaint)
{
	struct trial_report *report = mmap(NULL, sizeof *report, PROT_READ | PROT_WRITE,
	                                   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (report == MAP_FAILED)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	report->config = config;
	report->token = token;
	report->fd = fd;
	report->name = name;
	enum err err = run_workers(report);
	print_resident_keys(report->resident_keys);
	uint64_t refused = print_refusals(report);
	if (err != ERR_OK)
		complaint_set(complaint, "not all kinds of keys in %s could be tried: %s", name,
		              *report->complaint.text ? report->complaint.text : err_name(err));
	else if (refused)
		err = complain(complaint, ERR_CONFIG,
		               "this token cannot open %" PRIu64 " of the objects in %s", refused,
		               name);
	munmap(report, sizeof *report);
	return err;
}
