// A module whose only command is replicated although it fails, like BF.ADD on a full Bloom filter in Redis 8.
// It declares the few functions that it needs, so that it builds without a server's header.

static int (*replicate)(void *context);
static int (*replyWithError)(void *context, const char *message);

static int add(void *context, void **argv, int argc) {
	replicate(context);
	return replyWithError(context, "ERR the filter is full");
}

int RedisModule_OnLoad(void **context, void **argv, int argc) {
	int (*lookUp)(const char *name, void *function) = context[0];
	void (*setName)(void *context, const char *name, int version, int apiVersion);
	int (*createCommand)(void *context, const char *name, void *function, const char *flags, int firstKey, int lastKey, int step);
	lookUp("RedisModule_ReplicateVerbatim", &replicate);
	lookUp("RedisModule_ReplyWithError", &replyWithError);
	lookUp("RedisModule_SetModuleAttribs", &setName);
	lookUp("RedisModule_CreateCommand", &createCommand);
	setName(context, "filter", 1, 1);
	return createCommand(context, "filter.add", add, "write", 1, 1, 1);
}
