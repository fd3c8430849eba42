package redrive

import "math"

// An Alert is a limit that is watched.
type Alert struct {
	Name string `json:"name"` // depth, age, success or arrivals
	Tick *int   `json:"tick"` // at whose end it fired first; null if never
}

// order sorts alerts by when they fired.
func (a Alert) order() int {
	if a.Tick == nil {
		return math.MaxInt32
	}
	return *a.Tick
}

// watched returns the alerts that have a limit.
func (a Alerts) watched() []Alert {
	list := []Alert{}
	for _, one := range []struct {
		name    string
		limited bool
	}{{"depth", a.Depth > 0}, {"age", a.Age > 0}, {"success", a.Success > 0}, {"arrivals", a.Arrivals > 0}} {
		if one.limited {
			list = append(list, Alert{Name: one.name})
		}
	}
	return list
}

// look lets those fire whose limit is broken at the end of a tick.
func (a Alerts) look(list []Alert, p *Point, tick int) {
	broken := map[string]bool{
		"depth": p.Depth > int64(a.Depth), "age": p.Oldest > a.Age, "success": p.Success != nil && *p.Success < a.Success,
		"arrivals": float64(p.Arrived) > a.Arrivals*a.Baseline,
	}
	for i := range list {
		if list[i].Tick == nil && broken[list[i].Name] {
			list[i].Tick = &tick
		}
	}
}
