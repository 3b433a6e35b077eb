#include "node/usage/batch.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

/* The most sums (counts of similar calls, each for one audit record) in one event. The limit keeps
 * events short, because applying one delays other changes for a few milliseconds. */
#define EVENT_SUMS_MAX 256

/* The protobuf messages for one struct sum. Their strings point into that sum, which must outlive
 * them. */
struct sum_message {
	Craton__UsageSum sum;
	Craton__AuditRecord record;
	struct audit_detail detail;
};

static Craton__UsageCounted begin_batch(void)
{
	Craton__UsageCounted event = CRATON__USAGE_COUNTED__INIT;
	random_bytes(&event.run, sizeof event.run);
	event.number = 1;
	return event;
}

static void add_event(struct buf *out, Craton__UsageCounted *event)
{
	buf_add_u32(out, (uint32_t)craton__usage_counted__get_packed_size(event));
	wire_pack_into(&event->base, out);
	event->number++;
}

static char *describe_sum(const struct sum *sum, struct audit_detail *out)
{
	audit_claim_insert(out, sum->detail, sum->kmip_client);
	if (sum->is_use_only || sum->first_ms / MINUTE_MS == sum->last_ms / MINUTE_MS)
		return out->text;

	if (out->size)
		audit_detail_add(out, "%s", *sum->detail ? "; " : " ");
	struct date_text until = date_format(sum->last_ms, "%Y-%m-%dT%H:%M:%SZ", "");
	audit_detail_add(out, "merged: until %s", until.text);
	return out->text;
}

static Craton__UsageSum *make_message(struct sum *sum, struct sum_message *out)
{
	Craton__AuditRecord *record = &out->record;
	craton__usage_sum__init(&out->sum);
	craton__audit_record__init(record);

	record->chain = CRATON__AUDIT_CHAIN__AUDIT_USES;
	record->time_ms = sum->first_ms - sum->first_ms % MINUTE_MS;
	record->client = sum->client;
	record->origin = sum->origin;
	record->program = sum->program;
	record->action = sum->action;
	record->slot = sum->slot;
	record->object = (ProtobufCBinaryData){ sum->has_object ? ID_SIZE : 0, sum->object.bytes };
	record->label = sum->label;
	record->key_id = (ProtobufCBinaryData){ sum->key_id_size, sum->key_id };
	record->detail = describe_sum(sum, &out->detail);
	record->outcome = sum->failure;
	record->count = sum->count;

	out->sum.record = record;
	out->sum.used_ms = sum->is_use ? sum->last_ms : 0;
	out->sum.cut_off_ms = sum->is_use ? sum->cut_off_ms : 0;
	out->sum.is_use_only = sum->is_use_only;
	return &out->sum;
}

static void pack_sorted(struct buf *out, struct sum **sums, size_t count)
{
	struct sum_message *messages = malloc(EVENT_SUMS_MAX * sizeof *messages);
	Craton__UsageSum *list[EVENT_SUMS_MAX];
	Craton__UsageCounted event = begin_batch();
	event.sums = list;
	out->failed |= !messages;

	for (size_t done = 0; messages && done < count; done += event.n_sums) {
		event.n_sums = count - done < EVENT_SUMS_MAX ? count - done : EVENT_SUMS_MAX;
		for (size_t i = 0; i < event.n_sums; i++)
			list[i] = make_message(sums[done + i], &messages[i]);
		add_event(out, &event);
	}

	free(messages);
}

static int compare_sums(const void *a, const void *b)
{
	int64_t a_ms = (*(struct sum *const *)a)->first_ms,
		b_ms = (*(struct sum *const *)b)->first_ms;
	return (a_ms > b_ms) - (a_ms < b_ms);
}

size_t batch_pack_sums(struct buf *out, struct sum *list)
{
	struct sum **sums = NULL;
	size_t count = 0, listed = 0;

	for (struct sum *sum = list; sum; sum = sum->next, count++)
		out->failed |= !ARRAY_APPEND(sums, listed, sum);

	if (sums && !out->failed) {
		qsort(sums, count, sizeof(struct sum *), compare_sums);
		pack_sorted(out, sums, count);
	}
	free(sums);

	for (struct sum *next; list; list = next) {
		next = list->next;
		free(list);
	}
	return count;
}

void batch_pack_record(struct buf *out, Craton__AuditRecord *record, const struct id *request)
{
	Craton__UsageSum sum = CRATON__USAGE_SUM__INIT;
	Craton__UsageSum *list[] = { &sum };
	Craton__UsageCounted event = begin_batch();
	sum.record = record;
	event.sums = list;
	event.n_sums = 1;

	if (request) {
		memcpy(&event.run, request->bytes, sizeof event.run);
		memcpy(&event.number, request->bytes + sizeof event.run, sizeof event.number);
	}
	add_event(out, &event);
}

struct id batch_get_request(const Craton__UsageCounted *event)
{
	struct id request;
	memcpy(request.bytes, &event->run, sizeof event->run);
	memcpy(request.bytes + sizeof event->run, &event->number, sizeof event->number);
	return request;
}
