#include "common/base/state/unconverted.h"
#include "common/base/state/disk_budget.h"
#include "common/base/path.h"
#include "common/base/terminal/advice.h"
#include "common/status/marks.h"
#include "node/admin/certificate/certificate.h"
#include "node/admin/status/status.h"
#include "node/pin/pin_watch.h"
#include "node/resident/residents.h"
#include "node/tls/tls_watch.h"
#include "common/token/choice.h"
#include <string.h>
#include <sys/statvfs.h>

static void describe_token(struct node *node, struct vitals *out)
{
	CK_TOKEN_INFO info = token_info(node->token);
	struct complaint why;
	node_token_why(node, &why);
	vitals_set_text(out, VITAL_TOKEN_LABEL, info.label,
	                token_text_size(info.label, sizeof info.label));
	vitals_set_text(out, VITAL_TOKEN_MODEL, info.model,
	                token_text_size(info.model, sizeof info.model));
	vitals_set_text(out, VITAL_TOKEN_SERIAL, info.serialNumber,
	                token_text_size(info.serialNumber, sizeof info.serialNumber));
	vitals_set_text(out, VITAL_TOKEN_TROUBLE, why.text, strlen(why.text));

	struct exposure exposure = domain_exposure(node->domain);
	out->numbers[VITAL_PAIR_EXPOSES] = *exposure.by_pair.text != '\0';
	out->numbers[VITAL_TOKEN_EXPOSES] = *exposure.by_other.text != '\0';
	out->numbers[VITAL_PAIR_ID] = domain_pair_id(node->domain);
	out->numbers[VITAL_DISCLOSURE] = domain_disclosure_flags(node->domain);
	out->numbers[VITAL_KEYS_UNOPENED] = (int64_t)key_cache_list_damaged(node->key_cache, NULL,
	                                                                    0);
}

/* Returns a number (a mark) that is computed from the token's model and serial number. `craton
 * status` compares marks to tell whether two tokens are the same device. Both texts first pass
 * through vitals_set_text, which escapes them, because the texts of a node's main token do too. A
 * TPM has no serial number, so the mark of its host is used instead. */
static int64_t mark_second_token(const struct source_description *token)
{
	const CK_TOKEN_INFO *info = &token->info;
	const CK_INFO *library = &token->place.library;
	struct vitals names;
	vitals_set_text(&names, VITAL_TOKEN_MODEL, info->model,
	                token_text_size(info->model, sizeof info->model));
	vitals_set_text(&names, VITAL_TOKEN_SERIAL, info->serialNumber,
	                token_text_size(info->serialNumber, sizeof info->serialNumber));

	const char *model = names.texts[VITAL_TOKEN_MODEL];
	if (memmem(library->libraryDescription, sizeof library->libraryDescription, "TPM", 3))
		return mark_token(model, path_format("host %lld", (long long)mark_machine()).text);
	return mark_token(model, names.texts[VITAL_TOKEN_SERIAL]);
}

static void describe_marks(struct node *node, int64_t numbers[VITAL_COUNT])
{
	const struct node_config *config = node->config;
	numbers[VITAL_MACHINE] = mark_machine();
	numbers[VITAL_KERNEL] = mark_kernel();
	numbers[VITAL_DECLARED_HOST] = mark_text(config->host);
	numbers[VITAL_DECLARED_TOKEN] = mark_text(config->device);
	numbers[VITAL_DECLARED_SECOND_TOKEN] = mark_text(config->resident.device);
	if (!config->resident.module || !node->residents)
		return;

	struct key_catalog *catalog = residents_borrow_catalog(node->residents);
	if (catalog->generation)
		numbers[VITAL_SECOND_TOKEN] = mark_second_token(&catalog->token);
	key_catalog_release(catalog);
}

static void describe_consensus(struct node *node, const struct consensus_status *consensus,
                               struct vitals *out)
{
	uint64_t committed = consensus_heard(node->consensus),
		 applied = consensus_applied(node->consensus);
	int64_t *numbers = out->numbers;
	struct complaint why;

	numbers[VITAL_HAS_MAJORITY] = consensus_has_majority(node->consensus);
	numbers[VITAL_ABSTAINS] = consensus->abstains;
	numbers[VITAL_APPLIED] = (int64_t)applied;
	numbers[VITAL_LAG] = committed > applied ? (int64_t)(committed - applied) : 0;
	numbers[VITAL_DISK_STALL_MS] = consensus_get_disk_stall_ms(node->consensus);
	numbers[VITAL_IS_OUTSIDE] = !consensus->self.id;
	numbers[VITAL_MISADDRESSED] = (int64_t)node->misaddressed_id;
	numbers[VITAL_UNHEARD] = (int64_t)node->unheard_id;

