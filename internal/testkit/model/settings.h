/*
 * Bounds and rule switches are read from the environment when the verifier starts, so that one
 * build serves every configuration. They never change afterwards, and are not part of the state.
 */
#define LOAD(name) c_code { name = getenv(#name) ? atoi(getenv(#name)) : 0; }

/* The verifier prints the name of the property that failed, and the check script compares it. */
#define CHECK(property, holds) property = (holds); assert(property)

#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) >> (i)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define IF(condition, statements) if :: (condition) -> statements :: else -> skip fi
