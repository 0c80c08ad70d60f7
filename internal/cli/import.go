package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/syntax"
)

// importCommand is `gosentinel import`.
type importCommand struct {
	transferCommand
	source                              transfer.Source
	finish, abort                       bool
	sourceUser, sourcePassFile          string
	caFile, certFile, keyFile, hostName string
}

func (w *world) importData() *cobra.Command {
	var o importCommand
	c := &cobra.Command{
		Use:   "import MASTER URL",
		Short: "Copy a live server's data into a group",
		Long: "Makes the group follow a Redis or Valkey master, and returns when it has caught\n" +
			"up. Within 24 hours, repeat the command with --finish to stop writes on the\n" +
			"source and open the group, or with --abort. For a rediss:// source, run it on\n" +
			"the host of one of the group's servers.",
		Example: "  gosentinel import mymaster redis://old:6379\n" +
			"  gosentinel import mymaster redis://old:6379 --finish",
		Args: cobra.MatchAll(arguments(0, "MASTER", "URL"), o.readSource),
	}
	f := c.Flags()
	f.BoolVar(&o.finish, "finish", false, "stop writes on the source, wait for the last one and open the group")
	f.BoolVar(&o.abort, "abort", false, "stop following the source and open the group with the data that it has")
	f.BoolVar(&o.source.Replace, "replace", false, "discard the keys that the group has")
	f.BoolVar(&o.source.LeaveWritable, "leave-source-writable", false, "do not use CONFIG on the source; you stop its applications before --finish")
	o.registerConfirmation(c)
	f.StringVar(&o.sourceUser, "source-user", "", "log in to the source as this `user`")
	f.StringVar(&o.sourcePassFile, "source-pass-file", "", "read the source's password from the first line of this `file`")
	f.StringVar(&o.caFile, "source-cacert", "", "verify the source with the CA certificates in this `file` instead of the system's")
	f.StringVar(&o.certFile, "source-cert", "", "client certificate `file` for the source")
	f.StringVar(&o.keyFile, "source-key", "", "private key `file` of that certificate")
	f.StringVar(&o.hostName, "source-sni", "", "expect this `name` in the source's certificate")
	o.noCluster = "which this command does not support; restore a backup of the source instead"
	return o.command(w, c, o.run)
}

func (o *importCommand) readSource(c *cobra.Command, args []string) error {
	if o.finish && o.abort {
		return errors.New("--finish cannot be combined with --abort")
	}
	address, err := syntax.ParseAddress(args[1], 6379)
	if err != nil {
		return fmt.Errorf("the source: %w", err)
	}
	o.source.Address = address.String()
	o.source.Login = survey.Options{User: cmp.Or(o.sourceUser, address.User), Password: address.Password}
	if o.sourcePassFile != "" {
		o.source.Login.Password, err = readPasswordFile(c, "--source-pass-file", o.sourcePassFile)
	}
	switch {
	case err != nil:
		return err
	case address.TLS:
		return o.readSourceTLS()
	case o.caFile+o.certFile+o.keyFile+o.hostName != "":
		return errors.New("the TLS options of the source need a rediss:// URL")
	}
	return nil
}

func (o *importCommand) readSourceTLS() error {
	config := &tls.Config{ServerName: o.hostName}
	o.source.Login.TLS = config
	if o.caFile != "" {
		text, err := os.ReadFile(o.caFile)
		config.RootCAs = x509.NewCertPool()
		found := config.RootCAs.AppendCertsFromPEM(syntax.Decode(text))
		if !found {
			return fmt.Errorf("--source-cacert: %w", cmp.Or(err, errors.New("no certificate in "+o.caFile)))
		}
	}
	if o.certFile+o.keyFile != "" {
		chain, chainErr := os.ReadFile(o.certFile)
		key, keyErr := os.ReadFile(cmp.Or(o.keyFile, o.certFile))
		pair, pairErr := tls.X509KeyPair(syntax.Decode(chain), syntax.Decode(key))
		err := cmp.Or(chainErr, keyErr, pairErr)
		if err != nil {
			return fmt.Errorf("--source-cert: %w", err)
		}
		config.Certificates, o.source.ClientCertificate = []tls.Certificate{pair}, &pair
	}
	return nil
}

func (o *importCommand) run(ctx context.Context, g *transfer.Group, _ []string) (any, []string, error) {
	step := (*transfer.Importer).Start
	switch {
	case o.finish:
		step = (*transfer.Importer).Finish
	case o.abort:
		step = (*transfer.Importer).Abort
	}
	r, err := g.Import(ctx, o.source, step)
	keys := plural.Count(int(r.Keys), "key")
	if r.State == transfer.Following {
		return r, []string{fmt.Sprintf("%s follows %s with %s, %s behind.", r.Master, r.Source, keys, plural.Count(int(r.LagBytes), "byte")),
			"Within 24 hours, repeat the command with --finish or --abort."}, err
	}
	writes := "accepts"
	if r.IsGroupFenced {
		writes = "refuses"
	}
	text := []string{fmt.Sprintf("The import is %s. %s has %s and %s writes.", r.State, r.Master, keys, writes)}
	switch {
	case r.IsFenceKept:
		text = append(text, "The group of "+r.Source+" refuses writes, also after restarts. To roll back, run on its master: "+strings.Join(r.Undo, "; "))
	case len(r.Fenced) > 0:
		text = append(text, "Writes are refused until a restart on "+strings.Join(r.Fenced, ", ")+". To undo that, run there: "+strings.Join(r.Undo, "; "))
	}
	return r, text, err
}
