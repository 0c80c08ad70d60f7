/* A module whose only feature is a data type, which it mentions in every snapshot. */
#include <stdint.h>

static void (*save_unsigned)(void *, uint64_t);
static uint64_t (*load_unsigned)(void *);

static void save(void *io, int when) { save_unsigned(io, 1); }
static int load(void *io, int version, int when) { return load_unsigned(io) != 1; }

int RedisModule_OnLoad(void **context, void **argv, int argc) {
	int (*get_api)(const char *, void *) = context[0];
	void (*set_name)(void *, const char *, int, int);
	void *(*create_type)(void *, const char *, int, void *);
	struct { uint64_t version; void *unused[6], *load, *save; int when; } methods = {2, {0}, load, save, 1};

	get_api("RedisModule_SetModuleAttribs", &set_name);
	get_api("RedisModule_CreateDataType", &create_type);
	get_api("RedisModule_SaveUnsigned", &save_unsigned);
	get_api("RedisModule_LoadUnsigned", &load_unsigned);
	set_name(context, "example", 1, 1);
	return !create_type(context, "example-1", 0, &methods);
}
