<?php
// Runs the job of application_test.go that its argument names, with phpredis.

$prefix = getenv('PREFIX');

// phpredis 5.3 connects again when its connection ends between a request and the answer,
// and waits there for the answer, at a server too: by itself for a minute.
ini_set('default_socket_timeout', '20');

// Again says that a transaction has to begin anew.
class Again extends Exception
{
}

// replied is a reply that is no error.
function replied(Redis $redis, mixed $reply): mixed
{
    $error = $redis->getLastError();
    $redis->clearLastError();
    if ($error !== null) {
        throw new RedisException($error);
    }
    return $reply;
}

const BUMP = "return redis.call('INCR', KEYS[1])";

$jobs = [
    'write' => function (Redis $redis) use ($prefix) {
        $n = replied($redis, $redis->incr("{$prefix}count"));
        replied($redis, $redis->set("{$prefix}copy", $n));
        return $n;
    },
    'multi' => function (Redis $redis) use ($prefix) {
        // Behind WATCH an EXEC that comes too late is answered by null. Behind any error phpredis
        // 5.3 waits for more until its timeout, at a server too.
        replied($redis, $redis->watch("{$prefix}one"));
        $both = $redis->multi()->incr("{$prefix}one")->incr("{$prefix}other")->exec();
        if (!replied($redis, $both)) {
            throw new Again();
        }
        return $both[0] === $both[1] ? $both[0] : -1;
    },
    'watch' => function (Redis $redis) use ($prefix) {
        replied($redis, $redis->watch("{$prefix}watched"));
        $n = (int) replied($redis, $redis->get("{$prefix}watched")) + 1;
        if (!replied($redis, $redis->multi()->set("{$prefix}watched", $n)->exec())) {
            throw new Again();
        }
        return $n;
    },
    'script' => function (Redis $redis) use ($prefix) { // phpredis leaves it to the application to send a script that is not known
        $n = $redis->evalSha(sha1(BUMP), ["{$prefix}scripted"], 1);
        if (str_starts_with((string) $redis->getLastError(), 'NOSCRIPT')) {
            $redis->clearLastError();
            $n = $redis->eval(BUMP, ["{$prefix}scripted"], 1);
        }
        return replied($redis, $n);
    },
    'pipeline' => function (Redis $redis) use ($prefix) {
        $all = $redis->pipeline();
        for ($i = 0; $i < 16; $i++) {
            $all->incr("{$prefix}hurried");
        }
        $replies = replied($redis, $all->exec());
        if (!is_array($replies)) { // after a closed connection, phpredis does not always throw
            throw new RedisException('the pipeline got no replies');
        }
        return end($replies);
    },
    'push' => function (Redis $redis, int $last) use ($prefix) {
        replied($redis, $redis->rPush("{$prefix}jobs", $last + 1));
        return $last + 1;
    },
    'pop' => fn (Redis $redis) => replied($redis, $redis->blPop("{$prefix}jobs", 0))[1],
    'wait' => fn (Redis $redis) => (bool) replied($redis, $redis->blPop("{$prefix}idle", 6)),
    'publish' => function (Redis $redis, int $last) use ($prefix) {
        replied($redis, $redis->publish("{$prefix}news", $last + 1));
        return $last + 1;
    },
    'listen' => fn (Redis $redis) => $redis->subscribe(["{$prefix}news"], function (Redis $_, string $channel, string $n) {
        echo "listen ok $n\n";
    }),
];

// connect connects to the proxy, or to the master that the first available Sentinel names.
function connect(): Redis
{
    $redis = new Redis();
    if (getenv('URL')) {
        $url = parse_url(getenv('URL'));
        $redis->connect($url['host'], $url['port']);
        if (isset($url['user'])) {
            $redis->auth([$url['user'], $url['pass']]);
        }
        return $redis;
    }
    foreach (explode(',', getenv('SENTINELS')) as $address) {
        [$host, $port] = explode(':', $address);
        try {
            $sentinel = version_compare(phpversion('redis'), '6', '<')
                ? new RedisSentinel($host, (int) $port)
                : new RedisSentinel(['host' => $host, 'port' => (int) $port]);
            [$host, $port] = $sentinel->getMasterAddrByName('mymaster');
        } catch (RedisException) {
            continue;
        }
        $redis->connect($host, (int) $port);
        return $redis;
    }
    throw new RedisException('no Sentinel is available');
}

$job = $argv[1];
for ($redis = null, $last = 0;; usleep($job === 'pop' && $redis ? 0 : 400000)) {
    if ($job === 'write' && file_exists(getenv('IDLE'))) {
        clearstatcache();
        continue;
    }
    try {
        $redis ??= connect();
        $last = (int) $jobs[$job]($redis, $last);
        echo "$job ok $last\n";
    } catch (Again) {
        echo "$job again\n";
    } catch (RedisException $e) {
        echo "$job error {$e->getMessage()}\n";
        try {
            $redis = null; // one that was closed within MULTI never connects again
        } catch (RedisException) { // from the DISCARD that its destructor sends
        }
    }
}
