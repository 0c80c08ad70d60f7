# The address that the test has given this program; see endpoint in ../endpoint_test.go.
def endpoint
  return {url: ENV["URL"]} unless ENV["URL"].empty?

  sentinels = ENV["SENTINELS"].split(",").map { |address| {host: address.split(":")[0], port: Integer(address.split(":")[1])} }
  {url: "redis://mymaster/#{ENV["DB"]}", sentinels: sentinels, role: :master}
end
