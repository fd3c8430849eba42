package cluster

var Without = (*Assignment).without
