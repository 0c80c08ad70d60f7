package daemon

import (
	"context"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/sentinel"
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

func (p *reportPeers) History(ctx context.Context, address, master string, limit int) ([]sentinel.Report, error) {
	asker, err := p.asker(ctx)
	if err != nil {
		return nil, err
	}
	return asker.History(ctx, address, master, limit)
}

func (p *reportPeers) Report(ctx context.Context, address, id string) (*sentinel.Report, error) {
	asker, err := p.asker(ctx)
	if err != nil {
		return nil, err
	}
	return asker.Report(ctx, address, id)
}

func (p *reportPeers) asker(ctx context.Context) (*survey.Asker, error) {
	var login conf.Login
	if err := p.looks.Look(ctx, func(c *sentinel.Core) { login = c.PeerLogin() }); err != nil {
		return nil, err
	}
	return p.askers.as(login), nil
}
