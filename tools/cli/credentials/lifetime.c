#include "tools/cli/credentials/lifetime.h"
#include "common/base/text/quantity.h"

#define DAYS_MAX 36500

enum err issue_parse_lifetime(const struct options *options, int64_t *lifetime_s,
                              struct complaint *complaint)
{
	uint64_t number = 0;
	if ((options->days != NULL) + (options->lifetime != NULL) + (options->certificate != NULL) >
	    1)
		return complain(complaint, ERR_CONFIG, "%s does not go with %s",
		                options->days ? "--days" : "--lifetime",
		                options->certificate ? "--certificate, which has its own dates"
		                                     : "--lifetime");
	if (options->days && (!quantity_parse(QUANTITY_COUNT, options->days, &number) ||
	                      number < 1 || number > DAYS_MAX))
		return complain(complaint, ERR_CONFIG, "--days \"%s\": give a number from 1 to %d",
		                options->days, DAYS_MAX);
	if (options->lifetime && (!quantity_parse(QUANTITY_DURATION, options->lifetime, &number) ||
	                          !number || number > DAYS_MAX * QUANTITY_DAY_MS))
		return complain(complaint, ERR_CONFIG,
		                "--lifetime \"%s\": give a number and s, m, h, d or w, up to %dd",
		                options->lifetime, DAYS_MAX);
	*lifetime_s = (int64_t)number * (options->days ? QUANTITY_DAY_MS : 1) / QUANTITY_SECOND_MS;
	return ERR_OK;
}
