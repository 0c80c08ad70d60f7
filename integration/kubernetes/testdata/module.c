/* A module with one command, EXAMPLE.HELLO. */
static int (*reply)(void *, const char *);

static int hello(void *context, void **argv, int argc) { return reply(context, "from the module"); }

int RedisModule_OnLoad(void **context, void **argv, int argc) {
	int (*get_api)(const char *, void *) = context[0];
	void (*set_name)(void *, const char *, int, int);
	int (*create_command)(void *, const char *, void *, const char *, int, int, int);

	get_api("RedisModule_SetModuleAttribs", &set_name);
	get_api("RedisModule_CreateCommand", &create_command);
	get_api("RedisModule_ReplyWithSimpleString", &reply);
	set_name(context, "example", 1, 1);
	return create_command(context, "example.hello", hello, "readonly", 0, 0, 0);
}
