// Compiled into the old Python language host, so that SIGINT always ends it, as it ends the official one.
package main

import (
	"os"
	"os/signal"
)

// A background job of a shell script inherits an ignored SIGINT. The engine ends its host with that signal, and would
// wait five seconds in every run before it kills the host. With a handler here, the host's children get the default too.
func init() {
	if !signal.Ignored(os.Interrupt) {
		return
	}
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		<-interrupts
		os.Exit(0)
	}()
}
