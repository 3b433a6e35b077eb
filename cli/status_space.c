/* How near the directory is to the limit that the voters' disks set. */
#include "cli/status.h"
#include <inttypes.h>

static bool is_nearly_full(const Craton__Status *body)
{
	return *body->least_space && body->directory_bytes >= body->directory_bytes_max - body->directory_bytes_max / 5;
}

void status_print_space(FILE *out, const Craton__Status *body)
{
	if (is_nearly_full(body))
		fprintf(out, "cluster: the directory holds %" PRIu64 " KiB, and the disk of %s allows %" PRIu64 " KiB; at that size new objects are refused; "
		        "destroy objects, or give that node more space\n", body->directory_bytes >> 10, body->least_space, body->directory_bytes_max >> 10);
}

void status_add_space(FILE *out, const Craton__Status *body)
{
	if (!*body->least_space)
		return;
	json_number(out, ",", "directory_bytes", body->directory_bytes);
	json_number(out, ",", "directory_bytes_max", body->directory_bytes_max);
	json_member(out, ",", "least_space", body->least_space);
	fprintf(out, ",\"directory_nearly_full\":%s", is_nearly_full(body) ? "true" : "false");
}
