#include "node/request/audit.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "node/usage/spool.h"
#include "node/usage/usage.h"
#include <stdio.h>
#include <string.h>

#define REFUSALS_MAX 20 /* the most log lines a second about one client's refusals */
#define QUOTAS 64       /* clients whose names have the same hash share a quota */

const char *const audit_result_names[] = { [AUDIT_OK] = "ok",
	                                   [AUDIT_REFUSED] = "refused",
	                                   [AUDIT_UNKNOWN] = "unknown" };

/* Returns true if a log line about a refused request fits into the client's quota for this second.
 * The quota is needed because any client can cause refusals at any rate. Each client has its own,
 * so that one client's flood cannot push the others' refusals out of the log. */
bool audit_claim_line(struct audit *audit)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct audit_quota {
		int64_t second;
		unsigned logged, suppressed;
	} quotas[QUOTAS];

	size_t hash = 0;
	for (const char *at = audit->client->identity.name; *at; at++)
		hash = (hash * 31 + (uint8_t)*at) % QUOTAS;
	struct audit_quota *quota = &quotas[hash];

	pthread_mutex_lock(&lock);
	int64_t second = clock_ms() / 1000;
	if (quota->second != second)
		*quota = (struct audit_quota){ .second = second, .suppressed = quota->suppressed };

	bool is_due = quota->logged < REFUSALS_MAX;
	quota->logged++;
	audit->suppressed = quota->suppressed;
	quota->suppressed = is_due ? 0 : quota->suppressed + 1;
	pthread_mutex_unlock(&lock);
	return is_due;
}

void audit_note_change(const struct audit *audit, const char *action, const char *label,
                       const char *detail)
{
	const struct client *client = audit->client;
	struct usage_call call = { .client = client->name,
		                   .origin = client->origin,
		                   .program = client->program,
		                   .action = action,
		                   .detail = detail };

	if (audit->result == AUDIT_OK)
		usage_record_change(audit->node->usage, &call, label);
}

CK_RV audit_record_first(struct context *context, Craton__Fault fault, const char *action,
                         const char *label, const char *detail)
{
	const struct client *client = context->client;
	struct usage_call call = { .client = client->name,
		                   .origin = client->origin,
		                   .program = client->program,
		                   .action = action,
		                   .detail = detail };

	enum err err = usage_spool_change(context->node->usage, &call, label,
	                                  client->identity.kind != IDENTITY_LOCAL_USER);
	if (err == ERR_OK)
		return CKR_OK;

	return context_fail(context, fault,
	                    "the audit record cannot be written to %s/" SPOOL_FOLDER
	                    " (%s), so the request was not carried out; "
	                    "repair that folder, or use another node",
	                    context->node->config->state_folder,
	                    err == ERR_TOO_BIG ? "too many records wait" : err_name(err));
}

/* A placeholder for requests that get no log line. The request table names it as NOT_AUDITED, and
 * only its address is used. */
void audit_nothing(struct audit *audit)
{
	(void)audit;
}

static void mark_cut(char *text, size_t size)
{
	memcpy(text + size - sizeof "...", "...", sizeof "...");
}

void audit_format_hex(char *text, size_t size, const ProtobufCBinaryData *bytes)
{
	bool fits = 2 * bytes->len < size;
	hex_write(text, bytes->data, fits ? bytes->len : (size - 1) / 2);
	if (!fits)
		mark_cut(text, size);
}

struct certificate_facts audit_format_certificate(const Craton__CertificateInfo *certificate)
{
	struct certificate_facts facts;
	audit_format_hex(facts.key, sizeof facts.key, &certificate->key);
	audit_format_hex(facts.serial, sizeof facts.serial, &certificate->serial);
	return facts;
}

/* Copies a label as a C string. A NUL byte in it becomes '?', so that it does not hide the rest. */
static void format_label(char *text, size_t size, const ProtobufCBinaryData *bytes)
{
	size_t used = 0;
	for (; used < bytes->len && used + 1 < size; used++)
		text[used] = (char)(bytes->data[used] ? bytes->data[used] : '?');
	text[used] = '\0';

	if (used < bytes->len)
		mark_cut(text, size);
}

static const char *name_class(uint64_t class)
{
	static const char *const names[] = {
		[CKO_DATA] = "data",
		[CKO_CERTIFICATE] = "certificate",
		[CKO_PUBLIC_KEY] = "public-key",
		[CKO_PRIVATE_KEY] = "private-key",
		[CKO_SECRET_KEY] = "secret-key",
		[CKO_DOMAIN_PARAMETERS] = "domain-parameters",
	};
	return class < COUNT(names) && names[class] ? names[class] : "other";
}

static void read_object(struct directory *directory, const ProtobufCBinaryData *object_id,
                        struct audit_target *out)
{
	Craton__Object *object;
	uint64_t version;
	struct id key;
	audit_format_hex(out->object, sizeof out->object, object_id);

	if (!id_from_bytes(&key, object_id->data, object_id->len))
		return;
	if (directory_object(directory, out->slot, &key, &object, &version) != ERR_OK)
		return;

	struct attribute_list view = object_list(object);
	const Craton__Attribute *label = attribute_list_get(&view, CKA_LABEL);
	const Craton__Attribute *id = attribute_list_get(&view, CKA_ID);
	if (label)
		format_label(out->label, sizeof out->label, &label->value);
	if (id)
		audit_format_hex(out->id, sizeof out->id, &id->value);
	out->class = name_class(attribute_list_ulong(&view, CKA_CLASS, CKO_VENDOR_DEFINED));

	craton__object__free_unpacked(object, NULL);
}

void audit_target_read(const struct context *context, struct audit_target *out)
{
	const Craton__Request *request = context->request;
	struct directory *directory = context->node->directory;
	struct slot_record slot;
	*out = (struct audit_target){ .slot = request_get_slot(request), .class = "" };

	if (request->body_case == BODY(DESTROY_OBJECT))
		read_object(directory, &request->destroy_object->id, out);
	else if (request->body_case == BODY(SET_ATTRIBUTES) && request->set_attributes->object)
		read_object(directory, &request->set_attributes->object->id, out);
	else if (directory_slot(directory, out->slot, &slot) == ERR_OK)
		snprintf(out->slot_label, sizeof out->slot_label, "%s", slot.label);
}
