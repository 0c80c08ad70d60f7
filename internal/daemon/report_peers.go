package daemon

import (
	"context"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

// reportPeers queries the other Sentinels for their reports, with the peers' login.
//
// Rule: O-37a.
type reportPeers struct {
	looks  *lookout
	askers peerAsker
}

func (p *reportPeers) Addresses(ctx context.Context, master string) (map[string]string, error) {
	var addresses map[string]string
	if err := p.looks.Look(ctx, func(c *sentinel.Core) { addresses = c.ReportingPeers(master) }); err != nil {
		return nil, err
	}
	return addresses, nil
}

func (p *reportPeers) History(ctx context.Context, address, master string, limit int) ([]status.Report, error) {
	asker, err := p.asker(ctx)
	if err != nil {
		return nil, err
	}
	return retryOnce(func() ([]status.Report, error) { return asker.History(ctx, address, master, limit) })
}

func (p *reportPeers) Report(ctx context.Context, address, id string) (*status.Report, error) {
	asker, err := p.asker(ctx)
	if err != nil {
		return nil, err
	}
	return retryOnce(func() (*status.Report, error) { return asker.Report(ctx, address, id) })
}

// retryOnce repeats a query that had no reply. After a peer's host has rebooted, only a query
// shows that the idle connection to it is gone.
func retryOnce[T any](query func() (T, error)) (T, error) {
	reply, err := query()
	if err == nil || survey.Code(err) != "" {
		return reply, err
	}
	return query()
}

func (p *reportPeers) asker(ctx context.Context) (*survey.Asker, error) {
	var login conf.Login
	if err := p.looks.Look(ctx, func(c *sentinel.Core) { login = c.PeerLogin() }); err != nil {
		return nil, err
	}
	return p.askers.as(login), nil
}
