package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

func cloudCommand(c *common) *cobra.Command {
	open := func() *lab.Lab { return lab.Open(lab.Dir(c.name)) }
	route := &cobra.Command{Use: "route ADDRESS [NODE]", Short: "Send an address to a node, or nowhere", Args: args(1, 2),
		RunE: func(cmd *cobra.Command, a []string) error { return open().Route(cmd.Context(), a[0], at(a, 1)) }}
	var b lab.Balancer
	balance := &cobra.Command{Use: "balance ADDRESS PORT", Short: "Send an address to the nodes whose port answers", Args: args(2, 2),
		RunE: func(cmd *cobra.Command, a []string) (err error) {
			if b.Port, err = strconv.Atoi(a[1]); err != nil {
				return usageError(fmt.Errorf("%q is not a port", a[1]))
			}
			return open().Balance(cmd.Context(), a[0], b)
		}}
	balance.Flags().BoolVar(&b.HTTP, "http", false, "the port must answer a request with status 200")
	api := &cobra.Command{Use: "api working|away|silent | api slow|late DELAY", Short: "Break or mend the router's API", Args: args(1, 2),
		Long: `away fails each call at once, and silent never answers. slow carries a call out at once, and answers after the delay.
late carries a change out after the delay, even if its caller is gone by then.`,
		RunE: func(cmd *cobra.Command, a []string) (err error) {
			var delay time.Duration
			if len(a) == 2 {
				if delay, err = time.ParseDuration(a[1]); err != nil {
					return usageError(err)
				}
			}
			return open().SetAPI(cmd.Context(), lab.APIState(a[0]), delay)
		}}
	cmd := &cobra.Command{Use: "cloud", Short: "Change the router of a lab that was started with --cloud", Args: args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(route, balance, api)
	return cmd
}
