// Package partitioners compares the client presets with sarama. It belongs to the module of peers, so that importing
// keyspread does not change the sarama version of a service. It needs no cgo.
package partitioners
