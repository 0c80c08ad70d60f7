package testbed

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

const filterModuleSource = `
static int (*fail)(void *, const char *), (*number)(void *, long long), (*replicate)(void *), capacity;
static int (*array)(void *, long), (*replicate_as)(void *, const char *, const char *, ...);

static int add(void *context, void **argv, int argc) {
	replicate(context);
	return argc - 2 > capacity ? fail(context, "ERR the filter is full") : number(context, 1);
}

static int add_many(void *context, void **argv, int argc) {
	replicate(context);
	array(context, argc - 2);
	for (int k = 1; k <= argc - 2; k++)
		k > capacity ? fail(context, "ERR the filter is full") : number(context, 1);
	return 0;
}

static int put(void *context, void **argv, int argc) {
	replicate_as(context, "FILTER.ADD", "v", argv + 1, (unsigned long)argc - 1);
	return argc - 2 > capacity ? fail(context, "ERR the filter is full") : number(context, 1);
}

int RedisModule_OnLoad(void **context, void **argv, int argc) {
	int (*get_api)(const char *, void *) = context[0];
	int (*create_command)(void *, const char *, void *, const char *, int, int, int);
	void (*set_name)(void *, const char *, int, int);

	get_api("RedisModule_SetModuleAttribs", &set_name);
	get_api("RedisModule_CreateCommand", &create_command);
	get_api("RedisModule_ReplyWithError", &fail);
	get_api("RedisModule_ReplyWithLongLong", &number);
	get_api("RedisModule_ReplicateVerbatim", &replicate);
	get_api("RedisModule_Replicate", &replicate_as);
	get_api("RedisModule_ReplyWithArray", &array);
	set_name(context, "filter", 1, 1);
	capacity = argc > 0 ? 1 : 2;
	return create_command(context, "FILTER.ADD", add, "write", 1, 1, 1) ||
		create_command(context, "FILTER.MADD", add_many, "write", 1, 1, 1) ||
		create_command(context, "FILTER.PUT", put, "write", 1, 1, 1);
}
`

// BuildFilterModule compiles a server module into dir with gcc, and returns its path. Its command
// FILTER.ADD key item... stores nothing, and is replicated even if it fails, as BF.ADD of Redis 8 is.
// The command fails with more than two items, or with more than one if the module was loaded with an argument.
// FILTER.MADD replies with an error for each excess item, as BF.MADD does. FILTER.PUT is replicated
// as FILTER.ADD, as RediSearch replicates FT.ADD under another name.
func BuildFilterModule(dir string) (string, error) {
	path := filepath.Join(dir, "filter.so")
	compile := exec.Command("gcc", "-shared", "-fPIC", "-o", path, "-xc", "-")
	compile.Stdin = strings.NewReader(filterModuleSource)
	out, err := compile.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("cannot compile the module: %w: %s", err, out)
	}
	return path, nil
}