	for (size_t i = 0; i < consensus->peer_count; i++)
		if (consensus->peers[i].node.id == consensus->leader)
			numbers[VITAL_FOLLOWS_LEADER] = consensus->role == ROLE_LEARNER &&
			                                consensus->peers[i].connected;

	if (consensus_is_suspended(node->consensus, &why))
		vitals_set_text(out, VITAL_WRITE_FAILURE, why.text, strlen(why.text));
}

static void describe_credentials(struct node *node, struct vitals *out)
{
	struct complaint why = tls_watch_get_failure(node->tls_watch);
	vitals_set_text(out, VITAL_RELOAD_FAILURE, why.text, strlen(why.text));
	out->numbers[VITAL_PIN_STATE] = pin_watch_get_state(node->pin_watch);
	out->numbers[VITAL_CERTIFICATE_S] = certificate_seconds(node);
	out->numbers[VITAL_LIFETIME_S] = tls_lifetime_seconds(node->tls);
	out->numbers[VITAL_AUTHORITY_S] = certificate_authority_seconds(node);
}

static void measure_resources(struct node *node, int64_t numbers[VITAL_COUNT])
{
	struct statvfs disk;
	struct disk_usage usage;
	numbers[VITAL_CONNECTIONS] = (int64_t)counter_value(&node->counters,
	                                                    COUNTER_CONNECTIONS_OPEN);
	numbers[VITAL_CONNECTIONS_MAX] = node->config->connections;
	numbers[VITAL_DIRECTORY_MAX] = disk_usage_measure(node->config->state_folder, &usage)
	                                       ? (int64_t)disk_budget_directory(&usage)
	                                       : -1;

	if (statvfs(node->config->state_folder, &disk) != 0)
		return;

	numbers[VITAL_DISK_FREE] = (int64_t)(disk.f_bavail * disk.f_frsize);
	numbers[VITAL_DISK_SIZE] = (int64_t)(disk.f_blocks * disk.f_frsize);
}

/* Returns the age of `then_ms` in seconds, at least 1, or 0 if it is unknown. A time in the future,
 * from a clock that was ahead, counts as unknown. */
static int64_t measure_age_s(int64_t then_ms, int64_t now_ms)
{
	if (!then_ms || then_ms > now_ms)
		return 0;
	return (now_ms - then_ms) / 1000 + 1;
}

static void describe_damage(struct node *node, struct vitals *out)
{
	struct disk_damage disk = damage_get_disk(&node->damage);
	vitals_set_text(out, VITAL_STATE_DAMAGE, disk.unrepaired.text,
	                strlen(disk.unrepaired.text));
	out->numbers[VITAL_REPAIRS] = (int64_t)disk.repairs;
	out->numbers[VITAL_REPAIRED_AGO_S] = measure_age_s(disk.repaired_s * 1000, clock_wall_ms());
	out->numbers[VITAL_CHECKED_AGO_S] = measure_age_s(disk.checked_s * 1000, clock_wall_ms());

	struct token_damage token = damage_get_token(&node->damage);
	vitals_set_text(out, VITAL_FAILING_ALGORITHMS, token.failing.text,
	                strlen(token.failing.text));
	out->numbers[VITAL_WRONG_RESULTS] = (int64_t)token.wrong_results;
	out->numbers[VITAL_WRONG_RESULT_AGO_S] = measure_age_s(token.wrong_result_ms, clock_ms());
}

void node_measure_vitals(struct node *node, const struct consensus_status *consensus,
                         struct vitals *out)
{
	int64_t failed_ms = node->stats.failed_ms, now_ms = clock_ms();
	*out = (struct vitals){ .numbers = {
					[VITAL_STATE] = node_state(node),
					[VITAL_RUNNER] = advice_find_runner(node->config->name),
					[VITAL_UPTIME_S] = (now_ms - node->started_ms) / 1000,
					[VITAL_FAILED_AGO_S] =
						failed_ms ? (now_ms - failed_ms) / 1000 : -1,
				} };

	if (!node->config->is_witness)
		describe_token(node, out);
	describe_consensus(node, consensus, out);
	describe_credentials(node, out);
	describe_marks(node, out->numbers);
	describe_damage(node, out);

	out->numbers[VITAL_UNCONVERTED_STATES] =
		(int64_t)unconverted_visit(node->config->state_folder, NULL, NULL);
	measure_resources(node, out->numbers);
}
