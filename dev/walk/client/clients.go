package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	workers = 8
	// Number of keys in use at the same time. They are few, so that clients use the same ones.
	keysAtOnce = 5
	// After this time other keys are used, which keeps the check of each key short.
	keysFor = 10 * time.Second
	// Between two requests of a client, so that the clients do not overload the machine.
	pause = 150 * time.Millisecond
)

var began = time.Now()

func now() int64 { return int64(time.Since(began)) }

// Clients write and read until they are stopped.
type Clients struct {
	file    *AccessFile
	history *History
	stopped chan struct{}
	running sync.WaitGroup
}

// Start begins half of the clients with gRPC, and half with HTTP.
func Start(file *AccessFile, history *History) *Clients {
	clients := &Clients{file: file, history: history, stopped: make(chan struct{})}
	for number := range workers {
		clients.running.Go(func() { clients.work(number) })
	}
	return clients
}

// Stop stops the clients, and waits for their last requests.
func (clients *Clients) Stop() {
	close(clients.stopped)
	clients.running.Wait()
}

func (clients *Clients) work(number int) {
	var connection Connection
	var access *Access
	at := number
	for count := 0; ; count++ {
		select {
		case <-clients.stopped:
			return
		case <-time.After(pause):
		}
		current, err := clients.file.Current()
		if err != nil {
			panic(err)
		}
		if connection == nil || current != access {
			if connection != nil {
				connection.Close()
			}
			access = current
			if connection, err = dial(access, number, at); err != nil {
				clients.history.Failed(err)
				connection = nil
				at++
				continue
			}
		}
		if err := clients.request(connection, access, number, count); err != nil {
			clients.history.Failed(err)
			connection.Close()
			connection = nil
			at++
		}
	}
}

func dial(access *Access, number, at int) (Connection, error) {
	if number%2 == 0 {
		return dialGRPC(access)
	}
	return dialGateway(access, access.Endpoints[at%len(access.Endpoints)])
}

func (clients *Clients) request(connection Connection, access *Access, number, count int) error {
	period := int(time.Since(began) / keysFor)
	write := rand.IntN(2) == 0
	if !write && rand.IntN(4) == 0 {
		// What was written long ago must not change any more.
		period = rand.IntN(period + 1)
	}
	operation := Operation{
		Client: number, Write: write, Member: connection.Member(),
		Key: fmt.Sprintf("%s%06d/%d", access.Prefix, period, rand.IntN(keysAtOnce)),
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var err error
	operation.Start = now()
	if write {
		operation.Value = fmt.Sprintf("%d.%d", number, count)
		clients.history.Begin(operation)
		err = connection.Put(ctx, operation.Key, operation.Value)
		operation.Unknown = err != nil
	} else {
		var pairs []Pair
		pairs, err = connection.Get(ctx, operation.Key, "")
		if len(pairs) > 0 {
			operation.Value = pairs[0].Value
		}
	}
	operation.End = now()
	if write || err == nil {
		clients.history.Add(operation)
	}
	return err
}

// ReadAll reads every key at every member, and returns an error if one does not answer.
func ReadAll(access *Access, history *History) error {
	keys := map[string]bool{}
	written, _ := history.Snapshot()
	for _, operation := range written {
		keys[operation.Key] = true
	}
	for _, endpoint := range access.Endpoints {
		connection, err := dialGateway(access, endpoint)
		if err != nil {
			return fmt.Errorf("%s: %w", endpoint, err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		start := now()
		// The keys of the history begin with a digit; that of the election does not.
		end := access.Prefix + ":"
		pairs, err := connection.Get(ctx, access.Prefix, end)
		returned := now()
		cancel()
		connection.Close()
		if err != nil {
			return fmt.Errorf("%s: %w", endpoint, err)
		}
		values := map[string]string{}
		for _, pair := range pairs {
			values[pair.Key] = pair.Value
			keys[pair.Key] = true
		}
		reads := make([]Operation, 0, len(keys))
		for key := range keys {
			reads = append(reads, Operation{
				Client: workers, Key: key, Value: values[key], Start: start, End: returned, Member: endpoint,
			})
		}
		history.Add(reads...)
	}
	return nil
}
