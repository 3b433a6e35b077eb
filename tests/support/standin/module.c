/* standin-token.so: SoftHSM that behaves like another maker's token, as $CRATON_STANDIN says
 * (switches.h).
 *
 *   CRATON_STANDIN            settings and profiles; read by C_Initialize. Without it this is
 *                             SoftHSM
 *   CRATON_STANDIN_ARGUMENTS  the text that init-arguments wants; any will do without it
 *   CRATON_STANDIN_TRACE      the file for the setting trace (meter.c)
 *   CRATON_STANDIN_MODULE     another SoftHSM than the build's
 *
 * `craton dev start --module …/standin-token.so` makes each node a SoftHSM token of its own. A node
 * of another kind than the others has [environment CRATON_STANDIN] in its cratond.conf. */
#include "tests/support/standin/module.h"
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

CK_FUNCTION_LIST *real;
static CK_FUNCTION_LIST list;

static CK_RV load(void)
{
	const char *named = getenv("CRATON_STANDIN_MODULE");
	const char *path = named && *named ? named : SOFTHSM_MODULE;
	void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
	CK_C_GetFunctionList get =
		library ? (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList") : NULL;
	if (get)
		return get(&real);
	fprintf(stderr, "standin: %s can't be loaded: %s\n", path, dlerror());
	return CKR_GENERAL_ERROR;
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR out)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	pthread_mutex_lock(&lock);
	CK_RV rv = real ? CKR_OK : load();
	if (rv == CKR_OK) {
		list = *real;
		list.C_GetFunctionList = C_GetFunctionList;
		keys_take_place(&list);
		wrapping_takes_place(&list);
		sessions_take_place(&list);
		mechanisms_take_place(&list);
		operations_take_place(&list);
		options_take_place(&list);
		pq_keys_take_place(&list);
		pq_operations_take_place(&list);
#ifdef STANDIN_REPLAYS
		replay_takes_place(&list);
#endif
		meter_takes_place(&list);
	}
	pthread_mutex_unlock(&lock);
	*out = &list;
	return rv;
}
