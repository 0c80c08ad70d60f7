# A Sidekiq application. `sidekiq -r` runs it as a worker, and `ruby` as
# a producer. $PREFIX, if set, is the namespace. workload_test.go reads the output.
require "sidekiq"
require "sidekiq/api"
require_relative "../endpoint"

$stdout.sync = true
def say(line) = $stdout.write("#{line.tr("\n", " ")}\n")

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN
Sidekiq.logger.formatter = proc { |_, _, _, text| "error #{text.to_s.tr("\n", " ")}\n" }

options = endpoint
options[:namespace] = ENV["PREFIX"] unless ENV["PREFIX"].to_s.empty?
options[:network_timeout] = ENV["NETWORK_TIMEOUT"].to_i if ENV["NETWORK_TIMEOUT"]
Sidekiq.redis = options

class Finish
  include Sidekiq::Worker

  def perform(stream, n) = say("done #{stream} #{n}")
end

def repeat(stream, interval)
  Thread.new do
    1.step do |n|
      sleep interval while stream == "idle" && File.exist?(ENV["IDLE"])
      say "start #{stream} #{n}"
      begin
        yield n
      rescue => e
        say "error #{stream} #{n}: #{e.message}"
      end
      sleep interval
    end
  end
end

unless Sidekiq.server?
  # A worker's heartbeat registers it. The test has the deadline.
  sleep 0.1 while Sidekiq::ProcessSet.new(false).size < 2
  [
    repeat("job", 0.4) { |n| Finish.perform_async("job", n) },
    repeat("second-queue", 0.4) { |n| Finish.set(queue: "low").perform_async("second-queue", n) },
    repeat("idle", 0.4) { |n| Finish.set(queue: "idle").perform_async("idle", n) },
    repeat("ProcessSet", 0.8) do |n|
      queues = Sidekiq::ProcessSet.new(false).map { |process| process["queues"] }
      raise "the workers' queues are #{queues}" unless queues.sort == [%w[default low], %w[idle]]
      say "done ProcessSet #{n}"
    end
  ].each(&:join)
end
