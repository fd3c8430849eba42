package consumer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A refusal is an error with which [Run] stops, because going on could repeat or lose effects. A restart does not help.
type refusal interface {
	error
	refuses()
}

func isRefusal(err error) bool {
	_, is := errors.AsType[refusal](err)
	return is
}

// A ScopeError means that a group is new to a store, in which another scope has read its topics. The group may be that
// service under a new name, and would then process every record again. Config.Scope is unset, or names no scope but a group.
type ScopeError struct {
	Group, Topic string
	// Scopes has the scope of each service that has read the group's topics, by the last group of that service.
	Scopes map[string]string
	Other  string // the one scope in Scopes, or "" if it has several
}

func (e *ScopeError) Error() string {
	if e.Other == "" {
		var choices []string
		for _, group := range slices.Sorted(maps.Keys(e.Scopes)) {
			choices = append(choices, fmt.Sprintf("to %q if it was group %q", e.Scopes[group], group))
		}
		return fmt.Sprintf("group %q is new to the dedup store, but other services have already processed its topics with that store. "+
			"If this is one of them under a new name, keep its IDs and its offsets: set Config.Scope %s. "+
			"Only if this is a further service, which must process all those records too, set Config.Scope to %[1]q",
			e.Group, strings.Join(choices, ", or "))
	}
	return fmt.Sprintf("group %q is new to the dedup store, but %q has already processed topic %q with that store. "+
		"If this is the same service under a new name, set Config.Scope to %[2]q, which keeps its IDs and its offsets. "+
		"Only if this is a second service, which must process all those records too, set Config.Scope to %[1]q", e.Group, e.Other, e.Topic)
}

func (*ScopeError) refuses() {}

// A StoreError means that the group has processed records with another store or scope, whose IDs this member does not have.
// Only [AtLeastOnce] goes on then.
type StoreError struct {
	Group string
	// Store is the name that the group's commits give the other store, or several with commas, for Config.ReplacesStore.
	// It is empty if another member has a local store that the commits do not tell from this one.
	Store string
	// Scope is set if the store is the same, and the group has had this scope in it.
	Scope string

	local, transactional bool
}

func (e *StoreError) Error() string {
	const oneInstance = "A store in a file serves only one instance, so if another instance is running, " +
		"stop this one, or give all of them one store in Postgres"
	const inDoubt = "set Config.ReplacesStore to %q. The group's whole backlog then gets dead letters of the class " +
		"unknown-outcome, and an old event that a producer sends again later is processed a second time"
	var text string
	switch {
	case e.Store == "":
		return fmt.Sprintf("group %q has another member, which cannot see the IDs in this dedup store. %s", e.Group, oneInstance)
	case e.Scope != "":
		return fmt.Sprintf("group %q keeps its IDs under the scope %q, so with another scope it could process records again. "+
			"Set Config.Scope to %[2]q. Only to give up the protection of those IDs, ", e.Group, e.Scope) + fmt.Sprintf(inDoubt, e.Store)
	case e.local:
		text = oneInstance + ". "
	case e.transactional:
		text = "If the whole database is lost, with the handler's tables, stop the group, and reset its offsets to the earliest. "
	}
	return fmt.Sprintf("group %q has processed records with another dedup store, so with this one it could process them again. "+
		"Check the store's address, and go back to that store if it still exists. %sIf its IDs are lost for good, ", e.Group, text) + fmt.Sprintf(inDoubt, e.Store)
}

func (*StoreError) refuses() {}

// A RewindError means that the database of [ExactlyOnce] has lost transactions, or may have, whose records the group has
// finished. The group must read those records again.
type RewindError struct {
	Group string
	// Offsets has the offsets to rewind to, by topic and partition. The database has the effects of all earlier records.
	Offsets map[string]map[int32]int64
}

func (e *RewindError) Error() string {
	var lines []string
	for _, topic := range slices.Sorted(maps.Keys(e.Offsets)) {
		for _, partition := range slices.Sorted(maps.Keys(e.Offsets[topic])) {
			lines = append(lines, fmt.Sprintf("%s,%d,%d", topic, partition, e.Offsets[topic][partition]))
		}
	}
	return fmt.Sprintf("the database may lack the effects of records that group %q has finished, as after a failover or a restore. "+
		"Stop the group, reset its offsets to those below, and start it again. Effects that have survived are not repeated. "+
		"Each line has a topic, a partition and an offset, as kafka-consumer-groups.sh reads them from a file:\n%s",
		e.Group, strings.Join(lines, "\n"))
}

func (*RewindError) refuses() {}
