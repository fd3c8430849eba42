package assignor

// A pace says how the members of a group arrive or leave.
type pace uint8

const (
	atOnce     pace = iota // in one rebalance
	firstAlone             // one member gets everything, and then all others join
	inBatches              // in a few batches of random sizes
	oneByOne
	restarted // in any way, and then restarts mix the assignment until no trace of its start is left
)

// A past is one way for a group to reach its planned size.
type past struct {
	start pace // how the group was formed
	// If resized is set, the group was formed at today's size, and its members then changed at the pace of change.
	// For a new group, change takes the place of start.
	resized bool
	change  pace
	// partitionsFirst says that today's members get new partitions in a rebalance of their own.
	partitionsFirst bool
}

// mixture is repeated to give the samples, so each entry stands for 5% of the groups. A larger share makes a past count
// for more in the percentiles. One that fixes the outcome needs more than 2%, or a planner would overlook it.
// TestSamplesHoldRealGroups compares the shares with real groups.
var mixture = [...]past{
	{start: atOnce},
	{start: atOnce, resized: true, change: atOnce},
	{start: restarted},
	{start: inBatches},
	{start: firstAlone},
	{start: restarted},
	{start: inBatches, resized: true, change: inBatches, partitionsFirst: true},
	{start: oneByOne},
	{start: restarted},
	{start: atOnce, resized: true, change: atOnce, partitionsFirst: true},
	{start: atOnce},
	{start: restarted},
	{start: inBatches},
	{start: atOnce, resized: true, change: oneByOne, partitionsFirst: true},
	{start: restarted},
	{start: inBatches, resized: true, change: atOnce},
	{start: restarted},
	{start: atOnce, resized: true, change: inBatches, partitionsFirst: true},
	{start: restarted},
	{start: inBatches},
}

// afterHistory returns the i-th sample of a sticky assignor. The planned group has fewer members than partitions.
func (r Rule) afterHistory(today, planned Size, i int) []int {
	p, random := mixture[i%len(mixture)], randomFor(i)
	// The sticky strategy of sarama follows the order of Go maps, so even its new groups are random.
	if p.start == restarted || r.Library == sarama && !r.Assignor.ServerSide() {
		return shuffled(planned, random)
	}
	// Partitions cannot be removed, so fewer of them mean a new topic. Idle members have no effect on the others.
	today.Members = min(today.Members, planned.Partitions)
	isNew := today.Members < 1 || today.Partitions < 1 || today.Partitions > planned.Partitions || today == planned

	h := newHistory(r, max(today.Members, planned.Members), random)
	defer spareHistories.Put(h)
	h.jdk17 = i/len(mixture)%2 == 1
	switch {
	case !p.resized:
		h.form(planned, p.start)
	case isNew:
		h.form(planned, p.change)
	default:
		h.form(today, p.start)
		if p.partitionsFirst && today.Partitions < planned.Partitions {
			h.step(Size{planned.Partitions, today.Members})
		}
		h.resize(planned, p.change)
	}
	return h.owners()
}
