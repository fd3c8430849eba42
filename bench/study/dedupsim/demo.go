package dedupsim

import (
	"context"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// DemoSchema identifies the JSON format of a [DemoResult].
const DemoSchema = "keyspread/dedup-demo/v1"

// A DemoResult is a call-by-call trace of an e-mail consumer with a two-tier store.
type DemoResult struct {
	Schema     string         `json:"schema"`
	Basis      string         `json:"basis"`
	Parameters DemoParameters `json:"parameters"`
	Sections   []DemoSection  `json:"sections"`
	Warnings   []string       `json:"warnings"`
	Advice     []string       `json:"advice"`
}

// DemoParameters holds the hot tier's TTL in the demo.
type DemoParameters struct {
	TTL int64 `json:"ttlTicks"`
}

// A DemoSection is one step of the demo.
type DemoSection struct {
	Title string     `json:"title"`
	Tick  int64      `json:"tick"`
	Lines []DemoLine `json:"lines"`
	// SendLog lists the e-mails sent so far.
	SendLog []DemoMail `json:"sendLog"`
	Why     string     `json:"why"`
}

// A DemoLine is one call and its result.
type DemoLine struct {
	Call   string `json:"call"`
	Answer string `json:"answer"` // sent, skipped_duplicate, true, false, in progress, done, none
}

// A DemoMail is a request to send an e-mail.
type DemoMail struct {
	EmailID   string `json:"emailId"` // the dedup key
	Recipient string `json:"recipient"`
	Template  string `json:"template"`
}

// demoTTL is the hot tier's TTL in ticks.
const demoTTL = 5

// Demo traces a first delivery, a redelivery, a race, a redelivery after the hot TTL and a new
// message. Its consumer treats any record as a duplicate. [CrashMatrix] shows how that can lose
// messages.
func Demo(ctx context.Context) (*DemoResult, error) {
	r := &DemoResult{
		Schema: DemoSchema, Basis: "simulated", Parameters: DemoParameters{TTL: demoTTL},
		Warnings: []string{
			"This consumer treats an unfinished claim as a duplicate, so a crash before sending can lose the e-mail. See keyspread dedup crash.",
		},
		Advice: []string{"Wait if a key is in progress, and skip it only if it is done."},
	}
	if err := r.run(ctx); err != nil {
		return nil, fmt.Errorf("dedup demo: %w", err)
	}
	return r, nil
}

func (r *DemoResult) run(ctx context.Context) error {
	consumer, err := newMailer(ctx)
	if err != nil {
		return err
	}
	fresh, err := newMailer(ctx)
	if err != nil {
		return err
	}
	e100 := DemoMail{"welcome-e100", "a@example.com", "welcome_v2"}
	e101 := DemoMail{"welcome-e101", "b@example.com", "welcome_v2"}
	const later = demoTTL + 1

	for _, step := range []struct {
		title  string
		tick   int64
		mailer *mailer
		why    string
		calls  []mailCall
	}{
		{"first delivery", 0, consumer, "The ID is new, so the e-mail is sent and recorded in both tiers.",
			[]mailCall{consume(e100)}},
		{"redelivery within the TTL", 1, consumer, "The hot tier has the ID.",
			[]mailCall{consume(e100)}},
		{"two consumers race for one message (separate store)", 0, fresh,
			"The claim is atomic, so exactly one consumer wins.",
			[]mailCall{claim("race-1"), claim("race-1")}},
		{"redelivery after the hot TTL", later, consumer,
			"The durable tier still has the ID, and the record is copied to the hot tier.",
			[]mailCall{hotStatus(e100, demoTTL), expire(e100), hotStatus(e100, later), consume(e100)}},
		{"a new message", later, consumer, "A different ID is not affected by earlier records.",
			[]mailCall{consume(e101)}},
	} {
		section := DemoSection{Title: step.title, Tick: step.tick, Why: step.why, Lines: []DemoLine{}}
		for _, call := range step.calls {
			answer, err := call.run(step.mailer, dedup.Time(step.tick))
			if err != nil {
				return err
			}
			section.Lines = append(section.Lines, DemoLine{Call: call.text, Answer: answer})
		}
		section.SendLog = append([]DemoMail{}, step.mailer.log...)
		r.Sections = append(r.Sections, section)
	}
	return nil
}

type mailer struct {
	ctx   context.Context
	tiers *stack
	log   []DemoMail // e-mails sent
}

func newMailer(ctx context.Context) (*mailer, error) {
	tiers, err := newStack(stackOptions{
		hot: true, hotLifetimes: dedup.Lifetimes{Lease: demoTTL * time.Nanosecond, TTL: demoTTL * time.Nanosecond},
		durable: true, durableLifetimes: dedup.Lifetimes{Lease: demoTTL * time.Nanosecond},
		claims: ClaimsHot, promotion: PromotionRefreshes,
	})
	if err != nil {
		return nil, err
	}
	return &mailer{ctx: ctx, tiers: tiers}, nil
}

// consume sends the e-mail unless its ID has a record.
func (m *mailer) consume(mail DemoMail, now dedup.Time) (string, error) {
	key := dedup.Key(mail.EmailID)
	claim, err := m.tiers.store.Claim(m.ctx, key, now)
	if err != nil {
		return "", err
	}
	if claim.Outcome != dedup.Claimed {
		return "skipped_duplicate", nil
	}
	m.log = append(m.log, mail)
	return "sent", m.tiers.store.Complete(m.ctx, key, claim.Token, nil, now)
}

type mailCall struct {
	text string
	run  func(m *mailer, now dedup.Time) (string, error)
}

func consume(mail DemoMail) mailCall {
	return mailCall{
		fmt.Sprintf("consume(%s, %s, %s)", mail.EmailID, mail.Recipient, mail.Template),
		func(m *mailer, now dedup.Time) (string, error) { return m.consume(mail, now) },
	}
}

func claim(id string) mailCall {
	return mailCall{
		fmt.Sprintf("claim(%s)", id),
		func(m *mailer, now dedup.Time) (string, error) {
			claim, err := m.tiers.store.Claim(m.ctx, dedup.Key(id), now)
			return fmt.Sprint(claim.Outcome == dedup.Claimed), err
		},
	}
}

func hotStatus(mail DemoMail, tick dedup.Time) mailCall {
	return mailCall{
		fmt.Sprintf("hot tier at tick %d: status(%s)", tick, mail.EmailID),
		func(m *mailer, _ dedup.Time) (string, error) {
			record, found, err := m.tiers.hot.Peek(m.ctx, dedup.Key(mail.EmailID), tick)
			if err != nil || !found {
				return "none", err
			}
			return record.Outcome.String(), nil
		},
	}
}

// expire sweeps the hot tier and reports whether it removed a record.
func expire(mail DemoMail) mailCall {
	return mailCall{
		fmt.Sprintf("expire(%s)", mail.EmailID),
		func(m *mailer, now dedup.Time) (string, error) {
			return fmt.Sprint(m.tiers.table.Sweep(now) > 0), nil
		},
	}
}
