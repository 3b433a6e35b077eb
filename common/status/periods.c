#include "common/status/periods.h"
#include "common/status/status_private.h"

struct tally_text status_describe_due_keys(const Craton__KeyPeriods *periods)
{
	struct key_tally tally = { .keys = periods->due };
	for (size_t i = 0; i < periods->n_examples && i < TALLY_NAMES_MAX; i++)
		tally.examples[tally.example_count++] = periods->examples[i];

	return key_tally_format_as(&tally, tally.keys == 1 ? "master key" : "master keys");
}

json_t *status_periods_to_json(const Craton__KeyPeriods *periods)
{
	json_t *object = json_object();
	json_put_unsigned(object, "keys", periods->keys);
	json_put_unsigned(object, "due", periods->due);
	return object;
}
