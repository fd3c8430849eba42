package main

import (
	"math"
	"time"
	_ "unsafe" // for linkname

	"github.com/apache/pulsar-client-go/pulsar"
)

// The hash is in an internal package, so it is accessed with go:linkname.

//go:linkname pulsarHash github.com/apache/pulsar-client-go/pulsar/internal.JavaStringHash
func pulsarHash(string) uint32

// pulsarGo treats a null key as an empty string, as the client does.
func pulsarGo(counts []int) preset {
	// Batching is disabled so that keyless messages change partition on every call. Routers are
	// stateful, so each count gets its own.
	route := map[int]func(*pulsar.ProducerMessage, uint32) int{}
	for _, n := range counts {
		route[n] = pulsar.NewDefaultRouter(pulsarHash, 0, math.MaxUint32, time.Hour, true)
	}
	return preset{
		name: "pulsar-go", module: "github.com/apache/pulsar-client-go", algorithm: "31h + byte of UTF-8, unsigned",
		hash: func(key []byte) int32 { return int32(pulsarHash(string(key))) },
		partition: func(key []byte, n int) int {
			return route[n](&pulsar.ProducerMessage{Key: string(key)}, uint32(n))
		},
	}
}
