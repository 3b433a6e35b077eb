/* Tells a user of a slot the names of its destroyed objects (common/audit/destroyed_names.h). */
#include "common/audit/destroyed_names.h"
#include "common/messages/bytes.h"
#include "node/object/object.h"
#include "store/audit.h"
#include "store/object/destroyed.h"

/* The most objects in one reply. Each object adds up to two hashed names to it. */
#define PAGE_OBJECTS_MAX AUDIT_PAGE_RECORDS_MAX

struct names_page {
	Craton__DestroyedNames *body;
	struct buf hashes;
	size_t objects;
};

/* Adds the names of one destroyed object to the page. Returns ERR_TOO_BIG if the page is full,
 * which ends the iteration. */
static enum err add_kept_object(void *context, const Craton__Destroyed *destroyed)
{
	struct names_page *page = context;
	if (page->objects++ == PAGE_OBJECTS_MAX)
		return ERR_TOO_BIG;

	page->body->after = destroyed->number;
	if (destroyed->object) {
		struct attribute_list object = object_list(destroyed->object);
		destroyed_names_write_object(&object, &page->hashes);
	}
	return ERR_OK;
}

static enum err read_kept_objects(const struct context *context, struct names_page *page)
{
	enum err err = directory_destroyed_objects(context->node->directory, context->request->slot,
	                                           context->request->destroyed_names->after,
	                                           add_kept_object, page);
	page->body->more = err == ERR_TOO_BIG;
	return page->body->more ? ERR_OK : err;
}

static enum err read_trail(const struct context *context, struct names_page *page)
{
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	filter.slot = context->request->slot;
	filter.action = wire_text("object.destroy");
	const struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES,
		                           .after = context->request->destroyed_names->after,
		                           .filter = &filter };

	Craton__AuditPage *records = NULL;
	enum err err = directory_audit_query(context->node->directory, &query, &records);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; i < records->n_records; i++)
		destroyed_names_write_record(records->records[i], &page->hashes);
	page->body->after = records->after;
	page->body->more = records->more;
	craton__audit_page__free_unpacked(records, NULL);
	return ERR_OK;
}

/* Replies with one page of the hashed names of the slot's destroyed objects. The request needs a
 * login, because only a logged-in user may learn the labels of private objects. Even a hash would
 * let a client confirm a guessed label. */
CK_RV answer_destroyed_names(struct context *context)
{
	if (!context_has_role(context, CRATON__ROLE__ROLE_USER))
		return CKR_USER_NOT_LOGGED_IN;

	struct names_page page = { .body = REPLY_BODY(context->reply, DESTROYED_NAMES,
		                                      destroyed_names) };
	if (!page.body)
		return CKR_HOST_MEMORY;

	buf_init(&page.hashes, (size_t)2 * PAGE_OBJECTS_MAX * DESTROYED_NAME_SIZE);
	enum err err = context->request->destroyed_names->reads_trail
	                       ? read_trail(context, &page)
	                       : read_kept_objects(context, &page);
	if (err == ERR_OK &&
	    (page.hashes.failed ||
	     !wire_set_bytes(&page.body->hashes, page.hashes.data, page.hashes.size)))
		err = ERR_NO_MEMORY;

	buf_finish(&page.hashes);
	return err == ERR_OK ? CKR_OK : context_fail_err(context, err, "reading destroyed objects");
}
