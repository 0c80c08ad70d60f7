package serverd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// maxConfigFiles ends a cycle of includes. It is far more than a conf.d directory holds.
const maxConfigFiles = 256

// maxConfigBytes has room for over 10,000 users. The supervisor shares a memory limit with its server,
// and a reload needs many times the size of the text.
const maxConfigBytes = 2 << 20

// maxConfigLines bounds the memory for very short lines, each of which costs far more than its text.
const maxConfigLines = 100_000

// readServerConfig parses PROGRAM [FILE] [--DIRECTIVE VALUE...].
//
// Rule: M-10.
func readServerConfig(argv []string) (*serverConfig, error) {
	c := &serverConfig{program: argv[0], values: map[string][]string{}, fileSizes: map[string]int{}}
	args := argv[1:]
	if len(args) > 0 && !strings.HasPrefix(args[0], "--") {
		err := c.readFile(args[0])
		if err != nil {
			return nil, fmt.Errorf("cannot read the server's configuration: %w", err)
		}
		args = args[1:]
	}
	err := c.readOptions(splitOptions(args))
	if err != nil {
		return nil, err
	}
	return c, c.check()
}

// option is one directive on the server's command line.
type option struct {
	name   string
	values []string
	args   []string // as typed
}

func splitOptions(args []string) []option {
	options := []option{{}} // the first has no name, and takes any arguments before the first directive
	for _, arg := range args {
		values := []string{arg}
		if strings.HasPrefix(arg, "--") {
			words := strings.Fields(arg)
			options = append(options, option{name: strings.ToLower(words[0][2:])})
			values = words[1:]
		}
		last := &options[len(options)-1]
		last.values = append(last.values, values...)
		last.args = append(last.args, arg)
	}
	return options
}

func (c *serverConfig) readOptions(options []option) error {
	// The supervisor adds rules to users, so options that can define one become lines of the file.
	// The options before them do too, which keeps their order.
	lastMoved := -1
	for k, o := range options {
		if slices.Contains([]string{"requirepass", "masterauth", "primaryauth"}, o.name) {
			return fmt.Errorf("--%s would show the password to other users; put --requirepass-file or --masterauth-file before the --", o.name)
		}
		if o.name == "user" || o.name == "include" {
			lastMoved = k
		}
	}
	for _, o := range options[:lastMoved+1] {
		err := c.addLine(joinWords(append([]string{o.name}, o.values...)))
		if err != nil {
			return fmt.Errorf("cannot read the server's configuration: %w", err)
		}
	}
	for _, o := range options[lastMoved+1:] {
		c.options = append(c.options, o.args...)
		c.set(o.name, o.values)
	}
	return nil
}

func (c *serverConfig) readFile(path string) error {
	c.filesRead++
	if c.filesRead > maxConfigFiles {
		return fmt.Errorf("%s: more than %d files are included; check for a file that includes itself", path, maxConfigFiles)
	}
	text, err := readlimit.File(path, maxConfigBytes)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	c.hasPipe = c.hasPipe || (err == nil && !info.Mode().IsRegular())
	c.fileSizes[path] = len(syntax.Decode(text))
	c.bytesRead += len(text)
	if c.bytesRead > maxConfigBytes {
		return fmt.Errorf("%s: the configuration and its included files exceed the limit of %d MiB", path, maxConfigBytes>>20)
	}
	err = syntax.CheckEncoding(text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, line := range syntax.Lines(string(text)) {
		if len(c.lines) >= maxConfigLines {
			return fmt.Errorf("%s: the configuration and its included files exceed the limit of %d lines", path, maxConfigLines)
		}
		err = c.addLine(line)
		if err != nil {
			return err
		}
	}
	return nil
}

// addLine appends a line or, for an include, the lines of the files that it names.
func (c *serverConfig) addLine(line string) error {
	words, _ := syntax.Words(line) // the server reports syntax errors
	if len(words) == 2 && strings.EqualFold(words[0], "include") {
		return c.include(words[1])
	}
	c.lines = append(c.lines, line)
	if len(words) > 0 {
		c.set(strings.ToLower(words[0]), words[1:])
	}
	return nil
}

func (c *serverConfig) include(pattern string) error {
	if !strings.ContainsAny(pattern, "*?[") {
		return c.readFile(c.resolve(pattern))
	}
	paths, err := filepath.Glob(c.resolve(pattern))
	if err != nil {
		return fmt.Errorf("include %s: %w", pattern, err)
	}
	for _, path := range paths {
		// As in a shell, a wildcard does not match a leading dot, so an editor's swap file is not included.
		if isHidden(path) && !isHidden(pattern) {
			continue
		}
		err = c.readFile(path)
		if err != nil {
			return err
		}
	}
	return nil
}

func isHidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

func (c *serverConfig) set(name string, values []string) {
	// The server changes its working directory as soon as it reads dir.
	if name == "dir" && len(values) == 1 {
		values = []string{c.resolve(values[0])}
	}
	if name == "slave-priority" {
		name = "replica-priority"
	}
	c.values[name] = values
	if name == "loadmodule" {
		c.modules = append(c.modules, filepath.Base(c.value(name)))
	}
	if name == "rename-command" && strings.EqualFold(c.value(name), "config") {
		c.renamesConfig = true
	}
}

// resolve returns the file that the server opens for path, given the directives that were read so far.
func (c *serverConfig) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.value("dir"), path)
}
