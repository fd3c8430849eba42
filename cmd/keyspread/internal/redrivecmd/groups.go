package redrivecmd

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// findGroups sets the result's Target, and decides whether the run may send. Kafka delivers a replay to every group of
// its topic, but the idempotency check covers only the consumer that failed.
func (r *run) findGroups(consumer *writer) {
	readers, own := r.target.readers, r.ownGroups(consumer)
	others := func(names []string) []string {
		slices.Sort(names)
		return append([]string{}, slices.DeleteFunc(names, func(name string) bool { return own[name] })...)
	}
	t := &Target{
		Topic: r.target.name, Compacted: r.target.compacted, OtherGroups: others(slices.Collect(maps.Keys(readers.Groups))),
		UndescribedGroups: others(readers.Undescribed), HiddenGroups: !readers.Complete,
	}
	r.result.Target = t
	r.refusal = refusalOf(t, r.OtherGroups, consumer.group == "")

	running := false
	for name, group := range readers.Groups {
		running = running || own[name] && len(group.Samples[0].Members) > 0
	}
	if consumer.group != "" && !running && r.cluster != demoCluster { // The demo runs no consumer.
		r.note(finding.Finding{Code: IdleGroup, Subject: t.Topic, Other: cmp.Or(r.target.noted.Group, consumer.group)})
	}
}

// ownGroups returns the names under which the consumer of the dead letters is known to run, or to have run.
func (r *run) ownGroups(consumer *writer) map[string]bool {
	own := map[string]bool{}
	switch {
	case consumer.group == "":
		return own
	case consumer.connector:
		return map[string]bool{"connect-" + consumer.group: true}
	}
	for _, l := range r.letters {
		if l.group != "" && !l.connector && sameConsumer(consumer, l.writer) {
			own[l.group] = true
		}
	}
	// The scope and the store's notes have the old names of a renamed group. If such a group is running, it can be any program.
	for name, group := range r.target.readers.Groups {
		isOld := name == consumer.scope || r.target.noted.HasGroup(name)
		if !group.Share && (name == r.target.noted.Group || isOld && len(group.Samples[0].Members) == 0) {
			own[name] = true
		}
	}
	return own
}

// checkGroups is the last check before a record is sent. A dry run passes it, to show what the run would do next.
func (r *run) checkGroups() error {
	if r.refusal == nil {
		return nil
	}
	if r.Execute || r.rehearsal {
		return r.refusal
	}
	r.result.Target.Refusal = r.refusal
	return nil
}
