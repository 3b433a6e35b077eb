/* What a new dev cluster will be: how many nodes, which ports, which module. */
#include "common/base/array.h"
#include "common/base/id.h"
#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/dev_tpm.h"
#include "tools/loader/installation.h"
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NODES_PRESET 3
#define WITNESS_NAME "w"
#define PORT_FIRST 10240
#define RHEL_SOFTHSM "/usr/lib64/pkcs11/libsofthsm2.so"

enum err dev_find_programs(struct dev_programs *programs, struct complaint *complaint)
{
	ssize_t size = readlink("/proc/self/exe", programs->craton, DEV_PATH_MAX - 1);
	if (size < 0)
		return complain(complaint, ERR_IO, "/proc/self/exe: %s", strerror(errno));
	programs->craton[size] = '\0';
	installation_find_kmip(programs->kmip, DEV_PATH_MAX); /* only --kmip needs it */
	if (!installation_find_cratond(programs->cratond, DEV_PATH_MAX))
		return complain(complaint, ERR_CONFIG,
		                "cratond is neither beside %s nor at %s; install it",
		                programs->craton, programs->cratond);
	if (!installation_find_library(programs->module, DEV_PATH_MAX))
		return complain(complaint, ERR_CONFIG,
		                "libcraton-pkcs11.so is neither beside %s nor at %s; install it",
		                programs->craton, programs->module);
	return ERR_OK;
}

bool dev_has_program(const char *program)
{
	if (*program == '/')
		return access(program, X_OK) == 0;

	const char *folder = getenv("PATH");
	for (folder = folder ? folder : "/bin:/usr/bin"; *folder; folder += *folder == ':') {
		char path[DEV_PATH_MAX];
		size_t size = strcspn(folder, ":");
		if (snprintf(path, sizeof path, "%.*s/%s", (int)size, folder, program) <
		            (int)sizeof path &&
		    access(path, X_OK) == 0)
			return true;
		folder += size;
	}
	return false;
}

/* Below the ports that the kernel gives to outgoing connections: one of those could take a
 * node's port while the node is down, or even connect to itself. */
static uint32_t port_end(void)
{
	char text[32];
	FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
	unsigned long first = file && fgets(text, sizeof text, file) ? strtoul(text, NULL, 10) : 0;
	if (file)
		fclose(file);
	return first > PORT_FIRST + 1000 && first <= 65536 ? (uint32_t)first : 32768;
}

/* Binds a socket that never listens and stays open until the process ends. A node can still listen
 * on the port, because both set SO_REUSEADDR. The search for a free port binds without that option,
 * and fails. */
static bool reserve_port(uint16_t port, bool must_be_free)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(port) };
	int yes = 1, reuse = !must_be_free, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (fd < 0)
		return false;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
	if (bind(fd, (struct sockaddr *)&address, sizeof address) != 0) {
		close(fd);
		return false;
	}
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
	return true;
}

void dev_reserve_ports(const struct dev_node *node)
{
	reserve_port((uint16_t)node->peer_port, false); /* the node reports a port that is taken */
	reserve_port((uint16_t)node->client_port, false);
}

/* By a node of this cluster that is stopped. */
static bool is_taken(const struct dev *dev, uint16_t port)
{
	for (size_t i = 0; i < dev->node_count; i++)
		if (dev->nodes[i].peer_port == port || dev->nodes[i].client_port == port)
			return true;
	return dev->kmip.client_port == port;
}

uint16_t dev_find_port(const struct dev *dev)
{
	uint32_t end = port_end(), number;
	for (size_t tries = 0; tries <= 10000; tries++) {
		random_bytes(&number, sizeof number);
		uint16_t port = (uint16_t)(PORT_FIRST + number % (end - PORT_FIRST));
		if (!is_taken(dev, port) && reserve_port(port, true))
			return port;
	}
	return 0;
}

static const char *locate_softhsm(void)
{
	if (access(CRATON_SOFTHSM, F_OK) != 0 && access(RHEL_SOFTHSM, F_OK) == 0)
		return RHEL_SOFTHSM;
	return CRATON_SOFTHSM;
}

static enum err plan_module(const char *text, struct dev *dev, struct complaint *complaint)
{
	const char *module = text ? text : locate_softhsm();
	dev->module = realpath(module, NULL);
	if (!dev->module)
		return complain(complaint, ERR_CONFIG, "%s: %s; %s", module, strerror(errno),
		                text ? "--module needs the path of a PKCS#11 module"
		                     : "install softhsm2 (on RHEL: softhsm), or use --module FILE");
	return ERR_OK;
}

