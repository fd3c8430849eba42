//go:build !kafka && !spark

package testmode

const serverTag = false
