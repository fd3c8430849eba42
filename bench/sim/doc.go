// Package sim holds the parameters of a simulated consumer group. Package bench runs the simulation.
//
// Start with [Service], the processing time of a record. [Kafka] has the properties of the clients. A [SpeedChange] or a
// [Stop] disturbs a consumer, and a [Migration] says how partitions are added. Times are integer nanoseconds.
package sim