/* Finds the module of the node's token, unless an earlier node has. */
static enum err plan_token(struct dev *dev, int token, const char *nss_module,
                           struct complaint *complaint)
{
	if (token != DEV_SOFTHSM)
		return dev_plan_nss(dev, nss_module, complaint);
	return dev->module ? ERR_OK : plan_module(NULL, dev, complaint);
}

static int find_token(const char *name, size_t size)
{
	for (int token = 0; dev_token_names[token]; token++)
		if (strlen(dev_token_names[token]) == size &&
		    strncmp(dev_token_names[token], name, size) == 0)
			return token;
	return -1;
}

/* The value of --token: at most `count_max` names with commas between them. */
static enum err parse_tokens(const char *text, int *tokens, size_t count_max, size_t *count,
                             struct complaint *complaint)
{
	*count = 0;
	for (const char *name = text; name;
	     name = strchr(name, ',') ? strchr(name, ',') + 1 : NULL) {
		int token = find_token(name, strcspn(name, ","));
		if (token < 0)
			return complain(complaint, ERR_CONFIG,
			                "--token %s: a token must be softhsm, nss or nss-fips",
			                text);
		if (*count == count_max)
			return complain(complaint, ERR_CONFIG,
			                "--token %s: too many tokens; name at most %zu", text,
			                count_max);
		tokens[(*count)++] = token;
	}
	return ERR_OK;
}

static bool has_nss(const int *tokens, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (tokens[i] != DEV_SOFTHSM)
			return true;
	return false;
}

/* One name stands for all nodes. A list has one for each node, and gives their number. */
static enum err plan_token_list(const struct options *options, int tokens[DEV_NODES_MAX],
                                size_t *node_count, struct complaint *complaint)
{
	size_t count = 0;
	enum err err = parse_tokens(options->token ? options->token : dev_token_names[DEV_SOFTHSM],
	                            tokens, DEV_NODES_MAX, &count, complaint);
	if (err != ERR_OK)
		return err;
	if (options->token && options->module && !has_nss(tokens, count))
		return complain(
			complaint, ERR_CONFIG,
			"--token and --module both choose the nodes' tokens; leave out one");
	if (count > 1 && options->nodes && count != *node_count)
		return complain(
			complaint, ERR_CONFIG,
			"--token names %zu tokens for %zu nodes; name one for all, or one for each",
			count, *node_count);
	if (count > 1)
		*node_count = count;
	for (size_t i = count; i < *node_count; i++)
		tokens[i] = tokens[0];
	return ERR_OK;
}

/* With the next letter as its name, or w for a witness, and free ports. */
static enum err append_node(struct dev *dev, enum dev_origin origin, int token, bool is_witness,
                            struct complaint *complaint)
{
	struct dev_node node = { NULL,  dev_find_port(dev), dev_find_port(dev), (int)origin,
		                 token, is_witness };
	if (!node.peer_port || !node.client_port)
		return complain(complaint, ERR_BUSY, "no free ports on 127.0.0.1");
	node.name = strdup(is_witness ? WITNESS_NAME
	                              : (char[]){ (char)('a' + dev->node_count), '\0' });
	if (node.name && ARRAY_APPEND(dev->nodes, dev->node_count, node))
		return ERR_OK;
	free(node.name);
	return complain(complaint, ERR_NO_MEMORY, "out of memory");
}

enum err dev_plan_node(struct dev *dev, const struct options *options, struct complaint *complaint)
{
	const char *token_name = options->token, *module = options->module;
	size_t count;
	int token = dev->nodes[dev->node_count - 1].token;
	if (dev->node_count == DEV_NODES_MAX)
		return complain(complaint, ERR_TOO_BIG,
		                "%s has %d nodes already; it can't have more", dev->dir,
		                DEV_NODES_MAX);
	if (options->witness && (token_name || module))
		return complain(complaint, ERR_CONFIG,
		                "a witness has no token; leave out --token and --module");
	if (options->witness && dev_find_node(dev, WITNESS_NAME, NULL))
		return complain(complaint, ERR_CONFIG, "%s has a witness already", dev->dir);
	enum err err = token_name ? parse_tokens(token_name, &token, 1, &count, complaint) : ERR_OK;
	if (err == ERR_OK && module && token == DEV_SOFTHSM)
		err = complain(complaint, ERR_CONFIG,
		               "--module can name only an NSS for a further node; add --token nss, "
		               "or leave it out");
	if (err == ERR_OK)
		err = plan_token(dev, token, module, complaint);
	return err == ERR_OK ? append_node(dev, DEV_JOINING, token, options->witness, complaint)
	                     : err;
}

