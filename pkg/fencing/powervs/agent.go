// Package powervs is the fence agent for IBM Power Virtual Server, whose customers have no HMC. It speaks the protocol
// of the fence-agents project, and IBM's REST API as IBM-Cloud/power-go-client and IBM/go-sdk-core describe it.
package powervs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The exit statuses of a fence agent.
const (
	exitDone   = 0 // for status: the instance is on
	exitFailed = 1 // nothing is known
	exitOff    = 2 // for status only
)

// askLimit is the timeout for status, monitor and list, including retries. It is below the cluster's default TIMEOUT,
// so that the cause of a failure is still reported.
const askLimit = 15 * time.Second

// Run carries out one action, and returns the exit status.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	fail := func(why string) int {
		fmt.Fprintln(stderr, "Failed: "+why)
		return exitFailed
	}
	given, err := readOptions(args, stdin)
	if err != nil {
		return fail(err.Error())
	}
	if given["action"] == "metadata" {
		fmt.Fprint(stdout, metadata())
		return exitDone
	}
	o, err := given.check()
	if err != nil {
		return fail(err.Error())
	}
	if o.action == "validate-all" {
		return exitDone
	}
	c := newClient(o)
	defer c.http.CloseIdleConnections()
	status, err := act(ctx, c, stdout)
	if err != nil {
		return fail(c.conceal(err.Error()))
	}
	return status
}

func act(ctx context.Context, c *client, out io.Writer) (int, error) {
	switch c.action {
	case "on":
		return exitDone, turn(ctx, c, on, out)
	case "off", "reboot":
		if err := sleep.For(ctx, c.delay); err != nil {
			return exitFailed, err
		}
		if err := turn(ctx, c, off, out); err != nil || c.action == "off" {
			return exitDone, err
		}
		return exitDone, turn(ctx, c, on, out)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if c.action == "status" {
		return status(ctx, c, out)
	}
	all, err := c.instances(ctx)
	if c.action == "list" {
		for _, i := range all {
			fmt.Fprintf(out, "%s,%s\n", i.ID, i.Name)
		}
	}
	return exitDone, err
}

func status(ctx context.Context, c *client, out io.Writer) (int, error) {
	i, err := c.instance(ctx)
	if err != nil {
		return exitFailed, err
	}
	p := i.power()
	if p == unknown {
		return exitFailed, fmt.Errorf("%s, so it may still run", i)
	}
	fmt.Fprintln(out, "Status: "+p)
	if p == off {
		return exitOff, nil
	}
	return exitDone, nil
}

// orders maps power states to API actions. The API's "stop" is not used, because it asks the operating system, which
// may hang.
var orders = map[power]string{on: "start", off: "immediate-shutdown"}

// repeatAfter is how many polls may show no effect before an order is repeated.
const repeatAfter = 10

// turn brings the instance into the wanted state. It succeeds only once it observes that state, because the API accepts
// some requests that it never carries out.
func turn(ctx context.Context, c *client, want power, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, c.powerTimeout)
	defer cancel()
	last := errors.New("the API has not answered")
	for ordered, wait := false, 0; ; wait-- {
		i, err := c.instance(ctx)
		switch {
		case err != nil:
		case i.power() == want && !ordered:
			fmt.Fprintln(out, "Success: Already "+want)
			return nil
		case i.power() == want:
			fmt.Fprintln(out, "Success: Powered "+want)
			return nil
		case wait > 0:
			last = fmt.Errorf("the order was accepted, but %s", i)
		default:
			ordered = true // even after an error: only the answer may be lost
			if err = c.order(ctx, orders[want]); err == nil {
				wait, last = repeatAfter, fmt.Errorf("the order was accepted, but %s", i)
			} else {
				err = fmt.Errorf("%s; %w", i, err)
			}
		}
		if lasting(err) {
			return err
		}
		if err != nil && ctx.Err() == nil {
			last = err
		}
		if sleep.For(ctx, c.poll) != nil {
			return fmt.Errorf("instance %s is not %s after %v (power_timeout): %w", c.plug, want, c.powerTimeout, last)
		}
	}
}
