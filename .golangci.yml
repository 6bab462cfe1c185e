# The linters that a change must pass: make lint. Each is chosen; each exception says why.
# Import direction, the core's purity and one importer per library are also a test (test/arch), which knows test files and build tags;
# what stands here is what an editor should show while the line is being typed.
version: "2"

run:
  timeout: 15m
  tests: true

linters:
  default: none
  enable:
    - depguard    # libraries that were decided against
    - errcheck    # an error that nobody looks at
    - errorlint   # comparing and wrapping errors
    - forbidigo   # calls that do not belong into this program
    - govet
    - ineffassign # a value that is never read
    - misspell
    - modernize   # the newer, shorter way
    - revive      # comments on what is exported, names, shapes of signatures
    - sloglint    # constant messages, attributes
    - staticcheck
    - unused      # code that nothing reaches

  settings:
    depguard:
      rules:
        everywhere:
          list-mode: lax
          deny:
            - {pkg: io/ioutil, desc: "os and io have it"}
            - {pkg: math/rand$, desc: "math/rand/v2, with a seed that is printed"}
            - {pkg: github.com/pkg/errors, desc: "fmt.Errorf with %w"}
            - {pkg: github.com/stretchr/testify, desc: "the testing package is enough"}
            - {pkg: gopkg.in/yaml, desc: "goccy/go-yaml, in pkg/model/config, says line and column"}
    errcheck:
      check-type-assertions: false # a panic on a wrong type is wanted where a type is certain
      exclude-functions:
        # Writing to the terminal or to a buffer: there is no better place to report the failure to.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^log\.(Fatal|Panic|Print)
          msg: main returns an exit status; everything else returns errors
        - pattern: ^(print|println)$
          msg: left over from debugging
    govet:
      enable-all: true
      disable:
        - fieldalignment # orders fields by size, not by meaning
        - shadow         # `if err := ...; err != nil` inside a function that has an err is no fault here
    misspell:
      locale: UK
      # Names in the standard library, and words of system commands and of Pacemaker's configuration.
      ignore-rules: [color, organization, signaled, dialing, exportfs, customized, unrecognized, utilization, serialize, finalization, initialize, mosquitto]
    modernize:
      disable:
        - stringsbuilder # a short text that is put together from five parts reads better with +=
    revive:
      enable-default-rules: true
      rules:
        - {name: atomic}
        - {name: context-as-argument}
        - {name: context-keys-type}
        - {name: early-return}
        - {name: error-naming}
        - {name: error-return}
        - {name: error-strings}
        - {name: empty-block, disabled: true} # a loop whose condition does the work
        - {name: errorf}
        - {name: exported, arguments: [disableStutteringCheck, disableChecksOnConstants]} # a typed constant stands below its type, whose comment explains it
        - {name: if-return}
        - {name: package-comments}
        - {name: range-val-address}
        - {name: receiver-naming}
        - {name: string-of-int}
        - {name: superfluous-else}
        - {name: time-naming}
        - {name: unexported-return}
        - {name: unreachable-code}
        - {name: unused-parameter}
        - {name: use-any}
        - {name: waitgroup-by-value}
    sloglint:
      no-mixed-args: true
      static-msg: true
      no-global: all
      key-naming-case: snake
    staticcheck:
      checks:
        - all
        - -QF* # offers of an editor to write the same in another way; some read better, some do not

  exclusions:
    rules:
      # Tests are read as stories: how a loop is spelled there, and what a model keeps for its next rule, is not worth a finding.
      - linters: [modernize, revive, unused]
        path: (^test/|_test\.go$)
      # A socket, a pipe or a file that was only read: nothing can be done about it. What must be on the disk is synced first, and Sync is
      # checked. A deadline that cannot be set belongs to a connection that is broken, which the next read or write reports.
      - linters: [errcheck]
        text: 'Error return value of .*\b(Close|CloseWrite|SetDeadline|SetReadDeadline|SetWriteDeadline).? is not checked'
      # A deferred call has nobody to return its error to.
      - linters: [errcheck]
        source: ^\s*defer\s
      # One sentence per decision: the message is the reason that the operator also gets from clmgr explain and from the events. The log of
      # the raft library arrives as text.
      - linters: [sloglint]
        path: ^pkg/(daemon|quorum/consensus)/
        text: message should be a string literal
      # Receiving from a channel of errors, only to wait.
      - linters: [errcheck]
        source: '(^|; )\s*<-[a-zA-Z.]+( \}\))?$'
      # A process of the lab has one log, its standard error, from the moment it starts.
      - linters: [sloglint]
        path: ^cmd/cllab/
        text: default logger
      # What a user types wrong is typed wrong in the tests.
      - linters: [misspell]
        path: _test\.go$
      # A function of a given shape that a test hands over often needs less than it gets.
      - linters: [revive]
        path: _test\.go$
        text: ^unused-parameter
