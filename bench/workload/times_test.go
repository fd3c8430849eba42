package workload

import (
	"strings"
	"testing"
	"time"
)

func TestCompactDates(t *testing.T) {
	for text, want := range map[string]string{
		"20240101120000":            "2024-01-01T12:00:00Z",
		"20240101120000250":         "2024-01-01T12:00:00.25Z",
		"20240101120000.25":         "2024-01-01T12:00:00.25Z",
		"2024-01-01 13:00:00.25+01": "2024-01-01T12:00:00.25Z",
		"1704110400000":             "2024-01-01T12:00:00Z",
	} {
		m, err := parseTime([]byte(text))
		if got := time.Unix(m.second, int64(m.nano)).UTC().Format(time.RFC3339Nano); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"20240101", "2024010112", "202401011200"} {
		_, _, err := ReadTrace(strings.NewReader("time,key\n"+text+",a\n"), "x", Options{})
		if want := `x:2:1: time "` + text + `": this could be a date`; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, _, err := ReadTrace(strings.NewReader("time,key\n0,a\n20240101,a\n"), "x", Options{}); err != nil {
		t.Errorf("seconds that count from 0: %v", err)
	}
}
