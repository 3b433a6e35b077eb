#include "backup/file.h"
#include "wire/encoding/attributes.h"
#include "wire/transport/unpacking.h"

#define DESTROYED_MEMORY(size) ((size) + (size_t)1024 * ATTRIBUTES_MAX) /* bytes, for unpacking */

enum err backup_unpack_destroyed(const Craton__BackupRecord *record, Craton__Destroyed **out)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, DESTROYED_MEMORY(record->destroyed.len));
	*out = craton__destroyed__unpack(&unpacking.allocator, record->destroyed.len, record->destroyed.data);
	return *out ? ERR_OK : unpacking_failure(&unpacking);
}
