#include "tools/cli/key/period/plan.h"

const struct key_version *due_find_escrowed(const struct key_versions *versions)
{
	const struct key_version *present = version_find_newest(versions);
	const struct key_version *top = version_find_top(versions);
	if (top && top->is_escrowed)
		return top;
	return present && present->is_escrowed ? present : nullptr;
}

enum due_verdict due_find_obstacle(const struct key_versions *versions,
                                   const struct key_version *present)
{
	if (!present->number)
		return DUE_FOREIGN_KEY;
	if (present->is_extractable)
		return DUE_EXTRACTABLE;
	if (!versions->renames && !version_is_label_shared(versions))
		return DUE_SHARED_LABEL;
	return DUE_PROCEED;
}

/* A backup with older attributes, such as an earlier period, still has the version's key. */
static enum due_verdict judge_backup(CK_ULONG state)
{
	switch (state) {
	case CK_CRATON_BACKUP_HAS:
	case CK_CRATON_BACKUP_OLDER:
		return DUE_PROCEED;
	case CK_CRATON_BACKUP_LACKS:
		return DUE_NO_BACKUP;
	default:
		return DUE_UNKNOWN_BACKUP;
	}
}

/* A pending version with a lower number than the present one is left over from a lost race. */
static enum due_verdict judge_step(const struct version_step *step,
                                   const struct key_version *present)
{
	switch (step->action) {
	case VERSION_MAKE:
		return DUE_PROCEED;
	case VERSION_SWITCH_ON:
		return step->version->is_suitable ? DUE_PROCEED : DUE_OTHER_RUN;
	case VERSION_ABANDON:
		return step->version->number < present->number ? DUE_PROCEED : DUE_OTHER_RUN;
	default:
		return DUE_EXHAUSTED;
	}
}

/* Returns the version that an interrupted rotation has yet to switch off, or NULL. */
static const struct key_version *find_replaced(const struct key_versions *versions,
                                               const struct key_version *present)
{
	const struct key_version *replaced = version_find_superseded(versions);
	if (!replaced || !present->is_generated)
		return NULL;

	bool is_later = replaced->is_generated && replaced->number > present->number;
	return is_later ? NULL : replaced;
}

enum due_verdict due_next(const struct key_versions *versions, const struct due_facts *facts,
                          struct version_step *step)
{
	/* The escrow is judged below. VERSION_DESTROY never names a usable version. */
	const struct version_run run = { .is_rotation = true, .escrow = ESCROW_WANTED };
	*step = version_next(&run, versions);
	if (step->action == VERSION_DESTROY)
		return DUE_PROCEED;

	const struct key_version *present = version_find_newest(versions);
	if (!present)
		return DUE_SETTLED;

	const struct key_version *replaced = find_replaced(versions, present);
	if (replaced) {
		*step = (struct version_step){ .action = VERSION_SWITCH_OFF, .version = replaced };
		return DUE_PROCEED;
	}
	if (!facts->is_due)
		return DUE_SETTLED;

	enum due_verdict verdict = due_find_obstacle(versions, present);
	if (verdict == DUE_PROCEED && due_find_escrowed(versions))
		verdict = facts->escrow_obstacle;
	if (verdict == DUE_PROCEED)
		verdict = judge_backup(facts->backup_state);
	if (verdict == DUE_PROCEED)
		verdict = judge_step(step, present);
	return verdict;
}
