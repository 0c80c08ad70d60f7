package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

// The files that -out updates.
const (
	dataName = "benchmarks.csv"
	pageName = "benchmarks.md"
)

// pageTable is a table of the page. It stands between the comments <!-- name --> and <!-- end -->;
// the text around it is written manually.
type pageTable struct {
	name  string
	peers []pagePeer
	ours  string // a variant
	rows  []pageRow
}

// pagePeer is a column that gosentinel is compared with.
type pagePeer struct{ heading, variant string }

type pageRow struct{ label, id string }

var pageTables = []pageTable{
	{"failover", []pagePeer{{"Valkey Sentinel", variantPeer}}, variantOurs, []pageRow{
		{"Master crashes: a replica accepts writes", "failover.3.kill.writable"},
		{"Master crashes: all Sentinels report the new master", "failover.3.kill.named"},
		{"Master hangs: a replica accepts writes", "failover.3.stop.writable"},
		{"`SENTINEL FAILOVER`: a replica accepts writes", "failover.3.manual.writable"},
		{"Master crashes, five Sentinels", "failover.5.kill.writable"},
		{"Master crashes, overloaded host", "busy.writable"},
		{"50 of 300 masters crash: last promotion", "crowd.last"},
	}},
	{"cost", []pagePeer{{"Valkey Sentinel", variantPeer}}, variantOurs, []pageRow{
		{"100 masters: idle CPU", "defaults.100.cpu"},
		{"100 masters: idle CPU with a down-after of 5 s", "fleet.100.cpu"},
		{"100 masters: memory", "defaults.100.rss"},
		{"100 masters: private memory", "defaults.100.private"},
		{"1000 masters: idle CPU", "defaults.1000.cpu"},
		{"1000 masters: idle CPU with a down-after of 5 s", "fleet.1000.cpu"},
		{"1000 masters: memory", "defaults.1000.rss"},
		{"1000 masters: private memory", "defaults.1000.private"},
		{"1000 masters: discovery", "fleet.1000.discover"},
		{"1000 masters: startup to first PONG", "start.pong"},
		{"`GET-MASTER-ADDR-BY-NAME`: rate", "query.addr"},
		{"`GET-MASTER-ADDR-BY-NAME`: CPU per query", "query.addr.cpu"},
		{"`SENTINEL MASTERS` in pipelines of 16: CPU per query", "query.masters16.cpu"},
	}},
	{"proxy", []pagePeer{{"HAProxy", viaHAProxy.String()}, {"twemproxy", viaTwemproxy.String()}}, viaOurs.String(), []pageRow{
		{"GET, 50 clients: rate", "address.get"},
		{"GET, 50 clients: CPU per request", "address.get.cpu"},
		{"SET, 50 clients: rate", "address.set"},
		{"SET, 50 clients: CPU per request", "address.set.cpu"},
		{"GET in pipelines of 16: rate", "address.get16"},
		{"GET in pipelines of 16: CPU per request", "address.get16.cpu"},
		{"SET in pipelines of 16: rate", "address.set16"},
		{"SET in pipelines of 16: CPU per request", "address.set16.cpu"},
		{"GET, one client: median latency", "address.get1"},
		{"SET, one client: median latency", "address.set1"},
		{"Memory per idle client", "address.idle.memory"},
	}},
	{"proxy faults", []pagePeer{{"HAProxy", viaChart.String()}}, viaOurs.String(), []pageRow{
		{"Master crashes: longest gap between writes", "address.kill.gap"},
		{"`SENTINEL FAILOVER`: longest gap between writes", "address.manual.gap"},
		{"`SENTINEL FAILOVER`: errors", "address.manual.errors"},
		{"`SENTINEL FAILOVER`: lost writes", "address.manual.lost"},
	}},
	{"sync", []pagePeer{{"Mode off", viaAsync.String()}}, viaOurs.String(), []pageRow{
		{"SET, 50 clients: rate", "sync.set"},
		{"GET, 50 clients: rate", "sync.get"},
		{"SET in pipelines of 16: rate", "sync.set16"},
		{"GET in pipelines of 16: rate", "sync.get16"},
		{"SET, one client: median latency", "sync.set1"},
		{"GET, one client: median latency", "sync.get1"},
		{"Master crashes: first acknowledged write, beyond down-after", syncFailoverID},
	}},
	{"sync wait", []pagePeer{{"Direct with WAIT", directWait.String()}}, viaOurs.String(), []pageRow{
		{"SET, 50 clients: rate", "sync.set"},
		{"SET in pipelines of 16, `WAIT` after each write: rate", "sync.set16"},
		{"SET in pipelines of 16, one `WAIT` per pipeline: rate", syncBatchID},
		{"SET, one client: median latency", "sync.set1"},
	}},
	{"cluster rescue", []pagePeer{{"Cluster alone", alone.String()}}, rescue.String(), []pageRow{
		{"One of three masters crashes", "one of three masters is killed/15000/writable"},
		{"Two of three masters crash", "two of three masters are killed/15000/writable"},
	}},
	{"cluster crash", []pagePeer{{"Cluster alone", alone.String()}}, crash.String(), []pageRow{
		{"One of three masters crashes", "one of three masters is killed/15000/writable"},
		{"Two of three masters crash", "two of three masters are killed/15000/writable"},
	}},
}

