#include "tools/kmip/import/inventory.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tools/kmip/service/message/attribute.h"
#include <string.h>

/* Pages are large, because many servers repeat the whole search for each. */
#define PAGE_ITEMS_MAX 100000

/* The highest Object Type from KMIP 1.2 on, and the highest State. */
#define OBJECT_TYPE_LAST 9
#define STATE_LAST 6

/* The bit of the Storage Status Mask for archived objects, which a plain Locate omits. */
#define STORAGE_ARCHIVAL 2

/* The state that all searches of one inventory share. */
struct inventory_work {
	struct kmip_remote *source;
	json_t *ids;

	/* The most identifiers that one reply has had. The server's limit is not below this. */
	size_t longest_page;

	/* The error that has ended the work, or ERR_OK. */
	enum err err;
};

/* One search, over all of its pages. */
struct inventory_search {
	/* The filters, and the Maximum Items of each page. A field with the value 0 is not sent. */
	int type, state, storage, page_items;

	/* The identifiers that this search has found, as in struct kmip_inventory. */
	json_t *ids;

	/* The highest Located Items of the replies, or 0. */
	size_t total;

	/* The number of identifiers in the last page, and hashes of its first and its last one. */
	size_t page_size;
	uint8_t first[SHA256_SIZE], last[SHA256_SIZE];
};

struct inventory_result {
	size_t count, total;
	bool is_answered, is_complete;
};

bool kmip_inventory_add(json_t *ids, struct bytes id)
{
	if (!id.size || id.size > KMIP_ID_SIZE_MAX || memchr(id.data, '\0', id.size))
		return json_object_set_new_nocheck(ids, remote_escape_text(id).text,
		                                   json_false()) == 0;

	char text[KMIP_ID_SIZE_MAX + 1] = "";
	memcpy(text, id.data, id.size);

	return json_object_set_new_nocheck(ids, text, json_true()) == 0;
}

/* ---- pages */

static void write_locate(const struct inventory_search *search, size_t offset, struct buf *out)
{
	if (search->page_items)
		ttlv_add_number(out, TAG_MAXIMUM_ITEMS, TTLV_INTEGER, search->page_items);
	if (offset)
		ttlv_add_number(out, TAG_OFFSET_ITEMS, TTLV_INTEGER, (int64_t)offset);
	if (search->storage)
		ttlv_add_number(out, TAG_STORAGE_STATUS_MASK, TTLV_INTEGER, search->storage);
	if (search->type)
		attribute_set_number(out, ATTRIBUTE_OBJECT_TYPE, search->type);
	if (search->state)
		attribute_set_number(out, ATTRIBUTE_STATE, search->state);
}

static enum err take_identifier(struct inventory_work *work, struct inventory_search *search,
                                struct bytes id)
{
	if (!kmip_inventory_add(search->ids, id) || !kmip_inventory_add(work->ids, id))
		return complain(&work->source->failure, ERR_NO_MEMORY, "out of memory");
	if (json_object_size(work->ids) > INVENTORY_OBJECTS_MAX)
		return complain(&work->source->failure, ERR_TOO_BIG,
		                "the server lists more than %d objects; name those to copy",
		                INVENTORY_OBJECTS_MAX);

	sha256(&id, 1, search->last);
	if (!search->page_size++)
		memcpy(search->first, search->last, SHA256_SIZE);

	return ERR_OK;
}

/* Returns false if the server gave no page. Some servers report an empty one as Item Not Found. */
static bool fetch_page(struct inventory_work *work, struct inventory_search *search, size_t offset)
{
	if (work->err != ERR_OK)
		return false;

	struct buf payload = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	write_locate(search, offset, &payload);
	enum err err = remote_call(work->source, OPERATION_LOCATE, &payload);

	search->page_size = 0;
	TTLV_FOR_EACH (field, work->source->payload)
		if (err == ERR_OK && field.tag == TAG_UNIQUE_IDENTIFIER)
			err = take_identifier(work, search, field.value);

	int64_t total = ttlv_find_number(work->source->payload, TAG_LOCATED_ITEMS, 0);
	if (total > (int64_t)search->total)
		search->total = (size_t)total;
	if (search->page_size > work->longest_page)
		work->longest_page = search->page_size;
	if (remote_is_lost(err))
		work->err = err;

	return err == ERR_OK || work->source->reason == REASON_ITEM_NOT_FOUND;
}

