// Package spreadcmd answers the four commands that place keys on partitions. Each has a request and a view:
//
//   - spread shows the load of each partition: [SpreadRequest.Run] and [SpreadView].
//   - assign shows the load of each consumer: [AssignRequest.Run] and [AssignView].
//   - churn shows the keys that a change moves: [ChurnRequest.Run] and [ChurnView].
//   - map shows the partition of each key, the client that wrote a topic, or the presets: [MapRequest].
//
// The files are named after the commands. For spread and assign, placement.go places the keys of an input, and loads.go
// takes the loads that a Kafka tool has measured. For map, lines.go reads the keys, and mapper.go places them.
package spreadcmd
