/* The PIN with which a running node's token hands over the domain keys. The node's host learns each
 * PIN that it gets, and its token counts a wrong one. So a PIN goes only to the node that it is
 * meant for. */
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/base/terminal/prompt.h"
#include "tools/admin/left_so_pin.h"
#include "tools/admin/member_status.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/member/member.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* CRATON_SO_PIN is a slot's PIN, so a token's has a variable of its own. */
#define SO_PIN_VARIABLE "CRATON_TOKEN_SO_PIN"

static constexpr int64_t LOCAL_CALL_MS = 3000;

static bool needs_so_pin(const struct sponsor_token *token)
{
	return !*token->level || strcmp(token->level, "trusted") == 0;
}

static bool is_made_by_softhsm(const struct sponsor_token *token)
{
	return strcmp(token->label, path_format("craton-%.25s", token->node).text) == 0;
}

/* ---- The file that --softhsm has written on this host */

/* Only root can read it, and root on a node can use every key anyway. The folder that the node
 * reports is not used, because a captured node could name any. */
static struct path locate_local_pin(const char *node)
{
	return path_format(SYSTEM_FOLDER "/%s/token.so-pin", node);
}

static bool has_local_pin(const char *node)
{
	return access(locate_local_pin(node).text, R_OK) == 0;
}

static bool find_local_socket(const char *node, struct address *out)
{
	char name[PATH_MAX];
	struct path folder = path_format(SYSTEM_FOLDER "/%s", node);
	struct path settings = path_join(folder.text, "cratond.conf");
	if (!config_find(settings.text, "listen", "unix", name, sizeof name))
		return false;

	struct path socket = *name == '/' ? path_format("%s", name) : path_join(folder.text, name);
	return address_parse(out, path_format("unix:%s", socket.text).text, nullptr) == ERR_OK;
}

/* This host may have a node of the same name in another cluster, or the files of a former node. */
static bool runs_on_this_host(const struct admin *admin, const char *node)
{
	struct address address;
	if (!find_local_socket(node, &address))
		return false;

	Craton__Reply *reply = nullptr;
	struct local_call local = { .socket = &address,
		                    .program = "craton",
		                    .connect_ms = LOCAL_CALL_MS,
		                    .reply_ms = LOCAL_CALL_MS };
	enum err err = local_call_run(&local, REQUEST_FOR_MEMBERS, &reply);
	reply_free(reply);
	return err == ERR_OK && strcmp(local.node, node) == 0 &&
	       id_equal(&local.cluster, &admin->cluster);
}

/* ---- The choice of the sponsor */

bool sponsor_pin_is_given(const struct options *options)
{
	return options->so_pin_file || options->pin_file || getenv(SO_PIN_VARIABLE);
}

static bool has_pin_for(const struct options *options, const char *node, const char *applicant)
{
	return strcmp(node, applicant) != 0 &&
	       (sponsor_pin_is_given(options) || has_local_pin(node));
}

const struct client_member *sponsor_choose(struct admin *admin, const struct options *options,
                                           const char *applicant)
{
	const struct client_member *members = admin->config.members;
	size_t first = 0, count = admin->config.member_count;
	while (first < count && !has_pin_for(options, members[first].name, applicant))
		first++;
	if (first == count)
		return nullptr;

	static struct member_status answers[MEMBERS_MAX];
	const struct client_member *sponsor = nullptr;
	member_status_fetch(admin, answers);

	for (size_t i = first; i < count && !sponsor; i++)
		if (member_is_serving(&answers[i]) && !member_status(&answers[i])->is_witness &&
		    has_pin_for(options, admin->config.members[i].name, applicant))
			sponsor = &admin->config.members[i];

	member_status_release(answers, count);
	return sponsor;
}

/* ---- Reading the PIN */

/* Without --through, a given PIN is that of the first member in the settings. */
static enum err check_recipient(const struct admin *admin, const struct options *options,
                                const struct sponsor_token *token, struct complaint *complaint)
{
	const struct client_member *first = admin->config.members;
	if (admin->config.member_count > 1 && strcmp(first->name, token->applicant) == 0)
		first++;
	if (options->through || strcmp(first->name, token->node) == 0)
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "%s, the first member in the settings, cannot hand over the keys, and the "
	                "given PIN was not sent to %s in its place. Name the node whose token has "
	                "this PIN with --through",
	                first->name, token->node);
}

static enum err ask_pin(const struct admin *admin, const struct sponsor_token *token,
                        struct secret **pin, struct complaint *complaint)
{
	struct path folder = *token->folder ? path_format("%s", token->folder)
	                                    : path_format(SYSTEM_FOLDER "/%s", token->node);
	const char *kind = needs_so_pin(token) ? "so-pin" : "pin";
	left_so_pin_warn(admin);
	if (is_made_by_softhsm(token))
		fprintf(stderr,
		        "If --softhsm has chosen this PIN, it is in %s/token.%s on the host of "
		        "%s.\n",
		        folder.text, kind, token->node);

	struct path question = path_format("%s PIN of token %.32s (node %.64s)",
	                                   needs_so_pin(token) ? "SO" : "User", token->label,
	                                   token->node);
	enum err err = pin_input_read(&(struct pin_input){ .question = question.text }, pin,
	                              complaint);
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, err, "%s. Repeat the command with --%s-file FILE",
	                complaint->text, kind);
}

enum err sponsor_pin_read(const struct admin *admin, const struct options *options,
                          const struct sponsor_token *token, struct secret **pin,
                          struct complaint *complaint)
{
	struct pin_input input = { .file = options->so_pin_file,
		                   .variable = SO_PIN_VARIABLE,
		                   .form = PIN_FORM_EXACT };
	if (!needs_so_pin(token) && options->pin_file)
		input.file = options->pin_file;

	if (input.file || getenv(SO_PIN_VARIABLE)) {
		enum err err = check_recipient(admin, options, token, complaint);
		return err == ERR_OK ? pin_input_read(&input, pin, complaint) : err;
	}

	bool is_local = needs_so_pin(token) && is_made_by_softhsm(token) &&
	                has_local_pin(token->node) && runs_on_this_host(admin, token->node);
	if (!is_local)
		return ask_pin(admin, token, pin, complaint);

	struct path file = locate_local_pin(token->node);
	input.file = file.text;
	return pin_input_read(&input, pin, complaint);
}

/* The reply has no code for a wrong PIN, but all releases use these words. */
void sponsor_pin_explain(const struct admin *admin, const struct sponsor_token *token,
                         const struct secret *pin, struct complaint *complaint)
{
	if (!strstr(complaint->text, needs_so_pin(token) ? "SO PIN is wrong" : "user PIN is wrong"))
		return;

	complaint_set(complaint, "%s%s", complaint->text, secret_name_origin(pin).text);
	if (admin->config.member_count > 1)
		complaint_set(complaint, "%s. It was sent to node %s; --through names another",
		              complaint->text, token->node);
}