static enum err plan_count(const char *text, size_t *count, struct complaint *complaint)
{
	*count = text ? (size_t)(text[0] - '0') : NODES_PRESET;
	if (text && (text[0] < '1' || text[0] > '0' + DEV_NODES_MAX || text[1]))
		return complain(complaint, ERR_CONFIG, "--nodes %s: must be 1 to %d", text,
		                DEV_NODES_MAX);
	return ERR_OK;
}

static enum err plan_transport(const char *text, int *transport, struct complaint *complaint)
{
	*transport = text && strcmp(text, "tls") == 0 ? DEV_TLS : DEV_UNIX;
	if (text && strcmp(text, "tls") != 0 && strcmp(text, "unix") != 0)
		return complain(complaint, ERR_CONFIG, "--transport %s: must be unix or tls", text);
	return ERR_OK;
}

static enum err plan_resident(const char *text, struct dev *dev, struct complaint *complaint)
{
	if (strcmp(text, "tpm") == 0) {
		dev->resident = DEV_RESIDENT_TPM;
		return dev_tpm_plan(dev, complaint);
	}
	if (strcmp(text, "softhsm") != 0)
		return complain(complaint, ERR_CONFIG, "--resident %s: must be tpm or softhsm",
		                text);

	dev->resident = DEV_RESIDENT_SOFTHSM;
	dev->resident_module = realpath(locate_softhsm(), NULL);
	if (!dev->resident_module)
		return complain(complaint, ERR_CONFIG,
		                "SoftHSM is not installed; install softhsm2 (on RHEL: softhsm)");
	return ERR_OK;
}

/* The option names the default, so it only has to be true. */
static enum err check_no_copying(const struct dev *dev, struct complaint *complaint)
{
	if (!dev->module)
		return complain(complaint, ERR_CONFIG,
		                "no node has a SoftHSM token; leave out --no-copying");
	if (!dev->is_softhsm && getenv("SOFTHSM2_CONF"))
		return complain(complaint, ERR_CONFIG,
		                "--no-copying does not change the file that SOFTHSM2_CONF names; "
		                "unset that variable");
	return ERR_OK;
}

enum err dev_plan(const struct options *options, const char *dir, struct dev *dev,
                  struct complaint *complaint)
{
	size_t count = 0;
	int tokens[DEV_NODES_MAX] = { 0 };
	/* beside --token, --module names NSS */
	const char *module = options->token ? NULL : options->module;
	*dev = (struct dev){ .dir = strdup(dir),
		             .is_softhsm = !module,
		             .forbids_copying = true,
		             .kmip.name = "kmip" };
	enum err err = dev->dir ? plan_count(options->nodes, &count, complaint) : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = plan_transport(options->transport, &dev->transport, complaint);
	if (err == ERR_OK)
		err = plan_token_list(options, tokens, &count, complaint);
	if (err == ERR_OK && options->witness && count >= DEV_VOTERS_MAX)
		err = complain(complaint, ERR_CONFIG,
		               "at most %d nodes vote, so --witness needs fewer than %d others",
		               DEV_VOTERS_MAX, DEV_VOTERS_MAX);
	if (err == ERR_OK && module)
		err = plan_module(module, dev, complaint);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = plan_token(dev, tokens[i], options->module, complaint);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = append_node(dev, DEV_FOUNDER, tokens[i], false, complaint);
	if (err == ERR_OK && strlen(dev_path(dev, dev->nodes, "socket")) >=
	                             sizeof((struct sockaddr_un *)0)->sun_path)
		err = complain(complaint, ERR_CONFIG,
		               "%s is too long a path for Unix sockets; choose a shorter --dir",
		               dev->dir);
	if (err == ERR_OK && options->no_copying)
		err = check_no_copying(dev, complaint);
	if (err == ERR_OK && options->resident)
		err = plan_resident(options->resident, dev, complaint);
	if (err != ERR_OK)
		dev_release(dev);
	return err;
}
