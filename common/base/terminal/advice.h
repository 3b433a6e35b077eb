/* Texts that tell an operator what to do about a problem. They depend on what this release can do
 * and on how a node is run, so they are kept in one place for all messages. */
#pragma once

/* The service manager that runs a node: systemd, Kubernetes (a pod), or an unknown one. Nodes send
 * these numbers in their status replies, so the values must not change. */
enum node_runner { RUNNER_UNKNOWN, RUNNER_SYSTEMD, RUNNER_POD, RUNNER_COUNT };

/* An action on a node that a message can advise. STEP_CHECK is to check that the node runs, and
 * STEP_RETIRE is to stop it permanently. */
enum advised_step { STEP_READ_LOG, STEP_CHECK, STEP_START, STEP_RESTART, STEP_RETIRE, STEP_COUNT };

struct advice {
	char text[400];
};

/* Detects which service manager runs this process, which is the node called `node`. Returns
 * RUNNER_UNKNOWN unless the systemd unit or the pod is named after the node, because the advised
 * commands rely on that name. */
enum node_runner advice_find_runner(const char *node);

/* Returns a clause that tells the operator how to perform `step` on `node`, such as
 * "run `systemctl start cratond@a` on its host". The clause is correct on whichever host it is
 * read. A `runner` that is not a value of enum node_runner counts as RUNNER_UNKNOWN. */
struct advice advice_format_step(long long runner, enum advised_step step, const char *node);

/* Returns a static text of advice for a user who runs `craton` on this host, but has no
 * settings file for it. */
const char *advice_find_settings(void);

/* Returns a clause that says that the name `host` cannot be resolved, and how to mend that. */
struct advice advice_explain_unresolved(const char *host);

/* The advice for a node whose state folder is lost or unusable. */
#define ADVICE_REPLACE_NODE \
	"replace the node: `cratond join --name NAME` (with hand-written settings: " \
	"`cratond -c FILE join`) with an empty folder, then `craton member replace NAME`"

/* The end of the refusal to replace a member that answers. It is a printf format that takes the
 * member's name. */
#define ADVICE_STOP_OLD_MEMBER \
	", so nothing was changed. Stop its cratond first. If its host was captured, run " \
	"`craton certificate revoke node:%s`"

/* The advice for a node that is not a member of its cluster any more. It is a printf format that
 * takes the node's name, its state folder, and its name again. */
#define ADVICE_JOIN_AGAIN \
	"To bring this host back as a new node, run `cratond join --name %s` here (with " \
	"hand-written settings: empty %s, and run `cratond -c FILE join`), " \
	"and then `craton member add %s --address HOST`"

/* The advice for a running node that another node cannot connect to. `name` is a string literal for
 * the unreachable node's name, such as "%s". */
#define ADVICE_REACH(name) \
	"open that port in the firewalls between them; or, if the address is wrong, run `craton " \
	"member move " name " --address HOST:PORT`"

/* The advice for a clone: a second process that runs as the same node while the original runs. */
#define ADVICE_STOP_CLONE \
	"stop the clone and empty its state folder; to use its host, add it under a name of its " \
	"own with `craton member add`"

/* A sentence that follows ADVICE_REPLACE_NODE, which needs a majority of other nodes. */
#define ADVICE_NO_MAJORITY_LEFT "If the others are no majority, use `cratond recover`"

/* The advice for a damaged state folder. It follows a sentence that names the file and the
 * damage. */
#define ADVICE_CANNOT_START "This node can't start"
#define ADVICE_DAMAGED_FOLDER \
	ADVICE_CANNOT_START " with this state folder; the others keep serving while they are a " \
			    "majority. Keep the folder, and " ADVICE_REPLACE_NODE \
			    ". " ADVICE_NO_MAJORITY_LEFT

/* A part of the message with which a node exits after it was removed from its cluster. */
#define NODE_WAS_REMOVED "was removed from the cluster for good"
