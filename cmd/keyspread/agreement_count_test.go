package main_test

import (
	"slices"
)

// This file counts the figures of a routing record by record. Like the checker of the back-test, it imports nothing from
// this module, so that it cannot share a mistake with the model of the load.

// noKey stands for the null key in a record.
const noKey = ""

// routes returns the partitions among which the records of each key are divided equally.
func (p *planFile) routes(records []record) map[string][]int {
	routes, isolated := p.listedRoutes()
	for at := range p.Partitions {
		if !isolated[at] {
			routes[noKey] = append(routes[noKey], at)
		}
	}
	for i, at := range p.place(records) {
		if key := records[i].key; routes[key] == nil {
			routes[key] = []int{at}
		}
	}
	return routes
}

// mostInWindow returns the highest sum of the records' weights in any window.
func mostInWindow(records []record, weight func(key string) float64) (most float64) {
	oldest, sum := 0, 0.0
	for _, r := range records {
		for ; records[oldest].time <= r.time-windowSeconds; oldest++ {
			sum -= weight(records[oldest].key)
		}
		sum += weight(r.key)
		most = max(most, sum)
	}
	return most
}

// mostOfOneOwner returns the most records that any owner of partitions gets in any window.
func mostOfOneOwner(records []record, routes map[string][]int, owners []int) (most float64) {
	for owner := range slices.Max(owners) + 1 {
		most = max(most, mostInWindow(records, func(key string) (share float64) {
			for _, at := range routes[key] {
				if owners[at] == owner {
					share += 1 / float64(len(routes[key]))
				}
			}
			return share
		}))
	}
	return most
}

// mostOfOneKey returns the most records that any key sends to one partition in any window.
func mostOfOneKey(records []record, routes map[string][]int) (most float64) {
	byKey := map[string][]record{}
	for _, r := range records {
		byKey[r.key] = append(byKey[r.key], r)
	}
	delete(byKey, noKey) // Those records have no order, so they can use all threads.
	for _, own := range byKey {
		most = max(most, mostInWindow(own, func(key string) float64 { return 1 / float64(len(routes[key])) }))
	}
	return most
}

// count returns the figures of the plan for a whole trace, after a switch from hashing on today's partition count.
func (p *planFile) count(records []record, today int, threadRate float64) figures {
	routes, n, all := p.routes(records), p.Partitions, float64(len(records))
	totals := make([]float64, n)
	keys, movedKeys := map[string]bool{}, map[string]bool{}
	var split, moved float64
	for _, r := range records {
		route := routes[r.key]
		for _, at := range route {
			totals[at] += 1 / float64(len(route))
		}
		if r.key == noKey {
			continue
		}
		keys[r.key] = true
		if len(route) > 1 {
			split++
		}
		if len(route) > 1 || route[0] != hashed(r.key, today) {
			movedKeys[r.key] = true
			moved++
		}
	}
	group := p.Plans[0]
	perThread := mostOfOneOwner(records, routes, rangeOwners(n, group.Consumers)) / float64(group.Threads)
	peak := mostInWindow(records, func(string) float64 { return 1 })
	return figures{
		utilisation:     max(perThread, mostOfOneKey(records, routes)) / windowSeconds / threadRate,
		imbalance:       slices.Max(totals) / all * float64(n),
		imbalanceAtPeak: mostOfOneOwner(records, routes, rangeOwners(n, n)) / peak * float64(n),
		splitShare:      split / all,
		keysMoved:       float64(len(movedKeys)) / float64(len(keys)),
		trafficMoved:    moved / all,
	}
}