/* A server may refuse a large Maximum Items, or the field itself. */
static bool fetch_first_page(struct inventory_work *work, struct inventory_search *search)
{
	search->page_items = PAGE_ITEMS_MAX;
	while (!fetch_page(work, search, 0)) {
		if (!search->page_items)
			return false;

		search->page_items /= 10;
	}

	return true;
}

/* Returns true if the pages have come to their end. Each page must begin with the last object of
 * the page before it. That shows that the server obeys Offset Items, and that no object has moved
 * past the border between them. */
static bool fetch_further_pages(struct inventory_work *work, struct inventory_search *search)
{
	while (search->page_size) {
		uint8_t border[SHA256_SIZE];
		memcpy(border, search->last, sizeof border);

		size_t count = json_object_size(search->ids);
		size_t overlap = search->page_size > 1;
		if (!fetch_page(work, search, count - overlap))
			return false;

		if (overlap && memcmp(border, search->first, sizeof border) != 0)
			return false;
		if (json_object_size(search->ids) + overlap != count + search->page_size)
			return false;
	}

	return true;
}

/* ---- searches */

static struct inventory_result run_search(struct inventory_work *work,
                                          struct inventory_search search)
{
	search.ids = json_object();
	struct inventory_result result = { .is_answered = fetch_first_page(work, &search) };

	bool is_short = search.page_size < work->longest_page &&
	                search.page_size != (size_t)search.page_items;
	bool has_ended = result.is_answered && fetch_further_pages(work, &search);

	result.count = json_object_size(search.ids);
	result.total = search.total;
	result.is_complete = result.is_answered && result.count >= search.total &&
	                     (has_ended || is_short || result.count == search.total);
	json_decref(search.ids);

	return result;
}

/* Repeats a search in parts: for each Object Type if `type` is 0, and otherwise for each State. A
 * server that finds nothing with a filter shows itself, because the parts then have fewer objects
 * than the `whole`. */
static struct inventory_result split_search(struct inventory_work *work, int type,
                                            struct inventory_result whole)
{
	struct inventory_result sum = { .is_answered = whole.is_answered, .is_complete = true };
	int last_type = work->source->minor >= 2 ? OBJECT_TYPE_LAST : OBJECT_OPAQUE;
	int last = type ? STATE_LAST : last_type;

	for (int value = 1; value <= last; value++) {
		struct inventory_search search = { .type = value };
		if (type)
			search = (struct inventory_search){ .type = type, .state = value };

		struct inventory_result part = run_search(work, search);
		if (!type && part.is_answered && !part.is_complete)
			part = split_search(work, value, part);

		sum.count += part.count;
		sum.is_answered |= part.is_answered;
		sum.is_complete &= part.is_complete;
	}

	sum.is_complete &= sum.count >= whole.count && sum.count >= whole.total;

	return sum;
}

enum err kmip_inventory_take(struct kmip_inventory *inventory, struct kmip_remote *source)
{
	struct inventory_work work = { .source = source, .ids = inventory->ids };
	struct inventory_result result = run_search(&work, (struct inventory_search){ 0 });

	/* Some servers find nothing without a filter. */
	if (!result.is_complete || !result.count)
		result = split_search(&work, 0, result);

	if (work.err == ERR_OK && !result.is_answered) {
		struct complaint cause = source->failure;
		return complain(&source->failure, ERR_REFUSED, "the objects cannot be listed: %s",
		                cause.text);
	}

	run_search(&work, (struct inventory_search){ .storage = STORAGE_ARCHIVAL });
	inventory->is_complete = result.is_complete && work.err == ERR_OK;

	return work.err;
}
