package dedupsim

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

var (
	e100 = DemoMail{"welcome-e100", "a@example.com", "welcome_v2"}
	e101 = DemoMail{"welcome-e101", "b@example.com", "welcome_v2"}
)

func TestDemo(t *testing.T) {
	r, err := Demo(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	type section struct {
		tick    int64
		answers []string
		log     []DemoMail
	}
	want := []section{
		{0, []string{"sent"}, []DemoMail{e100}},
		{1, []string{"skipped_duplicate"}, []DemoMail{e100}},
		{0, []string{"true", "false"}, []DemoMail{}},
		{6, []string{"done", "true", "none", "skipped_duplicate"}, []DemoMail{e100}},
		{6, []string{"sent"}, []DemoMail{e100, e101}},
	}
	var got []section
	for _, s := range r.Sections {
		var answers []string
		for _, l := range s.Lines {
			answers = append(answers, l.Answer)
		}
		got = append(got, section{s.Tick, answers, s.SendLog})
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(section{})); diff != "" {
		t.Error(diff)
	}
	if r.Parameters.TTL != 5 {
		t.Errorf("ttl %d ticks", r.Parameters.TTL)
	}
}

func newTestMailer(t *testing.T) *mailer {
	t.Helper()
	m, err := newMailer(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *mailer) mustConsume(t *testing.T, mail DemoMail, now dedup.Time) string {
	t.Helper()
	answer, err := m.consume(mail, now)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func (m *mailer) inHot(t *testing.T, mail DemoMail, now dedup.Time) bool {
	t.Helper()
	_, found, err := m.tiers.hot.Cache.Peek(m.ctx, dedup.Key(mail.EmailID), now)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestStrictExpiry(t *testing.T) {
	m := newTestMailer(t)
	m.mustConsume(t, e100, 0)
	if !m.inHot(t, e100, 5) || m.inHot(t, e100, 6) {
		t.Errorf("in the hot tier at 5: %v, at 6: %v", m.inHot(t, e100, 5), m.inHot(t, e100, 6))
	}
}

// A claim checks the hot tier first, then the durable tier, and promotes a durable hit.
func TestClaimOrder(t *testing.T) {
	m := newTestMailer(t)
	m.mustConsume(t, e100, 0)
	readsBefore := m.tiers.durable.stats.Reads
	if readsBefore != 1 {
		t.Errorf("a new message caused %d durable reads, want 1", readsBefore)
	}
	m.mustConsume(t, e100, 1)
	if m.tiers.durable.stats.Reads != readsBefore {
		t.Error("a hot hit caused a durable read")
	}
	if m.mustConsume(t, e100, 6) != "skipped_duplicate" || m.tiers.durable.stats.Reads != readsBefore+1 ||
		!m.inHot(t, e100, 6) {
		t.Errorf("at tick 6: %d durable reads, copied %v", m.tiers.durable.stats.Reads-readsBefore, m.inHot(t, e100, 6))
	}
}

// Completion writes both tiers, and Peek falls back to the durable tier.
func TestCompleteWritesBothTiers(t *testing.T) {
	m := newTestMailer(t)
	m.mustConsume(t, e100, 0)
	for _, tier := range []*probe{m.tiers.hot, m.tiers.durable} {
		record, found, err := tier.Cache.Peek(m.ctx, dedup.Key(e100.EmailID), 0)
		if err != nil || !found || record.Outcome != dedup.Done {
			t.Errorf("%s: %+v, %v, %v", tier.tier, record, found, err)
		}
	}
	for _, row := range []struct {
		mail    DemoMail
		now     dedup.Time
		present bool
	}{{e100, 5, true}, {e100, 6, true}, {e101, 6, false}} {
		if _, found, err := m.tiers.store.Peek(m.ctx, dedup.Key(row.mail.EmailID), row.now); err != nil ||
			found != row.present {
			t.Errorf("status of %s at %d: %v, %v", row.mail.EmailID, row.now, found, err)
		}
	}
}

// Similar IDs, such as prefixes, must not be treated as duplicates.
func TestNewIDs(t *testing.T) {
	m := newTestMailer(t)
	ids := []string{"welcome-e1", "welcome-e10", "welcome-e100", "welcome-e", "Welcome-e1", "welcome-e1 "}
	for _, id := range ids {
		if got := m.mustConsume(t, DemoMail{EmailID: id}, 0); got != "sent" {
			t.Errorf("%q: %s", id, got)
		}
	}
	if len(m.log) != len(ids) {
		t.Errorf("%d sent of %d", len(m.log), len(ids))
	}
}

func TestDemoIsDeterministic(t *testing.T) {
	first, err := Demo(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	second, err := Demo(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(first, second); diff != "" {
		t.Error(diff)
	}
	ticks := []int64{}
	for _, s := range first.Sections {
		ticks = append(ticks, s.Tick)
	}
	if !slices.Equal(ticks, []int64{0, 1, 0, 6, 6}) {
		t.Errorf("ticks %v", ticks)
	}
}
