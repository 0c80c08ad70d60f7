// The address that the test has given this program; see endpoint in ../endpoint_test.go.
const sentinels = process.env.SENTINELS.split(",").filter(Boolean).map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});

module.exports = { url: process.env.URL, sentinels, name: "mymaster", db: Number(process.env.DB) };
