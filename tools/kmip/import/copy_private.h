/* The steps of one object's copy: it is fetched (original.c), adapted (adaptation.c), and then
 * stored and checked (copy.c). */
#pragma once
#include "tools/kmip/import/copy.h"
#include "tools/kmip/service/message/attribute.h"

/* An object as the source has given it. */
struct kmip_original {
	/* The Attribute structures. */
	struct buf attributes;

	/* The managed object, such as a Symmetric Key structure, with its value. */
	struct buf object;

	/* The Object Type of `object`, or 0 before it is fetched. */
	int64_t type;
};

/* Adds a note about something that the copy has in another form. If `is_loss` is true, the copy
 * lacks it, and counts as incomplete. */
void kmip_copy_add_note(struct kmip_copy *copy, bool is_loss, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Reads all attributes of the object copy->id, including those that the source gives only by name.
 * After an error, source->failure describes it. */
enum err kmip_original_fetch_attributes(struct kmip_remote *source, struct kmip_copy *copy,
                                        struct kmip_original *original);

/* Reads the managed object, and adds any attributes that come with it. After an error,
 * source->failure describes it. */
enum err kmip_original_fetch_object(struct kmip_remote *source, struct kmip_copy *copy,
                                    struct kmip_original *original);

/* Returns the managed object in the Response Payload of a Get, or an absent item. */
struct ttlv kmip_original_find_object(struct ttlv payload);

/* Returns the first of the original's names that is valid and must be unique, or an empty text. */
struct bytes kmip_adaptation_find_name(const struct kmip_original *original);

/* Appends the original's attributes to the empty `out` in the form that the operation Import
 * takes, and notes each change. `keeps_name` is false if another object has the name from
 * kmip_adaptation_find_name. The caller has noted that. */
void kmip_adaptation_write(const struct kmip_original *original, bool keeps_name,
                           struct kmip_copy *copy, struct buf *out);

/* Returns true if this server derives the attribute `name` by itself, so that the source's value
 * is not needed. */
bool kmip_adaptation_is_derived(struct ttlv name);
