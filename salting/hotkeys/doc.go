// Package hotkeys identifies the hot keys of a stream over time.
//
// A [Source] provides hot keys that are known in advance. [List] takes a fixed set. [Top],
// [AboveShare] and [AboveRate] derive it from the true [Rates], and so act as perfect detectors.
//
// A [Threshold] detects hot keys from the records sent, in bounded memory. Each producer counts
// its own records with Space-Saving sketches over a sliding window:
//
//	detector := hotkeys.Threshold{Rate: 100, Window: 10e9, Counters: 500}.Detector()
//	hot := detector.Hot(key, producer, now)
package hotkeys
