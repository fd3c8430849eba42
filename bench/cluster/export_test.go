package cluster

var Without = (*Layout).without
