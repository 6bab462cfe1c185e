// Package powervs is a FAKE of IBM Power Virtual Server and IBM Cloud's identity service, on a loopback port. It has
// never been compared with the real services.
//
// The paths, the fields of an instance and of an error, the actions, and the statuses 400, 401, 403, 404, 409 and 500
// come from IBM-Cloud/power-go-client. The token request and response come from IBM/go-sdk-core. Public bug reports
// show the response to a wrong key, and that an order for the current state is refused. The wording of other errors,
// the task names (OpenStack's), 429 with Retry-After and all durations are our own.
package powervs

import (
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"
)

// The fake's fixed values.
const (
	Key       = "made-up_API-key_of_the_stand-in"
	Workspace = "11111111-2222-3333-4444-555555555555"
	CRN       = "crn:v1:bluemix:public:power-iaas:test1:a/0123:" + Workspace + "::"
	ID        = "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" // of its only instance
)

// State holds everything that tests set and read.
type State struct {
	Status, Task, Health string
	Looks                int  // polls until a task is done; negative for never
	ReadOnly             bool // the key may not give orders
	TokenSeconds         int  // the token lifetime that the identity service reports
	TokenUses            int  // a token expires after this many calls, whatever its lifetime; 0 for never
	IdentityDown         bool
	RetryAfter           int              // seconds that a 429 asks for; an earlier call counts in TooEarly
	Faults               []int            // statuses of the next calls to the API; 0 drops the connection
	Instead              http.HandlerFunc // if set, handles all calls to the API
	Tokens, TooEarly     int              // counters
	Orders               []string         // the accepted orders
	then                 string           // the status after the task
	left                 int              // polls until then
	uses                 map[string]int   // by token
	quietUntil           time.Time
}

// A Cloud is a running fake.
type Cloud struct {
	mu     sync.Mutex
	state  State
	params map[string]string
}

// Start starts a fake whose instance is running. It stops when the test ends.
func Start(t *testing.T) *Cloud {
	t.Helper()
	c := &Cloud{state: State{Status: "ACTIVE", Health: "OK", Looks: 2, TokenSeconds: 3600, uses: map[string]int{}}}
	const instances = "/pcloud/v1/cloud-instances/" + Workspace + "/pvm-instances"
	mux, s := http.NewServeMux(), &c.state
	mux.HandleFunc("POST /identity/token", s.token)
	mux.HandleFunc("GET "+instances, s.api(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string]any{"pvmInstances": []any{s.instance()}})
	}))
	mux.HandleFunc("GET "+instances+"/{id}", s.api(s.look))
	mux.HandleFunc("POST "+instances+"/{id}/action", s.api(s.order))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.Do(func(*State) { mux.ServeHTTP(w, r) })
	}))
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	c.params = map[string]string{"api_url": server.URL, "iam_url": server.URL, "ca_file": ca, "cache_dir": t.TempDir(),
		"token": Key, "crn": CRN, "region": "test", "stonith_status_sleep": "0.01"}
	return c
}

// Params returns the options that point the agent at this fake, and at nothing else.
func (c *Cloud) Params() map[string]string { return c.params }

// Do reads or changes the state.
func (c *Cloud) Do(f func(*State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.state)
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

func refuse(w http.ResponseWriter, status int, why string) {
	answer(w, status, map[string]string{"description": why, "error": http.StatusText(status)})
}

func (s *State) token(w http.ResponseWriter, r *http.Request) {
	switch {
	case s.IdentityDown:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.PostFormValue("grant_type") != "urn:ibm:params:oauth:grant-type:apikey" || r.PostFormValue("apikey") != Key:
		// The real service does not quote the key, but the agent must not rely on that.
		answer(w, http.StatusBadRequest, map[string]string{"errorCode": "BXNIM0415E",
			"errorMessage": "Provided API key could not be found: " + r.PostFormValue("apikey")})
	default:
		token := "bearer-" + rand.Text()
		s.uses[token] = 1
		s.Tokens++
		answer(w, http.StatusOK, map[string]any{"access_token": token, "token_type": "Bearer", "expires_in": s.TokenSeconds,
			"expiration": time.Now().Unix() + int64(s.TokenSeconds)})
	}
}

// api is the middleware for all Power Virtual Server calls.
func (s *State) api(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if time.Now().Before(s.quietUntil) {
			s.TooEarly++
		}
		if len(s.Faults) > 0 {
			s.suffer(w)
			return
		}
		token := r.Header.Get("Authorization")[min(len("Bearer "), len(r.Header.Get("Authorization"))):]
		switch uses := s.uses[token]; {
		case uses == 0 || s.TokenUses > 0 && uses > s.TokenUses:
			refuse(w, http.StatusUnauthorized, "expired: "+token)
		case r.Header.Get("CRN") != CRN:
			refuse(w, http.StatusForbidden, "the CRN is not that of the workspace")
		case s.Instead != nil:
			s.Instead(w, r)
		case r.PathValue("id") != "" && r.PathValue("id") != ID:
			refuse(w, http.StatusNotFound, "pvm-instance does not exist")
		default:
			s.uses[token]++
			next(w, r)
		}
	}
}

func (s *State) suffer(w http.ResponseWriter) {
	status := s.Faults[0]
	s.Faults = s.Faults[1:]
	switch status {
	case 0:
		panic(http.ErrAbortHandler)
	case http.StatusTooManyRequests:
		w.Header().Set("Retry-After", strconv.Itoa(s.RetryAfter))
		s.quietUntil = time.Now().Add(time.Duration(s.RetryAfter) * time.Second)
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<html>a gateway's page</html>")
}

func (s *State) instance() map[string]any {
	i := map[string]any{"pvmInstanceID": ID, "serverName": "lpar1", "status": s.Status, "osType": "aix", "memory": 16}
	if s.Task != "" {
		i["taskState"] = s.Task
	}
	if s.Health != "" {
		i["health"] = map[string]string{"status": s.Health}
	}
	return i
}

// Begin starts a task. The argument then is the instance's status afterwards.
func (s *State) Begin(task, then string) { s.Task, s.then, s.left = task, then, s.Looks }

func (s *State) look(w http.ResponseWriter, _ *http.Request) {
	if s.then != "" && s.left == 0 {
		s.Status, s.Task, s.then = s.then, "", ""
	}
	s.left--
	answer(w, http.StatusOK, s.instance())
}

func (s *State) order(w http.ResponseWriter, r *http.Request) {
	var q struct{ Action string }
	if r.Header.Get("Content-Type") != "application/json" || json.NewDecoder(r.Body).Decode(&q) != nil {
		refuse(w, http.StatusBadRequest, "the body is not JSON")
		return
	}
	switch {
	case s.ReadOnly:
		refuse(w, http.StatusForbidden, "the user may not do this")
		return
	case s.Task != "":
		refuse(w, http.StatusConflict, "the instance has the task "+s.Task)
		return
	case q.Action == "start" && s.Status == "SHUTOFF":
		s.Begin("powering-on", "ACTIVE")
	case q.Action == "immediate-shutdown" && (s.Status == "ACTIVE" || s.Status == "ERROR"):
		s.Begin("powering-off", "SHUTOFF")
	case q.Action == "stop" && s.Status == "ACTIVE": // the node to be fenced hangs
		s.Task = "powering-off"
	default:
		refuse(w, http.StatusBadRequest, "cannot "+q.Action+" an instance that is "+s.Status)
		return
	}
	s.Orders = append(s.Orders, q.Action)
	answer(w, http.StatusOK, struct{}{})
}
