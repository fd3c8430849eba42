package redrive

import "math"

// An Alert reports when a threshold was first crossed.
type Alert struct {
	Name string `json:"name"` // depth, age, success or arrivals
	Tick *int   `json:"tick"` // nil if the alert never fired
}

// order returns a sort key that puts alerts that never fired last.
func (a Alert) order() int {
	if a.Tick == nil {
		return math.MaxInt32
	}
	return *a.Tick
}

// enabled returns the alerts that have a threshold.
func (a Alerts) enabled() []Alert {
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

// evaluate fires the alerts whose threshold p crosses.
func (a Alerts) evaluate(list []Alert, p *Point, tick int) {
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
