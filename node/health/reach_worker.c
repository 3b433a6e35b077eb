#include "node/health/reach_worker.h"
#include "backend/domain/domain_list.h"
#include "backend/key/use/control.h"
#include "backend/token/identity.h"
#include "backend/worker/worker.h"
#include "common/base/crypto/crypto_policy.h"
#include "common/base/log/log.h"
#include "common/messages/bytes.h"
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

#define WORKER_VERB "reach-worker"

/* Opening the token takes many calls, so its time limit is this many times that of one call. */
#define OPENING_LIMIT_FACTOR 3

/* ---- In the worker */

/* Returns true if the token works and holds the cluster's wrapping keys (the domain) with this
 * `id`, or any domain if `id` is NULL. The node restarts itself if this check passes. So the check
 * must fail wherever a restarted node would fail, or the node would restart for ever. */
static bool has_domain(struct token *token, const uint8_t *id)
{
	struct domain *domain = NULL;
	struct complaint why;
	uint8_t identity[SHA256_SIZE];
	if (control_finds_wrong_mac(token) || token_identify(token, identity, &why) != ERR_OK)
		return false;

	token_admit(token);
	if (domain_open_preferred(token, id, &domain, &why) != ERR_OK)
		return false;

	bool is_same = !id || memcmp(domain_id(domain), id, DOMAIN_ID_SIZE) == 0;
	domain_close(domain);
	return is_same;
}

/* Opens the token and reports the result to the node. The report is sent before the module is
 * finalised, because that may crash or hang. */
static void try_token(const struct token_config *config)
{
	struct token *token;
	struct complaint why;
	if (token_load(config, &token, &why) != ERR_OK)
		return;

	uint8_t reach = TOKEN_NOT_REACHED;
	if (token_reopen(token, true, &why) == ERR_OK &&
	    has_domain(token, config->preferred_domain))
		reach = TOKEN_REACHED;
	if (token_has_refused_pin(token))
		reach = TOKEN_REFUSES_PIN;

	worker_try_send(TOKEN_WORK_SHORT, &reach, sizeof reach);
	token_close(token);
}

bool reach_is_worker(int argc, char *const argv[])
{
	return argc == 2 && strcmp(argv[1], WORKER_VERB) == 0;
}

/* The main function of the worker that tests whether a new process can open the token. */
int reach_worker_main(void)
{
	struct buf request;
	struct complaint why;
	prctl(PR_SET_NAME, "cratond-reach");
	log_to_stderr(LOG_ERROR_LINE);

	buf_init(&request, WORKER_MESSAGE_SIZE_MAX);
	enum err err = worker_attach(&request);
	struct cursor cursor = cursor_over(request.data, request.size);
	if (err == ERR_OK && cursor_u8(&cursor) == CRYPTO_POLICY_HOST)
		err = digest_follow_host(&why);

	struct token_config config;
	struct secret *pin = worker_read_token(&cursor, &config);
	bool is_understood = err == ERR_OK && !cursor.failed;
	if (is_understood)
		try_token(&config);

	secret_destroy(pin);
	buf_finish(&request);
	return is_understood ? EX_OK : EX_USAGE;
}

/* ---- In the node */

struct reach_supervisor {
	struct node *node;
	bool (*is_wanted)(void *context);
	void *context;
	enum token_reach reach;
};

static void write_request(void *context, struct buf *out)
{
	const struct node *node = ((struct reach_supervisor *)context)->node;
	struct token_config config = node_config_token(node->config, node->token_pin);
	if (domain_is_known(node->domain))
		config.preferred_domain = domain_id(node->domain);

	buf_add_u8(out, (uint8_t)node->config->crypto_policy);
	worker_write_token(&config, out);
}

static void receive_reach(void *context, struct cursor message)
{
	struct reach_supervisor *supervisor = context;
	uint8_t reach = cursor_u8(&message);
	if (reach <= TOKEN_REFUSES_PIN)
		supervisor->reach = (enum token_reach)reach;
}

static bool is_worker_wanted(void *context)
{
	const struct reach_supervisor *supervisor = context;
	return supervisor->is_wanted(supervisor->context);
}

enum token_reach reach_worker_run(struct node *node, bool (*is_wanted)(void *context),
                                  void *context)
{
	struct reach_supervisor supervisor = { node, is_wanted, context, TOKEN_NOT_REACHED };
	char *const arguments[] = { wire_text("cratond"), wire_text(WORKER_VERB), NULL };
	const struct worker_job job = {
		.arguments = arguments,
		.write_request = write_request,
		.limits_ms[TOKEN_WORK_SHORT] = node->config->answer_limit_ms,
		.limits_ms[TOKEN_WORK_LONG] = OPENING_LIMIT_FACTOR * node->config->answer_limit_ms,
		.receive = receive_reach,
		.is_wanted = is_worker_wanted,
		.context = &supervisor,
	};

	struct worker_end end;
	struct complaint why;
	(void)worker_run(&job, &end, &why); /* the verdict is in supervisor.reach */
	return supervisor.reach;
}
