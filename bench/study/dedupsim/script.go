package dedupsim

import (
	"context"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// DemoSchema is the schema of a saved [DemoResult].
const DemoSchema = "keyspread/dedup-demo/v1"

// A DemoResult is the e-mail consumer with two tiers on a handful of ticks.
type DemoResult struct {
	Schema     string         `json:"schema"`
	Basis      string         `json:"basis"` // modelled
	Parameters DemoParameters `json:"parameters"`
	Sections   []DemoSection  `json:"sections"`
	Warnings   []string       `json:"warnings"`
	Advice     []string       `json:"advice"`
}

// DemoParameters are the clock of the example.
type DemoParameters struct {
	TTL int64 `json:"ttlTicks"` // of the hot tier
}

// A DemoSection is one step of the example: what is called, and what comes out.
type DemoSection struct {
	Title string     `json:"title"`
	Tick  int64      `json:"tick"`
	Lines []DemoLine `json:"lines"`
	// SendLog are the e-mails sent so far, in order.
	SendLog []DemoMail `json:"sendLog"`
	Why     string     `json:"why"`
}

// A DemoLine is one call and its answer.
type DemoLine struct {
	Call   string `json:"call"`
	Answer string `json:"answer"` // sent, skipped_duplicate, true, false, in progress, done, none
}

// A DemoMail is a message of the example.
type DemoMail struct {
	EmailID   string `json:"emailId"` // the dedup key
	Recipient string `json:"recipient"`
	Template  string `json:"template"`
}

// DemoTTL is how many ticks the hot tier of the example remembers.
const DemoTTL = 5

// Demo plays the example: a first delivery, a redelivery, a race, a redelivery after
// the hot tier has forgotten, and a new message. It is the rule of the script, by
// which any record means duplicate; [CrashMatrix] shows what that loses.
func Demo(ctx context.Context) (*DemoResult, error) {
	r := &DemoResult{
		Schema: DemoSchema, Basis: "modelled", Parameters: DemoParameters{TTL: DemoTTL},
		Warnings: []string{"a consumer that dies between claim and send leaves a record in progress, which this example takes for a duplicate: the e-mail is lost if it returns within the ttl; see the crash matrix"},
		Advice:   []string{"treat in progress as wait, and done as skip"},
	}
	if err := r.play(ctx); err != nil {
		return nil, fmt.Errorf("dedup demo: %w", err)
	}
	return r, nil
}

func (r *DemoResult) play(ctx context.Context) error {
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
	const later = DemoTTL + 1

	for _, step := range []struct {
		title string
		tick  int64
		who   *mailer
		why   string
		calls []mailCall
	}{
		{"first delivery", 0, consumer, "no tier knows the id: it is claimed, sent, and marked in both tiers",
			[]mailCall{consume(e100)}},
		{"redelivery shortly after", 1, consumer, "the hot tier knows it",
			[]mailCall{consume(e100)}},
		{"two consumers race for one message, with a fresh store whose ticks begin at 0 again", 0, fresh, "the claim is one atomic step: one of them wins; the scenes after this one go on with the first store",
			[]mailCall{claim("race-1"), claim("race-1")}},
		{"redelivery after the hot tier has forgotten", later, consumer, "the durable tier is asked before anything counts as new, and its answer is copied to the hot tier",
			[]mailCall{hotStatus(e100, DemoTTL), expire(e100), hotStatus(e100, later), consume(e100)}},
		{"a new message", later, consumer, "an old id never catches a new one",
			[]mailCall{consume(e101)}},
	} {
		section := DemoSection{Title: step.title, Tick: step.tick, Why: step.why, Lines: []DemoLine{}}
		for _, call := range step.calls {
			answer, err := call.run(step.who, dedup.Time(step.tick))
			if err != nil {
				return err
			}
			section.Lines = append(section.Lines, DemoLine{Call: call.text, Answer: answer})
		}
		section.SendLog = append([]DemoMail{}, step.who.log...)
		r.Sections = append(r.Sections, section)
	}
	return nil
}

// A mailer is the consumer of the example with its two tiers.
type mailer struct {
	ctx   context.Context
	tiers *stack
	log   []DemoMail // e-mails sent
}

func newMailer(ctx context.Context) (*mailer, error) {
	tiers, err := newStack(stackOptions{
		hot: true, hotLifetimes: dedup.Lifetimes{Lease: DemoTTL * time.Nanosecond, TTL: DemoTTL * time.Nanosecond},
		durable: true, durableLifetimes: dedup.Lifetimes{Lease: DemoTTL * time.Nanosecond},
		claims: ClaimsHot, promotion: PromotionRefreshes,
	})
	if err != nil {
		return nil, err
	}
	return &mailer{ctx: ctx, tiers: tiers}, nil
}

// consume claims, sends and marks, or skips.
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

// A mailCall is one call of the example, in words and as it is made.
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

// hotStatus asks the hot tier alone, at a tick of its own.
func hotStatus(mail DemoMail, tick dedup.Time) mailCall {
	return mailCall{
		fmt.Sprintf("hot tier at tick %d: status(%s)", tick, mail.EmailID),
		func(m *mailer, _ dedup.Time) (string, error) {
			record, there, err := m.tiers.hot.Peek(m.ctx, dedup.Key(mail.EmailID), tick)
			if err != nil || !there {
				return "none", err
			}
			return record.Outcome.String(), nil
		},
	}
}

// expire drops what is over from the hot tier, and says whether the key was.
func expire(mail DemoMail) mailCall {
	return mailCall{
		fmt.Sprintf("expire(%s)", mail.EmailID),
		func(m *mailer, now dedup.Time) (string, error) {
			return fmt.Sprint(m.tiers.sweep(now) > 0), nil
		},
	}
}
