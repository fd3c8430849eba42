// Package metrics defines the numbers by which strategies are compared: balance, lag, latency, ordering and fairness.
//
// Every result of package bench has a [Summary]. Start with [Table], which gives the unit and the definition of each
// of its fields. [Summary.Value] reads a field by name, and [Imbalance] judges loads that you have measured yourself.
package metrics
