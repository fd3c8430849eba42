// Package browser tests the HTML output in Chromium. It is a separate module, so that programs that import keyspread
// do not inherit the versions of its libraries. Run it with make test-browser, or for all pages with make test-browser-nightly.
package browser
