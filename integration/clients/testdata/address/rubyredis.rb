# Runs the jobs of application_test.go with redis-rb, each in its own thread.

require "digest"
require "redis"
require_relative "../endpoint"

$stdout.sync = true
PREFIX = ENV.fetch("PREFIX")

def key(name)
  PREFIX + name
end

def say(line)
  $stdout.write("#{line}\n")
end

BUMP = "return redis.call('INCR', KEYS[1])".freeze
BUMP_SHA = Digest::SHA1.hexdigest(BUMP)

JOBS = {
  write: lambda do |redis, _|
    n = redis.incr(key("count"))
    redis.set(key("copy"), n)
    n
  end,
  multi: lambda do |redis, _|
    one, other = redis.multi { |m| m.incr(key("one")); m.incr(key("other")) }
    one == other ? one : -1
  end,
  watch: lambda do |redis, _|
    loop do
      n = nil
      done = redis.watch(key("watched")) do
        n = redis.get(key("watched")).to_i + 1
        redis.multi { |m| m.set(key("watched"), n) }
      end
      break n if done
      say("watch again")
    end
  end,
  script: lambda do |redis, _| # redis-rb leaves it to the application to send a script that is not known
    redis.evalsha(BUMP_SHA, [key("scripted")])
  rescue Redis::CommandError => e
    raise unless e.message.start_with?("NOSCRIPT")
    redis.eval(BUMP, [key("scripted")])
  end,
  pipeline: ->(redis, _) { redis.pipelined { |p| 16.times { p.incr(key("hurried")) } }.last },
  push: ->(redis, last) { redis.rpush(key("jobs"), last + 1) && last + 1 },
  pop: ->(redis, _) { redis.blpop(key("jobs"), timeout: 0)[1] },
  wait: ->(redis, _) { redis.blpop(key("idle"), timeout: 6) ? 1 : 0 },
  publish: ->(redis, last) { redis.publish(key("news"), last + 1) && last + 1 },
  listen: lambda do |redis, _|
    redis.subscribe(key("news")) { |on| on.message { |_, n| say("listen ok #{n}") } }
  end
}.freeze

JOBS.map do |job, turn|
  Thread.new do
    redis = Redis.new(endpoint)
    last = 0
    loop do
      sleep 0.4 while job == :write && File.exist?(ENV.fetch("IDLE"))
      last = Integer(turn.call(redis, last))
      say("#{job} ok #{last}")
      sleep 0.4 unless job == :pop
    rescue Redis::BaseError, SystemCallError => e # redis-rb 4.8 does not wrap the latter
      say("#{job} error #{e.class}: #{e.message}")
      sleep 0.4
    end
  end
end.each(&:join)
