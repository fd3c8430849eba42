package traffic

// A Load is the traffic on one partition.
type Load struct {
	Partition int   `json:"partition"`
	Records   int64 `json:"records"`
	Keys      int   `json:"keys,omitzero"` // distinct keys; 0 if they were not counted
	Bytes     int64 `json:"bytes"`         // 0 if unknown
}
