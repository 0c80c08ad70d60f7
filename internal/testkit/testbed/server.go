package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Product is a server implementation.
type Product string

// The products that tests run against.
const (
	ProductRedis  Product = "redis"
	ProductValkey Product = "valkey"
)

// Release identifies a server. The zero value means that there is no server.
type Release struct {
	Product      Product
	Major, Minor int
}

// String returns a name such as redis-6.2 or valkey-9.1.
func (r Release) String() string { return fmt.Sprintf("%s-%d.%d", r.Product, r.Major, r.Minor) }

// Is reports whether name selects this release: valkey, valkey-9 and
// valkey-9.1 all select Valkey 9.1.
func (r Release) Is(name string) bool {
	return name == string(r.Product) || name == fmt.Sprintf("%s-%d", r.Product, r.Major) || name == r.String()
}

// Before reports whether this is a Redis release older than major.minor.
// Valkey forked from Redis 7.2 and counts as that version.
func (r Release) Before(major, minor int) bool {
	if r.Product == ProductValkey {
		r = Release{ProductRedis, 7, 2}
	}
	return r.Product == ProductRedis && (r.Major < major || r.Major == major && r.Minor < minor)
}

// AtLeast reports whether this is a product's release major.minor or a later one.
func (r Release) AtLeast(product Product, major, minor int) bool {
	return r.Product == product && (r.Major > major || r.Major == major && r.Minor >= minor)
}

var versionLine = regexp.MustCompile(`^(Redis|Valkey) server v=(\d{1,4})\.(\d{1,4})\.`)

// releaseOf runs a server program to find out its release.
func releaseOf(program string) (Release, error) {
	out, err := exec.Command(program, "--version").Output()
	if err != nil {
		return Release{}, fmt.Errorf("%s --version: %w", program, err)
	}
	m := versionLine.FindStringSubmatch(string(out))
	if m == nil {
		return Release{}, fmt.Errorf("%s --version printed %q, which is neither Redis nor Valkey", program, strings.TrimSpace(string(out)))
	}
	major, _ := strconv.Atoi(m[2])
	minor, _ := strconv.Atoi(m[3])
	return Release{Product(strings.ToLower(m[1])), major, minor}, nil
}

// FindAtLeast returns a server in GOSENTINEL_TEST_SERVERS with a release or a later one, and whether there is one.
func FindAtLeast(product Product, major, minor int) (Programs, bool) {
	for _, dir := range filepath.SplitList(os.Getenv("GOSENTINEL_TEST_SERVERS")) {
		p, err := FindIn(dir, "")
		if err == nil && p.Release.AtLeast(product, major, minor) {
			return p, true
		}
	}
	return Programs{}, false
}

// FindIn is Find for the Redis or Valkey installation whose programs are in
// dir. The server and its Sentinel are required; the CLI is optional.
func FindIn(dir, ours string) (Programs, error) {
	if !filepath.IsAbs(dir) {
		// go test runs each package in its own folder.
		return Programs{}, errors.New("the path must be absolute")
	}
	find := func(role string) string {
		for _, product := range []Product{ProductValkey, ProductRedis} {
			if path, err := exec.LookPath(filepath.Join(dir, string(product)+"-"+role)); err == nil {
				return path
			}
		}
		return ""
	}
	p := Programs{Redis: find("server"), Original: find("sentinel"), CLI: find("cli"), Ours: absolute(ours)}
	switch {
	case p.Redis == "":
		return Programs{}, errors.New("the folder has no executable redis-server or valkey-server")
	case p.Original == "":
		return Programs{}, errors.New("the folder has no executable redis-sentinel or valkey-sentinel")
	case isOurs(p.Original):
		return Programs{}, fmt.Errorf("%s is gosentinel, not the server's own Sentinel", p.Original)
	}
	var err error
	p.Release, err = releaseOf(p.Redis)
	return p, err
}
