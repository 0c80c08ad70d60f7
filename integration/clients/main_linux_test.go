package clients

import (
	"os"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"gosentinel/integration/systemd"
)

func TestMain(m *testing.M) {
	logging.Disable()
	os.Exit(systemd.Main(m))
}
