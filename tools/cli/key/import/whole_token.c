/* craton key import --all */
#include "tools/cli/key/import/from_token.h"
#include "tools/cli/key/transfer/other_token.h"
#include <unistd.h>

enum err import_run_move(struct move *move, const struct options *options,
                         struct complaint *complaint)
{
	enum err err = move_run(move, complaint);
	move_report_print(move, err != ERR_OK, options->json);

	size_t missing = move_report_count_missing(move);
	if (err != ERR_OK || move->is_dry_run || !missing)
		return err;
	return complain(complaint, ERR_REFUSED, "the slot lacks %zu of the objects of \"%s\"",
	                missing, move->source->slot_label);
}

static enum err close_keys(struct move *move, struct complaint *complaint)
{
	for (size_t i = 0; i < move->objects.count; i++) {
		struct attribute_list *key = &move->objects.list[i].attributes;
		if (!portable_is_wrapped(key))
			continue;

		if (attribute_list_set_bool(key, CKA_SENSITIVE, true) != ERR_OK ||
		    attribute_list_set_bool(key, CKA_EXTRACTABLE, false) != ERR_OK)
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	return ERR_OK;
}

static enum err move_token(struct move *move, const struct options *options,
                           struct complaint *complaint)
{
	enum err err = move_select_all(move, complaint);
	if (err == ERR_OK && options->not_extractable)
		err = close_keys(move, complaint);
	if (err != ERR_OK)
		return err;

	int lock = move->is_dry_run ? -1 : move_lock_settings(move->target);
	err = move_plan(move, complaint);
	if (err == ERR_OK)
		err = import_check_revivals(move, options, complaint);

	if (err == ERR_OK)
		err = import_run_move(move, options, complaint);
	else
		move_report_print(move, true, options->json);

	if (lock >= 0)
		close(lock);
	return err;
}

enum err import_whole_token(const struct options *options, struct complaint *complaint)
{
	struct key_session slot, source = { .p11 = NULL };
	struct move move = {
		.source = &source,
		.target = &slot,
		.is_dry_run = options->dry_run,
		.sharing = options->force ? SHARING_ALWAYS : SHARING_AS_BEFORE,
	};

	enum err err = key_session_open(options, NULL, &slot, complaint);
	if (err == ERR_OK)
		err = other_token_open(options, &slot, &source, complaint);
	if (err == ERR_OK)
		err = move_token(&move, options, complaint);

	move_finish(&move);
	other_token_close(&source);
	key_session_close(&slot);
	return err;
}
