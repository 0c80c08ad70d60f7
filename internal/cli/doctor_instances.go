package cli

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/ops/doctor"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/reply"
)

// askedSettings are the settings of instances that checks look at.
var askedSettings = []string{"requirepass", "masterauth", "masteruser", "min-replicas-to-write", "replica-read-only", "replica-serve-stale-data",
	"save", "appendonly", "busy-reply-threshold", "lua-time-limit", "repl-backlog-size", "min-replicas-max-lag", "aclfile",
	"appendfsync", "no-appendfsync-on-rewrite", "repl-diskless-load"}

// secretSettings are shown to no check: it gets digests, which tell equal ones.
var secretSettings = []string{"requirepass", "masterauth"}

// place is an instance and the name under which Sentinels know it.
type place struct{ address, master string }

// places are all instances that Sentinels name, by address.
func places(s *survey.Survey) (all []place) {
	seen := map[place]bool{}
	for i := range s.Sentinels {
		for j := range s.Sentinels[i].Masters {
			m := &s.Sentinels[i].Masters[j]
			for _, f := range append([]survey.Fields{m.Fields}, m.Replicas...) {
				if p := (place{f.Address(), m.Name}); !seen[p] && f["port"] != "0" {
					seen[p] = true
					all = append(all, p)
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b place) int { return strings.Compare(a.master+" "+a.address, b.master+" "+b.address) })
	return all
}

// master is what the file says of a master, nil if nothing. Of a shard it is what it says of
// its cluster.
func (e *examiner) master(name string) *conf.Master {
	if e.file == nil {
		return nil
	}
	for _, m := range e.file.State.Masters {
		if m.Name == name {
			return m
		}
	}
	of, _, isShard := strings.Cut(name, "/")
	for _, c := range e.file.State.Clusters {
		if isShard && c.Name == of {
			return &conf.Master{Name: name, Options: c.Options}
		}
	}
	return nil
}

// logins are who asks the instances of a master, and whom Sentinel logs in as there: nil if
// the file does not have that master.
func (e *examiner) logins(name string) (ours login, sentinels *login) {
	if m := e.master(name); m != nil {
		if cluster, _, _ := strings.Cut(name, "/"); !slices.Contains(e.file.State.Masters, m) {
			name = cluster
		}
		sentinels = &login{}
		if l := e.file.State.ServerLogin(name, &m.Options); l.Password.Reveal() != "" {
			sentinels = &login{l.User, l.Password.Reveal()}
		}
		ours = *sentinels
	}
	if e.login != nil {
		ours = *e.login
	}
	return ours, sentinels
}

// instance asks one instance.
func (e *examiner) instance(ctx context.Context, p place) doctor.Instance {
	as, _ := e.logins(p.master)
	a := e.as(as.user, as.password)
	defer func() { a.Close() }()
	i := doctor.Instance{Address: p.address, Master: p.master, Rate: -1}
	commands := [][]string{{"INFO"}}
	for _, name := range slices.Concat(askedSettings, doctor.FailoverSettings) {
		commands = append(commands, []string{"CONFIG", "GET", name})
	}
	answers := a.AskAll(ctx, p.address, commands)
	if needsNone(answers[0].Err) {
		a.Close()
		a = e.as("", "")
		answers = a.AskAll(ctx, p.address, commands)
	}
	if err := answers[0].Err; err != nil {
		i.Refusal, i.Code, i.Mismatch = survey.Reason(err), survey.Code(err), tlsdiag.Of(err).String()
		i.NeedsPassword = i.Code != ""
		return i
	}
	i.Info = reply.InfoFields(answers[0].Text())
	for _, answer := range answers[1:] {
		if answer.Err != nil {
			i.Config = nil
			break
		}
		if i.Config == nil {
			i.Config = doctor.Fields{}
		}
		for name, value := range survey.FieldsOf(answer.Value) { // in any order: into a map
			if slices.Contains(secretSettings, name) {
				value = e.digest(value)
			}
			i.Config[name] = value
		}
	}
	i.Resources = health.ReadResources(answers[0].Text())
	for _, match := range moduleLine.FindAllStringSubmatch(answers[0].Text(), -1) {
		i.Modules = append(i.Modules, match[1])
	}
	i.Commands = reply.InfoFields(a.AskAll(ctx, p.address, [][]string{{"INFO", "commandstats"}})[0].Text())
	users, err := a.Ask(ctx, p.address, "ACL", "LIST")
	i.Users, i.Accounts, i.UsersDenied = doctor.ReadServerUsers(survey.TextsOf(users)), doctor.ReadAccounts(survey.TextsOf(users), e.digest), err != nil
	closed := as.password != "" && slices.Contains([]string{"NOAUTH", "NOPERM"}, survey.Code(anonymous(ctx, a, p.address)))
	i.NeedsPassword = closed || e.access.InstanceUser != ""
	if i.Config != nil && i.Config["requirepass"] == "" && closed {
		i.Config["requirepass"] = doctor.HiddenPassword
	}
	began := time.Now()
	if list, _ := a.AskAll(ctx, p.address, [][]string{{"TIME"}})[0].Value.([]any); len(list) == 2 {
		seconds, _ := list[0].(string)
		micros, _ := list[1].(string)
		s, errS := strconv.ParseInt(seconds, 10, 64)
		us, errUS := strconv.ParseInt(micros, 10, 64)
		if errS == nil && errUS == nil {
			half := time.Since(began) / 2
			i.Clock = doctor.Clock{Known: true, Ahead: time.Unix(s, us*1000).Sub(began.Add(half)), Error: half}
		}
	}
	return i
}

var moduleLine = regexp.MustCompile(`(?m)^module:name=([^,]+)`)

// anonymous is the error of a PING without a password.
func anonymous(ctx context.Context, like *survey.Asker, address string) error {
	a := like.As("", "")
	defer a.Close()
	_, err := a.Ask(ctx, address, "PING")
	return err
}

// needsNone tells whether a password is refused since none is wanted: Sentinel goes on then.
func needsNone(err error) bool {
	return err != nil && strings.Contains(err.Error(), "without any password configured")
}

// digest tells equal passwords in one run; "" stays "".
func (e *examiner) digest(password string) string {
	if password == "" {
		return ""
	}
	h := hmac.New(sha256.New, e.salt)
	h.Write([]byte(password))
	return "#" + hex.EncodeToString(h.Sum(nil)[:8])
}

// rehearse finds out what the user of Sentinel may do at an instance, if the file says who
// that is.
//
// Rule: O-72.
func (e *examiner) rehearse(ctx context.Context, i *doctor.Instance) {
	_, as := e.logins(i.Master)
	if as == nil || i.Refusal != "" && i.Code == "" {
		return
	}
	i.User = cmp.Or(as.user, "default")
	rights, commands := e.sent(i)
	for _, r := range rights {
		if !slices.Contains(i.Needs, r.Rule) {
			i.Needs = append(i.Needs, r.Rule)
		}
	}
	i.Needs = append(i.Needs, "+multi", "+exec")
	a := e.as(as.user, as.password)
	defer func() { a.Close() }()
	answers, err := a.Rehearse(ctx, i.Address, commands)
	if needsNone(err) {
		i.User, a = "default", e.as("", "")
		answers, err = a.Rehearse(ctx, i.Address, commands)
	}
	switch code := survey.Code(err); {
	case code == "NOAUTH" || code == "WRONGPASS":
		i.Barred = survey.Reason(err)
		return
	case code != "":
		i.Rights = []doctor.Right{{Command: "MULTI", Known: "MULTI", Rule: "+multi", Answer: survey.Reason(err)}}
		return
	case err != nil:
		return
	}
	i.Untested = unanswered(answers)
	if i.Untested != "" {
		return
	}
	for k, answer := range answers {
		rights[k].Answer = answer.Text()
		if answer.Err != nil {
			rights[k].Answer = survey.Reason(answer.Err)
		}
		if strings.Contains(rights[k].Answer, "channel") {
			rights[k].Rule = doctor.HelloRule
		}
	}
	// EXEC cannot be queued, but an empty transaction changes nothing.
	if !i.IsNode() {
		if err := a.AskAll(ctx, i.Address, [][]string{{"MULTI"}, {"EXEC"}})[1].Err; err != nil && strings.Contains(err.Error(), "NOPERM") {
			rights = append(rights, doctor.Right{Command: "EXEC", Known: "EXEC", Rule: "+exec", Answer: "NOPERM: " + survey.Reason(err)})
		}
	}
	i.Rights = rights
}

// unanswered explains a test of permissions in which a command got no reply, or returns "".
func unanswered(answers []survey.Answer) string {
	for _, answer := range answers {
		if answer.Err != nil && survey.Code(answer.Err) == "" {
			return "it did not reply to the test of permissions; its writes may be paused by CLIENT PAUSE"
		}
	}
	return ""
}

// sent are the commands that a Sentinel sends to an instance, with the rule of ACL SETUSER
// that lets each in, by the names of `sentinel rename-command`.
//
// Rule: O-72.
func (e *examiner) sent(i *doctor.Instance) (rights []doctor.Right, commands [][]string) {
	host, port, _ := net.SplitHostPort(i.Address)
	master := e.master(i.Master)
	for _, c := range needed(i, host+" "+port, master.ClusterRepair) {
		words := strings.Fields(c.command)
		r := doctor.Right{Rule: c.rule, Known: words[0]}
		for _, renamed := range master.Renames {
			if strings.EqualFold(renamed.Old, words[0]) {
				words[0] = renamed.New
			}
		}
		r.Command = strings.Join(words, " ")
		rights, commands = append(rights, r), append(commands, words)
	}
	return rights, commands
}

// need is a command that Sentinel sends, with the rule of ACL SETUSER that lets it in.
type need struct{ rule, command string }

// needed are those that Sentinel sends to an instance at an address: a node of a Redis
// Cluster is told no roles.
//
// Rule: O-72, CL-21, CL-86.
func needed(i *doctor.Instance, at string, repairs bool) []need {
	all := []need{
		{"+client|setname", "CLIENT SETNAME sentinel"}, {"+ping", "PING"}, {"+info", "INFO"},
		{"+publish", "PUBLISH __sentinel__:hello -"}, {"+subscribe", "SUBSCRIBE __sentinel__:hello"},
	}
	switch {
	case !i.IsNode():
		return append([]need{
			{"+slaveof", "SLAVEOF NO ONE"}, {"+slaveof", "SLAVEOF " + at}, {"+config|rewrite", "CONFIG REWRITE"},
			{"+client|kill", "CLIENT KILL TYPE normal"}, {"+client|kill", "CLIENT KILL TYPE pubsub"}, {"+script|kill", "SCRIPT KILL"},
		}, all...)
	case !strings.Contains(i.Master, "/"):
		return all // it is monitored as a master, and followed only
	}
	all = append(all, need{"+config|get", "CONFIG GET cluster-*"}, need{"+cluster|info", "CLUSTER INFO"}, need{"+cluster|nodes", "CLUSTER NODES"},
		need{"+cluster|myid", "CLUSTER MYID"}, need{"+cluster|failover", "CLUSTER FAILOVER"}, need{"+cluster|bumpepoch", "CLUSTER BUMPEPOCH"})
	if repairs {
		all = append(all, need{"+cluster|meet", "CLUSTER MEET " + at}, need{"+cluster|replicate", "CLUSTER REPLICATE -"}, need{"+cluster|forget", "CLUSTER FORGET -"})
	}
	return all
}