func (t pageTable) markdown(all []result) (string, error) {
	if !slices.ContainsFunc(all, func(r result) bool { return r.id == t.rows[0].id }) {
		return "Not measured.\n", nil // a new subject must not keep the others from being published
	}
	var headings, ratioHeadings string
	for _, p := range t.peers {
		headings += " " + p.heading + " |"
		ratioHeadings += " Ratio to " + p.heading + " |"
	}
	if len(t.peers) == 1 {
		ratioHeadings = " Ratio |"
	}
	text := "| Measure |" + headings + " gosentinel |" + ratioHeadings + "\n|---|" + strings.Repeat("--:|", 2*len(t.peers)+1) + "\n"
	for _, row := range t.rows {
		ours, hasOurs := find(all, row.id, t.ours)
		var values, ratios string
		for _, p := range t.peers {
			peer, hasPeer := find(all, row.id, p.variant)
			if !hasPeer || !hasOurs {
				return "", fmt.Errorf("%s lacks %q for %s or %s", dataName, row.id, p.variant, t.ours)
			}
			values += " " + peer.withRange() + " |"
			ratios += " " + ratio(ours, peer) + " |"
		}
		text += "| " + ours.unit.after(row.label) + " |" + values + " " + ours.withRange() + " |" + ratios + "\n"
	}
	return text, nil
}

// fillPage returns page with each table regenerated from the results.
func fillPage(page string, all []result) (string, error) {
	const end = "<!-- end -->"
	for _, t := range pageTables {
		begin := "<!-- " + t.name + " -->\n"
		before, rest, _ := strings.Cut(page, begin)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return "", fmt.Errorf("%s lacks the comments around the table %q", pageName, t.name)
		}
		table, err := t.markdown(all)
		if err != nil {
			return "", err
		}
		page = before + begin + "\n" + table + "\n" + end + after
	}
	return page, nil
}

// isOffPage reports whether no table of the page shows a result.
func isOffPage(r result) bool {
	return !slices.ContainsFunc(pageTables, func(t pageTable) bool {
		hasColumn := r.variant == t.ours || slices.ContainsFunc(t.peers, func(p pagePeer) bool { return p.variant == r.variant })
		return hasColumn && slices.ContainsFunc(t.rows, func(row pageRow) bool { return row.id == r.id })
	})
}

// publish merges the fresh results that the page shows into the data file in dir, and regenerates the page's tables.
func publish(dir string, fresh []result) error {
	dataPath, pagePath := filepath.Join(dir, dataName), filepath.Join(dir, pageName)
	var stored []result
	data, err := os.ReadFile(dataPath)
	if err == nil {
		stored, err = readResults(bytes.NewReader(data))
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s: %w", dataPath, err)
	}
	var out bytes.Buffer
	if err := writeResults(&out, slices.DeleteFunc(merge(stored, fresh), isOffPage)); err != nil {
		return err
	}
	if err := os.WriteFile(dataPath, out.Bytes(), 0o644); err != nil {
		return err
	}
	// The page shows the rounded values of the file, so that the two always agree.
	all, err := readResults(&out)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(pagePath)
	if err != nil {
		return err
	}
	page, err := fillPage(string(old), all)
	if err != nil {
		return err
	}
	return os.WriteFile(pagePath, []byte(page), 0o644)
}

// printResults writes a table for a terminal. Each other variant shows how much better gosentinel is.
func printResults(to io.Writer, all []result) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	subject := ""
	for _, r := range all {
		if r.subject != subject {
			subject = r.subject
			fmt.Fprintf(w, "\n%s\tvariant\tsamples\tmedian\tp95\tgosentinel's ratio\n", subject)
		}
		name, p95, better := r.measure, "", ""
		if r.subject == clusterName {
			name = r.id
		}
		if r.samples > 0 {
			p95 = r.unit.format(r.p95)
		}
		if ours, ok := find(all, r.id, variantOurs); ok && r.variant != variantOurs {
			better = ratio(ours, r)
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n", r.unit.after(name), r.variant, r.samples, r.value(), p95, better)
	}
	return w.Flush()
}
