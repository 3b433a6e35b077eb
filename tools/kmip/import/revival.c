#include "tools/kmip/import/revival.h"
#include "common/audit/destroyed_names.h"
#include "common/base/terminal/prompt.h"
#include "tools/kmip/kmip_private.h"
#include <stdlib.h>
#include <unistd.h>

static enum err fetch_names(const struct kmip_copier *copier, struct destroyed_names *out,
                            struct complaint *complaint)
{
	CK_RV rv = service_session_list_destroyed(copier->session, destroyed_names_add, out);
	if (rv == CKR_OK && out->is_incomplete)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (rv != CKR_OK)
		return complain(complaint, ERR_CLOSED,
		                "the slot's destroyed objects cannot be listed (PKCS#11 code "
		                "0x%lx), so nothing was copied; see `craton doctor`",
		                rv);
	return ERR_OK;
}

static enum err examine_object(struct kmip_copier *copier, const char *id,
                               struct kmip_revivals *out, struct complaint *complaint)
{
	struct kmip_copy copy = { id, json_array(), .outcome = COPY_FAILED };
	bool is_missing = kmip_copy_is_missing(copier, &copy);
	json_decref(copy.notes);
	if (!is_missing)
		return ERR_OK;

	fprintf(stderr, "warning: destroyed here, but still at the source: %s", id);
	if (*copy.name.text)
		fprintf(stderr, " \"%s\"", copy.name.text);
	fprintf(stderr, "\n");

	if (json_object_set_new_nocheck(out->ids, id, json_true()) != 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return ERR_OK;
}

/* Returns true if the operator wants the objects to stay out. */
static bool ask_operator(const struct options *options)
{
	if (options->yes)
		return false;
	if (options->import.dry_run || !isatty(STDIN_FILENO)) {
		fprintf(stderr, "These objects are left out; --yes brings them back.\n");
		return true;
	}

	struct complaint ignored;
	return prompt_yes("Bring these objects back? With no, only the others are copied. (yes/no)",
	                  &ignored) != ERR_OK;
}

enum err kmip_revivals_find(struct kmip_copier *copier, const struct options *options, json_t *ids,
                            struct kmip_revivals *out, struct complaint *complaint)
{
	struct destroyed_names names = { .list = NULL };
	enum err err = fetch_names(copier, &names, complaint);

	void *each = json_object_iter(ids);
	for (; err == ERR_OK && each; each = json_object_iter_next(ids, each)) {
		const char *id = json_object_iter_key(each);
		if (destroyed_names_have_kmip_id(&names, id))
			err = examine_object(copier, id, out, complaint);
	}
	free(names.list);

	if (err == ERR_OK && json_object_size(out->ids))
		out->are_skipped = options->import.skip_destroyed || ask_operator(options);
	return err;
}
