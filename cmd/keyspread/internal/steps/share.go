package steps

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the steps that set up a share group.

// shareGroup names the share group. It cannot have the ID of a consumer group.
func (c Change) shareGroup() string {
	if g := c.LiveGroups.Planned(); g != nil && g.Share {
		return g.Name
	}
	if c.Group != "" && (c.IsNew() || !c.Shares()) {
		return c.Group
	}
	return cmp.Or(c.Group, c.Topic) + "-share" // The name of a consumer group cannot be that of a share group too.
}

func (c Change) runShareGroup() document.Step {
	const defaultMaxSize = 200
	text := fmt.Sprintf("Run %s (%s).", GroupOf(c.To), c.Consumer.Share.API)
	switch {
	case c.IsNew():
		text += " It starts at the end of the topic, so let it fetch before any producer starts."
	case c.Shares():
		text += " It takes the place of today's group."
	}
	if c.To.Consumers > defaultMaxSize {
		text += fmt.Sprintf(" The brokers need group.share.max.size=%d.", c.To.Consumers)
	}
	name := c.shareGroup()
	if c.Consumer == clientlib.Java { // Any other setting is code, which has its own quotes.
		name = words.PropertyValue(name)
	}
	group := fmt.Sprintf(c.Consumer.Share.SetGroup, name)
	properties := append([]string{group}, words.PollSettings(c.Consumer, true, c.To.Poll)...)
	return document.Step{Text: text, Properties: properties}
}

// configureGroup returns the command that gives settings to a group on the brokers, even before it has members.
func (s Site) configureGroup(group string, settings ...string) string {
	return s.tool("kafka-configs.sh", fmt.Sprintf("--alter --entity-type groups --entity-name %s --add-config %s",
		words.ShellQuote(group), strings.Join(settings, ",")))
}

// lockMS returns the duration of the record locks that the plan needs, or 0 if the default will do.
func (c Change) lockMS() int64 {
	if c.To.Poll == nil {
		return 0
	}
	return c.To.Poll.LockMS
}

// hidesAborted reports whether a new share group must skip aborted records, as the plan does. A group that already runs
// keeps its setting.
func (c Change) hidesAborted() bool { return c.Shares() && !c.Uncommitted }

func (c Change) configuresShareGroup() bool { return c.hidesAborted() || c.lockMS() > 0 }

// configureShareGroup has the settings that belong to the group, and not to its members; see GroupConfig in Kafka.
func (c Change) configureShareGroup() document.Step {
	const defaultMaxLockMS = 60_000
	list := []string{"Configure the share group."}
	var settings []string
	if c.hidesAborted() {
		list = append(list, "By default it also gets the records of aborted transactions, and its members reject isolation.level.")
		settings = append(settings, "share.isolation.level=read_committed")
	}
	if c.lockMS() > 0 {
		list = append(list, "A slow record can outlast the default lock of 30 seconds, and would then go to a second member.")
		settings = append(settings, fmt.Sprint("share.record.lock.duration.ms=", c.lockMS()))
	}
	if c.lockMS() > defaultMaxLockMS {
		list = append(list, fmt.Sprintf("The brokers refuse this command unless they were started with "+
			"group.share.max.record.lock.duration.ms=%d or more.", c.lockMS()))
	}
	return document.Step{Text: words.Paragraph(list...), Command: c.configureGroup(c.shareGroup(), settings...)}
}
