// Package scancmd answers the two commands that write a profile of keys.
//
// For scan, call [Request.Scan] and [View] or, if the request names no topic, [Request.Rank] and [RankingView]. For
// merge, call [Merge] and [MergeView]. Both commands describe their profile with a [ProfileSummary]. Package scan reads
// the cluster, and package profile defines the file.
package scancmd
