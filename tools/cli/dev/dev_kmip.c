/* The KMIP server of a dev cluster: `craton dev start --kmip`. */
#include "common/base/file.h"
#include "common/base/path.h"
#include "tools/cli/dev/dev_run.h"
#include "tools/cli/dev/dev_tool.h"
#include "common/wire/transport/channel.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define LOOK_EVERY_MS 20

/* The port is saved last, so that the next command completes a run that was killed. */
static enum err make_server(struct dev *dev, const struct dev_programs *programs,
                            struct complaint *complaint)
{
	dev->kmip.client_port = dev_find_port(dev);
	struct path listen = path_format("127.0.0.1:%d", (int)dev->kmip.client_port),
		    conf = path_format("CRATON_CONF=%s/craton.conf", dev->dir);
	const char *argv[] = {
		programs->kmip, "init",      "-c", dev_path(dev, &dev->kmip, "kmip.conf"),
		"--listen",     listen.text, NULL
	};
	struct child child = { .argv = argv,
		               .variables = (const char *[]){ conf.text, NULL },
		               .log = dev_path(dev, &dev->kmip, "init.log") };
	if (file_make_folder(dev_path(dev, NULL, "kmip"), 0700) != ERR_OK ||
	    (symlink("../slot.pin", dev_path(dev, &dev->kmip, "pin")) != 0 && errno != EEXIST))
		return complain(complaint, ERR_IO, "%s/kmip cannot be made: %s", dev->dir,
		                file_strerror(errno));
	enum err err = dev_tool_wait(&child, child_start(&child),
	                             "the KMIP server cannot be set up", complaint);
	if (err == ERR_OK)
		err = dev_write_environment(dev, programs, complaint);
	return err == ERR_OK ? dev_save(dev, complaint) : err;
}

bool dev_kmip_is_serving(const struct dev *dev)
{
	struct address address = { .host = "127.0.0.1", .port = (uint16_t)dev->kmip.client_port };
	int fd;
	return control_ask(dev, "check", &dev->kmip, NULL) == ERR_OK &&
	       address_connect(&address, deadline_in(1000), &fd) == ERR_OK && close(fd) == 0;
}

enum err dev_kmip_start(struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint)
{
	char line[DEV_TOOL_LINE_SIZE];
	deadline_ms deadline = deadline_in(dev_patience_ms(dev));
	enum err err = dev->kmip.client_port ? ERR_OK : make_server(dev, programs, complaint);
	if (err != ERR_OK || (err = control_ask(dev, "start", &dev->kmip, complaint)) != ERR_OK)
		return err;
	while (!dev_kmip_is_serving(dev)) {
		dev_tool_read_reason(dev_path(dev, &dev->kmip, "log"), line);
		if (deadline_passed(deadline) ||
		    control_ask(dev, "check", &dev->kmip, NULL) != ERR_OK)
			return complain(complaint, ERR_IO,
			                "the KMIP server does not start: %s (log: %s)", line,
			                dev_path(dev, &dev->kmip, "log"));
		poll(NULL, 0, LOOK_EVERY_MS);
	}
	json_put_signed(json_result(), "kmip_port", dev->kmip.client_port);
	printf("KMIP is served at 127.0.0.1:%d, for clients with server.pem, clients/db.pem and "
	       "clients/db.key in\n  %s/kmip\n",
	       (int)dev->kmip.client_port, dev->dir);
	return ERR_OK;
}
