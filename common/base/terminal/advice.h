/* What to do where it depends on what this release can do, so that it is said in one place. */
#pragma once

/* The kind of manager that runs a node. The numbers travel in its vitals. */
enum node_runner { RUNNER_UNKNOWN, RUNNER_SYSTEMD, RUNNER_POD, RUNNER_COUNT };
enum advised_step { STEP_READ_LOG, STEP_CHECK, STEP_START, STEP_RESTART, STEP_RETIRE, STEP_COUNT };
struct advice {
	char text[400];
};

/* The manager of this process, which is the node of that name. */
enum node_runner advice_find_runner(const char *node);
/* The step as a clause that holds on any host: "run `systemctl start cratond@a` on its host". Any
 * other `runner` counts as unknown. */
struct advice advice_format_step(long long runner, enum advised_step step, const char *node);
/* For a user of this host who has no settings for craton. */
const char *advice_find_settings(void);

/* For a node whose state folder is lost, or can't be used. */
#define ADVICE_REPLACE_NODE \
	"replace the node: `craton member remove NAME`, then `craton member add NAME` and " \
	"`cratond join --name NAME` (with hand-written settings: " \
	"`cratond -c FILE join`) with an empty folder"

/* For a node that is no member any more. A format for its name, its state folder, and its name. */
#define ADVICE_JOIN_AGAIN \
	"To bring this host back as a new node, run `cratond join --name %s` here (with " \
	"hand-written settings: empty %s, and run `cratond -c FILE join`), " \
	"and then `craton member add %s --address HOST`"

/* For a running node that another one cannot connect to. `name` is a string literal, such as
 * "%s". */
#define ADVICE_REACH(name) \
	"open that port in the firewalls between them; or, if the address is wrong, run `craton " \
	"member move " name " --address HOST:PORT`"

/* For a second process that runs as a node, beside the original. */
#define ADVICE_STOP_CLONE \
	"stop the clone and empty its state folder; to use its host, add it under a name of its " \
	"own with `craton member add`"

/* After what is wrong in a node's state folder, and where. */
#define ADVICE_DAMAGED_FOLDER \
	"This node can't start with this state folder; the others keep serving while they are a " \
	"majority. Keep the folder, and " ADVICE_REPLACE_NODE

/* In the last words of a node that does not belong any more. */
#define NODE_WAS_REMOVED "was removed from the cluster for good"
